#include "common/agi/variable_references.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/text/nearest.h"

/* Copies the part after "agi_" into `name`, in lower case. Returns false if the value
 * does not have the form of a variable name. */
static bool parse_name(const struct agi_text *value, char name[NEAREST_WORD_MAX + 1])
{
    size_t len = 0;

    if (value->len <= 4 || value->len > 4 + NEAREST_WORD_MAX ||
        strncasecmp(value->at, "agi_", 4) != 0)
        return false;
    for (size_t i = 4; i < value->len; i++) {
        char c = value->at[i];

        name[len++] = (char)(c >= 'A' && c <= 'Z' ? c | 0x20 : c);
    }
    name[len] = '\0';
    return name[0] >= 'a' && name[0] <= 'z' &&
           strspn(name, "abcdefghijklmnopqrstuvwxyz_0123456789") == len;
}

static bool parse_argument_index(const char *name, uint16_t *index)
{
    int64_t number;

    if (strncmp(name, "arg_", 4) != 0 ||
        !agi_number(name + 4, strlen(name + 4), &number) || number < 1 ||
        number > AGI_ARGS_MAX)
        return false;
    *index = (uint16_t)(number - 1);
    return true;
}

/* Returns the variable that `name` probably misspells, or NULL. Catches a wrong letter or
 * an added suffix, as in "callerid_num". */
static const char *suggest_variable(const char *name)
{
    struct nearest near = nearest_to(name);
    const char *suggestion = NULL;

    near.distance = 2;
    for (enum agi_name n = 0; n < AGI_NAME_COUNT; n++)
        nearest_try(&near, agi_name(n));
    if (near.best != NULL)
        return near.best;
    for (enum agi_name n = 0; n < AGI_NAME_COUNT; n++)
        if (strncmp(name, agi_name(n), strlen(agi_name(n))) == 0 &&
            (suggestion == NULL || strlen(agi_name(n)) > strlen(suggestion)))
            suggestion = agi_name(n);
    return suggestion;
}

/* Returns true if `name`, which followed "agi_" but is no AGI variable, may be meant as
 * literal text for `option`. A value of id= needs a digit, as in "agi_order1042"; a value
 * of once= or vote= never qualifies. */
static bool may_be_literal(const char *option, const char *name)
{
    if (strcasecmp(option, "id") == 0)
        return strpbrk(name, "0123456789") != NULL;
    return strcasecmp(option, "once") != 0 && strcasecmp(option, "vote") != 0;
}

/* Returns true if the option identifies a caller or request, so that calls with the same
 * value are deduplicated. */
static bool is_identity_option(const char *option)
{
    return strcasecmp(option, "once") == 0 || strcasecmp(option, "id") == 0;
}

/* Returns the variable's name if the value is that name without its agi_ prefix, or else
 * NULL. Taken literally, "once=callerid" would treat all callers as one. */
static const char *match_without_prefix(const char *option, const struct agi_text *value)
{
    if (!is_identity_option(option) || value->len == 0)
        return NULL;
    for (enum agi_name n = 0; n < AGI_NAME_COUNT; n++)
        if (strlen(agi_name(n)) == value->len &&
            strncasecmp(value->at, agi_name(n), value->len) == 0)
            return agi_name(n);
    return NULL;
}

struct agi_var agi_var_resolve(const char *option, const struct agi_text *value)
{
    char name[NEAREST_WORD_MAX + 1];
    struct agi_var var = {.suggestion = match_without_prefix(option, value),
                          .index = AGI_NAME_COUNT};
    enum agi_name variable;

    if (var.suggestion != NULL)
        var.kind = strcasecmp(option, "once") == 0 ? AGI_VAR_UNKNOWN : AGI_VAR_CONSTANT;
    if (!parse_name(value, name))
        return var;
    variable = agi_name_find(name, strlen(name));
    if (variable != AGI_NAME_COUNT)
        return (struct agi_var){.kind = is_identity_option(option) &&
                                                !agi_name_differs(variable)
                                            ? AGI_VAR_CONSTANT
                                            : AGI_VAR_ENV,
                                .index = (uint16_t)variable};
    if (parse_argument_index(name, &var.index)) {
        var.kind = AGI_VAR_ARGUMENT;
        return var;
    }
    var.suggestion = suggest_variable(name);
    if (var.suggestion != NULL || !may_be_literal(option, name))
        var.kind = AGI_VAR_UNKNOWN;
    return var;
}

static bool names_a_channel(const char *name)
{
    const enum agi_name variable = agi_name_find(name, strlen(name));

    return variable == AGI_UNIQUEID || variable == AGI_CHANNEL ||
           variable == AGI_THREADID;
}

void agi_var_format_error(const struct agi_var *var, const char *option,
                          const struct agi_text *value, char error[AGI_VAR_ERROR_SIZE])
{
    char advice[sizeof "; " AGI_VAR_ID_ADVICE] = "";

    if (var->suggestion != NULL && strcasecmp(option, "id") == 0 &&
        names_a_channel(var->suggestion))
        snprintf(advice, sizeof advice, "; " AGI_VAR_ID_ADVICE);
    else if (var->suggestion != NULL)
        snprintf(advice, sizeof advice, "; did you mean agi_%s?", var->suggestion);
    snprintf(error, AGI_VAR_ERROR_SIZE, "%s=%.*s: %s%s", option, (int)value->len,
             value->at,
             var->kind == AGI_VAR_CONSTANT ? "this is the same for all callers"
                                           : "Asterisk sends no such variable",
             advice);
}
