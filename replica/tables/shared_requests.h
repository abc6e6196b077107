/* replica/tables/shared_requests.h: what this node knows of requests that may reach several nodes, from the blocks of all nodes: where
 * each was counted, by how much, and which number it got. So a repeat counts nothing at any node, also if etcd has lost what it
 * knew. The node's own; never part of the replicated state. No I/O.
 *
 * It is a memory like that of this node's own requests (requests.h), with these differences: `place` has, instead of a place, the
 * origin of the stream with the count (vote_origin()), and the epoch; `elsewhere` means that the count was taken back, since
 * another one came first; and `next` leads to an older count of the same request. */
#ifndef REPLICA_TABLES_SHARED_REQUESTS_H
#define REPLICA_TABLES_SHARED_REQUESTS_H
#include "replica/tables/requests.h"

/* An op of any node was applied to the item. */
void shared_requests_apply(struct requests *known, const struct op *op, struct item *item,
                           uint64_t origin);
/* From a checkpoint, or another memory: its `next` does not matter. */
void shared_requests_add(struct requests *known, const struct request *count);
/* The count that holds; if that is not here yet, one that was taken back, whose item and value may be others. NULL: the request is
 * not known. Good until the next change. */
const struct request *shared_requests_first(const struct requests *known,
                                            const struct id *id);

/* In a checkpoint; the item by its rank. ERR_MALFORMED */
enum { SHARED_REQUESTS_BYTES_MAX = ID_BYTES + 3 * 10 + 8 + 10 + 1 };
void shared_requests_encode(const struct request *count, struct writer *w);
enum err shared_requests_decode(struct request *count, uint64_t *item, struct reader *r);

#endif
