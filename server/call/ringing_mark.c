#include "server/call/ringing_mark.h"

#include "common/request/key.h"
#include "server/call/last_error_text.h"

struct unanswered {
    struct msg_request write;
    char key[OF_MAX_BYTES];
    bool is_sent;
};

struct msg_request ringing_mark_write(struct msg_text phone, unsigned country,
                                      const char *change, char key[OF_MAX_BYTES])
{
    struct msg_request write = phone_note_recall(PHONE_NOTE_DIALED, phone, country, key);

    write.verb = VERB_REMEMBER;
    write.text = phone_text(change);
    write.for_ms = PHONE_RINGING_MS;
    return write;
}

static bool parse(struct call *call, void *state, const struct agi_env *env)
{
    struct unanswered *u = state;
    const struct agi_text *phone = &env->arg[0];

    if (env->args == 0 || phone->len == 0 || key_check(phone->at, phone->len) != NULL) {
        call_error_set(call, "%s needs the name of a phone", call->script->name);
        return false;
    }
    u->write = ringing_mark_write((struct msg_text){phone->at, (uint8_t)phone->len},
                                  call->limits->country, RINGING_ENDS, u->key);
    return true;
}

static struct internal_action next(struct call *call, void *state, int64_t unix_s)
{
    struct unanswered *u = state;
    const struct msg_request *write = u->is_sent ? NULL : &u->write;

    (void)call;
    (void)unix_s;
    u->is_sent = true;
    return (struct internal_action){.request = write, .is_detached = write != NULL};
}

const struct internal_request_type unanswered_request = {
    .script = {.name = "@unanswered"},
    .state_size = sizeof(struct unanswered),
    .parse = parse,
    .next = next};
