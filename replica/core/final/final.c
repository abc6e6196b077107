/* replica/core/final/final.c: Lifetime, settings and accessors of the FINAL numbering
 * state. */
#include "replica/core/final/internal.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replica/block/mutant.h"

enum { VERSIONS_SETTLE_MS = 60 * 1000 };

struct final *final_new(void)
{
    struct final *f = calloc(1, sizeof *f);

    if (f != NULL)
        f->giver = GIVER_BEGINS;
    return f;
}

void final_free(struct final *f)
{
    if (f != NULL)
        claims_clear(&f->claims);
    free(f);
}

void final_clear(struct final *f)
{
    claims_clear(&f->claims);
}

size_t final_unnumbered(const struct final *f)
{
    return claims_count(&f->claims);
}

bool final_fails(const struct final *f)
{
    return f->failures > 0;
}

/* ---- source of numbers ---- */

/* Returns true unless a member may be too old to read blocks that name an epoch. This
 * matters only before the first epoch: later, all members have already read such
 * blocks. */
static bool members_support_epochs(const struct final *f)
{
    return f->reads >= BLOCK_FORMAT_EPOCH || f->epoch > 0 || f->members == 0;
}

enum giver core_giver(const struct core *core)
{
    if (core_status(core) == STATUS_FINAL)
        return GIVER_SELF;
    if (core_final(core)->prefix[0] == '\0')
        return GIVER_EACH;
    return members_support_epochs(core_final(core)) ? core_final(core)->giver
                                                    : GIVER_UPGRADE;
}

enum status core_etcd_status_response(const struct core *core)
{
    return giver_row(core_giver(core))->told;
}

/* ---- settings and member versions ---- */

void core_set_store(struct core *core, const char *prefix)
{
    struct final *f = core_final(core);

    if (prefix == NULL)
        prefix = "";
    assert(strlen(prefix) <= REGISTER_PREFIX_MAX);
    if (strcmp(f->prefix, prefix) == 0)
        return;
    memcpy(f->prefix, prefix, strlen(prefix) + 1);
    f->looked = false;
    /* Wake callers who wait for an etcd that may no longer be used. */
    f->changed = true;
    if (final_is_open(f))
        core_hear(core, HEARD_LATER);
}

/* Stores what is known about member versions, and the time of the last change for
 * core_versions_may_disagree(). */
static void set_member_versions(struct core *core, uint8_t format, bool older)
{
    struct final *f = core_final(core);

    if (f->members_ms == 0 || f->reads != format || f->older != older)
        f->members_ms = core_now(core);
    f->reads = format;
    f->older = older;
}

void core_set_members(struct core *core, size_t members, uint8_t reads)
{
    core_final(core)->members = members;
    set_member_versions(core, reads, core_final(core)->older);
    if (reads >= READS_SPELLINGS)
        core_save_shared_requests(core);
}

bool core_knows_members(const struct core *core)
{
    return core_trusted_count(core) == 0 || core_final(core)->reads > 0;
}

void core_set_any_older(struct core *core, bool any)
{
    set_member_versions(core, core_final(core)->reads, any);
}

void core_set_member(struct core *core, size_t member, enum core_member state)
{
    assert(member < CORE_MEMBERS_MAX);
    core_final(core)->member[member] = state;
}

void core_set_number_wait(struct core *core, uint32_t wait_ms, bool late_fails)
{
    core_final(core)->wait_ms = wait_ms;
    core_final(core)->late_fails = late_fails;
    core_final(core)->changed = true;
}

uint32_t core_number_wait(const struct core *core)
{
    return core_final(core)->wait_ms;
}

bool core_late_fails(const struct core *core)
{
    return core_final(core)->late_fails;
}

size_t core_members(const struct core *core)
{
    return core_final(core)->members;
}

uint8_t core_members_read(const struct core *core)
{
    return core_final(core)->reads;
}

bool core_members_are_silent(const struct core *core)
{
    return core_final(core)->reads == 0 && !core_final(core)->older;
}

/* Members that have not reported since this node started are not assumed to be older.
 * They may stay down for a long time, other nodes may know their version, and two nodes
 * that disagree would count a caller twice. */
bool core_is_any_older(const struct core *core)
{
    const struct final *f = core_final(core);

    if (f->reads == 0 && !MUTANT(expect_older))
        return f->older;
    return core_trusted_count(core) > 0 && f->reads < READS_SPELLINGS;
}

/* Nodes can disagree shortly after this node starts or a member is upgraded, because they
 * do not all learn of it at once. */
bool core_may_disagree(const struct core *core)
{
    return core_trusted_count(core) > 0 && core_final(core)->prefix[0] != '\0' &&
           core_now(core) - core_final(core)->members_ms < VERSIONS_SETTLE_MS;
}

/* ---- shared requests ---- */

void core_note_other(struct core *core, const struct id *id, const struct id *alias)
{
    struct shared *d = &core_final(core)->shared;

    if (!id_equal(alias, id)) /* etcd rejects a transaction that puts one key twice. */
        d->others[d->other_count++ % FINAL_OTHERS] =
            (struct other_id){.id = *id, .other = *alias};
}

const struct id *core_other_id(const struct core *core, const struct id *id)
{
    const struct shared *d = &core_final(core)->shared;

    for (size_t i = least(d->other_count, FINAL_OTHERS); i-- > 0;)
        if (id_equal(&d->others[i].id, id))
            return &d->others[i].other;
    return NULL;
}

size_t core_ids_of(const struct core *core, const struct id *id)
{
    return core_other_id(core, id) != NULL && !MUTANT(crowd_ids) ? 2 : 1;
}

void core_forget_voters(struct core *core)
{
    core_final(core)->forget = (struct forget){.step = FORGET_LOOK};
}

/* ---- waiting callers ---- */

void core_change_numbers(struct core *core)
{
    core_final(core)->changed = true;
}

bool core_numbers_changed(struct core *core)
{
    struct final *f = core_final(core);
    const bool changed = f->changed;

    f->changed = false;
    return changed;
}

void core_forget_claim(struct core *core, struct request *evicted)
{
    if (evicted != NULL)
        claims_forget(&core_final(core)->claims, evicted);
}

void core_remember_claim(struct core *core, struct request *added, uint64_t epoch)
{
    struct final *f = core_final(core);

    /* If there is no memory for the claim, the count keeps its provisional number. */
    if (epoch > 0 && epoch == f->epoch && added->place.stream > 0 &&
        !claims_too_late(added->item, added->place))
        claims_remember(&f->claims, added);
}
