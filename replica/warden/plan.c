#include "replica/warden/plan.h"

static const struct step no_step = {.kind = STEP_REST};

/* ---- steps that only the leader's node takes ---- */

/* Returns the node that an etcd member belongs to, preferring a live node to a removed
 * one. Returns NULL if there is none, which means that this node's roster is out of
 * date. */
static const struct roster_node *node_of(const struct roster *roster,
                                         const struct member *member)
{
    const struct roster_node *found = NULL;

    for (size_t i = 0; i < roster->count; i++)
        if (member_status_is_of(member, &roster->node[i]) &&
            (found == NULL || found->removed))
            found = &roster->node[i];
    return found;
}

static bool has_all_wanted_voters(const struct plan_view *v)
{
    const struct roster_node *wanted[ROSTER_MEMBERS];
    size_t count = roster_members(v->roster, wanted), voting = 0;

    for (size_t i = 0; i < count; i++) {
        const struct member *member = member_status_find(v->leader, wanted[i]);

        voting += member != NULL && !member->learner;
    }
    return voting == ROSTER_MEMBERS;
}

/* Returns the reason for removing the member from etcd, or NULL if it should stay. */
static const char *removal_reason(const struct plan_view *v, const struct member *member)
{
    const struct roster_node *node = node_of(v->roster, member);

    if (node != NULL && node->removed)
        return "its node was removed";
    if (member->learner &&
        (v->learner_away_ms >= PLAN_LEARNER_AWAY_MS || v->learner_ms >= PLAN_LEARNER_MS))
        return "it does not catch up, and keeps others out";
    if (node != NULL && !roster_is_member(v->roster, &node->key) && v->all_work &&
        has_all_wanted_voters(v))
        return "three others are enough";
    return NULL;
}

static struct step plan_as_leader(const struct plan_view *v)
{
    const struct member *members = v->leader->members, *end = members + v->leader->count;

    for (const struct member *m = members; m < end; m++) {
        const char *reason = removal_reason(v, m);

        if (reason != NULL)
            return (struct step){.kind = STEP_REMOVE, .member = m->id, .why = reason};
    }
    /* A stale leader restarts before it promotes a learner, because a restart is cheapest
     * while it is the only voter. */
    for (const struct member *m = members; m < end && !v->stale; m++)
        if (m->learner && m->name[0] != '\0')
            return (struct step){
                .kind = STEP_PROMOTE, .member = m->id, .why = "it has caught up"};
    if (v->leader->bytes >= PLAN_LARGE_BYTES && v->leader->revision > PLAN_HISTORY &&
        v->compacted_ms >= PLAN_COMPACT_MS)
        return (struct step){.kind = STEP_COMPACT};
    return no_step;
}

/* ---- steps for this node's own member ---- */

static struct step plan_restart(const struct plan_view *v, const struct member *own)
{
    struct step step = {.kind = STEP_RESTART,
                        .why = "the nodes or the program have changed"};

    if (own == NULL)
        return v->stale_ms >= PLAN_LEADERLESS_MS ? step : no_step;
    step.in_turn = !own->learner && member_status_voters(v->leader) > 1;
    return !step.in_turn || v->all_work || v->stale_ms >= PLAN_PATIENCE_MS ? step
                                                                           : no_step;
}

static struct step plan_running(const struct plan_view *v, const struct member *own)
{
    const struct step step = v->leader != NULL && v->leads ? plan_as_leader(v) : no_step;

    if (step.kind != STEP_REST)
        return step;
    if (v->stale)
        return plan_restart(v, own);
    if (v->lower && own != NULL && v->all_work &&
        member_status_voters(v->leader) >= ROSTER_MEMBERS)
        return (struct step){.kind = STEP_LEAVE,
                             .member = own->id,
                             .in_turn = true,
                             .why = "it has lower revisions than the others"};
    return no_step;
}

static struct step plan_without_data(const struct plan_view *v, const struct member *own)
{
    if (v->founds)
        return (struct step){.kind = STEP_FOUND, .why = "as the first member"};
    if (own != NULL && own->learner && own->name[0] == '\0')
        return (struct step){.kind = STEP_JOIN, .why = "to join the others"};
    if (own != NULL)
        return (struct step){
            .kind = STEP_LEAVE, .member = own->id, .why = "it has lost its data"};
    if (v->leader == NULL || !roster_is_member(v->roster, &v->self->key) ||
        !v->ways_open || member_status_voters(v->leader) < v->leader->count)
        return no_step;
    return (struct step){.kind = STEP_ADD};
}

struct step plan_next(const struct plan_view *v)
{
    const struct member *own =
        v->leader != NULL ? member_status_find(v->leader, v->self) : NULL;

    if (v->blocked)
        return no_step;
    if ((v->runs || v->has_data) && v->leader != NULL && !v->leads && own == NULL)
        return (struct step){.kind = STEP_WIPE, .why = "it is no longer a member"};
    if (v->runs)
        return plan_running(v, own);
    if (!v->has_data)
        return plan_without_data(v, own);
    if (v->failures >= PLAN_FAILURES && own != NULL)
        return (struct step){.kind = STEP_LEAVE,
                             .member = own->id,
                             .why = "it does not start with its data"};
    return (struct step){.kind = STEP_RESUME, .why = "with its data"};
}
