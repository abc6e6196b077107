#include "server/call/results.h"

#include <stdlib.h>
#include <string.h>

#include "server/call/agi_command.h"
#include "server/call/dialplan_gosub_step.h"

const struct script_step *results_step_at(const struct call *call, size_t position)
{
    const struct script_steps *steps = call_running_steps(call);
    const struct script_step *step = &steps->step[position], *first = step;

    while (first > steps->step && first->sets == SCRIPT_SETS_RESULT)
        first--;
    if (first->sets != SCRIPT_SETS_STATUS || !status_has_number(call->status))
        return step;
    if (step + 1 < steps->step + steps->count && step[1].sets == SCRIPT_SETS_RESULT)
        return step + 1;
    return first;
}

static bool only_results_remain(const struct call *call)
{
    const struct script_steps *steps = call_running_steps(call);

    for (size_t i = call->step; i < steps->count; i++)
        if (steps->step[i].sets == SCRIPT_SETS_NONE &&
            !(steps->step[i].verb == SCRIPT_DIALPLAN && dialplan_is_done(call)))
            return false;
    return true;
}

/* A batch cannot be taken back, so it waits for a first response. If a newline in a value has
 * ended the AGI environment early, the remainder precedes that response and the call is refused. */
static bool may_batch(const struct call *call)
{
    return call->env_is_complete && call->has_responded && !call->error_unconfirmed;
}

unsigned results_build_batch(struct call *call, int64_t unix_s, struct agi_text *batch)
{
    char bytes[RESULTS_BATCH_MAX_BYTES];
    struct agi_command all = agi_command_of(bytes, sizeof bytes);
    unsigned commands = 0;

    if (!may_batch(call) || !only_results_remain(call))
        return 0;
    for (size_t i = call->step; i < call_running_steps(call)->count && all.err == ERR_OK;
         i++) {
        const struct script_step *step = results_step_at(call, i);
        struct agi_text line;

        if (step->verb == SCRIPT_DIALPLAN)
            continue;
        all.err = call_command_build(call, step, unix_s, &line);
        if (all.err == ERR_OK)
            agi_put(&all, line.at, line.len);
        call_command_free(call);
        commands++;
    }
    if (commands == 0 || all.err != ERR_OK || (call->long_line = malloc(all.len)) == NULL)
        return 0;
    *batch = (struct agi_text){memcpy(call->long_line, bytes, all.len), all.len};
    return commands;
}
