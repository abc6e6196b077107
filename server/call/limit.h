/* server/call/limit.h: the steps `limit` and `free`. No I/O.
 *
 * A call's places belong to one connection, and the worker frees them when that ends. The step `dialplan` (dialplan.h) keeps the
 * connection open, and writes the id of its places into a channel variable. A later AGI() of the same call finds it there, and *joins*:
 * it asks with that id, and ends. So a call has one open connection to a node, however often it passes a limit. */
#ifndef SERVER_CALL_LIMIT_H
#define SERVER_CALL_LIMIT_H
#include "server/call/step_args.h"

enum {
    LIMIT_STEP_THREAD_MAX = 24,
    LIMIT_STEP_CHANNEL_MAX = 80
}; /* bytes that are kept of these */

/* What a call knows about its places. */
struct limit_step {
    struct id id;      /* zero until a question is answered, or the call joins */
    bool asked;        /* Asterisk was asked where the call stands */
    bool joined;       /* another connection keeps the places */
    bool any;          /* the call got a place here */
    bool misleads;     /* its extension or context is no name for GOSUB */
    const char *unfit; /* why the dialplan cannot go on from here; NULL: it can */
    /* For dialplan.c. */
    uint8_t stage;
    int64_t priority, args;
    char *command; /* for a later stage; NULL: none */
    size_t command_len;

    uint8_t thread_len, channel_len;
    char thread[LIMIT_STEP_THREAD_MAX], channel[LIMIT_STEP_CHANNEL_MAX];
};

/* Set call->places, if the script has steps about places. False without memory. */
bool limit_step_begin(struct call *call, const struct agi_env *env);
void limit_step_free(struct limit_step *limit);

/* After step_args_begin(). With NEXT_TELL, give Asterisk's response to limit_step_heard(). */
enum step_next limit_step_next(struct call *call, struct agi_text *line);
void limit_step_heard(struct call *call, const struct agi_response *r);
/* The answer's id is zero if none came. */
void limit_step_answered(struct call *call, const struct msg_response *response);

/* Asterisk joins the words of GOSUB, and splits them again at commas and brackets, quoted or not. So a caller who dials "0123,7" would
 * choose priority 7. Source: apps/app_stack.c, handle_gosub(). */
bool limit_step_misleads_gosub(const struct agi_text *name);

/* Write the name of the channel variable, and what it is to hold. */
void limit_step_put_variable(const struct call *call, struct agi_command *c);
void limit_step_put_mark(const struct limit_step *limit, struct agi_command *c);

#endif
