/* replica/ctl/lib/client/component_verb_request.h: Builds a request for a verb (an operation,
 * such as "remember") of a component (a feature, such as notes) from the command line,
 * and submits it to the node. */
#ifndef REPLICA_CTL_LIB_CLIENT_COMPONENT_VERB_REQUEST_H
#define REPLICA_CTL_LIB_CLIENT_COMPONENT_VERB_REQUEST_H
#include "replica/ctl/lib/ctl.h"

/* A request parsed from the command line. Do not copy the struct: its member `given`
 * points into its own `name` buffer and into argv. */
struct ctl_component_request {
    struct verb_args given;
    /* has one extra byte, so that an overlong name is detected rather than truncated */
    char name[NAME_MAX_BYTES + 2];
};

/* Parses `arg`, which is NAME or NAME=VALUE, and the command-line options that the verb
 * accepts. `verb` is the verb's name, such as "remember". Exits if one is invalid, or if the verb
 * is a write and the node is not running. */
void ctl_component_parse(const struct ctl *ctl, const char *verb, const char *arg,
                         struct ctl_component_request *parsed);
/* Submits a parsed request. `verb` may differ from the one it was parsed for, if both
 * accept the same options. The caller owns *response.
 * Errors: as ctl_request() */
enum ctl_exit ctl_component_submit(struct ctl *ctl, const char *verb,
                                   const struct ctl_component_request *parsed,
                                   json_t **response);

/* Fills in the arguments *given from `name` and the command-line options that `verb` (an
 * operation, such as "remember") accepts, and validates them by parsing them into
 * *request. given->value is left as the caller set it. Exits if they are invalid. */
void ctl_component_parse_options(const struct ctl *ctl, const struct verb_spec *verb,
                                 const char *name, struct verb_args *given,
                                 struct msg_request *request);
/* Converts the value of --of, which need not be UTF-8, to JSON. Returns NULL for NULL. */
json_t *ctl_key_to_json(const char *text);
/* Builds the JSON request. Exits if a string is not valid UTF-8. */
json_t *ctl_component_to_json(const struct verb_spec *verb,
                              const struct verb_args *given);

/* Call this after a lookup of --of has found nothing. If the cause may be that the node's
 * country is unknown, as in a backup, says so on standard error and returns true. */
bool ctl_explain_unknown_country(const struct ctl *ctl);

#endif
