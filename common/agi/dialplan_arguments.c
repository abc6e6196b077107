#include "common/agi/dialplan_arguments.h"

#include <string.h>
#include <strings.h>

#include "common/agi/variable_references.h"
#include "common/request/verb.h"

/* ---- Names and values ---- */

/* Returns the length in bytes of the whitespace character at the start of `text`, or 0.
 * Includes the non-breaking space U+00A0, which gets pasted from web pages and
 * editors. */
static size_t leading_space_len(const char *text, size_t len)
{
    if (len >= 2 && memcmp(text, "\xc2\xa0", 2) == 0)
        return 2;
    return len >= 1 && (*text == ' ' || *text == '\t' || *text == '\r');
}

/* Returns the length in bytes of the whitespace character just before `end`, or 0. */
static size_t trailing_space_len(const char *end, size_t len)
{
    if (len >= 2 && leading_space_len(end - 2, 2) == 2)
        return 2;
    return len >= 1 ? leading_space_len(end - 1, 1) : 0;
}

struct agi_text argument_trim(struct agi_text text)
{
    size_t space_len;

    while ((space_len = leading_space_len(text.at, text.len)) > 0) {
        text.at += space_len;
        text.len -= space_len;
    }
    while (text.len > 0 &&
           (space_len = trailing_space_len(text.at + text.len, text.len)) > 0)
        text.len -= space_len;
    return text;
}

bool argument_equals(const struct agi_text *text, const char *word)
{
    return text->len == strlen(word) && strncasecmp(text->at, word, text->len) == 0;
}

/* Returns true if `name` is an option of the count verb, as opposed to an argument that a
 * script defines. */
static bool is_count_option(const struct agi_text *name)
{
    const enum verb_option option = verb_find_option(name->at, name->len);

    return option != VERB_OPTIONS &&
           verb_accepts(&verb_specs[VERB_COUNT], VERB_IN_CALL, option);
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

/* "=" takes precedence, because a name may contain a colon, as in "sip:100@host=1". A
 * colon wins only if it follows the name of a count option. */
bool argument_split(const struct agi_text *argument, struct agi_text *name,
                    struct agi_text *value)
{
    return (split_at(argument, ':', name, value) && is_count_option(name)) ||
           split_at(argument, '=', name, value) || split_at(argument, ':', name, value);
}

/* Returns the number of AGI() arguments named `wanted`, and stores the first one's value
 * in *value. Skips arguments that a caller may have injected through their caller ID. */
static size_t count_matches(const struct agi_env *env, const char *wanted,
                            bool match_case, struct agi_text *value)
{
    struct agi_text name, found;
    size_t count = 0;

    for (size_t i = 0; i < env->args; i++) {
        if (!argument_split(&env->arg[i], &name, &found) ||
            !argument_equals(&name, wanted) ||
            (match_case && memcmp(name.at, wanted, name.len) != 0) ||
            argument_is_from_caller(env, &env->arg[i]))
            continue;
        if (count++ == 0)
            *value = found;
    }
    return count;
}

/* Caller data is never expanded: a caller who set their number to "agi_uniqueid" would
 * otherwise get a new identity on every call. */
enum err argument_expand_variable(const struct agi_env *env, const char *name,
                                  struct agi_text *value)
{
    const struct agi_var var = agi_var_resolve(name, value);
    struct agi_text found = {0};

    if (var.kind == AGI_VAR_LITERAL || argument_is_from_caller(env, value))
        return ERR_OK;
    if (var.kind == AGI_VAR_UNKNOWN || var.kind == AGI_VAR_CONSTANT)
        return ERR_NOT_FOUND;
    if (var.kind == AGI_VAR_ENV)
        found = env->value[var.index];
    else if (var.index < env->args)
        found = argument_trim(env->arg[var.index]);
    /* Keep the pointer non-NULL, to distinguish an empty value from a missing
     * argument. */
    *value = found.len > 0 ? found : (struct agi_text){value->at, 0};
    return ERR_OK;
}

enum err argument_value(const struct agi_env *env, const char *name,
                        struct agi_text *value)
{
    const struct agi_text wanted = {name, strlen(name)};
    size_t count = 0;

    *value = (struct agi_text){0};
    /* A script's own arguments may differ only in case, so prefer an exact match. */
    if (!is_count_option(&wanted))
        count = count_matches(env, name, true, value);
    if (count == 0)
        count = count_matches(env, name, false, value);
    if (count > 1)
        return ERR_EXISTS;
    return count == 1 ? argument_expand_variable(env, name, value) : ERR_OK;
}

/* ---- Detection of caller-supplied arguments ---- */

/* Skips quotes and backslashes, which Asterisk removes when it splits the arguments. */
static size_t skip_quotes(const struct agi_text *text, size_t at)
{
    while (at < text->len && (text->at[at] == '"' || text->at[at] == '\\'))
        at++;
    return at;
}

/* Returns true if `argument` matches `value` from offset `at` up to a comma or the end,
 * ignoring quotes and backslashes. */
static bool matches_at(const struct agi_text *value, size_t at,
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

static bool contains_argument(const struct agi_text *value,
                              const struct agi_text *argument)
{
    for (size_t at = 0; at < value->len; at++)
        if ((at == 0 || value->at[at - 1] == ',') && matches_at(value, at, argument))
            return true;
    return false;
}

static const enum agi_name caller_variables[] = {
    AGI_CALLERID,  AGI_CALLERIDNAME, AGI_DNID,    AGI_RDNIS,
    AGI_EXTENSION, AGI_UNIQUEID,     AGI_CHANNEL, AGI_ACCOUNTCODE};
enum { CALLER_VARIABLES = sizeof caller_variables / sizeof *caller_variables };

bool argument_is_from_caller(const struct agi_env *env, const struct agi_text *argument)
{
    for (size_t i = 0; i < CALLER_VARIABLES; i++)
        if (contains_argument(&env->value[caller_variables[i]], argument))
            return true;
    return false;
}

bool argument_is_injected(const struct agi_env *env, const struct agi_text *argument)
{
    for (size_t i = 0; i < CALLER_VARIABLES; i++) {
        const struct agi_text *value = &env->value[caller_variables[i]];

        if (value->len > 0 && memchr(value->at, ',', value->len) != NULL &&
            contains_argument(value, argument))
            return true;
    }
    return false;
}
