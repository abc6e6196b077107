/* replica/ctl/cmd/cluster/history_reach.c: Says from when the local node can report. A node
 * that catches up from a peer's checkpoint gets the totals at once, and the calls behind
 * them later. */
#include <poll.h>
#include <stdio.h>

#include "replica/ctl/cmd/cluster/cluster.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/health/history_fetch.h"

/* Bounds the search for gaps. Of an even longer log, only the start is checked as well. */
enum { SEGMENTS_SCANNED = 64 };

enum reach { REACH_UNKNOWN, REACH_COMPLETE, REACH_PARTIAL };

static const char HAS_ALL_HISTORY[] =
    "This node has the cluster's history from the beginning.\n";

static void print_error(void *arg, enum history_problem problem, const char *message)
{
    (void)arg;
    if (problem == HISTORY_PROBLEM_ERROR)
        ctl_complain("%s", message);
}

static bool skip_block(void *arg, const struct history_block *block)
{
    (void)arg, (void)block;
    return true;
}

/* Reads the log as a report does, so that both name the same time. `since` is valid only
 * with REACH_PARTIAL. An error has been printed with REACH_UNKNOWN. */
static enum reach find_reach(struct ctl *ctl, char since[CTL_TIME_SIZE])
{
    struct history_options options = {.host = history_host_of(ctl),
                                      .filter.has_since = true,
                                      .use_archive = true,
                                      .use_fetched = true,
                                      .checks_whole_range = true,
                                      .subject = "counts"};
    enum reach reach = REACH_UNKNOWN;
    struct history_range range;
    struct history *history;

    options.host.report = print_error;
    if (history_get_range(ctl, &range) != CTL_OK ||
        history_open(&options, &history) != ERR_OK)
        return REACH_UNKNOWN;
    history_rewind(history, (struct history_span){.until_ms = UINT64_MAX,
                                                  .max_segments = SEGMENTS_SCANNED});
    if (history_read(history, &range, skip_block, NULL) == ERR_OK) {
        const uint64_t gap_end_ms = history_extent(history)->missing_until_ms;

        ctl_format_clock(gap_end_ms + 1, since);
        reach = gap_end_ms != 0 ? REACH_PARTIAL : REACH_COMPLETE;
    }
    history_close(history);
    return reach;
}

/* Returns the node's status once it knows what it lacks, or after a second; NULL after an error. */
static json_t *await_check(struct ctl *ctl)
{
    enum { POLLS = 20, POLL_MS = 50 };
    json_t *status;

    for (int i = 0; ctl_request(ctl, ctl_plain_request("status"), &status) == CTL_OK;
         i++) {
        if (i == POLLS || history_fetch_state(status) != BACKFILL_CHECKING)
            return status;
        json_decref(status);
        poll(NULL, 0, POLL_MS);
    }
    return NULL;
}

void ctl_cluster_print_history_after_join(struct ctl *ctl)
{
    json_t *status = await_check(ctl), *notice = history_fetch_notice(status);
    FILE *out = ctl->json ? stderr : stdout;
    char since[CTL_TIME_SIZE];
    const enum reach reach = history_fetch_state(status) == BACKFILL_FETCHING
                                 ? REACH_PARTIAL
                                 : find_reach(ctl, since);

    if (reach == REACH_PARTIAL && backfill_is_arriving(history_fetch_state(status))) {
        fputs(
            "This node has all totals. Older history is still arriving: tallyctl status shows its progress.\n",
            out);
    } else if (reach == REACH_PARTIAL) {
        fprintf(
            out,
            "This node has all totals, but history only since %s.\n"
            "Run reports, statements and check-outs that reach further back on an older "
            "node, and keep backing up that node.\n",
            since);
        if (notice != NULL)
            fprintf(out, "Cause: %s.\nRemedy: %s\n", json_get_text(notice, "what", ""),
                    json_get_text(notice, "do", ""));
    } else if (reach == REACH_COMPLETE && !ctl->json) {
        fputs(HAS_ALL_HISTORY, stdout);
    }
    json_decref(notice);
    json_decref(status);
}

void ctl_cluster_print_history_after_removal(struct ctl *ctl)
{
    char since[CTL_TIME_SIZE];
    const enum reach reach = find_reach(ctl, since);
    FILE *out = ctl->json ? stderr : stdout;

    if (reach == REACH_COMPLETE)
        fputs(HAS_ALL_HISTORY, out);
    else if (reach == REACH_PARTIAL)
        fprintf(
            out,
            "This node has history since %s. A removed node may have older calls. To "
            "bill them later, keep its backups and any archive, or run there:\n"
            "    tallyctl backup --history yes DIRECTORY\n"
            "Copy that directory off the machine. Reports and statements read it with "
            "tallyctl -d DIRECTORY.\n",
            since);
}
