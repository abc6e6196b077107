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

static const char HAS_ALL_HISTORY[] =
    "This node has the cluster's history from the beginning.\n";

static bool skip_block(void *arg, const struct history_block *block)
{
    (void)arg, (void)block;
    return true;
}

/* Reads the log as a report does, so that both name the same time. Returns UINT64_MAX after printing
 * an error, and otherwise the result of completeness_since_ms(), which it formats in `since`. */
static uint64_t find_reach(struct ctl *ctl, char since[CTL_TIME_SIZE])
{
    struct history_options options = history_whole_log(ctl, HISTORY_PROBLEM_GAP);
    uint64_t since_ms = UINT64_MAX;
    struct history_range range;
    struct history *history;

    options.checks_whole_range = true;
    if (history_get_range(ctl, &range) != CTL_OK ||
        history_open(&options, &history) != ERR_OK)
        return UINT64_MAX;
    history_rewind(history, (struct history_span){.until_ms = UINT64_MAX,
                                                  .max_segments = SEGMENTS_SCANNED});
    if (history_read(history, &range, skip_block, NULL) == ERR_OK) {
        since_ms = completeness_since_ms(history_extent(history), FOR_JOIN);
        ctl_format_clock(since_ms, since);
    }
    history_close(history);
    return since_ms;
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
    const bool is_fetching = history_fetch_state(status) == BACKFILL_FETCHING;
    const uint64_t since_ms = is_fetching ? UINT64_MAX : find_reach(ctl, since);
    const bool is_partial = since_ms != 0 && since_ms != UINT64_MAX;

    if (is_fetching ||
        (is_partial && backfill_is_arriving(history_fetch_state(status)))) {
        fputs(
            "This node has all totals. Older history is still arriving: tallyctl status shows its progress.\n",
            out);
    } else if (is_partial) {
        fprintf(
            out,
            "This node has all totals, but history only since %s.\n"
            "Run reports, statements and check-outs that reach further back on an older "
            "node, and keep backing up that node.\n",
            since);
        if (notice != NULL)
            fprintf(out, "Cause: %s.\nRemedy: %s\n", json_get_text(notice, "what", ""),
                    json_get_text(notice, "do", ""));
    } else if (since_ms == 0 && !ctl->json) {
        fputs(HAS_ALL_HISTORY, stdout);
    }
    json_decref(notice);
    json_decref(status);
}

void ctl_cluster_print_history_after_removal(struct ctl *ctl)
{
    char since[CTL_TIME_SIZE];
    const uint64_t since_ms = find_reach(ctl, since);
    FILE *out = ctl->json ? stderr : stdout;

    if (since_ms == 0)
        fputs(HAS_ALL_HISTORY, out);
    else if (since_ms != UINT64_MAX)
        fprintf(
            out,
            "This node has history since %s. A removed node may have older calls. To "
            "bill them later, keep its backups and any archive, or run there:\n"
            "    tallyctl backup --history yes DIRECTORY\n"
            "Copy that directory off the machine. Reports and statements read it with "
            "tallyctl -d DIRECTORY.\n",
            since);
}
