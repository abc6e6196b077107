#include "tests/simulation/models/notes.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/simulation/broken.h"
#include "tests/simulation/cluster/standalone_to_cluster_scenario.h"
#include "tests/simulation/idmap.h"
#include "tests/simulation/models/generic_component_requests.h"
#include "tests/simulation/must_alloc.h"
#include "tests/simulation/trace.h"

/* Keys below PLAIN are overwritten repeatedly. Every other key is a voucher, which only
 * the first caller to claim it may get. */
enum {
    PLAIN = 5,
    VOUCHERS = 400,
    KEYS = PLAIN + VOUCHERS,
    /* interval at which a new voucher (a key that only one caller may claim) comes into
     * use */
    VOUCHER_MS = 20 * 1000,
    VALUE_MAX = 24,
    AGREE_MS = 500,
    SETTLED_MS = 10 * 1000, /* age at which a write that lost a race is dropped */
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
    bool is_claim;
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
};

/* ---- record of writes ---- */

static unsigned key_number(const char *key, size_t len)
{
    unsigned number = 0;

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
                     const struct op *op, const struct held *seen)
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
        drop->blind = drop->blind || !held_has(a, seen, key->puts[i].block);
    put->drops = drop;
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

static void add_put(struct key *key, const struct archive *a, struct archived *block,
                    const struct op *op, const struct held *seen, uint64_t stamp_ms)
{
    struct put *put;
    uint64_t seen_rank = 0;

    for (size_t i = 0; i < key->count; i++)
        if (is_live(a, seen, &key->puts[i]) && key->puts[i].rank > seen_rank)
            seen_rank = key->puts[i].rank;
    if (seen_rank >= (uint64_t)op->before)
        broken("a note does not rank above all that its node saw");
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
                        .seen_rank = seen_rank,
                        .is_claim = op->kind == OP_CLAIM,
                        .len = op->text_len};
    memcpy(put->value, op->text, op->text_len);
}

static void on_entry(void *arg, struct archived *block, const struct op *op,
                     const struct held *seen, uint64_t stamp_ms)
{
    struct sim_notes *n = arg;
    const struct archive *a = n->cluster->archive;
    struct key *key = &n->key[key_number(op->key, op->key_len)];

    if (op->kind == OP_DROP)
        add_drop(key, a, block, op, seen);
    else
        add_put(key, a, block, op, seen, stamp_ms);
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
 * that overrode it was deleted by a node that had not seen all writes to the key. */
static bool was_uncovered(const struct member *m, const struct key *key,
                          const struct put *put)
{
    const struct archive *a = m->cluster->archive;

    for (size_t i = 0; i < key->count; i++)
        for (const struct drop *d = key->puts[i].drops; d != NULL; d = d->next)
            if (d->blind && held_has(a, &m->ledger.seen, d->block) &&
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
         * after a newer write, and so hide it. */
        if (read != NULL && read->drops != NULL && c->plan.has[CLUSTER_clock])
            continue;
        if (read != NULL && read != mine &&
            is_live(c->archive, &other->ledger.seen, mine) &&
            !was_dropped_by(mine, read->block))
            broken("a note is said to be FINAL, and node %u reads another", i);
    }
}

static void check_single_winner(struct member *m, struct key *key,
                                const struct msg_request *request)
{
    const struct put *mine = find_put(key, &request->id, NULL, NULL, 0),
                     *winner = key->winner >= 0 ? &key->puts[key->winner] : NULL;

    /* A node that lost its disk may let a second caller claim the same write-once key
     * (voucher). */
    if (winner != NULL && !id_equal(&winner->id, &request->id) && !is_lost(m, winner) &&
        !m->amnesia && !is_any_copied(m->cluster))
        broken("two have the same voucher, and both heard FINAL");
    key->winner = mine - key->puts;
}

/* Checks that a conditional write did not win despite an unconditional write that is
 * newer than the value it expected. */
static void check_conditional_write(const struct member *m, const struct key *key,
                                    const struct put *mine)
{
    for (size_t i = 0; i < key->count; i++) {
        const struct put *put = &key->puts[i];

        if (put != mine && !put->is_claim && put->rank > mine->seen_rank &&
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
    if (status_has_number(response->status) || response->status == STATUS_DENIED)
        check_read(m, number, &response->text);
    if (response->status == STATUS_DENIED && number >= PLAIN && mine != NULL &&
        current_put(c->archive, &m->ledger.seen, key) == mine)
        broken("a voucher is refused to the caller who has it");
    if (response->status == STATUS_UNKNOWN && number >= PLAIN && c->plan.copies <= 1 &&
        !may_be_dropped(m, mine))
        broken("a node does not know who has a voucher");
    if (response->status != STATUS_FINAL || mine == NULL)
        return;
    c->figures->notes_final++;
    check_stored_on_all(m, key, &request->id);
    check_peers_agree(m, key, mine);
    if (request->compares && mine->seen_rank > 0)
        check_conditional_write(m, key, mine);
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
        return;
    }
    if (rng_chance(&n->rng, 1, 5))
        request->verb = VERB_FORGET;
    else if (rng_chance(&n->rng, 1, 3))
        request->for_ms = rng_wide(&n->rng, 1000, UINT64_C(120) * 1000);
    if (current != NULL && request->verb == VERB_REMEMBER && rng_chance(&n->rng, 1, 4)) {
        request->compares = true;
        request->old = copy_value(n, current);
    }
}

static void read_and_write(struct sim_notes *n, unsigned number)
{
    struct cluster *c = n->cluster;
    struct member *m = c->member[rng_below(&n->rng, c->plan.nodes)];
    struct msg_request request = {.verb = VERB_RECALL, .name_len = 4};
    struct msg_response response = {.status = 0};
    char name[16];

    if (m->node == c->plan.witness || standalone_is_unjoined(m))
        return;
    trace_actor(m->name);
    snprintf(name, sizeof name, "n%03u", number);
    memcpy(request.name, name, request.name_len);
    rng_bytes(&n->rng, &request.id, sizeof request.id);
    if (member_runs(m) && m->paused_until_ms <= c->now_ms) {
        core_set_wall(node_core(m->process), member_time(m).wall_ms);
        node_get(m->process, &request, &response);
        if (status_has_number(response.status))
            check_read(m, number, &response.text);
    }
    c->figures->notes++;
    if (rng_chance(&n->rng, 1, 3))
        return;
    draw_write(n, number, status_has_number(response.status) ? &response.text : NULL,
               &request);
    load_ask(m, &request);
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

    for (uint64_t i = rng_chance(&n->rng, 1, 4) ? 5 : 1; i > 0; i--)
        read_and_write(n, number);
    sim_generic_call(c, &n->rng);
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
    free(n);
}
