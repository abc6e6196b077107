#include "replica/ctl/cmd/cluster/merge/merge_precheck.h"

#include <string.h>

#include "common/request/key.h"
#include "replica/ctl/cmd/cluster/merge/added_positions.h"
#include "replica/ctl/cmd/cluster/merge/comparison.h"
#include "replica/ctl/cmd/cluster/merge/inventory.h"
#include "replica/ctl/cmd/cluster/merge/join_holdings.h"
#include "replica/ctl/cmd/cluster/merge/merge_advice.h"
#include "replica/ctl/cmd/cluster/merge/merge_plan.h"
#include "replica/ctl/cmd/cluster/merge/merge_prices.h"
#include "replica/ctl/cmd/cluster/merge/merge_rename.h"
#include "replica/ctl/cmd/cluster/merge/rename_preview.h"

struct run {
    const struct merge_precheck *check;
    struct former_log log;
    struct merge_rename rename;
    json_t *own; /* the machine's inventory */
    struct used_prefixes used;
};

/* ---- the plan ---- */

static bool shares_blocks(const json_t *joined)
{
    json_auto_t *streams = NULL;
    bool shares = false;

    if (json_object_size(joined) == 0)
        return false;
    streams = json_object();
    (void)added_positions_of_node(streams);
    for (void *at = json_object_iter(streams); at != NULL && !shares;
         at = json_object_iter_next(streams, at))
        shares = json_object_get(joined, json_object_iter_key(at)) != NULL;
    return shares;
}

/* If the cluster has part of this log, only counters are added, so shared phones do no harm. */
static bool would_merge(const struct run *r)
{
    const json_t *cluster = r->check->inventory;
    const char *cluster_id = json_get_text(cluster, "cluster", "");
    /* Such a log is compared only in the case ORIGIN_COMMON_JOIN (common_origin.h). */
    const bool has_same_origin = strcmp(cluster_id, r->log.cluster) == 0;
    json_auto_t *joined = json_object();

    (void)json_object_update(joined, json_object_get(cluster, "joined"));
    /* Another node with this history may have merged since the invitation. */
    (void)json_object_update(joined, json_object_get(r->check->prefixes, "joined"));
    return merge_plan_choose(&(struct merge_facts){
               .is_to_merge = true,
               .log_id = r->log.id,
               .former_cluster = r->log.cluster,
               .cluster = cluster_id,
               .former_claims = json_object_get(r->own, "joined"),
               .cluster_claims = joined,
               .shares_blocks = has_same_origin || shares_blocks(joined)}) ==
           MERGE_PLAN_MERGE;
}

/* ---- obstacles ---- */

static bool is_in_call(struct ctl *ctl, const char *phone)
{
    json_auto_t *response = NULL;

    (void)ctl_request(ctl, json_pack("{s:s, s:s}", "do", "phone", "phone", phone),
                      &response);
    return json_array_size(json_object_get(response, "calls")) > 0;
}

/* A call keeps the name with which it began, and is counted when it ends. */
static bool has_earlier_call(struct run *r)
{
    const struct merge_rename *rename = &r->rename;
    char phone[KEY_ESCAPED_SIZE];

    for (const struct site_phone *p = rename->phones.table; p != NULL; p = p->hh.next) {
        key_escape(p->name.bytes, p->name.len, phone);
        if (site_phones_is_renamed(&rename->phones, rename->prefix, p->name) &&
            is_in_call(&r->log.ctl, phone)) {
            ctl_complain(
                "phone %s is in a call without the prefix, which would be billed to that "
                "name after the join. Let it end, and make a test call",
                phone);
            return true;
        }
    }
    return false;
}

/* ---- the sequence ---- */

static bool read_log(struct run *r)
{
    const struct merge_precheck *check = r->check;

    if (!former_log_open_current(&r->log, check->ctl, check->status) ||
        !former_log_choose_options(&r->log, check->status) ||
        !merge_rename_begin(&r->rename, &r->log, check->status))
        return false;
    r->own = inventory_of_log(&r->log, check->status, &r->rename.phones);
    return r->own != NULL && merge_rename_load(&r->rename, &r->log);
}

static bool lists_prefix(const json_t *list, const char *prefix)
{
    return json_object_get(json_object_get(list, "prefix"), prefix) != NULL;
}

static bool compare(struct run *r)
{
    const json_t *cluster = r->check->inventory;
    struct merge_advice advice = {
        .log = &r->log,
        .token = r->check->token,
        .phones = &r->rename.phones,
        .used = &r->used,
        .finding = prefix_check(&r->rename.phones, NULL, r->rename.prefix)};
    const bool is_forced = r->check->ctl->cmdline->option[CTL_OPT_FORCE] != NULL;
    bool has_problem, changes_charges;

    (void)prefix_of_site(&r->rename.phones, advice.site);
    advice.is_site_uncompared = lists_prefix(r->check->prefixes, advice.site) &&
                                !lists_prefix(cluster, advice.site);
    used_prefixes_add_lists(&r->used, cluster, r->check->prefixes);
    if (cluster == NULL)
        ctl_complain(
            "warning: cannot compare this machine's data with the cluster's first, because "
            "the inviting node could not list its names. Phones "
            "are compared after the join, and limits not at all. If the cluster already has "
            "part of this machine's log, --merge brings only its counters");
    else
        comparison_print(&(struct comparison){r->own, cluster, &r->rename.phones,
                                              &r->used, r->rename.prefix, advice.site},
                         &advice.shared);
    if (!rename_preview_print(&r->rename, &r->log) ||
        !merge_prices_compare(
            &(struct merge_prices_check){&r->log, &r->rename, &r->used,
                                         json_object_get(cluster, "prices"), is_forced},
            &changes_charges))
        return false;
    has_problem = merge_advice_print_problem(&advice) || has_earlier_call(r);
    if (is_forced)
        return true;
    if (advice.shared > 0 || merge_advice_is_prefix_used(&advice))
        merge_advice_print_choices(&advice);
    return advice.shared == 0 && !has_problem && !changes_charges;
}

bool merge_precheck_run(const struct merge_precheck *check, struct merge_options *options)
{
    struct run r = {.check = check};
    bool ok = read_log(&r);
    const bool overlaps = ok && check->inventory != NULL && !would_merge(&r);

    if (check->needs_option)
        ctl_cluster_explain_options(check->ctl, check->status, overlaps);
    ok = ok && (overlaps || compare(&r));
    *options = r.log.marker.options;
    json_decref(r.own);
    used_prefixes_clear(&r.used);
    merge_rename_clear(&r.rename);
    former_log_close(&r.log);
    return ok;
}
