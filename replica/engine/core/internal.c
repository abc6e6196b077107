#include "replica/engine/core/internal.h"

#include <assert.h>
#include <string.h>

#include "replica/engine/core/parts.h"

/* A node that has never had a peer orders all counts itself, so its numbers are FINAL.
 * The log records whether the node had peers, so the status stays PROVISIONAL even after
 * they are removed from the configuration. */
enum status core_status(const struct core *core)
{
    return core->trusted_count == 0 && !core->streams.provisional ? STATUS_FINAL
                                                                  : STATUS_PROVISIONAL;
}

bool core_has_joined(const struct core *core)
{
    return core->open;
}

const struct crypto *core_crypto(const struct core *core)
{
    return core->config.crypto;
}

const struct key_pair *core_keys(const struct core *core)
{
    return &core->config.key;
}

const struct id *core_current_stream(const struct core *core)
{
    return &core->config.stream;
}

void core_set_calls_stream(struct core *core, const struct id *stream)
{
    core->config.calls_stream = *stream;
}

/* After core_new_stream(), this run's own slots are in an earlier stream too. */
bool core_earlier_calls_ended(const struct core *core)
{
    return id_equal(&core->config.calls_stream, &core->config.stream);
}

uint64_t core_now(const struct core *core)
{
    return core->now_ms;
}

uint64_t core_wall(const struct core *core)
{
    return core->wall_ms;
}

void core_set_wall(struct core *core, uint64_t wall_ms)
{
    core->wall_ms = wall_ms;
}

void core_set_confirmed_time(struct core *core, uint64_t confirmed_ms)
{
    core->confirmed_ms = confirmed_ms;
}

uint64_t core_confirmed_wall(const struct core *core)
{
    return core->wall_ms < core->confirmed_ms ? core->wall_ms : core->confirmed_ms;
}

size_t core_names_max(const struct core *core)
{
    return core->config.items_max;
}

size_t core_retained_min(const struct core *core)
{
    return core->config.retained_min > 0 ? core->config.retained_min : CORE_RETAINED_MIN;
}

uint64_t core_receipts_ms(const struct core *core)
{
    const uint64_t ms = core->config.receipts_ms;

    return ms > 0 && ms < CORE_RECEIPTS_MS ? ms : CORE_RECEIPTS_MS;
}

size_t core_requests_max(const struct core *core)
{
    return core->config.requests;
}

uint64_t core_quota_ids_ms(const struct core *core)
{
    return core->config.quota_ids_ms > 0 ? core->config.quota_ids_ms : CORE_QUOTA_IDS_MS;
}

const struct public_key *core_trusted(const struct core *core)
{
    return core->trusted;
}

size_t core_trusted_count(const struct core *core)
{
    return core->trusted_count;
}

struct counters *core_counters(const struct core *core)
{
    return core->state[COMPONENT_COUNTER];
}

void *core_component_state(const struct core *core, uint8_t component)
{
    assert(component > 0 && component < COMPONENT_END);
    return core->state[component];
}

struct requests *core_requests(const struct core *core)
{
    return core->requests;
}

struct requests *core_shared_requests(const struct core *core)
{
    return core->known;
}

const struct wait *core_pending_response(const struct core *core, size_t i)
{
    if (i < core->numbered.count)
        return waits_first(&core->numbered) + i;
    i -= core->numbered.count;
    return i < core->fresh.count ? waits_first(&core->fresh) + i : NULL;
}

struct final *core_final(const struct core *core)
{
    return core->final;
}

struct own_position core_last_position(const struct core *core)
{
    const struct stream *own = streams_last_own(&core->streams);

    return own == NULL ? (struct own_position){0}
                       : (struct own_position){own->own, own->end.position.number};
}

bool core_has_position(const struct core *core, struct own_position position)
{
    const struct streams *s = &core->streams;

    if (position.stream == 0)
        return position.number == 0;
    return position.stream <= s->own_count &&
           position.number <= s->own[position.stream - 1]->end.position.number;
}

struct item *core_translate_item(const struct core *core, const struct item *item)
{
    return (struct item *)(uintptr_t)counters_find(core_counters(core), item->key,
                                                   item->key_len);
}

struct own_position core_translate_position(const struct core *core,
                                            const struct core *old,
                                            struct own_position position)
{
    const struct id *id;

    assert(position.stream <= old->streams.own_count);
    if (position.stream == 0)
        return position;
    id = &old->streams.own[position.stream - 1]->end.position.stream;
    position.stream = streams_find(&core->streams, id)->own;
    return position;
}

const struct streams *core_streams(const struct core *core)
{
    return &core->streams;
}

uint64_t core_last_held(const struct core *core, const struct id *stream)
{
    const struct stream *held = streams_find(&core->streams, stream);

    return held != NULL ? held->end.position.number : 0;
}

bool core_own_key(const struct core *core, const struct public_key *key)
{
    return memcmp(key->byte, core->config.key.public.byte, sizeof key->byte) == 0;
}

bool core_may_be_from_clone(const struct core *core, const struct stream *stream)
{
    const struct stream *before =
        streams_find(&core->streams, &stream->before.position.stream);

    if (before == NULL || id_equal(&stream->end.position.stream, &core->config.stream))
        return false;
    return before->contested ||
           before->end.position.number != stream->before.position.number;
}

bool core_stream_lost(const struct core *core)
{
    return core->stream_lost;
}

bool core_gathered(const struct core *core)
{
    return core->gathered_count > 0;
}

const struct id *core_gathered_op(const struct core *core, size_t i, uint8_t *kind)
{
    if (i >= core->gathered_count)
        return NULL;
    *kind = core->gathered[i].kind;
    return &core->gathered[i].id;
}

bool core_gathers(const struct core *core, const struct id *id)
{
    for (uint32_t i = core->written_ids[written_id_bucket(id)]; i != 0;
         i = core->gathered[i - 1].same_bucket)
        if (id_equal(&core->gathered[i - 1].id, id))
            return true;
    return false;
}

struct position core_pending_position(const struct core *core)
{
    return (struct position){core->config.stream, core->sealed_end.position.number + 1};
}

struct ordered_map *core_staged(const struct core *core, uint8_t component)
{
    assert(component > 0 && component < COMPONENT_END);
    return core->staged[component];
}

void core_fail_staging(struct core *core)
{
    core->staging_failed = true;
}

size_t core_gathered_ids(const struct core *core)
{
    return core->gathered_shared;
}

bool core_may_hold(const struct core *core)
{
    return !core->held.expired;
}

bool core_is_held(const struct core *core, const struct id *id)
{
    const struct waits *held = &core->held.waits;

    for (size_t i = held->count; i > 0; i--)
        if (id_equal(&held->list[held->first + i - 1].asked, id))
            return true;
    return false;
}

void core_recheck_held(struct core *core)
{
    core->held.recheck = true;
}

bool core_has_ready_requests(const struct core *core)
{
    return core->held.recheck && core->held.waits.count > 0;
}
