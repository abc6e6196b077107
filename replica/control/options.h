/* replica/control/options.h: a question (common/request/verb.h) as a request of control.h has it. Pure. */
#ifndef REPLICA_CONTROL_OPTIONS_H
#define REPLICA_CONTROL_OPTIONS_H
#include "common/request/verb.h"

struct json_t;

struct control_given {
    struct verb_given given;       /* its texts are the request's, and digits */
    char digits[VERB_OPTIONS][24]; /* of options that are numbers */
};

/* Take the question's words out of the request. False if one is of the wrong type: error says what was expected. */
bool control_given_read(const struct json_t *request, const struct verb_row *verb,
                        struct control_given *given, char error[VERB_ERROR_SIZE]);

/* How long the program waits for its answer: "wait", or what is usual. The same. */
bool control_given_wait(const struct json_t *request, unsigned *wait_ms,
                        char error[VERB_ERROR_SIZE]);

#endif
