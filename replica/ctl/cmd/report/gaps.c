/* replica/ctl/cmd/report/gaps.c: The command tallyctl gaps, which lists the gaps in a node's history,
 * and dismisses those that the operator has dealt with. */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/request/refusal.h"
#include "replica/cluster/join.h"
#include "replica/ctl/lib/client/batch.h"
#include "replica/ctl/lib/history/gap_entries.h"
#include "replica/ctl/lib/history/history.h"

/* ---- causes ---- */

/* The history may have some or all of a gap's calls, from a peer or from an earlier merge. */
#define BILL_ONCE ". Bill only the calls that tallyctl statement does not list"

struct explanation {
    const char *cause, *remedy;
    bool is_dismissible;
};

static struct explanation explain_unmerged(enum unmerged_cause cause)
{
    static const char *const remedies[UNMERGED_CAUSES] = {
        [UNMERGED_MERGING] =
            "Complete the merge at that node, with " CLUSTER_JOIN_MERGE_COMMAND
            ". If that machine is lost, find its calls in Asterisk's CDRs" BILL_ONCE,
        [UNMERGED_LOST] =
            "The merged log lacked these calls: find them in Asterisk's CDRs" BILL_ONCE,
        [UNMERGED_LEFT] =
            "Find the calls of that time in old/ in that node's state directory" BILL_ONCE};

    return (struct explanation){"unmerged", remedies[cause], true};
}

static struct explanation explain(const struct gap_entry *e)
{
    const struct shortfall *s = &e->shortfall;

    switch (s->cause) {
    case SHORTFALL_DOWN:
        return (struct explanation){
            outage_reason_name(s->reason),
            s->reason == OUTAGE_PEER_REMOVED
                ? "Check the CDRs of the Asterisk that used the removed node" BILL_ONCE
                : "Check Asterisk's CDRs for calls that passed unrecorded",
            true};
    case SHORTFALL_JOIN:
        return (struct explanation){
            "join",
            gap_entry_affects_bills(e)
                ? "Unless these were test calls, find them in old/ in the joining node's state "
                  "directory, for the time that the report warns of" BILL_ONCE
                : "This gap does not affect bills. If you need the history of these names, read "
                  "it from merged-*/ or old/ in the joining node's state directory",
            true};
    case SHORTFALL_RESTORE:
        return (struct explanation){
            "restore",
            "Find the calls of that time in the restored node's former state directory, "
            "or in Asterisk's CDRs. A peer may have returned them" BILL_ONCE,
            true};
    case SHORTFALL_UNMERGED:
        return explain_unmerged(s->note.gap.cause);
    case SHORTFALL_MERGING:
        return (struct explanation){
            "merging",
            "This node's merge is unfinished. To complete it, run: " CLUSTER_JOIN_MERGE_COMMAND,
            false};
    case SHORTFALL_GAPS_ARRIVING:
        return (struct explanation){
            "gaps_arriving",
            "A peer has not sent its list of gaps. If that lasts, run tallyctl gaps at the "
            "other nodes: one has a damaged list, or waits for a peer after a restore",
            false};
    case SHORTFALL_LOG_MISSING:
        return (struct explanation){
            "missing_blocks",
            "The log lacks blocks. Unless tallyctl status shows that they are arriving, "
            "report that time from another node or a backup",
            false};
    case SHORTFALL_LOG_UNREADABLE:
        return (struct explanation){
            "unreadable_log",
            "A file of the log or the archive cannot be read: run tallyctl fsck", false};
    default:
        return (struct explanation){
            "unreadable_gaps",
            "A list of gaps in the state directory is damaged: correct or delete it",
            false};
    }
}

/* ---- listing ---- */

/* An outage stores its reason in place of the kind. */
static json_t *names_json(const struct gap_list *lines)
{
    json_t *names = json_array();
    struct gap_list distinct = {0};

    for (size_t i = 0; i < lines->count; i++) {
        struct gap name =
            lines->gap[i].cause == GAP_DOWN ? gap_of_all(GAP_DOWN, 0, 1) : lines->gap[i];

        name.since_ms = 0;
        name.until_ms = 1;
        if (!gap_list_has(&distinct, &name) && gap_list_add(&distinct, &name) == ERR_OK)
            json_array_append_new(
                names, json_pack("{s:s, s:s}", "kind", name.kind, "name", name.name));
    }
    if (lines->count == 0)
        json_array_append_new(names,
                              json_pack("{s:s, s:s}", "kind", GAP_ANY, "name", GAP_ANY));
    gap_list_clear(&distinct);
    return names;
}

/* Takes over `names`. */
static json_t *names_text(json_t *names)
{
    struct writer w = writer_growing();
    const json_t *each;
    json_t *text;
    size_t i;

    json_array_foreach(names, i, each)
    {
        const char *kind = json_get_text(each, "kind", ""),
                   *name = json_get_text(each, "name", "");
        char item[GAP_KIND_MAX + NAME_MAX_BYTES + 16];

        if (strcmp(kind, GAP_ANY) == 0)
            snprintf(item, sizeof item, "%s",
                     strcmp(name, GAP_ANY) == 0 ? "all names" : name);
        else if (strcmp(name, GAP_ANY) == 0)
            snprintf(item, sizeof item, "all %ss", kind);
        else
            snprintf(item, sizeof item, "%s %s", kind, name);
        write_bytes(&w, ", ", i > 0 ? 2 : 0);
        write_bytes(&w, item, strlen(item));
    }
    text = w.full || w.len == 0 ? NULL : json_stringn((const char *)w.start, w.len);
    free(w.start);
    json_decref(names);
    return text;
}

static json_t *time_json(uint64_t ms)
{
    return ms == 0 || ms == UINT64_MAX ? json_null() : json_integer((json_int_t)ms);
}

static json_t *row_of(const struct ctl *ctl, const struct gap_entry *e)
{
    const struct shortfall *s = &e->shortfall;
    const struct explanation explanation = explain(e);
    json_t *names = names_json(&e->lines);

    return json_pack("{s:s, s:s, s:o, s:o, s:o, s:b, s:s*, s:s*, s:b, s:s}", "id", e->id,
                     "cause", explanation.cause, "since_ms", time_json(s->since_ms),
                     "until_ms", time_json(s->until_ms), "names",
                     ctl->json ? names : names_text(names), "inherited", s->is_inherited,
                     "node", s->cause == SHORTFALL_UNMERGED ? s->note.gap.node : NULL,
                     "file", s->file, "dismissible", explanation.is_dismissible, "remedy",
                     explanation.remedy);
}

static void print_paragraph(const char *text)
{
    enum { INDENT = 10 };

    printf("%*s", INDENT, "");
    ctl_print_wrapped(text, INDENT, INDENT);
}

static void print_text(const json_t *row)
{
    const char *id = json_get_text(row, "id", ""),
               *node = json_get_text(row, "node", NULL),
               *file = json_get_text(row, "file", NULL);
    const uint64_t since_ms = json_get_unsigned(row, "since_ms"),
                   until_ms = json_get_unsigned(row, "until_ms");
    char since[CTL_TIME_SIZE], until[CTL_TIME_SIZE], remedy[256];

    ctl_format_clock(since_ms, since);
    ctl_format_clock(until_ms, until);
    printf("%s  %s", id, json_get_text(row, "cause", ""));
    if (node != NULL || json_get_true(row, "inherited")) {
        fputs(" at ", stdout);
        node = node != NULL ? node : "another node";
        ctl_print_text(node, strlen(node));
    }
    if (file != NULL)
        printf(" in %s", file);
    if (since_ms != 0)
        printf(" from %s", since);
    if (until_ms != 0)
        printf(" %s %s", since_ms != 0 ? "to" : "before", until);
    putchar('\n');
    print_paragraph(json_get_text(row, "names", ""));
    snprintf(remedy, sizeof remedy, "%s.", json_get_text(row, "remedy", ""));
    print_paragraph(remedy);
    if (json_get_true(row, "dismissible"))
        printf("          Then run: " GAP_DISMISS_COMMAND "%s\n", id);
}

static void print_entries(const struct ctl *ctl, const struct gap_entries *entries)
{
    static const struct table_layout layout = {
        .column = {{"id", "id", TABLE_WORD},
                   {"cause", "cause", TABLE_WORD},
                   {"since", "since_ms", TABLE_TIME},
                   {"until", "until_ms", TABLE_TIME},
                   {"names", "names", TABLE_TEXT},
                   {"remedy", "remedy", TABLE_TEXT}},
        .print_plain = print_text};
    struct table table;

    if (entries->count == 0 && table_is_text(ctl->format))
        puts("this node has recorded no gap");
    table_begin(&table, &layout, table_is_text(ctl->format) ? TABLE_PLAIN : ctl->format);
    for (size_t i = 0; i < entries->count; i++)
        table_add_new(&table, row_of(ctl, &entries->entry[i]));
    table_end(&table);
}

/* ---- dismissing ---- */

static enum ctl_exit forget_note(const struct unmerged_note *note)
{
    static const struct refusal_wording wording = {.unknown = "the node did not respond"};
    struct ctl_batch_item item = {.request = {.verb = VERB_FORGET,
                                              .name = UNMERGED_NOTE,
                                              .name_len = sizeof UNMERGED_NOTE - 1,
                                              .of = phone_text(note->key)}};
    char cause[REFUSAL_TEXT_SIZE];
    enum ctl_exit code;

    randombytes_buf(&item.request.id, sizeof item.request.id);
    randombytes_buf(&item.request.correlation_id, sizeof item.request.correlation_id);
    code = ctl_batch_submit(&item, 1);
    if (code != CTL_OK || status_has_number(item.response.status))
        return code;
    ctl_complain("cannot delete the note " UNMERGED_NOTE ": %s",
                 refusal_format(&wording, &item.request, &item.response, cause));
    return CTL_FAILED;
}

/* Adds to `peers` the names of the nodes that may need the same, each with its "is_certain". */
static enum ctl_exit dismiss_lines(struct ctl *ctl, const struct gap_list *lines,
                                   json_t *peers)
{
    enum { BATCH = 200 }; /* lines that fit into one request */
    enum ctl_exit code = CTL_OK;

    for (size_t first = 0; code == CTL_OK && first < lines->count; first += BATCH) {
        const struct gap_list batch = {.gap = lines->gap + first,
                                       .count =
                                           (size_t)min_u64(BATCH, lines->count - first)};
        char text[BATCH * (GAP_LIST_TEXT_MAX / GAP_LIST_MAX)];
        struct writer w = writer_of(text, sizeof text);
        json_t *response = NULL, *peer;
        size_t i;

        gap_list_format(&batch, &w);
        code = ctl_request(
            ctl, json_pack("{s:s, s:s%}", "do", "dismiss-gaps", "gaps", text, w.len),
            &response);
        json_array_foreach(json_object_get(response, "peers"), i, peer)
        {
            json_object_set(peers, json_get_text(peer, "name", "?"),
                            json_object_get(peer, "is_certain"));
        }
        json_decref(response);
    }
    return code;
}

static void print_dismissed(const struct ctl *ctl, const struct gap_entry *e,
                            json_t *peers)
{
    json_t *others = json_array(), *is_certain;
    const char *name;

    if (!ctl->json)
        printf("Dismissed %s%s.\n", e->id,
               e->shortfall.cause == SHORTFALL_UNMERGED ? " at all nodes" : "");
    json_object_foreach(peers, name, is_certain)
    {
        json_array_append_new(others, json_string(name));
        if (!ctl->json)
            printf("%s %s this gap too: run tallyctl gaps there, and dismiss it.\n", name,
                   json_is_true(is_certain) ? "has" : "may have");
    }
    if (ctl->json)
        ctl_print_json_new(json_pack("{s:s, s:b, s:O}", "id", e->id, "dismissed", true,
                                     "other_nodes", others));
    json_decref(others);
}

static enum ctl_exit dismiss(struct ctl *ctl, const struct gap_entry *e)
{
    const struct explanation explanation = explain(e);
    enum ctl_exit code;
    json_t *peers;

    if (!explanation.is_dismissible) {
        ctl_complain("%s cannot be dismissed. %s", e->id, explanation.remedy);
        return CTL_FAILED;
    }
    peers = json_object();
    code = e->shortfall.cause == SHORTFALL_UNMERGED
               ? forget_note(&e->shortfall.note)
               : dismiss_lines(ctl, &e->lines, peers);
    if (code == CTL_OK)
        print_dismissed(ctl, e, peers);
    json_decref(peers);
    return code;
}

/* ---- the command ---- */

static const struct gap_entry *find_id(const struct gap_entries *entries, const char *id)
{
    for (size_t i = 0; i < entries->count; i++)
        if (strcasecmp(entries->entry[i].id, id) == 0)
            return &entries->entry[i];
    return NULL;
}

/* Most gaps are in small files, so a dismissal reads the log only if those lack its id. */
static enum ctl_exit find_entries(struct ctl *ctl, const char *node_name, const char *id,
                                  struct gap_entries *entries)
{
    struct history *history;
    enum ctl_exit code;

    if (id != NULL && !gap_entries_find(&(struct history_extent){0}, node_name, entries))
        return CTL_FAILED;
    if (id != NULL && find_id(entries, id) != NULL)
        return CTL_OK;
    gap_entries_clear(entries);
    code = history_scan(ctl, 0, &history);
    if (code == CTL_OK && !gap_entries_find(history_extent(history), node_name, entries))
        code = CTL_FAILED;
    history_close(history);
    return code;
}

static enum ctl_exit gaps_run(struct ctl *ctl)
{
    const char *id = ctl->cmdline->option[CTL_OPT_DISMISS];
    struct gap_entries entries = {0};
    json_t *status = NULL;
    enum ctl_exit code;

    if (id != NULL && !ctl->node.running) {
        ctl_complain("cannot dismiss a gap: the node is not running");
        return CTL_UNREACHABLE;
    }
    code = ctl->node.running ? ctl_request(ctl, ctl_plain_request("status"), &status)
                             : CTL_OK;
    if (code == CTL_OK)
        code = find_entries(ctl, json_get_text(status, "node", ""), id, &entries);
    if (code == CTL_OK && id == NULL) {
        print_entries(ctl, &entries);
    } else if (code == CTL_OK && find_id(&entries, id) != NULL) {
        code = dismiss(ctl, find_id(&entries, id));
    } else if (code == CTL_OK) {
        ctl_complain(
            "this node has no gap %.64s: it was dismissed, has grown, or is another node's. "
            "Run tallyctl gaps for the present ids",
            id);
        code = CTL_FAILED;
    }
    gap_entries_clear(&entries);
    json_decref(status);
    return code;
}

const struct ctl_command ctl_gaps_command = {
    .name = "gaps",
    .summary = "list the gaps in the history, or dismiss one",
    .description =
        "Lists the times for which this node's reports may lack usage, each with its\n"
        "id, cause, names and remedy. Once you have dealt with a gap, dismiss it, and\n"
        "reports no longer warn of it. That needs a running node.\n\n"
        "Example:\n"
        "  tallyctl gaps --dismiss 3f9a1c2e\n",
    .option = {{CTL_OPT_DISMISS, "end the gap with this id"},
               {CTL_OPT_FORMAT, CTL_FORMAT_HELP}},
    .run = gaps_run,
};
