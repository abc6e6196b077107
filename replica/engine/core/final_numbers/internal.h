/* replica/engine/core/final_numbers/internal.h: The protocol that gets FINAL numbers for a cluster's
 * counts from etcd (etcd_kv.h). etcd_request.c chooses the next request, etcd_response.c interprets the
 * response, and etcd_counter_registers.h describes the keys.
 *
 * A count goes through three steps, in this order:
 *   1. Its block becomes durable. So etcd never numbers a count that a crash could undo.
 *   2. A CLAIM adds its amount to this node's register in etcd, which fixes its number.
 *   3. The result is logged as an assignment. Only when that is durable does the caller
 *      get a FINAL number, so recovery and later epochs know every number given out.
 *
 * One request is in flight at a time, and the next is sent only when all ops that
 * resulted from the last one are durable. So at most one claim ever lacks its assignment
 * in the log. The requests are:
 *
 *   MEMBERS      list etcd's members: first of all, every few seconds, and after a change
 *                of leader
 *   PUT_MEMBERS  record that list in a key, by which all nodes can detect that etcd was
 *                bootstrapped again
 *   READ         read the epoch, members and heartbeat keys, and the keys of counters
 *                that are not cached
 *   CLAIM        raise this node's registers of some counters by the amounts counted, and
 *                read all keys of those counters
 *   OPEN         put the epoch key
 *   LEASE        get a lease, under which etcd deletes request ids after a day
 *   OLDEST_LEASE read the record of this node's oldest lease
 *   REVOKE       revoke that lease if it is overdue
 *   DUPLICATES   read the numbers of requests that another node counted first
 *   PURGE        find and delete the voter ids of forgotten votes
 *
 * A CLAIM is conditional on the epoch key and on the register versions that this node
 * last saw. So it is applied at most once, however often it is sent and however late it
 * arrives. If its outcome is unknown, the next READ resolves it: the register names the
 * last block that was claimed.
 *
 * An etcd restored from an old backup would give out numbers twice. To detect that, a
 * node checks each response against the assignments of all nodes, the highest revision it
 * has seen, and a heartbeat key that it writes every few seconds even when idle. Each write
 * costs every member some 40 KB of disk writes, so with a managed etcd, which is never
 * restored apart from its node, an idle node only reads until some node claims again.
 *
 * Epochs. An epoch is a number proposed by one run of one node. A node enters the highest
 * epoch that it has seen in a block, announces it in its own next block, and from then on
 * gives out no number of an older epoch. The proposer waits until it holds that block
 * from every member, along with everything the member held at the time. It then holds
 * every number ever given out, and opens the epoch by putting the epoch key. It tries
 * that only once: if the key is missing later, etcd may have lost claims of the epoch,
 * and nobody knows which.
 *
 * In a new epoch, a counter's numbers continue above everything counted, assigned or
 * claimed before. The first node to claim the counter in the epoch writes that value as
 * its start, and must first have caught up with every member just like the proposer,
 * except for empty members that joined later. Other counters do not wait for that. */
#ifndef REPLICA_ENGINE_CORE_FINAL_NUMBERS_INTERNAL_H
#define REPLICA_ENGINE_CORE_FINAL_NUMBERS_INTERNAL_H
#include <assert.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/engine/block/block.h"
#include "replica/engine/core/etcd_kv.h"
#include "replica/engine/core/final_number_hooks.h"
#include "replica/engine/core/final_numbers/etcd_counter_registers.h"
#include "replica/engine/core/final_numbers/etcd_members.h"
#include "replica/engine/core/final_numbers/number_claims.h"
#include "replica/engine/core/internal.h"
#include "replica/engine/core/televote_hooks.h"
#include "replica/engine/tables/shared_request_ids.h"

enum {
    /* Maximum counters per request. Each takes up to three ops of the transaction. */
    FINAL_COUNTERS_MAX = 40,
    /* The etcd lease for request ids has a TTL of 25 hours and takes new ids for at most
     * one hour, so every id is kept for at least a day. */
    ID_LEASE_TTL_S = 25 * 3600,
    ID_LEASE_USE_MS = 3600 * 1000,
    ID_LEASE_IDS_MAX = 4096,
    /* Interval between checks for overdue leases. The first check waits as long, which
     * leaves time to set the wall clock after a boot. */
    ID_LEASE_SWEEP_MS = 10 * 60 * 1000,
    ID_LEASE_JUMP_S = 60, /* smaller steps of the wall clock are ignored */
    /* interval for polling etcd until it has this node's epoch (numbering period) */
    FINAL_POLL_MS = 500,
    FINAL_BATCH_MS = 5, /* maximum delay of an etcd transaction, to batch more callers */
    /* Backoff after a failed request. It doubles with each failure, up to
     * FINAL_RETRY_MAX_MS. */
    FINAL_RETRY_MS = 50,
    FINAL_RETRY_MAX_MS = 1000,
    /* etcd is considered unreachable after failing for this long, or for the callers'
     * timeout if that is longer. A leader election takes less. */
    FINAL_UNREACHABLE_MS = 3000,
    /* After an outage, a member with a backlog gets this long to reach etcd again. */
    FINAL_RECONNECT_MS = 8000,
    FINAL_OVERDUE_MS = 10000, /* a counter that waits this long for numbers is reported */
    /* If the node that proposed an epoch has not opened it in etcd after this long, a new
     * epoch is proposed. */
    FINAL_OPEN_TIMEOUT_MS = 10000,
    /* Interval between heartbeats, and between checks of etcd's members. Restoring an
     * etcd takes longer than this. */
    FINAL_HEARTBEAT_MS = 5000,
    /* Pause between batches when deleting voter ids from etcd; the longer one applies
     * while counts wait for FINAL numbers. etcd handles a batch within a few
     * milliseconds. */
    FINAL_PURGE_MS = 20,
    FINAL_PURGE_BUSY_MS = 200,
    FINAL_RECENT_BLOCKS =
        256, /* number of this node's recent blocks whose hashes are kept */
};

/* A shared request (one whose id may reach several nodes), as recorded in etcd by the
 * transaction that reserves its FINAL number. */
struct dedupe_id {
    struct id id;
    struct item *item;
    struct id_record record; /* where the request was counted */
    /* The remaining members are set only if another node counted the request first. */
    uint64_t revision; /* etcd revision at which the request was first counted */
    /* index of the etcd read that yields a duplicate request's original number */
    size_t read_index;
    /* True if the request's original FINAL number, `first`, is known from other nodes'
     * blocks of an earlier epoch. etcd may have no record of the id. */
    bool known_from_log;
    struct first_number first;
};

/* Deduplication of requests whose id may reach several nodes. The etcd transaction that
 * numbers a request (CLAIM) also puts a key for its id, and fails if that key exists. The
 * local count is then reverted, and the request gets the original's number. */
struct dedupe {
    /* request ids that the in-flight transaction puts */
    struct dedupe_id ids[FINAL_IDS_MAX];
    size_t id_count;
    struct dedupe_id
        duplicates[FINAL_IDS_MAX]; /* requests that were counted elsewhere first */
    size_t duplicate_count;
    /* how many of `duplicates`, from the first, the in-flight etcd request looks up */
    size_t queried_count;
    /* read one etcd revision per request, to find which one was compacted */
    bool one_by_one;
    /* this node holds every count that members made before this epoch */
    bool holds_older_epochs;
};

/* The leases that expire id keys. etcd restarts a lease's TTL at every leader election
 * (etcd-io/etcd#9888), so with daily reboots none would ever expire. The first claim
 * under a lease therefore records its expiry time in a key, and the node revokes its own
 * leases, and those of nodes that have left, once its wall clock has passed that time. It
 * leaves its peers' alone, so that one wrong clock cannot expire every node's ids. */
struct id_leases {
    uint64_t current;    /* the lease for new ids; 0 if there is none */
    uint64_t granted_ms; /* when it was granted */
    uint64_t expires_s;  /* its expiry time, in seconds since 1970 */
    /* How many more ids may be attached to it. Limited because etcd deletes all keys of a
     * lease at once. */
    size_t ids_left;
    uint64_t sweep_ms; /* earliest time for the next OLDEST_LEASE or REVOKE */
    uint64_t overdue;  /* the lease to revoke next; 0 if none */
    /* Whose leases are being swept: 0 for this node's, else 1 + the index in
     * core_trusted(). */
    size_t swept;
    /* No lease is revoked before this time, because the wall clock has jumped ahead. */
    uint64_t hold_ms;
};

/* Progress of deleting from etcd the voter ids of forgotten votes (closed votes whose
 * record of voters was dropped). Every node does this, because it may have added ids
 * before it learned that the vote was forgotten. It scans the id keys in batches, then
 * puts a marker key that says which votes it has purged. */
struct voter_purge {
    enum {
        /* read the etcd key in which this node records finished deletions of voter ids */
        PURGE_CHECK,
        /* delete the voter ids found in the last batch, and read the next batch */
        PURGE_SCAN,
        /* delete the final batch of voter ids, and record in etcd that the deletion is
         * done */
        PURGE_MARK,
        PURGE_DONE,
    } step;
    uint64_t due_ms; /* earliest time for the next batch */
    bool has_cursor;
    struct id cursor;               /* last id scanned; valid if has_cursor */
    struct id found[FINAL_IDS_MAX]; /* ids to delete in the next request */
    size_t found_count;
};

/* What this node knows of its own backlog and those of its peers (backlog.c). */
struct final_backlog {
    struct member_backlog {
        enum core_backlog state;
        uint64_t recovered_ms; /* when the member connected, or was last draining */
    } member[CORE_MEMBERS_MAX];
    uint64_t outage_ms; /* when this node last found etcd unusable */
    /* Since then, one CLAIM has covered all open counts. Callers with wait=0 do not start
     * another backlog, or they could defer the peers' claims indefinitely. */
    bool drained;
    uint64_t
        draining_until_ms; /* the backlog is stalled unless a CLAIM succeeds by then */
    bool defers;           /* some member's backlog must be claimed first */
    uint64_t round;        /* incremented to invalidate `awaited` in all claims */
};

/* One counter in the in-flight etcd request. A CLAIM is the transaction that reserves its
 * FINAL numbers. */
struct txn_counter {
    struct claim *claim;
    /* etcd revision of the counter's newest logged FINAL numbers in this epoch when the
     * request was sent; 0 if there were none. */
    uint64_t assigned_revision;
    int64_t amount;          /* amount that the transaction adds to the counter */
    struct stream_end until; /* last block whose counts the transaction numbers */
    int64_t sum; /* this node's sum for the counter in etcd after the transaction */
    /* mod revision of the etcd key that stores `sum` (the register) before the
     * request */
    uint64_t register_revision;
    bool puts_start; /* the transaction also puts the counter's start value */
};

struct final {
    char prefix[REGISTER_PREFIX_MAX + 1]; /* key prefix; "" if etcd is not configured */
    bool managed;                         /* Tally runs etcd itself */
    /* Since this node started, etcd has returned the epoch key or has timed out, or this
     * node has proposed an epoch. */
    bool startup_over;
    /* Number of peers that are current cluster members. Their public keys come first in
     * the list of trusted keys, core_trusted(). */
    size_t member_count;
    enum core_member member[CORE_MEMBERS_MAX];

    uint64_t epoch;      /* this node's current epoch; 0 if none */
    uint64_t entered_ms; /* when this node entered the epoch */
    /* core_all_have_entered() has been true at some time since the epoch opened. */
    bool all_had_entered;
    /* No request was sent, because every open claim waits for core_may_put_starts(), or
     * for a member's backlog. */
    bool awaits_members;
    /* When etcd was first seen to have a later epoch than this node; 0 if never. */
    uint64_t later_epoch_ms;
    /* epoch (numbering period) that this run proposed and may still put into etcd; 0 if
     * none */
    uint64_t proposed_epoch;
    /* The epoch key has been read from etcd since this node entered the epoch, and since
     * its last completed attempt to put that key (OPEN). */
    bool epoch_key_read;
    /* Version of the epoch key when it was last read; 0 if it was missing. */
    uint64_t epoch_version;
    /* etcd's member list (etcd_members.h), and the Raft term and time at which it was
     * fetched. An etcd_term of 0 means that the list must be fetched again. */
    struct etcd_member_list etcd_members;
    uint64_t etcd_term, etcd_members_ms;
    /* Counts etcd's refusals to list its members, and the successful READs in between.
     * See check_term(). */
    unsigned members_refusals;
    bool members_recorded; /* the members key in etcd matches etcd_members */
    /* The members key conflicted with etcd_members once. The list is fetched again before
     * this counts as a rollback. */
    bool members_conflict;
    /* version of the etcd key that records the member list */
    uint64_t members_key_version;
    /* the cached etcd version of this node's heartbeat key is believed to be current */
    bool heartbeat_cached;
    uint64_t heartbeat_version; /* version of this node's heartbeat key */
    /* when the last heartbeat, or the read that replaced it, was acknowledged */
    uint64_t heartbeat_ms;
    /* Revision of the last heartbeat; 0 if another node has claimed or a request has
     * failed since. */
    uint64_t heartbeat_revision;
    /* Highest revision that etcd is known to have reached in this epoch. */
    uint64_t max_revision;
    /* Where new counts get their numbers, and if from etcd, its health. Valid only if
     * etcd is configured and all members support it; core_giver() covers the other
     * cases. */
    enum giver giver;

    enum final_request {
        FINAL_REQ_NONE,
        FINAL_REQ_MEMBERS,
        FINAL_REQ_PUT_MEMBERS,
        FINAL_REQ_READ,
        FINAL_REQ_CLAIM,
        FINAL_REQ_OPEN,
        FINAL_REQ_LEASE,
        FINAL_REQ_OLDEST_LEASE,
        FINAL_REQ_REVOKE,
        FINAL_REQ_DUPLICATES,
        FINAL_REQ_PURGE
    } in_flight;
    uint64_t sent_epoch; /* epoch in which the in-flight request was sent */
    uint64_t not_before_ms;
    unsigned failures;         /* consecutive failed requests */
    uint64_t failing_since_ms; /* when the first of those failed requests was sent */
    /* Batching: the next etcd transaction that reserves numbers is delayed until as many
     * requests wait as at the end of the last one, or until batch_deadline_ms. Callers
     * who get their numbers are soon followed by new ones; without the delay these would
     * miss the next transaction, and each would serve only half of the callers. */
    size_t batch_target;
    uint64_t sent_ms, batch_deadline_ms;
    /* Highest known etcd revision, and state of the source of numbers (`giver`), when the
     * in-flight request was sent. */
    uint64_t sent_max_revision;
    enum giver sent_giver;
    struct txn_counter entries[FINAL_COUNTERS_MAX];
    size_t entry_count;
    bool claim_is_partial; /* the in-flight CLAIM omits some counts */
    struct claims claims;
    struct final_backlog backlog;
    struct dedupe dedupe;
    struct id_leases leases;
    struct voter_purge purge;

    /* Storage for the request: its three lists, and the bytes of its keys and values. */
    struct kv_compare compares[KV_OPS_MAX];
    struct kv_op then[KV_OPS_MAX], otherwise[KV_OPS_MAX];
    uint8_t
        bytes[(FINAL_COUNTERS_MAX + 1) * (3 * REGISTER_KEY_MAX + 2 * REGISTER_VALUE_MAX) +
              FINAL_IDS_MAX * (REGISTER_KEY_MAX + REGISTER_ID_VALUE_MAX) +
              3 * REGISTER_KEY_MAX + ETCD_MEMBERS_VALUE_MAX];
    size_t used;

    /* Positions and hashes of this node's recent blocks, indexed by block number modulo
     * FINAL_RECENT_BLOCKS. */
    struct stream_end recent_blocks[FINAL_RECENT_BLOCKS];

    bool
        numbers_changed; /* waiting callers must be checked again: see core_numbers_changed() */
    /* How long a caller waits for a FINAL number by default, and whether they then get
     * UNKNOWN instead of the provisional number. */
    uint32_t wait_ms;
    bool late_fails;
};

/* Indexes of the results that start every response to a READ request or a failed CLAIM
 * transaction. The counters' keys follow them. */
enum { READ_EPOCH, READ_MEMBERS, READ_HEARTBEAT, READ_FIXED_COUNT };

/* etcd transaction ops available for counters (three each) and request ids (one each).
 * The rest is reserved for fixed ops: the heartbeat, the lease record, and the deletion
 * of the key that records this node's cleanup of voter ids. */
enum { FINAL_OPS_MAX = KV_OPS_MAX - 3 };
static_assert(3 * FINAL_COUNTERS_MAX <= FINAL_OPS_MAX &&
                  3 + FINAL_IDS_MAX <= FINAL_OPS_MAX,
              "the counters and the ids each fit in one transaction");
static_assert(CORE_ASSIGNMENTS_BYTES == BLOCK_FIXED_MAX +
                                            FINAL_COUNTERS_MAX * BLOCK_GROUP_MAX +
                                            FINAL_IDS_MAX * BLOCK_OP_MAX,
              "an assignment for each counter, or for each retry");

/* Returns true if etcd has the current epoch, as far as this node knows. */
static inline bool final_is_open(const struct final *f)
{
    return f->giver == GIVER_ETCD || f->giver == GIVER_UNREACHABLE;
}

/* Returns true if a read may replace the next heartbeat. */
static inline bool final_may_skip_heartbeat(const struct final *f)
{
    return f->managed && f->heartbeat_revision != 0;
}

/* ---- epoch.c ---- */

/* Returns true if this node holds a block of the current epoch written by the node with
 * this key. */
bool core_has_entered_epoch(const struct core *core, const struct public_key *key);
/* Returns true if the member has entered the current epoch, and this node holds
 * everything that the member had written or received before then. */
bool core_caught_up_with(const struct core *core, size_t member);

/* Returns true if all members have announced the current epoch (period of FINAL
 * numbering) and this node has caught up with their logs. No number of an older epoch can
 * then be given out, and this node holds all that were. */
bool core_all_have_entered(const struct core *core);
/* Returns true if this node knows enough to compute start values for the open epoch. */
bool core_may_put_starts(const struct core *core);
/* Returns true if this node holds any block written by the node with this key. */
bool core_has_streams_of(const struct core *core, const struct public_key *key);
/* Sets the current epoch and discards what was learned in the previous one, except for the
 * claims and the giver. */
void final_reset_epoch(struct final *f, uint64_t epoch, uint64_t now_ms);
/* Proposes and enters a new epoch (period of FINAL numbering). Its generation, the top 16
 * bits, is one above that of `epoch`, which must be at least this node's own. Does
 * nothing if the generation would overflow. */
void core_propose_epoch_after(struct core *core, uint64_t epoch);

/* ---- backlog.c ---- */

/* Decides whether claims are deferred. Call it before building each request. */
void core_update_backlog(struct core *core);
/* Returns true if the claim's counts in the block at `position`, and in all later ones,
 * must wait for a member's backlog. */
bool core_defers_claim(const struct core *core, const struct claim *claim,
                       struct own_position position);
/* Records that the in-flight CLAIM has succeeded. */
void final_backlog_on_claimed(struct final *f, uint64_t now_ms);

/* ---- etcd_keys.c: keys and values, stored in the request buffer ---- */

struct writer final_writer(struct final *f);
/* Keeps the bytes written to `w`, which came from final_writer(), as part of the request,
 * and returns them. */
struct kv_bytes final_keep_bytes(struct final *f, const struct writer *w);
struct kv_bytes core_epoch_key(struct core *core);
struct kv_bytes core_epoch_value(struct core *core);
struct kv_bytes core_members_key(struct core *core);
struct kv_bytes core_heartbeat_key(struct core *core);
/* Returns the etcd key of this node's register (its running sum for the counter) if `own`
 * is set. Otherwise returns the key of the counter's start value, which is also the
 * prefix of all the counter's keys. */
struct kv_bytes core_counter_key(struct core *core, const struct item *item, bool own);
/* Returns the key of the start value of the counter with this name. */
struct kv_bytes core_start_key(struct core *core, const char *name, uint8_t len);
/* Returns the key for a request id, or the prefix of all id keys if `request` is NULL. */
struct kv_bytes core_id_key(struct core *core, const struct id *request);
struct kv_bytes core_purge_marker_key(struct core *core);
/* Returns the key of a lease record, or the prefix of `node`'s records if `record` is
 * NULL. */
struct kv_bytes core_lease_key(struct core *core, const struct public_key *node,
                               const struct lease_record *record);

/* ---- id_leases.c ---- */

/* Returns true if the next transaction needs a new etcd lease for the request ids that it
 * puts. */
bool core_needs_id_lease(const struct core *core);
/* Stores a lease that etcd has just granted. */
void core_set_id_lease(struct core *core, uint64_t lease);
/* Appends the put of the lease record to a CLAIM that is the first to use its lease. */
void core_add_lease_record_op(struct core *core, struct kv_txn *txn);
/* Builds an OLDEST_LEASE or REVOKE request. Returns false if none is due. */
bool core_build_lease_sweep(struct core *core, struct kv_request *request);
/* Errors: ERR_MALFORMED. */
enum err core_handle_oldest_lease(struct core *core, const struct kv_response *response);
void core_handle_lease_revoked(struct core *core);

/* ---- dedupe.c ---- */

/* Stores the counter's name in an id record. */
void final_set_record_name(struct id_record *record, const struct item *item);
/* Returns the short id (vote_origin()) of the stream, one run's chain of log blocks, that
 * holds the request's count, or 0 if the stream is unknown. */
uint64_t core_request_origin(const struct core *core, const struct request *request);

/* Decides how many of entry->claim's waiting counts the next etcd transaction numbers,
 * given capacity for `max_ids` more request ids. Sets entry->amount and entry->until, and
 * selects the ids to put. Returns false if the oldest block does not fit or is deferred. */
bool core_plan_claim(struct core *core, struct txn_counter *entry, size_t max_ids);
/* Appends ops for the request ids in dedupe.ids to a CLAIM, the transaction that reserves
 * FINAL numbers. It puts a key for each id; if one already exists, it fails and reads
 * them all instead. */
void core_claim_request_ids(struct core *core, struct kv_txn *txn);
/* Logs the FINAL number of each voter, and each request whose id may reach several nodes,
 * that a successful etcd transaction numbered, so that all nodes learn them. `reg` is the
 * value that it wrote to this node's key for the counter, and `total` the counter's total
 * after it. */
void core_log_shared_numbers(struct core *core, const struct claim *claim,
                             const struct register_value *reg, int64_t total);
/* Collects the requests that another node counted first, from the id keys that a failed
 * CLAIM transaction read. Errors: ERR_MALFORMED. */
enum err core_collect_duplicates(struct core *core, const struct kv_result *results);
/* Builds an etcd request that reads the original FINAL numbers of requests that another
 * node counted first. Returns false if there are none. */
bool core_build_duplicates_txn(struct core *core, struct kv_txn *txn);
/* Handles the response to core_build_duplicates_txn(): adds ops to the pending block that
 * revert the duplicate counts. Errors: ERR_MALFORMED. */
enum err core_handle_duplicates(struct core *core, const struct kv_response *response);
/* Handles KV_COMPACTED for core_build_duplicates_txn(). May add ops to the pending block
 * that revert duplicate counts without giving them a FINAL number. */
void core_handle_duplicates_compacted(struct core *core);

/* ---- dedupe_epochs.c ---- */

/* Returns true if the request ids in dedupe.ids may be put into etcd. This node must
 * first hold the counts of earlier epochs, because etcd may have lost their ids. */
bool core_may_put_ids(struct core *core);
/* Collects the requests in dedupe.ids that, according to the log, another node counted in
 * an earlier epoch. Returns true if there are such duplicates. */
bool core_collect_logged_duplicates(struct core *core);

/* ---- purge_voters.c ---- */

/* Builds the next request that deletes from etcd the voter ids of votes closed with
 * --forget. Returns false if the deletion is done or not yet due. */
bool core_build_purge_txn(struct core *core, struct kv_txn *txn);
/* Handles the response to core_build_purge_txn(). Errors: ERR_MALFORMED. */
enum err core_handle_purge(struct core *core, const struct kv_response *response);
/* Returns when the next request to purge voter ids from etcd is due, or UINT64_MAX if the
 * purge is done. */
uint64_t core_purge_due(const struct core *core);

/* ---- assign_numbers.c ---- */

/* Caches a counter's etcd keys from a READ or a failed CLAIM. If they show that this node
 * reserved FINAL numbers but never logged them, this may add that record (an assignment)
 * to the pending block. */
void core_handle_counter_read(struct core *core, struct txn_counter *entry,
                              const struct registers_sum *sum);
/* Caches a counter's etcd keys from a successful CLAIM, and adds the record of the FINAL
 * numbers that it reserved (an assignment) to the pending block. */
void core_handle_counter_claimed(struct core *core, struct txn_counter *entry,
                                 const struct registers_sum *sum);

#endif
