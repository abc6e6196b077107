/* replica/ctl/cmd/phones/lock_hook.h: tallyctl locks --run, which runs a shell command for
 * each lock until it has succeeded once. A note records that, so a restart neither repeats
 * an alert nor misses one. */
#ifndef REPLICA_CTL_CMD_PHONES_LOCK_HOOK_H
#define REPLICA_CTL_CMD_PHONES_LOCK_HOOK_H
#include "replica/ctl/lib/ctl.h"

/* Runs until it is interrupted, and waits while the node is down. */
enum ctl_exit lock_hook_run(struct ctl *ctl, const char *command);

#endif
