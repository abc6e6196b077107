#include "replica/ctl/lib/client/command_warnings.h"

#include <bsd/string.h>
#include <string.h>
#include <strings.h>

#include "common/request/name_kind.h"
#include "common/request/option_warnings.h"
#include "common/request/warning.h"
#include "common/text/phone.h"

enum { TIMEOUT_MS = 1000 };

/* The commands whose arguments name something that should exist. */
static const struct name_arguments {
    const char *command;
    int count;               /* number of leading arguments that are names */
    unsigned kinds;          /* what they apply to, without --of, --for and --per */
    unsigned selected_kinds; /* what they apply to with one of these options */
} name_arguments[] = {
    {"get", CTL_MANY_ARGS, NAME_COUNTER | NAME_QUOTA, NAME_ANY_QUOTA},
    {"add", 1, NAME_COUNTER, NAME_ANY_QUOTA},
    {"set", 1, NAME_COUNTER, NAME_ANY_QUOTA},
    {"when", 1, NAME_COUNTER | NAME_QUOTA, NAME_ANY_QUOTA},
    {"counters", 1, NAME_COUNTER, 0},
    {"watch", CTL_MANY_ARGS, NAME_COUNTER, 0},
    {"retire", CTL_MANY_ARGS, NAME_COUNTER, 0},
    {"recall", CTL_MANY_ARGS, NAME_ANY_NOTE, NAME_ANY_NOTE},
    {"forget", CTL_MANY_ARGS, NAME_ANY_NOTE | NAME_ANY_QUOTA,
     NAME_ANY_NOTE | NAME_ANY_QUOTA},
    {"notes", 1, NAME_ANY_NOTE, 0},
    /* close checks the kind itself, because only its response is exact about votes. */
    {"close", CTL_MANY_ARGS, NAME_KEYED | NAME_UNKEYED, 0},
    {"quotas", 1, NAME_ANY_QUOTA, 0},
    {"limits", 1, NAME_ANY_LIMIT | NAME_ANY_QUOTA, 0},
};

static void print_warning(const struct warning *warning)
{
    ctl_complain("warning: %s: %s", warning->name, warning->advice);
}

/* Sends the request "kinds". Errors: as ctl_node_try_request() */
static enum err request_name(struct ctl *ctl, const char *name, unsigned timeout_ms,
                             struct command_name *found)
{
    json_auto_t *response = NULL;
    const enum err err = ctl_node_try_request(
        &ctl->node, json_pack("{s:s, s:s}", "do", "kinds", "name", name), timeout_ms,
        &response);

    *found = (struct command_name){.kinds = -1};
    if (err != ERR_OK)
        return err;
    found->kinds = (int)json_get_number(response, "kinds");
    found->periods = (unsigned)json_get_number(response, "periods");
    found->means = (unsigned)json_get_number(response, "means");
    return ERR_OK;
}

/* Looks up a name for a warning, which is not worth a long wait. */
static struct command_name try_name(struct ctl *ctl, const char *name)
{
    struct command_name found = {.kinds = -1};

    if (ctl->node.running && ctl->node.socket == NULL)
        (void)request_name(ctl, name, TIMEOUT_MS, &found);
    return found;
}

int command_name_kinds(struct ctl *ctl, const char *name)
{
    return try_name(ctl, name).kinds;
}

struct command_name command_name_lookup(struct ctl *ctl, const char *name)
{
    struct command_name found;
    const enum err err = request_name(ctl, name, CTL_TIMEOUT_MS, &found);

    if (err != ERR_OK && err != ERR_REFUSED)
        ctl_die(CTL_UNREACHABLE, "nothing was changed: the node does not respond");
    return found;
}

/* Returns the enum name_period that --for or --per gives, or 0. */
static unsigned wanted_period(const struct ctl_cmdline *cmdline)
{
    const char *per = cmdline->option[CTL_OPT_PER];

    if (per != NULL && strcasecmp(per, "none") == 0)
        return NAME_PERIOD_NONE;
    for (unsigned unit = 0; per != NULL && unit < CALENDAR_UNITS; unit++)
        if (strcasecmp(per, verb_calendar_units[unit]) == 0)
            return (unsigned)NAME_PERIOD_CALENDAR << unit;
    return cmdline->option[CTL_OPT_FOR] != NULL ? NAME_PERIOD_DURATION : 0;
}

/* A correction changes one total, and warns of every other kind and period that the name
 * has. It does not guess which one calls use, because a mistaken correction creates a
 * total too. */
static void warn_other_totals(const char *name, unsigned kinds, unsigned periods)
{
    static const struct {
        unsigned kind, period;
        const char *text;
    } totals[] = {
        {NAME_COUNTER, 0, "as a counter"},
        {NAME_QUOTA, 0, "as a quota without --of"},
        {NAME_KEYED_QUOTA, 0, "as a quota with --of KEY"},
        {0, NAME_PERIOD_NONE, "without a period"},
        {0, NAME_PERIOD_CALENDAR << CALENDAR_HOUR, "with --per hour"},
        {0, NAME_PERIOD_CALENDAR << CALENDAR_DAY, "with --per day"},
        {0, NAME_PERIOD_CALENDAR << CALENDAR_WEEK, "with --per week"},
        {0, NAME_PERIOD_CALENDAR << CALENDAR_MONTH, "with --per month"},
        {0, NAME_PERIOD_DURATION, "with --for DURATION"},
    };
    char list[256] = "";

    for (size_t i = 0; i < sizeof totals / sizeof *totals; i++) {
        if ((kinds & totals[i].kind) == 0 && (periods & totals[i].period) == 0)
            continue;
        strlcat(list, *list != '\0' ? " and " : "", sizeof list);
        strlcat(list, totals[i].text, sizeof list);
    }
    if (*list != '\0')
        ctl_complain("warning: %s was counted %s, but this command changes a separate "
                     "total. Check the result with tallyctl quotas %s",
                     name, list, name);
}

/* Returns those of a quota's periods that a correction does not apply to. */
static unsigned other_periods(const struct ctl_cmdline *cmdline, unsigned periods)
{
    const unsigned wanted = wanted_period(cmdline);

    /* With --of alone, the node finds the period or refuses. Counts from 0.1.0 belong to
     * every period. */
    if ((wanted == 0 && cmdline->option[CTL_OPT_OF] != NULL) ||
        periods == NAME_PERIOD_ANY)
        return 0;
    /* Prepaid credit may share its name with a cap, and every payment gives --per none. */
    if ((wanted & periods) == NAME_PERIOD_NONE)
        return 0;
    return periods & ~wanted;
}

/* Checks a name or pattern, which may be NULL. Returns false if the node cannot say. */
static bool check_name(struct ctl *ctl, const char *name, unsigned wanted)
{
    const char *command = ctl->cmdline->command;
    struct command_name found;

    if (name == NULL)
        return true;
    option_warn_unexpanded(command, "name", name, strlen(name));
    if (!name_valid(name, strlen(name)))
        return true;
    found = try_name(ctl, name);
    if (found.kinds > 0 && (found.kinds & NAME_ANY_QUOTA) != 0 &&
        ctl_is_one_of(command, "add set")) {
        /* The name alone means the quota, and any counter of that name is retired. */
        if (found.means == NAME_QUOTA && wanted == NAME_COUNTER)
            return true;
        if (found.means == NAME_QUOTA)
            wanted |= NAME_COUNTER;
        warn_other_totals(name, (unsigned)found.kinds & ~wanted,
                          other_periods(ctl->cmdline, found.periods));
        return true;
    }
    if (found.kinds > 0)
        name_kind_warn(name, strlen(name), command, wanted, (unsigned)found.kinds);
    else if (found.kinds == 0 && ctl->cmdline->option[CTL_OPT_QUOTA] != NULL)
        ctl_complain("this node has no quota named %s: see tallyctl quotas", name);
    if ((wanted & NAME_ANY_QUOTA) != 0)
        name_period_warn(name, strlen(name), command, wanted_period(ctl->cmdline),
                         found.periods);
    return found.kinds >= 0;
}

static void check_arguments(struct ctl *ctl, const struct name_arguments *row)
{
    const char *const *option = ctl->cmdline->option;
    unsigned wanted = row->kinds;

    if (option[CTL_OPT_OF] != NULL)
        wanted = row->selected_kinds & NAME_KEYED;
    else if (wanted_period(ctl->cmdline) == NAME_PERIOD_NONE)
        wanted = row->kinds; /* Without a key, that total is the counter. */
    else if (option[CTL_OPT_FOR] != NULL || option[CTL_OPT_PER] != NULL)
        wanted = row->selected_kinds & NAME_UNKEYED;
    if (option[CTL_OPT_QUOTA] != NULL)
        wanted &= NAME_ANY_QUOTA;
    for (int i = 0; i < row->count && i < ctl->cmdline->arg_count; i++)
        if (!check_name(ctl, ctl->cmdline->arg[i], wanted))
            break;
}

static void check_values(const struct ctl_cmdline *cmdline,
                         const struct ctl_command *command)
{
    const char *reason = cmdline->option[CTL_OPT_REASON];
    unsigned given = 0;

    for (enum verb_option o = 0; o < VERB_OPTIONS; o++) {
        const char *value = ctl_cmdline_option(cmdline, verb_options[o].name);

        if (value == NULL)
            continue;
        given |= 1U << o;
        option_warn_value(command->name, o, value, strlen(value));
    }
    option_warn_combination(command->name, given);
    if (reason != NULL)
        option_warn_unexpanded(command->name, "reason", reason, strlen(reason));
    if (command->has_verb_options && command->max_args == 1)
        option_warn_unexpanded(command->name, command->args, cmdline->arg[0],
                               strlen(cmdline->arg[0]));
}

/* With -d, only the node knows its calling code. */
static unsigned country_of(const struct ctl *ctl)
{
    return ctl->country != 0 ? ctl->country : ctl_status_country(ctl->node.status);
}

/* A prefix without + or a national prefix is international, so 39* for the French short numbers
 * 39XX also matches Italy. */
static void warn_of_foreign_prefix(struct ctl *ctl, const char *key)
{
    const size_t len = strlen(key);
    const unsigned country = len > 1 && key[len - 1] == '*' ? country_of(ctl) : 0;
    char prefix[PHONE_SPELLING_SIZE], number[PHONE_SPELLING_SIZE],
        national[PHONE_SPELLING_SIZE];

    if (country == 0 || !phone_parse_prefix(key, len - 1, country, prefix) ||
        prefix[0] < '1' || !phone_prefix_international(prefix, country, number) ||
        strncmp(number, prefix, sizeof number) != 0 ||
        phone_national(number, country, national))
        return;
    /* No area code within +1 begins with 0 or 1. */
    if (strncmp(number, "10", 2) != 0 && strncmp(number, "11", 2) != 0)
        ctl_complain("warning: %s also matches the numbers abroad that begin with +%s. "
                     "If you mean those, write +%s*. Otherwise delete the entry, and "
                     "write the national prefix, or each short number in full",
                     key, number, number);
}

/* Deleting such a key, with an empty value or a total of 0, is no mistake. */
static void check_stored_key(struct ctl *ctl)
{
    const struct ctl_cmdline *cmdline = ctl->cmdline;
    const char *key = cmdline->option[CTL_OPT_OF];
    const char *last = cmdline->arg_count > 0 ? cmdline->arg[cmdline->arg_count - 1] : "";
    const char *equals = strchr(last, '=');
    const bool stores =
        ctl_is_one_of(cmdline->command, "remember")
            ? equals != NULL && equals[1] != '\0'
            : ctl_is_one_of(cmdline->command, "add set") && strcmp(last, "0") != 0;
    const struct voter_text text = {key, key != NULL ? strlen(key) : 0, VOTER_FROM_USER,
                                    ctl->country};

    if (key == NULL || !(stores || ctl_is_one_of(cmdline->command, "count")))
        return;
    if (stores)
        option_warn_stored_key(cmdline->command, &text);
    /* With -d, tally.conf has not been read. */
    if (cmdline->option[CTL_OPT_DIR] == NULL)
        option_warn_missing_country(cmdline->command, &text);
    if (ctl_is_one_of(cmdline->command, "remember"))
        warn_of_foreign_prefix(ctl, key);
}

void command_warnings_check(struct ctl *ctl, const struct ctl_command *command)
{
    const char *const *option = ctl->cmdline->option;

    warning_set_handler(print_warning);
    check_values(ctl->cmdline, command);
    check_stored_key(ctl);
    /* restore interprets the time codes of --counter itself. */
    if (strcmp(command->name, "restore") != 0)
        check_name(ctl, option[CTL_OPT_COUNTER], NAME_COUNTER);
    check_name(ctl, option[CTL_OPT_NOTES], NAME_ANY_NOTE);
    for (size_t i = 0; i < sizeof name_arguments / sizeof *name_arguments; i++)
        if (strcmp(name_arguments[i].command, command->name) == 0 &&
            option[CTL_OPT_IMPORT] == NULL)
            check_arguments(ctl, &name_arguments[i]);
}
