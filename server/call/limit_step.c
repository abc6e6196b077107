#include "server/call/limit_step.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/call/agi_command.h"
#include "server/call/last_error_text.h"

static uint8_t copy_truncated(char *to, size_t size, const struct agi_text *text)
{
    const size_t len = text->len > 0 ? text_cut(text->at, text->len, size) : 0;

    if (len > 0)
        memcpy(to, text->at, len);
    return (uint8_t)len;
}

bool limit_step_unsafe_for_gosub(const struct agi_text *name)
{
    return name->len > 0 && (memchr(name->at, ',', name->len) != NULL ||
                             memchr(name->at, '(', name->len) != NULL);
}

bool limit_step_begin(struct call *call, const struct agi_env *env)
{
    struct limit_step *limit;

    if (!call->script->has_limits)
        return true;
    limit = call->limit = calloc(1, sizeof *limit);
    if (limit == NULL)
        return false;
    limit->thread_len =
        copy_truncated(limit->thread, sizeof limit->thread, &env->value[AGI_THREADID]);
    limit->channel_len =
        copy_truncated(limit->channel, sizeof limit->channel, &env->value[AGI_CHANNEL]);
    limit->unsafe_for_gosub = limit_step_unsafe_for_gosub(&env->value[AGI_EXTENSION]) ||
                              limit_step_unsafe_for_gosub(&env->value[AGI_CONTEXT]);
    return true;
}

void limit_step_free(struct limit_step *limit)
{
    if (limit != NULL)
        free(limit->command);
    free(limit);
}

/* ---- the channel variable for the lease id ---- */

void limit_step_put_variable(const struct call *call, struct agi_command *c)
{
    agi_puts(c, "TALLY_PLACES_");
    agi_puts(c, call->limits->node_mark);
}

/* Appends "ID/THREAD", the call's lease id and Asterisk thread, as the value of a channel
 * variable. A transfer can copy the variable to another channel; that channel runs in a
 * different thread, so it will not share this call's limit slots. */
void limit_step_put_lease_id(const struct limit_step *limit, struct agi_command *c)
{
    for (size_t i = 0; i < ID_BYTES; i++) {
        char hex[3];

        snprintf(hex, sizeof hex, "%02x", limit->lease_id.byte[i]);
        agi_puts(c, hex);
    }
    agi_puts(c, "/");
    agi_put_escaped(c, limit->thread, limit->thread_len);
}

static bool parse_lease_id(const struct limit_step *limit, const struct agi_text *value,
                           struct id *id)
{
    static const char digits[16] = "0123456789abcdef";
    enum { HEX = 2 * ID_BYTES };

    if (value->len != HEX + 1U + limit->thread_len ||
        memcmp(value->at + HEX + 1, limit->thread, limit->thread_len) != 0)
        return false;
    for (size_t i = 0; i < HEX; i++) {
        const char *digit = memchr(digits, value->at[i], sizeof digits);

        if (digit == NULL)
            return false;
        id->byte[i / 2] = (uint8_t)(id->byte[i / 2] << 4 | (int)(digit - digits));
    }
    return !id_is_zero(id);
}

/* ---- the call's position in the dialplan ---- */

enum {
    LEASE_ID,
    MACRO,
    DIALED_PEER,
    DIAL_OR_TRANSFER,
    FRAME,
    FRAMES = 4,
    FIELDS = FRAME + FRAMES
};

static bool build_location_query(struct call *call, struct agi_text *line)
{
    struct agi_command c;

    if (!call_command_begin(call, &c))
        return false;
    agi_puts(&c, "GET FULL VARIABLE \"${");
    limit_step_put_variable(call, &c);
    agi_puts(
        &c,
        "}|${MACRO_DEPTH}|${DIALEDPEERNUMBER:0:1}|${DIALSTATUS:0:1}${BLINDTRANSFER:0:1}${ATTENDEDTRANSFER:0:1}|"
        "${STACK_PEEK(1,p,1)}|${STACK_PEEK(2,p,1)}|${STACK_PEEK(3,p,1)}|${STACK_PEEK(4,p,1)}\"");
    return call_command_finish(call, &c, line);
}

static bool text_equals(const struct agi_text *text, const char *word)
{
    return text->len == strlen(word) && memcmp(text->at, word, text->len) == 0;
}

/* Returns true if the call seems to be in a subroutine run by Dial(), which Asterisk does
 * not report directly. The signs: Dial() created the channel, the channel has neither
 * dialled nor been transferred, and its outermost subroutine returns to priority 1 (or is
 * too deep to see). The ";2" half of a Local channel is excluded, because it runs its own
 * dialplan.
 * Source: apps/app_dial.c, dial_exec_full(); apps/app_stack.c, gosub_run(). */
static bool in_dial_subroutine(const struct limit_step *limit,
                               const struct agi_text field[FIELDS])
{
    const bool is_local_end =
        limit->channel_len > 2 &&
        memcmp(limit->channel + limit->channel_len - 2, ";2", 2) == 0;
    size_t outermost = FIELDS - 1;

    while (outermost > FRAME && field[outermost].len == 0)
        outermost--;
    return field[DIALED_PEER].len > 0 && field[DIAL_OR_TRANSFER].len == 0 &&
           !is_local_end &&
           (text_equals(&field[outermost], "1") || outermost == FIELDS - 1);
}

void limit_step_on_agi_response(struct call *call, const struct agi_response *r)
{
    struct limit_step *limit = call->limit;
    struct agi_text field[FIELDS];
    struct id id = {{0}};

    limit->location_read = true;
    agi_split(&r->value, field, FIELDS);
    limit->joined = parse_lease_id(limit, &field[LEASE_ID], &id);
    if (limit->joined)
        limit->lease_id = id;
    else if (field[MACRO].len > 0 && !text_equals(&field[MACRO], "0"))
        limit->unsupported =
            "limit cannot hold a slot in a Macro(): call it earlier, or use Gosub()";
    else if (in_dial_subroutine(limit, field))
        limit->unsupported =
            "limit cannot hold a slot in a subroutine run by Dial() (options b and "
            "U): call it before Dial()";
}

/* ---- the limit and free steps ---- */

static enum step_next fail_step(struct call *call, const char *name, const char *reason)
{
    call_error_set(call, "%s%s%s", name, name[0] != '\0' ? ": " : "", reason);
    call->status = STATUS_ERROR;
    call->error_to_console = call->error_to_log = true;
    step_args_end(call);
    return STEP_NEXT_FAILED;
}

/* Fails a limit step whose dialled extension is unsafe for GOSUB, with the status DENIED
 * rather than ERROR. Callers choose the extension, and most dialplans let a call through
 * on ERROR, so callers could otherwise bypass the limit. */
static enum step_next deny_extension(struct call *call)
{
    const enum step_next next = fail_step(
        call, "",
        "limit cannot hold a slot if the extension has a comma or an opening parenthesis");

    call->status = STATUS_DENIED;
    return next;
}

static enum step_next finish_limit_request(struct call *call)
{
    const struct limit_step *limit = call->limit;
    const struct step_text *value = &call->step_args->value;
    struct msg_request *request = &call->out.request;
    const char *expected = verb_parse_slots(value->at, value->len, &request->max);
    char given[NAME_MAX_BYTES + 32];

    request->text = (struct msg_text){limit->channel, limit->channel_len};
    if (expected != NULL) {
        snprintf(given, sizeof given, "%.*s=%.*s", request->name_len, request->name,
                 value->len, value->at);
        return fail_step(call, given, expected);
    }
    if (request->max <= 0 || limit->joined || !call->script->runs_dialplan)
        return STEP_NEXT_REQUEST;
    if (limit->unsupported != NULL)
        return fail_step(call, "", limit->unsupported);
    return limit->unsafe_for_gosub ? deny_extension(call) : STEP_NEXT_REQUEST;
}

enum step_next limit_step_next(struct call *call, struct agi_text *line)
{
    const struct limit_step *limit = call->limit;
    const struct step_args *args = call->step_args;

    if (args->next == 0)
        call->has_number = false;
    if (args->anonymous || args->next == args->count)
        return step_args_end(call) ? STEP_NEXT_DONE : STEP_NEXT_FAILED;
    if (!limit->location_read)
        return build_location_query(call, line) ? STEP_NEXT_COMMAND
                                                : fail_step(call, "", "out of memory");
    step_args_build_request(args, &call->out.request);
    call->out.request.id = limit->lease_id;
    return args->verb->number == VERB_LIMIT ? finish_limit_request(call)
                                            : STEP_NEXT_REQUEST;
}

static void record_status_error(struct call *call, const struct msg_response *response)
{
    switch (response->status) {
    case STATUS_DENIED:
    case STATUS_UNAVAILABLE:
        call_error_set_refusal(call, response);
        break;
    case STATUS_UNKNOWN:
        call_error_set(call, "the node did not answer in time");
        break;
    default:
        call_error_set(call, "the node does not support this request");
        break;
    }
}

void limit_step_on_response(struct call *call, const struct msg_response *response)
{
    const struct msg_request *request = &call->out.request;
    struct limit_step *limit = call->limit;

    if (request->verb == VERB_LIMIT && request->max > 0 &&
        status_has_number(response->status)) {
        limit->lease_id = response->id;
        limit->has_lease = true;
    }
    call->has_number =
        status_has_number(response->status) || response->status == STATUS_DENIED;
    call->number = response->number;
    call->total = response->total;
    call->step_args->next++;
    if (step_args_merge_status(call, response->status))
        record_status_error(call, response);
}
