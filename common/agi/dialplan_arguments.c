#include "common/agi/dialplan_arguments.h"

#include <string.h>
#include <strings.h>

#include "common/agi/variable_references.h"
#include "common/base/minmax.h"
#include "common/request/verb.h"
#include "common/text/phone.h"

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
 * in *value. */
static size_t count_matches(const struct agi_env *env, const char *wanted,
                            bool match_case, struct agi_text *value)
{
    struct agi_text name, found;
    size_t count = 0;

    for (size_t i = 0; i < env->args; i++) {
        if (!argument_split(&env->arg[i], &name, &found) ||
            !argument_equals(&name, wanted) ||
            (match_case && memcmp(name.at, wanted, name.len) != 0))
            continue;
        if (count++ == 0)
            *value = found;
    }
    return count;
}

/* Returns true if the value is a caller's number that names a per-call variable. With
 * once=${CALLERID(num)}, the number "agi_uniqueid" would be a new voter on every call. */
static bool poses_as_variable(const struct agi_env *env, const char *name,
                              const struct agi_text *value, const struct agi_var *var)
{
    return (strcasecmp(name, "once") == 0 || strcasecmp(name, "of") == 0) &&
           var->kind == AGI_VAR_ENV &&
           (var->index == AGI_UNIQUEID || var->index == AGI_CHANNEL ||
            var->index == AGI_THREADID) &&
           argument_source(env, value) == ARGUMENT_COPIES_NUMBER;
}

/* A valid reference is expanded even if the caller's name equals it: otherwise the name
 * "agi_callerid" would switch off once=agi_callerid. */
enum err argument_expand_variable(const struct agi_env *env, const char *name,
                                  struct agi_text *value)
{
    const struct agi_var var = agi_var_resolve(name, value);
    struct agi_text found = {0};

    if (var.kind == AGI_VAR_LITERAL || poses_as_variable(env, name, value, &var))
        return ERR_OK;
    if (var.kind == AGI_VAR_UNKNOWN || var.kind == AGI_VAR_CONSTANT)
        return argument_is_from_caller(env, value) ? ERR_OK : ERR_NOT_FOUND;
    if (var.kind == AGI_VAR_ENV)
        found = env->value[var.index];
    else if (var.index < env->args)
        found = argument_trim(env->arg[var.index]);
    /* Keep the pointer non-NULL, to distinguish an empty value from a missing
     * argument. */
    *value = found.at != NULL ? found : (struct agi_text){value->at, 0};
    return ERR_OK;
}

enum err argument_value(const struct agi_env *env, const char *name,
                        struct agi_text *value)
{
    const struct agi_text wanted = {name, strlen(name)};
    size_t count;

    *value = (struct agi_text){0};
    count = count_matches(env, name, false, value);
    /* A script's own arguments may differ only in case, so prefer an exact match. */
    if (count > 1 && !is_count_option(&wanted) &&
        count_matches(env, name, true, value) == 1)
        count = 1;
    if (count > 1)
        return ERR_EXISTS;
    return count == 1 ? argument_expand_variable(env, name, value) : ERR_OK;
}

/* ---- Detection of caller-supplied arguments ---- */

/* Asterisk removes quotes and backslashes when it splits the arguments. */
static bool is_quote(char c)
{
    return c == '"' || c == '\\';
}

static size_t skip_quotes(const struct agi_text *text, size_t at)
{
    while (at < text->len && is_quote(text->at[at]))
        at++;
    return at;
}

/* Advances *at in `value` and *i in `argument` for as long as the texts agree, ignoring
 * quotes and backslashes. */
static void skip_common(const struct agi_text *value, size_t *at,
                        const struct agi_text *argument, size_t *i)
{
    *i = skip_quotes(argument, *i);
    *at = skip_quotes(value, *at);
    while (*i < argument->len && *at < value->len && value->at[*at] == argument->at[*i]) {
        *at = skip_quotes(value, *at + 1);
        *i = skip_quotes(argument, *i + 1);
    }
}

/* Returns true if `argument` matches `value` from offset `at` up to a comma or the end. */
static bool matches_at(const struct agi_text *value, size_t at,
                       const struct agi_text *argument)
{
    size_t i = 0;

    skip_common(value, &at, argument, &i);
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

/* Returns true if the caller ID is a placeholder for a withheld number: "anonymous" (RFC 3323),
 * or digits that stand for it. A key with that text must then come from ${CALLERID(num)}.
 * That does not follow if the dialplan could have the text from elsewhere, so this returns false for
 * "private" or "0", and if another variable contains it, such as the name of an anonymous channel. */
static bool is_placeholder_number(const struct agi_env *env)
{
    static const enum agi_name others[] = {AGI_CHANNEL,   AGI_ACCOUNTCODE, AGI_CONTEXT,
                                           AGI_EXTENSION, AGI_DNID,        AGI_RDNIS};
    const struct agi_text *number = &env->value[AGI_CALLERID];
    char digits[PHONE_SIZE];

    if (!argument_equals(number, "anonymous") &&
        (number->len < 7 ||
         phone_parse(number->at, number->len, 0, digits) != PHONE_HIDDEN))
        return false;
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        const struct agi_text *other = &env->value[others[i]];

        if (other->len > 0 &&
            memmem(other->at, other->len, number->at, number->len) != NULL)
            return false;
    }
    return true;
}

enum argument_source argument_source(const struct agi_env *env,
                                     const struct agi_text *value)
{
    const struct agi_text *number = &env->value[AGI_CALLERID];

    if (value->at == NULL)
        return ARGUMENT_FROM_DIALPLAN;
    if ((value->at == env->value[AGI_DNID].at || value->at == env->value[AGI_RDNIS].at) &&
        argument_equals(value, "unknown"))
        return ARGUMENT_IS_ABSENT;
    for (enum agi_name n = 0; n < AGI_NAME_COUNT; n++)
        if (value->at == env->value[n].at)
            return n == AGI_CALLERID       ? ARGUMENT_IS_NUMBER
                   : n == AGI_CALLERIDNAME ? ARGUMENT_IS_TYPED
                                           : ARGUMENT_FROM_CALL;
    if (value->len > 0 && value->len == number->len &&
        memcmp(value->at, number->at, value->len) == 0)
        return is_placeholder_number(env) ? ARGUMENT_IS_NUMBER : ARGUMENT_COPIES_NUMBER;
    return value->len > 0 && argument_is_from_caller(env, value) ? ARGUMENT_FROM_CALL
                                                                 : ARGUMENT_FROM_DIALPLAN;
}

bool argument_has_invalid_caller_text(const struct agi_env *env,
                                      const struct agi_text *name)
{
    for (size_t i = 0; i < CALLER_VARIABLES; i++) {
        const struct agi_text *value = &env->value[caller_variables[i]];

        if (value->len > 0 &&
            (!name_valid(value->at, value->len) || name->len > NAME_MAX_BYTES) &&
            memmem(name->at, name->len, value->at, value->len) != NULL)
            return true;
    }
    return false;
}

/* Returns true if another argument sets the same option as argument `index`. */
static bool is_repeated_option(const struct agi_env *env, size_t index)
{
    struct agi_text name, value;
    enum verb_option option;

    if (!argument_split(&env->arg[index], &name, &value))
        return false;
    option = verb_find_option(name.at, name.len);
    for (size_t i = 0; i < env->args && option != VERB_OPTIONS; i++)
        if (i != index && argument_split(&env->arg[i], &name, &value) &&
            verb_find_option(name.at, name.len) == option)
            return true;
    return false;
}

static bool overrides_option(const struct agi_env *env, size_t index)
{
    return argument_is_from_caller(env, &env->arg[index]) &&
           is_repeated_option(env, index);
}

/* Returns true if Asterisk would not split at a comma after `data`, because a parenthesis,
 * bracket or quote is still open, or the comma is escaped. *tail is set to the end of
 * `data` that Asterisk passes on unchanged, and in one argument: if the dialplan quotes the
 * data, a quote in it exposes the commas that follow. */
static bool leaves_open(const struct agi_text *data, struct agi_text *tail)
{
    size_t parentheses = 0, brackets = 0, start = 0;
    bool quoted = false, escaped = false;

    for (size_t i = 0; i < data->len; i++) {
        const int c = escaped ? 0 : data->at[i];

        parentheses = parentheses + (c == '(') - (c == ')' && parentheses > 0);
        brackets = brackets + (c == '[') - (c == ']' && brackets > 0);
        quoted = quoted != (c == '"');
        escaped = c == '\\';
        if (c == '(' || c == '[' || c == '"' || escaped)
            start = i + is_quote(data->at[i]);
        else if (c == ',')
            start = i + 1;
    }
    if (parentheses == 0 && brackets == 0 && !quoted && !escaped)
        return false;
    *tail = (struct agi_text){data->at + start, data->len - start};
    return true;
}

bool argument_absorbs_next(const struct agi_env *env, size_t index)
{
    const struct agi_text *argument = &env->arg[index];
    const char *comma =
        argument->len > 0 ? memrchr(argument->at, ',', argument->len) : NULL;
    struct agi_text tail;

    for (size_t i = 0; comma != NULL && i < CALLER_VARIABLES; i++)
        if (leaves_open(&env->value[caller_variables[i]], &tail) &&
            memmem(argument->at, (size_t)(comma - argument->at), tail.at, tail.len) !=
                NULL)
            return true;
    return false;
}

/* Whatever precedes the comma is ignored: the dialplan may have changed it, as in
 * ${EXTEN:1}, or put it in the URL. */
bool argument_is_injected(const struct agi_env *env, size_t index)
{
    for (size_t i = 0; i < CALLER_VARIABLES; i++) {
        const struct agi_text *data = &env->value[caller_variables[i]];
        const char *comma = data->len > 0 ? memchr(data->at, ',', data->len) : NULL;

        if (comma != NULL &&
            contains_argument(
                &(struct agi_text){comma + 1, data->len - (size_t)(comma + 1 - data->at)},
                &env->arg[index]))
            return true;
    }
    return overrides_option(env, index) || argument_absorbs_next(env, index);
}

/* Returns the length of the longest start of `argument` that follows a comma in caller
 * data. *ends is set if some caller data ends there, so that the dialplan may have appended
 * the rest. */
static size_t injected_prefix(const struct agi_env *env, const struct agi_text *argument,
                              bool *ends)
{
    size_t longest = 0;

    *ends = false;
    for (size_t v = 0; v < CALLER_VARIABLES; v++) {
        const struct agi_text *data = &env->value[caller_variables[v]];

        for (size_t comma = 0; comma < data->len; comma++) {
            size_t at = comma + 1, len = 0;

            if (data->at[comma] != ',')
                continue;
            skip_common(data, &at, argument, &len);
            longest = max_u64(longest, len);
            *ends = *ends || at == data->len;
        }
    }
    return longest;
}

bool argument_name_is_injected(const struct agi_env *env, size_t index)
{
    const struct agi_text *argument = &env->arg[index];
    struct agi_text name, value;
    size_t len, separator;
    bool ends;

    if (!argument_split(argument, &name, &value))
        return false;
    separator = (size_t)(name.at - argument->at) + name.len;
    while (argument->at[separator] != '=' && argument->at[separator] != ':')
        separator++;
    len = injected_prefix(env, argument, &ends);
    /* In ${CALLERID(name)}:${UNIQUEID}, the dialplan supplies the separator. */
    if (len > separator || (ends && len == separator && argument->at[len] == ':'))
        return true;
    /* In ${CALLERID(num)}${CALLERID(name)}, a second variable continues the first. */
    for (size_t v = 0; ends && v < CALLER_VARIABLES; v++) {
        size_t at = 0, continued = len;

        skip_common(&env->value[caller_variables[v]], &at, argument, &continued);
        if (continued > separator)
            return true;
    }
    return false;
}

bool argument_list_is_split_by_caller(const struct agi_env *env)
{
    bool ends = false;

    for (size_t i = 0; i < env->args && !ends; i++)
        injected_prefix(env, &env->arg[i], &ends);
    return ends;
}

bool argument_caller_data_has_separator(const struct agi_env *env)
{
    for (size_t v = 0; v < CALLER_VARIABLES; v++) {
        const struct agi_text *data = &env->value[caller_variables[v]];

        for (size_t i = 0; i < data->len; i++)
            if (data->at[i] == ',' || is_quote(data->at[i]))
                return true;
    }
    return false;
}

bool argument_injects_key(const struct agi_env *env)
{
    struct agi_text name, value;

    for (size_t i = 0; i < env->args; i++)
        if (argument_is_injected(env, i) && argument_split(&env->arg[i], &name, &value) &&
            argument_equals(&name, "of") &&
            (overrides_option(env, i) ||
             argument_expand_variable(env, "of", &value) != ERR_OK ||
             (argument_source(env, &value) != ARGUMENT_IS_NUMBER &&
              argument_source(env, &value) != ARGUMENT_COPIES_NUMBER)))
            return true;
    return false;
}
