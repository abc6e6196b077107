/* replica/core/final/internal.h: FINAL numbers for the counts of a cluster, from etcd (kv.h): what to ask it, and what its answers
 * mean.
 *
 * One request is under way at a time. The next one is made once everything that followed from the last one is durable, so
 * at most one claim is ever without its note in the log:
 *
 *   MEMBERS  of which members etcd consists: first of all, every few seconds, and when it has another leader
 *   NOTE   put them into a key of their own, by which all nodes see whether etcd was started anew
 *   READ   the epoch's key, and the keys of counters whose registers are not known
 *   CLAIM  raise this node's registers of some counters by what it has counted, and read all keys of these counters
 *   OPEN   put the epoch's key
 *   LEASE  get a lease, with which etcd deletes the ids of requests after a day
 *   REPEATS  read which numbers requests got that were counted at another node first
 *   FORGET   look for voters whose vote is forgotten, and delete them
 *
 * A claim compares the epoch's key and the registers with what this node knows of them. So it is applied once at most, however
 * often it is sent and however late it arrives. If nobody knows what became of it, the next READ tells: the register says
 * which block of the log the last claim went up to.
 *
 * An etcd that was restored from an old backup would give numbers again. So a node compares what etcd says with what it knows:
 * the notes of all nodes, etcd's revision, and a key that it writes itself every few seconds, even if it counts nothing.
 *
 * Epochs. Each epoch is a number that one run of one node has drawn. A node enters the greatest epoch that it has seen in a
 * block, writes its next block in that, and says no number of an older epoch from then on. Once the node that drew the epoch
 * holds such a block of every member, and all that the member held then, it holds all numbers that were ever said, and puts the
 * epoch's key: the epoch is open. It does that once at most, because nobody knows what was claimed in an epoch that etcd has lost.
 *
 * A counter's numbers go on in a new epoch above everything that was counted, noted or claimed before. The node that claims
 * the counter first in the epoch writes that as its start. It has to hold the same of each member. */
#ifndef REPLICA_CORE_FINAL_INTERNAL_H
#define REPLICA_CORE_FINAL_INTERNAL_H
#include <assert.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/block/block.h"
#include "replica/core/final/claims.h"
#include "replica/core/final/etcd_members.h"
#include "replica/core/final/registers.h"
#include "replica/core/final_hooks.h"
#include "replica/core/internal.h"
#include "replica/core/kv.h"
#include "replica/core/vote_hooks.h"
#include "replica/tables/shared_requests.h"

enum {
    FINAL_COUNTERS =
        40, /* of one request: each takes up to three of a transaction's operations */
    /* etcd keeps an id for the time of the lease, less the time in which that is used for new ones: a day. */
    SHARED_LEASE_S = 25 * 3600,
    SHARED_LEASE_MS = 3600 * 1000,
    SHARED_LEASE_IDS = 4096,
    FINAL_LOOK_MS = 500, /* between two looks at an epoch that is not open */
    FINAL_CROWD_MS = 5,  /* a claim waits for callers at most so long */
    FINAL_RETRY_MS =
        50, /* after a request that failed; twice as long each time, up to FINAL_RETRY_MAX_MS */
    FINAL_RETRY_MAX_MS = 1000,
    /* etcd is known to be away once it has failed for so long, or for as long as callers wait: electing a leader takes less. */
    FINAL_AWAY_MS = 3000,
    FINAL_DRAW_MS =
        10000, /* the node that drew the epoch does not open it: another one is drawn */
    FINAL_HERE_MS =
        5000, /* between two words that the node is here; restoring an etcd takes longer */
    /* Between two portions of forgotten voters; and if callers wait for numbers meanwhile. Etcd answers one within a few ms. */
    FINAL_FORGET_MS = 20,
    FINAL_FORGET_BUSY_MS = 200,
    FINAL_OTHERS = 256,
    FINAL_BLOCKS = 256, /* of this node's last blocks the hashes are remembered */
};

/* A request that may reach several nodes. */
struct shared_id {
    struct id id;
    struct id known_by; /* etcd's key has this one: `id`, or the caller's other one */
    struct item *item;
    struct reg_id where; /* it was counted */
    /* If that was elsewhere: */
    uint64_t revision; /* of the claim that counted it */
    size_t read;       /* which of the reads that are asked for tells its number */
    /* This node knows its number without asking, from the blocks of others; etcd does not know the id. */
    bool known;
    struct first first;
};

/* A voter has two ids while nodes may disagree on whether the cluster has a member of an earlier version (votes/voter_hash.c): the one
 * by which he is counted here, and the one by which another node may count him at the same time. */
struct other_id {
    struct id id, other;
};

/* Each is counted once: the CLAIM that counts it writes its id, and fails if the id is there already. Then the count is taken
 * back, and the request gets the number that it got first. */
struct shared {
    struct shared_id told[FINAL_IDS]; /* by the CLAIM that is under way */
    size_t told_count;
    struct shared_id repeats[FINAL_IDS]; /* counted elsewhere first */
    size_t repeat_count;
    size_t asked;     /* of which the first so many are asked about */
    bool one_by_one;  /* the next one alone */
    bool knows_older; /* this node holds what all members had counted before this epoch */
    uint64_t lease;   /* with which etcd deletes them; 0: none */
    uint64_t lease_ms;                    /* when it was granted */
    struct other_id others[FINAL_OTHERS]; /* the last ones */
    size_t other_count; /* so many were noted since nothing was to be claimed */
    size_t lease_left;  /* so many ids more may have it: etcd deletes them all at once */
};

/* Each node removes the voters of forgotten votes from etcd, since its own claims may have told of some before it heard that they are
 * forgotten. It goes through the ids in portions, and then writes for which votes it has done that. */
struct forget {
    enum {
        FORGET_LOOK, /* was it done? */
        FORGET_READ, /* delete what the last portion found, and read the next one */
        FORGET_MARK, /* the same for the last portion; and say that it is done */
        FORGET_DONE,
    } step;
    uint64_t due_ms; /* of the next portion */
    bool began;
    struct id last;             /* that was read; if it began */
    struct id found[FINAL_IDS]; /* to be deleted */
    size_t found_count;
};

/* A counter in the request that is under way. */
struct asked {
    struct claim *claim;
    uint64_t
        noted; /* the newest revision that a note of this epoch had when it was asked */
    int64_t start;           /* that a CLAIM writes */
    int64_t amount;          /* that it claims */
    struct stream_end until; /* of the counts up to this block */
    int64_t sum;             /* that it leaves in the register */
    uint64_t changed;        /* the register's revision before */
    bool starts;             /* the CLAIM writes a start */
};

struct final {
    char prefix[REGISTER_PREFIX_MAX + 1]; /* of the keys in etcd; "": there is none */
    size_t
        members; /* the first so many of the keys that are trusted are those of peers, which are members */
    uint8_t reads; /* the newest format of blocks that all of them read */
    bool older;    /* one of them has said that it reads less than READS_SPELLINGS */
    uint64_t members_ms; /* since when this node knows these two */
    enum core_member member[CORE_MEMBERS_MAX];

    uint64_t epoch;      /* this node's; 0: none */
    uint64_t entered_ms; /* when */
    uint64_t later_ms;   /* since then etcd is known to have a later one; 0: it is not */
    uint64_t drawn; /* the epoch that this run has drawn and may still open; 0: none */
    bool looked;    /* the epoch's key was read since, or asked to be put */
    uint64_t epoch_version; /* and it had been put so often; 0: there was no key */
    /* Etcd's members (etcd_members.h), and the term of its leader when it named them; 0: they have to be asked for. */
    struct kv_members store;
    uint64_t store_term, store_ms;
    unsigned store_refusals; /* see is_of_this_term() */
    bool store_noted;        /* etcd's key names the same ones */
    bool store_doubted;      /* that names others: ask once more */
    uint64_t noted_version;  /* how often that key was put */
    bool here_known;         /* the next is right, as far as this node can know */
    uint64_t here;           /* how often this node has said there that it was here */
    uint64_t here_ms;        /* when it was written */
    uint64_t
        seen; /* the greatest revision that etcd was ever seen to have in this epoch */
    /* Who gives the numbers, if all members know epochs and there is an etcd: core_giver() has the rest. */
    enum giver giver;

    enum asking {
        ASKED_NOTHING,
        ASKED_MEMBERS,
        ASKED_NOTE,
        ASKED_READ,
        ASKED_CLAIM,
        ASKED_OPEN,
        ASKED_LEASE,
        ASKED_REPEATS,
        ASKED_FORGET
    } asked;
    uint64_t asked_epoch; /* in which it was asked */
    uint64_t not_before_ms;
    unsigned failures;   /* one after another */
    uint64_t failing_ms; /* since when */
    /* Callers who were answered are soon followed by others, whom the next claim is to have, too: otherwise half of all callers
     * would wait for every other claim. So it waits for as many as waited for the last one, but not for long. */
    size_t crowd;
    uint64_t asked_ms, crowd_until_ms;
    uint64_t seen_before; /* `seen` and `giver` when it was asked */
    enum giver giver_before;
    struct asked list[FINAL_COUNTERS];
    size_t count;
    struct claims claims;
    struct shared shared;
    struct forget forget;

    /* The request's. */
    struct kv_compare compares[KV_OPS_MAX];
    struct kv_op then[KV_OPS_MAX], otherwise[KV_OPS_MAX];
    uint8_t bytes[(FINAL_COUNTERS + 1) * (3 * REGISTER_KEY_MAX + 2 * REGISTER_VALUE_MAX) +
                  FINAL_IDS * (REGISTER_KEY_MAX + REGISTER_ID_VALUE_MAX) +
                  2 * REGISTER_KEY_MAX + KV_MEMBERS_VALUE_MAX];
    size_t used;

    /* This node's last blocks, by their number modulo FINAL_BLOCKS. */
    struct stream_end blocks[FINAL_BLOCKS];

    bool changed; /* a number became FINAL since answers were last looked at */
    /* How long a caller waits for a FINAL number, and whether he hears the provisional one afterwards, or UNKNOWN. */
    uint32_t wait_ms;
    bool late_fails;
};

/* What a READ asks for, and a CLAIM that fails: the counters' keys come behind these. */
enum { READ_EPOCH, READ_MEMBERS, READ_HERE, READS };

/* Of a transaction's operations a counter takes three. The word that the node is here takes one, and so does the removal of
 * the node's mark of forgotten votes. */
enum { FINAL_OPS = KV_OPS_MAX - 3 };
static_assert(3 * FINAL_COUNTERS <= FINAL_OPS && 3 + FINAL_IDS <= FINAL_OPS, "they fit");
static_assert(CORE_NOTES_BYTES == BLOCK_FIXED_MAX + FINAL_COUNTERS * BLOCK_GROUP_MAX +
                                      FINAL_IDS * BLOCK_OP_MAX,
              "a note for each counter, or for each repeat");

/* True if etcd has the epoch, as far as this node knows. */
static inline bool final_is_open(const struct final *f)
{
    return f->giver == GIVER_ETCD || f->giver == GIVER_AWAY;
}

/* ---- epoch.c ---- */

/* True if a block of the epoch by the node with this key is held. */
bool core_has_entered(const struct core *core, const struct public_key *key);
/* True if that is so of a member, and all is held that it had written, or got, before that block. */
bool core_holds_all_of(const struct core *core, size_t member);

/* True if no member says a number of an older epoch from now on, and this node holds all that were ever said. */
bool core_all_have_entered(const struct core *core);
/* Begin one above both this one and the node's own. */
void core_draw_epoch_after(struct core *core, uint64_t epoch);

/* ---- etcd_keys.c: into the bytes of the request that is being made ---- */

struct writer final_room(struct final *f);
/* What w, which is final_room()'s, holds now is part of the request. */
struct kv_bytes final_written(struct final *f, const struct writer *w);
struct kv_bytes core_epoch_key(struct core *core);
struct kv_bytes core_epoch_value(struct core *core);
struct kv_bytes core_members_key(struct core *core);
struct kv_bytes core_here_key(struct core *core);
/* own: this node's register; else the start, with which all keys of the counter begin. */
struct kv_bytes core_counter_key(struct core *core, const struct item *item, bool own);
/* The counter's start, too. */
struct kv_bytes core_name_key(struct core *core, const char *name, uint8_t len);
/* request NULL: the bytes with which the keys of all ids begin. */
struct kv_bytes core_id_key(struct core *core, const struct id *request);
struct kv_bytes core_forgot_key(struct core *core);

/* ---- dedupe.c ---- */

/* By which other id another node may count him at the same time; NULL: there is none. */
const struct id *core_other_id(const struct core *core, const struct id *id);
/* Where the request was counted. */
void core_set_name(struct reg_id *id, const struct item *item);
/* vote_origin() of this node's stream with the request's count; 0: it has none. */
uint64_t core_origin_of(const struct core *core, const struct request *request);

/* Decide what a CLAIM covers of asked->claim, whose requests may have so many ids that etcd is told: asked->amount and
 * ->until. False: not even its oldest block fits. */
bool core_cover(struct core *core, struct asked *asked, size_t room);
/* The last entries of a CLAIM: it fails if one of the ids was counted before, and then reads them. */
void core_tell_ids(struct core *core, struct kv_txn *txn);
/* True if a new lease is needed before the CLAIM; and here it is. */
bool core_needs_lease(const struct core *core);
void core_take_lease(struct core *core, uint64_t lease);
/* A claim, whose register this is, has left this total: tell all nodes what numbers the voters and requests in it got that may reach
 * several nodes. */
void core_tell_numbers(struct core *core, const struct claim *claim,
                       const struct reg *reg, int64_t total);
/* What a CLAIM that failed has read of its ids. ERR_MALFORMED */
enum err core_find_repeats(struct core *core, const struct kv_result *results);
/* Ask what numbers they got. False: there are none. */
bool core_ask_repeats(struct core *core, struct kv_txn *txn);
/* The answer; ERR_MALFORMED. Or that etcd has compacted its history. Both may gather notes. */
enum err core_number_repeats(struct core *core, const struct kv_answer *answer);
void core_lose_repeats(struct core *core);

/* ---- dedupe_epochs.c ---- */

/* True if the CLAIM may tell the ids that it has chosen: this node knows those of earlier epochs. */
bool core_may_tell_ids(struct core *core);
/* Which of them were counted before, by what this node knows. True: there are some, to be asked about. */
bool core_find_known(struct core *core);

/* ---- purge_voters.c ---- */

/* Ask for the next portion. False: there is none, or it is too early. */
bool core_ask_to_forget(struct core *core, struct kv_txn *txn);
/* The answer. ERR_MALFORMED */
enum err core_take_forgotten(struct core *core, const struct kv_answer *answer);
/* When the next portion may be asked for; UINT64_MAX: there is none. */
uint64_t core_forget_due(const struct core *core);

/* ---- assign_numbers.c ---- */

/* What the counter's keys say, though nothing was claimed. May gather a note. */
void core_take_keys(struct core *core, struct asked *asked,
                    const struct registers_sum *sum);
/* The same after a claim that was applied: the numbers that it gave. */
void core_take_numbers(struct core *core, struct asked *asked,
                       const struct registers_sum *sum);

#endif
