/* replica/ctl/cmd/limits.h: The part of tallyctl status that reports on limits and
 * quotas. */
#ifndef REPLICA_CTL_CMD_LIMITS_H
#define REPLICA_CTL_CMD_LIMITS_H
#include <jansson.h>

/* Prints a line for each limit or quota that has slots in use or has rejected calls
 * today. */
void limits_print_status(const json_t *status);

#endif
