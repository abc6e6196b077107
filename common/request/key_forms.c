#include "common/request/key_forms.h"

#include <assert.h>
#include <string.h>

#include "common/base/minmax.h"

static bool parse_prefix(const char *text, size_t len, unsigned country,
                         char prefix[PHONE_SPELLING_SIZE])
{
    return len > 1 && text[len - 1] == '*' &&
           phone_parse_prefix(text, len - 1, country, prefix);
}

bool key_is_phone(const char *text, size_t len, unsigned country)
{
    char number[PHONE_SPELLING_SIZE];

    return parse_prefix(text, len, country, number) ||
           voter_parse_number(text, len, country, number) == VOTER_NUMBER_PLAIN;
}

size_t key_forms_add(struct key_spellings *s, const char *bytes, size_t len)
{
    for (size_t i = 0; i < s->count; i++)
        if (s->key[i].len == len && memcmp(s->key[i].bytes, bytes, len) == 0)
            return i;
    assert(s->count < KEY_SPELLINGS_MAX && len <= OF_MAX_BYTES);
    s->key[s->count].len = (uint8_t)len;
    memcpy(s->key[s->count].bytes, bytes, len);
    return s->count++;
}

size_t key_forms_add_number(struct key_spellings *s, const char *before,
                            const char *number, const char *after)
{
    char text[OF_MAX_BYTES + 1];

    return key_forms_add(
        s, text, (size_t)(stpcpy(stpcpy(stpcpy(text, before), number), after) - text));
}

void key_forms_add_without_country(struct key_spellings *s,
                                   const struct msg_request *request)
{
    char number[PHONE_SIZE];

    if (request->country != 0 && voter_parse_number(request->of.bytes, request->of.len, 0,
                                                    number) != VOTER_NUMBER_NONE)
        key_forms_add_number(s, "", number, "");
}

static bool parses_to(key_parser_fn *parse, const char *text, unsigned country,
                      const char *number)
{
    char parsed[PHONE_SIZE];

    return parse(text, strlen(text), country, parsed) != VOTER_NUMBER_NONE &&
           strcmp(parsed, number) == 0;
}

/* A number is stored as its international digits. It keeps its "+" where those would be
 * read as another number: in the USA, Denmark's 4520123456 is a national number. */
static void spell_number(struct key_spellings *s, const struct msg_request *request,
                         key_parser_fn *parse, const char *number)
{
    char national[PHONE_SPELLING_SIZE];

    s->canonical = s->fresh = key_forms_add_number(
        s, parses_to(parse, number, request->country, number) ? "" : "+", number, "");
    key_forms_add_number(s, "", number, "");
    if (*number != '0')
        key_forms_add_number(s, "+", number, "");
    key_forms_add_without_country(s, request);
    /* A national form that could be a stored foreign number is searched only if the key
     * was given in that form. */
    if (phone_national(number, request->country, national) &&
        !phone_may_be_international(national) &&
        parses_to(parse, national, request->country, number))
        key_forms_add_number(s, "", national, "");
}

/* Adds the forms of an international number or prefix, followed by `after`. Returns true
 * if it belongs to `country`. */
static bool add_forms(struct key_spellings *s, const char *number, unsigned country,
                      const char *after)
{
    char national[PHONE_SPELLING_SIZE];
    const bool is_domestic = phone_national(number, country, national);

    key_forms_add_number(s, "+", number, after);
    if (is_domestic)
        key_forms_add_number(s, "", national, after);
    /* In the USA, 212* means New York and not Morocco. */
    if (is_domestic || !phone_dials_bare_digits(country))
        key_forms_add_number(s, "", number, after);
    return is_domestic;
}

/* A prefix is stored without separators but keeps its national or international form,
 * because a few digits do not show whether they start with a country code. */
static void spell_prefix(struct key_spellings *s, const char *prefix, unsigned country)
{
    char number[PHONE_SPELLING_SIZE];

    s->canonical = s->fresh = key_forms_add_number(s, "", prefix, "*");
    /* Without digits, the form that lacks the "+" would be "*", which is another key. */
    if (!phone_prefix_international(prefix, country, number) || *number == '\0')
        return;
    s->canonical = key_forms_add_number(s, "+", number, "*");
    add_forms(s, number, country, "*");
}

bool key_forms_is_digits(const struct msg_text *text)
{
    for (size_t i = 0; i < text->len; i++)
        if (!is_digit(text->bytes[i]))
            return false;
    return true;
}

/* Returns true if the key was read as the national form of `number`, but would also be a
 * valid international number. An irregular form is always taken as national. */
static bool is_ambiguous(const struct msg_request *request, const char *number)
{
    char digits[PHONE_SIZE] = "";

    if (request->of.len >= PHONE_SIZE || !key_forms_is_digits(&request->of))
        return false;
    memcpy(digits, request->of.bytes, request->of.len);
    return strcmp(digits, number) != 0 && phone_may_be_international(digits) &&
           parses_to(voter_parse_regular_number, digits, request->country, number);
}

static struct key_reading read_key(const struct msg_request *request,
                                   key_parser_fn *parse)
{
    const struct msg_text *given = &request->of;
    struct key_reading reading = {.kind = KEY_IS_TEXT};

    if (request->key_form == KEY_STORED) {
        reading.kind = KEY_IS_STORED;
    } else if (parse_prefix(given->bytes, given->len, request->country, reading.digits)) {
        reading.kind = KEY_IS_PREFIX;
    } else {
        const enum voter_number kind =
            parse(given->bytes, given->len, request->country, reading.digits);

        if (kind != VOTER_NUMBER_NONE)
            reading.kind = kind == VOTER_NUMBER_PLAIN ? KEY_IS_NUMBER : KEY_IS_LOOSE;
    }
    return reading;
}

struct key_reading key_forms_list(const struct msg_request *request, key_parser_fn *parse,
                                  struct key_spellings *s)
{
    const struct msg_text *given = &request->of;
    struct key_reading reading = read_key(request, parse);
    const bool is_exported = request->key_form == KEY_FROM_EXPORT;
    /* In the USA, a listed 4792345678 may be Norway's number, and not 14792345678. */
    const bool may_be_foreign = reading.kind == KEY_IS_NUMBER &&
                                request->key_form != KEY_FROM_CALL &&
                                is_ambiguous(request, reading.digits);

    s->count = s->canonical = s->fresh = 0;
    s->given_is_exact = may_be_foreign || is_exported;
    if (may_be_foreign && is_exported)
        reading.kind = KEY_IS_STORED;
    /* If several spellings are stored, an operator can read and remove each listed one.
     * Calls, and requests that store data, prefer the canonical one. */
    if (s->given_is_exact ||
        (request->key_form != KEY_FROM_CALL && request->verb != VERB_REMEMBER &&
         request->verb != VERB_COUNT))
        key_forms_add(s, given->bytes, given->len);
    if (reading.kind == KEY_IS_PREFIX)
        spell_prefix(s, reading.digits, request->country);
    else if (reading.kind == KEY_IS_NUMBER)
        spell_number(s, request, parse, reading.digits);
    else
        key_forms_add(s, given->bytes, given->len);
    /* Exported digits may be national or international, so an import keeps them. */
    if (is_exported && key_forms_is_digits(given))
        s->fresh = key_forms_add(s, given->bytes, given->len);
    return reading;
}

/* Adds the forms of dialed keys that are not a valid number but start like one. Carriers
 * ignore surplus digits and a final #, so these must not defeat a blocked prefix. */
static void add_dialed_forms(struct key_spellings *s, const struct msg_request *request)
{
    enum { HEAD_MAX = 8 }; /* enough digits for any exit code and country code */
    char key[OF_MAX_BYTES + 1], prefix[PHONE_SPELLING_SIZE], number[PHONE_SPELLING_SIZE];
    const size_t len = request->of.len;
    size_t plus, head;

    if (len > OF_MAX_BYTES - PHONE_SPELLING_SIZE)
        return;
    memcpy(key, request->of.bytes, len);
    key[len] = '\0';
    plus = *key == '+';
    head = min_u64(plus + strspn(key + plus, "0123456789"), HEAD_MAX);
    /* Other short keys are extensions. */
    if (plus + strspn(key + plus, "0123456789*#") == len &&
        (plus || *key == '0' || head == HEAD_MAX) &&
        phone_parse_prefix(key, head, request->country, prefix) &&
        phone_prefix_international(prefix, request->country, number) && *number != '\0')
        s->is_domestic = add_forms(s, number, request->country, key + head);
}

/* Returns true if the key, which was read as `number`, is a local number. Its first digits
 * are no country code: in Berlin, 5312345 is not in Cuba. */
static bool is_local(const struct msg_request *request, const char *number)
{
    return request->country != 0 && request->of.len == strlen(number) &&
           memcmp(request->of.bytes, number, request->of.len) == 0 &&
           phone_is_local(number, request->country);
}

void key_forms_for_prefixes(const struct msg_request *request, key_parser_fn *parse,
                            struct key_spellings *s)
{
    char number[PHONE_SIZE];

    s->count = 0;
    s->is_domestic = false;
    if (parse(request->of.bytes, request->of.len, request->country, number) !=
        VOTER_NUMBER_PLAIN) {
        key_forms_add(s, request->of.bytes, request->of.len);
        add_dialed_forms(s, request);
    } else if (*number == '0' || is_local(request, number)) {
        key_forms_add_number(s, "", number, "");
    } else {
        s->is_domestic = add_forms(s, number, request->country, "");
        if (key_forms_is_digits(&request->of))
            key_forms_add(s, request->of.bytes, request->of.len);
    }
}
