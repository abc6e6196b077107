/* replica/control/requests/status.c: The "status" request: the node's identity, health and
 * statistics. */
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/free_space.h"
#include "common/base/log.h"
#include "common/conf/value.h"
#include "replica/control/request_handler.h"
#include "replica/control/settings_shm.h"
#include "replica/control/status_nodes.h"
#include "replica/control/token_access.h"
#include "replica/control/warning_table.h"
#include "replica/engine/core/capacity.h"
#include "replica/engine/core/final_numbers.h"
#include "replica/engine/core/name_kinds.h"
#include "replica/engine/core/peer_rules.h"
#include "replica/engine/dir/fresh_start.h"
#include "replica/engine/dir/history_cut.h"
#include "replica/engine/dir/key.h"
#include "replica/engine/dir/log_growth.h"
#include "replica/engine/disk/archiver.h"
#include "replica/health/health_report.h"
#include "replica/health/history_fetch.h"
#include "replica/health/notices.h"
#include "replica/health/status_listeners.h"
#include "replica/output/json_get.h"
#include "replica/output/json_text.h"
#include "replica/phones/lock_file.h"
#include "replica/phones/unbilled.h"

extern const struct control_request control_peers_request;

static json_t *json_id(const struct id *id)
{
    char hex[ID_HEX + 1];

    if (id_is_zero(id))
        return json_null();
    id_format(id, hex);
    return json_string(hex);
}

static json_t *json_end(const struct stream_end *end)
{
    char hash[2 * HASH_BYTES + 1];

    if (end->position.number == 0)
        return json_null();
    sodium_bin2hex(hash, sizeof hash, end->hash.byte, sizeof end->hash.byte);
    return json_pack("{s:o, s:o, s:s}", "stream", json_id(&end->position.stream),
                     "number", control_json_u64(end->position.number), "hash", hash);
}

/* Returns the cluster id, or JSON null until the node has stored log blocks that carry
 * one. */
static json_t *json_cluster(const struct core_stats *f)
{
    return id_is_zero(&f->cluster) ? json_null() : json_id(&f->cluster);
}

static json_t *json_checkpoint(const struct node_figures *f)
{
    if (f->checkpoint == 0)
        return json_null();
    return json_pack("{s:o, s:o, s:o}", "number", control_json_u64(f->checkpoint), "lsn",
                     control_json_u64(f->checkpoint_lsn), "made_ms",
                     control_json_u64(f->checkpoint_wall_ms));
}

static json_t *status_process(const struct control_view *view)
{
    if (view->node == NULL)
        return json_pack("{s:b, s:s}", "running", 0, "version", TALLY_VERSION);
    return json_pack("{s:b, s:s, s:i, s:o, s:o}", "running", 1, "version", TALLY_VERSION,
                     "pid", (int)getpid(), "started_ms",
                     control_json_u64(view->about.started_ms), "log_lines_dropped",
                     control_json_u64(log_dropped()));
}

static int status_node(json_t *status, const struct control_about *about)
{
    char key[KEY_HEX_SIZE], fingerprint[KEY_FINGERPRINT_SIZE];

    if (json_object_set_new(status, "node", json_string(about->node_name)) != 0)
        return -1;
    if (!about->key_known)
        return 0;
    key_format(&about->key, key, fingerprint);
    return json_object_set_new(status, "key", json_string(key)) |
           json_object_set_new(status, "fingerprint", json_string(fingerprint));
}

static json_t *status_peers(const struct network *network)
{
    struct network_figures statistics = {.listening = true};
    size_t count = network != NULL ? network_count(network) : 0;
    json_int_t connected = 0, rivals = 0;

    for (size_t i = 0; i < count; i++) {
        struct network_peer peer;

        network_peer(network, i, &peer);
        connected += peer.figures.connected;
        rivals += peer.figures.rivals;
    }
    if (network != NULL)
        network_figures(network, &statistics);
    return json_pack("{s:I, s:I, s:I, s:b, s:b, s:o, s:o}", "count", (json_int_t)count,
                     "connected", connected, "rivals", rivals, "copied",
                     statistics.copied, "listening", statistics.listening, "strangers",
                     control_json_u64(statistics.strangers), "cut_off",
                     control_json_u64(statistics.cut_off));
}

static json_t *json_digest(struct core *core)
{
    char hex[2 * HASH_BYTES + 1];
    struct hash digest;

    core_digest(core, &digest);
    sodium_bin2hex(hex, sizeof hex, digest.byte, sizeof digest.byte);
    return json_string(hex);
}

static json_t *status_copies(const struct control_view *view)
{
    const struct core_stats *f = &view->figures.core;

    return json_pack("{s:i, s:i, s:b, s:o, s:o}", "wanted", (int)f->copies, "nodes",
                     (int)f->nodes, "to_be_had", core_copies_available(view->core),
                     "waiting", control_json_u64(f->waiting), "late",
                     control_json_u64(f->late));
}

static json_t *json_doubt(enum giver giver)
{
    const struct giver_row *row = giver_row(giver);

    return row->needs_new_epoch ? json_string(row->name) : json_null();
}

/* Returns etcd's health and statistics, or JSON null if the node uses no etcd. */
static json_t *status_etcd(const struct control_view *view)
{
    const struct core_stats *f = &view->figures.core;
    const struct final_numbers_status etcd = control_etcd_status(view);
    const struct etcd_health *health = &etcd.health;
    bool has_error, gives_numbers;

    if (!etcd.uses_etcd)
        return json_null();
    has_error = health->error != ETCD_ERR_NONE;
    /* Check etcd_fails as well: a member that has lost quorum still responds to some
     * requests, and so can look healthy. */
    gives_numbers = f->giver == GIVER_ETCD && !has_error && !f->etcd_fails;
    return json_pack(
        "{s:b, s:b, s:s, s:s, s:o, s:o, s:o, s:s, s:b, s:o, s:o, s:o, s:b}", "troubled",
        has_error, "reached", health->reached, "endpoint", health->endpoint, "version",
        health->version, "answer_us", control_json_u64(health->latency_us), "answers",
        control_json_times(etcd.latencies), "failed", control_json_u64(etcd.failed),
        "says", health->message, "numbers", gives_numbers, "epoch",
        control_json_u64(f->epoch), "doubt", json_doubt(f->giver), "waiting",
        control_json_u64(f->unnumbered), "overdue", gives_numbers && f->overdue);
}

/* Returns the state of the log archive, or JSON null if old log files are deleted
 * instead. "folder" is null if the path is not valid UTF-8. */
static json_t *status_archive(void)
{
    const char *directory;
    json_t *path;
    int error;

    if (!archiver_disk_status(&directory, &error))
        return json_null();
    path = json_string(directory);
    return json_pack("{s:o, s:o}", "folder", path != NULL ? path : json_null(), "trouble",
                     error != 0 ? json_string(strerror(error)) : json_null());
}

static json_t *json_limit(uint64_t limit)
{
    return limit != RETENTION_UNLIMITED ? control_json_u64(limit) : json_null();
}

static json_t *json_forecast(const struct node_history *h, uint64_t fetched_bytes)
{
    const struct disk_usage usage = disk_usage_read(h, fetched_bytes);
    const uint64_t days = disk_usage_days_left(&usage);

    return json_pack("{s:o, s:b, s:o}", "bytes_per_day",
                     control_json_u64(usage.bytes_per_day), "with_backups",
                     usage.has_backups, "days_left",
                     days != DISK_NEVER_FULL ? control_json_u64(days) : json_null());
}

static json_t *status_history(struct node *node, const struct backfill_status *backfill)
{
    const struct node_history h = node_history(node);
    const struct skipped_history skipped =
        backfill != NULL ? backfill->skipped : (struct skipped_history){0};
    const uint64_t start_ms = history_start_with(h.start, skipped),
                   oldest_ms = history_oldest_ms(h.start, skipped);

    return json_pack(
        "{s:o, s:o, s:o, s:o, s:o, s:s?, s:o, s:b, s:o, s:o*}", "start_ms",
        start_ms != 0 ? control_json_u64(start_ms) : json_null(), "oldest_ms",
        oldest_ms != 0 ? control_json_u64(oldest_ms) : json_null(), "bytes",
        control_json_u64(h.retained_bytes), "keep_ms", json_limit(h.keep.max_age_ms),
        "keep_bytes", json_limit(h.keep.max_bytes), "cut_short",
        history_is_cut_short(&h.keep, clock_wall_ms()) ? "keep-size" : NULL,
        "segment_bytes", control_json_u64(h.segment_bytes), "billed",
        core_has_billed_quota(node_core(node)), "forecast",
        json_forecast(&h, backfill != NULL ? backfill->bytes : 0), "fetch",
        backfill != NULL ? history_fetch_json(backfill) : NULL);
}

static json_t *json_capacity(const struct core *core)
{
    json_t *list = json_array();

    for (enum capacity_kind kind = 0; kind < CAPACITY_KINDS; kind++) {
        const struct capacity c = capacity_of(core, kind);

        json_array_append_new(
            list, json_pack("{s:s, s:o, s:o, s:b, s:s?}", "kind",
                            capacity_kind_name(kind), "keys", control_json_u64(c.keys),
                            "max", control_json_u64(c.max), "full", c.full, "full_name",
                            c.full_name[0] != '\0' ? c.full_name : NULL));
    }
    return list;
}

static json_t *json_retained(const struct core *core)
{
    const struct retained_keys retained = capacity_retained(core);

    return json_pack("{s:o, s:o}", "keys", control_json_u64(retained.keys), "max",
                     control_json_u64(retained.max));
}

static int status_clock(json_t *status, const struct clock_guard *guard)
{
    const uint64_t ago_ms = guard->mono_ms - guard->jumped_ms;

    return json_object_set_new(status, "clock_jump_ms", json_integer(guard->jump_ms)) |
           json_object_set_new(status, "clock_jump_ago_ms",
                               guard->jump_ms != 0 ? control_json_u64(ago_ms)
                                                   : json_null());
}

/* Adds the members that only a running state process can report. They are omitted when
 * the status is read from files. */
static int status_cluster(json_t *status, const struct control_view *view)
{
    const char *listen = view->about.peer_listen;
    json_t *more;
    int failed;

    if (view->node == NULL)
        return 0;
    more = json_pack(
        "{s:o, s:o, s:o, s:s, s:s, s:b, s:b, s:o, s:o, s:o, s:o, s:o, s:s?, s:b, s:o}",
        "capacity", json_capacity(view->core), "retained", json_retained(view->core),
        "digest", json_digest(view->core), "numbers",
        status_name(core_number_status(view->core)), "giver",
        giver_row(core_giver(view->core))->name, "joining", !core_is_open(view->core),
        "catching_up", core_is_behind(view->core), "peer_listen",
        listen == NULL || *listen == '\0' ? json_null() : json_string(listen), "peers",
        status_peers(view->about.network), "copies", status_copies(view), "etcd",
        status_etcd(view), "archive", status_archive(), "lost_zone",
        view->about.lost_zone, "programs_failed", view->about.programs_failed, "nodes",
        control_status_nodes(view->about.cluster, view->about.now_ms));
    warning_table_withdraw(view->core);
    failed =
        json_object_update(status, more) | status_clock(status, &view->figures.clock) |
        json_object_set_new(status, "erase_history",
                            json_boolean(view->figures.erases_history)) |
        json_object_set_new(status, "history",
                            status_history(view->node, view->about.backfill)) |
        json_object_set_new(status, "left_out",
                            json_pack("{s:b, s:b}", "metrics",
                                      view->about.metrics_left_out, "web",
                                      view->about.web_left_out)) |
        json_object_set_new(status, "warnings", warning_table_json(view->about.now_ms));
    json_decref(more);
    return failed;
}

static int status_commits(json_t *status, const struct times *commits)
{
    if (commits == NULL)
        return 0;
    return json_object_set_new(status, "commit_times", control_json_times(commits));
}

static json_t *json_utc_offsets(const struct cluster *c)
{
    const struct node_settings own = c != NULL && c->read_settings != NULL
                                         ? c->read_settings()
                                         : (struct node_settings){0};

    return own.known ? json_pack("[i, i]", own.utc_offsets[0], own.utc_offsets[1]) : NULL;
}

static json_t *json_tz(void)
{
    const char *tz = getenv("TZ");

    return tz != NULL ? json_string(tz) : json_null();
}

static int status_settings(json_t *status, const struct cluster *c)
{
    struct control_settings settings;

    if (!control_settings_read(&settings))
        return 0;
    return json_object_set_new(
        status, "settings",
        json_pack("{s:o*, s:o, s:i, s:o*, s:o, s:b}", "tz", json_tz(), "counters",
                  control_json_u64(settings.max_counters), "country",
                  (int)settings.country, "utc_offsets", json_utc_offsets(c), "waiting",
                  settings.needs_restart[0] != '\0' ? json_string(settings.needs_restart)
                                                    : json_null(),
                  "refused", settings.reload_failed));
}

static json_t *json_log(const struct node_figures *f)
{
    char check[17];

    snprintf(check, sizeof check, "%016" PRIx64, f->end.check);
    return json_pack("{s:o, s:o, s:s}", "first", control_json_u64(f->first), "end",
                     control_json_u64(f->end.lsn), "check", check);
}

static json_t *json_stuck(enum node_stuck stuck)
{
    static const char *const names[] = {[NODE_STUCK_FORK] = "fork",
                                        [NODE_STUCK_DOUBT] = "doubt",
                                        [NODE_STUCK_VERSION] = "version",
                                        [NODE_STUCK_LOG] = "log"};

    return stuck == NODE_GOES_ON ? json_null() : json_string(names[stuck]);
}

static json_t *json_stuck_stream(const struct node_figures *f)
{
    char stream[ID_HEX + 1];

    id_format(&f->stuck_stream, stream);
    return f->stuck == NODE_GOES_ON || f->stuck == NODE_STUCK_VERSION
               ? json_null()
               : json_string(stream);
}

static json_t *json_damaged(const struct node_figures *f)
{
    return f->damaged ? json_pack("{s:s, s:o}", "file", f->damaged_file, "offset",
                                  control_json_u64(f->damaged_offset))
                      : json_null();
}

static json_t *json_limits(const struct core *core)
{
    struct core_limit limits[CONTROL_LIMITS_MAX];
    const size_t count = core_limits(core, limits, CONTROL_LIMITS_MAX);
    json_t *list = json_array();

    for (const struct core_limit *l = limits; l < limits + count; l++)
        json_array_append_new(
            list,
            json_pack("{s:s, s:b, s:b, s:I, s:I, s:o, s:o}", "name", l->name, "quota",
                      l->is_quota, "keyed", l->keyed, "places", (json_int_t)l->slots_used,
                      "max", (json_int_t)l->max, "refused", control_json_u64(l->refused),
                      "refused_at_ms",
                      l->refused > 0 ? control_json_u64(l->refused_ms) : json_null()));
    return list;
}

static json_t *json_asterisks(const struct core *core)
{
    static const char *const reasons[] = {[SLOT_GOSUB_NO_INCLUDE] = "no-include",
                                          [SLOT_GOSUB_UNSUPPORTED] = "unsupported",
                                          [SLOT_GOSUB_NO_WATCHER] = "no-watcher"};
    struct core_asterisk asterisks[CORE_ASTERISKS_MAX];
    const size_t count = core_asterisks(core, asterisks);
    json_t *list = json_array();

    for (const struct core_asterisk *a = asterisks; a < asterisks + count; a++) {
        char text[INET6_ADDRSTRLEN];
        struct in6_addr address;

        memcpy(&address, a->address, sizeof address);
        value_ip_format(&address, text);
        json_array_append_new(
            list, json_pack("{s:s, s:s, s:s?, s:s?}", "address", text, "method",
                            a->method == SLOT_WATCHER ? "watcher" : "gosub", "reason",
                            reasons[a->method], "watcher_address",
                            a->watcher_address[0] != '\0' ? a->watcher_address : NULL));
    }
    return list;
}

static json_t *json_lost_state(void)
{
    struct fresh_start start;

    return fresh_start_read(&start)
               ? json_pack("{s:o, s:o}", "started_ms", control_json_u64(start.started_ms),
                           "backup", json_of_bytes(start.backup, strlen(start.backup)))
               : json_null();
}

static json_t *do_status(const struct control_view *view, const json_t *json)
{
    const struct node_figures *f = &view->figures;
    json_t *status = status_process(view);
    json_t *statistics = json_pack(
        "{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:s?, s:b, s:b}",
        "cluster", json_cluster(&f->core), "position", json_end(&f->core.end), "counters",
        control_json_u64(f->core.items), "streams", control_json_u64(f->core.streams),
        "forks", control_json_u64(f->core.forks), "doubted",
        control_json_u64(f->core.doubted), "stuck", json_stuck(f->stuck), "stuck_stream",
        json_stuck_stream(f), "blocks", control_json_u64(f->core.blocks), "counts",
        control_json_u64(f->core.ops), "commits", control_json_u64(f->commits),
        "remembered", control_json_u64(f->core.requests), "log", json_log(f),
        "recovered_blocks", control_json_u64(f->recovered_blocks), "checkpoint",
        json_checkpoint(f), "damaged", json_damaged(f), "stays",
        f->stays[0] != '\0' ? f->stays : NULL, "full", f->full, "busy",
        view->node != NULL && node_busy(view->node));

    (void)json;
    if (status == NULL || statistics == NULL || status_node(status, &view->about) != 0 ||
        json_object_update(status, statistics) != 0 ||
        status_cluster(status, view) != 0 ||
        control_status_add_calls(status, &view->about.calls, view->about.now_ms) != 0 ||
        json_object_set_new(status, "checkpoint_postponed",
                            json_boolean(f->checkpoint_postponed)) != 0 ||
        json_object_set_new(status, "lost_state", json_lost_state()) != 0 ||
        json_object_set_new(status, "not_billed",
                            json_boolean(unbilled_site(view->core))) != 0 ||
        json_object_set_new(status, "lock_file_error",
                            json_pack("s?", lock_file_error())) != 0 ||
        json_object_set_new(status, "limits", json_limits(view->core)) != 0 ||
        json_object_set_new(status, "asterisks", json_asterisks(view->core)) != 0 ||
        (view->node != NULL && status_settings(status, view->about.cluster) != 0) ||
        status_listeners_add(status) != 0 ||
        status_commits(status, view->about.commits) != 0) {
        json_decref(status);
        status = NULL;
    }
    json_decref(statistics);
    return status;
}

/* Replaces the names in `status` that a problem would quote and the token may not read. A
 * dialplan line and its error may contain any name. Returns false if out of memory. */
static bool redact_names(const struct control_view *view, json_t *status)
{
    const json_t *calls = json_object_get(status, "calls");
    const char *next;
    int failed = 0;
    json_t *each;
    size_t i;

    json_array_foreach(json_object_get(status, "capacity"), i, each)
    {
        const char *name = json_get_text(each, "full_name", NULL);

        if (name != NULL && !token_may_list(view, name, strlen(name), &next))
            failed |= json_object_set_new(each, "full_name", json_string("(hidden)"));
    }
    /* Only the pattern * matches the empty name. */
    if (token_may_list(view, "", 0, &next))
        return failed == 0;
    json_array_foreach(json_object_get(calls, "failing_lines"), i, each)
    {
        failed |= json_object_set_new(each, "line", json_string("(hidden)")) |
                  json_object_set_new(each, "error", json_string("(hidden)"));
    }
    return failed == 0;
}

static json_t *json_last_backup(void)
{
    const uint64_t made_ms = last_backup_read().made_ms;

    return made_ms != 0 ? control_json_u64(made_ms) : json_null();
}

static json_t *json_notices(const json_t *status, uint64_t now_ms)
{
    return json_pack("[o*, o*, o*, o*, o*, o*]", unbilled_notice(status),
                     notice_of_lock_file(status), history_fetch_notice(status),
                     notice_of_disk(status), notice_of_history(status),
                     notice_of_backup(last_backup_read(), now_ms));
}

/* Returns the warnings about the names that the token may read. A warning about a dialplan
 * line may quote any name, so it needs the pattern *, which alone matches the empty name. */
static json_t *json_visible_warnings(const struct control_view *view,
                                     const json_t *status)
{
    json_t *visible = json_array(), *each;
    const char *next;
    size_t i;

    json_array_foreach(json_object_get(status, "warnings"), i, each)
    {
        const char *name = json_get_text(each, "name", "");

        if (!name_valid(name, strlen(name)))
            name = "";
        if (token_may_list(view, name, strlen(name), &next))
            json_array_append(visible, each);
    }
    return visible;
}

/* Adds the node's health as tallyctl status judges it. Returns false if out of memory. */
static bool add_health(const struct control_view *view, json_t *response)
{
    const struct free_space space = free_space_here();
    const struct verdict_around host = {
        .free = space.free, .size = space.size, .now_ms = clock_wall_ms()};
    json_t *status = do_status(view, NULL), *health = NULL;
    json_t *peers = control_peers_request.handler(view, NULL);
    int failed;

    if (status != NULL && peers != NULL && redact_names(view, status))
        health = health_report(status, peers, &host, view->token->reads_nodes);
    failed = json_object_update(response, health) |
             json_object_set_new(response, "time_zone", json_of_time_zone()) |
             json_object_set_new(response, "time_ms", control_json_u64(host.now_ms));
    if (view->token->reads_nodes)
        failed |= json_object_update_new(
            response,
            json_pack("{s:o, s:o, s:o}", "notices", json_notices(status, host.now_ms),
                      "recent_warnings", json_visible_warnings(view, status),
                      "last_backup_ms", json_last_backup()));
    json_decref(health);
    json_decref(peers);
    json_decref(status);
    return failed == 0;
}

/* The reduced status for API clients ([programs]), which are not entitled to details of
 * the peers and the disk. A client with a token also gets the node's health. */
static json_t *do_short_status(const struct control_view *view, const json_t *json)
{
    json_t *status = json_pack("{s:s, s:s, s:s, s:b, s:b}", "version", TALLY_VERSION,
                               "node", view->about.node_name, "numbers",
                               status_name(core_number_status(view->core)), "joining",
                               !core_is_open(view->core), "full", view->figures.full);

    (void)json;
    if (view->token != NULL
            ? add_health(view, status)
            : json_object_set_new(status, "settings",
                                  json_pack("{s:o*}", "tz", json_tz())) == 0)
        return status;
    json_decref(status);
    return NULL;
}

const struct control_request control_status_request = {
    .name = "status", .handler = do_status, .group_handler = do_short_status};
