#include "replica/ctl/lib/history/event_list.h"

#include <poll.h>
#include <stdio.h>

#include "replica/ctl/lib/history/event_options.h"
#include "replica/ctl/lib/history/gap_warnings.h"
#include "replica/ctl/lib/interrupt.h"
#include "replica/history/reader/event_tail.h"

enum {
    LIMIT_MAX = 1000 * 1000, /* of --limit without --all */
    FOLLOW_POLL_MS = 200,
    FINAL_POLL_MS = 100, /* while the newest counts lack their numbers from etcd */
};

struct listing {
    struct ctl *ctl;
    const struct event_list *list;
    bool follows;
    uint64_t limit; /* UINT64_MAX without --limit */
    struct event_query query;
};

static bool print_event(void *arg, const struct event *event)
{
    const struct event_list *list = ((const struct listing *)arg)->list;

    list->print(list->arg, event);
    return !ctl_out_broken() && !interrupt_seen();
}

/* ---- reading ---- */

/* Reads to the current end of the log, into `tail` unless that is NULL. The FINAL numbers of the
 * newest counts may be logged later, so it polls for more while they are missing. */
static enum ctl_exit read_to_end(struct listing *l, struct event_tail *tail)
{
    uint64_t deliver_limit = 0;

    for (;;) {
        struct history_range range;
        const enum ctl_exit code = history_get_range(l->ctl, &range);

        if (code != CTL_OK)
            return code;
        if (deliver_limit == 0)
            deliver_limit = range.limit;
        range.deliver_limit = deliver_limit;
        range.wait_for_finals = l->ctl->node.running;
        if ((tail != NULL ? event_tail_read(tail, &range)
                          : event_query_read(&l->query, &range)) != ERR_OK)
            return CTL_FAILED;
        if (!history_extent(l->query.history)->finals_pending || interrupt_seen())
            return CTL_OK;
        poll(NULL, 0, FINAL_POLL_MS);
    }
}

static enum ctl_exit print_past(struct listing *l)
{
    struct event_tail tail = {.query = &l->query, .wanted = l->limit};
    const bool has_limit = l->limit != UINT64_MAX;
    enum ctl_exit code = has_limit ? read_to_end(l, &tail) : CTL_OK;

    if (l->follows)
        interrupt_catch_no_restart();
    if (!has_limit)
        code = read_to_end(l, NULL);
    else if (code == CTL_OK)
        event_tail_deliver(&tail);
    event_tail_clear(&tail);
    return code;
}

static enum ctl_exit follow(struct listing *l)
{
    enum ctl_exit code = CTL_OK;
    struct wal_mark position;

    if (!l->ctl->node.running) {
        ctl_complain("the node is not running, so --follow has nothing to wait for");
        code = CTL_UNREACHABLE;
    }
    while (code == CTL_OK && !interrupt_seen() && fflush(stdout) == 0 &&
           !ctl_out_broken()) {
        poll(NULL, 0, FOLLOW_POLL_MS);
        code = read_to_end(l, NULL);
    }
    fflush(stdout);
    if (l->list->kinds != 0 && history_position(l->query.history, &position))
        history_print_resume_hint(&position);
    return code;
}

static void print_warnings(struct ctl *ctl, const struct event_query *q)
{
    /* A job that resumes has read too little to know the name. */
    if (ctl->cmdline->option[CTL_OPT_FROM] == NULL && !q->decoder.name_seen)
        event_options_check_name(ctl, q->names.name, q->kinds,
                                 event_options_typed_name(ctl));
    gap_warnings_for_listing(ctl, q, event_options_typed_name(ctl));
}

static enum ctl_exit print_events(struct listing *l)
{
    const struct event_list *list = l->list;
    enum ctl_exit code;

    list->begin(list->arg);
    code = print_past(l);
    if (code == CTL_OK && !l->query.stopped)
        print_warnings(l->ctl, &l->query);
    if (code == CTL_OK && l->follows)
        code = follow(l);
    list->end(list->arg, code != CTL_OK);
    return code == CTL_OK && event_query_lacks_blocks(&l->query) ? CTL_INCOMPLETE : code;
}

/* ---- options ---- */

static void parse_options(struct listing *l)
{
    struct event_query *q = &l->query;
    struct event_selection selection = {0};

    l->limit = ctl_parse_limit(l->ctl);
    event_options_parse(l->ctl, &selection);
    event_query_select(q, selection);
    if (l->limit != UINT64_MAX && l->limit > LIMIT_MAX && l->list->kinds != 0)
        ctl_die(CTL_USAGE, "--limit: expected at most %d", LIMIT_MAX);
    if (l->follows && q->options.filter.has_until)
        ctl_die(CTL_USAGE, "--follow and %s are mutually exclusive",
                l->ctl->cmdline->option[CTL_OPT_MONTH] != NULL ? "--month" : "--until");
    /* Fetched blocks have no position of their own, and --limit counts back from the log's end. */
    q->options.use_fetched = !l->follows && l->limit == UINT64_MAX &&
                             l->ctl->cmdline->option[CTL_OPT_FROM] == NULL;
    q->options.finals = l->list->finals;
    q->options.checks_whole_range = l->list->kinds == 0 && q->options.filter.has_since;
    if (l->list->kinds != 0)
        q->kinds = l->list->kinds;
    q->names.hides_reserved = q->kinds == 1U << EVENT_NOTE;
    if (l->list->kinds == 1U << EVENT_COUNTER)
        q->options.subject = "counts";
}

enum ctl_exit event_list_run(struct ctl *ctl, const struct event_list *list)
{
    const char *from = ctl->cmdline->option[CTL_OPT_FROM];
    struct listing l = {.ctl = ctl,
                        .list = list,
                        .follows = ctl->cmdline->option[CTL_OPT_FOLLOW] != NULL,
                        .query = {.fn = print_event, .arg = &l}};
    struct wal_mark position;
    enum ctl_exit code;

    parse_options(&l);
    if (from != NULL && !history_position_parse(from, &position))
        ctl_die(CTL_USAGE, "--from %.64s: expected a position printed by --follow", from);
    if (event_query_open(&l.query) != ERR_OK)
        ctl_must(CTL_FAILED);
    if (from != NULL)
        history_resume(l.query.history, position, false);
    code = print_events(&l);
    event_query_close(&l.query);
    return code;
}
