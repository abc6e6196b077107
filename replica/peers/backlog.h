/* replica/peers/backlog.h: the part of the log that stays for peers alone. If the disk has no room for more, counting goes first: the
 * peer that is furthest behind loses its share, and is given a checkpoint instead. */
#ifndef REPLICA_PEERS_BACKLOG_H
#define REPLICA_PEERS_BACKLOG_H
#include <stdint.h>

struct peer;
struct peers;

/* At the end of each turn: tell the node from where on peers need its log. */
void backlog_turn(struct peers *p, uint64_t now_ms);
/* Bytes of the log from the first one that this peer needs. */
uint64_t backlog_bytes(const struct peers *p, const struct peer *peer);

#endif
