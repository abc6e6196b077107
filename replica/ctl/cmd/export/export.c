/* replica/ctl/cmd/export/export.c: The command tallyctl export, which writes the audit
 * trail as CSV or JSON lines. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/text/csv_escape.h"
#include "common/text/time_text.h"
#include "replica/ctl/cmd/export/sums_print.h"
#include "replica/ctl/lib/history/all_events.h"
#include "replica/ctl/lib/history/count_record.h"
#include "replica/ctl/lib/history/event_list.h"
#include "replica/output/csv_print.h"
#include "replica/output/spreadsheet.h"

static const char columns[] =
    "stream,node,block,time,counter,amount,number,numbers,id,tag";

/* The state of an export, which prints either one row per count or, with --by, aggregated
 * sums. */
struct export_state {
    struct sums sums; /* used only with --by */
    bool json, excel; /* output format; plain CSV if neither is set */
    bool terminal;
};

static void print_csv(const struct export_state *e, const struct event *event)
{
    const struct block *block = event->block;
    char stream[ID_HEX + 1], id[ID_HEX + 1], time[TIME_TEXT_SIZE];
    char node_cell[CSV_CELL_SIZE], counter[CSV_CELL_SIZE];
    const struct count_number number = count_record_number(event);
    char buffer[NODE_NAME_MAX + 1];
    const char *node = event_node_name(event, buffer);

    id_format(&block->stream, stream);
    id_format(&event->id, id);
    time_text_iso(block->stamp_ms, time);
    csv_escape(node, strlen(node), node_cell);
    csv_escape(event->name.bytes, event->name.len, counter);
    printf("%s,%s,%" PRIu64 ",%s,%s,%" PRId64 ",%" PRId64 ",%s,%s,", stream, node_cell,
           block->number, time, counter, event->amount, number.value, number.status, id);
    csv_print(event->text.bytes, event->text.len, e->terminal);
    putchar('\n');
}

static void print_excel(const struct event *event)
{
    const struct block *block = event->block;
    const struct count_number number = count_record_number(event);
    char buffer[NODE_NAME_MAX + 1];
    const char *node = event_node_name(event, buffer);
    char stream[ID_HEX + 1], id[ID_HEX + 1];

    id_format(&block->stream, stream);
    id_format(&event->id, id);
    spreadsheet_put_text(stream, ID_HEX);
    spreadsheet_put_text(node, strlen(node));
    spreadsheet_put_number((int64_t)block->number);
    spreadsheet_put_time(block->stamp_ms);
    spreadsheet_put_text(event->name.bytes, event->name.len);
    spreadsheet_put_number(event->amount);
    spreadsheet_put_number(number.value);
    spreadsheet_put_text(number.status, strlen(number.status));
    spreadsheet_put_text(id, ID_HEX);
    spreadsheet_put_text(event->text.bytes, event->text.len);
    spreadsheet_end_row();
}

static void begin(void *arg)
{
    const struct export_state *e = arg;

    if (e->sums.dimensions > 0)
        return;
    if (e->excel)
        spreadsheet_begin(columns);
    else if (!e->json)
        puts(columns);
}

static void print(void *arg, const struct event *event)
{
    struct export_state *e = arg;
    const bool changes_total = count_record_changes_total(event);

    if (e->sums.dimensions > 0) {
        if (changes_total)
            sums_add(&e->sums, event);
    } else if (e->json) {
        ctl_print_json_new(count_record_json(event));
    } else if (changes_total && e->excel) {
        print_excel(event);
    } else if (changes_total) {
        print_csv(e, event);
    }
}

static void end(void *arg, bool has_failed)
{
    struct export_state *e = arg;

    if (!has_failed && e->sums.dimensions > 0 && !ctl_out_broken())
        sums_print(&e->sums, e->json ? TABLE_JSON : e->excel ? TABLE_EXCEL : TABLE_CSV);
    sums_clear(&e->sums);
}

static enum ctl_exit export_run(struct ctl *ctl)
{
    const char *by = ctl->cmdline->option[CTL_OPT_BY];
    struct export_state e = {.json = ctl->json,
                             .excel = ctl->format == TABLE_EXCEL,
                             .terminal = isatty(STDOUT_FILENO) == 1};
    const struct event_list list = {.kinds = 1U << EVENT_COUNTER,
                                    .finals = by == NULL,
                                    .begin = begin,
                                    .print = print,
                                    .end = end,
                                    .arg = &e};

    if (all_events_requested(ctl))
        return all_events_run(ctl, table_is_text(ctl->format) ? TABLE_CSV : ctl->format,
                              false);
    if (ctl->cmdline->option[CTL_OPT_OF] != NULL)
        ctl_die(CTL_USAGE, "--of requires --all");
    if (by != NULL && !sums_parse_by(by, &e.sums))
        ctl_die(CTL_USAGE,
                "--by %.64s: expected hour, day, counter or node, or a comma-separated "
                "list such as hour,counter",
                by);
    return event_list_run(ctl, &list);
}

const struct ctl_command ctl_export_command = {
    .name = "export",
    .summary = "export the log as CSV or JSON (lists: see notes)",
    .description =
        "Prints every count in the log, in the order this node received them: stream,\n"
        "node, block, time, counter, amount, number, numbers (FINAL or PROVISIONAL),\n"
        "id, tag. TIME is as for log. A tag that a spreadsheet would run as a formula\n"
        "is prefixed with an apostrophe; see man tallyctl. Old counts are read from the\n"
        "archive set in tally.conf. If some counts after --since are gone, it reports\n"
        "the time from which the list is complete and exits with status 4.\n"
        "--format excel writes CSV that Excel and LibreOffice open correctly in any\n"
        "locale, including non-ASCII characters.\n"
        "To export a list, such as a blacklist, use: tallyctl notes NAME --format csv\n\n"
        "Example: the votes since a given date, for a spreadsheet\n"
        "  tallyctl export --format excel --since 2026-11-22 >votes.csv\n"
        "Example: calls per counter and hour\n"
        "  tallyctl export --by hour,counter --since 2026-11-22\n",
    .option = {{CTL_OPT_FORMAT, "csv (the default), excel or json"},
               {CTL_OPT_BY, "sum by hour, day, counter or node, or by several"},
               {CTL_OPT_COUNTER, "only matching counters, such as 'vote-*'"},
               {CTL_OPT_NODE, "only counts taken by matching nodes"},
               {CTL_OPT_TAG, "only counts with TEXT in the tag"},
               {CTL_OPT_SINCE, "only counts at or after TIME"},
               {CTL_OPT_UNTIL, "only counts before TIME"},
               {CTL_OPT_MONTH, "only counts in a month, such as 2026-11 or last"},
               {CTL_OPT_ALL, "list changes of every kind of data"},
               {CTL_OPT_KIND, "like --all, for one kind, such as quota or limit"},
               {CTL_OPT_NAME, "like --all, for matching names"},
               {CTL_OPT_OF, "with --all: only this key"}},
    .value_name = {[CTL_OPT_BY] = "WHAT"},
    .time_codes = CTL_TIME_CODES_ALL_ARGS,
    .run = export_run,
};
