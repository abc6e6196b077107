#include "server/call/note_step.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "server/call/agi_command.h"
#include "server/call/interpolate.h"
#include "server/call/last_error_text.h"

/* Sets the script variable ${note.NAME} for the current note. */
static void set_script_variable(struct call *call, const struct step_args *args,
                                const struct agi_text *value)
{
    const char *name = args->name[args->next].at;
    const size_t len = args->name[args->next].len;

    for (uint16_t i = 0; i < call->script->slots; i++) {
        const struct script_slot *slot = &call->script->slot[i];

        if (slot->kind == SCRIPT_SLOT_NOTE && strlen(slot->name) == len &&
            memcmp(slot->name, name, len) == 0)
            interpolate_set_variable(call, i, value);
    }
}

/* Builds the SET VARIABLE command for the current note, and sets ${note.NAME} to the same
 * value. Returns false if the command cannot be built. */
static bool build_set_variable(struct call *call, struct step_args *args,
                               struct agi_text *line)
{
    const struct step_text *text =
        args->verb->number == VERB_RECALL && args->note->stored.len == 0
            ? &args->note->default_value
            : &args->note->stored;
    const struct agi_text value = {text->at, text->len};
    struct agi_command c;

    if (!call_command_begin(call, &c))
        return false;
    agi_puts(&c, "SET VARIABLE ");
    agi_put(&c, args->name[args->next].at, args->name[args->next].len);
    agi_puts(&c, " \"");
    agi_put_escaped(&c, value.at, value.len);
    agi_puts(&c, "\"");
    if (!call_command_finish(call, &c, line))
        return false;
    set_script_variable(call, args, &value);
    return true;
}

enum step_next note_step_next(struct call *call, struct agi_text *line)
{
    struct step_args *args = call->step_args;

    while (args->next < args->count) {
        /* The caller must not choose a default, nor clear a variable. */
        const bool skip_variable =
            args->skip_variable ||
            (call->read_is_suspect && args->verb->number == VERB_RECALL &&
             args->note->stored.len == 0);

        if (!args->has_response && !args->anonymous) {
            step_args_build_request(args, &call->out.request);
            return STEP_NEXT_REQUEST;
        }
        args->has_response = args->skip_variable = false;
        if (!skip_variable && build_set_variable(call, args, line)) {
            args->next++;
            return STEP_NEXT_COMMAND;
        }
        args->next++;
    }
    return step_args_end(call) ? STEP_NEXT_DONE : STEP_NEXT_FAILED;
}

static const struct refusal_wording wording = {
    .unknown = "it is not known whether this was written",
    .error = REFUSAL_UNSUPPORTED_TEXT};

void note_step_on_response(struct call *call, const struct msg_response *response)
{
    struct step_args *args = call->step_args;

    assert(args != NULL && args->next < args->count);
    args->has_response = true;
    args->skip_variable = id_is_zero(&response->id) && args->verb->number != VERB_RECALL;
    args->note->stored.len = response->text.len;
    if (response->text.len > 0)
        memcpy(args->note->stored.at, response->text.bytes, response->text.len);
    if (step_args_merge_status(call, response->status))
        call_error_set_refusal(call, &wording, response);
}
