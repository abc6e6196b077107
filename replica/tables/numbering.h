/* replica/tables/numbering.h: which FINAL numbers a counter got, as the log says it. The same on all nodes that hold the same
 * blocks. No I/O.
 *
 * A cluster with etcd gives FINAL numbers in epochs. A block that is written in an epoch names it. Its counts get their
 * numbers from etcd once the block is durable, and a later block of the same node notes them. */
#ifndef REPLICA_TABLES_NUMBERING_H
#define REPLICA_TABLES_NUMBERING_H
#include <stdbool.h>
#include <stdint.h>

#include "common/base/byte.h"
#include "common/base/err.h"
#include "replica/block/op_text.h"

/* Zero-initialised: nothing was counted in an epoch. */
struct numbering {
    uint64_t epoch; /* the newest epoch in which the counter was counted; 0: none */
    int64_t since;  /* what was counted in that epoch */
    /* Of the newest note of numbers: by its epoch, then by its revision. 0: there is none. */
    uint64_t noted_epoch, revision;
    int64_t last;
};

/* The order in which blocks arrive makes no difference to what these two lead to. */
void numbering_count(struct numbering *n, uint64_t epoch, int64_t amount);
void numbering_note(struct numbering *n, uint64_t epoch, const struct note *note);
bool numbering_is_empty(const struct numbering *n);

enum { NUMBERING_MAX = 5 * 10 };
void numbering_encode(const struct numbering *n, struct writer *w);
void numbering_decode(struct numbering *n, struct reader *r);

#endif
