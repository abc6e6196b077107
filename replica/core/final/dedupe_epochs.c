/* replica/core/final/dedupe_epochs.c: Detects duplicates of requests that were counted in
 * an earlier epoch. etcd may have lost their ids, so the log has to be consulted. */
#include "replica/core/final/internal.h"

#include <assert.h>
#include <string.h>

#include "replica/block/mutant.h"

/* Returns true if this node holds any stream written with this key. */
static bool has_streams(const struct core *core, const struct public_key *key)
{
    for (const struct stream *s = core_streams(core)->newest; s != NULL; s = s->older)
        if (memcmp(s->key.byte, key->byte, sizeof key->byte) == 0)
            return true;
    return false;
}

bool core_may_tell_ids(struct core *core)
{
    struct shared *d = &core_final(core)->shared;
    bool caught_up = true;

    if (d->told_count == 0 || d->knows_older)
        return true;
    for (size_t i = 0; i < core_final(core)->members && caught_up; i++)
        caught_up =
            core_holds_all_of(core, i) || !has_streams(core, &core_trusted(core)[i]);
    d->knows_older = caught_up;
    return caught_up;
}

/* Returns another node's count of the same request from an earlier epoch, or NULL if
 * there is none. etcd may have no record of it, and its block arrived only after the
 * request had been counted here. */
static const struct request *find_earlier_count(const struct core *core,
                                                const struct shared_id *selected)
{
    const struct request *first = shared_requests_first(core_shared_requests(core),
                                                        &selected->id),
                         *own = requests_find(core_requests(core), &selected->id);

    return first != NULL && own != NULL &&
                   first->place.stream != core_origin_of(core, own) &&
                   !first->elsewhere && first->place.number < core_final(core)->epoch &&
                   !MUTANT(forget_known)
               ? first
               : NULL;
}

bool core_find_known(struct core *core)
{
    struct shared *d = &core_final(core)->shared;

    assert(d->repeat_count == 0); /* Earlier duplicates are taken back first. */
    d->repeat_count = 0;
    for (size_t i = 0; i < d->told_count; i++) {
        const struct request *first = find_earlier_count(core, &d->told[i]);
        struct shared_id *duplicate = &d->repeats[d->repeat_count];

        if (first == NULL || (i > 0 && id_equal(&d->told[i].id, &d->told[i - 1].id)))
            continue;
        *duplicate = d->told[i];
        duplicate->where = (struct reg_id){.behind = 0};
        duplicate->known = true;
        duplicate->first =
            (struct first_number){first->state == NUMBER_FINAL, first->number};
        core_set_name(&duplicate->where, duplicate->item);
        d->repeat_count++;
    }
    return d->repeat_count > 0;
}
