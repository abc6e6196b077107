#include "replica/shm/gauges.h"

#include <fnmatch.h>
#include <jansson.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/free_space.h"
#include "common/base/log.h"
#include "common/ipc/shmem.h"
#include "replica/engine/core/final_numbers.h"
#include "replica/engine/core/peer_rules.h"
#include "replica/engine/dir/history_cut.h"
#include "replica/phones/locks.h"

struct gauges {
    SHMEM_BUFFER(sizeof(struct gauges_view)) view;
    struct gauges_times times;
};

struct gauges *gauges_map(void)
{
    return shmem_map(sizeof(struct gauges));
}

struct gauges_times *gauges_times(struct gauges *gauges)
{
    return &gauges->times;
}

static struct gauges_etcd etcd_of(const struct final_numbers *final_numbers,
                                  const struct core_stats *f)
{
    struct final_numbers_status etcd = {.uses_etcd = false};
    const struct etcd_health *health = &etcd.health;

    if (final_numbers != NULL && giver_row(f->giver)->uses_etcd)
        etcd = final_numbers_status(final_numbers);
    if (!etcd.uses_etcd)
        return (struct gauges_etcd){.used = false};
    return (struct gauges_etcd){.used = true,
                                .reached = health->reached,
                                .troubled = health->error != ETCD_ERR_NONE,
                                .advised = health->error == ETCD_ERR_NONE &&
                                           health->message[0] != '\0',
                                .open = f->giver == GIVER_ETCD,
                                .doubted = giver_row(f->giver)->needs_new_epoch,
                                .epoch = f->epoch,
                                .failed = etcd.failed,
                                .waiting = f->unnumbered};
}

static void view_of(struct node *node, const struct network *network,
                    const struct final_numbers *final_numbers, struct gauges_view *v)
{
    struct node_figures f;
    struct network_peer peer;
    const struct free_space space = free_space_here();

    node_figures(node, &f);
    *v = (struct gauges_view){.joining = !core_is_open(node_core(node)),
                              .behind = core_is_behind(node_core(node)),
                              .provisional = core_number_status(node_core(node)) ==
                                             STATUS_PROVISIONAL,
                              .full = f.full,
                              .counters = f.core.items,
                              .streams = f.core.streams,
                              .forks = f.core.forks,
                              .blocks = f.core.blocks,
                              .counts = f.core.ops,
                              .commits = f.commits,
                              .copies = f.core.copies,
                              .nodes = f.core.nodes,
                              .waiting = f.core.waiting,
                              .late = f.core.late,
                              .log_first = f.first,
                              .log_end = f.end.lsn,
                              .checkpoint = f.checkpoint,
                              .checkpoint_ms = f.checkpoint_wall_ms};
    v->disk = space.size;
    v->disk_free = space.free;
    v->backup = last_backup_read();
    v->history = node_history(node);
    v->history_cut = history_is_cut_short(&v->history.keep, clock_wall_ms());
    for (enum capacity_kind kind = 0; kind < CAPACITY_KINDS; kind++)
        v->capacity[kind] = capacity_of(node_core(node), kind);
    v->retained = capacity_retained(node_core(node));
    v->locked_phones = locks_count();
    v->etcd = etcd_of(final_numbers, &f.core);
    if (network == NULL)
        return;
    network_figures(network, &v->network);
    v->peers = network_count(network);
    for (size_t i = 0; i < v->peers; i++) {
        network_peer(network, i, &peer);
        v->peer[i] = peer.figures;
    }
}

void gauges_publish(struct gauges *gauges, struct node *node,
                    const struct network *network,
                    const struct final_numbers *final_numbers,
                    const struct backfill_status *backfill)
{
    struct gauges_view view, previous;

    view_of(node, network, final_numbers, &view);
    if (backfill != NULL)
        view.backfill = *backfill;
    view.disk_usage = disk_usage_read(&view.history, view.backfill.bytes);
    if (SHMEM_READ(gauges->view, &previous, sizeof previous))
        view.totals = previous.totals;
    SHMEM_PUBLISH(gauges->view, &view, sizeof view);
}

static void totals_of(struct node *node, const struct conf_web *metrics,
                      struct gauges_totals *totals)
{
    const struct control_view from = {.core = node_core(node), .node = node};
    json_t *list = shm_status_counters(&from, metrics, &totals->left_out), *counter;
    size_t i;

    totals->count = json_array_size(list);
    json_array_foreach(list, i, counter)
    {
        const char *name = json_string_value(json_object_get(counter, "name"));

        memccpy(totals->counter[i].name, name, '\0', sizeof totals->counter[i].name);
        totals->counter[i].total = json_integer_value(json_object_get(counter, "total"));
    }
    json_decref(list);
}

static bool is_listed(const struct conf_web *metrics, const char *name)
{
    for (size_t i = 0; i < metrics->count; i++)
        if (fnmatch(metrics->counters[i].pattern, name, 0) == 0)
            return true;
    return false;
}

static void add_quota(const struct core *core, const char *name,
                      struct gauges_totals *totals)
{
    struct quota_usage usage[GAUGES_QUOTA_PERIODS_MAX];
    const size_t count = core_quota_usage(core, name, (uint8_t)strlen(name), usage,
                                          GAUGES_QUOTA_PERIODS_MAX);

    for (size_t i = 0; i < count && totals->quotas < GAUGES_QUOTAS_MAX; i++) {
        struct gauges_quota *shown = &totals->quota[totals->quotas++];

        memccpy(shown->name, name, '\0', sizeof shown->name);
        shown->usage = usage[i];
    }
}

static void limits_of(const struct core *core, const struct conf_web *metrics,
                      struct gauges_totals *totals)
{
    /* Far more names than are exported, so that unlisted ones displace no listed one. */
    enum { CANDIDATES_MAX = 20000 };
    static struct core_limit limits[CANDIDATES_MAX];
    const size_t count =
        core_limits(core, limits, metrics->count > 0 ? CANDIDATES_MAX : 0);

    totals->limits = totals->quotas = 0;
    for (const struct core_limit *limit = limits;
         limit < limits + count && totals->limits < CONTROL_LIMITS_MAX; limit++) {
        struct gauges_limit *shown = &totals->limit[totals->limits];

        if (!is_listed(metrics, limit->name))
            continue;
        memccpy(shown->name, limit->name, '\0', sizeof shown->name);
        shown->figures = *limit;
        shown->figures.name = NULL;
        totals->limits++;
        if (limit->is_quota)
            add_quota(core, limit->name, totals);
    }
}

bool gauges_publish_totals(struct gauges *gauges, struct node *node,
                           const struct conf_web *metrics)
{
    struct gauges_view view = {0};
    const bool told =
        SHMEM_READ(gauges->view, &view, sizeof view) && view.totals.left_out;

    totals_of(node, metrics, &view.totals);
    limits_of(node_core(node), metrics, &view.totals);
    if (view.totals.left_out && !told)
        log_warn(
            "/metrics shows only the first %d counters matching counters= in [metrics] "
            "of tally.conf: list fewer to see the others",
            SHM_STATUS_COUNTERS_MAX);
    SHMEM_PUBLISH(gauges->view, &view, sizeof view);
    return view.totals.left_out;
}

bool gauges_look(const struct gauges *gauges, struct gauges_view *view,
                 struct gauges_times *times)
{
    if (!SHMEM_READ(gauges->view, view, sizeof *view))
        return false;
    times_merge(&times->commits, &gauges->times.commits);
    times_merge(&times->etcd, &gauges->times.etcd);
    return true;
}

void gauges_clear(struct gauges *gauges)
{
    /* The times stay: they are counted over all state processes. */
    SHMEM_PUBLISH(gauges->view, NULL, 0);
}
