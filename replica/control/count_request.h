/* replica/control/count_request.h: The timeout and response of the "count" request (control.h).
 * No I/O. */
#ifndef REPLICA_CONTROL_COUNT_REQUEST_H
#define REPLICA_CONTROL_COUNT_REQUEST_H
#include "common/request/msg.h"

/* Limits on "wait", the time an API client waits for its number, in milliseconds. The
 * maximum is below the 60 s after which nng clients resend a request. The minimum is well
 * above a disk sync, and rejects values that were meant as seconds. */
enum {
    CONTROL_WAIT_MIN_MS = 100,
    CONTROL_WAIT_MAX_MS = 50000,
    CONTROL_WAIT_MS = 10000, /* default if the request has no "wait" */
};

enum { CONTROL_COUNT_RESPONSE_SIZE = 576 }; /* bytes, including the NUL */

/* Formats the JSON response to a count, and returns its length. */
size_t control_count_format_response(const struct msg_request *request,
                                     const struct msg_response *response,
                                     char text[CONTROL_COUNT_RESPONSE_SIZE]);

#endif
