/* replica/core/notes/note_claims.h: Tracks this node's recent conditional writes
 * (claims) in a cluster. A claim's entry may be overwritten before its response is due,
 * and the state then no longer shows whether another node competed for the key. No I/O;
 * nothing here is persistent. */
#ifndef REPLICA_CORE_NOTES_NOTE_CLAIMS_H
#define REPLICA_CORE_NOTES_NOTE_CLAIMS_H
#include <stdbool.h>
#include <stdint.h>

#include "common/base/id.h"

/* A zero-initialised struct is empty. */
struct note_claims {
    struct tracked_claim *claims; /* by request id, oldest first */
    struct tracked_key *keys;
};

struct note_claim {
    bool was_current; /* core_is_current() when the claim was written */
    bool contested;   /* an op of another node has changed the key since */
    bool withdrawn;
};

/* Starts to track a claim, in place of any other with this id. If memory runs out, the
 * claim is not tracked. */
void note_claims_add(struct note_claims *c, const struct id *id, const char *key,
                     uint8_t key_len, bool is_current, uint64_t now_ms);
/* Returns the claim, valid until the next change, or NULL if it is not tracked. */
struct note_claim *note_claims_find(const struct note_claims *c, const struct id *id,
                                    const char *key, uint8_t key_len);
/* Marks all claims on the key as contested. */
void note_claims_contest(struct note_claims *c, const char *key, uint8_t key_len);
/* Stops tracking the claims that were added before `before_ms`. */
void note_claims_expire(struct note_claims *c, uint64_t before_ms);

#endif
