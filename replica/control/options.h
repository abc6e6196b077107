/* replica/control/options.h: Extracts a verb's arguments and options
 * (common/request/verb.h) from a JSON control request (control.h). No I/O. */
#ifndef REPLICA_CONTROL_OPTIONS_H
#define REPLICA_CONTROL_OPTIONS_H
#include "common/request/verb.h"

struct json_t;

struct control_options {
    /* its strings point into the JSON request or into `digits` */
    struct verb_args given;
    char digits[VERB_OPTIONS][24]; /* decimal text of the numeric options */
};

/* Extracts the verb's arguments and options from the JSON request. Returns false if an
 * option has the wrong type; `error` then says what was expected. */
bool control_options_read(const struct json_t *json, const struct verb_spec *verb,
                          struct control_options *options, char error[VERB_ERROR_SIZE]);

/* Reads "wait", the time the client waits for its response; the default is
 * CONTROL_WAIT_MS. Returns false, with a message in `error`, if it is not an integer in
 * the allowed range. */
bool control_options_read_wait(const struct json_t *json, unsigned *wait_ms,
                               char error[VERB_ERROR_SIZE]);

#endif
