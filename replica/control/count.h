/* replica/control/count.h: the request "count" of control.h: what it says, and its answers as text. Pure. */
#ifndef REPLICA_CONTROL_COUNT_H
#define REPLICA_CONTROL_COUNT_H
#include "replica/control/options.h"

/* How long a program waits for its number, in milliseconds. nng's clients repeat a request after 60 s: it is answered
 * before. The least is far above a sync of the disk, and refuses a number that is meant as seconds. */
enum {
    CONTROL_WAIT_MIN_MS = 100,
    CONTROL_WAIT_MAX_MS = 50000,
    CONTROL_WAIT_MS = 10000, /* if the request does not say */
};

enum { CONTROL_COUNT_REPLY_SIZE = 256 }; /* bytes, with the NUL */

struct json_t;

/* Fill in *req, but for req->heard, and *wait_ms. False: error says what is wrong and what is expected. */
bool control_count_read(const struct json_t *request, struct control_given *given,
                        struct msg_request *req, unsigned *wait_ms,
                        char error[VERB_ERROR_SIZE]);

/* Returns the text's length. */
size_t control_count_reply(const struct msg_response *response,
                           char text[CONTROL_COUNT_REPLY_SIZE]);

#endif
