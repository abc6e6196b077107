#include "server/call/dialplan.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/call/command.h"
#include "server/call/error.h"

/* If Tally dies during GOSUB, Asterisk goes on from where AGI() stood, and would dial a second time. So the call is first *parked* at a
 * priority that no dialplan has. ${PRIORITY} is then 1 less, because Asterisk adds 1 before the next line. */
enum { PARKED = 2000000000, ARGS_MAX = 100 };

/* Each stage is one command. */
enum stage {
    MARK,  /* write the id of the places into the channel variable */
    WHERE, /* read context, extension and priority */
    ARGS, /* read the arguments of the subroutine that the call is in: GOSUB would hide them */
    PARK,
    RUN, /* GOSUB */
    /* The dialplan's Return() has ended GOSUB, but was meant for the dialplan's own subroutine. */
    RESULT, /* read what it returns */
    RETURN, /* do it once more; then comes WHERE */
    WHOSE, /* that has ended a subroutine that Asterisk runs for somebody: read for whom */
    LEAVE, /* for an application such as Dial(): make it end that subroutine */
    /* The places cannot be kept, and the call goes on without them. */
    UNPARK,
    CONFESS,
    EXPLAIN,
    UNMARK,
    HANG_UP,
    DONE,
    ENDED,
};

static void put_number(struct agi_command *c, int64_t number)
{
    char digits[24];

    snprintf(digits, sizeof digits, "%" PRId64, number);
    agi_puts(c, digits);
}

static void put_command(const struct call *call, struct agi_command *c)
{
    const struct limit_step *p = call->limit;

    switch ((enum stage)p->stage) {
    case MARK:
    case UNMARK:
        agi_puts(c, "SET VARIABLE ");
        limit_step_put_variable(call, c);
        agi_puts(c, " \"");
        if (p->stage == MARK)
            limit_step_put_mark(p, c);
        agi_puts(c, "\"");
        break;
    case WHERE:
    case WHOSE:
        agi_puts(c, "GET FULL VARIABLE \"${PRIORITY}|${ARGC}|${CONTEXT}|${EXTEN}\"");
        break;
    case ARGS:
        for (int64_t i = 1; i <= p->args; i++) {
            agi_puts(c, i == 1 ? "GET FULL VARIABLE \"${ARG" : ",${ARG");
            put_number(c, i);
            agi_puts(c, i == p->args ? "}\"" : "}");
        }
        break;
    case PARK:
    case LEAVE:
    case UNPARK:
        agi_puts(c, "SET PRIORITY ");
        put_number(c, p->stage == UNPARK ? p->priority + 1 : PARKED);
        break;
    case RUN:
    case RETURN:
        agi_put(c, p->command, p->command_len);
        break;
    case RESULT:
        agi_puts(c, "GET FULL VARIABLE \"${STACK_PEEK(1,p,1)}|${GOSUB_RETVAL}\"");
        break;
    case CONFESS:
        agi_puts(c, "SET VARIABLE TALLY_STATUS ERROR");
        break;
    case EXPLAIN:
        agi_puts(c, "SET VARIABLE TALLY_ERROR \"");
        agi_put_escaped(c, why_text(call), strlen(why_text(call)));
        agi_puts(c, "\"");
        break;
    case HANG_UP:
        agi_puts(c, "HANGUP");
        break;
    case DONE:
    case ENDED:
        break;
    }
}

static void forget_command(struct limit_step *p)
{
    free(p->command);
    p->command = NULL;
    p->command_len = 0;
}

enum dialplan_next dialplan_next(struct call *call, struct agi_text *line)
{
    struct limit_step *p = call->limit;
    struct agi_command c;

    if (p == NULL || !p->any || p->joined || p->stage == DONE)
        return DIALPLAN_DONE;
    if (p->stage == ENDED || !command_begin(call, &c))
        return DIALPLAN_OVER;
    put_command(call, &c);
    if (p->stage == RUN || p->stage == RETURN)
        forget_command(p);
    if (!command_finish(call, &c, line))
        return DIALPLAN_OVER;
    return p->stage == RUN ? DIALPLAN_RUN : DIALPLAN_TELL;
}

/* ---- responses ---- */

static enum stage give_up(struct call *call, enum stage next, const char *why)
{
    why_set(call, "the call goes on without its places: %s", why);
    call->unlogged = true;
    return next;
}

/* Begin a command for a later stage, or go on with it. Without memory it has no room. */
static struct agi_command later_begin(const struct call *call)
{
    const struct limit_step *p = call->limit;
    char *room = malloc(call->command_max);
    struct agi_command c =
        agi_command_of(room, room != NULL ? call->command_max - 1U : 0);

    if (p->command != NULL)
        agi_put(&c, p->command, p->command_len);
    return c;
}

/* Keep it in as many bytes as it has. False without memory, or if Asterisk would not take it. */
static bool later_end(struct limit_step *p, const struct agi_command *c)
{
    forget_command(p);
    p->command = c->err == ERR_OK ? malloc(c->len) : NULL;
    if (p->command != NULL) {
        memcpy(p->command, c->buf, c->len);
        p->command_len = c->len;
    }
    free(c->buf);
    return p->command != NULL;
}

static enum stage heard_where(struct call *call, const struct agi_response *r)
{
    enum { PRIORITY, ARGC, CONTEXT, EXTEN, FIELDS };
    struct limit_step *p = call->limit;
    struct agi_text field[FIELDS];
    struct agi_command c;

    agi_split(&r->value, field, FIELDS);
    if (!agi_number(field[PRIORITY].at, field[PRIORITY].len, &p->priority) ||
        p->priority < 0 || p->priority >= PARKED)
        return give_up(call, CONFESS, "Asterisk does not say where it stands");
    if (limit_step_misleads_gosub(&field[CONTEXT]) ||
        limit_step_misleads_gosub(&field[EXTEN]))
        return give_up(call, CONFESS, "its extension has a comma or a bracket");
    if (!agi_number(field[ARGC].at, field[ARGC].len, &p->args) || p->args < 0)
        p->args = 0;
    c = later_begin(call);
    agi_puts(&c, "GOSUB ");
    agi_put_word(&c, field[CONTEXT].at, field[CONTEXT].len);
    agi_puts(&c, " ");
    agi_put_word(&c, field[EXTEN].at, field[EXTEN].len);
    agi_puts(&c, " ");
    put_number(&c, p->priority + 1);
    if (!later_end(p, &c) || p->args > ARGS_MAX)
        return give_up(
            call, CONFESS,
            "its subroutine has more than 100 arguments, or its extension is too long");
    return p->args > 0 ? ARGS : PARK;
}

/* Add a quoted word to the command for a later stage. */
static bool add_word(struct call *call, const char *before, const struct agi_text *word)
{
    struct agi_command c = later_begin(call);

    agi_puts(&c, before);
    agi_puts(&c, " \"");
    agi_put_escaped(&c, word->at, word->len);
    agi_puts(&c, "\"");
    return later_end(call->limit, &c);
}

static enum stage heard_run(struct call *call, const struct agi_response *r)
{
    if (r->code != 200)
        return give_up(call, UNPARK, "Asterisk does not know GOSUB: load app_stack.so");
    if (r->result < 0) /* No line stands behind AGI(). */
        return UNPARK;
    /* "(abnormal exit)": the caller has gone, or the dialplan has ended. */
    return r->value.len > 0 ? HANG_UP : RESULT;
}

static enum stage heard_result(struct call *call, const struct agi_response *r)
{
    enum { FRAME, VALUE, FIELDS };
    struct agi_text field[FIELDS];

    agi_split(&r->value, field, FIELDS);
    /* Asterisk hangs up at a Return() without Gosub(), too. */
    if (field[FRAME].len == 0)
        return HANG_UP;
    if (add_word(call, "EXEC Return", &field[VALUE]))
        return RETURN;
    why_set(call, "a subroutine returns more than a command of Asterisk's can carry");
    call->unlogged = true;
    return HANG_UP;
}

/* If it was the GOSUB of another node's connection, the dialplan's own subroutine is still to be left. That connection waits on. */
static enum stage heard_whose(struct call *call, const struct agi_response *r)
{
    struct agi_text field[2];
    int64_t priority;

    agi_split(&r->value, field, 2);
    if (agi_number(field[0].at, field[0].len, &priority) && priority >= PARKED - 1)
        return RESULT;
    return give_up(call, LEAVE, "limit stands in a subroutine that an application runs");
}

static enum stage next_stage(struct call *call, const struct agi_response *r)
{
    switch ((enum stage)call->limit->stage) {
    case MARK:
        return WHERE;
    case WHERE:
        return heard_where(call, r);
    case ARGS:
        return add_word(call, "", &r->value)
                   ? PARK
                   : give_up(call, CONFESS,
                             "the arguments of its subroutine are too long");
    case PARK:
        return RUN;
    case RUN:
        return heard_run(call, r);
    case RESULT:
        return heard_result(call, r);
    case RETURN:
        return r->result < 0 ? WHOSE : WHERE;
    case WHOSE:
        return heard_whose(call, r);
    case LEAVE:
    case UNPARK:
        return CONFESS;
    case CONFESS:
        return EXPLAIN;
    case EXPLAIN:
        return UNMARK;
    case UNMARK:
    case DONE:
        return DONE;
    case HANG_UP:
    case ENDED:
        break;
    }
    return ENDED;
}

void dialplan_heard(struct call *call, const struct agi_response *r)
{
    call->limit->stage = (uint8_t)next_stage(call, r);
}
