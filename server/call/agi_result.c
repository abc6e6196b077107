#include "server/call/agi_result.h"

#include <limits.h>
#include <string.h>

#include "server/call/command.h"
#include "server/call/error.h"
#include "server/call/interpolate.h"

static bool keys_allowed(const struct script_step *step, const struct agi_text *keys)
{
    if (step->digits[0] == '\0')
        return true;
    for (size_t i = 0; i < keys->len; i++)
        if (keys->at[i] == '\0' || strchr(step->digits, keys->at[i]) == NULL)
            return false;
    return keys->len > 0;
}

/* A caller who may try again is no failure yet. The keys themselves may be a PIN, which is not for the log. */
static void blame_keys(struct call *call, const struct script_step *step,
                       const struct agi_text *keys)
{
    if (!why_is_wanted(call) || call->tries < step->more_tries)
        return;
    if (keys->len == 0)
        why_set(call, "the caller pressed no key");
    else if (step->digits[0] != '\0')
        why_set(call, "the caller pressed another key than %s", step->digits);
    else
        why_set(call, "the caller pressed too many keys");
}

/* Put the keys into the step's variable, which is empty where they are not allowed. */
static bool take_keys(struct call *call, const struct script_step *step,
                      const struct agi_text *keys)
{
    static const struct agi_text none = {0};
    bool good =
        keys->len <= call->script->slot[step->into].max && keys_allowed(step, keys);

    text_set_variable(call, step->into, good ? keys : &none);
    if (!good)
        blame_keys(call, step, keys);
    return good;
}

static bool take_key(struct call *call, const struct script_step *step, int64_t code)
{
    char key = (char)code;
    bool pressed = code > 0 && code <= CHAR_MAX;

    return take_keys(call, step, &(struct agi_text){&key, pressed});
}

/* STREAM FILE's -1 is a missing file when it comes at position 0: that call goes on, and
 * if the caller has gone after all, the next command is told so. Later in the file it is
 * a hangup. */
static enum outcome stream_outcome(const struct agi_response *r)
{
    if (r->result >= 0)
        return STEP_OK;
    return r->endpos > 0 ? STEP_HANGUP : STEP_OK;
}

enum outcome answer_judge(struct call *call, const struct script_step *step,
                          const struct agi_response *r)
{
    static const struct agi_text none = {0};
    bool asks = step->verb == SCRIPT_GET_DATA || step->verb == SCRIPT_WAIT_FOR_DIGIT;

    if (r->code == 511)
        return STEP_HANGUP; /* The channel is dead: the only sign where AGISIGHUP is "no". */
    if (r->code != 200 ||
        (r->has_result && r->result < 0 && step->verb != SCRIPT_STREAM_FILE)) {
        if (asks)
            text_set_variable(call, step->into, &none);
        return STEP_FAILED;
    }
    if (step->verb == SCRIPT_STREAM_FILE)
        return stream_outcome(r);
    if (step->verb == SCRIPT_GET_DATA)
        return take_keys(call, step, &r->digits) ? STEP_OK : STEP_FAILED;
    if (step->verb == SCRIPT_WAIT_FOR_DIGIT)
        return take_key(call, step, r->has_result ? r->result : 0) ? STEP_OK
                                                                   : STEP_FAILED;
    return STEP_OK;
}

void answer_settle_doubt(struct call *call, const struct agi_response *r)
{
    call->unlogged |= call->doubtful && r->code != 511 && r->result >= 0;
    call->doubtful = false;
}

void answer_explain(struct call *call, const struct script_step *step,
                    const struct agi_response *r, int64_t unix_s)
{
    bool refused = r->code != 200, no_sound = step->verb == SCRIPT_STREAM_FILE;
    struct agi_text line;

    if (call->refused) /* The reason for that stands. */
        return;
    if (!refused && (r->result >= 0 || (!no_sound && !why_is_wanted(call))))
        return;
    command_free(call);
    if (command_build(call, step, unix_s, &line) != ERR_OK)
        return;
    line.len--; /* the newline */
    if (refused)
        why_set(call, "Asterisk answers %u to: %.*s", r->code, CITED(&line));
    else if (!no_sound)
        why_set(call, "Asterisk answers %d to: %.*s", (int)r->result, CITED(&line));
    else
        why_set(call, "Asterisk has no such sound: %.*s", CITED(&line));
    call->unlogged = refused;
    call->doubtful = !refused;
}

/* True if Asterisk could not say so large a number after all: it is old, or the script has changed the language. Then all
 * numbers above AGI_SAY_EVERYWHERE are said digit by digit from here on, this one first. */
static bool is_to_say_again(struct call *call, const struct script_step *step,
                            const struct agi_response *r)
{
    if (step->verb != SCRIPT_SAY_NUMBER || !call->saying_billions || r->code != 200)
        return false;
    call->say_most = AGI_SAY_EVERYWHERE;
    return true;
}

/* True if the caller pressed a wrong key, or none, and is asked again. */
static bool is_to_ask_again(struct call *call, const struct script_step *step,
                            const struct agi_response *r)
{
    if (r->code != 200 || (r->has_result && r->result < 0) ||
        call->tries >= step->more_tries)
        return false;
    call->tries++;
    why_clear(call);
    return true;
}

bool answer_tries_again(struct call *call, const struct script_step *step,
                        const struct agi_response *r)
{
    return is_to_say_again(call, step, r) || is_to_ask_again(call, step, r);
}
