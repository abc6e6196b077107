#include "replica/ctl/cmd/cluster/former_log/former_log.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/rules/phone_notes.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/history/carried_event.h"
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

/* Opening a node changes the working directory, and its first request loads it into memory. */
bool former_log_open(struct former_log *log, const struct ctl *ctl, const char *dir)
{
    json_t *status = NULL;
    bool loaded;

    *log = (struct former_log){.dir = dir, .ctl = {.cmdline = ctl->cmdline}};
    log->state_fd = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    log->dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (log->dir_fd < 0 || flock(log->dir_fd, LOCK_EX | LOCK_NB) != 0) {
        ctl_complain("cannot use %s/ in the state directory: %s", dir,
                     errno == EWOULDBLOCK ? "another tallyctl cluster join is running"
                                          : strerror(errno));
        return false;
    }
    loaded = ctl_node_open(&log->ctl.node, dir, "") == ERR_OK &&
             ctl_request(&log->ctl, ctl_plain_request("status"), &status) == CTL_OK;
    if (loaded) {
        identify(log, status);
        core_set_wall(log->ctl.node.look.core, clock_wall_ms());
    }
    json_decref(status);
    return fchdir(log->state_fd) == 0 && loaded;
}

void former_log_close(struct former_log *log)
{
    ctl_node_close(&log->ctl.node);
    if (log->dir_fd >= 0)
        close(log->dir_fd);
    if (log->state_fd >= 0)
        close(log->state_fd);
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

static void print_damage(void *arg, enum history_problem problem, const char *message)
{
    (void)arg, (void)problem;
    ctl_complain("in the log from before the join: %s", message);
}

/* Returns false if out of memory. */
static bool copy_extent(const struct history_extent *extent,
                        struct former_history *history)
{
    const struct gap_list *gaps = extent->fetched_gaps;
    const uint64_t since_ms = completeness_since_ms(extent, FOR_JOIN);

    if (since_ms != 0 || completeness_since_ms(extent, FOR_REPORT) == 0)
        history->missing_until_ms = since_ms;
    for (size_t i = 0; gaps != NULL && i < gaps->count; i++)
        if (gap_list_add(&history->lost, &gaps->gap[i]) != ERR_OK) {
            ctl_complain("out of memory");
            return false;
        }
    return true;
}

/* `history` may be NULL. */
static bool read_events(struct former_log *log, event_fn *fn, void *arg,
                        struct former_history *history)
{
    struct event_query q = {.options = history_whole_log(&log->ctl, HISTORY_PROBLEM_GAP),
                            .unfiltered = true,
                            .fn = fn,
                            .arg = arg};
    bool ok;

    q.options.host.report = print_damage;
    ok = fchdir(log->dir_fd) == 0 && event_query_open(&q) == ERR_OK &&
         event_query_read(&q, &(struct history_range){.limit = UINT64_MAX}) == ERR_OK &&
         !q.stopped &&
         (history == NULL || copy_extent(history_extent(q.history), history));
    event_query_close(&q);
    return fchdir(log->state_fd) == 0 && ok;
}

bool former_log_read(struct former_log *log, event_fn *fn, void *arg)
{
    return read_events(log, fn, arg, NULL);
}

void former_log_advise_on_damage(const struct former_log *log)
{
    ctl_complain(
        "if a segment in %s/log is damaged, replace its .old file from a backup, "
        "or move that file away to merge only the later calls",
        log->dir);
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
        phone_note_named(event->name.bytes, event->name.len) != PHONE_NOTE_TERMS;
    if (gap_list_extend(is_billed ? &h->billed : &h->other, gap) == ERR_OK &&
        (!is_billed || !beyond || gap_list_extend(&h->billed_new, gap) == ERR_OK))
        return true;
    ctl_complain("out of memory");
    return false;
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
