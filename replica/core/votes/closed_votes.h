/* replica/core/votes/closed_votes.h: votes that are over. A closed vote takes no voter; a forgotten one knows no voters, and says what
 * their double votes had added to each counter. Then the totals are the same at all nodes, whatever arrives later. No I/O. */
#ifndef REPLICA_CORE_VOTES_CLOSED_VOTES_H
#define REPLICA_CORE_VOTES_CLOSED_VOTES_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/byte.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/text/name.h"

/* What double votes had added to a counter. */
struct poll_void {
    uint8_t len;
    char counter[NAME_MAX_BYTES];
    uint64_t epoch; /* in which they were counted */
    int64_t amount;
};
struct poll {
    uint8_t len;
    char name[NAME_MAX_BYTES];
    uint8_t vote[ID_VOTE_BYTES]; /* as the ids of its voters end */
    struct id forgotten;         /* by which request; zero: it is only closed */
    struct poll_void *voids;     /* in the order of counters' names, then of epochs */
    size_t void_count, void_size;
};

/* In the order of `vote`. Zero-initialised is empty. */
struct polls {
    struct poll *list;
    size_t count, size;
};

void polls_clear(struct polls *p);
/* Of which vote a voter is; NULL: it goes on. Good until the next change. */
struct poll *polls_of(const struct polls *p, const struct id *voter);
/* Tells apart which votes are forgotten. All zero: none is. */
struct id polls_forgotten(const struct polls *p);
/* Close the vote, if it is not closed. NULL without memory. */
struct poll *polls_close(struct polls *p, const char *name, uint8_t len);
/* False without memory. */
bool poll_add_void(struct poll *poll, const char *counter, uint8_t len, uint64_t epoch,
                   int64_t amount);

size_t polls_encoded_max(const struct polls *p);
void polls_encode(const struct polls *p, struct writer *w);
/* ERR_MALFORMED, ERR_MEMORY */
enum err polls_decode(struct polls *p, struct reader *r);

#endif
