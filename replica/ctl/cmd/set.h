/* replica/ctl/cmd/set.h: Limits how far tallyctl set and tallyctl import can change a
 * total. A correction adds at most INT32_MAX, so a larger difference takes several. Calls
 * are not blocked while these run. */
#ifndef REPLICA_CTL_CMD_SET_H
#define REPLICA_CTL_CMD_SET_H
#include <stdbool.h>
#include <stdint.h>

/* Maximum number of requests, each adding up to INT32_MAX, to set one counter's total.
 * That many take about half a minute. */
enum { SET_CORRECTIONS_MAX = 10000 };

/* Returns true if a counter's total can go from `from` to `to` in at most
 * SET_CORRECTIONS_MAX steps of up to INT32_MAX each. Neither total may exceed 2^62 in
 * magnitude. */
bool set_is_within_reach(int64_t from, int64_t to);

#endif
