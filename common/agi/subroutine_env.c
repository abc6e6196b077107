#include "common/agi/subroutine_env.h"

#include <string.h>

static bool starts_with(const struct agi_text *text, const char *prefix)
{
    return text->len >= strlen(prefix) && memcmp(text->at, prefix, strlen(prefix)) == 0;
}

bool subroutine_env_is_used(const struct agi_env *env)
{
    return starts_with(&env->value[AGI_CONTEXT], "tally-send") &&
           starts_with(&env->value[AGI_EXTENSION], "to_");
}

/* Moves the text before the first comma to *field. Returns false if there is no comma. */
static bool take_field(struct agi_text *rest, struct agi_text *field)
{
    const char *comma = rest->len > 0 ? memchr(rest->at, ',', rest->len) : NULL;

    if (comma == NULL)
        return false;
    *field = (struct agi_text){rest->at, (size_t)(comma - rest->at)};
    *rest = (struct agi_text){comma + 1, rest->len - field->len - 1};
    return true;
}

static void restore_channel(struct agi_env *env, struct agi_text rest)
{
    static const enum agi_name names[] = {
        AGI_TYPE,       AGI_LANGUAGE,   AGI_CALLINGPRES, AGI_CALLINGANI2,
        AGI_CALLINGTON, AGI_CALLINGTNS, AGI_UNIQUEID};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (!take_field(&rest, &env->value[names[i]]))
            return;
    env->value[AGI_CHANNEL] = rest;
}

/* Callers choose the extension, so it can contain commas. */
static void restore_line(struct agi_env *env, struct agi_text rest)
{
    struct agi_text part;

    if (!take_field(&rest, &env->value[AGI_CONTEXT]))
        return;
    for (const char *start = rest.at; take_field(&rest, &part);) {
        env->value[AGI_EXTENSION] =
            (struct agi_text){start, (size_t)(rest.at - start) - 1};
        env->value[AGI_PRIORITY] = rest;
    }
}

void subroutine_env_restore(struct agi_env *env, const struct agi_text *result)
{
    struct agi_text field[2];

    agi_split(result, field, 2);
    restore_channel(env, field[0]);
    restore_line(env, field[1]);
}
