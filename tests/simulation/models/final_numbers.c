#include "tests/simulation/models/final_numbers.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "replica/core/final.h"
#include "replica/core/final/registers.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/cluster/cluster.h"
#include "tests/simulation/cluster/etcd_faults.h"
#include "tests/simulation/models/votes.h"
#include "tests/simulation/trace.h"

/* What one note gives: the numbers above last - amount, up to last. */
struct given {
    int64_t first, last;
    struct position until;
    const struct archived *block; /* with the note */
    uint32_t name;                /* of the cluster in etcd */
    uint32_t serial;
};

struct numbers {
    struct cluster *cluster;
    struct given *given[ARCHIVE_COUNTERS]; /* in their order */
    size_t count[ARCHIVE_COUNTERS], size[ARCHIVE_COUNTERS];
    struct given *forgotten; /* which others have given anew */
    uint32_t *forgotten_of;  /* their counters */
    size_t forgotten_count, forgotten_size;
    struct idmap said; /* who has heard which number */
    struct idmap
        heard; /* and which a request that may reach several nodes got: its serial, and where it stands */
    struct shared_number {
        int64_t number;
        size_t counts; /* in the archive when it was said */
        /* In etcd, of the clusters that gave it, and whose node said it. */
        uint32_t given, name;
    } * shared;
    size_t shared_count, shared_size;
    struct idmap taken_back; /* how often a request's count was */
    uint32_t serial;
    uint64_t epoch; /* the newest that gave a number */
    bool left_out
        [NODES_MAX]; /* an epoch began while the node was missing in another one's tally.conf */
};

static void on_note(void *arg, const struct archived *block, uint32_t counter,
                    const struct op *op);

struct numbers *numbers_new(struct cluster *c)
{
    struct numbers *n;

    if (!c->plan.etcd)
        return NULL;
    n = calloc(1, sizeof *n);
    if (n == NULL)
        abort();
    n->cluster = c;
    archive_on_note(c->archive, on_note, n);
    return n;
}

void numbers_free(struct numbers *n)
{
    if (n == NULL)
        return;
    for (size_t i = 0; i < ARCHIVE_COUNTERS; i++)
        free(n->given[i]);
    idmap_clear(&n->said);
    idmap_clear(&n->heard);
    idmap_clear(&n->taken_back);
    free(n->shared);
    free(n->forgotten);
    free(n->forgotten_of);
    free(n);
}

/* ---- what is said ---- */

static size_t place_of(const struct numbers *n, uint32_t counter, int64_t number)
{
    size_t low = 0, high = n->count[counter];

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (n->given[counter][middle].last < number)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* A disk that is an old copy may note the very same again. */
static bool is_same(const struct given *a, const struct given *b)
{
    return a->first == b->first && a->last == b->last &&
           id_equal(&a->until.stream, &b->until.stream) &&
           a->until.number == b->until.number;
}

static bool holds(const struct member *m, const struct given *given)
{
    return held_has(m->cluster->archive, &m->ledger.held, given->block);
}

/* Before an epoch begins because etcd has lost the last one, a node waits for all that are in its tally.conf. It waits for no other,
 * and takes no blocks of it, nor does it wait for both of a machine and its clone, which have one key. So it may not have heard what
 * such a node has said. */
static bool is_unheard(const struct numbers *n, const struct given *given)
{
    const struct cluster *c = n->cluster;
    unsigned maker = archive_stream(c->archive, given->block->stream)->node;

    return sim_etcd_was_lost(n->cluster->etcd) && c->acting != NULL &&
           (n->left_out[maker] || (!holds(c->acting, given) &&
                                   (c->copied[maker] || !c->acting->listed[maker])));
}

/* True if the node holds the note. One that only a clone has left over goes on in a cluster of its own, which has another name
 * in etcd. */
static bool knows(const struct member *m, const struct given *given, uint32_t name)
{
    return holds(m, given) &&
           (given->name == name ||
            (member_runs(m) && (uint32_t)core_epoch(node_core(m->process)) == name));
}

/* A clone has its machine's key. Once its disk is lost, too, it may begin a cluster with the others as if it were the machine, which goes
 * on in the old one. */
static bool is_of_original(const struct cluster *c, const struct given *given,
                           uint32_t name)
{
    return given->name != name &&
           c->copied[archive_stream(c->archive, given->block->stream)->node];
}

/* True if nobody can know of the note: etcd was lost, and every disk with its block. If all disks were lost, the cluster
 * has begun anew, under another name in etcd. */
static bool is_forgotten(const struct numbers *n, const struct given *given,
                         uint32_t name)
{
    const struct cluster *c = n->cluster;

    if (is_unheard(n, given) || is_of_original(c, given, name))
        return true;
    for (size_t i = 0; i < MEMBERS_MAX; i++)
        if (c->member[i] != NULL && knows(c->member[i], given, name))
            return false;
    return sim_etcd_was_lost(n->cluster->etcd) || given->name != name;
}

/* Then two lives of a node may hold a count, and neither knows what the other does with it. */
static bool is_any_copied(const struct cluster *c)
{
    for (unsigned i = 0; i < c->plan.nodes; i++)
        if (c->copied[i] || c->member[i]->amnesia)
            return true;
    return false;
}

/* One count of a request always stays. */
static void check_taken_back(struct numbers *n, const struct op *op)
{
    const struct archive *a = n->cluster->archive;
    int64_t times = idmap_get(&n->taken_back, &op->id) + 1, counts = 0;

    if (op->value == 0 || is_any_copied(n->cluster))
        return;
    times += times == 0; /* There was none before. */
    for (int64_t i = archive_counted(a, &op->id); i >= 0;
         i = archive_count_at(a, i)->before)
        counts++;
    if (times >= counts)
        broken("a request that counted %" PRId64 " times is taken back %" PRId64 " times",
               counts, times);
    idmap_set(&n->taken_back, &op->id, (uint64_t)times);
}

/* Who heard one of its numbers may ask for it again. */
static void forget(struct numbers *n, uint32_t counter, size_t at)
{
    struct given *list = n->given[counter];

    if (n->forgotten_count == n->forgotten_size) {
        n->forgotten_size = 2 * n->forgotten_size + 64;
        n->forgotten = realloc(n->forgotten, n->forgotten_size * sizeof *n->forgotten);
        n->forgotten_of =
            realloc(n->forgotten_of, n->forgotten_size * sizeof *n->forgotten_of);
        if (n->forgotten == NULL || n->forgotten_of == NULL)
            abort();
    }
    n->forgotten_of[n->forgotten_count] = counter;
    n->forgotten[n->forgotten_count++] = list[at];
    memmove(&list[at], &list[at + 1], (--n->count[counter] - at) * sizeof *list);
}

/* The note that gives the number, or gave it; NULL: none does. */
static const struct given *note_of(const struct numbers *n, uint32_t counter,
                                   int64_t number)
{
    size_t at = place_of(n, counter, number);

    if (at < n->count[counter] && n->given[counter][at].first <= number)
        return &n->given[counter][at];
    for (size_t i = n->forgotten_count; i-- > 0;)
        if (n->forgotten_of[i] == counter && n->forgotten[i].first <= number &&
            number <= n->forgotten[i].last)
            return &n->forgotten[i];
    return NULL;
}

/* True if the number was given anew: then an answer does not tell by which note. */
static bool is_given_twice(const struct numbers *n, uint32_t counter, int64_t number)
{
    for (size_t i = 0; i < n->forgotten_count; i++)
        if (n->forgotten_of[i] == counter && n->forgotten[i].first <= number &&
            number <= n->forgotten[i].last)
            return true;
    return false;
}

/* A node that is taken out must not go on counting, say the pages. Here it does. */
static void look_for_left_out(struct numbers *n, uint64_t epoch)
{
    const struct cluster *c = n->cluster;

    if (epoch <= n->epoch)
        return;
    n->epoch = epoch;
    for (unsigned i = 0; i < MEMBERS_MAX; i++)
        for (unsigned j = 0; j < c->plan.nodes && c->member[i] != NULL; j++)
            if (j != c->member[i]->node && !c->member[i]->listed[j])
                n->left_out[j] = true;
}

/* No other note gives its numbers. */
static void on_note(void *arg, const struct archived *block, uint32_t counter,
                    const struct op *op)
{
    struct numbers *n = arg;
    struct given *list = n->given[counter], new;
    struct assignment note;
    size_t at;

    if (op->kind == OP_REPEATED) {
        check_taken_back(n, op);
        return;
    }
    if (assignment_read(&op->id, op->value, op->text, op->text_len, &note) != ERR_OK)
        broken("a note is written that cannot be read");
    trace(TRACE_NUMBERED, (uint64_t)note.amount, (uint64_t)note.last);
    look_for_left_out(n, op->epoch);
    if (note.amount <= 0)
        return; /* A claim of nothing. */
    new = (struct given){note.last - note.amount + 1, note.last,  note.until, block,
                         (uint32_t)op->epoch,         ++n->serial};
    at = place_of(n, counter, new.first);
    if (at < n->count[counter] && is_same(&list[at], &new))
        return;
    while (at < n->count[counter] && list[at].first <= new.last &&
           is_forgotten(n, &list[at], new.name))
        forget(n, counter, at);
    if (at < n->count[counter] && list[at].first <= new.last)
        broken("numbers %" PRId64 " to %" PRId64 " of counter %u are given, and %" PRId64
               " to %" PRId64 " were before",
               new.first, new.last, counter, list[at].first, list[at].last);
    if (n->count[counter] == n->size[counter]) {
        n->size[counter] = 2 * n->size[counter] + 64;
        list = realloc(list, n->size[counter] * sizeof *list);
        if (list == NULL)
            abort();
        n->given[counter] = list;
    }
    memmove(&list[at + 1], &list[at], (n->count[counter]++ - at) * sizeof *list);
    list[at] = new;
    n->cluster->figures->numbers += (uint64_t)note.amount;
}

/* True if etcd may have forgotten the request, and this node has not read a block that counts it. */
static bool may_be_new(const struct numbers *n, const struct member *m,
                       const struct msg_request *request)
{
    const struct archive *a = n->cluster->archive;
    const struct archived_count *counted;

    if (!sim_etcd_was_lost(n->cluster->etcd))
        return false;
    for (int64_t i = archive_counted(a, &request->id);
         i >= 0 && !is_any_copied(n->cluster); i = counted->before) {
        counted = archive_count_at(a, i);
        if (archive_stream(a, counted->block->stream)->node != m->node &&
            held_has(a, &m->ledger.held, counted->block) &&
            held_number(&m->ledger.unread, counted->block->stream) <
                counted->block->number)
            return false;
    }
    return true;
}

/* Wherever it is asked, it was counted once. */
static void check_shared(struct numbers *n, const struct member *m,
                         const struct msg_request *request, int64_t number,
                         uint32_t given, uint32_t name)
{
    const struct cluster *c = n->cluster;
    int64_t at = idmap_get(&n->heard, &request->id);
    size_t counts = archive_counts(c->archive) + archive_ballots(c->archive)->count;

    if (at >= 0) {
        const struct shared_number *before = &n->shared[at];

        /* A node tells etcd only of what it remembers. Nodes that do not have each other in their configurations, or have lost all
         * disks, are clusters of their own. */
        if (before->number != number && !may_be_new(n, m, request) &&
            before->name == name && before->given == given &&
            counts - before->counts < c->plan.requests)
            broken("a request that reached several nodes got number %" PRId64
                   ", and before %" PRId64,
                   number, before->number);
        return;
    }
    if (n->shared_count == n->shared_size) {
        n->shared_size = 2 * n->shared_size + 64;
        n->shared = realloc(n->shared, n->shared_size * sizeof *n->shared);
        if (n->shared == NULL)
            abort();
    }
    idmap_set(&n->heard, &request->id, n->shared_count);
    n->shared[n->shared_count++] = (struct shared_number){number, counts, given, name};
}

void numbers_said(const struct member *m, uint32_t counter,
                  const struct msg_request *request, int64_t number)
{
    struct numbers *n = m->cluster->numbers;
    const uint32_t name = (uint32_t)core_epoch(node_core(m->process));
    const struct given *note = note_of(n, counter, number);
    struct id key = {{0}};
    uint64_t who;
    int64_t heard;

    if (request->shared)
        check_shared(n, m, request, number, note != NULL ? note->name : name, name);
    /* The node that counted it first may never note that: etcd tells. */
    if (note == NULL && request->shared)
        return;
    if (note == NULL)
        broken("number %" PRId64
               " of counter %u is said to be FINAL, and no note says so",
               number, counter);
    if (is_given_twice(n, counter, number))
        return;
    memcpy(key.byte, &number, sizeof number);
    memcpy(key.byte + sizeof number, &note->serial, sizeof(uint32_t));
    key.byte[ID_BYTES - 1] = (uint8_t)(counter + 1);
    memcpy(&who, request->id.byte, sizeof who);
    who >>= 2;
    heard = idmap_get(&n->said, &key);
    if (heard >= 0 && (uint64_t)heard != who)
        broken("number %" PRId64 " of counter %u is said to two callers", number,
               counter);
    idmap_set(&n->said, &key, who);
}

void numbers_voted(const struct member *m, uint32_t counter, unsigned person,
                   const struct msg_response *response)
{
    struct numbers *n = m->cluster->numbers;
    const uint32_t name = (uint32_t)core_epoch(node_core(m->process));
    const uint64_t who = ((uint64_t)person + 1) << 8;
    struct msg_request request = {.verb = VERB_COUNT, .shared = true};

    memcpy(request.id.byte, &who, sizeof who);
    /* A node that has not heard yet that the vote is forgotten may count him again. */
    if (ballots_forgotten(archive_ballots(m->cluster->archive), m->cluster->archive,
                          NULL))
        return;
    if (response->repeat)
        check_shared(n, m, &request, response->number, name, name);
    else
        numbers_said(m, counter, &request, response->number);
}

/* True if a node holds less than others for good: people have to help, and until then no epoch can begin. */
bool numbers_may_lack(const struct cluster *c)
{
    for (unsigned i = 0; i < c->plan.nodes; i++)
        if (member_runs(c->member[i]) && check_stuck(c->member[i]) != NODE_GOES_ON)
            return true;
    return false;
}

bool numbers_complete(const struct cluster *c)
{
    if (c->numbers == NULL || numbers_may_lack(c))
        return true;
    for (unsigned i = 0; i < c->plan.nodes; i++) {
        struct core_stats figures;

        if (!member_runs(c->member[i]))
            return false;
        core_stats(node_core(c->member[i]->process), &figures);
        if (figures.unnumbered > 0 || figures.giver != GIVER_ETCD)
            return false;
    }
    return true;
}
