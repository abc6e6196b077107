#include "common/script/misspelled_args.h"

#include <string.h>

#include "common/agi/dialplan_arguments.h"
#include "common/request/verb.h"
#include "common/script/call_inputs.h"
#include "common/text/name.h"
#include "common/text/nearest.h"

enum { LETTERS_MAX = 16 };

/* Names that resemble an option but have a meaning of their own, so are never
 * reported. */
static const char *const unrelated_names[] = {"ip",   "cid", "did",   "sid",  "pid",
                                              "my",   "lat", "date",  "rate", "gate",
                                              "note", "one", "voter", "quote"};

/* Reduces a name to its letters, in lower case, so that "call-id" and "Call_ID" compare
 * equal. Returns false if it has more than LETTERS_MAX. */
static bool normalize_name(const struct agi_text *name, char letters[LETTERS_MAX + 1])
{
    size_t len = 0;

    for (size_t i = 0; i < name->len; i++) {
        char lower = (char)(name->at[i] | 0x20);

        if (lower < 'a' || lower > 'z')
            continue;
        if (len == LETTERS_MAX)
            return false;
        letters[len++] = lower;
    }
    letters[len] = '\0';
    return true;
}

/* Returns the option that a name resembles, or NULL. */
static const char *similar_option(const struct agi_text *name)
{
    char letters[LETTERS_MAX + 1];
    enum verb_option option;
    struct nearest near;

    if (!normalize_name(name, letters))
        return NULL;
    for (size_t i = 0; i < sizeof unrelated_names / sizeof *unrelated_names; i++)
        if (strcmp(letters, unrelated_names[i]) == 0)
            return NULL;
    option = verb_suggest_option(letters);
    if (option != VERB_OPTIONS)
        return verb_options[option].name;
    near = nearest_to(letters);
    near.distance = 2; /* Accept an edit distance of at most 1. */
    /* Do not suggest max= or the options after it in enum verb_option: existing dialplans
     * may pass unrelated arguments one letter away from them, such as "fax" or "fog". */
    for (enum verb_option o = 0; o < VERB_OPTIONS; o++)
        if (verb_accepts(&verb_specs[VERB_COUNT], VERB_IN_CALL, o) && o < VERB_OPTION_MAX)
            nearest_try(&near, verb_options[o].name);
    return near.best;
}

static bool is_number(const struct agi_text *text)
{
    size_t i = text->len > 1 && (*text->at == '+' || *text->at == '-');

    while (i < text->len && is_digit(text->at[i]))
        i++;
    return text->len > 0 && i == text->len;
}

/* Returns the option that an argument without "=" resembles, as in "5", "by 5" or "by5",
 * or NULL. */
static const char *similar_option_bare(const struct agi_text *argument)
{
    struct agi_text name = {argument->at, 0};
    enum verb_option option;

    if (is_number(argument))
        return "by";
    /* Report "once" or "id" without "=VALUE": it does not say what to deduplicate by, so
     * callers could be counted any number of times. */
    if (argument_equals(argument, "once") || argument_equals(argument, "id"))
        return argument_equals(argument, "id") ? "id" : "once";
    while (name.len < argument->len && argument->at[name.len] != ' ' &&
           !is_digit(argument->at[name.len]))
        name.len++;
    option = verb_find_option(name.at, name.len);
    return option < VERB_OPTION_OF &&
                   verb_accepts(&verb_specs[VERB_COUNT], VERB_IN_CALL, option) &&
                   name.len < argument->len
               ? verb_options[option].name
               : NULL;
}

/* ---- arguments that a script reads ---- */

static bool reads_any_option(const struct script *script)
{
    for (size_t i = 0; i < script->slots; i++)
        if (script->slot[i].kind == SCRIPT_SLOT_OPTION)
            return true;
    return false;
}

static const char *suggest_option(const struct agi_env *env, const struct script *script,
                                  const struct agi_text *argument)
{
    struct agi_text name, value;
    const char *suggestion;

    if (argument_split(argument, &name, &value))
        return script_reads_option(script, &name) ? NULL : similar_option(&name);
    suggestion = similar_option_bare(argument);
    /* If the suggested option is also given as NAME=VALUE, this argument is not a
     * misspelling of it: a bare number next to by=, for example. */
    if (suggestion == NULL || argument_value(env, suggestion, &value) != ERR_OK ||
        value.len > 0)
        return NULL;
    return suggestion;
}

bool misspelled_args_find(const struct agi_env *env, const struct script *script,
                          bool counter_in_url, struct misspelled_arg *found)
{
    for (size_t i = 0; i < env->args && reads_any_option(script); i++) {
        struct agi_text suggestion;

        found->argument = argument_trim(env->arg[i]);
        if (script_reads_position(script, i, counter_in_url) ||
            argument_is_from_caller(env, &found->argument))
            continue;
        found->suggestion = suggest_option(env, script, &found->argument);
        if (found->suggestion == NULL)
            continue;
        suggestion = (struct agi_text){found->suggestion, strlen(found->suggestion)};
        if (script_reads_option(script, &suggestion))
            return true;
    }
    return false;
}

static bool has_count_step(const struct script *script)
{
    for (size_t i = 0; i < script->steps.count; i++)
        if (script->steps.step[i].verb == SCRIPT_COUNT)
            return true;
    return false;
}

const struct agi_text *misspelled_args_find_injected(const struct agi_env *env,
                                                     const struct script *script,
                                                     bool counter_in_url)
{
    const bool writes = has_count_step(script);
    struct agi_text name, value;

    for (size_t i = 0; i < env->args; i++)
        if ((argument_absorbs_next(env, i) && reads_any_option(script)) ||
            (argument_split(&env->arg[i], &name, &value) &&
             script_reads_option(script, &name) &&
             (argument_is_injected(env, i) ||
              (writes && argument_name_is_injected(env, i)) ||
              (script_reads_position(script, i, counter_in_url) &&
               argument_is_from_caller(env, &env->arg[i])))))
            return &env->arg[i];
    return NULL;
}
