/* tests/unit/server/call/test_step_args.c: Tests a step with a verb that a component has added. */
#include "server/call/step_args.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "server/call/internal.h"

static bool accepts(const char *name)
{
    static const struct verb_spec verb = {.number = VERB_RECALL, .name = "peek"};
    struct step_args *args = calloc(1, sizeof *args + sizeof *args->note);
    static struct call call;
    bool accepted;

    if (args == NULL)
        abort();
    args->verb = &verb;
    args->count = 1;
    args->name[0].len = (uint8_t)strlen(name);
    memcpy(args->name[0].at, name, args->name[0].len);
    call.step_args = args;
    accepted = step_args_begin(&call, &(struct script_step){.asks = VERB_RECALL}, 0);
    free(call.step_args);
    return accepted;
}

Test(step_args, a_verb_without_a_check_of_its_own_accepts_any_valid_name)
{
    cr_expect(accepts("queue-1"));
    cr_expect_not(accepts("queue 1"));
}
