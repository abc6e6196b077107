/* replica/control/verb_options.h: Extracts a verb's arguments and options
 * (common/request/verb.h) from a JSON control request (control.h). No I/O. */
#ifndef REPLICA_CONTROL_VERB_OPTIONS_H
#define REPLICA_CONTROL_VERB_OPTIONS_H
#include "common/request/verb.h"

struct json_t;

struct control_options {
    /* its strings point into the JSON request or into `digits` */
    struct verb_args given;
    char digits[VERB_OPTIONS][24]; /* decimal text of the numeric options */
    unsigned wait_ms;              /* the client's timeout for a write */
};

/* Parses a JSON request for `verb` into *request, except for request->heard. *request may
 * point into `json` and *options. Returns false if the request is invalid; `error` then
 * says what is wrong and what was expected. */
bool control_options_parse(const struct json_t *json, const struct verb_spec *verb,
                           struct control_options *options, struct msg_request *request,
                           char error[VERB_ERROR_SIZE]);

/* The member "caller" is the option `of` for a number that may be withheld. Returns the error
 * response if it is withheld or invalid, and otherwise NULL. */
struct json_t *control_options_check_caller(const struct json_t *json);

struct control_view;
/* Raises the warnings (common/request/warning.h) for a parsed request. The kind of
 * its name is checked only for API clients, because tallyctl probes several kinds. */
void control_options_warn(const struct control_view *view,
                          const struct control_options *options,
                          const struct msg_request *request);

#endif
