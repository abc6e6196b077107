/* replica/engine/core/core.c: Creation and destruction of a core, its cluster id, counter reads
 * and statistics. */
#include "replica/engine/core/core.h"

#include <assert.h>
#include <stdlib.h>

#include "replica/engine/core/parts.h"

struct core *core_new(const struct core_config *config)
{
    struct core *core = calloc(1, sizeof *core);
    bool allocated;

    if (core == NULL)
        return NULL;
    core->config = *config;
    core->copies = core->nodes = 1;
    core->group_mark = 1;
    core->numbered_due_ms = UINT64_MAX;
    core->confirmed_ms = UINT64_MAX;
    core->final = final_new();
    core->requests = requests_new(config->requests);
    core->known = requests_new(config->requests);
    allocated = core->final != NULL && core->requests != NULL && core->known != NULL;
    for (size_t i = 1; i < COMPONENT_END; i++) {
        core->state[i] =
            components[i]->store->create(config->items_max, config->crypto->hash);
        core->staged[i] = entries_store.create(0, NULL);
        allocated = allocated && core->state[i] != NULL && core->staged[i] != NULL;
    }
    core->sealed_end.position.stream = config->stream;
    if (!allocated) {
        core_free(core);
        return NULL;
    }
    return core;
}

void core_set_receipts_ms(struct core *core, uint64_t receipts_ms)
{
    core->config.receipts_ms = receipts_ms;
}

void core_set_items_max(struct core *core, size_t items_max)
{
    core->config.items_max = items_max;
    counters_set_max(core_counters(core), items_max);
}

void core_free(struct core *core)
{
    final_free(core->final);
    for (size_t i = 1; i < COMPONENT_END; i++) {
        if (core->state[i] != NULL)
            components[i]->store->destroy(core->state[i]);
        if (core->staged[i] != NULL)
            entries_store.destroy(core->staged[i]);
    }
    requests_free(core->requests);
    requests_free(core->known);
    streams_clear(&core->streams);
    free(core->unwritten_blocks);
    free(core->trusted);
    free(core->moving.requests);
    free(core->moving.known);
    waits_clear(&core->unwritten_waits);
    waits_clear(&core->fresh);
    waits_clear(&core->again);
    waits_clear(&core->settling);
    waits_clear(&core->held.waits);
    waits_clear(&core->held.denied);
    waits_clear(&core->numbered);
    waits_clear(&core->lost_races);
    free(core);
}

bool core_clear(struct core *core, size_t items)
{
    bool cleared = true;

    final_clear(core->final);
    for (size_t i = 1; i < COMPONENT_END && cleared; i++)
        cleared = components[i]->store->clear(core->state[i], items);
    return cleared;
}

void core_defer_sorting(struct core *core)
{
    counters_defer_sorting(core_counters(core));
}

void core_finish_sorting(struct core *core)
{
    counters_finish_sorting(core_counters(core));
}

/* ---- requests ---- */

void core_open(struct core *core)
{
    core->open = true;
}

bool core_is_open(const struct core *core)
{
    return core->open || core->trusted_count == 0;
}

void core_set_behind(struct core *core, bool behind)
{
    core->behind = behind;
}

bool core_is_behind(const struct core *core)
{
    return !core_is_open(core) || core->behind;
}

bool core_was_joining(const struct core *core)
{
    return core->joins;
}

void core_propose_cluster_id(struct core *core, const struct id *cluster)
{
    if (!core->clustered)
        core->config.cluster = *cluster;
}

void core_bootstrap_cluster(struct core *core)
{
    core->founds = true;
}

void core_join(struct core *core, const struct id *cluster)
{
    if (id_is_zero(cluster))
        return;
    core_propose_cluster_id(core, cluster);
    core->clustered = true;
}

struct id core_cluster(const struct core *core)
{
    return core->clustered ? core->config.cluster : (struct id){{0}};
}

bool core_is_foreign(const struct core *core, const struct id *cluster)
{
    return core->clustered && !id_is_zero(cluster) &&
           !id_equal(cluster, &core->config.cluster);
}

void core_get(const struct core *core, const struct msg_request *request,
              struct msg_response *response)
{
    const struct item *item;

    *response = (struct msg_response){.id = request->id, .status = STATUS_ERROR};
    if (!name_valid(request->name, request->name_len))
        return;
    response->status = STATUS_UNAVAILABLE;
    if (!core_is_open(core))
        return;
    item = counters_find(core_counters(core), request->name, request->name_len);
    response->total = item != NULL ? item->total : 0;
    response->status = core_status(core);
}

bool core_unwritten_reserve(struct core *core, size_t bytes)
{
    size_t need = core->unwritten_len + bytes;
    uint8_t *blocks;

    assert(core->unwritten_len <= core->unwritten_size);
    if (need <= core->unwritten_size)
        return true;
    blocks = realloc(core->unwritten_blocks, need);
    if (blocks == NULL)
        return false;
    core->unwritten_blocks = blocks;
    core->unwritten_size = need;
    return true;
}

/* ---- queries ---- */

void core_stats(const struct core *core, struct core_stats *stats)
{
    const struct stream *own = streams_last_own(&core->streams);

    *stats = (struct core_stats){.cluster = core_cluster(core),
                                 .stream = core->config.stream,
                                 .streams = core->streams.count,
                                 .blocks = core->blocks,
                                 .ops = core->ops,
                                 .requests = requests_count(core->requests),
                                 .copies = core->copies,
                                 .nodes = core->nodes,
                                 .waiting = core->fresh.count + core->again.count,
                                 .late = core->late,
                                 .giver = core_giver(core),
                                 .epoch = core_epoch(core),
                                 .unnumbered = final_unnumbered_count(core->final),
                                 .overdue = final_is_overdue(core->final, core->now_ms),
                                 .etcd_fails = final_etcd_failing(core->final)};
    if (own != NULL)
        stats->end = own->end;
    for (const struct stream *s = core->streams.open; s != NULL; s = s->open_after) {
        stats->forks += s->frozen;
        stats->doubted += s->doubted;
    }
    stats->items = counters_count(core_counters(core));
}

struct item *core_seek_counter(struct core *core, const char *name, size_t len, bool past)
{
    return counters_seek(core_counters(core), name, len, past);
}
