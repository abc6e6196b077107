#include "replica/ctl/cmd/cluster/merge/merge.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/oom.h"
#include "replica/ctl/cmd/cluster/merge/added_positions.h"
#include "replica/ctl/cmd/cluster/merge/inventory.h"
#include "replica/ctl/cmd/cluster/merge/join_warnings.h"
#include "replica/ctl/cmd/cluster/merge/merge_advice.h"
#include "replica/ctl/cmd/cluster/merge/merge_gaps.h"
#include "replica/ctl/cmd/cluster/merge/merge_notes.h"
#include "replica/ctl/cmd/cluster/merge/merge_prices.h"
#include "replica/ctl/cmd/cluster/merge/rename_preview.h"
#include "replica/ctl/cmd/cluster/merge/shared_phones.h"
#include "replica/ctl/lib/history/bill_charges.h"
#include "replica/engine/core/quota_export.h"
#include "replica/engine/dir/state_dir.h"
#include "replica/history/carried_event.h"

static void write_claim(struct merge *m, const char *value)
{
    char key[MERGE_CLAIM_KEY_SIZE];

    snprintf(m->claim, sizeof m->claim, "%s", value);
    merge_writer_remember(&m->writer, ADDED_POSITIONS_NOTE,
                          merge_claim_key(m->writer.log->cluster, key), value);
}

/* ---- the plan ---- */

/* A prefix that came with the join has been checked before it, as far as the inviting node could
 * tell. Returns true if the merge is refused. */
static bool print_obstacles(const struct merge_advice *advice, bool has_new_prefix,
                            bool changes_charges, bool is_forced)
{
    const bool has_problem =
        (has_new_prefix && merge_advice_print_problem(advice)) || changes_charges;

    if (!has_new_prefix && !is_forced && merge_advice_is_prefix_used(advice))
        ctl_complain(
            "warning: the cluster already uses the prefix %s. Unless both sides are one site, "
            "their phones of one number share a bill, credit and lock",
            advice->log->marker.options.prefix);
    if (advice->shared > 0 && is_forced) {
        ctl_complain("warning: the stays of these phones are united");
        fputs(
            SHARED_ROOMS_RULE
            "If it was not, correct its next bill: see \"Shared rooms\" in merging.md.\n",
            stderr);
    }
    if (is_forced || (advice->shared == 0 && !has_problem))
        return false;
    ctl_complain(
        "this node has joined, but nothing is merged yet, so its lists, allowances "
        "and credit are not in force");
    merge_advice_print_choices(advice);
    return true;
}

/* The comparison before the join may have had another prefix. */
static bool compare_prices(struct merge *m, const struct used_prefixes *used,
                           bool *changes)
{
    struct prices prices;
    json_auto_t *notes = bill_charges_read_prices(m->ctl, &prices) == CTL_OK
                             ? prices_notes_json(&prices)
                             : NULL;
    const bool ok =
        notes != NULL &&
        merge_prices_compare(
            &(struct merge_prices_check){m->writer.log, &m->writer.rename, used, notes,
                                         m->ctl->cmdline->option[CTL_OPT_FORCE] != NULL},
            changes);

    prices_clear(&prices);
    return ok;
}

/* A merge cannot be undone, and only the operator knows whether two phones 201 are one. */
static bool check_new_merge(struct merge *m, bool has_new_prefix)
{
    const char *const *option = m->ctl->cmdline->option;
    const struct merge_rename *rename = &m->writer.rename;
    struct site_phones later = {.country = rename->phones.country,
                                .own_quotas = rename->own_quotas};
    struct used_prefixes used = {0};
    struct merge_advice advice = {
        .log = m->writer.log, .phones = &rename->phones, .used = &used};
    bool changes_charges = false;
    const bool ok =
        shared_phones_find(m->ctl, rename, &later, &used, &advice.shared) == CTL_OK &&
        (!has_new_prefix || (rename_preview_print(rename, m->writer.log) &&
                             compare_prices(m, &used, &changes_charges)));

    if (!prefix_of_site(&later, advice.site))
        (void)prefix_of_site(&rename->phones, advice.site);
    if (has_new_prefix)
        advice.finding = prefix_check(&rename->phones, &later, rename->prefix);
    m->awaits_decision = ok && print_obstacles(&advice, has_new_prefix, changes_charges,
                                               option[CTL_OPT_FORCE] != NULL);
    if (ok && !m->awaits_decision && has_new_prefix && option[CTL_OPT_MERGE] == NULL) {
        ctl_complain("nothing is merged yet. To begin, add --merge");
        m->awaits_decision = true;
    }
    site_phones_clear(&later);
    used_prefixes_clear(&used);
    return ok && !m->awaits_decision;
}

static bool load_phones(struct merge *m)
{
    struct merge_writer *w = &m->writer;

    return merge_rename_begin(&w->rename, w->log, w->status) &&
           inventory_read_former_phones(w->log, &w->rename.phones) &&
           merge_rename_load(&w->rename, w->log);
}

/* The options are stored before the first item is carried, and fixed from then on. */
static bool settle_options(struct merge *m)
{
    struct former_log *log = m->writer.log;
    const struct merge_options *stored = &log->marker.options;
    struct merge_options given = *stored;
    bool is_new;

    former_log_take_renaming(m->ctl->cmdline, &given);
    is_new =
        strcmp(given.prefix, stored->prefix) != 0 ||
        (given.has_keep && (!stored->has_keep || strcmp(given.keep, stored->keep) != 0));
    m->writer.rename.prefix = stored->prefix;
    if (!m->has_begun)
        return former_log_choose_options(log, m->writer.status) && load_phones(m) &&
               check_new_merge(m, is_new) && former_log_save_marker(log);
    if (is_new)
        ctl_complain(
            "this merge has begun with %s%s, so --prefix and --keep cannot be changed",
            *stored->prefix != '\0' ? "the prefix " : "no prefix", stored->prefix);
    return !is_new && (*stored->prefix == '\0' || load_phones(m));
}

static void recall_claim(struct merge_writer *w, const char *key, json_t *claims)
{
    char value[PHONE_NOTE_SIZE];

    merge_writer_recall(w, ADDED_POSITIONS_NOTE, key, value);
    oom_check(json_object_set_new(claims, key, json_string_nocheck(value)) == 0);
}

/* Returns the cluster's claims on the former log's history, and on all that it has merged. */
static json_t *recall_claims(struct merge_writer *w, json_t *former_claims)
{
    char key[MERGE_CLAIM_KEY_SIZE];
    json_t *claims = json_object();

    recall_claim(w, merge_claim_key(w->log->cluster, key), claims);
    for (void *at = json_object_iter(former_claims); at != NULL;
         at = json_object_iter_next(former_claims, at))
        if (merge_is_claim_key(json_object_iter_key(at)))
            recall_claim(w, json_object_iter_key(at), claims);
    return claims;
}

static bool has_later_data(struct former_log *log, const json_t *positions)
{
    struct former_history history;
    bool found;

    (void)former_log_survey(log, positions, &history);
    found = history.billed_new.count > 0 || history.has_new_notes;
    former_history_clear(&history);
    return found;
}

static enum merge_plan requested_plan(const struct ctl *ctl)
{
    if (ctl->cmdline->option[CTL_OPT_ADD] != NULL)
        return MERGE_PLAN_ADD;
    return ctl->cmdline->option[CTL_OPT_DROP] != NULL ? MERGE_PLAN_DROP
                                                      : MERGE_PLAN_MERGE;
}

static void read_plan(struct merge *m, const json_t *positions)
{
    struct merge_writer *w = &m->writer;
    json_auto_t *former_claims = NULL, *cluster_claims = NULL;
    struct merge_facts facts = {
        .is_to_merge = former_log_has_marker(w->log, CLUSTER_JOIN_MERGE_MARKER),
        .requested = requested_plan(m->ctl),
        .log_id = w->log->id,
        .former_cluster = w->log->cluster,
        .cluster = json_get_text(w->status, "cluster", ""),
        .shares_blocks = json_object_size(positions) > 0};

    if (facts.is_to_merge) {
        facts.former_claims = former_claims = added_positions_list(&w->log->ctl);
        w->failed = former_claims == NULL;
        cluster_claims = recall_claims(w, former_claims);
        facts.cluster_claims = cluster_claims;
        merge_writer_read_cursor(w);
        facts.cursor = w->cursor;
    }
    snprintf(m->claim, sizeof m->claim, "%s", merge_plan_claim(&facts));
    facts.has_later_data =
        strcmp(m->claim, MERGE_CLAIM_DONE) == 0 && has_later_data(w->log, positions);
    m->plan = merge_plan_choose(&facts);
    m->has_begun = merge_plan_has_begun(&facts);
}

enum ctl_exit merge_prepare(struct merge *m, const json_t *positions)
{
    read_plan(m, positions);
    return !m->writer.failed && (m->plan != MERGE_PLAN_MERGE || settle_options(m))
               ? CTL_OK
               : CTL_FAILED;
}

/* ---- totals ---- */

static void count_record(void *count, const struct exported_quota *quota)
{
    (void)quota;
    ++*(uint64_t *)count;
}

/* Carries a sum or a report. */
static void carry_usage(struct merge_writer *w, const struct exported_quota *quota)
{
    char key[OF_MAX_BYTES];
    struct msg_request *request = merge_writer_carry(
        w, phone_text(quota->name),
        merge_rename_key(&w->rename, phone_text(quota->of), key), quota->record);

    request->for_ms = quota->ends_ms;
    if (quota->kind == EXPORTED_REPORT)
        request->id = quota->id;
    merge_writer_match_spellings(w, request);
}

static void carry_receipt(struct merge_writer *w, const struct exported_quota *quota)
{
    struct id id = quota->id;

    if (quota->kind == EXPORTED_REPORT_RECEIPT ||
        merge_rename_receipt(&w->rename, quota->name, &id))
        merge_writer_carry(w, phone_text(quota->name), phone_text(quota->of),
                           quota->record)
            ->id = id;
}

static void carry_record(void *arg, const struct exported_quota *quota)
{
    struct merge *m = arg;

    m->counts.totals += !quota->has_expired && quota->kind == EXPORTED_SUM;
    if (!merge_writer_next_is_due(&m->writer) || quota->has_expired)
        return;
    if (quota->kind == EXPORTED_SUM || quota->kind == EXPORTED_REPORT)
        carry_usage(&m->writer, quota);
    else
        carry_receipt(&m->writer, quota);
}

static void merge_totals(struct merge *m)
{
    const struct core *core = m->writer.log->ctl.node.look.core;
    uint64_t count = 0;

    core_export_quotas(core, count_record, &count);
    merge_writer_begin_stage(&m->writer, "totals and payment ids", count);
    core_export_quotas(core, carry_record, m);
    if (m->writer.rename.dropped_receipts > 0)
        ctl_complain(
            "warning: the log no longer has %" PRIu64
            " of the payments and corrections, so "
            "their ids cannot be renamed. If such a payment is repeated, it is credited again",
            m->writer.rename.dropped_receipts);
    merge_writer_commit(&m->writer);
}

/* ---- bills ---- */

static bool carry_event(void *arg, const struct event *event)
{
    struct merge_writer *w = arg;
    char record[TEXT_MAX_BYTES], key[OF_MAX_BYTES];

    if (carried_event_applies(event) && merge_writer_next_is_due(w))
        merge_writer_carry(w, event->name, merge_rename_key(&w->rename, event->of, key),
                           (struct msg_text){record, carried_event_write(event, record)});
    return !w->failed;
}

/* Returns the number of events that the first run has found. */
static uint64_t fix_event_count(struct merge *m, uint64_t found)
{
    char value[PHONE_NOTE_SIZE];

    if (phone_note_field(phone_text(m->claim), "events=").len == 0) {
        snprintf(value, sizeof value, "%s events=%" PRIu64, m->writer.log->id, found);
        write_claim(m, value);
    }
    return phone_note_number(phone_text(m->claim), "events=");
}

static void merge_bills(struct merge *m)
{
    struct merge_writer *w = &m->writer;
    struct former_history history;
    uint64_t last;

    if (!former_log_survey(w->log, NULL, &history)) {
        former_log_advise_on_damage(w->log);
        w->failed = true;
    }
    m->counts.entries = fix_event_count(m, history.billed_events);
    last = w->item + m->counts.entries;
    if (!w->failed && w->cursor < last && history.billed_events != m->counts.entries &&
        w->log->marker.options.archive_since_ms != 0 &&
        m->ctl->cmdline->option[CTL_OPT_FORCE] == NULL) {
        ctl_complain(
            "the archive or %s/log has changed since the merge began. Mount or restore the "
            "archive, or add --force to give up the remaining calls",
            w->log->dir);
        w->failed = true;
    } else if (!w->failed && w->cursor < last &&
               history.billed_events != m->counts.entries) {
        /* The cursor no longer tells which events have arrived, and none may arrive twice. */
        ctl_complain(
            "warning: %s/log has changed since the merge began, so its remaining "
            "calls cannot be merged",
            w->log->dir);
        history.missing_until_ms = clock_wall_ms();
        m->counts.entries = w->cursor - w->item;
    } else if (!w->failed && w->cursor < last) {
        merge_writer_begin_stage(w, "bills", m->counts.entries);
        if (!former_log_read(w->log, carry_event, w) || w->item != last)
            w->failed = true;
    }
    w->item = last;
    if (merge_writer_next_is_due(w))
        merge_gaps_end(w, &history);
    merge_writer_commit(w);
    merge_gaps_record_locally(w, m->ctl, &history, NULL);
    former_history_clear(&history);
}

/* ---- a log that is not merged ---- */

static void warn_of_losses(struct former_log *log)
{
    ctl_cluster_warn_of_losses(&log->ctl);
    ctl_complain(
        "warning: the lists, locks and credit in %s/ are not in force. If another "
        "site has a phone of the same name, rename this site's first, and carry "
        "its data over under the new name",
        log->dir);
}

static void call_off_merge(struct merge *m, const struct former_history *history)
{
    struct merge_writer *w = &m->writer;
    const bool is_done = strcmp(m->claim, MERGE_CLAIM_DONE) == 0;

    /* A run can be killed between its first write and its claim, or just before its end. */
    if (*m->claim == '\0')
        merge_gaps_cancel(w);
    if (w->cursor > 0)
        merge_writer_delete_cursor(w);
    if (m->plan == MERGE_PLAN_DONE) {
        merge_gaps_record_locally(w, m->ctl, history, NULL);
        return;
    }
    merge_gaps_record_locally(w, m->ctl, history,
                              is_done ? &history->billed_new : &history->billed);
    if (m->plan == MERGE_PLAN_OVERLAP)
        ctl_complain(
            "warning: the cluster already has part of this node's log, so only its "
            "counters are added. Any notes, credit and calls that the cluster "
            "lacks stay in %s/ in the state directory",
            w->log->dir);
    else
        warn_of_losses(w->log);
    if (m->plan != MERGE_PLAN_DROP && !w->failed)
        w->failed = !former_log_set_marker(w->log, CLUSTER_JOIN_MERGE_MARKER, false);
}

/* Neither a damaged segment nor a refused note keeps the counters from being added. */
static void leave_behind(struct merge *m, const json_t *positions)
{
    struct merge_writer *w = &m->writer;
    struct former_history history;

    (void)former_log_survey(w->log, positions, &history);
    if (m->plan != MERGE_PLAN_DROP)
        merge_gaps_declare_left(w, &history, json_object_size(positions) == 0);
    if (w->failed)
        ctl_complain("warning: reports at other nodes will not say that this node's "
                     "earlier calls are missing");
    w->failed = false;
    if (former_log_has_marker(w->log, CLUSTER_JOIN_MERGE_MARKER))
        call_off_merge(m, &history);
    former_history_clear(&history);
}

/* ---- the sequence ---- */

enum ctl_exit merge_begin(struct merge *m, const json_t *positions)
{
    struct merge_writer *w = &m->writer;

    if (m->plan != MERGE_PLAN_MERGE) {
        leave_behind(m, positions);
        return w->failed ? CTL_FAILED : CTL_OK;
    }
    if (merge_writer_next_is_due(w))
        merge_gaps_begin(w);
    merge_writer_commit(w);
    if (*m->claim == '\0')
        write_claim(m, w->log->id);
    merge_notes(w, MERGE_SHORT_LISTS, &m->counts);
    merge_totals(m);
    return w->failed ? CTL_FAILED : CTL_OK;
}

/* Under its old name, the steps that follow --add would credit and bill the log a second time. */
static bool rename_as_merged(const struct former_log *log)
{
    char name[sizeof CLUSTER_JOIN_MERGED_PREFIX + FORMER_LOG_ID_SIZE];

    snprintf(name, sizeof name, CLUSTER_JOIN_MERGED_PREFIX "%s", log->id);
    return (rename(log->dir, name) == 0 ? state_dir_sync(".", "the state directory")
                                        : err_errno("create", name)) == ERR_OK;
}

enum ctl_exit merge_finish(struct merge *m)
{
    struct merge_writer *w = &m->writer;

    if (m->plan == MERGE_PLAN_MERGE) {
        merge_bills(m);
        merge_notes(w, MERGE_LONG_LISTS, &m->counts);
        write_claim(m, MERGE_CLAIM_DONE);
        merge_writer_delete_cursor(w);
    }
    if (!w->failed && (m->plan == MERGE_PLAN_MERGE || m->plan == MERGE_PLAN_DONE))
        w->failed = !rename_as_merged(w->log);
    return !w->failed && former_log_set_marker(w->log, CLUSTER_JOIN_MARKER, false) &&
                   former_log_set_marker(w->log, CLUSTER_JOIN_MERGE_MARKER, false)
               ? CTL_OK
               : CTL_FAILED;
}
