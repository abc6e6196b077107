#include "tests/simulation/models/notes.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/cluster/standalone_to_cluster_scenario.h"
#include "tests/simulation/idmap.h"
#include "tests/simulation/models/generic_component_requests.h"
#include "tests/simulation/must_alloc.h"
#include "tests/simulation/trace.h"

/* Keys below PLAIN are overwritten repeatedly. Every other key is a voucher, which only
 * the first caller to claim it may get. Callers claim the odd ones with late=fail. */
enum {
    QUIET = 5, /* only scenarios write this key */
    PLAIN,
    VOUCHERS = 400,
    KEYS = PLAIN + VOUCHERS,
    /* interval at which a new voucher (a key that only one caller may claim) comes into
     * use */
    VOUCHER_MS = 20 * 1000,
    VALUE_MAX = 24,
    SETTLED_MS = 10 * 1000, /* age at which a write that lost a race is dropped */
    DROPS_MAX = 15,         /* most entries that one write drops */
    BURST_MAX = 8,          /* writes of one key that a node gets at once */
};

/* A log record (OP_DROP) that deletes one write to a note, in a list of all deletions of
 * that write. */
struct drop {
    struct archived *block;
    bool blind; /* the node that deleted the entry had not seen all writes to its key */
    struct drop *next;
};

struct put {
    struct archived *block;
    struct id id;
    uint64_t rank, ends_ms, stamp_ms;
    /* highest rank (logical timestamp of a write) that the writing node had seen for the
     * key */
    uint64_t seen_rank;
    uint64_t written_ms; /* by the simulator's clock */
    uint64_t dropped_ms; /* when it was first dropped, or UINT64_MAX */
    /* index of the entry that was the key's value for the writer; -1 if there was none */
    int64_t base;
    bool is_claim;
    bool is_undo;       /* it holds the old value for the claim that follows it */
    bool has_undo;      /* it is a claim with late=fail */
    bool has_successor; /* a claim over this entry, `successor`, got FINAL */
    struct id successor;
    uint8_t len;
    char value[VALUE_MAX];
    /* bit mask of the nodes that saw a later-ordered write to the key override this
     * one */
    uint32_t outranked_at;
    struct drop *drops;
};

struct key {
    struct put *puts;
    size_t count, capacity;
    /* for a write-once key, index of the write that was confirmed cluster-wide; -1 if
     * none */
    int64_t winner;
    /* The write whose ops are being read from `block`: how many entries it has dropped,
     * and the index of the first. */
    const struct archived *block;
    unsigned dropped;
    int64_t base;
};

/* Storage for a value that requests point to. It is kept until the history ends. */
struct value {
    struct value *next;
    uint8_t len;
    char text[VALUE_MAX];
};

struct sim_notes {
    struct cluster *cluster;
    struct rng rng;
    struct key key[KEYS];
    struct value *values;
    unsigned written;
    struct idmap write_ids;    /* index in `expected` of each write */
    struct msg_text *expected; /* the values that conditional writes expect */
    size_t write_count;
    /* The process that each member was last seen to run, and since when. */
    struct {
        uint64_t run, since_ms, held_up_ms;
        uint64_t down_ms; /* when it was last seen not to run */
    } up[MEMBERS_MAX];
};

/* ---- record of writes ---- */

static unsigned key_number(const char *key, size_t len)
{
    static const char of_caller[] = "n000\0"
                                    "49301234567";
    unsigned number = 0;

    if (len == sizeof of_caller - 1 && memcmp(key, of_caller, len) == 0)
        return 0;
    if (len != 4 || key[0] != 'n')
        broken("a note stands in a block that nobody asked for");
    for (size_t i = 1; i < len; i++)
        number = 10 * number + (unsigned)(key[i] - '0');
    return number;
}

static struct put *find_put(struct key *key, const struct id *id, const struct id *stream,
                            const struct archive *a, uint64_t number)
{
    for (size_t i = key->count; i > 0; i--) {
        struct put *put = &key->puts[i - 1];

        if (id_equal(&put->id, id) &&
            (stream == NULL ||
             (put->block->number == number &&
              id_equal(&archive_stream(a, put->block->stream)->id, stream))))
            return put;
    }
    return NULL;
}

static void add_drop(struct key *key, const struct archive *a, struct archived *block,
                     const struct op *op, const struct held *seen, uint64_t now_ms)
{
    struct drop *drop = must_alloc(malloc(sizeof *drop));
    struct id stream;
    struct put *put;

    memcpy(stream.byte, op->text, ID_BYTES);
    put = find_put(key, &op->id, &stream, a, (uint64_t)op->value);
    if (put == NULL)
        broken("a note is written over that nobody wrote");
    *drop = (struct drop){.block = block, .next = put->drops};
    for (size_t i = 0; i < key->count; i++)
        drop->blind = drop->blind || (key->puts[i].block != block &&
                                      !held_has(a, seen, key->puts[i].block));
    put->drops = drop;
    put->dropped_ms = min_u64(put->dropped_ms, now_ms);
    if (key->dropped++ == 0)
        key->base = put - key->puts;
}

/* Returns true if the set of log blocks `held` contains the block that wrote this value
 * of a note, and no block that deletes it. */
static bool is_live(const struct archive *a, const struct held *held,
                    const struct put *put)
{
    if (!held_has(a, held, put->block))
        return false;
    for (const struct drop *d = put->drops; d != NULL; d = d->next)
        if (held_has(a, held, d->block))
            return false;
    return true;
}

/* Like is_live(), for the writer of `block`, who also sees that block's earlier ops. */
static bool is_live_in(const struct archive *a, const struct held *seen,
                       const struct archived *block, const struct put *put)
{
    if (put->block != block && !is_live(a, seen, put))
        return false;
    for (const struct drop *d = put->drops; d != NULL; d = d->next)
        if (d->block == block)
            return false;
    return true;
}

static bool holds(const struct put *put, const struct msg_text *text)
{
    return put->len == text->len &&
           (text->len == 0 || memcmp(put->value, text->bytes, text->len) == 0);
}

/* Checks that a write saw all earlier writes of its node, also those of its own block. */
static void check_sequential(const struct sim_notes *n, const struct key *key,
                             const struct put *put, const struct held *seen)
{
    const struct put *base = put->base >= 0 ? &key->puts[put->base] : NULL;
    const bool may_have_expired =
        base != NULL && base->ends_ms != 0 &&
        (base->ends_ms <= put->stamp_ms || n->cluster->plan.has[CLUSTER_clock]);
    const struct msg_text *expected;
    const int64_t write = idmap_get(&n->write_ids, &put->id);

    for (const struct put *p = key->puts; p < put - put->has_undo; p++)
        if (key->dropped < DROPS_MAX &&
            is_live_in(n->cluster->archive, seen, put->block, p))
            broken("a write leaves an entry that its node had seen");
    /* A claim on an unset key has rank 1 if its node may have missed writes. */
    if (put->seen_rank >= put->rank &&
        !(put->is_claim && put->rank == 1 && may_have_expired))
        broken("a note does not rank above all that its node saw");
    if (put->has_undo && base != NULL &&
        (!holds(base, &(struct msg_text){put[-1].value, put[-1].len}) ||
         base->ends_ms != put[-1].ends_ms))
        broken("a withdrawal would not restore the old value and its expiry time");
    if (!put->is_claim)
        return;
    expected = &n->expected[write];
    if (base != NULL ? !holds(base, expected) && (expected->len > 0 || !may_have_expired)
                     : expected->len > 0)
        broken("a conditional write replaces a value that it did not expect");
}

static void add_put(const struct sim_notes *n, struct key *key, struct archived *block,
                    const struct op *op, const struct held *seen, uint64_t stamp_ms)
{
    const int64_t base = key->dropped > 0 ? key->base : -1;
    struct put *put;

    if (key->count == key->capacity) {
        key->capacity = key->capacity == 0 ? 8 : 2 * key->capacity;
        key->puts = must_alloc(realloc(key->puts, key->capacity * sizeof *key->puts));
    }
    put = &key->puts[key->count++];
    *put = (struct put){.block = block,
                        .id = op->id,
                        .rank = (uint64_t)op->before,
                        .ends_ms = (uint64_t)op->value,
                        .stamp_ms = stamp_ms,
                        .seen_rank = base >= 0 ? key->puts[base].rank : 0,
                        .written_ms = n->cluster->now_ms,
                        .dropped_ms = UINT64_MAX,
                        .base = base,
                        .is_undo = idmap_get(&n->write_ids, &op->id) < 0,
                        .is_claim = op->kind == OP_CLAIM,
                        .len = op->text_len};
    memcpy(put->value, op->text, op->text_len);
    if (put->is_undo)
        return;
    put->has_undo = put > key->puts && put[-1].is_undo && put[-1].block == block;
    check_sequential(n, key, put, seen);
    key->dropped = 0;
}

static void on_entry(void *arg, struct archived *block, const struct op *op,
                     const struct held *seen, uint64_t stamp_ms)
{
    struct sim_notes *n = arg;
    const struct archive *a = n->cluster->archive;
    struct key *key;

    /* A node that lags also forgets note 0 under the caller's other spellings. */
    if (op->key_len > 5 && memcmp(op->key, "n000", 5) == 0 && op->key[5] != '4' &&
        (op->kind == OP_DROP || op->text_len == 0))
        return;
    key = &n->key[key_number(op->key, op->key_len)];
    if (key->block != block)
        key->dropped = 0;
    key->block = block;
    if (op->kind == OP_DROP)
        add_drop(key, a, block, op, seen, n->cluster->now_ms);
    else
        add_put(n, key, block, op, seen, stamp_ms);
}

/* ---- expected values ---- */

static int compare_u64(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* Orders two entries of one key. Returns a positive value if `x` wins over `y`. */
static int compare_puts(const struct archive *a, const struct put *x, const struct put *y)
{
    const int by[] = {
        compare_u64(x->rank, y->rank),
        compare_u64(!x->is_claim, !y->is_claim),
        x->is_claim && y->is_claim ? compare_u64(y->stamp_ms, x->stamp_ms) : 0,
        memcmp(x->id.byte, y->id.byte, ID_BYTES),
        memcmp(archive_stream(a, x->block->stream)->id.byte,
               archive_stream(a, y->block->stream)->id.byte, ID_BYTES),
        compare_u64(x->block->number, y->block->number),
    };

    for (size_t i = 0; i < sizeof by / sizeof *by; i++)
        if (by[i] != 0)
            return by[i];
    return 0;
}

static struct put *current_put(const struct archive *a, const struct held *held,
                               struct key *key)
{
    struct put *first = NULL;

    for (size_t i = 0; i < key->count; i++)
        if (is_live(a, held, &key->puts[i]) &&
            (first == NULL || compare_puts(a, &key->puts[i], first) > 0))
            first = &key->puts[i];
    return first;
}

/* Returns true if the overridden write `put` may legitimately be visible again: a write
 * that overrode it was withdrawn, or deleted by a node that had not seen all writes to
 * the key. */
static bool was_uncovered(const struct member *m, const struct key *key,
                          const struct put *put)
{
    const struct archive *a = m->cluster->archive;

    for (size_t i = 0; i < key->count; i++)
        for (const struct drop *d = key->puts[i].drops; d != NULL; d = d->next)
            if ((d->blind || key->puts[i].has_undo) &&
                held_has(a, &m->ledger.seen, d->block) &&
                compare_puts(a, &key->puts[i], put) > 0)
                return true;
    return false;
}

/* Checks that an overwritten value does not reappear: an entry that `m` has once seen
 * outranked must never become the current one there. */
static void check_no_resurrection(const struct member *m, struct key *key,
                                  const struct put *current)
{
    const struct archive *a = m->cluster->archive;
    const uint32_t bit = UINT32_C(1) << m->index;

    if (current != NULL && (current->outranked_at & bit) != 0 && !m->amnesia &&
        !was_uncovered(m, key, current))
        broken("a note that was written over has come back");
    for (size_t i = 0; i < key->count; i++)
        if (&key->puts[i] != current && is_live(a, &m->ledger.seen, &key->puts[i]))
            key->puts[i].outranked_at |= bit;
}

/* Checks that a node withdraws the undecided claims that a crash has left behind. */
static void check_decided(struct member *m, const struct key *key)
{
    const struct cluster *c = m->cluster;
    struct sim_notes *n = c->notes;
    uint64_t deadline_ms;

    if (n->up[m->index].run != m->run) {
        n->up[m->index].run = m->run;
        n->up[m->index].since_ms = c->now_ms;
        n->up[m->index].held_up_ms = m->held_up_ms;
    }
    if (c->plan.has[CLUSTER_clock] || c->plan.has[CLUSTER_full] || m->amnesia ||
        c->copied[m->node] || key->count == 0)
        return;
    deadline_ms = UINT64_C(2) * SETTLED_MS + m->held_up_ms - n->up[m->index].held_up_ms;
    for (const struct put *put = key->puts; put < key->puts + key->count; put++)
        if (put->has_undo &&
            archive_stream(c->archive, put->block->stream)->node == m->node &&
            max_u64(put->written_ms, n->up[m->index].since_ms) + deadline_ms <
                c->now_ms &&
            is_live(c->archive, &m->ledger.seen, put) &&
            is_live(c->archive, &m->ledger.seen, put - 1))
            broken("a write with late=fail is neither committed nor withdrawn");
}

static void check_read(struct member *m, unsigned number, const struct msg_text *text)
{
    struct key *key = &m->cluster->notes->key[number];
    const struct put *put = current_put(m->cluster->archive, &m->ledger.seen, key);
    const bool is_empty =
        put == NULL || (put->ends_ms != 0 && put->ends_ms <= member_time(m).wall_ms);
    const size_t len = is_empty ? 0 : put->len;

    if (text->len != len || (len > 0 && memcmp(text->bytes, put->value, len) != 0))
        broken("note %u is read as \"%.*s\", and \"%.*s\" was written last", number,
               text->len, text->bytes, (int)len, len > 0 ? put->value : "");
    check_no_resurrection(m, key, put);
}

/* ---- response checks ---- */

/* Checks that the write with this id has been durable on every peer that `m` lists. */
static void check_stored_on_all(const struct member *m, const struct key *key,
                                const struct id *id)
{
    const struct cluster *c = m->cluster;

    for (unsigned i = 0; i < c->plan.nodes; i++) {
        bool held = i == m->node || !m->listed[i];

        for (size_t p = 0; p < key->count && !held; p++)
            held = id_equal(&key->puts[p].id, id) &&
                   (key->puts[p].block->nodes >> i & 1) != 0;
        if (!held)
            broken("a note is said to be FINAL, and node %u never held it", i);
    }
}

/* Returns true if no disk has the entry any more. A clone of `m` is ignored, because a
 * machine and its clone never exchange blocks. */
static bool is_lost(const struct member *m, const struct put *put)
{
    const struct cluster *c = m->cluster;

    for (size_t i = 0; i < MEMBERS_MAX; i++)
        if (c->member[i] != NULL &&
            (c->member[i] == m || c->member[i]->node != m->node) &&
            held_has(c->archive, &c->member[i]->ledger.held, put->block))
            return false;
    return true;
}

/* Returns true if any node was cloned or resumed from a snapshot. One of two machines
 * with the same key may then acknowledge a write that the other never sees. */
static bool is_any_copied(const struct cluster *c)
{
    for (unsigned i = 0; i < c->plan.nodes; i++)
        if (c->copied[i])
            return true;
    return false;
}

static bool has_any_lost_a_disk(const struct cluster *c)
{
    for (unsigned i = 0; i < c->plan.nodes; i++)
        if (c->member[i]->amnesia)
            return true;
    return false;
}

static bool was_dropped_by(const struct put *put, const struct archived *block)
{
    for (const struct drop *d = put->drops; d != NULL; d = d->next)
        if (d->block == block)
            return true;
    return false;
}

/* Checks a write that was confirmed cluster-wide (FINAL) and is the current value on its
 * own node: every peer that has received it must also read it, or read a value that
 * overwrote it. */
static void check_peers_agree(const struct member *m, struct key *key,
                              const struct put *mine)
{
    const struct cluster *c = m->cluster;
    const struct put *current = current_put(c->archive, &m->ledger.seen, key);

    if (m->amnesia || current == NULL || current != mine || is_any_copied(c))
        return;
    for (unsigned i = 0; i < c->plan.nodes; i++) {
        const struct member *other = c->member[i];
        const struct put *read;

        if (!member_runs(other) || other->amnesia || !m->listed[i])
            continue;
        read = current_put(c->archive, &other->ledger.seen, key);
        /* With clock skew, a write that another node has already deleted may be ordered
         * after a newer write, and so hide it. So may a claim whose withdrawal is still
         * on its way to the peer. */
        if (read != NULL && read->drops != NULL &&
            (c->plan.has[CLUSTER_clock] || read->has_undo))
            continue;
        /* A node that has lost its disk no longer reports its last writes, which may
         * still reach a peer after that peer's acknowledgement. */
        if (read != NULL && !held_has(c->archive, &m->ledger.seen, read->block) &&
            c->member[archive_stream(c->archive, read->block->stream)->node]->amnesia)
            continue;
        if (read != NULL && read != mine &&
            is_live(c->archive, &other->ledger.seen, mine) &&
            !was_dropped_by(mine, read->block))
            broken("a note is said to be FINAL, and node %u reads another", i);
    }
}

/* Returns true if a claim that got FINAL may have been undone, because its node lost the
 * commit together with its disk. */
static bool may_have_lost_commit(const struct cluster *c, const struct put *put)
{
    return put->has_undo &&
           c->member[archive_stream(c->archive, put->block->stream)->node]->amnesia;
}

/* Checks that no two claims over the same entry get FINAL. */
static void check_single_successor(const struct member *m, struct key *key,
                                   const struct put *mine)
{
    struct put *base = &key->puts[mine->base];

    if (base->has_successor && !id_equal(&base->successor, &mine->id) && !m->amnesia &&
        !is_any_copied(m->cluster) &&
        !is_lost(m, find_put(key, &base->successor, NULL, NULL, 0)))
        broken("two conditional writes replace the same value, and both are FINAL");
    base->has_successor = true;
    base->successor = mine->id;
}

/* Checks that a claim on an unset key does not hide a value that was stored well before, or while its node was down. */
static void check_was_unset(const struct member *m, const struct key *key,
                            const struct put *mine)
{
    const uint64_t down_ms = m->cluster->notes->up[m->index].down_ms,
                   known_ms =
                       max_u64(mine->written_ms - min_u64(mine->written_ms, SETTLED_MS),
                               down_ms < mine->written_ms ? down_ms : 0);

    for (const struct put *put = key->puts; put < mine; put++)
        if (put->len > 0 && put->ends_ms == 0 && put->written_ms < known_ms &&
            compare_puts(m->cluster->archive, mine, put) > 0 && mine->rank > 1 &&
            !put->has_undo &&
            held_has(m->cluster->archive, &m->ledger.seen, put->block) &&
            put->dropped_ms > mine->written_ms && !is_any_copied(m->cluster))
            broken("a write for an unset note replaces a value, and is FINAL");
}

static void check_single_winner(struct member *m, struct key *key,
                                const struct msg_request *request)
{
    const struct put *mine = find_put(key, &request->id, NULL, NULL, 0),
                     *winner = key->winner >= 0 ? &key->puts[key->winner] : NULL;

    /* A node that lost its disk may let a second caller claim the same write-once key
     * (voucher). */
    if (winner != NULL && !id_equal(&winner->id, &request->id) && !is_lost(m, winner) &&
        !m->amnesia && !is_any_copied(m->cluster) &&
        !may_have_lost_commit(m->cluster, winner))
        broken("two have the same voucher, and both heard FINAL");
    key->winner = mine - key->puts;
}

/* Checks that a conditional write did not win despite an unconditional write that is
 * newer than the value it expected. */
static void check_conditional_write(const struct member *m, const struct key *key,
                                    const struct put *mine)
{
    if (!is_live(m->cluster->archive, &m->ledger.seen, mine))
        return;
    /* A claim with late=fail is decided before its response. Meanwhile a write may arrive
     * that its node had not reported, because the node has a clone or had lost it. */
    if (mine->has_undo && (is_any_copied(m->cluster) || has_any_lost_a_disk(m->cluster)))
        return;
    for (size_t i = 0; i < key->count; i++) {
        const struct put *put = &key->puts[i];

        if (put != mine && !put->is_claim && !put->is_undo &&
            put->rank > mine->seen_rank &&
            is_live(m->cluster->archive, &m->ledger.seen, put))
            broken("a note takes the place of one that its writer did not mean");
    }
}

/* Returns true if a write that lost a race may have been garbage-collected before its
 * response was sent. That happens if the clock jumps, or if the node is paused for a long
 * time. */
static bool may_be_dropped(const struct member *m, const struct put *mine)
{
    return m->cluster->plan.has[CLUSTER_clock] ||
           (mine != NULL && mine->stamp_ms + SETTLED_MS < member_time(m).wall_ms);
}

/* Checks that the value in the response to a write is durable on its node. It need not be
 * current: later requests in the same block may have replaced it. */
static void check_durable(const struct member *m, const struct key *key,
                          const struct msg_text *text)
{
    for (size_t i = key->count; i > 0 && text->len > 0; i--)
        if (holds(&key->puts[i - 1], text) &&
            held_has(m->cluster->archive, &m->ledger.seen, key->puts[i - 1].block))
            return;
    if (text->len > 0)
        broken("a response reveals a value that is not durable");
}

/* Returns true if `mine` is committed, or an entry of the same claim that outranks it. A
 * claim has several entries if it was resent to a restored node. */
static bool is_committed(const struct member *m, const struct key *key,
                         const struct put *mine)
{
    const struct archive *a = m->cluster->archive;

    for (const struct put *put = key->puts; put <= mine; put++)
        if (id_equal(&put->id, &mine->id) && put->has_undo && put->rank >= mine->rank &&
            is_live(a, &m->ledger.seen, put) && !is_live(a, &m->ledger.seen, put - 1))
            return true;
    return false;
}

static void check_late_fails(const struct member *m, const struct key *key,
                             const struct put *mine, const struct msg_response *response)
{
    const struct archive *a = m->cluster->archive;

    if (response->status == STATUS_PROVISIONAL)
        broken("a write with late=fail is PROVISIONAL");
    if (mine == NULL || !mine->has_undo || !is_live(a, &m->ledger.seen, mine))
        return;
    if (response->status == STATUS_FINAL && !is_committed(m, key, mine))
        broken("a write with late=fail is FINAL, but a crash would withdraw it");
    if (response->refusal == REFUSAL_WITHDRAWN)
        broken("a write is said to be withdrawn, and is still stored");
}

void sim_notes_on_response(struct member *m, const struct msg_request *request,
                           const struct msg_response *response)
{
    struct cluster *c = m->cluster;
    const unsigned number = key_number(request->name, request->name_len);
    struct key *key = &c->notes->key[number];
    const struct put *mine = find_put(key, &request->id, NULL, NULL, 0);

    if (!id_equal(&response->id, &request->id))
        broken("an answer has another id than its question");
    if (response->status == STATUS_ERROR)
        broken("a good note is refused");
    check_durable(m, key, &response->text);
    if (status_has_number(response->status) && mine == NULL && m->peer_count > 0)
        broken("a write succeeds, and no block has it");
    if (request->late_fails)
        check_late_fails(m, key, mine, response);
    if (response->status == STATUS_DENIED && number >= PLAIN && mine != NULL &&
        current_put(c->archive, &m->ledger.seen, key) == mine)
        broken("a voucher is refused to the caller who has it");
    if (response->status == STATUS_UNKNOWN && number >= PLAIN && !request->late_fails &&
        c->plan.copies <= 1 && !may_be_dropped(m, mine))
        broken("a node does not know who has a voucher");
    if (response->status != STATUS_FINAL || mine == NULL)
        return;
    c->figures->notes_final++;
    check_stored_on_all(m, key, &request->id);
    check_peers_agree(m, key, mine);
    if (request->compares && mine->seen_rank > 0)
        check_conditional_write(m, key, mine);
    if (request->compares && mine->base >= 0)
        check_single_successor(m, key, mine);
    else if (request->compares)
        check_was_unset(m, key, mine);
    if (number >= PLAIN)
        check_single_winner(m, key, request);
}

uint64_t sim_notes_wait_ms(void)
{
    return AGREE_MS;
}

/* ---- callers ---- */

/* Returns a random key: one that is overwritten repeatedly, or one of the two newest
 * vouchers (write-once keys). */
static unsigned draw_key(struct sim_notes *n)
{
    const uint64_t newest = n->cluster->now_ms / VOUCHER_MS;

    if (rng_chance(&n->rng, 1, 2))
        return (unsigned)rng_below(&n->rng, PLAIN);
    return PLAIN + (unsigned)((newest + rng_below(&n->rng, 2)) % VOUCHERS);
}

static struct msg_text new_value(struct sim_notes *n)
{
    struct value *value = must_alloc(calloc(1, sizeof *value));

    value->next = n->values;
    n->values = value;
    value->len = (uint8_t)snprintf(value->text, sizeof value->text, "w%u", n->written++);
    return (struct msg_text){value->text, value->len};
}

static struct msg_text copy_value(struct sim_notes *n, const struct msg_text *text)
{
    struct value *value = must_alloc(calloc(1, sizeof *value));

    value->next = n->values;
    n->values = value;
    value->len = text->len;
    memcpy(value->text, text->len > 0 ? text->bytes : "", text->len);
    return (struct msg_text){value->text, value->len};
}

static void draw_write(struct sim_notes *n, unsigned number,
                       const struct msg_text *current, struct msg_request *request)
{
    request->verb = VERB_REMEMBER;
    request->text = new_value(n);
    if (number >= PLAIN) {
        request->compares = true;
        request->late_fails = number % 2 == 1;
        return;
    }
    if (rng_chance(&n->rng, 1, 5))
        request->verb = VERB_FORGET;
    else if (rng_chance(&n->rng, 1, 3))
        request->for_ms = rng_wide(&n->rng, 1000, UINT64_C(120) * 1000);
    if (current != NULL && request->verb == VERB_REMEMBER && rng_chance(&n->rng, 1, 4)) {
        request->compares = true;
        request->late_fails = rng_chance(&n->rng, 1, 3);
        request->old = copy_value(n, current);
    }
}

static void ask(struct sim_notes *n, struct member *m, const struct msg_request *request)
{
    const struct key *key = &n->key[key_number(request->name, request->name_len)];

    n->expected =
        must_alloc(realloc(n->expected, (n->write_count + 1) * sizeof *n->expected));
    n->expected[n->write_count] = request->old;
    idmap_set(&n->write_ids, &request->id, n->write_count++);
    load_ask(m, request);
    /* Random crashes rarely fall between a write and its commit or withdrawal. Only the
     * first claims of a voucher are written at all. */
    if (request->late_fails && cluster_has(n->cluster, CLUSTER_kill) && member_runs(m) &&
        !simdisk_armed(m->disk) && rng_chance(&n->rng, 1, key->count == 0 ? 2 : 20))
        simdisk_arm(m->disk, rng_between(&n->rng, 3, 12));
}

/* Sends more writes of the same key, which are likely to share a block. Most expect the
 * value of the one before, or the value which that one expected. */
static void write_burst(struct sim_notes *n, struct member *m, struct msg_request request)
{
    for (uint64_t left = rng_between(&n->rng, 1, BURST_MAX); left > 0; left--) {
        if (rng_chance(&n->rng, 3, 4))
            request.old =
                request.verb == VERB_FORGET ? (struct msg_text){"", 0} : request.text;
        rng_bytes(&n->rng, &request.id, sizeof request.id);
        request.verb = VERB_REMEMBER;
        request.text = new_value(n);
        request.compares = rng_chance(&n->rng, 2, 3);
        request.late_fails = request.compares && rng_chance(&n->rng, 1, 4);
        ask(n, m, &request);
    }
}

/* Note 0 belongs to a caller, whose number arrives in several spellings. */
static void spell_caller(struct msg_request *request)
{
    static const char *const spellings[] = {"+49301234567", "030 1234567",
                                            "0049301234567"};
    const char *of =
        spellings[request->id.byte[0] % (sizeof spellings / sizeof *spellings)];

    request->of = (struct msg_text){of, (uint8_t)strlen(of)};
    request->key_form = KEY_FROM_CALL;
    request->country = 49;
}

static struct msg_request make_request(struct sim_notes *n, enum verb verb,
                                       unsigned number)
{
    struct msg_request request = {.verb = (uint8_t)verb, .name_len = 4};
    char name[16];

    snprintf(name, sizeof name, "n%03u", number);
    memcpy(request.name, name, request.name_len);
    rng_bytes(&n->rng, &request.id, sizeof request.id);
    if (number == 0)
        spell_caller(&request);
    return request;
}

static void read_and_write(struct sim_notes *n, struct member *m, unsigned number)
{
    struct cluster *c = n->cluster;
    struct msg_request request = make_request(n, VERB_RECALL, number);
    struct msg_response response = {.status = 0};

    if (m->node == c->plan.witness || standalone_is_unjoined(m))
        return;
    trace_actor(m->name);
    if (member_runs(m) && m->paused_until_ms <= c->now_ms) {
        core_set_wall(node_core(m->process), member_time(m).wall_ms);
        node_get(m->process, &request, &response);
        if (status_has_number(response.status)) {
            check_read(m, number, &response.text);
            check_decided(m, &n->key[number]);
            check_decided(m,
                          &n->key[PLAIN + rng_below(&n->rng, 1 + c->now_ms / VOUCHER_MS) %
                                              VOUCHERS]);
        }
    }
    c->figures->notes++;
    if (number == QUIET || rng_chance(&n->rng, 1, 3))
        return;
    draw_write(n, number, status_has_number(response.status) ? &response.text : NULL,
               &request);
    ask(n, m, &request);
    if (number < PLAIN && rng_chance(&n->rng, 1, 10))
        write_burst(n, m, request);
}

void sim_notes_draw_max(struct cluster *c, struct msg_request *count)
{
    if (c->notes != NULL && count->amount > 0 && !count->votes &&
        rng_chance(&c->notes->rng, 1, 2))
        count->max = (int64_t)rng_wide(&c->notes->rng, 1, 10000);
}

void sim_notes_call(struct cluster *c)
{
    struct sim_notes *n = c->notes;
    const unsigned number = draw_key(n);

    for (unsigned i = 0; i < c->plan.nodes; i++)
        if (!member_runs(c->member[i]))
            n->up[i].down_ms = c->now_ms;
    for (uint64_t i = rng_chance(&n->rng, 1, 4) ? 5 : 1; i > 0; i--)
        read_and_write(n, c->member[rng_below(&n->rng, c->plan.nodes)], number);
    sim_generic_call(c, &n->rng);
}

void sim_notes_on_start(struct member *m)
{
    struct cluster *c = m->cluster;
    const uint64_t newest = c->now_ms / VOUCHER_MS;

    if (c->notes == NULL || c->calm)
        return;
    for (uint64_t i = newest - min_u64(newest, 3); i <= newest; i++)
        read_and_write(c->notes, m, PLAIN + (unsigned)(i % VOUCHERS));
}

void sim_notes_write_quiet(struct member *m, uint64_t for_ms)
{
    struct sim_notes *n = m->cluster->notes;
    struct msg_request request = make_request(n, VERB_REMEMBER, QUIET);

    request.text = new_value(n);
    request.for_ms = for_ms;
    ask(n, m, &request);
}

void sim_notes_claim_quiet(struct member *m, bool late_fails)
{
    struct sim_notes *n = m->cluster->notes;
    const struct put *put =
        current_put(m->cluster->archive, &m->ledger.seen, &n->key[QUIET]);
    struct msg_request request = make_request(n, VERB_REMEMBER, QUIET);

    request.text = new_value(n);
    request.compares = true;
    request.late_fails = late_fails;
    if (put != NULL)
        request.old = copy_value(n, &(struct msg_text){put->value, put->len});
    ask(n, m, &request);
}

/* ---- setup and teardown ---- */

void sim_notes_plan(struct cluster *c)
{
    /* Faults to disable. If peer lists differ, "all nodes" is undefined. If a node's log
     * forks, a deletion may wait forever for the entry that it deletes (replicated_entries.h).
     * Bursts of counts would use up time that is better spent on notes. */
    static const enum cluster_fault excluded[] = {
        CLUSTER_reload, CLUSTER_alone, CLUSTER_resume, CLUSTER_burst, CLUSTER_crowd};
    struct cluster_plan *p = &c->plan;

    p->notes = c->options->kind == &kind_notes;
    if (!p->notes && c->options->kind != &kind_limits)
        return;
    for (size_t i = 0; i < sizeof excluded / sizeof *excluded; i++)
        p->has[excluded[i]] = false;
    p->unlisted = false;
    /* No clones with limits: a clone would release the slots of calls that exist only on
     * the original machine. */
    p->has[CLUSTER_clone] = p->has[CLUSTER_clone] && p->notes;
}

struct sim_notes *sim_notes_new(struct cluster *c)
{
    struct sim_notes *n;

    if (!c->plan.notes)
        return NULL;
    n = must_alloc(calloc(1, sizeof *n));
    n->cluster = c;
    rng_seed(&n->rng, c->options->seed, 24);
    for (size_t i = 0; i < KEYS; i++)
        n->key[i].winner = -1;
    archive_on_entry(c->archive, on_entry, n);
    return n;
}

static void key_clear(struct key *key)
{
    for (size_t i = 0; i < key->count; i++) {
        while (key->puts[i].drops != NULL) {
            struct drop *next = key->puts[i].drops->next;

            free(key->puts[i].drops);
            key->puts[i].drops = next;
        }
    }
    free(key->puts);
}

void sim_notes_free(struct sim_notes *n)
{
    if (n == NULL)
        return;
    for (size_t i = 0; i < KEYS; i++)
        key_clear(&n->key[i]);
    while (n->values != NULL) {
        struct value *next = n->values->next;

        free(n->values);
        n->values = next;
    }
    idmap_clear(&n->write_ids);
    free(n->expected);
    free(n);
}
