/* replica/ctl/lib/client/component.h: ask the node a verb of a component, with the options of the command line. */
#ifndef REPLICA_CTL_LIB_CLIENT_COMPONENT_H
#define REPLICA_CTL_LIB_CLIENT_COMPONENT_H
#include "replica/ctl/lib/ctl.h"

/* It points into itself and into the command line. */
struct question {
    struct verb_given given;
    char name[NAME_MAX_BYTES + 2]; /* one byte more shows that it is too long */
};

/* Read an argument, NAME or NAME=VALUE, and the options that the verb takes. verb: its name, such as "remember".
 * Errors: CTL_USAGE        something is wrong with them
 *         CTL_UNREACHABLE  the verb writes, and the node does not run */
enum ctl_exit question_read(const struct ctl *ctl, const char *verb, const char *word,
                            struct question *question);
/* Ask what was read; another verb with the same options will do, too. *reply is the caller's.
 * Errors: as ctl_request(), and CTL_USAGE */
enum ctl_exit question_ask(struct ctl *ctl, const char *verb,
                           const struct question *question, json_t **reply);

#endif
