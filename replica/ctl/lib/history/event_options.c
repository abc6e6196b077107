#include "replica/ctl/lib/history/event_options.h"

#include <fnmatch.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/conf/datetime.h"
#include "replica/ctl/lib/client/command_warnings.h"
#include "replica/ctl/lib/client/name_search.h"
#include "replica/ctl/lib/client/unknown_counter_name.h"
#include "replica/ctl/lib/history/note_options.h"
#include "replica/ctl/lib/time_codes.h"

/* ---- the range ---- */

bool event_options_have_range(const struct ctl *ctl)
{
    const char *const *option = ctl->cmdline->option;

    return option[CTL_OPT_SINCE] != NULL || option[CTL_OPT_UNTIL] != NULL ||
           option[CTL_OPT_MONTH] != NULL;
}

/* Returns true if the option is given. */
static bool parse_time(const struct ctl *ctl, enum ctl_option option, uint64_t *ms)
{
    const char *text = ctl->cmdline->option[option], *error;

    if (text == NULL)
        return false;
    error = datetime_parse(text, ctl->cmdline->option[CTL_OPT_UTC] != NULL,
                           clock_wall_ms(), ms);
    if (error != NULL)
        ctl_die(CTL_USAGE, "--%s %.64s: %s, or 10m for ten minutes ago",
                ctl_option_rows[option].name, text, error);
    return true;
}

static void parse_month(const char *const *option, struct history_filter *f)
{
    if (option[CTL_OPT_SINCE] != NULL || option[CTL_OPT_UNTIL] != NULL)
        ctl_die(CTL_USAGE, "--month cannot be combined with --since or --until");
    if (!datetime_parse_month(option[CTL_OPT_MONTH], option[CTL_OPT_UTC] != NULL,
                              clock_wall_ms(), &f->since_ms, &f->until_ms))
        ctl_die(CTL_USAGE,
                "--month %.64s: expected a month such as 2026-11, or last or this",
                option[CTL_OPT_MONTH]);
    f->has_since = f->has_until = true;
}

void event_options_parse_range(const struct ctl *ctl, struct history_filter *f)
{
    if (ctl->cmdline->option[CTL_OPT_MONTH] != NULL) {
        parse_month(ctl->cmdline->option, f);
        return;
    }
    f->has_since = parse_time(ctl, CTL_OPT_SINCE, &f->since_ms);
    f->has_until = parse_time(ctl, CTL_OPT_UNTIL, &f->until_ms);
    if (f->has_since && f->has_until && f->since_ms > f->until_ms)
        ctl_complain("--since is later than --until, so the time range is empty");
}

/* ---- the name ---- */

static const char *name_of(const struct ctl_cmdline *cmdline)
{
    const char *const *option = cmdline->option;

    if (option[CTL_OPT_NOTES] != NULL)
        return option[CTL_OPT_NOTES] != ctl_value_omitted ? option[CTL_OPT_NOTES] : NULL;
    return option[CTL_OPT_NAME] != NULL ? option[CTL_OPT_NAME] : option[CTL_OPT_COUNTER];
}

const char *event_options_typed_name(const struct ctl *ctl)
{
    return name_of(ctl->typed);
}

/* Whether a name exists also depends on the log, because the node forgets idle limits and
 * expired quotas. */
void event_options_check_name(struct ctl *ctl, const char *name, unsigned event_kinds,
                              const char *typed)
{
    const char *all_dates;
    struct unknown_name lookup;
    int kinds;

    if (typed == NULL)
        return;
    kinds = name_valid(name, strlen(name)) ? command_name_kinds(ctl, name) : -1;
    if (kinds < 0 && !(ctl_is_pattern(name) && name_search_finds(&ctl->node, name)))
        ctl_complain("no name in %s matches %s",
                     event_options_have_range(ctl) ? "this range" : "the log", typed);
    if (kinds != 0)
        return;
    lookup = unknown_name_check(&ctl->node, name);
    /* Today's name does not exist before the first call of the day. */
    all_dates = time_codes_pattern(typed);
    if (all_dates != NULL &&
        (*lookup.suggestion == '\0' || fnmatch(all_dates, lookup.suggestion, 0) == 0))
        return;
    ctl_complain("this node has no %s named %s%s",
                 event_kinds == 1U << EVENT_NOTE ? "note" : "counter, quota or limit",
                 name, lookup.hint);
}

/* ---- all options ---- */

void event_options_parse(struct ctl *ctl, struct event_selection *q)
{
    const char *const *option = ctl->cmdline->option;
    const char *all_dates = event_options_have_range(ctl)
                                ? time_codes_pattern(event_options_typed_name(ctl))
                                : NULL;

    event_options_parse_range(ctl, &q->options.filter);
    q->options.host = history_host_of(ctl);
    q->options.use_archive = true;
    q->options.subject = "changes";
    q->options.filter.node = option[CTL_OPT_NODE];
    q->options.filter.tag = option[CTL_OPT_TAG];
    q->names.name = all_dates != NULL ? all_dates : name_of(ctl->cmdline);
    if (option[CTL_OPT_KIND] != NULL)
        q->kinds = event_kind_bit(option[CTL_OPT_KIND]);
    if (option[CTL_OPT_OF] != NULL)
        note_filter_parse_key(ctl, &q->names.keys);
}
