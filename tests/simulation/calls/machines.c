#include <stdlib.h>
#include <string.h>

#include "common/request/call_report.h"
#include "common/request/carry_msg.h"
#include "replica/engine/core/internal.h"
#include "replica/engine/core/peer_rules.h"
#include "replica/engine/core/quota_export.h"
#include "replica/history/carried_event.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/calls/world.h"
#include "tests/simulation/must_alloc.h"
#include "tests/simulation/node/lone_node.h"

enum { FEW_REPORTS = 16, ALL_REPORTS = 1024, WAIT_MS = 250 };
#define ERASE_MS (2 * DAY_MS)

static void require(enum err err, const char *what)
{
    if (err != ERR_OK)
        broken("%s fails: %s", what, err_name(err));
}

static struct machine *peer_of(const struct machine *m)
{
    struct machine *all = m->world->machine;

    return m == &all[FORMER] || all[SECOND].disk == NULL ? NULL
           : m == &all[FIRST]                            ? &all[SECOND]
                                                         : &all[FIRST];
}

/* ---- the log ---- */

static void copy_new_blocks(struct machine *m)
{
    struct node_figures figures;
    struct wal_reader *reader;
    struct wal_frame frame;
    struct position position;

    node_figures(m->node, &figures);
    if (figures.end.lsn == m->lsn)
        return;
    reader = must_alloc(wal_reader_new(node_wal(m->node), m->lsn));
    while (wal_reader_next(reader, &frame) == ERR_OK) {
        if (!block_peek(frame.bytes, frame.len, &position))
            continue;
        m->blocks = must_alloc(reallocarray(m->blocks, m->count + 1, sizeof *m->blocks));
        m->blocks[m->count] = (struct logged_block){
            memcpy(must_alloc(malloc(frame.len)), frame.bytes, frame.len), frame.len};
        bills_add_block(m, &m->blocks[m->count++]);
    }
    m->lsn = wal_reader_lsn(reader);
    wal_reader_free(reader);
}

static void free_blocks(struct logged_block *blocks, size_t count)
{
    for (size_t i = 0; i < count; i++)
        free(blocks[i].bytes);
    free(blocks);
}

static void commit(struct machine *m)
{
    uint64_t next_ms;

    do {
        simdisk_make_ends(m->disk);
        require(node_flush(m->node, m->world->now), "a commit");
        copy_new_blocks(m);
        require(node_maintain(m->node, m->world->now, &next_ms), "maintenance");
        copy_new_blocks(m);
    } while (node_busy(m->node) || node_has_slice(m->node) || node_short(m->node));
}

/* ---- replication ---- */

static void receive(struct machine *m, const struct logged_block *block)
{
    enum core_receive_result result;

    require(node_receive(m->node, block->bytes, block->len, true, &result),
            "replication");
    if (result == CORE_GAP) { /* The segment is full. */
        commit(m);
        require(node_receive(m->node, block->bytes, block->len, true, &result),
                "replication");
    }
    if (result != CORE_ACCEPTED && result != CORE_HELD)
        broken("a node does not take a block: result %u", result);
}

/* Does what the peers' protocol does. Nothing is agreed on unless `in_sync` is set. */
static void set_agreement(struct machine *m, bool in_sync)
{
    struct core *core = node_core(m->node);
    const struct own_position last = core_last_position(core), none = {0};
    const bool is_alone = m->world->is_partitioned;

    core_set_responsive(core, in_sync || is_alone ? last : none, is_alone);
    core_set_agreed(core, in_sync || is_alone ? last : none, in_sync ? last : none,
                    in_sync);
}

static void send_blocks(struct machine *from, struct machine *to)
{
    if (from->sent == from->count)
        return;
    while (from->sent < from->count)
        receive(to, &from->blocks[from->sent++]);
    set_agreement(to, false);
    commit(to);
}

static void replicate(struct world *w)
{
    struct machine *a = &w->machine[FIRST], *b = &w->machine[SECOND];

    while (!w->is_partitioned && (a->sent < a->count || b->sent < b->count)) {
        send_blocks(a, b);
        send_blocks(b, a);
    }
    set_agreement(a, !w->is_partitioned);
    set_agreement(b, !w->is_partitioned);
}

void machines_run(struct world *w, uint64_t ms)
{
    const bool is_pair = peer_of(&w->machine[FIRST]) != NULL;

    w->now.mono_ms += ms;
    w->now.wall_ms += ms;
    for (struct machine *m = w->machine; m < w->machine + MACHINES; m++) {
        if (m->node != NULL && peer_of(m) != NULL && w->is_partitioned)
            set_agreement(m, false);
        if (m->node != NULL)
            commit(m);
    }
    if (is_pair)
        replicate(w);
}

/* ---- requests ---- */

static void on_response(void *machine, uint64_t completion_id,
                        const struct msg_response *response)
{
    struct machine *m = machine;

    if (completion_id != 0)
        m->status = response->status;
    /* A record can expire while its response waits for the next run. */
    else if (!status_has_number(response->status) && response->status != STATUS_UNKNOWN &&
             !core_is_behind(node_core(m->node)))
        broken("a request is %s", status_name(response->status));
}

static void submit(struct machine *m, struct msg_request request, uint64_t completion_id)
{
    if (id_is_zero(&request.id))
        m->config.random(&request.id, sizeof request.id);
    request.heard = node_position(m->node);
    require(node_count(m->node, &request, completion_id, m->world->now), "a request");
}

void machine_submit(struct machine *m, struct msg_request request)
{
    submit(m, request, 0);
}

enum status machine_await(struct machine *m, struct msg_request request)
{
    m->status = 0;
    submit(m, request, 1);
    for (unsigned i = 0; m->status == 0; i++) {
        if (i * WAIT_MS > 2 * CORE_HOLD_MS)
            broken("a write of %.*s gets no response", request.name_len, request.name);
        machines_run(m->world, i < 3 ? 1 : WAIT_MS);
    }
    return m->status;
}

struct phone_store machine_store(const struct machine *m, enum phone phone)
{
    core_set_wall(node_core(m->node), m->world->now.wall_ms);
    return (struct phone_store){.core = node_core(m->node),
                                .phone = phone_text(phone_keys[phone])};
}

/* ---- faults ---- */

static void start(struct machine *m)
{
    const uint8_t level = READS_NEWEST;
    struct core *core;

    m->config.random(&m->config.core.stream, sizeof m->config.core.stream);
    simdisk_open(m->disk);
    require(node_open(&m->config, m->world->now, &m->node), "a start");
    node_keep(m->node, 0);
    core = node_core(m->node);
    if (peer_of(m) != NULL) {
        require(core_trust(core, &peer_of(m)->config.core.key.public, 1), "a start");
        core_set_members(core, 1);
        core_set_member_levels(core, &level, 1);
        core_set_presence(core, 0, true);
        core_bootstrap_cluster(core);
        core_open(core);
    }
    commit(m);
}

static void stop(struct machine *m)
{
    simdisk_kill(m->disk);
    simdisk_crash(m->disk, true);
    node_close(m->node);
    m->node = NULL;
}

void machine_lose_power(struct machine *m)
{
    stop(m);
    start(m);
}

static void make_disk(struct machine *m, uint64_t seed)
{
    m->config.disk = lone_node_disk(seed, &m->disk);
}

void machine_restore(struct machine *m)
{
    struct logged_block *lost = m->blocks;
    const size_t count = m->count;
    struct machine *peer = peer_of(m);

    stop(m);
    simdisk_free(m->disk);
    make_disk(m, rng_next(&m->world->rng));
    m->blocks = NULL;
    m->count = m->sent = m->lsn = 0;
    memset(m->logged, 0, sizeof m->logged);
    start(m);
    for (size_t i = 0; i < m->backed_up; i++)
        receive(m, &lost[i]);
    free_blocks(lost, count);
    /* A restored node catches up before it writes. */
    for (size_t i = 0; peer != NULL && i < peer->count; i++)
        receive(m, &peer->blocks[i]);
    m->world->is_partitioned = false;
    machines_run(m->world, 1);
    /* These blocks came as if from a peer, and only a node with one of its own does housekeeping. */
    (void)machine_await(m, MACHINE_FILLER);
}

/* ---- a merge, as in replica/ctl/cmd/cluster/merge/merge.c ---- */

struct merge {
    struct machine *to;
    bool renames;
    int64_t items;
};

static struct msg_request item_of(struct merge *merge, struct msg_text name,
                                  struct msg_text of, struct msg_text record)
{
    struct msg_request request = {.verb = VERB_CARRY,
                                  .name_len = name.len,
                                  .of = of,
                                  .text = record,
                                  .old = phone_text("log"),
                                  .max = ++merge->items,
                                  .amount = 1};

    memcpy(request.name, name.bytes, name.len);
    if (merge->renames && of.bytes[0] == phone_keys[FORMER_PHONE][0])
        request.of = phone_text(phone_keys[RENAMED]);
    return request;
}

static void carry_record(void *arg, const struct exported_quota *quota)
{
    struct merge *merge = arg;
    struct msg_request request;

    if (quota->has_expired)
        return;
    request =
        item_of(merge, phone_text(quota->name), phone_text(quota->of), quota->record);
    request.for_ms = quota->ends_ms;
    if (quota->kind != EXPORTED_SUM)
        request.id = quota->id;
    machine_submit(merge->to, request);
}

static bool carry_event(void *arg, const struct event *event)
{
    struct merge *merge = arg;
    char record[TEXT_MAX_BYTES];

    machine_submit(merge->to, item_of(merge, event->name, event->of,
                                      (struct msg_text){
                                          record, carried_event_write(event, record)}));
    return true;
}

void machines_merge(struct world *w, bool renames)
{
    struct machine *former = &w->machine[FORMER];
    struct merge merge = {.to = &w->machine[FIRST], .renames = renames};

    core_export_quotas(machine_store(former, FORMER_PHONE).core, carry_record, &merge);
    bills_read(former, carry_event, &merge);
    stop(former);
    machines_run(w, 1);
}

/* ---- life cycle ---- */

void machines_open(struct world *w, uint64_t seed)
{
    const bool has_few_records = seed % 4 == 3, erases = seed % 4 == 2;
    const bool exists[MACHINES] = {true, seed % 3 != 0, !has_few_records};

    w->kept_ms = has_few_records ? 0 : erases ? ERASE_MS / 10 * 9 : CALL_REPORT_KEPT_MS;
    for (size_t i = 0; i < MACHINES; i++) {
        struct machine *m = &w->machine[i];

        m->world = w;
        if (!exists[i])
            continue;
        m->config = lone_node_config(rng_next(&w->rng), ERASE_MS, &m->disk);
        m->config.keep.erase = erases;
        m->config.core.requests = has_few_records ? FEW_REPORTS : ALL_REPORTS;
        m->config.core.quota_ids_ms = IDS_MS;
        m->config.core.retained_min = 0;
        m->config.checkpoint_ms = 5 * DAY_MS;
        m->config.clock_hold_ms = 0;
        m->config.reply = on_response;
        m->config.reply_arg = m;
    }
    w->machine[SECOND].config.core.cluster = w->machine[FIRST].config.core.cluster;
    for (size_t i = 0; i < MACHINES; i++)
        if (exists[i])
            start(&w->machine[i]);
}

void machines_close(struct world *w)
{
    for (struct machine *m = w->machine; m < w->machine + MACHINES; m++) {
        if (m->node != NULL)
            stop(m);
        if (m->disk != NULL)
            simdisk_free(m->disk);
        free_blocks(m->blocks, m->count);
    }
}
