/* replica/ctl/lib/client/name_search.h: Searches the names that a running node has, to decide
 * whether a pattern deserves a warning. Prints nothing. */
#ifndef REPLICA_CTL_LIB_CLIENT_NAME_SEARCH_H
#define REPLICA_CTL_LIB_CLIENT_NAME_SEARCH_H
#include "replica/ctl/lib/node_client.h"

/* Returns true if a counter, quota, limit or note matches the shell glob. Retired counters
 * and idle limits count. Returns false if the node is stopped or does not respond. */
bool name_search_finds(struct ctl_node *node, const char *pattern);

#endif
