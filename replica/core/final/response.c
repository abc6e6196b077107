/* replica/core/final/response.c: Handles etcd's responses, and detects an etcd that has
 * lost data. internal.h describes the protocol. */
#include "replica/core/final/internal.h"

#include <assert.h>

#include "replica/block/mutant.h"

/* Returns true if a READ shows that etcd was rolled back: the counter's keys are older
 * than an assignment that this node held when it sent the request. */
static bool read_shows_rollback(const struct asked *entry,
                                const struct registers_sum *sum)
{
    return sum->newest < entry->noted && entry->claim->look_back == 0 &&
           !MUTANT(trust_store);
}

/* Checks the epoch key and stores its value in *etcd_epoch (0 if missing). Returns ERR_OK
 * if this node's epoch is open, ERR_NOT_FOUND if a different epoch or none is, or
 * ERR_MALFORMED. */
static enum err check_epoch_key(struct core *core, const struct kv_result *found,
                                uint64_t *etcd_epoch)
{
    struct final *f = core_final(core);
    struct reader r;

    assert(f->asked_epoch == f->epoch);
    f->looked = true;
    f->epoch_version = found->count > 0 ? found->pairs[0].version : 0;
    r = reader_of(found->count > 0 ? found->pairs[0].value.bytes : NULL,
                  found->count > 0 ? found->pairs[0].value.len : 0);
    *etcd_epoch = found->count > 0 ? read_varint(&r) : 0;
    if (found->count > 0 && !reader_done(&r))
        return ERR_MALFORMED;
    if (*etcd_epoch != f->epoch || *etcd_epoch == 0)
        return ERR_NOT_FOUND;
    core_hear(core, HEARD_OPEN);
    f->drawn = 0;
    return ERR_OK;
}

/* Handles an etcd that has a later epoch than this node, whose own epoch must not
 * overwrite it. Blocks of the later epoch normally arrive soon. If none does, all nodes
 * that entered it may be gone, so propose a still later one. */
static void handle_later_epoch(struct core *core, uint64_t etcd_epoch)
{
    struct final *f = core_final(core);

    assert(etcd_epoch > f->epoch);
    f->drawn = 0;
    core_hear(core, HEARD_LATER);
    if (f->later_ms == 0)
        f->later_ms = core_now(core);
    else if (core_now(core) - f->later_ms >= FINAL_DRAW_MS)
        core_draw_epoch_after(core, etcd_epoch);
}

/* Handles a read which shows that this node's epoch is not open in etcd. If the epoch was
 * known to be open before the request was sent, etcd has lost it. */
static void handle_epoch_not_open(struct core *core, uint64_t etcd_epoch)
{
    struct final *f = core_final(core);

    assert(etcd_epoch != f->epoch || f->epoch == 0);
    f->not_before_ms = core_now(core) + FINAL_LOOK_MS;
    if (etcd_epoch > f->epoch) {
        handle_later_epoch(core, etcd_epoch);
        return;
    }
    if (f->giver_before != GIVER_BEGINS) {
        core_hear(core, HEARD_LOST);
        return;
    }
    /* Propose an epoch if there is none or its proposer has timed out. If the state has
     * left GIVER_OPENING, the epoch was opened after the request was sent, and the
     * response is merely stale. */
    if (f->giver == GIVER_BEGINS && f->drawn == 0 &&
        (f->epoch == 0 || core_now(core) - f->entered_ms >= FINAL_DRAW_MS))
        core_new_epoch(core);
}

/* Checks the members key against the member list that etcd last reported.
 * Errors: ERR_AGAIN      they conflict, but the list may be stale: fetch it again
 *         ERR_REFUSED    they still conflict: etcd was bootstrapped again
 *         ERR_MALFORMED  the key's value is invalid */
static enum err check_members_key(struct final *f, const struct kv_result *found)
{
    struct kv_members recorded = {.epoch = 0};

    f->noted_version = found->count > 0 ? found->pairs[0].version : 0;
    if (found->count > 0 && kv_members_get(&found->pairs[0].value, &recorded) != ERR_OK)
        return ERR_MALFORMED;
    /* Ignore a list from another epoch: data lost before this epoch no longer matters. */
    if (recorded.epoch != f->epoch)
        recorded.count = 0;
    if (!kv_members_follow(&recorded, &f->store) && !MUTANT(trust_member) &&
        !MUTANT(trust_store)) {
        f->store_term = 0;
        f->store_doubted = !f->store_doubted;
        return f->store_doubted ? ERR_AGAIN : ERR_REFUSED;
    }
    f->store_doubted = false;
    f->store_noted = f->store.count == 0 || kv_members_equal(&recorded, &f->store);
    return ERR_OK;
}

/* Checks the heartbeat key and caches its version. Returns false if etcd has lost this
 * node's last heartbeat. */
static bool check_heartbeat_key(struct core *core, const struct kv_result *found)
{
    struct final *f = core_final(core);
    uint64_t version = found->count > 0 ? found->pairs[0].version : 0;

    if (version < f->here && !MUTANT(trust_store))
        return false;
    f->here = version;
    f->here_known = true;
    return true;
}

static void handle_reads(struct core *core, const struct kv_answer *response)
{
    struct final *f = core_final(core);
    uint64_t etcd_epoch = 0;
    enum err err =
        response->result_count == READS + f->count + f->shared.told_count
            ? check_epoch_key(core, &response->results[READ_EPOCH], &etcd_epoch)
            : ERR_MALFORMED;

    if (err == ERR_NOT_FOUND) {
        handle_epoch_not_open(core, etcd_epoch);
        return;
    }
    if (err == ERR_OK)
        err = check_members_key(f, &response->results[READ_MEMBERS]);
    if (err == ERR_AGAIN)
        return;
    if (err == ERR_REFUSED ||
        (err == ERR_OK && !check_heartbeat_key(core, &response->results[READ_HERE]))) {
        core_hear(core, HEARD_OLDER);
        return;
    }
    for (size_t i = 0; i < f->count && err == ERR_OK; i++) {
        struct registers_sum sum;

        err =
            registers_sum(&response->results[i + READS], &core_keys(core)->public, &sum);
        if (err == ERR_OK && read_shows_rollback(&f->list[i], &sum)) {
            core_hear(core, HEARD_OLDER);
            return;
        }
        if (err == ERR_OK)
            core_take_keys(core, &f->list[i], &sum);
    }
    if (err == ERR_OK)
        err = core_find_repeats(core, response->results + READS + f->count);
    if (err != ERR_OK)
        core_hear(core, HEARD_STRANGE);
}

/* Returns true if a successful CLAIM shows that etcd lacks an assignment that this node
 * held when it sent the request. The CLAIM has just overwritten this node's register, so
 * that is judged by its previous revision. */
static bool claim_shows_rollback(const struct asked *entry,
                                 const struct registers_sum *sum)
{
    return sum->newest_other < entry->noted && entry->changed < entry->noted &&
           !MUTANT(trust_store);
}

/* Handles a successful CLAIM. Each counter has a result for its optional start put, its
 * register put, and the read of its keys. All counters are checked before any is
 * numbered, so that a rolled-back etcd gives out no number. */
static void handle_claimed(struct core *core, const struct kv_answer *response)
{
    struct final *f = core_final(core);
    struct registers_sum sums[FINAL_COUNTERS];
    size_t at = 1; /* Skip the result of the heartbeat put. */

    assert(f->shared.lease_left >= f->shared.told_count);
    for (size_t i = 0; i < f->count; i++) {
        at += f->list[i].starts ? 2 : 1;
        if (at >= response->result_count ||
            registers_sum(&response->results[at++], &core_keys(core)->public, &sums[i]) !=
                ERR_OK) {
            core_hear(core, HEARD_STRANGE);
            return;
        }
        if (claim_shows_rollback(&f->list[i], &sums[i])) {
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

/* Invalidates the cached keys of the request's counters. It is unknown whether their
 * claims were applied, and the next READ will show. */
static void invalidate_entries(const struct final *f)
{
    for (size_t i = 0; i < f->count; i++)
        f->list[i].claim->known = false;
}

static void handle_failure(struct core *core)
{
    struct final *f = core_final(core);
    uint64_t backoff_ms = FINAL_RETRY_MS;

    for (unsigned i = 0; i < f->failures && backoff_ms < FINAL_RETRY_MAX_MS; i++)
        backoff_ms *= 2;
    if (f->failures++ == 0)
        f->failing_ms = f->asked_ms;
    if (core_now(core) - f->failing_ms >= most(f->wait_ms, FINAL_AWAY_MS))
        core_hear(core, HEARD_NOTHING);
    f->not_before_ms =
        core_now(core) +
        (backoff_ms < FINAL_RETRY_MAX_MS ? backoff_ms : FINAL_RETRY_MAX_MS);
    invalidate_entries(f);
}

/* Handles KV_COMPACTED for a request that read counters. Only reads at an old revision
 * can fail that way, so give up on those. */
static void handle_compacted(struct core *core)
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

/* Returns true if etcd's revision is lower than it was known to be when the request was
 * sent, or has not advanced although the request `wrote`. Also updates max_revision. */
static bool revision_went_back(struct final *f, const struct kv_answer *response,
                               bool wrote)
{
    bool back = response->revision < f->seen_before + wrote;

    if (response->revision > f->seen)
        f->seen = response->revision;
    return back && !MUTANT(trust_store);
}

/* Classifies a revision that went backwards. If the response shows that the epoch key is
 * missing, etcd has lost everything; otherwise it runs on an old copy. */
static enum giver_event classify_rollback(enum asking kind,
                                          const struct kv_answer *response)
{
    bool has_reads = kind == ASKED_READ || (kind == ASKED_CLAIM && !response->held);

    return has_reads && response->result_count > 0 && response->results[0].count == 0
               ? HEARD_LOST
               : HEARD_OLDER;
}

/* Handles the outcome of a MEMBERS request. */
static void handle_members(struct core *core, const struct kv_answer *response)
{
    struct final *f = core_final(core);
    const struct kv_members before = f->store;

    f->store_ms = core_now(core);
    if (response->outcome == KV_ANSWERED) {
        kv_members_take(&f->store, response);
        f->store_term = response->term;
        f->store_refusals = 0;
        if (!kv_members_equal(&before, &f->store))
            f->here_known = f->store_noted = false;
        return;
    }
    f->store_refusals =
        response->outcome == KV_REFUSED && response->by_store ? f->store_refusals + 1 : 0;
    if (f->store.count > 0 || f->store_refusals == 0)
        f->store_term = 0;
    if (f->store_term == 0)
        handle_failure(core);
}

/* Returns false if the Raft term has changed since etcd listed its members. etcd may have
 * been bootstrapped again in between, so the response must be discarded.
 * If etcd twice refuses to list its members but responds to the READ after each refusal
 * (four steps of members_refusals), the list is unavailable to this user, and etcd is
 * trusted without it. */
static bool check_term(struct core *core, const struct kv_answer *response)
{
    struct final *f = core_final(core);

    if (f->store_term == response->term)
        return true;
    if (f->store_term == 0 && ++f->store_refusals == 4) {
        f->store.count = 0;
        f->store_term = response->term;
        return true;
    }
    f->store_term = 0;
    f->here_known = false;
    invalidate_entries(f);
    return false;
}

static void handle_success(struct core *core, enum asking kind,
                           const struct kv_answer *response)
{
    struct final *f = core_final(core);

    assert(kind != ASKED_NOTHING && kind != ASKED_MEMBERS);
    f->failures = 0;
    /* Rule out a replaced or rolled-back etcd before using anything in the response. */
    if (!check_term(core, response))
        return;
    if (revision_went_back(
            f, response, response->held && (kind == ASKED_CLAIM || kind == ASKED_OPEN))) {
        core_hear(core, classify_rollback(kind, response));
    } else if (kind == ASKED_CLAIM && response->held) {
        handle_claimed(core, response);
    } else if (kind == ASKED_LEASE) {
        core_take_lease(core, response->lease);
    } else if (kind == ASKED_REPEATS) {
        if (core_number_repeats(core, response) != ERR_OK)
            core_hear(core, HEARD_STRANGE);
    } else if (kind == ASKED_FORGET) {
        if (core_take_forgotten(core, response) != ERR_OK)
            core_hear(core, HEARD_STRANGE);
    } else if (kind == ASKED_OPEN) {
        f->looked = false; /* The next READ shows whether the epoch is open. */
    } else if (kind == ASKED_NOTE) {
        return; /* The next READ shows what the members key holds. */
    } else {
        handle_reads(core, response);
    }
}

void core_etcd_response(struct core *core, const struct kv_answer *response)
{
    struct final *f = core_final(core);
    enum asking kind = f->asked;

    assert(!core_gathered(core));
    f->asked = ASKED_NOTHING;
    /* The request was sent by the core that this one replaced. */
    if (kind == ASKED_NOTHING)
        return;
    if (kind == ASKED_MEMBERS) {
        handle_members(core, response);
        return;
    }
    /* The response concerns claims and keys of an epoch that has ended. */
    if (f->asked_epoch != f->epoch)
        return;
    if (response->outcome == KV_ANSWERED) {
        handle_success(core, kind, response);
        return;
    }
    if (response->outcome == KV_COMPACTED && kind == ASKED_REPEATS) {
        core_lose_repeats(core);
        return;
    }
    if (response->outcome == KV_COMPACTED)
        handle_compacted(core);
    if (response->outcome == KV_LEASE_GONE)
        f->shared.lease = 0;
    handle_failure(core);
}
