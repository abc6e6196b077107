/* replica/ctl/cmd/watch/watch.c: tallyctl watch: counters as they change, or what happens at the node, until Ctrl-C. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/request/note_validation.h"
#include "common/text/time_text.h"
#include "replica/ctl/cmd/watch/events.h"
#include "replica/ctl/cmd/watch/notes.h"
#include "replica/ctl/lib/client/live.h"
#include "replica/ctl/lib/ctl.h"
#include "replica/ctl/lib/history/changes.h"
#include "replica/ctl/lib/interrupt.h"

enum {
    TURN_MS = 200,    /* between two looks: five lines a second of one counter, at most */
    EVENTS_MS = 1000, /* between two looks for events */
    /* A state process that is slow to answer is not one that is gone. */
    WAIT_MS = 3000,
};

struct watch {
    struct ctl *ctl;
    struct live live;
    bool unread;             /* whoever read the output is gone */
    uint64_t limit, printed; /* lines */
    /* counters */
    struct changes changes;
    struct wal_mark told; /* all that stands before it was told */
    bool told_any;        /* it is known; else the log's beginning */
    bool gone;            /* something could not be told */
    /* events */
    json_t *status, *peers; /* as they were last; NULL: nothing was seen yet */
};

static bool ended(const struct watch *w)
{
    return interrupt_seen() || w->unread || ctl_out_broken() || w->printed >= w->limit;
}

/* Also ends where whoever reads the output is gone: nothing may ever be written that would tell so. */
static void rest(struct watch *w, unsigned ms)
{
    struct pollfd out = {.fd = STDOUT_FILENO};

    if (poll(&out, 1, (int)ms) > 0 && (out.revents & (POLLERR | POLLNVAL)) != 0)
        w->unread = true;
}

static void flush_lines(void)
{
    errno = 0;
    if (fflush(stdout) != 0)
        (void)ctl_out_broken(); /* It notes why. */
}

/* ---- events ---- */

static void print_event(struct watch *w, const struct event *event)
{
    static const enum ctl_color colors[] = {[EVENT_NOTE] = CTL_PLAIN,
                                            [EVENT_GOOD] = CTL_GOOD,
                                            [EVENT_ATTENTION] = CTL_WARN,
                                            [EVENT_NOT_OK] = CTL_BAD};
    static const char *const words[] = {[EVENT_NOTE] = "-",
                                        [EVENT_GOOD] = "OK",
                                        [EVENT_ATTENTION] = "ATTENTION",
                                        [EVENT_NOT_OK] = "NOT OK"};
    bool plain = event->weight == EVENT_NOTE;
    char when[TIME_TEXT_SIZE];
    uint64_t now = clock_wall_ms();

    w->printed++;
    if (w->ctl->json) {
        ctl_print_json_new(json_pack("{s:I, s:s, s:s, s:s*, s:s}", "time_ms",
                                     (json_int_t)now, "event", event->name, "severity",
                                     event_weight_name(event->weight), "peer",
                                     event->peer, "what", event->what));
        return;
    }
    time_text_plain(now, when);
    printf("%s %s%-9s%s ", when, plain ? "" : ctl_color(colors[event->weight]),
           words[event->weight], plain ? "" : ctl_color(CTL_PLAIN));
    ctl_print_line("", event->what);
}

static void take_event(void *arg, const struct event *event)
{
    struct watch *w = arg;

    if (!ended(w))
        print_event(w, event);
}

static void see_events(struct watch *w, json_t *status)
{
    json_t *peers = live_ask(&w->live, ctl_plain_request("peers"));
    const struct events_seen before = {w->status, w->peers}, now = {status, peers};

    if (peers == NULL)
        return;
    events_between(w->status != NULL ? &before : NULL, &now, take_event, w);
    json_decref(w->status);
    json_decref(w->peers);
    w->status = json_incref(status);
    w->peers = peers;
}

/* ---- counters ---- */

static void print_change(const struct watch *w, const struct change *change,
                         const char *place)
{
    char when[TIME_TEXT_SIZE], total[24] = "?";

    if (w->ctl->json) {
        ctl_print_json_new(
            json_pack("{s:I, s:s, s:I, s:I, s:o, s:s*}", "time_ms",
                      (json_int_t)clock_wall_ms(), "counter", change->name, "counts",
                      (json_int_t)change->counts, "amount", (json_int_t)change->amount,
                      "total", change->known ? json_integer(change->total) : json_null(),
                      "position", place));
        return;
    }
    if (change->known)
        snprintf(total, sizeof total, "%" PRId64, change->total);
    time_text_plain(clock_wall_ms(), when);
    printf("%s %-24s %+10" PRId64 " %14s\n", when, change->name, change->amount, total);
}

/* Of several lines only the last one says where all of them are told: whoever goes on from another one gets again
 * what stands behind it, rather than lose it. */
static void tell_changes(struct watch *w)
{
    char before[HISTORY_POSITION_SIZE], after[HISTORY_POSITION_SIZE];
    struct wal_mark at;

    history_position(w->changes.history, &at);
    history_position_format(&w->told, before);
    history_position_format(&at, after);
    for (struct change *c = w->changes.table; c != NULL && !ended(w); c = c->hh.next) {
        bool last = c->hh.next == NULL;

        print_change(w, c, last ? after : w->told_any ? before : NULL);
        w->printed++;
        if (!last)
            continue;
        w->told = at;
        w->told_any = true;
    }
    changes_clear(&w->changes);
}

static void tell_gone(struct watch *w, enum history_position place)
{
    const char *what =
        place == HISTORY_RELEASED
            ? "the log no longer has the position where watch left off: later counts "
              "that were removed are not shown"
            : "this node's log was replaced: counts in between are not shown";

    ctl_complain("%s; continuing from the oldest count in the log", what);
    w->gone = true;
    if (w->ctl->json)
        ctl_print_json_new(json_pack("{s:I, s:b, s:s}", "time_ms",
                                     (json_int_t)clock_wall_ms(), "gone", 1, "what",
                                     what));
}

/* Where the log may be another one than before, and what is behind the place may be no more. */
static enum ctl_exit find_place(struct watch *w, const json_t *status)
{
    struct history *h = w->changes.history;
    enum history_position place;
    struct wal_mark at;

    if (w->live.changed && history_position(h, &at))
        history_resume(h, at, false);
    place = changes_where(&w->changes, status);
    if (place == HISTORY_UNREADABLE)
        return CTL_FAILED;
    if (place == HISTORY_VALID)
        return CTL_OK;
    tell_gone(w, place);
    history_rewind(h, history_default_span(h));
    w->told_any = false;
    return CTL_OK;
}

static enum ctl_exit see_changes(struct watch *w, const json_t *status)
{
    enum ctl_exit code = find_place(w, status);

    do {
        if (code == CTL_OK)
            code = changes_read(&w->changes, status);
        /* Without the totals all stays in the table until the node answers again. */
        if (code != CTL_OK || !changes_totals(&w->changes, &w->live))
            return code;
        tell_changes(w);
        flush_lines();
    } while (w->changes.more && !ended(w));
    return code;
}

/* ---- both ---- */

static enum ctl_exit turn(struct watch *w, bool events)
{
    json_auto_t *status = live_status(&w->live);
    enum ctl_exit code = CTL_OK;

    live_report_outage(&w->live);
    if (status == NULL)
        return CTL_OK;
    if (events)
        see_events(w, status);
    else
        code = see_changes(w, status);
    flush_lines();
    return code;
}

/* As the node is at the start. */
static void begin(struct watch *w, const char *from)
{
    ctl_require_running(w->ctl, "cannot watch for changes");
    json_auto_t *status = ctl_must_request(w->ctl, ctl_plain_request("status"));

    if (from == NULL)
        changes_skip(&w->changes, status);
    live_note_process(&w->live, status);
    w->told_any = history_position(w->changes.history, &w->told);
}

static enum ctl_exit run(struct watch *w, bool events, const char *from)
{
    enum ctl_exit code = CTL_OK;

    begin(w, from);
    while (code == CTL_OK && !ended(w)) {
        code = turn(w, events);
        if (code == CTL_OK && !ended(w))
            rest(w, w->live.lost ? w->live.pause_ms : events ? EVENTS_MS : TURN_MS);
    }
    if (!events && w->told_any)
        history_print_resume_hint(&w->told);
    return code == CTL_OK && w->gone ? CTL_FAILED : code;
}

static enum ctl_exit watch_notes_run(struct ctl *ctl)
{
    const struct ctl_cmdline *words = ctl->cmdline;
    const char *name = words->option[CTL_OPT_NOTES], *refused;

    if (name == NULL)
        ctl_die(CTL_USAGE,
                "--run requires --notes NOTE; for a counter, use tallyctl when");
    if (name == ctl_value_omitted)
        ctl_die(CTL_USAGE, "--notes needs a value: NOTE");
    refused = note_check_stored_name(name, strlen(name));
    if (refused != NULL)
        ctl_die(CTL_USAGE, "--notes %.80s: %s", name, refused);
    if (words->arg_count > 0 || words->option[CTL_OPT_EVENTS] != NULL ||
        words->option[CTL_OPT_FROM] != NULL || words->option[CTL_OPT_LIMIT] != NULL)
        ctl_die(CTL_USAGE,
                "--notes can be combined only with --run, whose COMMAND must be one "
                "argument: quote it");
    return watch_notes(ctl, name, words->option[CTL_OPT_RUN]);
}

static enum ctl_exit watch_run(struct ctl *ctl)
{
    const char *from = ctl->cmdline->option[CTL_OPT_FROM];
    bool events = ctl->cmdline->option[CTL_OPT_EVENTS] != NULL;
    struct watch w = {
        .ctl = ctl,
        .live = {.node = &ctl->node, .wait_ms = WAIT_MS},
        .changes = {.patterns = ctl->cmdline->arg, .count = ctl->cmdline->arg_count}};
    enum ctl_exit code;

    if (ctl->cmdline->option[CTL_OPT_NOTES] != NULL ||
        ctl->cmdline->option[CTL_OPT_RUN] != NULL)
        return watch_notes_run(ctl);
    w.limit = ctl_parse_limit(ctl);
    if (events && (from != NULL || ctl->cmdline->arg_count > 0))
        ctl_die(CTL_USAGE,
                "--events cannot be combined with --from or a PATTERN: node events are "
                "not stored in the log");
    if (from != NULL && !history_position_parse(from, &w.told))
        ctl_die(CTL_USAGE, "--from %.64s: expected a position printed by watch or log",
                from);
    changes_open(&w.changes, ctl);
    if (from != NULL)
        history_resume(w.changes.history, w.told, false);
    interrupt_catch();
    code = run(&w, events, from);
    changes_close(&w.changes);
    json_decref(w.status);
    json_decref(w.peers);
    return code;
}

const struct ctl_command ctl_watch_command = {
    .name = "watch",
    .args = "[PATTERN]...",
    .max_args = CTL_MANY_ARGS,
    .summary = "follow changes to counters or notes, or node events",
    .description =
        "Prints the amount added and the total of each counter that changes, at "
        "most five\n"
        "times a second. PATTERN is a shell glob; quote it. It keeps running across node\n"
        "restarts. On Ctrl-C it prints the POSITION to resume from; with --json, each\n"
        "line has it. --events reports peer, disk, checkpoint and alarm events "
        "instead.\n\n"
        "--notes prints the existing notes, then each note that changes. With --run, the\n"
        "shell runs COMMAND instead, retrying until it exits with status 0. The note is\n"
        "passed in $TALLY_NOTE, $TALLY_OF and $TALLY_VALUE, which is empty if the note\n"
        "has no value.\n\n"
        "Example: follow a vote\n"
        "  tallyctl watch 'vote-*'\n",
    .option = {{CTL_OPT_FROM, "resume from POSITION"},
               {CTL_OPT_LIMIT, "exit after N lines"},
               {CTL_OPT_EVENTS, "watch node events instead of counters"},
               {CTL_OPT_NOTES, "watch the notes of this name instead of counters"},
               {CTL_OPT_RUN, "with --notes: run this for each change"}},
    .value_name = {[CTL_OPT_NOTES] = "NOTE"},
    .time_codes = CTL_TIME_CODES_ALL_ARGS,
    .run = watch_run,
};
