#include "replica/ctl/cmd/cluster/merge/former_log.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "common/base/calendar.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/base/oom.h"
#include "common/base/small_file.h"
#include "common/rules/phone_notes.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/engine/dir/gap_files.h"
#include "replica/engine/dir/state_dir.h"
#include "replica/history/carried_event.h"
#include "replica/history/reader/completeness.h"
#include "replica/history/reader/event_query.h"

/* ---- the directory ---- */

static void identify(struct former_log *log, const json_t *status)
{
    char text[256], hex[ID_HEX + 1];
    struct id id;

    snprintf(log->cluster, sizeof log->cluster, "%s",
             json_get_text(status, "cluster", ""));
    snprintf(text, sizeof text, "%s %s %" JSON_INTEGER_FORMAT,
             json_get_text(status, "key", ""), json_get_text(status, "digest", ""),
             json_get_number(json_object_get(status, "log"), "end"));
    id = id_of_text(log->cluster, ID_HEX, text, strlen(text));
    id_format(&id, hex);
    memcpy(log->id, hex, sizeof log->id - 1);
}

static void init(struct former_log *log, const struct ctl *ctl, const json_t *status,
                 const char *dir)
{
    *log = (struct former_log){
        .dir = dir,
        .ctl = {.cmdline = ctl->cmdline},
        .archive = json_get_text(json_object_get(status, "archive"), "folder", "")};
    log->state_fd = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    log->dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static const char *marker_path(const struct former_log *log,
                               char path[CLUSTER_JOIN_MARKER_SIZE])
{
    snprintf(path, CLUSTER_JOIN_MARKER_SIZE, "%s/" CLUSTER_JOIN_MARKER, log->dir);
    return path;
}

static bool load_marker(struct former_log *log)
{
    char path[CLUSTER_JOIN_MARKER_SIZE], text[CLUSTER_JOIN_MARKER_TEXT_MAX];
    size_t len = 0;
    const enum err err = small_file_read(marker_path(log, path), text, sizeof text, &len);

    if (err == ERR_OK && join_marker_parse(text, len, &log->marker))
        return true;
    ctl_complain("cannot read %s in the state directory: %s", path,
                 err == ERR_IO ? strerror(errno)
                               : "it is damaged, or a later version wrote it");
    return false;
}

/* The first request loads a node's files into memory. */
static bool load_state(struct former_log *log)
{
    json_auto_t *status = NULL;

    if (ctl_request(&log->ctl, ctl_plain_request("status"), &status) != CTL_OK)
        return false;
    identify(log, status);
    core_set_wall(log->ctl.node.look.core, clock_wall_ms());
    return true;
}

/* Opening a node changes the working directory. */
bool former_log_open(struct former_log *log, const struct ctl *ctl, const json_t *status,
                     const char *dir)
{
    bool loaded;

    init(log, ctl, status, dir);
    if (log->dir_fd < 0 || flock(log->dir_fd, LOCK_EX | LOCK_NB) != 0) {
        ctl_complain("cannot use %s/ in the state directory: %s", dir,
                     errno == EWOULDBLOCK ? "another tallyctl cluster join is running"
                                          : strerror(errno));
        return false;
    }
    loaded = load_marker(log) && ctl_node_open(&log->ctl.node, dir, "") == ERR_OK &&
             load_state(log);
    return fchdir(log->state_fd) == 0 && loaded;
}

bool former_log_open_current(struct former_log *log, const struct ctl *ctl,
                             const json_t *status)
{
    init(log, ctl, status, ".");
    identify(log, status);
    log->is_current = true;
    if (ctl_node_open(&log->ctl.node, ".", "") != ERR_OK)
        return false;
    if (!json_get_true(status, "catching_up"))
        return true;
    /* Such a node lists nothing, so its files are read, as they will be after the join. */
    log->ctl.node.running = false;
    return load_state(log);
}

void former_log_close(struct former_log *log)
{
    ctl_node_close(&log->ctl.node);
    if (log->dir_fd >= 0)
        close(log->dir_fd);
    if (log->state_fd >= 0)
        close(log->state_fd);
}

bool former_log_save_marker(const struct former_log *log)
{
    char path[CLUSTER_JOIN_MARKER_SIZE], text[JOIN_MARKER_TEXT_SIZE];

    if (state_dir_put(marker_path(log, path), text,
                      join_marker_format(&log->marker, text)) == ERR_OK)
        return true;
    ctl_complain("cannot write %s: is the disk full? Run this command again to resume",
                 path);
    return false;
}

bool former_log_has_marker(const struct former_log *log, const char *name)
{
    return faccessat(log->dir_fd, name, F_OK, 0) == 0;
}

static bool create_marker(int dir, const char *name)
{
    const int fd = openat(dir, name, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

    return fd >= 0 && close(fd) == 0;
}

bool former_log_set_marker(const struct former_log *log, const char *name, bool exists)
{
    if (former_log_has_marker(log, name) == exists ||
        ((exists ? create_marker(log->dir_fd, name)
                 : unlinkat(log->dir_fd, name, 0) == 0) &&
         fsync(log->dir_fd) == 0))
        return true;
    ctl_complain("cannot %s %s/%s in the state directory: %s",
                 exists ? "create" : "delete", log->dir, name, strerror(errno));
    return false;
}

/* ---- events ---- */

static bool reads_archive(const struct former_log *log)
{
    return log->marker.options.archive_since_ms != 0;
}

static void print_damage(void *arg, enum history_problem problem, const char *message)
{
    struct former_log *log = arg;

    (void)problem;
    ctl_complain("%s%s",
                 log->is_current ? "" : "in the log from before the join: ", message);
    log->has_errors = true;
}

static void find_archive(void *arg, char dir[PATH_MAX])
{
    const struct former_log *log = arg;

    snprintf(dir, PATH_MAX, "%s", reads_archive(log) ? log->archive : "");
}

static void copy_extent(const struct history_extent *extent,
                        struct former_history *history)
{
    const struct gap_list *gaps = extent->fetched_gaps;
    const uint64_t since_ms = completeness_since_ms(extent, FOR_JOIN);

    if (since_ms != 0 || completeness_since_ms(extent, FOR_REPORT) == 0)
        history->missing_until_ms = since_ms;
    if (gap_file_load(GAPS_LEARNED_FILE, &history->lost) != ERR_OK)
        ctl_complain("warning: cannot read all of " GAPS_LEARNED_FILE
                     " in the former log");
    for (size_t i = 0; gaps != NULL && i < gaps->count; i++)
        oom_check(gap_list_add(&history->lost, &gaps->gap[i]) == ERR_OK);
}

struct delivery {
    event_fn *fn;
    void *arg;
    uint64_t since_ms;
    bool has_older; /* An event was older than that. */
};

static bool deliver(void *arg, const struct event *event)
{
    struct delivery *d = arg;

    if (event->block->stamp_ms >= d->since_ms)
        return d->fn(d->arg, event);
    d->has_older = true;
    return true;
}

/* An archive that cannot be read may only be unmounted, so its calls are not given up. `history`
 * may be NULL. */
static bool read_events(struct former_log *log, event_fn *fn, void *arg,
                        struct former_history *history)
{
    struct delivery d = {fn, arg, log->marker.options.archive_since_ms, false};
    struct event_query q = {.options = history_whole_log(&log->ctl, HISTORY_PROBLEM_GAP),
                            .unfiltered = true,
                            .reads_calls = true,
                            .fn = deliver,
                            .arg = &d};
    struct history_range range;
    bool ok;

    q.options.host.arg = log;
    q.options.host.report = print_damage;
    q.options.host.find_archive = find_archive;
    log->has_errors = false;
    ok = fchdir(log->dir_fd) == 0 && history_get_range(&log->ctl, &range) == CTL_OK &&
         event_query_open(&q) == ERR_OK;
    if (ok)
        event_query_rewind(
            &q, (struct history_span){.since_ms = d.since_ms, .until_ms = UINT64_MAX});
    ok = ok && event_query_read(&q, &range) == ERR_OK && !q.stopped &&
         !(reads_archive(log) && log->has_errors);
    if (ok && history != NULL) {
        copy_extent(history_extent(q.history), history);
        history->first_ms = history_extent(q.history)->first_ms;
        if (d.has_older || history_extent(q.history)->skipped)
            history->missing_until_ms = max_u64(history->missing_until_ms, d.since_ms);
    }
    event_query_close(&q);
    return fchdir(log->state_fd) == 0 && ok;
}

void former_log_advise_on_damage(const struct former_log *log)
{
    if (!log->has_errors)
        return;
    ctl_complain(
        "if a segment in %s%slog is damaged, replace its .old file from a backup, or move "
        "that file away to merge only the later calls",
        log->is_current ? "" : log->dir, log->is_current ? "" : "/");
    if (reads_archive(log))
        ctl_complain(
            "that also applies to the archive. To merge without the archive, remove it "
            "from tally.conf, and restart the node");
}

static bool read_for_merge(struct former_log *log, event_fn *fn, void *arg,
                           struct former_history *history)
{
    const bool ok = read_events(log, fn, arg, history);

    if (!ok)
        former_log_advise_on_damage(log);
    return ok;
}

bool former_log_read(struct former_log *log, event_fn *fn, void *arg)
{
    return read_for_merge(log, fn, arg, NULL);
}

/* ---- the options ---- */

static bool ignore_event(void *arg, const struct event *event)
{
    (void)arg, (void)event;
    return true;
}

static uint64_t start_of_last_month_ms(uint64_t now_ms)
{
    return calendar_start_ms(CALENDAR_MONTH,
                             calendar_start_ms(CALENDAR_MONTH, now_ms) - 1);
}

void former_log_take_renaming(const struct ctl_cmdline *cmdline,
                              struct merge_options *options)
{
    const char *prefix = cmdline->option[CTL_OPT_PREFIX],
               *keep = cmdline->option[CTL_OPT_KEEP];

    if (prefix == NULL || (keep == NULL && strcmp(prefix, options->prefix) == 0))
        return;
    snprintf(options->prefix, sizeof options->prefix, "%s", prefix);
    snprintf(options->keep, sizeof options->keep, "%s", keep != NULL ? keep : "");
    options->has_keep = keep != NULL;
}

bool former_log_choose_options(struct former_log *log, const json_t *status)
{
    struct merge_options *options = &log->marker.options;
    struct former_history unarchived = {0};
    const json_t *keep = json_object_get(json_object_get(status, "history"), "keep_ms");
    const uint64_t now_ms = clock_wall_ms(),
                   keep_ms = json_is_null(keep) ? UINT64_MAX
                                                : (uint64_t)json_integer_value(keep),
                   since_ms = min_u64(now_ms - min_u64(now_ms, keep_ms),
                                      start_of_last_month_ms(now_ms));
    bool ok;

    former_log_take_renaming(log->ctl.cmdline, options);
    if (*log->archive == '\0' || reads_archive(log))
        return true;
    /* The date applies to all segments, because the node may archive more before it joins. So it
     * must not exclude any that are still in the state directory. */
    ok = read_for_merge(log, ignore_event, NULL, &unarchived);
    options->archive_since_ms = max_u64(1, min_u64(since_ms, unarchived.first_ms));
    former_history_clear(&unarchived);
    return ok;
}

/* ---- the survey ---- */

struct survey {
    const json_t *positions;
    struct former_history *history;
};

static bool is_new(const json_t *positions, const struct block *block)
{
    char stream[ID_HEX + 1];

    if (json_object_size(positions) == 0)
        return true;
    id_format(&block->stream, stream);
    return block->number > json_get_unsigned(positions, stream);
}

static bool survey_event(void *arg, const struct event *event)
{
    const struct survey *s = arg;
    struct former_history *h = s->history;
    const uint64_t ms = event_time_ms(event);
    const struct gap gap =
        gap_of_name(GAP_JOIN, event_kind_names[event->kind], event->name, ms);
    const bool beyond = is_new(s->positions, event->block),
               is_billed = carried_event_applies(event);

    h->billed_events += is_billed;
    h->has_new_notes |=
        beyond && event->kind == EVENT_NOTE &&
        !phone_note_is_from_calls(phone_note_named(event->name.bytes, event->name.len));
    oom_check(gap_list_extend(is_billed ? &h->billed : &h->other, gap) == ERR_OK);
    if (is_billed && beyond)
        oom_check(gap_list_extend(&h->billed_new, gap) == ERR_OK);
    return true;
}

bool former_log_survey(struct former_log *log, const json_t *positions,
                       struct former_history *history)
{
    *history = (struct former_history){.missing_until_ms = clock_wall_ms()};
    return read_events(log, survey_event, &(struct survey){positions, history}, history);
}

void former_history_clear(struct former_history *history)
{
    gap_list_clear(&history->billed);
    gap_list_clear(&history->billed_new);
    gap_list_clear(&history->other);
    gap_list_clear(&history->lost);
}
