/* replica/ctl/cmd/export/export.c: The command tallyctl export, which writes the audit
 * trail as CSV or JSON lines. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/text/csv_escape.h"
#include "replica/ctl/cmd/export/sums_print.h"
#include "replica/ctl/lib/history/event_list.h"
#include "replica/ctl/lib/history/gap_warnings.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/output/csv_print.h"
#include "replica/output/spreadsheet.h"

static const char columns[] =
    "stream,node,block,time,counter,amount,number,numbers,id,tag";

/* The state of an export, which prints either one row per count or, with --by, aggregated
 * sums. */
struct export_state {
    struct sums sums; /* used only with --by */
    bool alloc_ok;    /* false once an allocation for `sums` has failed */
    bool json, excel; /* output format; plain CSV if neither is set */
    bool terminal;
};

static void print_csv(const struct export_state *e, const struct history_count *count)
{
    const struct block *block = count->block;
    const struct op *op = count->op;
    char stream[ID_HEX + 1], id[ID_HEX + 1], node[NODE_NAME_MAX + 1], time[CTL_TIME_SIZE];
    char node_cell[CSV_CELL_SIZE], counter[CSV_CELL_SIZE];
    struct history_number number = history_number(count);

    id_format(&block->stream, stream);
    id_format(&op->id, id);
    ctl_format_time(block->stamp_ms, time);
    history_node_name(count, node);
    csv_escape(node, strlen(node), node_cell);
    csv_escape(op->key, op->key_len, counter);
    printf("%s,%s,%" PRIu64 ",%s,%s,%" PRId64 ",%" PRId64 ",%s,%s,", stream, node_cell,
           block->number, time, counter, op_amount(op), number.value, number.status, id);
    csv_print(op->text, op->text_len, e->terminal);
    putchar('\n');
}

static void print_excel(const struct history_count *count)
{
    const struct block *block = count->block;
    const struct op *op = count->op;
    struct history_number number = history_number(count);
    char stream[ID_HEX + 1], id[ID_HEX + 1], node[NODE_NAME_MAX + 1];

    id_format(&block->stream, stream);
    id_format(&op->id, id);
    history_node_name(count, node);
    spreadsheet_put_text(stream, ID_HEX);
    spreadsheet_put_text(node, strlen(node));
    spreadsheet_put_number((int64_t)block->number);
    spreadsheet_put_time(block->stamp_ms);
    spreadsheet_put_text(op->key, op->key_len);
    spreadsheet_put_number(op_amount(op));
    spreadsheet_put_number(number.value);
    spreadsheet_put_text(number.status, strlen(number.status));
    spreadsheet_put_text(id, ID_HEX);
    spreadsheet_put_text(op->text, op->text_len);
    spreadsheet_end_row();
}

static bool print_count(void *arg, const struct history_count *count)
{
    struct export_state *e = arg;

    if (e->sums.dimensions > 0)
        return e->alloc_ok = sums_add(&e->sums, count);
    /* Skip ops that change no total, such as retiring a counter. */
    if (!e->json && op_amount(count->op) == 0 && history_op_name(count->op) != NULL)
        return !ctl_out_broken();

    if (e->json)
        ctl_print_json_new(history_json(count));
    else if (e->excel)
        print_excel(count);
    else
        print_csv(e, count);
    return !ctl_out_broken();
}

static void print_header(const struct export_state *e)
{
    if (e->sums.dimensions > 0)
        return;
    if (e->excel)
        spreadsheet_begin(columns);
    else if (!e->json)
        puts(columns);
}

static enum ctl_exit print_sums(struct export_state *e)
{
    if (!e->alloc_ok) {
        ctl_complain("out of memory");
        return CTL_FAILED;
    }
    sums_print(&e->sums, e->json    ? SUMS_FORMAT_JSON
                         : e->excel ? SUMS_FORMAT_EXCEL
                                    : SUMS_FORMAT_CSV);
    return CTL_OK;
}

static enum ctl_exit export_run(struct ctl *ctl)
{
    const char *by = ctl->cmdline->option[CTL_OPT_BY];
    struct export_state e = {.alloc_ok = true,
                             .json = ctl->json,
                             .excel = ctl->format == TABLE_EXCEL,
                             .terminal = isatty(STDOUT_FILENO) == 1};
    struct history history = {.host = history_host_of(ctl), .use_archive = true};
    enum ctl_exit code;

    if (event_list_is_requested(ctl))
        return event_list_run(ctl, table_is_text(ctl->format) ? TABLE_CSV : ctl->format);
    if (ctl->cmdline->option[CTL_OPT_OF] != NULL)
        return ctl_usage_error("--of requires --all");
    if (!history_filter_parse(ctl, &history.filter))
        return CTL_USAGE;
    if (by != NULL && !sums_parse_by(by, &e.sums))
        return ctl_usage_error(
            "--by %.64s: expected hour, day, counter or node, or a comma-separated "
            "list such as hour,counter",
            by);
    history.finals = by == NULL; /* Sums do not need the counts' FINAL numbers. */
    code = history_open(&history);
    if (code == CTL_OK) {
        print_header(&e);
        code = history_read(&history, print_count, &e);
    }
    if (code == CTL_OK && by != NULL)
        code = print_sums(&e);
    if (code == CTL_OK)
        gap_warnings_for_listing(ctl, &history.filter, 1U << EVENT_COUNTER,
                                 history.filter.counter);
    sums_clear(&e.sums);
    history_close(&history);
    return history_exit_code(&history, code);
}

const struct ctl_command ctl_export_command = {
    .name = "export",
    .summary = "export the audit trail as CSV or JSON lines",
    .description =
        "Prints every count in the log, in the order this node received them: stream,\n"
        "node, block, time, counter, amount, number, numbers (FINAL or PROVISIONAL),\n"
        "id, tag. TIME is as for log. A tag that a spreadsheet would run as a formula\n"
        "is prefixed with an apostrophe; see man tallyctl. Old counts are read from the\n"
        "archive set in tally.conf. If some counts after --since are gone, it reports\n"
        "the time from which the list is complete and exits with status 4.\n"
        "--format excel writes CSV that Excel and LibreOffice open correctly in any\n"
        "locale, including non-ASCII characters.\n\n"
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
               {CTL_OPT_ALL, "list changes of every kind of data"},
               {CTL_OPT_KIND, "like --all, for one kind, such as quota or limit"},
               {CTL_OPT_NAME, "like --all, for matching names"},
               {CTL_OPT_OF, "with --all: only this key"}},
    .value_name = {[CTL_OPT_BY] = "WHAT"},
    .time_codes = CTL_TIME_CODES_ALL_ARGS,
    .run = export_run,
};
