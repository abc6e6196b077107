/* replica/ctl/cmd/set.h: how far one command can change a total. One correction adds at most INT32_MAX, so a larger difference
 * takes several, and callers wait for none of them. */
#ifndef REPLICA_CTL_CMD_SET_H
#define REPLICA_CTL_CMD_SET_H
#include <stdbool.h>
#include <stdint.h>

enum { SET_CORRECTIONS_MAX = 10000 }; /* for one counter: about half a minute */

/* True if so many corrections lead from one total to the other. Both are within 2^62. */
bool set_reaches(int64_t from, int64_t to);

#endif
