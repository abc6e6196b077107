/* replica/ctl/cmd/cluster/merge/carry_totals.c: Sums the totals that a node counted before it
 * joined a cluster, and adds them to the cluster's totals for `tallyctl cluster join
 * --add` and `--merge`. */
#include <inttypes.h>
#include <stdio.h>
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

/* Finds how much of the former log the cluster has, and what to do with the rest. */
static enum ctl_exit prepare(struct carry *carry, json_t *positions)
{
    const struct streams *streams = core_streams(carry->log.ctl.node.look.core);
    enum ctl_exit code = CTL_OK;

    if (strcmp(carry->log.cluster, json_get_text(carry->status, "cluster", "none")) == 0)
        code = added_positions_of_node(positions);
    if (code == CTL_OK)
        code = added_positions_read(streams, positions);
    if (code == CTL_OK)
        code = merge_prepare(&carry->merge, positions);
    if (code != CTL_OK || json_object_size(positions) == 0 ||
        carry->merge.plan == MERGE_PLAN_DROP)
        return code;
    carry->amounts = json_object();
    return added_positions_sum_rest(carry->log.dir, streams, positions, carry->amounts);
}

static enum ctl_exit add_counters(struct carry *carry, const json_t *positions)
{
    struct ctl_node *old = &carry->log.ctl.node;
    const enum ctl_exit code =
        for_each_page(old, carry->log.marker.last_counter, add_page, carry);

    if (code != CTL_OK)
        return code;
    return added_positions_write(core_streams(old->look.core), positions);
}

/* Adds the part of a former log that the cluster does not have yet. An interrupted
 * run keeps the lock, so that the positions are unchanged when it resumes. */
static enum ctl_exit add_new_part(struct carry *carry)
{
    enum ctl_exit code = added_positions_lock(carry->ctl);
    json_auto_t *positions = json_object();
    bool started;

    if (code != CTL_OK)
        return code;
    carry->amounts = NULL;
    code = prepare(carry, positions);
    started = code == CTL_OK;
    if (code == CTL_OK)
        code = merge_begin(&carry->merge, positions);
    if (code == CTL_OK && carry->merge.plan != MERGE_PLAN_DROP)
        code = add_counters(carry, positions);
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
