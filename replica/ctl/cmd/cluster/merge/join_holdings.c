/* replica/ctl/cmd/cluster/merge/join_holdings.c: Says what a machine holds before it joins, and what
 * each option of `tallyctl cluster join` does with that. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/request/join_notes.h"
#include "common/rules/phone_notes.h"
#include "common/text/quantity.h"
#include "common/text/time_text.h"
#include "replica/ctl/cmd/cluster/merge/carry_totals.h"
#include "replica/ctl/cmd/cluster/merge/item_line.h"
#include "replica/ctl/cmd/cluster/merge/join_holdings.h"
#include "replica/ctl/cmd/cluster/merge/join_warnings.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/history/reader/event_query.h"

/* ---- the log ---- */

static bool stop_unless_terms(void *first_ms, const struct event *event)
{
    if (event->kind == EVENT_NOTE &&
        phone_note_is_from_calls(phone_note_named(event->name.bytes, event->name.len)))
        return true;
    *(uint64_t *)first_ms = event_time_ms(event);
    return false;
}

/* Returns false only if the log is whole and has nothing but terms. Sets *first_ms if it finds
 * another event. */
static bool find_own_data(struct ctl *ctl, uint64_t *first_ms)
{
    struct event_query q = {.options = history_whole_log(ctl, HISTORY_PROBLEM_ANY),
                            .fn = stop_unless_terms};
    struct history_range range;
    bool found;

    q.arg = first_ms;
    found = history_get_range(ctl, &range) != CTL_OK || event_query_open(&q) != ERR_OK ||
            event_query_read(&q, &range) != ERR_OK || q.stopped ||
            event_query_lacks_blocks(&q);
    event_query_close(&q);
    return found;
}

bool ctl_cluster_has_own_data(struct ctl *ctl)
{
    uint64_t first_ms;

    return find_own_data(ctl, &first_ms);
}

/* ---- the state ---- */

static void print_line(const char *label, const struct item_line *line)
{
    char column[16];

    snprintf(column, sizeof column, "  %-9s", label);
    item_line_print(line, column);
}

struct holdings {
    struct item_line phones, lists, switches, quotas;
    json_t *sizes; /* the number of notes by name */
};

static bool add_phone(void *line, const json_t *phone)
{
    item_line_add(line, "%s", json_get_text(phone, "phone", ""));
    return true;
}

static bool add_quota(void *line, const json_t *quota)
{
    if (json_object_get(quota, "period") != NULL)
        item_line_add(line, "%s", json_get_text(quota, "name", ""));
    return true;
}

/* A long list spans several pages. */
static bool add_size(void *sizes, const json_t *list)
{
    const char *name = json_get_text(list, "name", "");

    return json_object_set_new(sizes, name,
                               json_integer(json_get_number(sizes, name) +
                                            json_get_number(list, "notes"))) == 0;
}

/* Takes the first note of each name. One without a key, a switch, precedes all others. */
static bool add_notes(void *arg, const json_t *first)
{
    struct holdings *h = arg;
    const char *name = json_get_text(first, "name", "");
    const bool is_switch = json_object_get(first, "of") == NULL;
    const json_int_t entries = json_get_number(h->sizes, name) - is_switch;

    if (phone_note_named(name, strlen(name)) != PHONE_NOTES ||
        join_note_is_internal(name, strlen(name)))
        return true;
    if (is_switch)
        item_line_add(&h->switches, "%s=%s", name, json_get_text(first, "value", ""));
    if (entries > 0)
        item_line_add(&h->lists, "%s (%" JSON_INTEGER_FORMAT " %s)", name, entries,
                      entries == 1 ? "entry" : "entries");
    return true;
}

static void find_notes(struct ctl *ctl, struct holdings *h)
{
    h->sizes = json_object();
    (void)listing_each(ctl, "lists", NULL, add_size, h->sizes);
    (void)listing_each_of(ctl, json_pack("{s:s, s:b}", "do", "notes", "distinct", 1),
                          add_notes, h);
    json_decref(h->sizes);
}

void ctl_cluster_warn_of_lists(struct ctl *ctl)
{
    struct holdings h = {0};

    find_notes(ctl, &h);
    if (*h.lists.text != '\0' || *h.switches.text != '\0')
        ctl_complain(
            "warning: without --merge, the cluster's notes replace this node's:");
    print_line("lists", &h.lists);
    print_line("switches", &h.switches);
}

static void print_counters(struct ctl *ctl)
{
    struct ctl_cluster_totals totals = {0};

    if (ctl_cluster_sum_totals(ctl, &totals) == CTL_OK && totals.counters > 0)
        ctl_complain("  counters  it has already counted %" PRId64
                     " on its own, in %" PRIu64 " counter%s",
                     totals.sum, totals.counters, quantity_plural(totals.counters));
}

static void print_holdings(struct ctl *ctl)
{
    struct holdings h = {0};
    char since[TIME_TEXT_SIZE];
    uint64_t first_ms = 0;

    (void)listing_each_of(ctl, ctl_cluster_phones_request(), add_phone, &h.phones);
    find_notes(ctl, &h);
    (void)listing_each_of(ctl, json_pack("{s:s, s:b}", "do", "limits", "distinct", 1),
                          add_quota, &h.quotas);
    print_line("phones", &h.phones);
    print_line("lists", &h.lists);
    print_line("switches", &h.switches);
    print_line("quotas", &h.quotas);
    print_counters(ctl);
    if (find_own_data(ctl, &first_ms) && first_ms != 0) {
        time_text_plain(first_ms, since);
        ctl_complain("  history   since %.10s", since);
    }
}

void ctl_cluster_explain_options(struct ctl *ctl, const json_t *status, bool overlaps)
{
    /* A node that is catching up has incomplete data, and cannot list it. */
    const bool can_list = !json_get_true(status, "catching_up");
    const bool has_prefix = ctl->cmdline->option[CTL_OPT_PREFIX] != NULL;

    ctl_complain("this machine has data of its own, so the join needs an option");
    if (can_list)
        print_holdings(ctl);
    if (overlaps) {
        fputs(
            "The cluster already has part of this machine's log, and no log is merged twice.\n"
            "Use --merge to bring only the counts that the cluster's counters lack, or --drop\n"
            "  to bring nothing. The cluster keeps the bills and other data of an earlier\n"
            "  merge. Any calls, lists, locks and credit that it lacks stay in old/ in this\n"
            "  machine's state directory, and tallyctl gaps then says how to bill those calls.\n",
            stderr);
        return;
    }
    fputs(
        "Use --merge to bring its counters, lists, switches, quotas, credit, locks,\n"
        "  allowances, stays and bills. That cannot be undone: lists of one name are\n"
        "  united, lists and switches apply at every site, and reports of earlier months\n"
        "  gain this machine's calls.\n",
        stderr);
    if (!has_prefix)
        fputs(
            "Use --add to bring only its counters, or --drop to bring nothing. Its lists, locks\n"
            "  and credit then stop applying, and its calls are on no bill of the cluster. They\n"
            "  stay in old/ in its state directory, and cannot be merged later.\n",
            stderr);
    if (json_is_object(json_object_get(status, "archive")))
        ctl_complain(
            "warning: only --merge brings calls from this node's archive. With a keep-time, "
            "it brings none from before that time and last month, so print any earlier bills first");
    if (can_list && !has_prefix)
        ctl_cluster_warn_of_losses(ctl);
}
