/* replica/engine/core/internal.h: The core's services for its subsystems: FINAL numbers
 * (final_numbers/), votes (televotes/) and entry-based components (notes/, limits/, quotas/). Code outside
 * replica/engine/core/ must not include it. All returned pointers are owned by the core. */
#ifndef REPLICA_ENGINE_CORE_INTERNAL_H
#define REPLICA_ENGINE_CORE_INTERNAL_H
#include "replica/engine/block/streams.h"
#include "replica/engine/core/checkpoint.h"
#include "replica/engine/core/final_numbers.h"
#include "replica/engine/core/peer_rules.h"
#include "replica/engine/tables/requests.h"

struct ordered_map;

/* ---- identity, clocks and membership ---- */

const struct crypto *core_crypto(const struct core *core);
const struct key_pair *core_keys(const struct core *core);
bool core_own_key(const struct core *core, const struct public_key *key);
/* Returns the id of the stream (chain of log blocks) that this run of the process
 * writes. */
const struct id *core_current_stream(const struct core *core);
uint64_t core_now(const struct core *core);
/* Returns the wall clock, but at most the confirmed time. Expired data is deleted by this
 * time, so that it reappears when a wrong clock is corrected. */
uint64_t core_confirmed_wall(const struct core *core);
/* Returns true if the membership is known and `key` does not belong to a current peer. */
bool core_has_left(const struct core *core, const struct public_key *key);
/* Returns true if this run has caught up with every member at least once; false if there
 * are no peers. */
bool core_has_caught_up(const struct core *core);
/* Returns true if this node holds all that every member held a few seconds ago. It does
 * not while a member is unreachable, or just after a start. */
bool core_is_current(const struct core *core);
/* What the members have reported in this run, compared with a read level. */
enum members_level {
    MEMBERS_AT_LEVEL, /* every member has that level or a higher one */
    MEMBERS_UNKNOWN,  /* none is known to be below it, but some have not reported */
    MEMBERS_BELOW,    /* a member last reported a lower level */
};
/* With READS_NEWEST, MEMBERS_BELOW means that a member is known to run the last release. */
enum members_level core_members_level(const struct core *core, uint8_t level);
/* Returns true if this node may write the formats of `level`. A member whose level is unknown
 * is taken to have READS_OLDEST, or the level that the stored data needed. */
bool core_may_write(const struct core *core, uint8_t level);
/* Returns how long a quota remembers request ids, in milliseconds: config.quota_ids_ms,
 * or its default. */
uint64_t core_quota_ids_ms(const struct core *core);
/* Returns how long a quota remembers the ids of corrections, in milliseconds. */
uint64_t core_receipts_ms(const struct core *core);
/* Returns config.requests, which also limits the reports that quotas remember. */
size_t core_requests_max(const struct core *core);
/* Returns true if every call that still holds a slot at this node got it from this run. */
bool core_earlier_calls_ended(const struct core *core);
/* Returns true if `stream` (a chain of log blocks) was written by a member whose slots no
 * longer count (core_set_presence()). */
bool core_is_silent(const struct core *core, const struct id *stream);
/* Returns true if `stream` was written by an unresponsive member (peer_rules.h). */
bool core_is_unresponsive(const struct core *core, const struct id *stream);
/* Returns config.items_max, the number of counters that this node may create. */
size_t core_names_max(const struct core *core);
/* Returns config.retained_min, or its default. */
size_t core_retained_min(const struct core *core);
/* Returns the peer keys that were passed to core_trust(). */
const struct public_key *core_trusted(const struct core *core);
size_t core_trusted_count(const struct core *core);

/* ---- state ---- */

struct counters *core_counters(const struct core *core);
/* Returns the in-memory state of a component (such as notes or limits), as created by its
 * struct store. */
void *core_component_state(const struct core *core, uint8_t component);
/* Return the deduplication tables: one for this node's own requests, and one for requests
 * whose id may reach several nodes, built from the blocks of all nodes
 * (tables/shared_request_ids.h). */
struct requests *core_requests(const struct core *core);
struct requests *core_shared_requests(const struct core *core);
struct final *core_final(const struct core *core);
/* Returns the i-th response that waits for a FINAL number or for copies of a new write,
 * oldest first, or NULL if i is out of range. */
const struct wait *core_pending_response(const struct core *core, size_t i);
/* Returns the position of this node's last durable block. */
struct own_position core_last_position(const struct core *core);
/* Returns true if a clone of this machine continued the log from the point at which
 * `stream` (one run's chain of log blocks) begins. One of the two continuations is then
 * the clone's, and the log does not show which. */
bool core_may_be_from_clone(const struct core *core, const struct stream *stream);
/* Returns true if `position` lies within this node's own history, or is {0, 0}. */
bool core_has_position(const struct core *core, struct own_position position);

/* ---- moving data to a new core during a snapshot install ---- */

/* Returns this core's counter with the same name as `item`, a counter of another core, or
 * NULL if there is none. */
struct item *core_translate_item(const struct core *core, const struct item *item);
/* Converts a log position when a snapshot replaces the core (the node's in-memory state).
 * A position names one of this node's runs by index, and the old and new cores may index
 * them differently. */
struct own_position core_translate_position(const struct core *core,
                                            const struct core *old,
                                            struct own_position position);

/* ---- the pending block ---- */

/* These add an op to the pending (not yet written) log block: core_gather() a counter op
 * that counters_admit() has accepted, core_write() an op of any other component. */
void core_gather(struct core *core, const struct op *op, struct item *item);
void core_write(struct core *core, const struct op *op);
/* Returns the id of the pending block's i-th op and sets *kind, or returns NULL if i is
 * out of range. */
const struct id *core_gathered_op(const struct core *core, size_t i, uint8_t *kind);
/* Returns true if core_write() has added an op with this id to the pending block. */
bool core_gathers(const struct core *core, const struct id *id);
/* Returns the position that the pending block will have. */
struct position core_pending_position(const struct core *core);
/* Returns the component's scratch map, which is emptied when the pending block is sealed.
 * submit() records there what its ops will do, so that later requests in the same block
 * see it. The applied state does not change while ops are pending. read() must not use
 * the map, because its contents are not durable. */
struct ordered_map *core_staged(const struct core *core, uint8_t component);
/* The store of those maps, and of a component whose state is only entries
 * (entries/replicated_entries.h). */
extern const struct store entries_store;
/* Sets a key of that map. If memory runs out, core_seal() fails. */
void core_stage(struct core *core, uint8_t component, const char *key, uint8_t key_len,
                const void *bytes, uint32_t len);
/* Makes core_seal() fail, because memory ran out while a value for core_stage() was built. */
void core_fail_staging(struct core *core);
/* Holds back *response, unchanged, until the pending block is durable. submit() returns
 * the result for a response that depends on core_staged(), such as a refusal. */
enum core_verdict core_respond_when_durable(struct core *core,
                                            const struct msg_request *request,
                                            uint64_t completion_id,
                                            struct msg_response *response);
/* Returns the number of shared request ids (those that may reach several nodes) in the
 * pending block. */
size_t core_gathered_ids(const struct core *core);
/* Returns true if the pending block can take `ops` more counter ops and stay within
 * `space` bytes. */
bool core_fits(const struct core *core, size_t ops, size_t space);
/* The ops that are added between these two calls get an author record, unless `author` is NULL
 * or empty. The first call takes the record's bytes off *space. */
struct authored_ops {
    const struct author *author;
    uint32_t first_group, first_op;
};
struct authored_ops core_begin_authored(struct core *core, const struct author *author,
                                        size_t *space);
void core_end_authored(struct core *core, const struct authored_ops *ops);
/* Defers the response to a write until the pending log block is durable and the peers
 * have acknowledged it; the component's settle() callback then completes the response. A
 * component's submit() callback calls this after adding its ops, and returns the
 * result. */
enum core_verdict core_await(struct core *core, const struct msg_request *request,
                             uint64_t completion_id, struct msg_response *response);
/* Returns true if every member is reachable and holds the same blocks as this node, so
 * that none can receive an older write later. */
bool core_all_in_sync(const struct core *core);
/* Returns true if this node wrote block `at`, every member holds it, and this node holds
 * all that they had written by then. */
bool core_all_agree_on(const struct core *core, const struct position *at);
/* Like core_all_agree_on(), but disregards unresponsive members. */
bool core_responsive_agree_on(const struct core *core, const struct position *at);
/* Defers the response to a retried write, whose ops are already in the durable log block
 * `at`, until the peers have acknowledged that block. See core_await(). */
enum core_verdict core_await_retry(struct core *core, const struct msg_request *request,
                                   uint64_t completion_id, const struct position *at,
                                   struct msg_response *response);
/* Returns true if the pending block is empty and all of this node's own blocks are
 * durable and applied. Blocks from peers may still be unwritten. */
bool core_own_blocks_written(const struct core *core);

/* ---- held requests ---- */

/* Returns true if submit() may return CORE_HOLD, because the request arrived less than
 * CORE_HOLD_MS ago. */
bool core_may_hold(const struct core *core);
/* Schedules the resubmission of all held requests. */
void core_recheck_held(struct core *core);

#endif
