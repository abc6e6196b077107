#include "server/call/section.h"

#include "server/call/last_error_text.h"

struct section section_at(const struct agi_env *env, size_t first)
{
    size_t end = first;

    while (end < env->args && !argument_equals(&env->arg[end], ":meter") &&
           !argument_equals(&env->arg[end], ":call"))
        end++;
    return (struct section){env, first, end};
}

bool section_is_meter(const struct section *s)
{
    return s->first > 0 && argument_equals(&s->env->arg[s->first - 1], ":meter");
}

struct agi_text section_option(const struct section *s, const char *option)
{
    struct agi_text name, value;

    for (size_t i = s->first; i < s->end; i++)
        if (argument_split(&s->env->arg[i], &name, &value) &&
            argument_equals(&name, option))
            return value;
    return (struct agi_text){"", 0};
}

uint8_t section_unit_s(struct call *call, const struct section *s)
{
    const struct agi_text unit = section_option(s, "unit");

    if (argument_equals(&unit, "1"))
        return 1;
    if (argument_equals(&unit, "60"))
        return 60;
    call_error_set(call, "unit=%.*s: expected 1 or 60", CALL_ERROR_QUOTE(&unit));
    return 0;
}
