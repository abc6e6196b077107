#include "replica/core/capacity.h"

#include <string.h>

#include "common/base/minmax.h"
#include "replica/core/entries/key_counts_by_name.h"
#include "replica/core/entries/replicated_entries.h"
#include "replica/core/internal.h"
#include "replica/core/quotas/quotas.h"

static const struct ordered_map *notes(const struct core *core)
{
    return core_component_state(core, COMPONENT_NOTES);
}

const char *core_find_full_name(const struct core *core, uint8_t component, size_t *count)
{
    const bool is_notes = component == COMPONENT_NOTES;
    const size_t keys =
        is_notes ? ordered_map_occupied(notes(core)) : quotas_key_count(core);
    const char *name;

    *count = 0;
    /* No name can have reached its limit on keys, so skip the scan of all names. */
    if (!entries_is_full(core, keys, keys))
        return NULL;
    name = is_notes ? key_counts_largest(ordered_map_key_counts(notes(core)), count)
                    : quotas_largest_name(core, count);
    return entries_is_full(core, keys, *count) ? name : NULL;
}

struct capacity capacity_of(const struct core *core, enum capacity_kind kind)
{
    const bool is_notes = kind == CAPACITY_NOTES;
    struct capacity capacity = {.keys = is_notes ? ordered_map_occupied(notes(core))
                                                 : quotas_key_count(core),
                                .max = 2 * (uint64_t)core_names_max(core)};
    size_t name_keys;
    const char *name = core_find_full_name(
        core, is_notes ? COMPONENT_NOTES : COMPONENT_LIMITS, &name_keys);

    if (name != NULL && capacity.keys < capacity.max)
        memccpy(capacity.full_name, name, '\0', NAME_MAX_BYTES);
    /* Notes without of= share one allowance. */
    capacity.full =
        name != NULL ||
        (is_notes && entries_is_full(core, capacity.keys,
                                     ordered_map_key_counts(notes(core))->plain_keys));
    return capacity;
}

const char *capacity_kind_name(enum capacity_kind kind)
{
    return kind == CAPACITY_NOTES ? "notes" : "quotas";
}

struct retained_keys capacity_retained(const struct core *core)
{
    return (struct retained_keys){
        .keys = ordered_map_count(notes(core)) - ordered_map_occupied(notes(core)),
        .max = max_u64(2 * (uint64_t)core_names_max(core), core_retained_min(core))};
}
