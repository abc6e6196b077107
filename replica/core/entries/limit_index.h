/* replica/core/entries/limit_index.h: an index over the entries of limits, so that a limit with 20,000 places is looked at as quickly as one
 * with 2. A *share* is what one entry takes of a limit: a call's place, or a count of a quota. No I/O, no clock.
 *
 * The index is made from the stored entries and is in no checkpoint. It also has what only this node knows about them, such as when a
 * worker last named a place. A restart forgets that. */
#ifndef REPLICA_CORE_ENTRIES_LIMIT_INDEX_H
#define REPLICA_CORE_ENTRIES_LIMIT_INDEX_H
#define HASH_NONFATAL_OOM 1
#include <uthash.h>

#include "replica/core/entries/entries.h"

enum lease_kind { LEASE_SLOT = 'p', LEASE_QUOTA = 'c' };

/* Each share has a key of its own: NAME, a zero byte, OF, a zero byte, its kind, and the id of its call or request. All but the id
 * is the key of its limit. */
struct lease_key {
    char bytes[ENTRIES_KEY_MAX];
    uint8_t len;
};
struct lease_key lease_key_of(const struct msg_request *request, enum lease_kind kind);

/* What a share's entry has as its text. */
struct lease_text {
    int64_t amount;       /* 1 for a place */
    int64_t max;          /* that its question named; 0: none */
    uint64_t since_s;     /* wall clock */
    struct msg_text call; /* Asterisk's name of the channel */
};
enum { LEASE_CALL_MAX = 80, LEASE_TEXT_MAX = 3 * 10 + LEASE_CALL_MAX };
/* Returns the bytes written. */
uint8_t lease_text_write(const struct lease_text *text, char bytes[LEASE_TEXT_MAX]);
/* Returns false if the bytes are no such text. */
bool lease_text_read(const char *bytes, uint8_t len, struct lease_text *text);

/* What the shares of one stream that end at the same time take together. A limit has few of these. */
struct lease_sum {
    struct id stream;
    uint64_t ends_ms; /* 0: never */
    uint64_t amount;
    size_t leases;
    struct lease_sum *next;
};

/* All limits with the same name and kind, whatever their `of`. */
struct limit_name {
    struct lease_sum *sums;
    int64_t max; /* as the newest share or refusal says */
    bool keyed;  /* that one had an `of` */
    uint64_t refused,
        refused_ms; /* how many callers this node refused, and when the last one, by the wall clock */
    struct limit_name *prev, *next; /* among those without shares */
    UT_hash_handle hh;
    char key[]; /* its kind, and its name with a NUL */
};

struct limit {
    struct limit_name *name;
    struct lease *leases; /* the lowest rank first */
    struct lease_sum *sums;
    UT_hash_handle hh;
    uint8_t key_len;
    char key[];
};

/* Each share waits in one of these, the oldest first. */
enum lease_queue { QUEUE_SLOTS, QUEUE_COUNTS, QUEUE_GIVEN_UP, QUEUE_DROPPED, QUEUES };

/* What a share is found by. One id may be counted under thousands of keys, but a call has few places. */
struct lease_owner {
    struct id id;
    const struct limit *quota; /* NULL for a place */
};

struct lease {
    struct limit *limit;
    struct lease_owner owner;
    struct position at; /* the block that put it */
    uint64_t rank, ends_ms;
    int64_t amount;
    uint64_t came_ms,
        queued_ms; /* by awake_ms: when it came into the index, and into its queue */
    enum lease_queue queue;
    struct lease *below, *above; /* in its limit */
    struct lease *prev, *next;   /* in its queue */
    struct lease *same_id;       /* another place of the same call */
    UT_hash_handle hh;           /* only the first of a call is in the table */
};

struct limit_index {
    struct limit *limits;     /* a table by key */
    struct lease *by_id;      /* a table */
    struct limit_name *names; /* a table by key */
    struct limit_name *idle;  /* names without shares, the oldest first */
    size_t idle_count;
    struct lease *queue[QUEUES];
    bool marked; /* limits.c has looked whether limits were ever used */
    uint64_t
        sure_rank; /* the first rank that this run gave after it had met all its peers; 0: none yet */
    uint64_t top_rank; /* no share here ever had a higher one */
    /* A clock that stands still while this node is not running, or cannot hear its workers. */
    uint64_t awake_ms;
    uint64_t looked_ms,
        due_ms; /* by core_now(): when limits.c last looked at the queues, and when it has to again */
};

/* A store of entries that keeps the index up to date. */
extern const struct store limit_index_store;
struct limit_index *limit_index_of(const struct ordered_map *state);

/* Each of these returns NULL if there is none. What they return is good until the state changes. */
struct limit *limit_index_limit(const struct limit_index *s, const struct lease_key *key);
struct lease *limit_index_find(const struct limit_index *s, const struct lease_key *key);
/* The first place of a call; same_id has the others. */
struct lease *limit_index_of_call(const struct limit_index *s, const struct id *id);
struct limit_name *limit_index_name(const struct limit_index *s, enum lease_kind kind,
                                    const char *name, size_t len);
/* The same, but it adds a name that is not there. NULL without memory. */
struct limit_name *limit_index_add_name(struct limit_index *s, enum lease_kind kind,
                                        const char *name, size_t len);

struct lease_key lease_key(const struct lease *lease);
/* Move the share to the end of a queue. */
void limit_index_queue(struct limit_index *s, struct lease *lease,
                       enum lease_queue queue);

#endif
