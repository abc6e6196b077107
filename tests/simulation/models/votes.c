#include "tests/simulation/models/votes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/core/votes/voters.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/cluster/archive.h"

/* A history asks in turns about two sets of each node, so ballots_void() keeps this many answers. */
enum { VOIDS_KEPT = 32 };

static void free_verdicts(struct ballot *ballot)
{
    while (ballot->verdicts != NULL) {
        struct verdict *before = ballot->verdicts->before;

        free(ballot->verdicts);
        ballot->verdicts = before;
    }
}

void ballots_clear(struct ballots *b)
{
    while (b->endings != NULL) {
        struct ending *before = b->endings->before;

        free(b->endings);
        b->endings = before;
    }
    for (size_t i = 0; i < PERSONS; i++)
        while (b->last[i] != NULL) {
            struct ballot *before = b->last[i]->before;

            free_verdicts(b->last[i]);
            free(b->last[i]);
            b->last[i] = before;
        }
    idmap_clear(&b->persons);
    free(b->voids);
}

uint8_t ballots_tag(unsigned person, char tag[TAG_MAX_BYTES])
{
    return (uint8_t)snprintf(tag, TAG_MAX_BYTES, "person %u", person);
}

unsigned ballots_person(const char *tag, size_t len)
{
    char text[TAG_MAX_BYTES + 1];
    unsigned person;

    memcpy(text, tag, len);
    text[len] = '\0';
    return sscanf(text, "person %u", &person) == 1 && person < PERSONS ? person : PERSONS;
}

static bool has_seen(const struct ballots_op *of, const struct ballot *ballot)
{
    return ballot->block == of->block || held_has(of->archive, of->seen, ballot->block);
}

/* NULL: the node has seen no vote of his in the stream. */
static struct ballot *find(struct ballots *b, const struct id *voter, uint64_t origin,
                           const struct ballots_op *of)
{
    const int64_t person = idmap_get(&b->persons, voter);

    for (struct ballot *at = person < 0 ? NULL : b->last[person]; at != NULL;
         at = at->before)
        if (id_equal(&at->voter, voter) && at->origin == origin && has_seen(of, at))
            return at;
    return NULL;
}

/* True if the process that writes this stream has counted the person there already, by whatever spelling of the number. */
static bool is_counted(const struct ballots *b, unsigned person, uint64_t origin,
                       const struct ballots_op *of)
{
    for (const struct ballot *at = b->last[person]; at != NULL; at = at->before)
        if (at->origin == origin && has_seen(of, at))
            return true;
    return false;
}

void ballots_hide(struct ballots *b, const struct id *secret)
{
    for (size_t i = 0; i < b->secret_count; i++)
        if (id_equal(&b->secrets[i], secret))
            return;
    if (b->secret_count < BALLOT_SECRETS)
        b->secrets[b->secret_count++] = *secret;
}

/* Each secret gives a person one id, however his number is written. Else nobody could tell that two votes at once are his. */
static void check_ids(const struct ballots *b, unsigned person)
{
    size_t ids = 0;

    for (const struct ballot *at = b->last[person]; at != NULL; at = at->before)
        ids += at->last;
    if (ids > b->secret_count && b->secret_count < BALLOT_SECRETS)
        broken("person %u is counted under %zu ids, and there are %zu secrets", person,
               ids, b->secret_count);
}

/* The last ballot under this id; NULL: there is none. */
static struct ballot *last_of(const struct ballots *b, unsigned person,
                              const struct id *voter)
{
    struct ballot *at = b->last[person];

    while (at != NULL && !id_equal(&at->voter, voter))
        at = at->before;
    return at;
}

void ballots_add(struct ballots *b, const struct ballots_op *of, const struct id *stream,
                 uint64_t stamp_ms)
{
    const struct op *op = of->op;
    struct ballot *new = malloc(sizeof *new);
    unsigned person = ballots_person(op->text, op->text_len);

    if (new == NULL)
        abort();
    if (person == PERSONS)
        broken("a vote stands in a block that nobody asked for");
    if (is_counted(b, person, vote_origin(stream), of))
        broken("a node counts person %u twice", person);
    *new = (struct ballot){.voter = op->id,
                           .block = of->block,
                           .before = b->last[person],
                           .same = last_of(b, person, &op->id),
                           .last = true,
                           .value = op->value,
                           .number = op->before + op->value,
                           .stamp_ms = stamp_ms,
                           .origin = vote_origin(stream),
                           .counter = of->counter};
    if (new->same != NULL)
        new->same->last = false;
    if (b->voids == NULL && (b->voids = calloc(VOIDS_KEPT, sizeof *b->voids)) == NULL)
        abort();
    b->last[person] = new;
    idmap_set(&b->persons, &op->id, person);
    b->count++;
    check_ids(b, person);
}

void ballots_judge(struct ballots *b, const struct ballots_op *of)
{
    const struct op *op = of->op;
    struct verdict *new;
    struct vote_text text;
    struct ballot *ballot;

    if (vote_text_read(op->text, op->text_len, &text) != ERR_OK)
        broken("what is said of a vote cannot be read");
    ballot = find(b, &op->id, text.origin, of);
    if (ballot == NULL)
        broken("a vote that nobody made is numbered, or does not hold");
    /* Of a vote that a copy of the same machine has told etcd of, nothing changes. */
    if (op->kind == OP_OUTVOTED && op->value == 0)
        return;
    new = malloc(sizeof *new);
    if (new == NULL)
        abort();
    *new = (struct verdict){ballot->verdicts, of->block, op->kind == OP_OUTVOTED};
    ballot->verdicts = new;
}

void ballots_end(struct ballots *b, const struct ballots_op *of)
{
    const struct op *op = of->op;
    struct ending *new;

    if (op->kind == OP_VOID) {
        if (b->endings == NULL || !id_equal(&b->endings->id, &op->id))
            broken("votes are taken off by a request that ended none");
        b->endings->voids[of->counter] += op->value;
        return;
    }
    new = calloc(1, sizeof *new);
    if (new == NULL)
        abort();
    new->before = b->endings;
    new->block = of->block;
    new->id = op->id;
    new->forgets = op->value != 0;
    b->endings = new;
}

bool ballots_over(const struct ballots *b, const struct archive *a,
                  const struct held *held)
{
    for (const struct ending *at = b->endings; at != NULL; at = at->before)
        if (held_has(a, held, at->block))
            return true;
    return false;
}

/* The one that holds of those that forgot who had voted; NULL: none did. */
static const struct ending *forgotten(const struct ballots *b, const struct archive *a,
                                      const struct held *held)
{
    const struct ending *first = NULL;

    for (const struct ending *at = b->endings; at != NULL; at = at->before)
        if (at->forgets && (held == NULL || held_has(a, held, at->block)) &&
            (first == NULL ||
             memcmp(at->id.byte, first->id.byte, sizeof at->id.byte) < 0))
            first = at;
    return first;
}

bool ballots_forgotten(const struct ballots *b, const struct archive *a,
                       const struct held *held)
{
    return forgotten(b, a, held) != NULL;
}

static bool is_judged(const struct ballot *ballot, bool out, const struct archive *a,
                      const struct held *held)
{
    for (const struct verdict *at = ballot->verdicts; at != NULL; at = at->before)
        if (at->out == out && held_has(a, held, at->block))
            return true;
    return false;
}

/* The one that etcd knows, else the first. */
static bool is_before(const struct ballot *a, const struct ballot *b,
                      const struct archive *archive, const struct held *held)
{
    const bool a_final = is_judged(a, false, archive, held);

    if (a_final != is_judged(b, false, archive, held))
        return a_final;
    return a->stamp_ms != b->stamp_ms ? a->stamp_ms < b->stamp_ms : a->origin < b->origin;
}

/* Of the votes under one id, of which this is the last, one holds. Nodes that had never met hide one person behind two
 * secrets, and then each of his ids has a vote. */
static void add_voids(const struct ballot *last, const struct archive *a,
                      const struct held *held, int64_t voids[BALLOT_COUNTERS])
{
    const struct ballot *holds = NULL;

    for (const struct ballot *at = last; at != NULL; at = at->same)
        if (held_has(a, held, at->block) && !is_judged(at, true, a, held) &&
            (holds == NULL || is_before(at, holds, a, held)))
            holds = at;
    for (const struct ballot *at = last; at != NULL; at = at->same)
        if (at != holds && held_has(a, held, at->block))
            voids[at->counter] += at->value;
}

static void find_voids(const struct ballots *b, const struct archive *a,
                       const struct held *held, int64_t voids[BALLOT_COUNTERS])
{
    const struct ending *end = forgotten(b, a, held);

    if (end != NULL) {
        memcpy(voids, end->voids, sizeof end->voids);
        return;
    }
    memset(voids, 0, sizeof end->voids);
    for (size_t i = 0; i < PERSONS; i++)
        for (const struct ballot *at = b->last[i]; at != NULL; at = at->before)
            if (at->last && (at->same != NULL || at->verdicts != NULL))
                add_voids(at, a, held, voids);
}

int64_t ballots_void(const struct ballots *b, const struct archive *a,
                     const struct held *held, uint32_t counter)
{
    struct voids *kept;

    if (b->voids == NULL || held->version == 0)
        return 0;
    kept = &b->voids[held->version % VOIDS_KEPT];
    if (kept->version != held->version) {
        kept->version = held->version;
        find_voids(b, a, held, kept->of);
    }
    return kept->of[counter];
}

bool ballots_hidden_twice(const struct ballots *b, unsigned person)
{
    for (const struct ballot *at = b->last[person]; at != NULL; at = at->before)
        if (!id_equal(&at->voter, &b->last[person]->voter))
            return true;
    return false;
}

bool ballots_gave(const struct ballots *b, const struct archive *a,
                  const struct held *held, unsigned person, int64_t number)
{
    for (const struct ballot *at = b->last[person]; at != NULL; at = at->before)
        if (at->number == number && held_has(a, held, at->block))
            return true;
    return false;
}
