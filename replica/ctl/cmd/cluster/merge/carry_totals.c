/* replica/ctl/cmd/cluster/merge/carry_totals.c: Sums the totals that a node counted before it
 * joined a cluster, and adds them to the cluster's totals for `tallyctl cluster join
 * --add` and `--merge`. */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/ctl/cmd/cluster/merge/added_positions.h"
#include "replica/ctl/cmd/cluster/merge/carry_totals.h"
#include "replica/ctl/cmd/cluster/merge/merge.h"
#include "replica/ctl/lib/client/batch.h"
#include "replica/ctl/lib/client/total_correction.h"
#include "replica/engine/cluster/cluster_state_files.h"
#include "replica/engine/cluster/join.h"

enum { BATCH_SIZE = CONTROL_NAMES_MAX }; /* counters or corrections per request */

/* Callback for one page of counters. */
typedef enum ctl_exit page_fn(void *arg, const json_t *counters);

/* Pages through a node's counters, BATCH_SIZE at a time: passes each page to `fn`.
 * `after` is the cursor: the listing starts after
 * this name, and it advances with each page. */
static enum ctl_exit for_each_page(struct ctl_node *node, char after[NAME_MAX_BYTES + 1],
                                   page_fn *fn, void *arg)
{
    enum ctl_exit code = CTL_OK;

    for (bool more = true; more && code == CTL_OK;) {
        const json_t *counters, *counter;
        json_auto_t *page = NULL;
        size_t i;

        if (ctl_node_request(node,
                             json_pack("{s:s, s:s, s:i, s:b}", "do", "counters", "after",
                                       after, "limit", (int)BATCH_SIZE, "all", 1),
                             &page) != ERR_OK)
            return CTL_FAILED;
        counters = json_object_get(page, "counters");
        json_array_foreach(counters, i, counter)
            snprintf(after, NAME_MAX_BYTES + 1, "%s", json_get_text(counter, "name", ""));
        more = json_get_true(page, "more");
        code = fn(arg, counters);
    }
    return code;
}

static void add_to_sum(struct ctl_cluster_totals *totals, int64_t total)
{
    totals->counters++;
    if (__builtin_add_overflow(totals->sum, total, &totals->sum))
        totals->sum = INT64_MAX;
}

static enum ctl_exit sum_page(void *arg, const json_t *counters)
{
    for (size_t i = 0; i < json_array_size(counters); i++)
        add_to_sum(arg, json_get_number(json_array_get(counters, i), "total"));
    return CTL_OK;
}

enum ctl_exit ctl_cluster_sum_totals(struct ctl *ctl, struct ctl_cluster_totals *totals)
{
    char after[NAME_MAX_BYTES + 1] = "";

    return for_each_page(&ctl->node, after, sum_page, totals);
}

/* ---- adding a former log's totals to the cluster ---- */

struct carry {
    struct ctl *ctl;
    struct ctl_cluster_totals *added;
    /* If the cluster has part of the former log already: the amounts of the rest, by
     * counter. Otherwise NULL, and the whole totals are added. */
    json_t *amounts;
    /* The positions up to which the former log's totals have the counts of each stream, including
     * the streams that were added to it, and those up to which the cluster has them. */
    json_t *wanted, *held;
    bool is_uncertain;    /* The cluster has an unknown part of the rest. */
    const json_t *status; /* of the node, which has joined */
    struct former_log log;
    struct merge merge;
    struct ctl_batch_item batch[BATCH_SIZE];
    size_t count;
};

static enum ctl_exit flush_batch(struct carry *carry)
{
    enum ctl_exit code =
        carry->count > 0 ? ctl_batch_submit(carry->batch, carry->count) : CTL_OK;

    for (size_t i = 0; i < carry->count && code == CTL_OK; i++) {
        const struct ctl_batch_item *one = &carry->batch[i];

        if (status_has_number(one->response.status))
            continue;
        ctl_complain("%.*s: %s. Run this command again to resume",
                     (int)one->request.name_len, one->request.name,
                     correction_strerror(&one->request, &one->response));
        code = CTL_FAILED;
    }
    carry->count = 0;
    return code;
}

/* Queues corrections that add `total` to counter `name`, in parts that fit into 32 bits.
 * Each request id is derived from the name, the former cluster id and the remaining
 * amount, so a retry is not counted twice. */
static enum ctl_exit add_total(struct carry *carry, const char *name, int64_t total)
{
    enum ctl_exit code = CTL_OK;

    while (total != 0 && code == CTL_OK) {
        const int64_t part = total > INT32_MAX    ? INT32_MAX
                             : total < -INT32_MAX ? -INT32_MAX
                                                  : total;
        struct msg_request request =
            correction_request(name, (int32_t)part, "counted before the node joined");
        char text[80];
        const int len =
            snprintf(text, sizeof text, "join\n%s\n%" PRId64, carry->log.cluster, total);

        correction_skip_final_wait(&request);
        request.id = id_of_text(name, request.name_len, text, (size_t)len);
        id_mark_correction(&request.id);
        carry->batch[carry->count++] = (struct ctl_batch_item){.request = request};
        total -= part;
        if (carry->count == BATCH_SIZE)
            code = flush_batch(carry);
    }
    return code;
}

/* Adds one page of totals, then records the page's last name in the marker. The node
 * deduplicates request ids only for a limited time, so a rerun must resume after the last
 * completed page. */
static enum ctl_exit add_page(void *arg, const json_t *counters)
{
    struct carry *carry = arg;
    enum ctl_exit code = CTL_OK;

    for (size_t i = 0; i < json_array_size(counters) && code == CTL_OK; i++) {
        const json_t *counter = json_array_get(counters, i);
        const char *name = json_get_text(counter, "name", "");
        const int64_t amount = carry->amounts != NULL
                                   ? json_get_number(carry->amounts, name)
                                   : json_get_number(counter, "total");

        if (amount != 0 || carry->amounts == NULL)
            add_to_sum(carry->added, amount);
        code = add_total(carry, name, amount);
    }
    if (code == CTL_OK)
        code = flush_batch(carry);
    if (code == CTL_OK && !former_log_save_marker(&carry->log))
        code = CTL_FAILED;
    return code;
}

/* The former log has only the sums of what was added to it. If the cluster has any of such a
 * stream, the overlap is unknown. `records` has the streams whose counts are about to be added. */
static enum ctl_exit find_overlap(struct carry *carry, json_t *records)
{
    json_auto_t *own = json_object();

    if (json_object_size(records) > 0 && added_positions_of_node(own) != CTL_OK)
        return CTL_FAILED;
    for (void *at = json_object_iter(records); at != NULL;
         at = json_object_iter_next(records, at))
        carry->is_uncertain |=
            json_get_unsigned(carry->held, json_object_iter_key(at)) > 0 ||
            json_get_unsigned(own, json_object_iter_key(at)) > 0;
    return CTL_OK;
}

static enum ctl_exit find_rest(struct carry *carry, const json_t *positions)
{
    const struct streams *streams = core_streams(carry->log.ctl.node.look.core);
    json_auto_t *inherited = json_object(), *records = json_object();
    enum ctl_exit code = added_positions_of_records(&carry->log.ctl, inherited);

    json_object_update(carry->held, (json_t *)positions);
    json_object_update_missing(carry->wanted, inherited);
    if (code == CTL_OK)
        code = added_positions_read(inherited, carry->log.id, carry->held,
                                    &carry->is_uncertain);
    if (code != CTL_OK)
        return code;
    if (json_object_size(positions) == 0)
        return find_overlap(carry, inherited);
    carry->amounts = json_object();
    code = added_positions_sum_rest(carry->log.dir, streams, positions, carry->amounts,
                                    records);
    return code == CTL_OK ? find_overlap(carry, records) : code;
}

/* Finds how much of the former log the cluster has, and what to do with the rest. */
static enum ctl_exit prepare(struct carry *carry, json_t *positions)
{
    enum ctl_exit code = CTL_OK;

    added_positions_of_streams(core_streams(carry->log.ctl.node.look.core),
                               carry->wanted);
    if (strcmp(carry->log.cluster, json_get_text(carry->status, "cluster", "none")) == 0)
        code = added_positions_of_node(positions);
    if (code == CTL_OK)
        code = added_positions_read(carry->wanted, carry->log.id, positions,
                                    &carry->is_uncertain);
    if (code == CTL_OK)
        code = merge_prepare(&carry->merge, positions);
    return code == CTL_OK && carry->merge.plan != MERGE_PLAN_DROP
               ? find_rest(carry, positions)
               : code;
}

static void leave_counters(struct carry *carry)
{
    const bool is_renamed =
        carry->merge.plan == MERGE_PLAN_MERGE || carry->merge.plan == MERGE_PLAN_DONE;
    char state_dir[PATH_MAX];

    carry->added->has_left_counters = true;
    ctl_complain(
        "this node's counters are not added: the cluster has some of their counts from another "
        "cluster or an unfinished join, and cannot tell which. Correct its totals with tallyctl "
        "set. To list this node's, run: tallyctl -d %s/%s%s counters",
        realpath(".", state_dir) != NULL ? state_dir : ".",
        is_renamed ? CLUSTER_JOIN_MERGED_PREFIX : "",
        is_renamed ? carry->log.id : carry->log.dir);
}

/* The record precedes the counts, because a node can be removed before it has finished. */
static enum ctl_exit add_counters(struct carry *carry)
{
    struct ctl_node *old = &carry->log.ctl.node;
    const bool has_counters = core_seek_counter(old->look.core, "", 0, false) != NULL;
    enum ctl_exit code = CTL_OK;

    if (has_counters && carry->is_uncertain) {
        leave_counters(carry);
    } else if (has_counters) {
        code = added_positions_begin(carry->wanted, carry->log.id, carry->held);
        if (code == CTL_OK)
            code = for_each_page(old, carry->log.marker.last_counter, add_page, carry);
    }
    return code == CTL_OK ? added_positions_commit(carry->wanted, carry->held) : code;
}

/* Adds the part of a former log that the cluster does not have yet. An interrupted
 * run keeps the lock, so that the positions are unchanged when it resumes. */
static enum ctl_exit add_new_part(struct carry *carry)
{
    enum ctl_exit code = added_positions_lock(carry->ctl);
    json_auto_t *positions = json_object(), *wanted = json_object(),
                *held = json_object();
    bool started;

    if (code != CTL_OK)
        return code;
    carry->amounts = NULL;
    carry->wanted = wanted;
    carry->held = held;
    carry->is_uncertain = false;
    code = prepare(carry, positions);
    started = code == CTL_OK;
    if (code == CTL_OK)
        code = merge_begin(&carry->merge, positions);
    if (code == CTL_OK && carry->merge.plan != MERGE_PLAN_DROP)
        code = add_counters(carry);
    if ((code == CTL_OK || (!started && *carry->log.marker.last_counter == '\0')) &&
        added_positions_unlock() != CTL_OK)
        code = CTL_FAILED;
    json_decref(carry->amounts);
    return code;
}

static enum ctl_exit add_former_log(const char *dir, struct carry *carry)
{
    struct merge *merge = &carry->merge;
    enum ctl_exit code = CTL_FAILED;

    memset(merge, 0, sizeof *merge);
    merge->ctl = carry->ctl;
    merge->writer.log = &carry->log;
    merge->writer.status = carry->status;
    if (former_log_open(&carry->log, carry->ctl, carry->status, dir))
        code = add_new_part(carry);
    if (code == CTL_OK)
        code = merge_finish(merge);
    if (code != CTL_OK && !merge->awaits_decision && cluster_join_is_to_merge(dir))
        ctl_complain(
            "the merge is unfinished, so some of this machine's lists, allowances and "
            "credit may not be in force. Nothing is lost. To resume, run: " CLUSTER_JOIN_MERGE_COMMAND);
    carry->added->was_merged |= merge->plan == MERGE_PLAN_DONE;
    if (code == CTL_OK && merge->plan == MERGE_PLAN_MERGE) {
        carry->added->has_merged = true;
        carry->added->merged = merge->counts;
    }
    merge_rename_clear(&merge->writer.rename);
    former_log_close(&carry->log);
    return code;
}

enum ctl_exit ctl_cluster_add_totals(struct ctl *ctl, const json_t *status,
                                     struct ctl_cluster_totals *added)
{
    static struct carry carry;
    char dir[CLUSTER_JOIN_DIR_SIZE], marker[CLUSTER_JOIN_MARKER_SIZE];
    enum ctl_exit code = CTL_OK;

    carry.ctl = ctl;
    carry.added = added;
    carry.status = status;
    while (code == CTL_OK && cluster_join_find_marker(dir, marker))
        code = add_former_log(dir, &carry);
    return code;
}
