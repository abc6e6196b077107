/* replica/core/votes/closed_votes.h: The table of closed votes. A closed vote accepts no
 * new voters. A forgotten vote has also dropped its voters, and instead records how much
 * their duplicate votes had added to each counter. That keeps the totals equal on all
 * nodes, whatever blocks arrive later. No I/O. */
#ifndef REPLICA_CORE_VOTES_CLOSED_VOTES_H
#define REPLICA_CORE_VOTES_CLOSED_VOTES_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/byte.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/text/name.h"

/* The amount that duplicate votes had added to one counter in one epoch. */
struct poll_void {
    uint8_t len;
    char counter[NAME_MAX_BYTES];
    uint64_t epoch; /* epoch in which the duplicates were counted */
    int64_t amount;
};
struct poll {
    uint8_t len;
    char name[NAME_MAX_BYTES];
    uint8_t vote[ID_VOTE_BYTES]; /* the last bytes of all its voters' ids */
    /* id of the request that forgot it; zero if it is only closed */
    struct id forgotten;
    struct poll_void *voids; /* sorted by counter name, then by epoch */
    size_t void_count, void_size;
};

/* Closed votes, sorted by `suffix`. A zeroed struct is empty. */
struct polls {
    struct poll *list;
    size_t count, size;
};

void polls_clear(struct polls *table);
/* Returns the closed vote that this voter id belongs to, or NULL if that vote is still
 * open. The pointer is valid until the table next changes. */
struct poll *polls_of(const struct polls *table, const struct id *voter);
/* Returns a fingerprint of the set of forgotten votes; all zeros if there are none. */
struct id polls_forgotten(const struct polls *table);
/* Closes the named vote if it is still open, and returns its entry. Returns NULL if out
 * of memory. */
struct poll *polls_close(struct polls *table, const char *name, uint8_t len);
/* Adds `amount` to the duplicates recorded for this counter and epoch. Returns false if
 * out of memory. */
bool poll_add_void(struct poll *closed, const char *counter, uint8_t len, uint64_t epoch,
                   int64_t amount);

size_t polls_encoded_max(const struct polls *table);
void polls_encode(const struct polls *table, struct writer *w);
/* Errors: ERR_MALFORMED, ERR_MEMORY. */
enum err polls_decode(struct polls *table, struct reader *r);

#endif
