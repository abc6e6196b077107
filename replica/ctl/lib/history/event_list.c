#include "replica/ctl/lib/history/event_list.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "replica/ctl/lib/history/event_options.h"
#include "replica/ctl/lib/history/gap_warnings.h"
#include "replica/ctl/lib/interrupt.h"

enum { FOLLOW_POLL_MS = 200 };

struct event_list {
    struct event_query query;
    struct table table;
    json_t *last; /* with --limit, a ring buffer of rows until the log has been read */
    uint64_t limit, seen;
};

static void print_line(const json_t *row)
{
    const char *name = json_get_text(row, "name", ""),
               *text = json_get_text(row, "text", "");
    char when[CTL_TIME_SIZE];

    ctl_format_clock(json_get_unsigned(row, "time_ms"), when);
    printf("%s %-8s %-7s %-8s ", when, json_get_text(row, "node", "?"),
           json_get_text(row, "kind", ""), json_get_text(row, "op", ""));
    ctl_print_text(name, strlen(name));
    if (json_object_get(row, "of") != NULL) {
        fputs(" of=", stdout);
        ctl_print_key(json_get_text(row, "of", ""));
    }
    if (strchr(json_get_text(row, "period", ""), '=') != NULL)
        printf(" %s", json_get_text(row, "period", ""));
    if (json_object_get(row, "amount") != NULL)
        printf(" %+" JSON_INTEGER_FORMAT, json_get_number(row, "amount"));
    if (*text != '\0') {
        fputs("  ", stdout);
        ctl_print_text(text, strlen(text));
    }
    putchar('\n');
}

static const struct table_layout layout = {
    .column = {{"time", "time_ms", TABLE_TIME},
               {"node", "node", TABLE_TEXT},
               {"kind", "kind", TABLE_WORD},
               {"change", "op", TABLE_WORD},
               {"name", "name", TABLE_TEXT},
               {"of", "of", TABLE_KEY},
               {"period", "period", TABLE_WORD},
               {"amount", "amount", TABLE_NUMBER},
               {"text", "text", TABLE_TEXT},
               {"until", "ends_ms", TABLE_TIME}},
    .print_plain = print_line,
};

static bool matches(const struct history_filter *f, const struct event *event)
{
    return history_filter_matches_block(f, event->block, event->stream) &&
           (f->tag == NULL ||
            (event->text.len > 0 &&
             memmem(event->text.bytes, event->text.len, f->tag, strlen(f->tag)) != NULL));
}

static void keep_row(struct event_list *list, json_t *row)
{
    const int failed =
        list->seen < list->limit
            ? json_array_append_new(list->last, row)
            : json_array_set_new(list->last, (size_t)(list->seen % list->limit), row);

    if (failed)
        ctl_out_fail(ENOMEM);
    else
        list->seen++;
}

static void print_kept_rows(struct event_list *list)
{
    for (uint64_t i = list->seen - json_array_size(list->last); i < list->seen; i++)
        table_add(&list->table, json_array_get(list->last, (size_t)(i % list->limit)));
    json_decref(list->last);
    list->limit = UINT64_MAX;
}

static bool list_event(void *arg, const struct event *event)
{
    struct event_list *list = arg;

    if (!matches(&list->query.history.filter, event))
        return true;
    if (list->limit != UINT64_MAX)
        keep_row(list, event_json(event));
    else
        table_add_new(&list->table, event_json(event));
    return !ctl_out_broken() && !interrupt_seen();
}

static enum ctl_exit read_new_events(struct ctl *ctl, struct event_query *query)
{
    struct history_range range = {0};
    const enum ctl_exit code = history_lsn_range(ctl, &range.first, &range.limit);

    if (code != CTL_OK)
        return code;
    return event_query_read(query, &range) == ERR_OK ? CTL_OK : CTL_FAILED;
}

static enum ctl_exit follow(struct ctl *ctl, struct event_query *query)
{
    enum ctl_exit code = CTL_OK;

    if (!ctl->node.running) {
        ctl_complain("the node is not running, so --follow has nothing to wait for");
        return CTL_UNREACHABLE;
    }
    interrupt_catch_no_restart();
    while (code == CTL_OK && !interrupt_seen() && fflush(stdout) == 0 &&
           !ctl_out_broken()) {
        poll(NULL, 0, FOLLOW_POLL_MS);
        code = read_new_events(ctl, query);
    }
    return code;
}

bool event_list_is_requested(const struct ctl *ctl)
{
    const char *const *option = ctl->cmdline->option;

    return option[CTL_OPT_ALL] != NULL || option[CTL_OPT_KIND] != NULL ||
           option[CTL_OPT_NAME] != NULL;
}

static enum ctl_exit check_options(const char *const *option)
{
    if (option[CTL_OPT_COUNTER] != NULL || option[CTL_OPT_NOTES] != NULL)
        return ctl_usage_error(
            "with --all, use --kind and --name instead of --counter or --notes");
    if (option[CTL_OPT_BY] != NULL)
        return ctl_usage_error("--by cannot be combined with --all: use tallyctl report");
    if (option[CTL_OPT_FROM] != NULL)
        return ctl_usage_error("--from cannot be combined with --all: use --since");
    if (option[CTL_OPT_FOLLOW] != NULL && option[CTL_OPT_UNTIL] != NULL)
        return ctl_usage_error("--follow and --until are mutually exclusive");
    return CTL_OK;
}

enum ctl_exit event_list_run(struct ctl *ctl, enum table_format format)
{
    struct event_list list = {0};
    enum ctl_exit code;

    if (check_options(ctl->cmdline->option) != CTL_OK ||
        !ctl_parse_limit(ctl, &list.limit))
        return CTL_USAGE;
    code = event_options_open(&list.query, ctl, list_event, &list);
    if (code == CTL_OK) {
        /* Aligned text buffers its rows, which would delay --follow. */
        table_begin(&list.table, &layout, table_is_text(format) ? TABLE_PLAIN : format);
        list.last = json_array();
        code = read_new_events(ctl, &list.query);
        print_kept_rows(&list);
        if (code == CTL_OK)
            gap_warnings_for_listing(ctl, &list.query.history.filter,
                                     list.query.decoder.kinds,
                                     list.query.decoder.filter.name);
        if (code == CTL_OK && ctl->cmdline->option[CTL_OPT_FOLLOW] != NULL)
            code = follow(ctl, &list.query);
        table_end(&list.table);
    }
    event_query_close(&list.query);
    return history_exit_code(&list.query.history, code);
}
