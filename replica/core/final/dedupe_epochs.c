#include "replica/core/final/internal.h"

#include <string.h>

#include "replica/block/mutant.h"

/* True if a node with this key has written anything. */
static bool has_streams(const struct core *core, const struct public_key *key)
{
    for (const struct stream *s = core_streams(core)->newest; s != NULL; s = s->older)
        if (memcmp(s->key.byte, key->byte, sizeof key->byte) == 0)
            return true;
    return false;
}

bool core_may_tell_ids(struct core *core)
{
    struct shared *s = &core_final(core)->shared;
    bool knows = true;

    if (s->told_count == 0 || s->knows_older)
        return true;
    for (size_t i = 0; i < core_final(core)->members && knows; i++)
        knows = core_holds_all_of(core, i) || !has_streams(core, &core_trusted(core)[i]);
    s->knows_older = knows;
    return knows;
}

/* The count of another node in an earlier epoch, of which etcd may know nothing; NULL: there is none. Its block came after the request
 * was counted here. */
static const struct request *known_before(const struct core *core,
                                          const struct shared_id *told)
{
    const struct request *first =
                             shared_requests_first(core_shared_requests(core), &told->id),
                         *own = requests_find(core_requests(core), &told->id);

    return first != NULL && own != NULL &&
                   first->place.stream != core_origin_of(core, own) &&
                   !first->elsewhere && first->place.number < core_final(core)->epoch &&
                   !MUTANT(forget_known)
               ? first
               : NULL;
}

bool core_find_known(struct core *core)
{
    struct shared *s = &core_final(core)->shared;

    s->repeat_count = 0;
    for (size_t i = 0; i < s->told_count; i++) {
        const struct request *first = known_before(core, &s->told[i]);
        struct shared_id *repeat = &s->repeats[s->repeat_count];

        if (first == NULL || (i > 0 && id_equal(&s->told[i].id, &s->told[i - 1].id)))
            continue;
        *repeat = s->told[i];
        repeat->where = (struct reg_id){.behind = 0};
        repeat->known = true;
        repeat->first = (struct first){first->state == NUMBER_FINAL, first->number};
        core_set_name(&repeat->where, repeat->item);
        s->repeat_count++;
    }
    return s->repeat_count > 0;
}
