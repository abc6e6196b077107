#include "replica/ctl/cmd/cluster/merge/merge_plan.h"

#include <stdio.h>
#include <string.h>

#include "common/rules/phone_notes.h"
#include "replica/output/json_get.h"

const char *merge_claim_key(const char *cluster, char key[MERGE_CLAIM_KEY_SIZE])
{
    snprintf(key, MERGE_CLAIM_KEY_SIZE, MERGE_CLAIM_PREFIX "%s", cluster);
    return key;
}

bool merge_is_claim_key(const char *key)
{
    return strlen(key) == MERGE_CLAIM_KEY_SIZE - 1 &&
           strncmp(key, MERGE_CLAIM_PREFIX, strlen(MERGE_CLAIM_PREFIX)) == 0;
}

const char *merge_plan_claim(const struct merge_facts *facts)
{
    char key[MERGE_CLAIM_KEY_SIZE];

    return json_get_text(facts->cluster_claims,
                         merge_claim_key(facts->former_cluster, key), "");
}

/* Without its cursor, which an operator can reset, a merge cannot be resumed. */
bool merge_plan_has_begun(const struct merge_facts *facts)
{
    return facts->cursor > 0 &&
           slice_equals(phone_note_field(phone_text(merge_plan_claim(facts)), ""),
                        facts->log_id);
}

/* The former log may itself have merged a history that the cluster has: the cluster's own, or that
 * of a third site. */
static bool inherits_claim(const struct merge_facts *facts)
{
    json_t *claims = (json_t *)facts->former_claims;
    char own[MERGE_CLAIM_KEY_SIZE];

    merge_claim_key(facts->cluster, own);
    for (void *at = json_object_iter(claims); at != NULL;
         at = json_object_iter_next(claims, at)) {
        const char *key = json_object_iter_key(at);

        if (merge_is_claim_key(key) &&
            (strcmp(key, own) == 0 ||
             *json_get_text(facts->cluster_claims, key, "") != '\0'))
            return true;
    }
    return false;
}

enum merge_plan merge_plan_choose(const struct merge_facts *facts)
{
    const char *claim = merge_plan_claim(facts);

    if (!facts->is_to_merge)
        return MERGE_PLAN_ADD;
    if (merge_plan_has_begun(facts))
        return MERGE_PLAN_MERGE;
    if (strcmp(claim, MERGE_CLAIM_DONE) == 0 && !facts->has_later_data)
        return MERGE_PLAN_DONE;
    if (*claim != '\0')
        return MERGE_PLAN_OVERLAP;
    if (facts->requested != MERGE_PLAN_MERGE)
        return facts->requested;
    return facts->shares_blocks || inherits_claim(facts) ? MERGE_PLAN_OVERLAP
                                                         : MERGE_PLAN_MERGE;
}
