#include "replica/core/final/internal.h"

#include <assert.h>

#include "replica/block/mutant.h"

/* A note that was known when etcd was asked is of a change that it must have. */
static bool is_older(const struct asked *asked, const struct registers_sum *sum)
{
    return sum->newest < asked->noted && asked->claim->look_back == 0 &&
           !MUTANT(trust_store);
}

/* ERR_OK: the epoch is open. ERR_NOT_FOUND: *present is, or none is. */
static enum err take_epoch(struct core *core, const struct kv_result *found,
                           uint64_t *present)
{
    struct final *f = core_final(core);
    struct reader r;

    f->looked = true;
    f->epoch_version = found->count > 0 ? found->pairs[0].version : 0;
    r = reader_of(found->count > 0 ? found->pairs[0].value.bytes : NULL,
                  found->count > 0 ? found->pairs[0].value.len : 0);
    *present = found->count > 0 ? read_varint(&r) : 0;
    if (found->count > 0 && !reader_done(&r))
        return ERR_MALFORMED;
    if (*present != f->epoch || *present == 0)
        return ERR_NOT_FOUND;
    core_hear(core, HEARD_OPEN);
    f->drawn = 0;
    return ERR_OK;
}

/* etcd has a later epoch. Blocks of that are on the way here, unless all who had entered it are gone. This node's own must not
 * take its place. */
static void want_later_epoch(struct core *core, uint64_t present)
{
    struct final *f = core_final(core);

    f->drawn = 0;
    core_hear(core, HEARD_LATER);
    if (f->later_ms == 0)
        f->later_ms = core_now(core);
    else if (core_now(core) - f->later_ms >= FINAL_DRAW_MS)
        core_draw_epoch_after(core, present);
}

/* The epoch is not open. */
static void want_epoch(struct core *core, uint64_t present)
{
    struct final *f = core_final(core);

    f->not_before_ms = core_now(core) + FINAL_LOOK_MS;
    if (present > f->epoch) {
        want_later_epoch(core, present);
        return;
    }
    if (f->giver_before != GIVER_BEGINS) {
        core_hear(core, HEARD_LOST);
        return;
    }
    /* Else it was opened, and that was heard of, since etcd was asked. */
    if (f->giver == GIVER_BEGINS && f->drawn == 0 &&
        (f->epoch == 0 || core_now(core) - f->entered_ms >= FINAL_DRAW_MS))
        core_new_epoch(core);
}

/* What etcd's key says of its members. ERR_REFUSED: those that it has now cannot have come after them. ERR_AGAIN: so it seems, and
 * it may have others by now than it named last. */
static enum err take_noted(struct final *f, const struct kv_result *found)
{
    struct kv_members noted = {.epoch = 0};

    f->noted_version = found->count > 0 ? found->pairs[0].version : 0;
    if (found->count > 0 && kv_members_get(&found->pairs[0].value, &noted) != ERR_OK)
        return ERR_MALFORMED;
    /* What was lost before this epoch no longer matters. */
    if (noted.epoch != f->epoch)
        noted.count = 0;
    if (!kv_members_follow(&noted, &f->store) && !MUTANT(trust_member) &&
        !MUTANT(trust_store)) {
        f->store_term = 0;
        f->store_doubted = !f->store_doubted;
        return f->store_doubted ? ERR_AGAIN : ERR_REFUSED;
    }
    f->store_doubted = false;
    f->store_noted = f->store.count == 0 || kv_members_equal(&noted, &f->store);
    return ERR_OK;
}

/* False if etcd lacks this node's last word that it was here. */
static bool take_here(struct core *core, const struct kv_result *found)
{
    struct final *f = core_final(core);
    uint64_t version = found->count > 0 ? found->pairs[0].version : 0;

    if (version < f->here && !MUTANT(trust_store))
        return false;
    f->here = version;
    f->here_known = true;
    return true;
}

static void take_reads(struct core *core, const struct kv_answer *answer)
{
    struct final *f = core_final(core);
    uint64_t present = 0;
    enum err err = answer->result_count == READS + f->count + f->shared.told_count
                       ? take_epoch(core, &answer->results[READ_EPOCH], &present)
                       : ERR_MALFORMED;

    if (err == ERR_NOT_FOUND) {
        want_epoch(core, present);
        return;
    }
    if (err == ERR_OK)
        err = take_noted(f, &answer->results[READ_MEMBERS]);
    if (err == ERR_AGAIN)
        return;
    if (err == ERR_REFUSED ||
        (err == ERR_OK && !take_here(core, &answer->results[READ_HERE]))) {
        core_hear(core, HEARD_OLDER);
        return;
    }
    for (size_t i = 0; i < f->count && err == ERR_OK; i++) {
        struct registers_sum sum;

        err = registers_sum(&answer->results[i + READS], &core_keys(core)->public, &sum);
        if (err == ERR_OK && is_older(&f->list[i], &sum)) {
            core_hear(core, HEARD_OLDER);
            return;
        }
        if (err == ERR_OK)
            core_take_keys(core, &f->list[i], &sum);
    }
    if (err == ERR_OK)
        err = core_find_repeats(core, answer->results + READS + f->count);
    if (err != ERR_OK)
        core_hear(core, HEARD_STRANGE);
}

/* True if etcd lacks a change that this node knew when it asked. Its own register was compared. */
static bool lacks_noted(const struct asked *asked, const struct registers_sum *sum)
{
    return sum->newest_other < asked->noted && asked->changed < asked->noted &&
           !MUTANT(trust_store);
}

/* The results are those of each counter's operations, of which the last one has its keys. */
static void take_claimed(struct core *core, const struct kv_answer *answer)
{
    struct final *f = core_final(core);
    struct registers_sum sums[FINAL_COUNTERS];
    size_t at = 1; /* Behind the word that the node is here. */

    for (size_t i = 0; i < f->count; i++) {
        at += f->list[i].starts ? 2 : 1;
        if (at >= answer->result_count ||
            registers_sum(&answer->results[at++], &core_keys(core)->public, &sums[i]) !=
                ERR_OK) {
            core_hear(core, HEARD_STRANGE);
            return;
        }
        if (lacks_noted(&f->list[i], &sums[i])) {
            core_hear(core, HEARD_OLDER);
            return;
        }
    }
    f->here++;
    f->here_ms = core_now(core);
    core_hear(core, HEARD_OPEN);
    f->crowd = core_final(core)->claims.requests;
    f->crowd_until_ms =
        core_now(core) + least(core_now(core) - f->asked_ms + 1, FINAL_CROWD_MS);
    f->shared.lease_left -= f->shared.told_count;
    for (size_t i = 0; i < f->count; i++)
        core_take_numbers(core, &f->list[i], &sums[i]);
}

/* Their claims may not have been applied: the next READ tells. */
static void forget_claimed(const struct final *f)
{
    for (size_t i = 0; i < f->count; i++)
        f->list[i].claim->known = false;
}

static void fail(struct core *core)
{
    struct final *f = core_final(core);
    uint64_t wait = FINAL_RETRY_MS;

    for (unsigned i = 0; i < f->failures && wait < FINAL_RETRY_MAX_MS; i++)
        wait *= 2;
    if (f->failures++ == 0)
        f->failing_ms = f->asked_ms;
    if (core_now(core) - f->failing_ms >= most(f->wait_ms, FINAL_AWAY_MS))
        core_hear(core, HEARD_NOTHING);
    f->not_before_ms =
        core_now(core) + (wait < FINAL_RETRY_MAX_MS ? wait : FINAL_RETRY_MAX_MS);
    forget_claimed(f);
}

/* What is read at an older revision is all that can be compacted. */
static void compacted(struct core *core)
{
    const struct final *f = core_final(core);

    for (size_t i = 0; i < f->count; i++) {
        struct claim *claim = f->list[i].claim;

        if (claim->look_back == 0)
            continue;
        claim->look_back = 0;
        claim->compacted = true;
    }
}

/* True if the store's revision went back since it was last seen. A claim changes it. */
static bool went_back(struct final *f, const struct kv_answer *answer, bool changed)
{
    bool back = answer->revision < f->seen_before + changed;

    if (answer->revision > f->seen)
        f->seen = answer->revision;
    return back && !MUTANT(trust_store);
}

/* The revision went back: has etcd lost everything, or is it an old copy? What reads the epoch's key tells. */
static enum giver_event why_back(enum asking asked, const struct kv_answer *answer)
{
    bool reads = asked == ASKED_READ || (asked == ASKED_CLAIM && !answer->held);

    return reads && answer->result_count > 0 && answer->results[0].count == 0
               ? HEARD_LOST
               : HEARD_OLDER;
}

/* The answer to MEMBERS. */
static void take_members(struct core *core, const struct kv_answer *answer)
{
    struct final *f = core_final(core);
    const struct kv_members before = f->store;

    f->store_ms = core_now(core);
    if (answer->outcome == KV_ANSWERED) {
        kv_members_take(&f->store, answer);
        f->store_term = answer->term;
        f->store_refusals = 0;
        if (!kv_members_equal(&before, &f->store))
            f->here_known = f->store_noted = false;
        return;
    }
    f->store_refusals =
        answer->outcome == KV_REFUSED && answer->by_store ? f->store_refusals + 1 : 0;
    if (f->store.count > 0 || f->store_refusals == 0)
        f->store_term = 0;
    if (f->store_term == 0)
        fail(core);
}

/* False if etcd has another leader than when it named its members. It may have been started anew since then, so the answer tells
 * nothing. An etcd that answers, but refused twice to name them, does so to nobody, or not to this user: it is believed. */
static bool is_of_this_term(struct core *core, const struct kv_answer *answer)
{
    struct final *f = core_final(core);

    if (f->store_term == answer->term)
        return true;
    if (f->store_term == 0 && ++f->store_refusals == 4) {
        f->store.count = 0;
        f->store_term = answer->term;
        return true;
    }
    f->store_term = 0;
    f->here_known = false;
    forget_claimed(f);
    return false;
}

static void take_answer(struct core *core, enum asking asked,
                        const struct kv_answer *answer)
{
    struct final *f = core_final(core);

    f->failures = 0;
    if (!is_of_this_term(core, answer))
        return;
    if (went_back(f, answer,
                  answer->held && (asked == ASKED_CLAIM || asked == ASKED_OPEN))) {
        core_hear(core, why_back(asked, answer));
    } else if (asked == ASKED_CLAIM && answer->held) {
        take_claimed(core, answer);
    } else if (asked == ASKED_LEASE) {
        core_take_lease(core, answer->lease);
    } else if (asked == ASKED_REPEATS) {
        if (core_number_repeats(core, answer) != ERR_OK)
            core_hear(core, HEARD_STRANGE);
    } else if (asked == ASKED_FORGET) {
        if (core_take_forgotten(core, answer) != ERR_OK)
            core_hear(core, HEARD_STRANGE);
    } else if (asked == ASKED_OPEN) {
        f->looked = false; /* The next READ tells whether the epoch is open. */
    } else if (asked == ASKED_NOTE) {
        return; /* The next READ tells what is noted. */
    } else {
        take_reads(core, answer);
    }
}

void core_etcd_response(struct core *core, const struct kv_answer *answer)
{
    struct final *f = core_final(core);
    enum asking asked = f->asked;

    assert(!core_gathered(core));
    f->asked = ASKED_NOTHING;
    if (asked == ASKED_NOTHING)
        return; /* It was asked by the core that this one took over from. */
    if (asked == ASKED_MEMBERS) {
        take_members(core, answer);
        return;
    }
    if (f->asked_epoch != f->epoch)
        return; /* It is about claims and keys of an epoch that has ended. */
    if (answer->outcome == KV_ANSWERED) {
        take_answer(core, asked, answer);
        return;
    }
    if (answer->outcome == KV_COMPACTED && asked == ASKED_REPEATS) {
        core_lose_repeats(core);
        return;
    }
    if (answer->outcome == KV_COMPACTED)
        compacted(core);
    if (answer->outcome == KV_LEASE_GONE)
        f->shared.lease = 0;
    fail(core);
}
