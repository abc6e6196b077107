/* replica/ctl/cmd/limits.c: The command tallyctl limits, which lists each limit's slots
 * in use, by node and call, and the usage of each quota. */
#include "replica/ctl/cmd/limits.h"

#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/text/time_text.h"
#include "replica/ctl/cmd/commands.h"
#include "replica/ctl/cmd/quotas.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"

/* Prints how the calls of one Asterisk hold their slots. */
static void print_asterisk(FILE *to, const char *label, const json_t *asterisk)
{
    const char *reason = json_get_text(asterisk, "reason", ""),
               *failed = json_get_text(asterisk, "watcher_address", "this node");
    char missing[256];

    snprintf(
        missing, sizeof missing,
        "GOSUB: its watcher did not arrive at %s; see Asterisk's log and tallyctl doctor",
        failed);
    fprintf(
        to, "%s%s holds slots with %s\n", label, json_get_text(asterisk, "address", ""),
        reason[0] == '\0' ? "the watcher"
        : strcmp(reason, "no-include") == 0
            ? "GOSUB: include extensions_tally.conf to use the watcher"
        : strcmp(reason, "no-watcher") == 0
            ? missing
            : "GOSUB: the watcher needs func_global, func_logic and a TCP connection");
}

static bool lacks_include(const json_t *asterisk)
{
    return strcmp(json_get_text(asterisk, "reason", ""), "no-include") == 0;
}

/* ---- tallyctl status ---- */

static void print_limit(const json_t *limit, uint64_t today_ms)
{
    const uint64_t refused_ms = (uint64_t)json_get_number(limit, "refused_at_ms");
    const json_int_t slots = json_get_number(limit, "places");
    const bool is_quota = json_get_true(limit, "quota");
    char clock[TIME_TEXT_SIZE];

    if (slots == 0 && refused_ms < today_ms)
        return;
    printf("%-12s %s:", is_quota ? "quota" : "limit", json_get_text(limit, "name", ""));
    if (!is_quota && json_get_true(limit, "keyed"))
        printf(" %" JSON_INTEGER_FORMAT " in use across all keys", slots);
    else if (!is_quota)
        printf(" %" JSON_INTEGER_FORMAT " of %" JSON_INTEGER_FORMAT " in use", slots,
               json_get_number(limit, "max"));
    if (refused_ms >= today_ms) {
        time_text_plain(refused_ms, clock);
        printf("%s denied callers today, the last at %.8s", is_quota ? "" : ";",
               strchr(clock, ' ') + 1);
    }
    putchar('\n');
}

void limits_print_status(const json_t *status)
{
    const uint64_t today_ms = time_text_day_start(clock_wall_ms());
    const json_t *limit, *asterisk;
    size_t i;

    json_array_foreach(json_object_get(status, "limits"), i, limit)
    {
        print_limit(limit, today_ms);
    }
    json_array_foreach(json_object_get(status, "asterisks"), i, asterisk)
    {
        if (json_get_text(asterisk, "reason", NULL) != NULL && !lacks_include(asterisk))
            print_asterisk(stdout, "asterisk     ", asterisk);
    }
}

/* ---- tallyctl limits ---- */

/* Groups the node's list of leases (each is one call's use of a call limit or quota) by
 * limit or quota. The leases of one limit or quota are adjacent in that list. */
struct grouping {
    struct table table;
    /* JSON summary of the call limit or quota being collected: {"name", "of" (its key),
     * "quota", "used", "max", "ends_ms", "calls"}. NULL before the first call is
     * added. */
    json_t *limit;
    /* start time of the newest call under this limit; the "max" shown is that call's */
    json_int_t newest_ms;
    bool omits_quotas;
};

static void print_call(const json_t *call)
{
    const char *name = json_get_text(call, "call", "");
    char since[TIME_TEXT_SIZE];

    time_text_plain((uint64_t)json_get_number(call, "since_ms"), since);
    printf("    %-12s since %.19s  ", json_get_text(call, "node", "-"), since);
    ctl_print_line("", name);
}

static void print_group(const json_t *limit)
{
    const char *of = json_get_text(limit, "of", "");
    const json_int_t max = json_get_number(limit, "max"),
                     ends_ms = json_get_number(limit, "ends_ms");
    char ends[TIME_TEXT_SIZE];
    const json_t *call;
    size_t i;

    printf("%s%s", json_get_text(limit, "name", ""), of[0] != '\0' ? " of " : "");
    ctl_print_key(of);
    printf(": %" JSON_INTEGER_FORMAT, json_get_number(limit, "used"));
    if (max > 0)
        printf(" of %" JSON_INTEGER_FORMAT, max);
    fputs(json_get_true(limit, "quota") ? " counted" : " in use", stdout);
    if (ends_ms > 0) {
        time_text_plain((uint64_t)ends_ms, ends);
        printf(", until %.19s", ends);
    }
    putchar('\n');
    json_array_foreach(json_object_get(limit, "calls"), i, call)
    {
        print_call(call);
    }
}

static const struct table_layout layout = {
    .column = {{"limit", "name", TABLE_TEXT},
               {"of", "of", TABLE_KEY},
               {"used", "used", TABLE_NUMBER},
               {"max", "max", TABLE_NUMBER},
               {"node", "node", TABLE_TEXT},
               {"since", "since_ms", TABLE_TIME},
               {"call", "call", TABLE_TEXT}},
    .print_plain = print_group,
};

static void add_slot_rows(struct table *table, json_t *limit)
{
    json_t *call;
    size_t i;

    json_array_foreach(json_object_get(limit, "calls"), i, call)
    {
        json_t *row = json_copy(limit);

        json_object_update(row, call);
        table_add_new(table, row);
    }
}

static void flush_group(struct grouping *g)
{
    if (g->limit == NULL)
        return;
    if (g->table.format == TABLE_PLAIN || g->table.format == TABLE_JSON)
        table_add(&g->table, g->limit);
    else if (json_get_true(g->limit, "quota"))
        g->omits_quotas = true;
    else
        add_slot_rows(&g->table, g->limit);
    json_decrefp(&g->limit);
}

static bool is_same_text(const json_t *a, const json_t *b, const char *member)
{
    return strcmp(json_get_text(a, member, ""), json_get_text(b, member, "")) == 0;
}

/* Inserts the call that holds `lease` (a slot of a call limit or quota) into `calls`,
 * which is sorted oldest first. */
static void add_call(json_t *calls, const json_t *lease)
{
    const json_int_t since_ms = json_get_number(lease, "since_ms");
    size_t low = 0, high = json_array_size(calls);

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (json_get_number(json_array_get(calls, middle), "since_ms") <= since_ms)
            low = middle + 1;
        else
            high = middle;
    }
    json_array_insert_new(
        calls, low,
        json_pack("{s:s, s:s, s:I}", "node", json_get_text(lease, "node", ""), "call",
                  json_get_text(lease, "value", ""), "since_ms", since_ms));
}

static bool add_lease(void *arg, const json_t *lease)
{
    struct grouping *g = arg;
    const json_int_t amount = json_get_number(lease, "amount"),
                     since_ms = json_get_number(lease, "since_ms");
    const bool is_quota = json_object_get(lease, "period") != NULL;

    if (g->limit == NULL || !is_same_text(g->limit, lease, "name") ||
        !is_same_text(g->limit, lease, "of") || json_get_true(g->limit, "quota") ||
        is_quota) {
        flush_group(g);
        g->limit = json_pack("{s:s, s:s*, s:b, s:i, s:O*, s:o*}", "name",
                             json_get_text(lease, "name", ""), "of",
                             json_get_text(lease, "of", NULL), "quota", is_quota, "used",
                             0, "ends_ms", json_object_get(lease, "ends_ms"), "calls",
                             is_quota ? NULL : json_array());
        g->newest_ms = 0;
    }
    json_object_set_new(
        g->limit, "used",
        json_integer(json_get_number(g->limit, "used") + (is_quota ? amount : 1)));
    if (since_ms >= g->newest_ms) {
        json_object_set_new(g->limit, "max", json_integer(json_get_number(lease, "max")));
        g->newest_ms = since_ms;
    }
    if (!is_quota)
        add_call(json_object_get(g->limit, "calls"), lease);
    return !ctl_out_broken();
}

/* The advice for an Asterisk without the include file goes to stderr, so that the output
 * stays as it was for existing installations. */
static void print_asterisks(struct ctl *ctl)
{
    json_auto_t *status = ctl_must_status(ctl);
    const json_t *asterisk;
    size_t i;

    fflush(stdout);
    json_array_foreach(json_object_get(status, "asterisks"), i, asterisk)
    {
        print_asterisk(lacks_include(asterisk) ? stderr : stdout, "Asterisk at ",
                       asterisk);
    }
}

static enum ctl_exit limits_run(struct ctl *ctl)
{
    const char *name = ctl->cmdline->arg_count > 0 ? ctl->cmdline->arg[0] : NULL;
    const char *expected = name != NULL && !ctl_is_pattern(name)
                               ? verb_specs[VERB_LIMIT].check_name(name, strlen(name))
                               : NULL;
    struct grouping g = {.limit = NULL};
    enum ctl_exit code;

    if (expected != NULL)
        ctl_die(CTL_USAGE, "%.80s: %s", name, expected);
    table_begin(&g.table, &layout, ctl->format);
    code = listing_match(ctl, "limits", name, add_lease, &g);
    flush_group(&g);
    table_end(&g.table);
    if (code != CTL_OK || !table_is_text(ctl->format))
        return code;
    if (g.table.rows == 0)
        printf("no slot%s%s is in use\n", name != NULL ? " of " : "",
               name != NULL ? name : "");
    if (g.omits_quotas)
        puts("For quotas, see tallyctl quotas.");
    if (ctl->node.running)
        print_asterisks(ctl);
    return CTL_OK;
}

static const struct ctl_command limits_command = {
    .name = "limits",
    .args = "[PATTERN]",
    .max_args = 1,
    .summary = "list slots in use, by node and call",
    .description =
        "A call acquires a slot with AGI(${TALLY}/limit,LIMIT=MAX) and holds it\n"
        "until it ends. With --json or in a pipe, quotas are listed too.\n\n"
        "Example: the calls on a trunk\n"
        "  tallyctl limits trunk1\n",
    .option = {{CTL_OPT_FORMAT, CTL_FORMAT_HELP}},
    .time_codes = CTL_TIME_CODES_ALL_ARGS,
    .run = limits_run,
};

const struct ctl_command *const ctl_limits_commands[] = {&limits_command,
                                                         &ctl_quotas_command, NULL};
