/* replica/core/notes/note_store.h: The stored entries of notes, and their garbage
 * collection. notes.c handles the requests. No I/O.
 *
 * A conditional write with late=fail is *undecided* at first. Its block holds two entries:
 * the claim, and below it an *undo entry* with the old value and expiry time. The node
 * that wrote them later drops one of the two: the undo entry to commit the write, or the
 * claim to withdraw it. To older releases these are ordinary entries. */
#ifndef REPLICA_CORE_NOTES_NOTE_STORE_H
#define REPLICA_CORE_NOTES_NOTE_STORE_H
#include "replica/core/entries/key_counts_by_name.h"
#include "replica/core/notes/note_claims.h"
#include "replica/core/entries/replicated_entries.h"

enum {
    NOTE_SETTLED_MS = 10 * 1000, /* longer than any write waits for its response */
    /* how long an expired entry masks older writes that arrive late */
    NOTE_GRACE_MS = 60 * 1000,
};

struct note_key {
    char bytes[ENTRIES_KEY_MAX];
    uint8_t len;
};

/* This node's own data about notes, which is not part of the replicated state. */
struct note_index {
    struct note_claims claims;
    /* Keys that the pending block gives a value, and keys whose value it deletes. */
    struct key_counts filled, emptied;
    size_t filled_count, emptied_count;
    bool behind; /* the last garbage collection stopped early */
};

extern const struct store note_store;

struct note_index *note_index_of(const struct core *core);
/* Return the key's durable entries, or its entries after the pending block. */
struct entries_cursor note_durable(const struct core *core, const struct note_key *key);
struct entries_cursor note_latest(const struct core *core, const struct note_key *key);
/* Returns true if the pending block changes the key. */
bool note_is_staged(const struct core *core, const struct note_key *key);
/* Finds the highest-ranking entry, which is the same on all nodes that have the same
 * entries. Returns false if there is none. */
bool note_winner(struct entries_cursor entries, struct entry *winner);
bool note_find(struct entries_cursor entries, const struct id *id, struct entry *found);
/* Returns the winner's value, which is empty if it has expired. */
struct msg_text note_value(const struct core *core, struct entries_cursor entries);
/* Returns true if the entry expired so long ago that its node may have dropped it. */
bool note_is_past_grace(const struct core *core, const struct entry *entry);

/* Returns the id of the undo entry for `claim`, which replaces the entry `old`. */
struct id note_undo_id(const struct id *claim, const struct id *old);
/* Finds the undo entry of `claim` among `entries`. Returns false if the claim has none,
 * which means that it is not undecided. */
bool note_find_undo(struct entries_cursor entries, const struct entry *claim,
                    struct entry *undo);
/* Add the op that drops an entry, or that withdraws a claim, to the pending block. */
void note_drop(struct core *core, const struct note_key *key, const struct entry *entry);
void note_withdraw(struct core *core, const struct note_key *key,
                   const struct entry *claim);

/* Implementations of the gather and due members of struct component. With a `space` of 0,
 * note_collect() only releases the capacity of notes that have expired. */
void note_collect(struct core *core, size_t space);
uint64_t note_collect_due(const struct core *core);

#endif
