#include "server/call/call.h"

#include <assert.h>
#include <limits.h>
#include <stdlib.h>

#include "server/call/agi_result.h"
#include "server/call/command.h"
#include "server/call/count.h"
#include "server/call/dialplan.h"
#include "server/call/error.h"
#include "server/call/input.h"
#include "server/call/note.h"
#include "server/call/select_script.h"
#include "server/call/state.h"

struct call *call_new(const struct script_table *scripts,
                      const struct call_limits *limits)
{
    struct call *call = calloc(1, sizeof *call);

    if (call == NULL)
        return NULL;
    call->scripts = scripts;
    call->limits = limits;
    return call;
}

void call_free(struct call *call)
{
    if (call == NULL)
        return;
    free(call->slots);
    free(call->pending);
    free(call->long_line);
    free(call->why);
    free(call->said);
    free(call->key);
    limit_step_free(call->limit);
    free(call);
}

int call_greeted(const struct call *call)
{
    return call->script != NULL;
}

static void close_call(struct call *call, enum call_end end, struct call_todo *todo)
{
    call->state = OVER;
    *todo = (struct call_todo){.what = CALL_CLOSE, .end = end};
}

/* Without memory, nothing more can be done for the call. */
static void close_without_memory(struct call *call, struct call_todo *todo)
{
    close_call(call, CALL_END_ERROR, todo);
    todo->script = "";
    todo->why = "closed: there is no memory left for this call";
}

/* ---- steps ---- */

enum begun {
    BEGUN, /* todo says what to do; an event ends it */
    DONE,  /* there was nothing to wait for */
    FAILED,
};

/* The step makes no sense, and `why` says so. Its author has to hear of it. */
static enum begun mistaken(struct call *call)
{
    call->status = STATUS_ERROR;
    call->untold = call->unlogged = true;
    return FAILED;
}

/* Ask the state process what is in call->out.ask. */
static enum begun begin_question(struct call *call, struct call_todo *todo)
{
    call->state = ASKING;
    *todo = (struct call_todo){.what = CALL_REQUEST,
                               .ms = call->limits->answer_ms,
                               .request = &call->out.request};
    return BEGUN;
}

static enum begun begin_count(struct call *call, const struct script_step *step,
                              int64_t unix_s, struct call_todo *todo)
{
    return question_count(call, step, unix_s, &call->out.request)
               ? begin_question(call, todo)
               : mistaken(call);
}

static enum begun begin_get(struct call *call, const struct script_step *step,
                            int64_t unix_s, struct call_todo *todo)
{
    return question_get(call, step, unix_s, &call->out.request)
               ? begin_question(call, todo)
               : mistaken(call);
}

/* Tell the console or the dialplan something. */
static void begin_telling(struct call *call, const struct agi_text *line,
                          struct call_todo *todo)
{
    call->telling = true;
    call->state = ANSWERING;
    *todo = (struct call_todo){.what = CALL_SEND,
                               .ms = call->limits->command_ms,
                               .bytes = line->at,
                               .len = line->len};
}

/* A step about notes or places. Also for one that is under way: it begins again after each answer and each response. */
static enum begun begin_said(struct call *call, const struct script_step *step,
                             int64_t unix_s, struct call_todo *todo)
{
    struct agi_text line;

    if (!step_args_begin(call, step, unix_s))
        return mistaken(call);
    switch (step->verb == SCRIPT_NOTES ? notes_next(call, &line)
                                       : limit_step_next(call, &line)) {
    case NEXT_ASK:
        return begin_question(call, todo);
    case NEXT_TELL:
        begin_telling(call, &line, todo);
        call->listens = step->verb == SCRIPT_LIMITS;
        return BEGUN;
    case NEXT_DONE:
        return DONE;
    case NEXT_FAILED:
        break;
    }
    return FAILED;
}

static enum begun begin_dialplan(struct call *call, struct call_todo *todo)
{
    struct agi_text line;
    const enum dialplan_next next = dialplan_next(call, &line);

    if (next == DIALPLAN_DONE)
        return DONE;
    if (next == DIALPLAN_OVER) {
        close_call(call, CALL_END_HANGUP, todo);
        return BEGUN;
    }
    begin_telling(call, &line, todo);
    call->listens = true;
    if (next == DIALPLAN_RUN)
        todo->ms = UINT_MAX;
    return BEGUN;
}

static enum begun begin_wait(struct call *call, const struct script_step *step,
                             struct call_todo *todo)
{
    if (step->ms == 0)
        return DONE;
    call->state = WAITING;
    *todo = (struct call_todo){.what = CALL_WAIT, .ms = step->ms};
    return BEGUN;
}

static enum begun begin_command(struct call *call, const struct script_step *step,
                                int64_t unix_s, struct call_todo *todo)
{
    unsigned ms = call->limits->command_ms;
    struct agi_text line;
    enum err err = command_build(call, step, unix_s, &line);

    if (err == ERR_TOO_LONG) {
        why_set(call, "Asterisk takes at most %d bytes, but this is longer: %.*s",
                call->command_max, CITED(&line));
        call->untold = call->unlogged = true;
    }
    if (err != ERR_OK) {
        command_free(call);
        return FAILED;
    }
    ms = step->ms > UINT_MAX - ms ? UINT_MAX : ms + step->ms;
    call->state = ANSWERING;
    *todo = (struct call_todo){
        .what = CALL_SEND, .ms = ms, .bytes = line.at, .len = line.len};
    return BEGUN;
}

static enum begun begin_step(struct call *call, const struct script_step *step,
                             int64_t unix_s, struct call_todo *todo)
{
    switch (step->verb) {
    case SCRIPT_WAIT:
        return begin_wait(call, step, todo);
    case SCRIPT_COUNT:
        return begin_count(call, step, unix_s, todo);
    case SCRIPT_GET:
        return begin_get(call, step, unix_s, todo);
    case SCRIPT_NOTES:
    case SCRIPT_LIMITS:
        return begin_said(call, step, unix_s, todo);
    case SCRIPT_DIALPLAN:
        return begin_dialplan(call, todo);
    default:
        return begin_command(call, step, unix_s, todo);
    }
}

/* ---- the script's course ---- */

static const struct script_steps *steps_of(const struct call *call)
{
    return call->on_error ? &call->script->on_error : &call->script->steps;
}

/* On-error steps run once; where there are none, and among them, the next step runs. The log gets the reason, if it is certain
 * or the caller turns out to be there. */
static void step_failed(struct call *call, bool certain)
{
    if (call->on_error || call->script->on_error.count == 0) {
        call->step++;
        return;
    }
    call->on_error = call->failed = true;
    call->step = 0;
    call->unlogged |= certain;
    call->doubtful |= !certain;
}

/* Tell Asterisk's console why a step makes no sense. False without memory: then the log has to do. */
static bool begin_telling_why(struct call *call, struct call_todo *todo)
{
    struct agi_text line;

    call->untold = false;
    if (command_tell_why(call, &line) != ERR_OK)
        return false;
    begin_telling(call, &line, todo);
    return true;
}

/* Run steps until one has to wait for something, or the script ends. */
static void run_steps(struct call *call, int64_t unix_s, struct call_todo *todo)
{
    for (;;) {
        if (call->untold && begin_telling_why(call, todo))
            return;
        if (call->step >= steps_of(call)->count)
            break;
        switch (begin_step(call, &steps_of(call)->step[call->step], unix_s, todo)) {
        case BEGUN:
            return;
        case DONE:
            call->step++;
            break;
        case FAILED:
            step_failed(call, true);
            break;
        }
    }
    call->unlogged |= call->doubtful;
    close_call(call, call->failed ? CALL_END_ERROR : CALL_END_DONE, todo);
}

/* Go on with the script. If the environment turns out to have ended early, nothing more of the script runs. What the script
 * counted before the true end arrived stays counted; the two come together, unless TCP cuts just there. */
static void advance(struct call *call, int64_t unix_s, struct call_todo *todo)
{
    if (call->forged && !call->refused) {
        why_set(call, "its AGI environment ended early: a newline in one of its values");
        if (start_refused(call) != ERR_OK) {
            close_without_memory(call, todo);
            return;
        }
    }
    run_steps(call, unix_s, todo);
    why_report(call, todo);
}

/* ---- responses ---- */

/* The response to a command that is no step of the script. */
static void told(struct call *call, const struct agi_response *r, int64_t unix_s,
                 struct call_todo *todo)
{
    const bool listens = call->listens;

    call->telling = call->listens = false;
    command_free(call);
    if (r->code == 511 || call->hangs_up) {
        close_call(call, CALL_END_HANGUP, todo);
        return;
    }
    if (listens && steps_of(call)->step[call->step].verb == SCRIPT_LIMITS)
        limit_step_heard(call, r);
    else if (listens)
        dialplan_heard(call, r);
    advance(call, unix_s, todo);
}

/* Dial() answers -1 when the called party hangs up after a talk. In a dialplan that ends the call, and it is no error. */
static void hang_up(struct call *call, struct call_todo *todo)
{
    static const char line[] = "HANGUP\n";

    command_free(call);
    call->hangs_up = true;
    begin_telling(call, &(struct agi_text){line, sizeof line - 1}, todo);
}

static void answered(struct call *call, const struct agi_response *r, int64_t unix_s,
                     struct call_todo *todo)
{
    const struct script_step *step = &steps_of(call)->step[call->step];
    enum outcome outcome = answer_judge(call, step, r);
    bool again = outcome == STEP_FAILED && answer_tries_again(call, step, r);

    answer_settle_doubt(call, r);
    if (outcome != STEP_HANGUP && !again)
        answer_explain(call, step, r, unix_s);
    command_free(call);
    if (outcome == STEP_HANGUP || step->verb == SCRIPT_HANGUP) {
        close_call(call,
                   outcome != STEP_HANGUP && call->failed ? CALL_END_ERROR
                                                          : CALL_END_HANGUP,
                   todo);
        why_report(call, todo);
        return;
    }
    if (!again)
        call->tries = 0;
    if (outcome != STEP_FAILED)
        call->step++;
    else if (!again)
        step_failed(call, r->code != 200);
    advance(call, unix_s, todo);
}

/* ---- bytes ---- */

/* Parse the environment, and start the script where it is complete. *used is 0 until
 * then. */
static enum err greet(struct call *call, const char *bytes, size_t len, size_t *used)
{
    struct agi_env env;
    enum err err = agi_env_parse(bytes, len, &call->scanned, &env, used);

    if (err == ERR_AGAIN)
        return len < call->limits->greeting_bytes ? ERR_AGAIN : ERR_TOO_LONG;
    if (err != ERR_OK)
        return err;
    if (*used > call->limits->greeting_bytes)
        return ERR_TOO_LONG;
    return start_script(call, &env) == ERR_OK ? ERR_OK : ERR_MEMORY;
}

/* All that came and was not used yet. */
static enum err take_bytes(struct call *call, const char *bytes, size_t len,
                           int64_t unix_s, size_t *used, struct call_todo *todo)
{
    struct lines lines = {0};
    bool starting = call->state == GREETING;

    *used = 0;
    if (starting) {
        enum err err = greet(call, bytes, len, used);
        if (err != ERR_OK)
            return err;
    }
    *used += input_take_lines(call, bytes + *used, len - *used, &lines);
    if (len - *used > AGI_LINE_MAX)
        return ERR_TOO_LONG;
    if (lines.hangup)
        close_call(call, CALL_END_HANGUP, todo);
    else if (starting)
        advance(call, unix_s, todo);
    else if (lines.answered && call->telling)
        told(call, &lines.response, unix_s, todo);
    else if (lines.answered && lines.response.result == -1 &&
             steps_of(call)->step[call->step].dials)
        hang_up(call, todo);
    else if (lines.answered)
        answered(call, &lines.response, unix_s, todo);
    return ERR_OK;
}

void call_received(struct call *call, const char *bytes, size_t len, int64_t unix_s,
                   struct call_todo *todo)
{
    size_t used;
    enum err err;

    assert(call->state != OVER);
    *todo = (struct call_todo){.what = CALL_READ};
    if (len == 0)
        return;
    if (call->pending_len > 0) {
        if (!input_append(call, bytes, len)) {
            close_without_memory(call, todo);
            return;
        }
        bytes = call->pending;
        len = call->pending_len;
    }
    err = take_bytes(call, bytes, len, unix_s, &used, todo);
    if (err == ERR_OK || err == ERR_AGAIN)
        err = input_keep_rest(call, bytes + used, len - used) ? ERR_OK : ERR_MEMORY;
    if (err == ERR_MEMORY)
        close_without_memory(call, todo);
    else if (err != ERR_OK)
        close_call(call, err == ERR_TOO_LONG ? CALL_END_TOO_LONG : CALL_END_NOT_AGI,
                   todo);
}

/* ---- the other events ---- */

static void blame_status(struct call *call, enum status status)
{
    switch (status) {
    case STATUS_ERROR: /* The rest was checked before it was asked for. */
        why_set(call, "the same id= was counted before, with another by=");
        call->untold = call->unlogged = true;
        break;
    case STATUS_UNAVAILABLE:
        why_set(call, "this node cannot count now: its disk is full, or it is not ready");
        break;
    case STATUS_UNKNOWN:
        why_set(call, "it is not known whether this was counted");
        break;
    case STATUS_DENIED:
        why_set(call,
                "this node has as many counters as it may, or the total is too large");
        break;
    case STATUS_FINAL:
    case STATUS_PROVISIONAL:
        why_clear(call);
        break;
    }
}

/* True if the caller was to get a FINAL number or none. */
static bool wants_final(const struct call *call)
{
    const struct msg_request *request = &call->out.request;

    return call->limits->uses_etcd &&
           (request->late_fails ||
            (call->limits->late_fails && !request->late_provisional));
}

/* Why the state process gave no number, if more is known than the status says. Else NULL. */
static const char *count_fault(const struct call *call,
                               const struct msg_response *response)
{
    if (response->closed)
        return "the vote is closed";
    if (response->status == STATUS_DENIED && call->out.request.max > 0 &&
        response->total > call->out.request.max - call->out.request.amount)
        return "the total would pass max";
    if (id_is_zero(&response->id))
        return NULL;
    if (response->status == STATUS_UNKNOWN && wants_final(call))
        return call->limits->copies > 1
                   ? "etcd or another node did not answer in time, so this count has no "
                     "FINAL number"
                   : "etcd did not answer in time, so this count has no FINAL number";
    if (response->status == STATUS_UNAVAILABLE && call->out.request.votes &&
        call->limits->has_peers)
        return "this node cannot count votes now: it has not met all nodes of its cluster "
               "yet, one of them runs an old version, its disk is full, or it is not ready";
    return NULL;
}

/* The state process's answer, or that there is none. fault: NULL if the status tells the reason. */
static void numbered(struct call *call, enum status status, int64_t number, int64_t total,
                     const char *fault, int64_t unix_s, struct call_todo *todo)
{
    call->status = status;
    call->has_number = status_has_number(status) || call->at_max;
    call->number = number;
    call->total = total;
    if (fault != NULL)
        why_set(call, "%s", fault);
    else
        blame_status(call, status);
    if (status_has_number(status))
        call->step++;
    else
        step_failed(call, true);
    advance(call, unix_s, todo);
}

void call_answered(struct call *call, const struct msg_response *response, int64_t unix_s,
                   struct call_todo *todo)
{
    const bool counted = call->out.request.verb == VERB_COUNT;

    *todo = (struct call_todo){.what = CALL_READ};
    if (call->state != ASKING)
        return;
    if (script_step_says(&steps_of(call)->step[call->step])) {
        (call->said->verb->for_calls ? limit_step_answered : notes_answered)(call,
                                                                             response);
        advance(call, unix_s, todo);
        return;
    }
    call->counted_before = counted && response->repeat;
    call->at_max = counted && response->status == STATUS_DENIED && !response->closed &&
                   call->out.request.max > 0;
    numbered(call, response->status, counted ? response->number : response->total,
             response->total, counted ? count_fault(call, response) : NULL, unix_s, todo);
}

void call_timeout(struct call *call, int whole, int64_t unix_s, struct call_todo *todo)
{
    assert(call->state != OVER);
    *todo = (struct call_todo){.what = CALL_READ};
    if (whole || call->state == GREETING || call->state == ANSWERING) {
        close_call(call, CALL_END_TIME, todo);
    } else if (call->state == WAITING) {
        call->step++;
        advance(call, unix_s, todo);
    } else {
        /* What nobody answered may have been written. */
        const struct msg_response none = {.status = verb_writes(call->out.request.verb)
                                                        ? STATUS_UNKNOWN
                                                        : STATUS_UNAVAILABLE};

        call_answered(call, &none, unix_s, todo);
    }
}

void call_eof(struct call *call, struct call_todo *todo)
{
    bool silent = call->state == GREETING && call->pending_len == 0;

    assert(call->state != OVER);
    close_call(call, silent ? CALL_END_EMPTY : CALL_END_GONE, todo);
}
