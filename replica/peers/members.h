/* replica/peers/members.h: Reports to the core what it needs to know about the other
 * nodes: which block format all of them can read, and whether this node holds everything
 * that each of them held when the current epoch began. */
#ifndef REPLICA_PEERS_MEMBERS_H
#define REPLICA_PEERS_MEMBERS_H
#include <stdint.h>

struct peers;

/* Updates the core's view of the members. Call in every event loop iteration. Also
 * schedules an immediate HAVE message (this node's stream positions and epoch) for each
 * peer that has not been sent the current epoch. */
void members_update(const struct peers *p, uint64_t now_ms);

#endif
