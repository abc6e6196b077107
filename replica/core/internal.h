/* replica/core/internal.h: what the core lets its rooms see and do. These are FINAL numbers, in final/, votes, in votes/, and components of entries, in entries/. Nobody
 * else includes this. What the functions return belongs to the core. */
#ifndef REPLICA_CORE_INTERNAL_H
#define REPLICA_CORE_INTERNAL_H
#include "replica/block/streams.h"
#include "replica/core/checkpoint.h"
#include "replica/core/final.h"
#include "replica/core/peers.h"
#include "replica/tables/requests.h"

static inline uint64_t least(uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

static inline uint64_t most(uint64_t one, uint64_t other)
{
    return one > other ? one : other;
}

/* ---- who this node is, and when ---- */

const struct crypto *core_crypto(const struct core *core);
const struct key_pair *core_keys(const struct core *core);
bool core_own_key(const struct core *core, const struct public_key *key);
/* The stream that this run writes. */
const struct id *core_run(const struct core *core);
uint64_t core_now(const struct core *core);
uint64_t core_wall(const struct core *core);
/* True if this is no member's key, and the members are known. */
bool core_has_left(const struct core *core, const struct public_key *key);
/* True if this run has caught up with each member at some time. */
bool core_has_met_all(const struct core *core);
/* As in the config. */
uint64_t core_quota_ids_ms(const struct core *core);
/* True if a member writes this stream that core_set_presence() has named. */
bool core_is_silent(const struct core *core, const struct id *stream);
/* How many names this node may bring into being. */
size_t core_names_max(const struct core *core);
/* The keys of peers that core_trust() was given. */
const struct public_key *core_trusted(const struct core *core);
size_t core_trusted_count(const struct core *core);

/* ---- what it holds ---- */

struct counters *core_counters(const struct core *core);
/* The state of a component. */
void *core_held_by(const struct core *core, uint8_t component);
/* This node's own requests; and those that all nodes' blocks tell of (tables/shared_requests.h). */
struct requests *core_requests(const struct core *core);
struct requests *core_shared_requests(const struct core *core);
/* All members read checkpoints with the second: from now on they have it. */
void core_save_shared_requests(struct core *core);
struct final *core_final(const struct core *core);
/* Where this node's own history ends. */
struct own_position core_last_position(const struct core *core);
/* True if a copied machine went on from the same place as this node's stream: one of the two streams is its, and the log does not
 * tell which. */
bool core_may_be_a_copys(const struct core *core, const struct stream *stream);
/* Whether a block stands there, or it is before everything. */
bool core_has_position(const struct core *core, struct own_position place);

/* ---- going over to another core ---- */

/* The same counter in this core. const is for those who only look. NULL: it has none. */
struct item *core_item_here(const struct core *core, const struct item *item);
/* A place in the old one's order of this node's streams, in the new one's. */
struct own_position core_translate_position(const struct core *core,
                                            const struct core *old,
                                            struct own_position place);

/* ---- the block that gathers ---- */

/* Into the block that gathers: an op of this counter, which was admitted; or one of another component. */
void core_gather(struct core *core, const struct op *op, struct item *item);
void core_write(struct core *core, const struct op *op);
/* The kind and the id of the i-th op. NULL: there are fewer. */
const struct id *core_gathered_op(const struct core *core, size_t i, uint8_t *kind);
/* True if one has this id: what is put in a block is told by that. */
bool core_gathers(const struct core *core, const struct id *id);
/* How many ids of requests it has that may reach several nodes. */
size_t core_gathered_ids(const struct core *core);
/* True if there is room for so many ops more in a block that may have `room` bytes. */
bool core_fits(const struct core *core, size_t ops, size_t room);
/* For a component's ask(), which has gathered what is to be durable before settle() answers. */
enum core_verdict core_await(struct core *core, const struct msg_request *request,
                             uint64_t completion_id, struct msg_response *response);
/* Is every member there, and lacks nothing that this node holds? Then nobody gets anything older than that later. */
bool core_all_alike(const struct core *core);
/* For a question that comes again: what it wrote stands in this block. */
enum core_verdict core_await_again(struct core *core, const struct msg_request *request,
                                   uint64_t completion_id, const struct position *at,
                                   struct msg_response *response);
/* True if all blocks of this node's own are durable, and applied, and nothing is gathered. Those of others need not be durable. */
bool core_own_are_written(const struct core *core);

#endif
