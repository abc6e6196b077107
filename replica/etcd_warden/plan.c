#include "replica/etcd_warden/plan.h"

static const struct step no_step = {.kind = STEP_NONE};

/* ---- steps that only the leader's node takes ---- */

/* Returns the node that an etcd member belongs to, preferring a current node to one
 * removed from the cluster. Returns NULL if there is none, which means that this node's
 * copy of the node list (roster) is out of date. */
static const struct roster_node *node_of(const struct roster *roster,
                                         const struct member *member)
{
    const struct roster_node *found = NULL;

    for (size_t i = 0; i < roster->count; i++)
        if (member_status_belongs_to(member, &roster->node[i]) &&
            (found == NULL || found->removed))
            found = &roster->node[i];
    return found;
}

static bool has_all_wanted_voters(const struct plan_view *v)
{
    const struct roster_node *wanted[ROSTER_ETCD_MEMBERS];
    size_t count = roster_etcd_members(v->roster, wanted), voting = 0;

    for (size_t i = 0; i < count; i++) {
        const struct member *member = member_status_find(v->leader, wanted[i]);

        voting += member != NULL && !member->learner;
    }
    return voting == ROSTER_ETCD_MEMBERS;
}

/* Returns the reason for removing the member from etcd, or NULL if it should stay. */
static const char *removal_reason(const struct plan_view *v, const struct member *member)
{
    const struct roster_node *node = node_of(v->roster, member);

    if (node != NULL && node->removed)
        return "its node was removed";
    if (member->learner && (v->learner_unreachable_ms >= PLAN_LEARNER_UNREACHABLE_MS ||
                            v->learner_ms >= PLAN_LEARNER_MS))
        return "it does not catch up, and blocks others from joining";
    if (node != NULL && !roster_is_etcd_member(v->roster, &node->key) &&
        v->others_healthy && has_all_wanted_voters(v))
        return "three other members are enough";
    return NULL;
}

static struct step plan_as_leader(const struct plan_view *v)
{
    const struct member *members = v->leader->members, *end = members + v->leader->count;

    for (const struct member *m = members; m < end; m++) {
        const char *reason = removal_reason(v, m);

        if (reason != NULL)
            return (struct step){.kind = STEP_REMOVE, .member = m->id, .reason = reason};
    }
    /* If the leader needs a restart to load new certificates or a new binary (`stale`),
     * it restarts before it promotes a learner, because a restart is cheapest while it is
     * the only voter. */
    for (const struct member *m = members; m < end && !v->stale; m++)
        if (m->learner && m->name[0] != '\0')
            return (struct step){
                .kind = STEP_PROMOTE, .member = m->id, .reason = "it has caught up"};
    if (v->leader->db_bytes >= PLAN_LARGE_BYTES && v->leader->revision > PLAN_HISTORY &&
        v->since_compaction_ms >= PLAN_COMPACT_MS)
        return (struct step){.kind = STEP_COMPACT};
    return no_step;
}

/* ---- steps for this node's own member ---- */

static struct step plan_restart(const struct plan_view *v, const struct member *own)
{
    struct step step = {.kind = STEP_RESTART,
                        .reason = "after a change to the member list or the etcd binary"};

    if (own == NULL)
        return v->stale_ms >= PLAN_LEADERLESS_MS ? step : no_step;
    step.needs_lock = !own->learner && member_status_voters(v->leader) > 1;
    return !step.needs_lock || v->others_healthy || v->stale_ms >= PLAN_DEGRADED_MS
               ? step
               : no_step;
}

static struct step plan_running(const struct plan_view *v, const struct member *own)
{
    const struct step step =
        v->leader != NULL && v->is_leader ? plan_as_leader(v) : no_step;

    if (step.kind != STEP_NONE)
        return step;
    if (v->stale)
        return plan_restart(v, own);
    if (v->revision_lags && own != NULL && v->others_healthy &&
        member_status_voters(v->leader) >= ROSTER_ETCD_MEMBERS)
        return (struct step){.kind = STEP_LEAVE,
                             .member = own->id,
                             .needs_lock = true,
                             .reason = "it has lower revisions than the others"};
    return no_step;
}

static struct step plan_without_data(const struct plan_view *v, const struct member *own)
{
    if (v->is_founder)
        return (struct step){.kind = STEP_BOOTSTRAP, .reason = "as the first member"};
    if (own != NULL && own->learner && own->name[0] == '\0')
        return (struct step){.kind = STEP_JOIN, .reason = "to join the others"};
    if (own != NULL)
        return (struct step){
            .kind = STEP_LEAVE, .member = own->id, .reason = "it has lost its data"};
    if (v->leader == NULL || !roster_is_etcd_member(v->roster, &v->self->key) ||
        !v->leader_reachable || member_status_voters(v->leader) < v->leader->count)
        return no_step;
    return (struct step){.kind = STEP_ADD};
}

struct step plan_next(const struct plan_view *v)
{
    const struct member *own =
        v->leader != NULL ? member_status_find(v->leader, v->self) : NULL;

    if (v->blocked)
        return no_step;
    if ((v->running || v->has_data) && v->leader != NULL && !v->is_leader && own == NULL)
        return (struct step){.kind = STEP_WIPE, .reason = "it is no longer a member"};
    if (v->running)
        return plan_running(v, own);
    if (!v->has_data)
        return plan_without_data(v, own);
    if (v->failures >= PLAN_FAILURES && own != NULL)
        return (struct step){.kind = STEP_LEAVE,
                             .member = own->id,
                             .reason = "it fails to start with its existing data"};
    return (struct step){.kind = STEP_RESUME, .reason = "with its existing data"};
}
