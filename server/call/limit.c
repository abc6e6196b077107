#include "server/call/limit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/call/command.h"
#include "server/call/error.h"

static uint8_t keep(char *to, size_t size, const struct agi_text *text)
{
    const size_t len = text->len > 0 ? text_cut(text->at, text->len, size) : 0;

    if (len > 0)
        memcpy(to, text->at, len);
    return (uint8_t)len;
}

bool limit_step_misleads_gosub(const struct agi_text *name)
{
    return name->len > 0 && (memchr(name->at, ',', name->len) != NULL ||
                             memchr(name->at, '(', name->len) != NULL);
}

bool limit_step_begin(struct call *call, const struct agi_env *env)
{
    struct limit_step *p;

    if (!call->script->has_limits)
        return true;
    p = call->limit = calloc(1, sizeof *p);
    if (p == NULL)
        return false;
    p->thread_len = keep(p->thread, sizeof p->thread, &env->value[AGI_THREADID]);
    p->channel_len = keep(p->channel, sizeof p->channel, &env->value[AGI_CHANNEL]);
    p->misleads = limit_step_misleads_gosub(&env->value[AGI_EXTENSION]) ||
                  limit_step_misleads_gosub(&env->value[AGI_CONTEXT]);
    return true;
}

void limit_step_free(struct limit_step *limit)
{
    if (limit != NULL)
        free(limit->command);
    free(limit);
}

/* ---- the channel variable ---- */

void limit_step_put_variable(const struct call *call, struct agi_command *c)
{
    agi_puts(c, "TALLY_PLACES_");
    agi_puts(c, call->limits->node_mark);
}

/* ID/THREAD. A transfer can copy the variable to another channel, which does not run in this connection's thread. */
void limit_step_put_mark(const struct limit_step *limit, struct agi_command *c)
{
    for (size_t i = 0; i < ID_BYTES; i++) {
        char hex[3];

        snprintf(hex, sizeof hex, "%02x", limit->id.byte[i]);
        agi_puts(c, hex);
    }
    agi_puts(c, "/");
    agi_put_escaped(c, limit->thread, limit->thread_len);
}

static bool read_mark(const struct limit_step *p, const struct agi_text *mark,
                      struct id *id)
{
    static const char digits[16] = "0123456789abcdef";
    enum { HEX = 2 * ID_BYTES };

    if (mark->len != HEX + 1U + p->thread_len ||
        memcmp(mark->at + HEX + 1, p->thread, p->thread_len) != 0)
        return false;
    for (size_t i = 0; i < HEX; i++) {
        const char *digit = memchr(digits, mark->at[i], sizeof digits);

        if (digit == NULL)
            return false;
        id->byte[i / 2] = (uint8_t)(id->byte[i / 2] << 4 | (int)(digit - digits));
    }
    return !id_is_zero(id);
}

/* ---- where the call stands ---- */

enum { MARK, MACRO, DIALLED, ON_ITS_OWN, FRAME, FRAMES = 4, FIELDS = FRAME + FRAMES };

static bool ask_where(struct call *call, struct agi_text *line)
{
    struct agi_command c;

    if (!command_begin(call, &c))
        return false;
    agi_puts(&c, "GET FULL VARIABLE \"${");
    limit_step_put_variable(call, &c);
    agi_puts(
        &c,
        "}|${MACRO_DEPTH}|${DIALEDPEERNUMBER:0:1}|${DIALSTATUS:0:1}${BLINDTRANSFER:0:1}${ATTENDEDTRANSFER:0:1}|"
        "${STACK_PEEK(1,p,1)}|${STACK_PEEK(2,p,1)}|${STACK_PEEK(3,p,1)}|${STACK_PEEK(4,p,1)}\"");
    return command_finish(call, &c, line);
}

static bool is_text(const struct agi_text *text, const char *word)
{
    return text->len == strlen(word) && memcmp(text->at, word, text->len) == 0;
}

/* Asterisk does not say that Dial() runs a subroutine. But the channel is one that Dial() has made, it has neither dialled nor been
 * transferred, and its outermost subroutine returns to priority 1. The second half of a Local channel runs a dialplan of its own.
 * Source: apps/app_dial.c, dial_exec_full(); apps/app_stack.c, gosub_run(). */
static bool is_dials_subroutine(const struct limit_step *p,
                                const struct agi_text field[FIELDS])
{
    const bool is_local_end =
        p->channel_len > 2 && memcmp(p->channel + p->channel_len - 2, ";2", 2) == 0;
    size_t outermost = FIELDS - 1;

    while (outermost > FRAME && field[outermost].len == 0)
        outermost--;
    return field[DIALLED].len > 0 && field[ON_ITS_OWN].len == 0 && !is_local_end &&
           (is_text(&field[outermost], "1") || outermost == FIELDS - 1);
}

void limit_step_heard(struct call *call, const struct agi_response *r)
{
    struct limit_step *p = call->limit;
    struct agi_text field[FIELDS];
    struct id id = {{0}};

    p->asked = true;
    agi_split(&r->value, field, FIELDS);
    p->joined = read_mark(p, &field[MARK], &id);
    if (p->joined)
        p->id = id;
    else if (field[MACRO].len > 0 && !is_text(&field[MACRO], "0"))
        p->unfit =
            "limit cannot keep a place in a Macro(): put it before that, or use Gosub()";
    else if (is_dials_subroutine(p, field))
        p->unfit =
            "limit cannot keep a place in a subroutine that Dial() runs (options b and U): put it before Dial()";
}

/* ---- the steps ---- */

static enum step_next refuse(struct call *call, const char *name, const char *why)
{
    why_set(call, "%s%s%s", name, name[0] != '\0' ? ": " : "", why);
    call->status = STATUS_ERROR;
    call->untold = call->unlogged = true;
    step_args_end(call);
    return NEXT_FAILED;
}

/* A caller chooses his extension. He hears DENIED, because most dialplans let an ERROR through. */
static enum step_next deny_extension(struct call *call)
{
    const enum step_next next = refuse(
        call, "", "limit cannot keep a place if the extension has a comma or a bracket");

    call->status = STATUS_DENIED;
    return next;
}

static enum step_next ask_limit(struct call *call)
{
    const struct limit_step *p = call->limit;
    const struct text *value = &call->said->value;
    struct msg_request *request = &call->out.request;
    const char *expected = verb_read_slots(value->at, value->len, &request->max);
    char given[NAME_MAX_BYTES + 32];

    request->text = (struct msg_text){p->channel, p->channel_len};
    if (expected != NULL) {
        snprintf(given, sizeof given, "%.*s=%.*s", request->name_len, request->name,
                 value->len, value->at);
        return refuse(call, given, expected);
    }
    if (request->max <= 0 || p->joined || !call->script->runs_dialplan)
        return NEXT_ASK;
    if (p->unfit != NULL)
        return refuse(call, "", p->unfit);
    return p->misleads ? deny_extension(call) : NEXT_ASK;
}

enum step_next limit_step_next(struct call *call, struct agi_text *line)
{
    const struct limit_step *p = call->limit;
    const struct step_args *said = call->said;

    if (said->next == 0)
        call->has_number = false;
    if (said->nobodys || said->next == said->count)
        return step_args_end(call) ? NEXT_DONE : NEXT_FAILED;
    if (!p->asked)
        return ask_where(call, line)
                   ? NEXT_TELL
                   : refuse(call, "", "there is no memory left for this step");
    step_args_ask(said, &call->out.request);
    call->out.request.id = p->id;
    return said->verb->number == VERB_LIMIT ? ask_limit(call) : NEXT_ASK;
}

static const char *blame(enum status status)
{
    switch (status) {
    case STATUS_DENIED:
        return "all places are taken";
    case STATUS_UNAVAILABLE:
        return "this node cannot keep places now: its disk is full, it is not ready, or another node is too old";
    case STATUS_UNKNOWN:
        return "the node did not answer in time";
    default:
        return "the node does not know this request";
    }
}

void limit_step_answered(struct call *call, const struct msg_response *response)
{
    const struct msg_request *request = &call->out.request;
    struct limit_step *p = call->limit;

    if (request->verb == VERB_LIMIT && request->max > 0 &&
        status_has_number(response->status)) {
        p->id = response->id;
        p->any = true;
    }
    call->has_number =
        status_has_number(response->status) || response->status == STATUS_DENIED;
    call->number = response->number;
    call->total = response->total;
    call->said->next++;
    if (step_args_answered(call, response->status))
        why_set(call, "%s", blame(response->status));
}
