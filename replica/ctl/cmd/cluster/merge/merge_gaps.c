#include "replica/ctl/cmd/cluster/merge/merge_gaps.h"

#include <stdio.h>

#include "common/base/clock.h"
#include "common/base/oom.h"
#include "common/text/time_text.h"
#include "replica/engine/core/quota_export.h"
#include "replica/engine/dir/gap_files.h"
#include "replica/history/unmerged.h"

/* ---- at all nodes ---- */

/* `number` tells the notes of one log apart. */
static const char *key_of(const struct merge_writer *w, size_t number,
                          char key[NAME_MAX_BYTES + 1])
{
    snprintf(key, NAME_MAX_BYTES + 1, "log-%s-%zu", w->log->id, number);
    return key;
}

static void declare(struct merge_writer *w, size_t number, enum unmerged_cause cause,
                    struct gap gap)
{
    struct unmerged_gap note = {.cause = gap_is_empty(&gap) ? UNMERGED_NONE : cause,
                                .since_ms = gap.since_ms,
                                .until_ms = gap.until_ms};
    char key[NAME_MAX_BYTES + 1], value[PHONE_NOTE_SIZE];

    snprintf(note.quota, sizeof note.quota, "%s", gap.name);
    snprintf(note.node, sizeof note.node, "%s", json_get_text(w->status, "node", "?"));
    unmerged_format(&note, value);
    merge_writer_remember(w, UNMERGED_NOTE, key_of(w, number, key), value);
}

static bool affects_quotas(const struct gap *gap)
{
    return gap->cause != GAP_DOWN &&
           (event_kind_bit(gap->kind) & ~(1U << EVENT_QUOTA)) == 0;
}

static void declare_quotas(struct merge_writer *w, enum unmerged_cause cause,
                           const struct gap_list *gaps)
{
    size_t number = 0;

    for (size_t i = 0; i < gaps->count; i++)
        if (affects_quotas(&gaps->gap[i]))
            declare(w, ++number, cause, gaps->gap[i]);
}

void merge_gaps_begin(struct merge_writer *w)
{
    declare(w, 0, UNMERGED_MERGING, gap_of_all(GAP_JOIN, 0, clock_wall_ms()));
}

void merge_gaps_cancel(struct merge_writer *w)
{
    char key[NAME_MAX_BYTES + 1], value[PHONE_NOTE_SIZE];

    merge_writer_recall(w, UNMERGED_NOTE, key_of(w, 0, key), value);
    if (*value != '\0')
        merge_writer_remember(w, UNMERGED_NOTE, key, "");
}

/* The file has what the machine lost in earlier restores and joins. */
void merge_gaps_end(struct merge_writer *w, struct former_history *history)
{
    char until[TIME_TEXT_SIZE];

    if (gap_file_load(GAPS_FILE, &history->lost) != ERR_OK)
        ctl_complain("warning: cannot read all of the file " GAPS_FILE
                     " in the state directory");
    gap_files_remove_dismissed(&history->lost);
    declare_quotas(w, UNMERGED_LOST, &history->lost);
    declare(w, 0, UNMERGED_LOST, gap_of_all(GAP_JOIN, 0, history->missing_until_ms));
    time_text_plain(history->missing_until_ms, until);
    if (history->missing_until_ms != 0 && !w->failed)
        ctl_complain("warning: %s calls from before %s, so "
                     "bills that reach further back now exit with 4 at every node",
                     history->missing_until_ms == w->log->marker.options.archive_since_ms
                         ? "the merge leaves behind the archived"
                         : "this node's history lacked",
                     until);
}

static void add_deleted_usage(struct former_history *history, const char *quota)
{
    struct gap gap =
        gap_of_name(GAP_JOIN, event_kind_names[EVENT_QUOTA], phone_text(quota), 0);

    gap.until_ms = history->missing_until_ms;
    oom_check(gap_list_extend(&history->billed_new, gap) == ERR_OK);
}

static void add_stored_quota(void *arg, const struct exported_quota *quota)
{
    add_deleted_usage(arg, quota->name);
}

void merge_gaps_declare_left(struct merge_writer *w, struct former_history *history,
                             bool whole_log)
{
    if (whole_log && history->missing_until_ms != 0) {
        for (size_t i = 0; i < history->billed.count; i++)
            if (affects_quotas(&history->billed.gap[i]))
                add_deleted_usage(history, history->billed.gap[i].name);
        core_export_quotas(w->log->ctl.node.look.core, add_stored_quota, history);
    }
    declare_quotas(w, UNMERGED_LEFT, &history->billed_new);
}

/* ---- at the local node ---- */

void merge_gaps_record_locally(struct merge_writer *w, struct ctl *ctl,
                               const struct former_history *history,
                               const struct gap_list *billed)
{
    char text[CONTROL_REQUEST_MAX];
    struct writer lines = writer_of(text, sizeof text);
    json_auto_t *response = NULL;

    if (w->failed || former_log_has_marker(w->log, GAPS_RECORDED_MARKER))
        return;
    gap_list_format(&history->other, &lines);
    if (billed != NULL)
        gap_list_format(billed, &lines);
    /* The names in the deleted part of the log are unknown. */
    for (enum event_kind kind = 0; kind < EVENT_KINDS; kind++) {
        struct gap deleted = gap_of_all(GAP_JOIN, 0, history->missing_until_ms);

        snprintf(deleted.kind, sizeof deleted.kind, "%s", event_kind_names[kind]);
        if (kind != EVENT_QUOTA || billed != NULL)
            gap_list_format(&(struct gap_list){.gap = &deleted, .count = 1}, &lines);
    }
    w->failed =
        ctl_request(ctl,
                    json_pack("{s:s, s:s%}", "do", "add-gaps", "gaps", text, lines.len),
                    &response) != CTL_OK ||
        !former_log_set_marker(w->log, GAPS_RECORDED_MARKER, true);
}
