#include "common/request/key.h"

#include <assert.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/request/note_validation.h"
#include "common/text/phone.h"
#include "common/text/utf8.h"

const char *key_check(const char *text, size_t len)
{
    if (len > OF_MAX_BYTES)
        return "expected a key of at most 128 bytes, such as a caller's number";
    return note_text_valid(text, len)
               ? NULL
               : "the key contains a control character, such as a tab or a line break";
}

const char *key_set(struct msg_request *request, const struct voter_text *text,
                    enum key_form form, char buffer[OF_MAX_BYTES])
{
    const char *error = key_check(text->at, text->len);
    const struct voter_text key = voter_trim(*text);

    if (error != NULL)
        return error;
    if (key.len > 0)
        memcpy(buffer, key.at, key.len);
    request->of = (struct msg_text){buffer, (uint8_t)key.len};
    request->key_form = (uint8_t)form;
    request->country = (uint16_t)text->country;
    return NULL;
}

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

/* ---- listed keys ---- */

/* Returns the byte that the escape at the start of `text` stands for, or 0 if there is no
 * escape. */
static uint8_t escaped_byte(const char *text, size_t len)
{
    uint8_t byte = 0;

    if (len < 4 || text[0] != '\\' || text[1] != 'x' ||
        sodium_hex2bin(&byte, 1, text + 2, 2, NULL, NULL, NULL) != 0)
        return 0;
    return byte >= 0x80 || byte == '\\' ? byte : 0;
}

void key_escape(const char *key, size_t len, char text[KEY_ESCAPED_SIZE])
{
    bool is_utf8;

    assert(len <= OF_MAX_BYTES);
    memcpy(text, key, len);
    text[len] = '\0';
    is_utf8 = utf8_valid(text);
    for (size_t i = 0; i < len; i++)
        if ((!is_utf8 && (uint8_t)key[i] >= 0x80) || escaped_byte(key + i, len - i) != 0)
            text += sprintf(text, "\\x%02x", (uint8_t)key[i]);
        else
            *text++ = key[i];
    *text = '\0';
}

size_t key_unescape(const char *text, size_t len, char key[OF_MAX_BYTES + 1])
{
    size_t key_len = 0;

    for (size_t i = 0; i < len && key_len <= OF_MAX_BYTES; key_len++) {
        const uint8_t byte = escaped_byte(text + i, len - i);

        key[key_len] = (char)(byte != 0 ? byte : text[i]);
        i += byte != 0 ? 4 : 1;
    }
    return key_len;
}

void key_set_listed(struct msg_request *request, const char *listed,
                    char buffer[OF_MAX_BYTES])
{
    char key[OF_MAX_BYTES + 1];
    const size_t len = key_unescape(listed, strlen(listed), key);

    request->of =
        (struct msg_text){buffer, len < OF_MAX_BYTES ? (uint8_t)len : OF_MAX_BYTES};
    request->key_form = KEY_STORED;
    memcpy(buffer, key, request->of.len);
}

/* ---- spellings ---- */

/* Adds a spelling unless it is already listed, and returns its index. */
static size_t add(struct key_spellings *s, const char *bytes, size_t len)
{
    for (size_t i = 0; i < s->count; i++)
        if (s->key[i].len == len && memcmp(s->key[i].bytes, bytes, len) == 0)
            return i;
    assert(s->count < KEY_SPELLINGS_MAX && len <= OF_MAX_BYTES);
    s->key[s->count].len = (uint8_t)len;
    memcpy(s->key[s->count].bytes, bytes, len);
    return s->count++;
}

/* Adds a number or number prefix between `before` and `after`. */
static size_t add_number(struct key_spellings *s, const char *before, const char *number,
                         const char *after)
{
    char text[OF_MAX_BYTES + 1];

    return add(s, text,
               (size_t)(stpcpy(stpcpy(stpcpy(text, before), number), after) - text));
}

/* Adds the key that the request's number had while `country` was not set. */
static void add_without_country(struct key_spellings *s,
                                const struct msg_request *request)
{
    char number[PHONE_SIZE];

    if (request->country != 0 && voter_parse_number(request->of.bytes, request->of.len, 0,
                                                    number) != VOTER_NUMBER_NONE)
        add_number(s, "", number, "");
}

static bool parses_to(const char *text, unsigned country, const char *number)
{
    char parsed[PHONE_SIZE];

    return phone_parse(text, strlen(text), country, parsed) == PHONE_NUMBER &&
           strcmp(parsed, number) == 0;
}

/* A number is stored as its international digits, as in all releases. It keeps its "+"
 * where those would be read as another number: in the USA, Denmark's 4520123456 is a
 * national number. */
static void spell_number(struct key_spellings *s, const struct msg_request *request,
                         const char *number)
{
    char national[PHONE_SPELLING_SIZE];

    s->canonical =
        add_number(s, parses_to(number, request->country, number) ? "" : "+", number, "");
    s->released = add_number(s, "", number, "");
    if (*number != '0')
        add_number(s, "+", number, "");
    add_without_country(s, request);
    /* A national form that could be a stored foreign number is searched only if the key
     * was given in that form. */
    if (phone_national(number, request->country, national) &&
        !phone_may_be_international(national) &&
        parses_to(national, request->country, number))
        add_number(s, "", national, "");
}

/* Adds the forms of an international number or prefix, followed by `after`. Returns true
 * if it belongs to `country`. */
static bool add_forms(struct key_spellings *s, const char *number, unsigned country,
                      const char *after)
{
    char national[PHONE_SPELLING_SIZE];
    const bool is_domestic = phone_national(number, country, national);

    add_number(s, "+", number, after);
    if (is_domestic)
        add_number(s, "", national, after);
    /* In the USA, 212* means New York and not Morocco. */
    if (is_domestic || !phone_dials_bare_digits(country))
        add_number(s, "", number, after);
    return is_domestic;
}

/* A prefix is stored without separators but keeps its national or international form,
 * because a few digits do not show whether they start with a country code. */
static void spell_prefix(struct key_spellings *s, const char *prefix, unsigned country)
{
    char number[PHONE_SPELLING_SIZE];

    s->canonical = s->fresh = s->released = add_number(s, "", prefix, "*");
    /* Without digits, the form that lacks the "+" would be "*", which is another key. */
    if (!phone_prefix_international(prefix, country, number) || *number == '\0')
        return;
    s->canonical = add_number(s, "+", number, "*");
    add_forms(s, number, country, "*");
}

static bool is_digits(const struct msg_text *text)
{
    for (size_t i = 0; i < text->len; i++)
        if (!is_digit(text->bytes[i]))
            return false;
    return true;
}

/* A released worker sends a number without its "+", even where that is now stored. */
static void spell_stored(struct key_spellings *s, const struct msg_text *key)
{
    char text[PHONE_SIZE] = "+", number[PHONE_SIZE];

    add(s, key->bytes, key->len);
    if (key->len >= PHONE_SIZE || !is_digits(key))
        return;
    memcpy(text + 1, key->bytes, key->len);
    if (voter_parse_number(text, key->len + 1U, 0, number) == VOTER_NUMBER_PLAIN)
        add_number(s, "+", number, "");
}

/* Returns true if `given` was read as the national form of `number`, but would also be a
 * valid international number. */
static bool is_ambiguous(const struct msg_text *given, const char *number)
{
    char digits[PHONE_SIZE] = "";

    if (given->len >= PHONE_SIZE || !is_digits(given))
        return false;
    memcpy(digits, given->bytes, given->len);
    return strcmp(digits, number) != 0 && phone_may_be_international(digits);
}

void key_spellings(const struct msg_request *request, struct key_spellings *s)
{
    const struct msg_text *given = &request->of;
    char number[PHONE_SPELLING_SIZE];
    const bool is_prefix =
        parse_prefix(given->bytes, given->len, request->country, number);
    enum voter_number kind = VOTER_NUMBER_NONE;
    bool may_be_foreign;

    s->count = s->canonical = s->fresh = s->released = s->raw_prefix = 0;
    s->released_is_lossy = s->given_is_exact = false;
    if (request->key_form == KEY_STORED) {
        spell_stored(s, given);
        return;
    }
    if (!is_prefix)
        kind = voter_parse_number(given->bytes, given->len, request->country, number);
    /* In the USA, a listed 4792345678 may be Norway's number, and not 14792345678. */
    may_be_foreign = kind == VOTER_NUMBER_PLAIN && request->key_form != KEY_FROM_CALL &&
                     is_ambiguous(given, number);
    s->given_is_exact = may_be_foreign || request->key_form == KEY_FROM_EXPORT;
    if (may_be_foreign && request->key_form == KEY_FROM_EXPORT) {
        spell_stored(s, given);
        return;
    }
    /* If several spellings are stored, an operator can read and remove each listed one.
     * Calls, and requests that store data, prefer the canonical one. */
    if (s->given_is_exact ||
        (request->key_form != KEY_FROM_CALL && request->verb != VERB_REMEMBER &&
         request->verb != VERB_COUNT))
        add(s, given->bytes, given->len);
    if (is_prefix) {
        spell_prefix(s, number, request->country);
        const size_t normalized = s->count;

        if (add(s, given->bytes, given->len) == normalized)
            s->raw_prefix = normalized;
    }
    if (kind == VOTER_NUMBER_PLAIN) {
        spell_number(s, request, number);
        s->fresh = s->canonical;
    }
    /* Exported digits may be national or international, so an import keeps them. */
    if (request->key_form == KEY_FROM_EXPORT && is_digits(given))
        s->fresh = add(s, given->bytes, given->len);
    add(s, given->bytes, given->len);
    if (kind == VOTER_NUMBER_LOOSE) {
        s->released = add_number(s, "", number, "");
        add_without_country(s, request);
    }
    s->released_is_lossy = kind == VOTER_NUMBER_LOOSE && s->count > 1;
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

void key_prefix_spellings(const struct msg_request *request, struct key_spellings *s)
{
    char number[PHONE_SIZE];

    s->count = 0;
    s->is_domestic = false;
    if (voter_parse_number(request->of.bytes, request->of.len, request->country,
                           number) != VOTER_NUMBER_PLAIN) {
        add(s, request->of.bytes, request->of.len);
        add_dialed_forms(s, request);
    } else if (*number == '0') {
        add_number(s, "", number, "");
    } else {
        s->is_domestic = add_forms(s, number, request->country, "");
        if (is_digits(&request->of))
            add(s, request->of.bytes, request->of.len);
    }
}

static const uint8_t id_mark[4] = {'k', 'e', 'y', 8};

void key_mark_id(struct msg_request *request)
{
    char number[PHONE_SIZE];

    if (request->of.len == 0 || request->key_form == KEY_STORED ||
        voter_parse_number(request->of.bytes, request->of.len, request->country,
                           number) != VOTER_NUMBER_LOOSE)
        memcpy(request->id.byte + ID_BYTES - sizeof id_mark, id_mark, sizeof id_mark);
}

void key_unmark_id(struct id *id)
{
    id->byte[ID_BYTES - 1] = 0;
}

bool key_id_is_marked(const struct id *id)
{
    return memcmp(id->byte + ID_BYTES - sizeof id_mark, id_mark, sizeof id_mark) == 0;
}
