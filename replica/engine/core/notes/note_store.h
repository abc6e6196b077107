/* replica/engine/core/notes/note_store.h: The stored entries of notes, and their garbage
 * collection. notes.c handles the requests, and note_lock.h has the protocol. No I/O. */
#ifndef REPLICA_ENGINE_CORE_NOTES_NOTE_STORE_H
#define REPLICA_ENGINE_CORE_NOTES_NOTE_STORE_H
#include "replica/engine/core/entries/key_counts_by_name.h"
#include "replica/engine/core/entries/replicated_entries.h"

struct note_key {
    char bytes[ENTRIES_KEY_MAX];
    uint8_t len;
};

/* This node's own data about notes, which is not part of the replicated state. */
struct note_index {
    /* Keys that the pending block gives a value, and keys whose value it deletes. */
    struct key_counts filled, emptied;
    size_t filled_count, emptied_count;
    bool behind; /* the last garbage collection stopped early */
    /* The map's version at the start of the latest barrier, and of the latest completed
     * one (core_begin_barrier()). */
    uint64_t barrier_version, stable_version;
    uint64_t erased_ms;      /* the argument of core_expire_former_labels(), or 0 */
    const char *erased_name; /* the argument of note_store_erase(), or NULL */
};

extern const struct store note_store;

/* Lets garbage collection drop the notes of this name that have a key and were stored before erased_ms.
 * Call it when that time changes. The name must be a constant, and the same in every call. */
void note_store_erase(struct core *core, const char *name);
/* Returns true if that erasure covers the key, whose winning entry is `winner`. */
bool note_is_erased(const struct core *core, const char *key, size_t len,
                    const struct entry *winner);
bool note_has_expired(const struct entry *entry, uint64_t now_ms);
/* Like note_value(), at the given time. */
struct msg_text note_value_at(struct entries_cursor entries, uint64_t now_ms);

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
/* Returns true if a barrier has begun and ended since the durable key last changed. */
bool note_is_stable(const struct core *core, const struct note_key *key);

/* Return the key of a note's locks, NAME "\0" OF "\0", and the key of a request's receipt,
 * which also has the request's id at its end. */
struct note_key note_lock_key(const struct note_key *key);
struct note_key note_receipt_key(const struct note_key *key, const struct id *id);

/* Add the op that puts or drops an entry to the pending block. */
void note_put(struct core *core, const struct note_key *key, const struct entry *entry);
void note_drop(struct core *core, const struct note_key *key, const struct entry *entry);

/* Implementations of the gather and due members of struct component. With a `space` of 0,
 * note_collect() only releases the capacity of notes that have expired. */
void note_collect(struct core *core, size_t space);
uint64_t note_collect_due(const struct core *core);

#endif
