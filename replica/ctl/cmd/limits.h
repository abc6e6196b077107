/* replica/ctl/cmd/limits.h: what tallyctl status says about limits. */
#ifndef REPLICA_CTL_CMD_LIMITS_H
#define REPLICA_CTL_CMD_LIMITS_H
#include <jansson.h>

/* Print a line for each limit that has places in use, or has refused callers today. */
void limits_print_status(const json_t *status);

#endif
