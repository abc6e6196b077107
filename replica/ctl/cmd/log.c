/* replica/ctl/cmd/log.c: tallyctl log: prints the counts or the changes of notes in the
 * log, and those to come. */
#include <string.h>

#include "common/request/note_validation.h"
#include "replica/ctl/lib/history/all_events.h"
#include "replica/ctl/lib/history/count_record.h"
#include "replica/ctl/lib/history/event_list.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/ctl/lib/history/note_record.h"

struct printer {
    const struct ctl *ctl;
    bool notes; /* the events are those of notes instead of counters */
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
               {"change", "op", TABLE_WORD},
               {"by", "by", TABLE_TEXT}},
};
static const struct table_layout notes_layout = {
    .column = {{"time", "time_ms", TABLE_TIME},
               {"node", "node", TABLE_TEXT},
               {"change", "op", TABLE_WORD},
               {"note", "name", TABLE_TEXT},
               {"of", "of", TABLE_KEY},
               {"value", "value", TABLE_TEXT},
               {"until", "ends_ms", TABLE_TIME},
               {"by", "by", TABLE_TEXT}},
};

static void begin(void *arg)
{
    struct printer *p = arg;

    table_begin(&p->table, p->notes ? &notes_layout : &counts_layout, p->ctl->format);
    if (p->ctl->format != TABLE_ALIGNED)
        return;
    if (p->notes)
        note_record_print_header();
    else
        count_record_print_header();
}

static void print_row(struct printer *p, const struct event *event)
{
    json_t *json = p->notes ? note_record_json(event) : count_record_json(event);
    char position[HISTORY_POSITION_SIZE];

    if (p->ctl->cmdline->option[CTL_OPT_FOLLOW] != NULL && event->is_last) {
        history_position_format(&event->after, position);
        json_object_set_new(json, "position", json_string(position));
    }
    /* JSON has both the local and the FINAL number. CSV shows the same one as text. */
    if (!p->ctl->json && !p->notes) {
        const struct count_number number = count_record_number(event);

        json_object_set_new(json, "number", json_integer(number.value));
        json_object_set_new(json, "numbers", json_string(number.status));
    }
    table_add_new(&p->table, json);
}

static void print(void *arg, const struct event *event)
{
    struct printer *p = arg;

    if (!table_is_text(p->ctl->format))
        print_row(p, event);
    else if (p->notes)
        note_record_print(event);
    else
        count_record_print(event);
}

static void end(void *arg, bool has_failed)
{
    struct printer *p = arg;

    (void)has_failed;
    table_end(&p->table);
}

static void check_notes_options(const char *const *option)
{
    const char *name = option[CTL_OPT_NOTES], *error;

    if (name == NULL && option[CTL_OPT_OF] != NULL)
        ctl_die(CTL_USAGE, "--of requires --notes or --all");
    if (name == NULL)
        return;
    if (option[CTL_OPT_COUNTER] != NULL || option[CTL_OPT_TAG] != NULL)
        ctl_die(CTL_USAGE, "--notes cannot be combined with --counter or --tag");
    if (name == ctl_value_omitted || ctl_is_pattern(name))
        return;
    error = note_check_stored_name(name, strlen(name));
    if (error != NULL)
        ctl_die(CTL_USAGE, "--notes %.80s: %s", name, error);
}

static enum ctl_exit log_run(struct ctl *ctl)
{
    const bool notes = ctl->cmdline->option[CTL_OPT_NOTES] != NULL;
    struct printer p = {.ctl = ctl, .notes = notes};
    const struct event_list list = {.kinds = 1U << (notes ? EVENT_NOTE : EVENT_COUNTER),
                                    .finals = !notes,
                                    .begin = begin,
                                    .print = print,
                                    .end = end,
                                    .arg = &p};

    if (all_events_requested(ctl))
        return all_events_run(ctl, ctl->format, true);
    check_notes_options(ctl->cmdline->option);
    return event_list_run(ctl, &list);
}

const struct ctl_command ctl_log_command = {
    .name = "log",
    .summary = "list counts, or other changes, with time and author",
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
               {CTL_OPT_MONTH, "only counts in a month, such as 2026-11 or last"},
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
