/* replica/ctl/cmd/commands.h: the list of tallyctl's commands, and the help made of it. A new command needs a file that ends with a
 * struct ctl_command (replica/ctl/lib/ctl.h), and its name here. A component's file lists its commands itself, as ctl_NAME_commands. */
#ifndef REPLICA_CTL_CMD_COMMANDS_H
#define REPLICA_CTL_CMD_COMMANDS_H
#include "replica/block/component.h"
#include "replica/ctl/lib/ctl.h"

/* The help has the first of these, then those of all components, then the last. */
#define CTL_FIRST_COMMANDS(X) X(status) X(cluster) X(peers)
#define CTL_COUNTERS_COMMANDS(X) \
    X(get) X(counters) X(count) X(add) X(set) X(import) X(retire)
#define CTL_LAST_COMMANDS(X) \
    X(epoch)                 \
    X(log)                   \
    X(watch)                 \
    X(when)                  \
    X(top)                   \
    X(verify)                \
    X(fsck)                  \
    X(export)                \
    X(checkpoint)            \
    X(backup)                \
    X(restore)               \
    X(key)                   \
    X(config)                \
    X(etcd)                  \
    X(doctor)                \
    X(help)
#define CTL_DECLARE(name) extern const struct ctl_command ctl_##name##_command;
CTL_FIRST_COMMANDS(CTL_DECLARE)
CTL_COUNTERS_COMMANDS(CTL_DECLARE)
CTL_DECLARE(close)
CTL_DECLARE(notes)
CTL_LAST_COMMANDS(CTL_DECLARE)

/* Each of these lists ends with NULL. */
#define CTL_DECLARE_LIST(upper, number, name) \
    extern const struct ctl_command *const ctl_##name##_commands[];
COMPONENTS(CTL_DECLARE_LIST)

/* The options that every command takes. Ends with a row without help. */
extern const struct ctl_option_help ctl_common_options[];

/* Returns NULL if there is no such command, and writes a hint to standard error. */
const struct ctl_command *ctl_command_find(const char *name);
/* True if the command takes the option. */
bool ctl_command_takes(const struct ctl_command *command, enum ctl_option option);

/* Print all about a command. NULL: the usage of tallyctl. */
void ctl_help(const struct ctl_command *command);

#endif
