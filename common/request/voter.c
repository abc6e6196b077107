#include "common/request/voter.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "common/text/lenient.h"
#include "common/text/phone.h"

enum {
    PLAIN_MAX =
        128, /* bytes of a text that may be a number or a word; a longer one is neither */
    WORD_MAX = 24,
};

static bool is_one_of(const char *word, const char *const words[], size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(word, words[i]) == 0)
            return true;
    return false;
}
#define IS_ONE_OF(word, words) is_one_of(word, words, sizeof(words) / sizeof *(words))

/* ---- what is written around a number or a name ---- */

/* A text as people see it: one blank between words, and none around them. */
struct plain {
    char text[PLAIN_MAX + 1];
    const char *at; /* in text */
    size_t len;
};

static bool skip(struct plain *plain, const char *prefix)
{
    const size_t len = strlen(prefix);

    if (plain->len < len || strncasecmp(plain->at, prefix, len) != 0)
        return false;
    plain->at += len;
    plain->len -= len;
    return true;
}

static void cut_at(struct plain *plain, char end)
{
    const char *found = memchr(plain->at, end, plain->len);

    if (found != NULL)
        plain->len = (size_t)(found - plain->at);
}

/* Leave the number of "sip:+4930123@host;user=phone". What has no "sip:" may be a mail address, which is another name. */
static void leave_user(struct plain *plain)
{
    static const char nowhere[] = ".invalid"; /* RFC 3323: a hidden number's host */
    const size_t host = sizeof nowhere - 1;
    bool address = skip(plain, "sip:") || skip(plain, "sips:") || skip(plain, "tel:");

    if (plain->len > host &&
        strncasecmp(plain->at + plain->len - host, nowhere, host) == 0)
        address = true;
    if (!address && (plain->len == 0 || *plain->at != '+'))
        return;
    cut_at(plain, '@');
    cut_at(plain, ';');
}

/* Files of Windows leave a carriage return behind each line, and people leave blanks. */
static struct voter_text trim(struct voter_text text)
{
    while (text.len > 0 && (unsigned char)*text.at <= ' ') {
        text.at++;
        text.len--;
    }
    while (text.len > 0 && (unsigned char)text.at[text.len - 1] <= ' ')
        text.len--;
    return text;
}

/* False if the text is too long to be a number or a word. */
static bool read_plain(const struct voter_text *text, struct plain *plain)
{
    char copy[PLAIN_MAX + 1]; /* with the NUL that lenient_name() needs */
    const char *open;

    if (text->len > PLAIN_MAX)
        return false;
    if (text->len > 0)
        memcpy(copy, text->at, text->len);
    copy[text->len] = '\0';
    if (strlen(copy) < text->len)
        return false;
    lenient_name(copy, text->len, plain->text);
    plain->at = plain->text;
    plain->len = strlen(plain->text);
    /* "Anna" <4930123>, as CALLERID(all) has it. */
    open = strrchr(plain->text, '<');
    if (open != NULL && plain->text[plain->len - 1] == '>') {
        plain->at = open + 1;
        plain->len -= (size_t)(plain->at - plain->text) + 1;
    }
    return true;
}

/* The letters of a text as small ones: "Out of Area" and "out-of-area" are one word. False if it has anything else than
 * letters and signs, or too many letters. */
static bool read_word(const struct plain *plain, char word[WORD_MAX + 1])
{
    size_t len = 0;

    for (size_t i = 0; i < plain->len; i++) {
        const char c = plain->at[i], small = (char)(c | 0x20);

        if ((c >= '0' && c <= '9') || ((unsigned char)c & 0x80) != 0)
            return false;
        if (small < 'a' || small > 'z')
            continue;
        if (len == WORD_MAX)
            return false;
        word[len++] = small;
    }
    word[len] = '\0';
    return true;
}

/* What Asterisk, networks, gateways and programs say in the place of a number. */
static bool is_nobody(const struct plain *plain)
{
    static const char *const words[] = {
        "",           "unknown",       "anonymous",     "anonym",
        "anonyme",    "restricted",    "private",       "unavailable",
        "withheld",   "notavailable",  "blocked",       "hidden",
        "suppressed", "outofarea",     "nocallerid",    "numberwithheld",
        "nonumber",   "unknownnumber", "unknowncaller", "privatenumber",
        "unbekannt",  "inconnu",       "asterisk",      "freeswitch",
        "none",       "null",          "nil",           "undefined"};
    char word[WORD_MAX + 1];

    return read_word(plain, word) && IS_ONE_OF(word, words);
}

/* ---- the same for everybody ---- */

/* A variable that nothing was put in for: "${UNIQUEID", "$ORDER", "{{id}}", "%ORDER%". */
static bool is_left_over(const struct plain *plain)
{
    const char *at = plain->text;
    const size_t len = strlen(at);

    return strstr(at, "${") != NULL || strstr(at, "{{") != NULL ||
           (len > 1 && at[0] == '$' && (at[1] < '0' || at[1] > '9')) ||
           (len > 2 && at[0] == '%' && at[len - 1] == '%');
}

/* "CALL_ID", "CHANNEL(name)", "ARG1": the name of a variable, without the ${} around it. */
static bool is_variable(const char *text)
{
    static const char *const known[] = {"EXTEN", "CHANNEL", "CALLID"};
    const size_t capitals = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_");
    const char *behind = text + capitals;

    if (capitals < 2)
        return false;
    if (capitals == 3 && strncmp(text, "ARG", 3) == 0 && *behind != '\0')
        return behind[strspn(behind, "0123456789")] == '\0';
    if (*behind == '(')
        return behind[strlen(behind) - 1] == ')';
    return *behind == '\0' && (strchr(text, '_') != NULL || IS_ONE_OF(text, known));
}

/* "uniqueid", "CallerID(num)": a variable that differs from call to call, without the ${} around it. */
static bool is_callers_variable(const struct plain *plain)
{
    static const char *const words[] = {"uniqueid",    "linkedid",    "callerid",
                                        "threadid",    "calleridnum", "calleridnumber",
                                        "calleridall", "calleridname"};
    char word[WORD_MAX + 1];

    return read_word(plain, word) && IS_ONE_OF(word, words);
}

static bool is_everybody(const struct plain *plain, enum voter_source from)
{
    static const char *const words[] = {"yes", "no",  "true",  "false",
                                        "on",  "off", "always"};
    char word[WORD_MAX + 1];

    if (from == VOTER_FROM_CALLER)
        return false;
    return is_left_over(plain) || is_variable(plain->text) ||
           is_callers_variable(plain) ||
           (read_word(plain, word) && IS_ONE_OF(word, words));
}

/* The same for the key of a note. A note may be a team's, and the team's name SALES_EN. */
static bool is_slip(const struct plain *plain, enum voter_source from)
{
    if (from == VOTER_FROM_CALLER)
        return false;
    return is_left_over(plain) || is_callers_variable(plain) ||
           (is_variable(plain->text) && strchr(plain->text, '_') == NULL);
}

/* ---- the interface ---- */

static struct id id_of(enum voter_use use, const char *name, uint8_t name_len,
                       const char *text, size_t len)
{
    return use == VOTER_ONCE ? id_of_voter(name, name_len, text, len)
                             : id_of_text(name, name_len, text, len);
}

struct voter_names voter_names_of(enum voter_use use, const char *name, uint8_t name_len,
                                  const struct voter_text *text,
                                  const struct voter_text *given)
{
    struct voter_names names = {.id = id_of(use, name, name_len, text->at, text->len)};

    if (text->len != given->len || memcmp(text->at, given->at, text->len) != 0)
        names.spelling[names.count++] = id_of(use, name, name_len, given->at, given->len);
    return names;
}

/* One that is not there yet. */
static void add_spelling(struct voter_names *names, struct id id)
{
    if (id_equal(&id, &names->id))
        return;
    for (size_t i = 0; i < names->count; i++)
        if (id_equal(&id, &names->spelling[i]))
            return;
    names->spelling[names->count++] = id;
}

/* number: of a phone, as phone_read() wrote it. */
static void name_phone(enum voter_use use, const char *name, uint8_t name_len,
                       const struct voter_text *text, const char *number,
                       struct voter_names *names)
{
    char spelling[PHONE_SPELLINGS][PHONE_SPELLING_SIZE];
    const size_t count = phone_spell(number, text->country, spelling);

    static_assert(PHONE_SPELLINGS + 1 <= VOTER_SPELLINGS,
                  "with the text as it was given");
    names->id = id_of(use, name, name_len, number, strlen(number));
    names->spelling[0] = id_of(use, name, name_len, text->at, text->len);
    names->count = 1;
    for (size_t i = 0; i < count; i++)
        add_spelling(names, id_of(use, name, name_len, spelling[i], strlen(spelling[i])));
}

enum voter_kind voter_read(enum voter_use use, const char *name, uint8_t name_len,
                           const struct voter_text *text, struct voter_names *names)
{
    const struct voter_text trimmed = trim(*text);
    enum phone_kind phone = PHONE_NONE;
    char number[PHONE_SIZE];
    struct plain plain;

    if (read_plain(&trimmed, &plain)) {
        if (is_everybody(&plain, text->from))
            return VOTER_EVERYBODY;
        leave_user(&plain);
        if (use == VOTER_ONCE || text->from == VOTER_FROM_CALLER || *plain.at == '+')
            phone = phone_read(plain.at, plain.len, text->country, number);
        if (phone == PHONE_HIDDEN || is_nobody(&plain))
            return VOTER_NOBODY;
    }
    if (phone == PHONE_NUMBER)
        name_phone(use, name, name_len, text, number, names);
    else
        *names = voter_names_of(use, name, name_len, &trimmed, text);
    return VOTER_KNOWN;
}

enum voter_kind voter_read_key(const struct voter_text *text, char key[VOTER_KEY_MAX],
                               uint8_t *len)
{
    const struct voter_text trimmed = trim(*text);
    char number[PHONE_SIZE];
    enum phone_kind phone;
    struct plain plain;

    static_assert((int)VOTER_KEY_MAX <= (int)PLAIN_MAX, "read_plain() takes any key");
    if (trimmed.len > VOTER_KEY_MAX || !read_plain(&trimmed, &plain))
        return VOTER_NOBODY;
    if (is_slip(&plain, text->from))
        return VOTER_EVERYBODY;
    leave_user(&plain);
    phone = phone_read(plain.at, plain.len, text->country, number);
    if (phone == PHONE_HIDDEN || is_nobody(&plain))
        return VOTER_NOBODY;
    *len = (uint8_t)(phone == PHONE_NUMBER ? strlen(number) : trimmed.len);
    memcpy(key, phone == PHONE_NUMBER ? number : trimmed.at, *len);
    return VOTER_KNOWN;
}
