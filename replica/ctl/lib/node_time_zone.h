/* replica/ctl/lib/node_time_zone.h: Makes tallyctl's times, days and months those of the
 * running node. */
#ifndef REPLICA_CTL_LIB_NODE_TIME_ZONE_H
#define REPLICA_CTL_LIB_NODE_TIME_ZONE_H
#include <jansson.h>

/* Sets or unsets TZ as the node's response to "status" says. */
void node_time_zone_adopt(const json_t *status);
/* Restores the user's TZ, in a child process that is about to run the user's command. */
void node_time_zone_restore(void);

#endif
