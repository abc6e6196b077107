/* replica/ctl/lib/client/command_warnings.h: Warns on standard error if a command is
 * given the wrong kind of name, or syntax that only calls expand. */
#ifndef REPLICA_CTL_LIB_CLIENT_COMMAND_WARNINGS_H
#define REPLICA_CTL_LIB_CLIENT_COMMAND_WARNINGS_H
#include "replica/ctl/lib/ctl.h"

/* Call this before the command runs. It also becomes the process's warning handler. */
void command_warnings_check(struct ctl *ctl, const struct ctl_command *command);

/* Returns the kinds (enum name_kind) as which the node knows the name, or -1 if the node
 * is stopped or does not respond. */
int command_name_kinds(struct ctl *ctl, const char *name);

/* What the node knows about a name; see replica/engine/core/name_kinds.h. */
struct command_name {
    int kinds; /* as command_name_kinds() */
    unsigned periods;
    unsigned means; /* NAME_COUNTER, NAME_QUOTA or 0 */
};
/* Looks up a name at a running node, for a command whose effect depends on it.
 * Exits if the node does not respond. */
struct command_name command_name_lookup(struct ctl *ctl, const char *name);

#endif
