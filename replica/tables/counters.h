/* replica/tables/counters.h: names and 64-bit totals, to which ops only add; and whether each is retired. No I/O. */
#ifndef REPLICA_TABLES_COUNTERS_H
#define REPLICA_TABLES_COUNTERS_H
#include "common/request/msg.h"
#include "replica/block/component.h"
#include "replica/tables/numbering.h"

/* Whether a counter is left out of lists: what the ops that retire it or show it again have come to. Which op counts
 * does not depend on the order in which they arrive: it is the one with the greatest (generation, hidden is less, total).
 * An op is of a generation above those that its node had seen; of two that did not see each other it is the one to show. */
struct retirement {
    uint32_t generation; /* 0: there was none */
    bool hidden;
    int64_t
        total; /* as of which it is hidden: one count more, from anywhere, and it shows again */
};

struct claim;

/* A counter, as long as its state lives. */
struct item {
    int64_t total;    /* all that is applied */
    int64_t reserved; /* admitted here, not yet applied */
    uint64_t mark;    /* for the core, which gathers ops by item; see core/count.c */
    uint32_t group;   /* for the core, too */
    uint32_t rank;    /* its place among what was encoded last; from 0 */
    uint8_t key_len;
    bool applied; /* something was; until then it exists for its reservation only */
    const char *key;
    struct retirement retirement;
    struct numbering numbering;
    struct claim *
        claim; /* for the core: what this node has to claim of it (claims.h); NULL: nothing */
};
/* Is it retired, and was nothing counted since? */
bool item_hidden(const struct item *item);

struct counters;
extern const struct store counters_store;

/* How many admit() may bring into being, from now on. What is there stays. */
void counters_set_max(struct counters *c, size_t max);

/* At the origin: may this be logged? On STATUS_FINAL the op's value is reserved, *item is what it works
 * on, and the total before it is item->total + item->reserved less the op's value. Others:
 * STATUS_ERROR, STATUS_DENIED; nothing is changed then. */
enum status counters_admit(struct counters *c, const struct op *op, struct item **item);
/* These ops, at most COUNTERS_FETCH, are about to be applied: have their counters brought from memory, all of them at once.
 * With a million counters, waiting for one after the other takes most of the time. */
enum { COUNTERS_FETCH = 32 };
void counters_fetch(const struct counters *c, const struct op *ops, size_t count);
/* Never fails but for memory: NULL. admitted: the op was admitted by this state, and its reservation is released. */
struct item *counters_apply(struct counters *c, const struct op *op, bool admitted);
enum err counters_check(const struct op *op);

/* NULL where there is none with anything applied. */
const struct item *counters_find(const struct counters *c, const char *key,
                                 size_t key_len);
/* What its total comes to with all that was admitted here; 0: there is no such counter. */
int64_t counters_admitted(const struct counters *c, const char *key, size_t key_len);
/* Those that only have reservations included. */
size_t counters_count(const struct counters *c);
/* In the order of their names' bytes, those that only have reservations included: the first that is not
 * below key (past: that is above it), and the one behind another; NULL: none. */
struct item *counters_first_from(struct counters *c, const char *key, size_t key_len,
                                 bool past);
struct item *counters_next(const struct item *item);
/* Many are about to come, in any order, while nobody waits: put them in order together, at the next call that needs
 * it, or with put_in_order(), which ends this. */
void counters_put_off_order(struct counters *c);
void counters_put_in_order(struct counters *c);

/* Hash what has changed since the last digest, until at most `left` counters are to be. */
void counters_prepare_digest(struct counters *c,
                             void (*hash)(struct hash *, const void *, size_t),
                             size_t left);

#endif
