#include "common/agi/arguments.h"

#include <string.h>
#include <strings.h>

#include "common/agi/variables.h"
#include "common/request/verb.h"

/* ---- names and values ---- */

/* Bytes of the blank that text begins with. Web pages and editors may have put U+00A0 there. */
static size_t blank_at(const char *text, size_t len)
{
    if (len >= 2 && memcmp(text, "\xc2\xa0", 2) == 0)
        return 2;
    return len >= 1 && (*text == ' ' || *text == '\t' || *text == '\r');
}

/* The same at its end. */
static size_t blank_before(const char *end, size_t len)
{
    if (len >= 2 && blank_at(end - 2, 2) == 2)
        return 2;
    return len >= 1 ? blank_at(end - 1, 1) : 0;
}

struct agi_text argument_trim(struct agi_text text)
{
    size_t blank;

    while ((blank = blank_at(text.at, text.len)) > 0) {
        text.at += blank;
        text.len -= blank;
    }
    while (text.len > 0 && (blank = blank_before(text.at + text.len, text.len)) > 0)
        text.len -= blank;
    return text;
}

bool argument_is_word(const struct agi_text *text, const char *word)
{
    return text->len == strlen(word) && strncasecmp(text->at, word, text->len) == 0;
}

/* True if it is an option of a count: scripts have arguments of their own. */
static bool is_option(const struct agi_text *name)
{
    const enum verb_option option = verb_option_named(name->at, name->len);

    return option != VERB_OPTIONS && verb_takes(&verb_rows[VERB_COUNT], IN_CALL, option);
}

static bool split_at(const struct agi_text *argument, char separator,
                     struct agi_text *name, struct agi_text *value)
{
    const char *at =
        argument->len > 0 ? memchr(argument->at, separator, argument->len) : NULL;
    size_t len;

    if (at == NULL)
        return false;
    len = (size_t)(at - argument->at);
    *name = argument_trim((struct agi_text){argument->at, len});
    *value = argument_trim((struct agi_text){at + 1, argument->len - len - 1});
    return true;
}

/* A name may hold a colon, as in "sip:100@host=1", unless it is that of an option. */
bool argument_split(const struct agi_text *argument, struct agi_text *name,
                    struct agi_text *value)
{
    return (split_at(argument, ':', name, value) && is_option(name)) ||
           split_at(argument, '=', name, value) || split_at(argument, ':', name, value);
}

/* How many arguments have this name. *value is that of the first one. */
static size_t find_all(const struct agi_env *env, const char *wanted, bool exact,
                       struct agi_text *value)
{
    struct agi_text name, found;
    size_t count = 0;

    for (size_t i = 0; i < env->args; i++) {
        if (!argument_split(&env->arg[i], &name, &found) ||
            !argument_is_word(&name, wanted) ||
            (exact && memcmp(name.at, wanted, name.len) != 0) ||
            argument_is_callers(env, &env->arg[i]))
            continue;
        if (count++ == 0)
            *value = found;
    }
    return count;
}

/* A caller may have such a name as his number, which stays as it is: with "agi_uniqueid" he would be another one in each call. */
enum err argument_read_sent(const struct agi_env *env, const char *name,
                            struct agi_text *value)
{
    const struct sent sent = sent_find(name, value);
    struct agi_text found = {0};

    if (sent.kind == SENT_TEXT || argument_is_callers(env, value))
        return ERR_OK;
    if (sent.kind == SENT_MISTAKE || sent.kind == SENT_SAME)
        return ERR_NOT_FOUND;
    if (sent.kind == SENT_LINE)
        found = env->value[sent.index];
    else if (sent.index < env->args)
        found = argument_trim(env->arg[sent.index]);
    /* An empty value is not the same as no argument. */
    *value = found.len > 0 ? found : (struct agi_text){value->at, 0};
    return ERR_OK;
}

enum err argument_value(const struct agi_env *env, const char *name,
                        struct agi_text *value)
{
    const struct agi_text wanted = {name, strlen(name)};
    size_t count = 0;

    *value = (struct agi_text){0};
    /* Names of a script's own may differ in capital letters only. */
    if (!is_option(&wanted))
        count = find_all(env, name, true, value);
    if (count == 0)
        count = find_all(env, name, false, value);
    if (count > 1)
        return ERR_EXISTS;
    return count == 1 ? argument_read_sent(env, name, value) : ERR_OK;
}

/* ---- what a caller sent ---- */

/* Asterisk takes these away where it takes arguments apart. */
static size_t skip_quotes(const struct agi_text *text, size_t at)
{
    while (at < text->len && (text->at[at] == '"' || text->at[at] == '\\'))
        at++;
    return at;
}

/* True if the argument stands in the value from `at` to a comma or the end. */
static bool stands_at(const struct agi_text *value, size_t at,
                      const struct agi_text *argument)
{
    size_t i = skip_quotes(argument, 0);

    at = skip_quotes(value, at);
    while (i < argument->len && at < value->len && value->at[at] == argument->at[i]) {
        at = skip_quotes(value, at + 1);
        i = skip_quotes(argument, i + 1);
    }
    return i == argument->len && (at == value->len || value->at[at] == ',');
}

static bool holds(const struct agi_text *value, const struct agi_text *argument)
{
    for (size_t at = 0; at < value->len; at++)
        if ((at == 0 || value->at[at - 1] == ',') && stands_at(value, at, argument))
            return true;
    return false;
}

static const enum agi_name callers_lines[] = {
    AGI_CALLERID,  AGI_CALLERIDNAME, AGI_DNID,    AGI_RDNIS,
    AGI_EXTENSION, AGI_UNIQUEID,     AGI_CHANNEL, AGI_ACCOUNTCODE};
enum { CALLERS_LINES = sizeof callers_lines / sizeof *callers_lines };

bool argument_is_callers(const struct agi_env *env, const struct agi_text *argument)
{
    for (size_t i = 0; i < CALLERS_LINES; i++)
        if (holds(&env->value[callers_lines[i]], argument))
            return true;
    return false;
}

bool argument_is_part(const struct agi_env *env, const struct agi_text *argument)
{
    for (size_t i = 0; i < CALLERS_LINES; i++) {
        const struct agi_text *line = &env->value[callers_lines[i]];

        if (line->len > 0 && memchr(line->at, ',', line->len) != NULL &&
            holds(line, argument))
            return true;
    }
    return false;
}
