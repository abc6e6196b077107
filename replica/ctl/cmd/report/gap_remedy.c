#include "replica/ctl/cmd/report/gap_remedy.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/minmax.h"
#include "common/rules/phone_terms.h"
#include "common/text/time_text.h"
#include "replica/ctl/lib/backup/backup_gaps.h"
#include "replica/ctl/lib/shell_command.h"
#include "replica/engine/cluster/join.h"
#include "replica/engine/dir/fresh_start.h"
#include "replica/engine/dir/gap_files.h"
#include "replica/history/event.h"

/* ---- causes ---- */

/* The history may have some of a gap's calls, or get them later. Adding those does no harm. */
#define ADD_CALLS                                                                                      \
    ". Add each answered call with: tallyctl call --add --of PHONE --answered TIME --seconds N "       \
    "--route ROUTE --reason TEXT. That refuses a call which the bill has, and a late report replaces " \
    "the added one. An added call is to bill, so take no credit for it. Give an estimated call its "   \
    "length with: tallyctl call KEY --seconds N"
#define LOST_CHECK_OUTS                                                                                 \
    ". If a guest has left since the backup, check the room out again, and ignore that bill: it mixes " \
    "calls that are paid with the next guest's. Once you have added the calls, charge the next guest "  \
    "for those from their arrival to that repeat: tallyctl bill --of PHONE --since ARRIVAL --until REPEAT"
#define NOT_BILLED \
    "This gap does not affect bills. If you need the history of these names, read it from "

static struct gap_remedy remedy_of_note(enum unmerged_cause cause)
{
    static const char *const remedies[UNMERGED_CAUSES] = {
        [UNMERGED_MERGING] =
            "Complete the merge at that node, with " CLUSTER_JOIN_MERGE_COMMAND
            ". If that machine is lost, find its calls in Asterisk's CDRs" ADD_CALLS,
        [UNMERGED_LOST] =
            "The merged log lacked these calls, for example because a restore had lost them. "
            "Find them in Asterisk's CDRs" ADD_CALLS,
        [UNMERGED_LEFT] =
            "Find the calls of that time in old/ in that node's state directory" ADD_CALLS};

    return (struct gap_remedy){"unmerged", remedies[cause], true};
}

static const char *remedy_of_outage(enum outage_reason reason)
{
    switch (reason) {
    case OUTAGE_PEER_REMOVED:
        return "Check the CDRs of the Asterisk that used the removed node" ADD_CALLS;
    case OUTAGE_CALL_ABANDONED:
        return "These calls have left no count, as after a crash of Asterisk. Each lasted at least as "
               "long as shown, and your carrier's records have its whole length" ADD_CALLS;
    default:
        return "Check Asterisk's CDRs for calls that passed unrecorded" ADD_CALLS;
    }
}

struct gap_remedy gap_remedy_of(const struct gap_entry *e)
{
    const struct shortfall *s = &e->shortfall;

    switch (s->cause) {
    case SHORTFALL_DOWN:
        return (struct gap_remedy){outage_reason_name(s->reason),
                                   remedy_of_outage(s->reason), true};
    case SHORTFALL_JOIN:
        return (struct gap_remedy){
            "join",
            gap_entry_affects_bills(e)
                ? "Unless these were test calls, find them in old/ in the joining node's state "
                  "directory, or in Asterisk's CDRs, for the time that the report warns of" ADD_CALLS
                : NOT_BILLED "merged-*/ or old/ in the joining node's state directory",
            true};
    case SHORTFALL_RESTORE:
        return (struct gap_remedy){
            "restore",
            gap_entry_affects_bills(e)
                ? "Find the calls of that time in the restored node's former state directory, "
                  "which may be on its former machine, or in Asterisk's CDRs" ADD_CALLS
                      LOST_CHECK_OUTS
                : NOT_BILLED "the restored node's former state directory",
            true};
    case SHORTFALL_UNMERGED:
        return remedy_of_note(s->note.gap.cause);
    case SHORTFALL_MERGING:
        return (struct gap_remedy){
            "merging",
            "This node's merge is unfinished. To complete it, run: " CLUSTER_JOIN_MERGE_COMMAND,
            false};
    case SHORTFALL_LOST_STATE:
        return (struct gap_remedy){
            "lost_state",
            "This node started empty, although an earlier node has left backups. tallyctl status "
            "names the one to restore. If you meant to start empty, run: " FRESH_START_DISMISSAL,
            false};
    case SHORTFALL_GAPS_ARRIVING:
        return (struct gap_remedy){
            "gaps_arriving",
            "A peer has not sent its list of gaps. If that lasts, run tallyctl gaps at the "
            "other nodes: one has a damaged list, or waits for a peer after a restore. Otherwise this "
            "node cannot store the list, and its log says why",
            false};
    case SHORTFALL_LOG_MISSING:
        return (struct gap_remedy){
            "missing_blocks",
            "The log lacks blocks. Unless tallyctl status shows that they are arriving, "
            "report that time from another node or a backup",
            false};
    case SHORTFALL_LOG_UNREADABLE:
        return (struct gap_remedy){
            "unreadable_log",
            "A file of the log or the archive cannot be read: run tallyctl fsck", false};
    default:
        return (struct gap_remedy){
            "unreadable_gaps",
            "A list of gaps in the state directory is damaged: correct or delete it",
            false};
    }
}

/* ---- commands ---- */

enum { LONGEST_CALL_MS = 24 * 3600 * 1000 };

static bool concerns_all_names(const struct gap *line)
{
    return line->cause == GAP_DOWN || strcmp(line->name, GAP_ANY) == 0;
}

/* Returns the quota to itemize for a line, or NULL if the line concerns none. A line for all names gets
 * the quota of the outbound rules. */
static const char *quota_of(const struct gap *line)
{
    const unsigned kind = event_kind_bit(line->kind);

    if (kind != 0 && kind != 1U << EVENT_QUOTA)
        return NULL;
    return concerns_all_names(line) ? term_specs[TERM_MINUTES].quota : line->name;
}

static bool is_first_of_quota(const struct gap_list *lines, size_t index)
{
    const char *quota = quota_of(&lines->gap[index]);

    for (size_t i = 0; i < index && quota != NULL; i++) {
        const char *earlier = quota_of(&lines->gap[i]);

        if (earlier != NULL && strcmp(earlier, quota) == 0)
            return false;
    }
    return quota != NULL;
}

static void append_time(char *command, size_t size, const char *option, uint64_t ms)
{
    char time[TIME_TEXT_SIZE];

    time_text_iso(ms, time);
    shell_append(command, size, option);
    shell_append(command, size, time);
}

/* What a command reads. A time of 0 leaves that end of the range open. */
struct source {
    const char *dir;
    uint64_t since_ms, until_ms;
};

static struct source during_gap(const struct gap_entry *e, const char *dir)
{
    return (struct source){dir, e->shortfall.since_ms, e->shortfall.until_ms};
}

/* The node may have counted a gap's call at any later time, or a part of it that began earlier. */
static struct source around_gap(const struct gap_entry *e, const char *dir)
{
    const uint64_t since_ms = e->shortfall.since_ms;

    return (struct source){dir, since_ms - min_u64(since_ms, LONGEST_CALL_MS), 0};
}

/* `quota` is NULL if the subcommand takes none. */
static void add_command(json_t *commands, struct source source, const char *subcommand,
                        const char *quota)
{
    char command[4 * PATH_MAX + 512] = "tallyctl -d ";

    shell_append_word(command, sizeof command, source.dir);
    shell_append(command, sizeof command, " ");
    shell_append(command, sizeof command, subcommand);
    if (quota != NULL) {
        shell_append(command, sizeof command, " ");
        shell_append_word(command, sizeof command, quota);
    }
    if (source.since_ms != 0)
        append_time(command, sizeof command, " --since ", source.since_ms);
    if (source.until_ms != 0)
        append_time(command, sizeof command, " --until ", source.until_ms);
    json_array_append_new(commands, json_string(command));
}

static void add_commands(json_t *commands, const struct gap_entry *e,
                         struct source source)
{
    if (!gap_entry_affects_bills(e))
        add_command(commands, source, "log --all", NULL);
    for (size_t i = 0; i < e->lines.count; i++)
        if (is_first_of_quota(&e->lines, i))
            add_command(commands, source, "statement", quota_of(&e->lines.gap[i]));
}

/* A statement also lists the minutes that credit has paid for. Only a bill subtracts them. */
static void add_bill(json_t *commands, const struct gap_entry *e, struct source source,
                     const char *bill)
{
    for (size_t i = 0; i < e->lines.count; i++)
        if (is_first_of_quota(&e->lines, i) &&
            strcmp(quota_of(&e->lines.gap[i]), term_specs[TERM_MINUTES].quota) == 0)
            add_command(commands, source, bill, NULL);
}

static void add_merged_logs(json_t *commands, const struct gap_entry *e,
                            const char *state_dir)
{
    char dir[2 * PATH_MAX];
    glob_t merged;

    if (glob(CLUSTER_JOIN_MERGED_PREFIX "*", GLOB_ONLYDIR, NULL, &merged) != 0)
        return;
    for (size_t i = 0; i < merged.gl_pathc; i++) {
        snprintf(dir, sizeof dir, "%s/%s", state_dir, merged.gl_pathv[i]);
        add_commands(commands, e, during_gap(e, dir));
    }
    globfree(&merged);
}

/* A join takes over the gaps from restores, although the log that it sets aside lacks their calls. */
static bool may_include_restore(const struct gap_entry *e)
{
    const struct shortfall *s = &e->shortfall;

    return gap_entry_affects_bills(e) &&
           (s->cause == SHORTFALL_JOIN ||
            (s->cause == SHORTFALL_UNMERGED && s->note.gap.cause == UNMERGED_LOST));
}

/* On a new machine, a restore sets aside only the empty directory of the installation. */
static bool next_dir_of_restore(const char *state_dir, unsigned *next, char dir[PATH_MAX])
{
    while (gap_next_old_dir(state_dir, true, next, dir))
        if (!backup_gaps_log_is_empty(dir))
            return true;
    return false;
}

/* Returns a new array of the directories whose logs may have the gap's calls. */
static json_t *former_logs(const struct gap_entry *e, const char *state_dir)
{
    const enum shortfall_cause cause = e->shortfall.cause;
    const bool needs_restores = cause == SHORTFALL_RESTORE || may_include_restore(e);
    json_t *dirs = json_array();
    char dir[PATH_MAX];

    for (unsigned next = 0;
         cause == SHORTFALL_JOIN && gap_next_old_dir(state_dir, false, &next, dir);)
        json_array_append_new(dirs, json_string_nocheck(dir));
    for (unsigned next = 0; needs_restores && next_dir_of_restore(state_dir, &next, dir);)
        json_array_append_new(dirs, json_string_nocheck(dir));
    return dirs;
}

json_t *gap_remedy_commands(const struct gap_entry *e, bool has_prices)
{
    char state_dir[PATH_MAX];
    json_t *commands = json_array(), *dirs, *dir;
    size_t i;

    if (e->shortfall.is_inherited || e->lines.count == 0 ||
        getcwd(state_dir, sizeof state_dir) == NULL)
        return commands;
    dirs = former_logs(e, state_dir);
    json_array_foreach(dirs, i, dir)
    {
        add_commands(commands, e, during_gap(e, json_string_value(dir)));
    }
    /* The calls of a merged log are in the node's own. */
    if (e->shortfall.cause == SHORTFALL_JOIN && !gap_entry_affects_bills(e))
        add_merged_logs(commands, e, state_dir);
    else
        add_commands(commands, e,
                     gap_entry_affects_bills(e) ? around_gap(e, state_dir)
                                                : during_gap(e, state_dir));
    json_array_foreach(dirs, i, dir)
    {
        add_bill(commands, e, during_gap(e, json_string_value(dir)),
                 has_prices ? "bill --prices --labels" : "bill");
    }
    json_decref(dirs);
    return commands;
}

#define FORMER_BILL                                                                                \
    "Instead of adding a former log's calls, you can add its bill to this node's. That bill also " \
    "includes any calls that this node lists: subtract those. "

const char *gap_remedy_caveat(const struct gap_entry *e)
{
    char state_dir[PATH_MAX], dir[PATH_MAX];
    bool has_restore;

    if (!gap_entry_affects_bills(e) || getcwd(state_dir, sizeof state_dir) == NULL)
        return "";
    has_restore = next_dir_of_restore(state_dir, &(unsigned){0}, dir);
    if (has_restore && may_include_restore(e))
        return "The state directory from before a restore has the calls that the restore lost. "
               "It also repeats earlier calls. " FORMER_BILL;
    return e->shortfall.cause == SHORTFALL_JOIN ||
                   (has_restore && e->shortfall.cause == SHORTFALL_RESTORE)
               ? FORMER_BILL
               : "";
}

const char *gap_remedy_introduction(const struct gap_entry *e)
{
    for (size_t i = 0; i < e->lines.count; i++)
        if (quota_of(&e->lines.gap[i]) != NULL && concerns_all_names(&e->lines.gap[i]))
            return "To list the usage, for each quota that you bill, run:";
    return "To list the usage, run:";
}
