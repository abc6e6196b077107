#include "server/call/note.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "server/call/command.h"
#include "server/call/error.h"
#include "server/call/interpolate.h"

/* For ${note.NAME}. */
static void set_slot(struct call *call, const struct step_args *notes,
                     const struct agi_text *value)
{
    const char *name = notes->name[notes->next].at;
    const size_t len = notes->name[notes->next].len;

    for (uint16_t i = 0; i < call->script->slots; i++) {
        const struct script_slot *slot = &call->script->slot[i];

        if (slot->kind == SCRIPT_SLOT_NOTE && strlen(slot->name) == len &&
            memcmp(slot->name, name, len) == 0)
            text_set_variable(call, i, value);
    }
}

/* The command that sets the variable of the next note, which is thereby done. */
static bool tell(struct call *call, struct step_args *notes, struct agi_text *line)
{
    const struct text *text =
        notes->verb->number == VERB_RECALL && notes->note->stored.len == 0
            ? &notes->note->standard
            : &notes->note->stored;
    const struct agi_text value = {text->at, text->len};
    struct agi_command c;

    if (!command_begin(call, &c))
        return false;
    agi_puts(&c, "SET VARIABLE ");
    agi_put(&c, notes->name[notes->next].at, notes->name[notes->next].len);
    agi_puts(&c, " \"");
    agi_put_escaped(&c, value.at, value.len);
    agi_puts(&c, "\"");
    if (!command_finish(call, &c, line))
        return false;
    set_slot(call, notes, &value);
    return true;
}

enum step_next notes_next(struct call *call, struct agi_text *line)
{
    struct step_args *notes = call->said;

    while (notes->next < notes->count) {
        const bool silent = notes->silent;

        if (!notes->answered && !notes->nobodys) {
            step_args_ask(notes, &call->out.request);
            return NEXT_ASK;
        }
        notes->answered = notes->silent = false;
        if (!silent && tell(call, notes, line)) {
            notes->next++;
            return NEXT_TELL;
        }
        notes->next++;
    }
    return step_args_end(call) ? NEXT_DONE : NEXT_FAILED;
}

static void blame(struct call *call, enum status status)
{
    switch (status) {
    case STATUS_DENIED:
        why_set(call, "something else is stored, so if= does not fit");
        break;
    case STATUS_UNAVAILABLE:
        why_set(call,
                "this node cannot do this now: its disk is full, it is not ready, or "
                "another node is too old");
        break;
    case STATUS_UNKNOWN:
        why_set(call, "it is not known whether this was written");
        break;
    default:
        why_set(call, "the node does not know this request");
        break;
    }
}

void notes_answered(struct call *call, const struct msg_response *response)
{
    struct step_args *notes = call->said;

    assert(notes != NULL && notes->next < notes->count);
    notes->answered = true;
    notes->silent = id_is_zero(&response->id) && notes->verb->number != VERB_RECALL;
    notes->note->stored.len = response->text.len;
    if (response->text.len > 0)
        memcpy(notes->note->stored.at, response->text.bytes, response->text.len);
    if (step_args_answered(call, response->status))
        blame(call, response->status);
}
