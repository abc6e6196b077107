/* replica/core/checkpoint.h: the core (core.h) as bytes, and back. A checkpoint has two parts. The *state* is the same at all
 * nodes that hold the same blocks. The *own part* is what only this node knows, such as its answers to the last requests.
 *
 * Most functions work in pieces of so many items, so that a million counters keep no caller waiting. */
#ifndef REPLICA_CORE_CHECKPOINT_H
#define REPLICA_CORE_CHECKPOINT_H
#include "replica/core/core.h"

/* ---- writing ---- */

/* The most bytes that both parts take. */
size_t core_encoded_max(const struct core *core);
/* Write the whole state at once. Equal states have equal bytes. Nothing may be gathered or unwritten. Sets w->full if it does not
 * fit. */
void core_encode_state(struct core *core, struct writer *w);

/* A snapshot writes both parts in pieces, as they were when it began. Between two pieces the core goes on: it copies an item before
 * it changes one that is not written yet. Only core_take_over() and a second snapshot have to wait. */
struct core_snapshot;
/* Nothing may be gathered or unwritten. It copies the last answers, `requests` at most. Free it before the core.
 * Errors: ERR_MEMORY */
enum err core_snapshot_new(struct core *core, size_t requests,
                           struct core_snapshot **snapshot);
void core_snapshot_free(struct core_snapshot *s);
/* Write one more piece: first of the state, then of the own part. Each returns true when its part is complete. The writer needs the
 * room that core_encoded_max() named at the beginning. */
bool core_snapshot_state(struct core_snapshot *s, struct writer *w, size_t items);
bool core_snapshot_own(struct core_snapshot *s, struct writer *w, size_t items);

/* ---- reading, into a new core ---- */

/* Errors: ERR_AGAIN  there is more: call again
 *         ERR_MALFORMED, ERR_VERSION, ERR_MEMORY */
enum err core_decode_state(struct core *core, struct reader *r, size_t items);
enum err core_decode_own(struct core *core, struct reader *r);
/* Say which node wrote that own part. If it was another one, as after a restore under a new key, the core forgets it. It still holds
 * that node's streams, but not as its own. A core without a key only looks.
 * Errors: ERR_MEMORY */
enum err core_own_of(struct core *core, const struct public_key *node);

/* ---- adopting a peer's checkpoint ----
 *
 * A node that is far behind builds a new core from a peer's state and its own log. The old core serves callers meanwhile.
 * replica/node/adoption.h takes these five steps; all but the third and the last come in pieces. */

/* 1. Read the peer's state. It may hold more of this run's stream than was written here. So ask core_stream_lost(old) after the first
 * piece, before anything is gathered.
 * Errors: ERR_AGAIN    there is more: call again, with the same reader
 *         ERR_REFUSED  it is of another cluster
 *         ERR_MALFORMED, ERR_VERSION, ERR_MEMORY */
enum err core_adopt(struct core *core, struct core *old, struct reader *state,
                    size_t items);
/* 2. Offer each record of this node's log, from the oldest on. The core applies those that the state lacks.
 * Errors: ERR_NOT_FOUND  the log no longer has the blocks between the state and this one
 *         ERR_CORRUPT    the block contradicts the state: its stream forks
 *         ERR_MALFORMED, ERR_VERSION, ERR_MEMORY */
enum err core_adopt_record(struct core *core, const uint8_t *bytes, size_t len);
/* 3. At the log's end, copy the own part: this node's streams in their order, which streams are frozen, and the remembered answers.
 * Nothing may be gathered or unwritten in the old core. From now on it must take nothing from peers.
 * Errors: ERR_NOT_FOUND  the old core holds blocks that the new one lacks, and the log no longer has them
 *         ERR_CORRUPT    a stream that forks ends elsewhere, or a stream ends with the same number and another hash
 *         ERR_AGAIN      a stream that is in doubt here ends later there
 *         ERR_EXISTS     the new core holds nothing that the old one lacks
 *         ERR_MEMORY */
enum err core_adopt_own(struct core *core, const struct core *old);
/* The stream that caused the last ERR_NOT_FOUND, ERR_CORRUPT or ERR_AGAIN of steps 2 and 3. */
const struct id *core_adopt_stopped(const struct core *core);
/* 4. Remember the copied answers.
 * Errors: ERR_AGAIN      there are more: call again
 *         ERR_NOT_FOUND  the state lacks a counter, though it says that it holds that counter's blocks */
enum err core_adopt_requests(struct core *core, const struct core *old, size_t requests);
/* 5. Call core_replay() with what the old core has written since step 3, and then this. The run goes on in the new core. Nothing may
 * be gathered or unwritten, and no snapshot under way. Afterwards the old core is only good for core_clear() and core_free(). */
void core_take_over(struct core *core, struct core *old);

#endif
