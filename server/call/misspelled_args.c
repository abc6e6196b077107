#include "server/call/misspelled_args.h"

#include <string.h>

#include "common/agi/arguments.h"
#include "common/request/verb.h"
#include "common/text/nearest.h"

enum { LETTERS_MAX = 16 };

/* Words that resemble an option, but mean something else. */
static const char *const own_words[] = {"ip",   "cid", "did",   "sid",  "pid",
                                        "my",   "lat", "date",  "rate", "gate",
                                        "note", "one", "voter", "quote"};

/* The letters of a name as small ones: "call-id" and "Call_ID" are one word. False if there are too many. */
static bool read_letters(const struct agi_text *name, char letters[LETTERS_MAX + 1])
{
    size_t len = 0;

    for (size_t i = 0; i < name->len; i++) {
        char small = (char)(name->at[i] | 0x20);

        if (small < 'a' || small > 'z')
            continue;
        if (len == LETTERS_MAX)
            return false;
        letters[len++] = small;
    }
    letters[len] = '\0';
    return true;
}

/* The option that a name resembles, or NULL. */
static const char *resembled(const struct agi_text *name)
{
    char letters[LETTERS_MAX + 1];
    enum verb_option meant;
    struct nearest near;

    if (!read_letters(name, letters))
        return NULL;
    for (size_t i = 0; i < sizeof own_words / sizeof *own_words; i++)
        if (strcmp(letters, own_words[i]) == 0)
            return NULL;
    meant = verb_option_meant(letters);
    if (meant != VERB_OPTIONS)
        return verb_options[meant].name;
    near = nearest_to(letters);
    near.distance = 2; /* One letter may be wrong. */
    for (enum verb_option o = 0; o < VERB_OPTIONS; o++)
        if (verb_takes(&verb_rows[VERB_COUNT], IN_CALL, o) &&
            o < OPTION_MAX) /* Released dialplans may have "fax" or "fog". */
            nearest_try(&near, verb_options[o].name);
    return near.best;
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool is_number(const struct agi_text *text)
{
    size_t i = text->len > 1 && (*text->at == '+' || *text->at == '-');

    while (i < text->len && is_digit(text->at[i]))
        i++;
    return text->len > 0 && i == text->len;
}

/* An argument without "=": "5", "by 5" or "by5". */
static const char *resembled_without_name(const struct agi_text *argument)
{
    struct agi_text name = {argument->at, 0};
    enum verb_option option;

    if (is_number(argument))
        return "by";
    /* "once" alone has no value, and everybody would count as often as he likes. */
    if (argument_is_word(argument, "once") || argument_is_word(argument, "id"))
        return argument_is_word(argument, "id") ? "id" : "once";
    while (name.len < argument->len && argument->at[name.len] != ' ' &&
           !is_digit(argument->at[name.len]))
        name.len++;
    option = verb_option_named(name.at, name.len);
    return option < OPTION_OF && verb_takes(&verb_rows[VERB_COUNT], IN_CALL, option) &&
                   name.len < argument->len
               ? verb_options[option].name
               : NULL;
}

/* ---- what a script reads ---- */

static bool reads_option(const struct script *script, const struct agi_text *name)
{
    for (size_t i = 0; i < script->slots; i++)
        if (script->slot[i].kind == SCRIPT_SLOT_OPTION &&
            argument_is_word(name, script->slot[i].name))
            return true;
    return false;
}

static bool reads_any(const struct script *script)
{
    for (size_t i = 0; i < script->slots; i++)
        if (script->slot[i].kind == SCRIPT_SLOT_OPTION)
            return true;
    return false;
}

static bool names_counter(const struct script *script, size_t slot)
{
    for (size_t i = 0; i < script->counter.count; i++)
        if (script->counter.piece[i].from == SCRIPT_SLOT &&
            script->counter.piece[i].slot == slot)
            return true;
    return false;
}

/* True if the script reads the argument by its place, as ${arg1}. */
static bool reads_place(const struct script *script, size_t place, bool counter_in_url)
{
    for (size_t i = 0; i < script->slots; i++)
        if (script->slot[i].kind == SCRIPT_SLOT_ARG && script->slot[i].index == place)
            return !counter_in_url || !names_counter(script, i);
    return false;
}

static const char *meant_by(const struct agi_env *env, const struct script *script,
                            const struct agi_text *argument)
{
    struct agi_text name, value;
    const char *meant;

    if (argument_split(argument, &name, &value))
        return reads_option(script, &name) ? NULL : resembled(&name);
    meant = resembled_without_name(argument);
    /* With a by= of its own, a number is something else. */
    if (meant == NULL || argument_value(env, meant, &value) != ERR_OK || value.len > 0)
        return NULL;
    return meant;
}

bool misspelt_find(const struct agi_env *env, const struct script *script,
                   bool counter_in_url, struct misspelt *found)
{
    for (size_t i = 0; i < env->args && reads_any(script); i++) {
        struct agi_text meant;

        found->argument = argument_trim(env->arg[i]);
        if (reads_place(script, i, counter_in_url) ||
            argument_is_callers(env, &found->argument))
            continue;
        found->meant = meant_by(env, script, &found->argument);
        if (found->meant == NULL)
            continue;
        meant = (struct agi_text){found->meant, strlen(found->meant)};
        if (reads_option(script, &meant))
            return true;
    }
    return false;
}

bool misspelt_ignores_by(const struct agi_env *env, const struct script *script,
                         struct agi_text *value)
{
    bool by_one = false;

    if (env->args == 0)
        return false;
    for (size_t i = 0; i < script->steps.count; i++)
        by_one |= script->steps.step[i].verb == SCRIPT_COUNT &&
                  script->steps.step[i].option[OPTION_BY].count == 0;
    return by_one && argument_value(env, "by", value) == ERR_OK && value->len > 0 &&
           !argument_is_word(value, "1");
}
