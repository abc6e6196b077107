/* replica/ctl/lib/history/history_wait.h: Lets a removal or a merge wait for the history that this
 * node is still fetching. */
#ifndef REPLICA_CTL_LIB_HISTORY_HISTORY_WAIT_H
#define REPLICA_CTL_LIB_HISTORY_HISTORY_WAIT_H
#include "replica/ctl/lib/ctl.h"

/* Returns when none of the nodes in the array `names` can send more, or when the fetch has stalled.
 * Without a terminal, it also returns after five minutes. Exits if a request fails. */
void history_wait_for(struct ctl *ctl, const json_t *names, bool has_terminal);
/* Waits for all history that this node can get. Fails, with a message, if the fetch stalls. */
enum ctl_exit history_wait_for_merge(struct ctl *ctl);

#endif
