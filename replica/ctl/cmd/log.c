/* replica/ctl/cmd/log.c: tallyctl log: prints the counts or the changes of notes in the
 * log, and those to come. */
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/ctl/lib/history/event_list.h"
#include "replica/ctl/lib/history/gap_warnings.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/ctl/lib/history/note_options.h"
#include "replica/ctl/lib/history/note_record.h"
#include "replica/ctl/lib/interrupt.h"

enum {
    FOLLOW_MS = 200,        /* between two looks at the log's end */
    LAST_MAX = 1000 * 1000, /* of --limit */
    RECENT_MORE =
        4, /* The last counts are looked for in so many times more segments each time. */
};

/* ---- one count ---- */

struct printing {
    const struct ctl *ctl;
    bool notes;    /* the records are changes of notes instead of counts */
    bool places;   /* say where to go on behind a block */
    uint64_t skip; /* counts of the first block to leave out */
    uint64_t left; /* lines still to print */
    struct table table;
};

/* The columns of CSV. Text has fixed widths instead, because --follow cannot buffer rows. */
static const struct table_layout counts_layout = {
    .column = {{"time", "time_ms", TABLE_TIME},
               {"node", "node", TABLE_TEXT},
               {"counter", "counter", TABLE_TEXT},
               {"amount", "amount", TABLE_NUMBER},
               {"number", "number", TABLE_NUMBER},
               {"numbers", "numbers", TABLE_WORD},
               {"tag", "tag", TABLE_TEXT},
               {"change", "op", TABLE_WORD}},
};
static const struct table_layout notes_layout = {
    .column = {{"time", "time_ms", TABLE_TIME},
               {"node", "node", TABLE_TEXT},
               {"change", "op", TABLE_WORD},
               {"note", "name", TABLE_TEXT},
               {"of", "of", TABLE_KEY},
               {"value", "value", TABLE_TEXT},
               {"until", "ends_ms", TABLE_TIME}},
};

static void print_line(const struct history_count *count)
{
    const struct op *op = count->op;
    const struct history_number number = history_number(count);
    char when[CTL_TIME_SIZE], node[NODE_NAME_MAX + 1], amount[24];

    ctl_format_clock(count->block->stamp_ms, when);
    snprintf(amount, sizeof amount, "%+" PRId64, op->value);
    printf("%s %-8s %-16.*s %6s %9" PRId64 " %-5s ", when, history_node_name(count, node),
           op->key_len, op->key,
           history_op_name(op) != NULL ? history_op_name(op) : amount, number.value,
           strcmp(number.status, "PROVISIONAL") == 0 ? "PROV." : number.status);
    ctl_print_text(op->text, op->text_len);
    putchar('\n');
}

static void print_row(struct printing *p, const struct history_count *count)
{
    json_t *json = p->notes ? note_record_json(count) : history_json(count);
    char place[HISTORY_POSITION_SIZE];

    if (json != NULL && p->places && count->last) {
        history_position_format(&count->after, place);
        json_object_set_new(json, "position", json_string(place));
    }
    /* JSON has both the local and the FINAL number. CSV shows the same one as text. */
    if (!p->ctl->json && !p->notes) {
        const struct history_number number = history_number(count);

        json_object_set_new(json, "number", json_integer(number.value));
        json_object_set_new(json, "numbers", json_string(number.status));
    }
    table_add_new(&p->table, json);
}

static bool print_count(void *arg, const struct history_count *count)
{
    struct printing *p = arg;

    if (p->skip > 0) {
        p->skip--;
        return true;
    }
    if (p->left == 0)
        return false;
    p->left--;
    if (!table_is_text(p->ctl->format))
        print_row(p, count);
    else if (p->notes)
        note_record_print(count);
    else
        print_line(count);
    return !ctl_out_broken() && !interrupt_seen();
}

/* For people: programs get the lines alone. */
static void print_head(const struct printing *p)
{
    if (p->ctl->format != TABLE_ALIGNED)
        return;
    if (p->notes) {
        note_record_print_header();
        return;
    }
    printf("%s%-*s %-8s %-16s %6s %9s %-5s %s%s\n", ctl_color(CTL_BOLD),
           ctl_clock_width(), "time", "node", "counter", "amount", "number", "", "tag",
           ctl_color(CTL_PLAIN));
}

/* ---- the last N ---- */

/* Where one of the last N stands. */
struct place {
    struct wal_mark before; /* its block */
    bool first;             /* there is nothing before its block */
    uint64_t index;
};

struct last {
    const struct history *history;
    struct place *ring;
    uint64_t size, seen;
};

static bool note_place(void *arg, const struct history_count *count)
{
    struct last *last = arg;

    last->ring[last->seen++ % last->size] =
        (struct place){count->before, !last->history->has_position, count->index};
    return !interrupt_seen();
}

/* Reads as much of the log's end as it takes, then stands where the last n begin; *skip: counts of the block there that go before. */
static enum ctl_exit seek_last(struct history *h, uint64_t n, uint64_t *skip)
{
    struct last last = {.history = h, .size = n};
    const struct place *place;
    enum ctl_exit code;

    if (n > LAST_MAX)
        return ctl_usage_error("--limit: expected at most %d", LAST_MAX);
    last.ring = calloc(n, sizeof *last.ring);
    if (last.ring == NULL) {
        ctl_complain("out of memory");
        return CTL_FAILED;
    }
    h->max_segments = 1;
    do {
        last.seen = 0;
        h->at = (struct wal_mark){0};
        h->has_position = h->validated = false;
        h->keep_files_open = true;
        code = history_read(h, note_place, &last);
        h->max_segments *= RECENT_MORE;
    } while (code == CTL_OK && last.seen < n && h->has_older && !interrupt_seen());
    h->max_segments = 0;
    if (code == CTL_OK && last.seen > 0) {
        place = &last.ring[last.seen > n ? last.seen % n : 0];
        *skip = place->index;
        h->at = place->before;
        h->has_position = !place->first;
    }
    free(last.ring);
    return code;
}

/* ---- follow ---- */

static enum ctl_exit follow(struct history *h, struct printing *p)
{
    enum ctl_exit code = CTL_OK;

    if (!p->ctl->node.running) {
        ctl_complain("the node is not running, so --follow has nothing to wait for");
        code = CTL_UNREACHABLE;
    }
    while (code == CTL_OK && !interrupt_seen() && fflush(stdout) == 0 &&
           !ctl_out_broken()) {
        poll(NULL, 0, FOLLOW_MS);
        code = history_read(h, print_count, p);
    }
    fflush(stdout);
    if (h->has_position)
        history_print_resume_hint(&h->at);
    return code;
}

static enum ctl_exit list(const struct ctl *ctl, struct history *h, uint64_t limit,
                          bool following)
{
    struct printing p = {.ctl = ctl,
                         .notes = h->filter.notes != NULL,
                         .places = following,
                         .left = UINT64_MAX};
    enum ctl_exit code = CTL_OK;

    if (limit != UINT64_MAX)
        code = seek_last(h, limit, &p.skip);
    /* What has come since the last N were looked for is not among them. */
    if (!following)
        p.left = limit;
    if (code != CTL_OK)
        return code;
    table_begin(&p.table, p.notes ? &notes_layout : &counts_layout, ctl->format);
    print_head(&p);
    h->finals = !p.notes;
    code = history_read(h, print_count, &p);
    if (code == CTL_OK && following)
        code = follow(h, &p);
    table_end(&p.table);
    return code;
}

/* With --notes, makes *filter select changes of notes. *notes must outlive it. */
static enum ctl_exit select_notes(struct ctl *ctl, struct history_filter *filter,
                                  struct note_filter *notes)
{
    const char *const *option = ctl->cmdline->option;

    if (option[CTL_OPT_NOTES] == NULL)
        return option[CTL_OPT_OF] != NULL
                   ? ctl_usage_error("--of requires --notes or --all")
                   : CTL_OK;
    if (filter->counter != NULL || filter->tag != NULL)
        return ctl_usage_error("--notes cannot be combined with --counter or --tag");
    filter->notes = notes;
    return note_filter_parse(ctl, notes);
}

static enum ctl_exit log_run(struct ctl *ctl)
{
    const char *from = ctl->cmdline->option[CTL_OPT_FROM];
    bool following = ctl->cmdline->option[CTL_OPT_FOLLOW] != NULL;
    struct history history = {.host = history_host_of(ctl), .use_archive = true};
    struct note_filter notes;
    uint64_t limit;
    enum ctl_exit code;

    if (event_list_is_requested(ctl))
        return event_list_run(ctl, ctl->format);
    if (!ctl_parse_limit(ctl, &limit) || !history_filter_parse(ctl, &history.filter))
        return CTL_USAGE;
    if (following && history.filter.has_until)
        return ctl_usage_error("--follow and --until are mutually exclusive");
    if (from != NULL && !history_position_parse(from, &history.at))
        return ctl_usage_error("--from %.64s: expected a position printed by --follow",
                               from);
    history.has_position = from != NULL;
    code = select_notes(ctl, &history.filter, &notes);
    if (code != CTL_OK)
        return code;
    if (following)
        interrupt_catch_no_restart();
    code = history_open(&history);
    if (code == CTL_OK && history.filter.notes != NULL)
        gap_warnings_for_listing(ctl, &history.filter, 1U << EVENT_NOTE, notes.name);
    else if (code == CTL_OK)
        gap_warnings_for_listing(ctl, &history.filter, 1U << EVENT_COUNTER,
                                 history.filter.counter);
    if (code == CTL_OK)
        code = list(ctl, &history, limit, following);
    history_close(&history);
    return history_exit_code(&history, code);
}

const struct ctl_command ctl_log_command = {
    .name = "log",
    .summary = "list counts, or other changes, with time and node",
    .description =
        "Numbers are FINAL or PROV. (PROVISIONAL: other nodes may have issued the same\n"
        "number). TIME is 2026-11-23T15:04:05Z, '2026-11-23 15:04', 15:04, or 10m for\n"
        "ten minutes ago; see man tallyctl for other formats. On exit, --follow prints\n"
        "the POSITION to resume from; with --json, the last count of each block has it\n"
        "too. Old counts are read from the archive set in tally.conf. If some counts\n"
        "after --since are gone, it reports the time from which the list is complete and\n"
        "exits with status 4.\n\n"
        "Example: show the last 20 votes, then follow new ones\n"
        "  tallyctl log --counter 'vote-*' --limit 20 --follow\n"
        "Example: find out when a number was blocked and unblocked\n"
        "  tallyctl log --notes blacklist --of '+49 30 1234567'\n",
    .option = {{CTL_OPT_COUNTER, "only matching counters, such as 'vote-*'"},
               {CTL_OPT_NODE, "only counts taken by matching nodes"},
               {CTL_OPT_TAG, "only counts with TEXT in the tag"},
               {CTL_OPT_SINCE, "only counts at or after TIME"},
               {CTL_OPT_UNTIL, "only counts before TIME"},
               {CTL_OPT_LIMIT, "only the last N counts"},
               {CTL_OPT_FOLLOW, "keep printing new counts until Ctrl-C"},
               {CTL_OPT_FROM, "resume from POSITION"},
               {CTL_OPT_FORMAT, CTL_FORMAT_HELP},
               {CTL_OPT_NOTES, "list changes of all notes, or of NOTE, instead"},
               {CTL_OPT_ALL, "list changes of every kind of data"},
               {CTL_OPT_KIND, "like --all, for one kind, such as quota or limit"},
               {CTL_OPT_NAME, "like --all, for matching names"},
               {CTL_OPT_OF, "with --notes or --all: only this key"}},
    .time_codes = CTL_TIME_CODES_ALL_ARGS,
    .run = log_run,
};
