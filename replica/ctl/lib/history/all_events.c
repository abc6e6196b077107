#include "replica/ctl/lib/history/all_events.h"

#include <stdio.h>
#include <string.h>

#include "common/text/time_text.h"
#include "replica/ctl/lib/history/author_text.h"
#include "replica/ctl/lib/history/event_list.h"

struct printer {
    enum table_format format;
    struct table_layout layout;
    struct table table;
};

static void print_line(const json_t *row)
{
    const char *name = json_get_text(row, "name", ""),
               *text = json_get_text(row, "text", ""), *by = json_get_text(row, "by", "");
    char when[TIME_TEXT_SIZE];

    time_text_plain(json_get_unsigned(row, "time_ms"), when);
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
    author_end_line(by, strlen(by));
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

/* Aligned text buffers its rows, which would delay --follow. */
static void begin(void *arg)
{
    struct printer *p = arg;

    table_begin(&p->table, &p->layout,
                table_is_text(p->format) ? TABLE_PLAIN : p->format);
}

static void print(void *arg, const struct event *event)
{
    struct printer *p = arg;

    table_add_new(&p->table, event_json(event));
}

static void end(void *arg, bool has_failed)
{
    struct printer *p = arg;

    (void)has_failed;
    table_end(&p->table);
}

bool all_events_requested(const struct ctl *ctl)
{
    const char *const *option = ctl->cmdline->option;

    return option[CTL_OPT_ALL] != NULL || option[CTL_OPT_KIND] != NULL ||
           option[CTL_OPT_NAME] != NULL;
}

enum ctl_exit all_events_run(struct ctl *ctl, enum table_format format, bool with_author)
{
    const char *const *option = ctl->cmdline->option;
    struct printer p = {.format = format, .layout = layout};

    if (with_author)
        table_layout_append(&p.layout, (struct table_column){"by", "by", TABLE_TEXT});
    if (option[CTL_OPT_COUNTER] != NULL || option[CTL_OPT_NOTES] != NULL)
        ctl_die(CTL_USAGE,
                "with --all, use --kind and --name instead of --counter or --notes");
    if (option[CTL_OPT_BY] != NULL)
        ctl_die(CTL_USAGE, "--by cannot be combined with --all: use tallyctl report");
    if (option[CTL_OPT_FROM] != NULL)
        ctl_die(CTL_USAGE, "--from cannot be combined with --all: use --since");
    return event_list_run(
        ctl, &(struct event_list){.begin = begin, .print = print, .end = end, .arg = &p});
}
