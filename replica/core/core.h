/* replica/core/core.h: the core decides everything for the state process: what is counted, what is answered, and what stands in a
 * block. It makes no system call. Time and random numbers come in as arguments, so the simulator runs the same code.
 *
 * Four words:
 *   op      one change of the state, such as "add 1 to tickets" (op.h)
 *   block   the ops of one commit, signed by the node that made them (block.h)
 *   stream  the chain of blocks that one start of a node writes (streams.h)
 *   holds   a node holds a block if that block is durable on its disk and applied to its state
 *
 * The way of a count:
 *   1. core_submit() admits it, and gathers its op for the next block.
 *   2. core_seal() makes that block. The caller appends it to the log, and syncs.
 *   3. core_written() applies the block to the state, and answers.
 *   4. core_respond() answers later if the count has to wait for other nodes or for etcd.
 * So nothing is answered, and nothing can be read, before it is durable.
 *
 * This header has what a lone node needs for that. Three more have the rest: peers.h for other nodes, final.h for
 * numbers from etcd, and checkpoint.h. block/component.h tells what the state consists of. */
#ifndef REPLICA_CORE_CORE_H
#define REPLICA_CORE_CORE_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/request/msg.h"
#include "replica/block/block.h"
#include "replica/block/component.h"
#include "replica/block/crypto.h"
#include "replica/core/giver.h"
#include "replica/tables/counters.h"

enum {
    /* The core remembers the answers of so many requests, for those that are repeated. */
    CORE_REQUESTS = 1 << 18,
    /* A count of a quota is known by its id for so long. Then it becomes a part of a sum, so that a key takes little memory for ever. */
    CORE_QUOTA_IDS_MS = 10 * 60 * 1000,
    /* At most so many counts wait for the disk or for other nodes; and as many repeats. */
    CORE_UNWRITTEN_MAX = 1 << 15,
};

/* ---- beginning and end ---- */

struct core_config {
    const struct crypto *crypto;
    struct key_pair key;
    char node_name[NODE_NAME_MAX + 1];
    /* Random. It becomes the cluster's id if the log names none. */
    struct id cluster;
    /* Random, and never used before: the id of the stream that this run writes. */
    struct id stream;
    /* This node may create so many counters, and twice as many notes. */
    size_t items_max;
    /* CORE_REQUESTS, or less in tests: a power of two, and more than the caller ever leaves unwritten. */
    size_t requests;
    /* In place of CORE_QUOTA_IDS_MS, for tests; 0: that one. */
    uint64_t quota_ids_ms;
    /* FORMAT_VOTES: write only what the version with that block format can read, to go back to it. Anything else: write the newest. */
    uint8_t format;
};

struct core;
struct streams;

/* Copies the config. Returns NULL without memory. */
struct core *core_new(const struct core_config *config);
void core_free(struct core *core);
/* Free at most so many items, since a million at once would keep callers waiting. Afterwards the core is only good for core_clear()
 * and core_free(). Returns true when core_free() will be quick. */
bool core_clear(struct core *core, size_t items);
/* Change these two of the config. */
void core_set_items_max(struct core *core, size_t items_max);
void core_set_format(struct core *core, uint8_t format);

/* ---- recovery: a checkpoint (checkpoint.h), then each record of the log ---- */

/* Apply a record of the log. Most records are blocks. The others keep the proof of a fork, or say that a stream is in doubt, that a
 * peer's checkpoint was adopted, or that the node joins a cluster.
 * Errors: ERR_CORRUPT   the block does not continue its stream
 *         ERR_REFUSED   it is of another cluster
 *         ERR_MALFORMED, ERR_VERSION, ERR_TOO_LONG as block_decode(); ERR_MEMORY */
enum err core_replay(struct core *core, const uint8_t *bytes, size_t len);
/* A long log is replayed faster if new counters are sorted once, at its end. Call the first before the replay, and the second
 * before the core serves callers. */
void core_put_off_order(struct core *core);
void core_put_in_order(struct core *core);

/* ---- time ---- */

/* Set the clock that only grows, for waits. Call it before questions, core_written() and core_respond(). */
void core_time(struct core *core, uint64_t now_ms);
/* Set the wall clock, for what expires. Call it before each question and each block. */
void core_set_wall(struct core *core, uint64_t wall_ms);

/* ---- 1. questions ---- */

/* True if the verb changes nothing. core_read() answers such a question at once. */
bool core_is_read_only(uint8_t verb);
void core_read(const struct core *core, const struct msg_request *request,
               struct msg_response *response);
/* Ask a verb that writes. block/component.h explains the verdicts.
 * ticket: any number of the caller's; it comes back with a later answer.
 * room:   the bytes that the log can take now. With 0, a repeat gets its answer, and a new question STATUS_UNAVAILABLE. */
enum core_verdict core_submit(struct core *core, const struct msg_request *request,
                              uint64_t completion_id, size_t room,
                              struct msg_response *response);
/* The same two for counters alone. */
void core_get(const struct core *core, const struct msg_request *request,
              struct msg_response *response);
enum core_verdict core_count(struct core *core, const struct msg_request *request,
                             uint64_t completion_id, size_t room,
                             struct msg_response *response);
/* Load the counters of these ops into the processor's cache, since they will be asked for. At most COUNTERS_FETCH ops. */
void core_fetch(const struct core *core, const struct op *ops, size_t count);
/* STATUS_FINAL as long as this node has never had a peer, since its order of counts is then the only one. Else STATUS_PROVISIONAL. */
enum status core_status(const struct core *core);

/* Hide a counter from lists until it is counted again, or show it. */
struct core_retirement {
    struct id id; /* random */
    bool show;
    uint8_t name_len, reason_len;
    /* The caller's. They have passed name_valid() and tag_valid(). */
    const char *name, *reason;
};
/* Call it while nothing is gathered. CORE_WAITS: it is done after the next core_written(). CORE_RESPONDED: *status is core_status() if
 * there was nothing to do. It is STATUS_ERROR if there is no such counter or it was retired 2^31 times, or STATUS_UNAVAILABLE. */
enum core_verdict core_retire(struct core *core, const struct core_retirement *wanted,
                              size_t room, enum status *status);

/* Close a vote (votes/closed_votes.h). */
struct core_closing {
    struct id id; /* random */
    bool forget;  /* also delete the list of its voters */
    uint8_t name_len;
    /* It has passed name_valid(). The caller keeps it until the block is sealed. */
    const char *name;
};
/* The verdicts are those of core_retire(). */
enum core_verdict core_close(struct core *core, const struct core_closing *wanted,
                             size_t room, enum status *status);
/* This node replaces the one with this key, and shall recognise its voters. The next block keeps that for later runs. */
void core_inherit_voters(struct core *core, const struct key_pair *former);

/* ---- 2. blocks ---- */

/* Let components add what they write unasked, such as the end of an expired note. Call it before each core_seal(). */
void core_gather_unasked(struct core *core, size_t room);
/* When that has to be called though nobody asks anything, by the clock of core_time(); UINT64_MAX: never. */
uint64_t core_gather_due(const struct core *core);
/* True if ops wait for core_seal(). */
bool core_gathered(const struct core *core);
/* The most bytes that their block will take; 0 if there are none. */
size_t core_gathered_bytes(const struct core *core);
/* Make a block of the gathered ops. *bytes is the core's, and good until the next core_seal() or core_written().
 * Errors: ERR_MEMORY  the process has to stop */
enum err core_seal(struct core *core, uint64_t wall_ms, const uint8_t **bytes,
                   size_t *len);
/* True if blocks wait for core_written(): sealed ones, or those of peers. */
bool core_unwritten(const struct core *core);

/* ---- 3. and 4. answers ---- */

typedef void core_respond_fn(void *arg, uint64_t completion_id,
                             const struct msg_response *response);
/* All unwritten blocks are durable now. Apply them, and call reply() for each question that waited only for that.
 * Errors: ERR_MEMORY  the process has to stop, and recover */
enum err core_written(struct core *core, core_respond_fn *respond, void *arg);
/* Call reply() for each question whose wait for other nodes or for etcd is over. */
void core_respond(struct core *core, core_respond_fn *respond, void *arg);
/* The time at which the next such wait runs out; UINT64_MAX if nothing waits. */
uint64_t core_due(const struct core *core);

/* ---- looking at the state ---- */

/* The last block that this node wrote. Workers send it with a repeated question, as `heard`. */
struct position core_position(const struct core *core);
/* The number of the last block that this node holds of the stream; 0 if it holds none. */
uint64_t core_held(const struct core *core, const struct id *stream);
/* Good until the next block. */
const struct streams *core_streams(const struct core *core);
/* The first counter whose name is not below `name`; with `past`, the first above it. counters_next() goes on from there.
 * Returns NULL if there is none. */
struct item *core_counter_from(struct core *core, const char *name, size_t len,
                               bool past);
/* True if the node knows at least one voter. */
bool core_has_voters(const struct core *core);
/* Find a name that has used up its share of notes or of quota counts, and tell how many it has. component: COMPONENT_NOTES or
 * COMPONENT_LIMITS. Returns NULL if there is none. */
const char *core_crowded(const struct core *core, uint8_t component, size_t *count);

/* All limits or quotas with one name, whatever their `of`. */
struct core_limit {
    const char *name; /* good until the state changes */
    bool is_quota;
    bool keyed;         /* it was last asked with an `of`, so max is that of one key */
    int64_t slots_used; /* in use at all nodes; 0 for a quota */
    int64_t max;        /* as it was last asked; 0: none */
    /* How many callers this node has refused since its start, and when the last one, by the wall clock. */
    uint64_t refused, refused_ms;
};
/* Write those that are in use or were lately, `size` at most. Returns how many. */
size_t core_limits(const struct core *core, struct core_limit *limits, size_t size);
/* The places in use of the limit with this name; 0 if there is none. */
int64_t core_slots_used(const struct core *core, const char *name, size_t len);

struct core_figures {
    struct id cluster, stream;
    struct stream_end end; /* the last block that this node wrote */
    uint64_t forks;        /* streams that are frozen (peers.h) */
    uint64_t doubted;      /* streams in doubt (core_heard_lost()) */
    uint64_t streams, items;
    uint64_t blocks, ops;   /* applied since the start, recovery included */
    size_t requests;        /* whose answers are remembered */
    unsigned copies, nodes; /* as core_set_copies() and core_set_nodes() said */
    size_t waiting;         /* answers that wait for copies */
    uint64_t late;          /* answers since the start whose copies came too late */
    enum giver giver;
    uint64_t epoch;    /* 0: none was ever begun */
    size_t unnumbered; /* counters with durable counts that wait for numbers from etcd */
    bool etcd_fails;   /* its majority has not answered since a request failed */
};
void core_figures(const struct core *core, struct core_figures *figures);

#endif
