/* tests/simulation/joins/etcd_model.c: Model of etcd for the membership simulation
 * (joins.h). The wardens run the real etcd_warden/plan.c. A member follows the leader
 * while the two accept each other's certificates, and the leader lasts while a majority of
 * the voters follow it. Of the Raft log, only the commit index is modelled. */
#include <assert.h>
#include <stddef.h>
#include <string.h>

#include "common/base/minmax.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/joins/joins.h"
#include "tests/simulation/trace.h"

/* Time within which a running member stops trusting a removed node. */
enum { REVOKE_MS = PLAN_RESTART_MS + ROSTER_ETCD_MEMBERS * PLAN_STAGGER_MS + 20000 };
/* The deadlines of check_removals(), and the duration of the fault `firewall`. */
enum { DROP_MS = 45000, UNBLOCK_MS = 17000, FIREWALL_MS = 2 * DROP_MS };

static unsigned set_size(unsigned set)
{
    return (unsigned)__builtin_popcount(set);
}

/* ---- etcd ---- */

static bool responds(const struct machine *m)
{
    return m->running && m->data != NULL && m->member.boot_ms == m->boot_ms &&
           m->member.running && !m->member.hung && !m->member.stuck;
}

static bool is_deposed(const struct machine *m)
{
    return m->running && m->data != NULL && m->member.boot_ms == m->boot_ms &&
           m->member.running && m->member.deposed_term != 0 && m->data->leader != NULL &&
           m->data->leader != m;
}

static bool is_listed(const struct joins_etcd *etcd, const struct machine *m)
{
    return ((etcd->voters | etcd->learner) & m->bit) != 0;
}

/* Returns true if the Raft messages of `from` reach the member of `to`. */
static bool accepts_peer(const struct machine *to, const struct machine *from)
{
    return responds(to) && responds(from) && joins_can_reach(to, from) &&
           to->data->era == from->data->era && !to->member.isolated &&
           (to->member.trusted & from->bit) != 0;
}

static bool follows(const struct machine *m, const struct machine *leader)
{
    return leader != NULL && responds(m) && m->data == leader->data &&
           is_listed(m->data, m) &&
           (m == leader || (accepts_peer(m, leader) && accepts_peer(leader, m)));
}

static bool has_majority(const struct machine *leader, unsigned voters)
{
    unsigned followers = 0;

    for (struct machine *m = leader->world->machine; m < joins_end(leader->world); m++)
        followers |= (voters & m->bit) != 0 && follows(m, leader) ? m->bit : 0;
    return 2 * set_size(followers) > set_size(voters);
}

static bool can_lead(const struct machine *m, const struct joins_etcd *etcd)
{
    return m != NULL && m->data == etcd && (etcd->voters & m->bit) != 0 &&
           has_majority(m, etcd->voters);
}

/* Returns true if the voters whose data is intact are too few to commit. */
static bool lacks_intact_quorum(const struct joins *w, const struct joins_etcd *etcd)
{
    unsigned damaged = 0;

    for (const struct machine *m = w->machine; m < joins_end(w); m++)
        if (m->data == etcd && (m->member.diverged || m->member.stuck))
            damaged |= m->bit;
    return set_size(damaged & etcd->voters) > 1;
}

/* Holds an election if necessary, and updates the cluster version: the lowest version
 * among the members that have started. It never decreases. */
static void run_raft(struct machine *m)
{
    struct joins_etcd *etcd = m->data;
    uint16_t lowest = m->version;

    if (!can_lead(etcd->leader, etcd)) {
        etcd->leader = can_lead(m, etcd) ? m : NULL;
        etcd->term++;
    }
    if (follows(m, etcd->leader) && (etcd->voters & m->bit) != 0)
        m->voters = (uint8_t)set_size(etcd->voters);
    if (etcd->leader != m)
        return;
    m->member.diverged = false;
    etcd->stalled = etcd->stalled || lacks_intact_quorum(m->world, etcd);
    for (struct machine *other = m->world->machine; other < joins_end(m->world); other++)
        if (is_listed(etcd, other) && other->version < lowest &&
            (etcd->learner != other->bit || etcd->learner_started))
            lowest = other->version;
    if (lowest > etcd->version)
        etcd->version = lowest;
}

static struct joins_etcd *new_etcd(struct machine *m, uint64_t era)
{
    struct joins *w = m->world;

    if (w->etcd_count == JOINS_ETCDS)
        broken("etcd was rebuilt %d times", JOINS_ETCDS);
    w->etcd[w->etcd_count] = (struct joins_etcd){
        .era = era, .voters = m->bit, .version = m->version, .commit_index = 1};
    m->voters = 1;
    m->member.running = m->member.stuck = m->member.diverged = false;
    return &w->etcd[w->etcd_count++];
}

static uint64_t member_id(const struct machine *m)
{
    return m->number + 1;
}

static void list_members(const struct machine *m, struct member_status *status)
{
    const struct joins_etcd *etcd = m->data;

    for (struct machine *other = m->world->machine; other < joins_end(m->world);
         other++) {
        struct member *member = &status->members[status->count];

        if (!is_listed(etcd, other))
            continue;
        status->count++;
        member->id = member_id(other);
        member->learner = (etcd->learner & other->bit) != 0;
        member->name[0] = '\0';
        if (member->learner && !etcd->learner_started)
            roster_url(other->address, PORT_ETCD_MEMBERS, member->url);
        else
            member_status_name_of(&other->key.public, member->name);
    }
}

/* ---- what the warden sees ---- */

/* A sole voter always wins its election. */
static bool loses_elections(const struct machine *m)
{
    return m->world->leaderless && m->voters > 1;
}

static bool is_firewalled(const struct machine *m)
{
    return m->world->now_ms < m->member.firewalled_until_ms && m->data->leader != m;
}

/* A removed node does not probe other removed nodes. */
static bool can_probe(const struct machine *m, const struct machine *other,
                      const struct roster_node *node)
{
    return joins_can_reach(m, other) && (other->member.trusted & m->bit) != 0 &&
           !is_firewalled(other) && !(node->removed && (m->live & m->bit) == 0);
}

bool joins_is_remote(const struct machine *m)
{
    return m->number == 0 && m->world->has_remote_site;
}

/* Fills in what the warden of `m` learns about the node at this index of its roster. */
static void probe(struct machine *m, size_t index, struct plan_view *view,
                  struct member_status *status)
{
    const struct roster_node *node = &view->roster->node[index];
    const struct machine *other = joins_find(m->world, &node->key);
    const bool listens = other->data != NULL && other->member.running &&
                         other->member.boot_ms == other->boot_ms,
               is_trusted = other == m || !node->removed;

    memset(status, 0, offsetof(struct member_status, members));
    if (other != m && (m->wanted & other->bit) != 0) {
        view->unreachable |= (uint64_t)(!joins_can_reach(m, other) || !listens) << index;
        if (joins_can_reach(m, other) && listens)
            view->rtt_us[index] =
                joins_is_remote(m) || joins_is_remote(other) ? 100000 : 500;
        view->idle |= (uint64_t)(joins_can_reach(m, other) && !listens) << index;
    }
    if (!(responds(other) || is_deposed(other)) ||
        other->data->era != view->roster->era ||
        (other != m && !can_probe(m, other, node)))
        return;
    if (m->world->starved && (other != m || !view->patient))
        return;
    status->id = member_id(other);
    if (is_deposed(other) && is_trusted) {
        status->leader = status->id;
        status->term = other->member.deposed_term;
        status->commit_index = 0;
        list_members(other, status);
        return;
    }
    if (!follows(other, other->data->leader) || loses_elections(other))
        return;
    status->term = other->data->term;
    status->learner = other->member.diverged;
    status->leader = member_id(other->data->leader);
    status->commit_index = other->data->commit_index;
    if (other->member.diverged)
        status->commit_index = min_u64(status->commit_index, other->member.last_index);
    if (other == m || (other->data->leader == other && is_trusted))
        list_members(other, status);
}

/* ---- what the warden does ---- */

static void start_member(struct machine *m, const struct step *step)
{
    m->member.running = true;
    m->member.hung = m->member.stalled = false;
    m->member.deposed_term = 0;
    m->member.trusted = m->live;
    m->member.isolated = step->isolate;
    m->member.version = m->version;
    plan_member_started(&m->member.history, step);
    if (step->isolate || m->data->voters != m->bit || m->data->learner != 0)
        return;
    for (struct machine *other = m->world->machine; other < joins_end(m->world); other++)
        if (other->data != m->data && (m->wanted & other->bit) != 0 &&
            accepts_peer(other, m) && is_listed(other->data, m) && !m->member.stuck &&
            m->member.from_image)
            broken("machine %u exposes machine %u to the Raft log of an old image",
                   m->number, other->number);
}

static void wipe(struct machine *m)
{
    trace(TRACE_MEMBER_WIPED, 0, 0);
    m->data = NULL;
}

static void remove_member(const struct machine *m, struct machine *leader,
                          const struct machine *leaving)
{
    struct joins_etcd *etcd = leader->data;
    const bool was_voting =
        (etcd->voters & leaving->bit) != 0 && follows(leaving, leader);
    unsigned diverged = 0; /* for long enough that a warden must have noticed */

    for (struct machine *other = m->world->machine; other < joins_end(m->world); other++)
        if (other->member.diverged && follows(other, leader) &&
            m->world->now_ms - other->member.accepted_ms > PLAN_ACCEPTING_MS)
            diverged |= other->bit;
    etcd->voters &= ~leaving->bit;
    etcd->learner &= ~leaving->bit;
    trace(TRACE_VOTERS, etcd->voters, etcd->era);
    /* The member of a removed node is given up if it cannot be seen to work. */
    if (!was_voting || ((m->removed & leaving->bit) != 0 &&
                        (leaving->member.diverged || is_firewalled(leaving))))
        return;
    if ((leaving != m || m->member.diverged) && !has_majority(leader, etcd->voters))
        broken("machine %u removes a voter that the quorum depends on", m->number);
    if ((etcd->voters & m->removed) != 0 && (m->live & leaving->bit) != 0 &&
        leaving != m && !leaving->member.diverged && !is_firewalled(leaving) &&
        (leaving->member.trusted & m->bit) != 0)
        broken("machine %u relies on a removed node rather than a working voter",
               m->number);
    if (leaving != leader &&
        2 * set_size(etcd->voters & diverged) >= set_size(etcd->voters))
        broken("machine %u leaves the quorum to a voter that accepts no entries",
               m->number);
}

static bool can_commit(const struct machine *leader)
{
    const struct joins_etcd *etcd = leader->data;
    unsigned accepting = 0;

    for (struct machine *m = leader->world->machine; m < joins_end(leader->world); m++)
        accepting |= follows(m, leader) && !m->member.diverged ? m->bit : 0;
    return can_lead(leader, etcd) && !etcd->stalled &&
           2 * set_size(accepting & etcd->voters) > set_size(etcd->voters);
}

/* Appends an entry to the Raft log. Returns true if it is committed. */
static bool commit(struct machine *leader)
{
    if (leader == NULL || !can_commit(leader))
        return false;
    leader->data->commit_index++;
    leader->data->commit_ms = leader->world->now_ms;
    return true;
}

/* Returns false if the step has to wait for the restart lock. */
static bool take_lock(struct machine *leader, const struct step *step)
{
    if (step->lock == LOCK_FORCED && commit(leader))
        leader->data->lock_stuck = false;
    return step->lock != LOCK_REQUIRED || (commit(leader) && !leader->data->lock_stuck);
}

/* Returns the voters that keep a new member from starting. It takes the member list from
 * the first one that responds, and the model assumes the worst order. */
static unsigned outdated_voters(const struct machine *leader)
{
    unsigned outdated = 0;

    for (struct machine *m = leader->world->machine; m < joins_end(leader->world); m++)
        if (follows(m, leader) && m->member.diverged &&
            m->member.last_index < leader->data->commit_index)
            outdated |= m->bit;
    return outdated & leader->data->voters;
}

/* Executes the steps that are requests to the leader. */
static void send_to_leader(struct machine *m, struct machine *leader,
                           const struct step *step)
{
    struct machine *target = step->member != 0 ? &m->world->machine[step->member - 1] : m;
    struct joins_etcd *etcd = leader->data;

    if (!can_lead(leader, etcd) || etcd->stalled)
        return;
    /* A new member cannot restore a quorum, because adding it takes a commit. A removal is
     * always applied and checked: it stays in the leader's log, and may commit later. */
    if ((step->kind == STEP_ADD || step->kind == STEP_PROMOTE) && !can_commit(leader))
        return;
    if (step->kind == STEP_ADD) {
        commit(leader);
        etcd->learner = m->bit;
        etcd->learner_started = etcd->learner_diverged = false;
    } else if (step->kind == STEP_JOIN && m->version >= etcd->version &&
               !leader->member.isolated && outdated_voters(leader) == 0) {
        m->data = etcd;
        m->voters = 0;
        etcd->learner_started = true;
        start_member(m, step);
    } else if (step->kind == STEP_PROMOTE && follows(target, leader)) {
        if (etcd->learner_diverged)
            broken("machine %u promotes a learner whose log has diverged", m->number);
        etcd->voters |= etcd->learner;
        etcd->learner = 0;
        m->voters = (uint8_t)set_size(etcd->voters);
        trace(TRACE_VOTERS, etcd->voters, etcd->era);
    } else if (step->kind == STEP_TRANSFER) {
        etcd->leader = target;
    } else if (step->kind == STEP_REMOVE || step->kind == STEP_LEAVE) {
        remove_member(m, leader, target);
        if (step->kind == STEP_LEAVE)
            wipe(m);
    }
}

static void check_wipe(const struct machine *m, const struct plan_view *view)
{
    const struct machine *leader = m->data->leader;

    if (view->self->removed && view->elapsed_ms[TIMER_REMOVED] < PLAN_LEAVE_MS &&
        view->leader != NULL && member_status_find(view->leader, view->self) != NULL &&
        follows(m, leader) && (m->data->voters & m->bit) != 0 && m->voters > 1)
        broken("machine %u stops its member while etcd counts on its vote", m->number);
}

static void run_warden(struct machine *m)
{
    static struct member_status status[JOINS_MACHINES];
    const struct roster *roster = &m->membership.roster;
    struct plan_view view = {
        .roster = roster,
        .self = roster_find(roster, &m->key.public),
        .running = m->member.running,
        .has_data = m->data != NULL,
        .is_founder = m->bootstrap_era == roster->era,
        .stale = m->member.trusted != m->live || m->member.version != m->version,
        .isolated = m->member.isolated,
        .patient = plan_needs_patience(&m->member.history, joins_time(m).mono_ms),
        .voters = m->data != NULL ? m->voters : 0};
    struct machine *leader;
    struct step step;

    for (size_t i = 0; i < roster->count; i++)
        probe(m, i, &view, &status[i]);
    plan_observe(&view, status, &m->member.history, joins_time(m).mono_ms);
    step = plan_next(&view);
    leader = view.leader != NULL ? &m->world->machine[view.leader->id - 1] : NULL;
    m->member.stalled = plan_is_stalled(&view);
    if (m->member.stalled && !can_commit(m))
        m->data->stalled = true;
    m->member.leads = plan_leads_others(&view);
    if (m->world->starved && joins_is_node(m) && step.kind != STEP_NONE)
        broken("machine %u repairs a member that is only slow: %s", m->number,
               step.reason != NULL ? step.reason : "");
    if (step.test_write)
        commit(leader);
    if (!take_lock(leader, &step))
        return;
    if (step.kind == STEP_BOOTSTRAP) {
        m->data = new_etcd(m, roster->era);
        m->bootstrap_era = 0;
    }
    if (step.kind == STEP_BOOTSTRAP || step.kind == STEP_RESUME ||
        step.kind == STEP_RESTART) {
        start_member(m, &step);
    } else if (step.kind == STEP_WIPE) {
        check_wipe(m, &view);
        wipe(m);
    } else if (step.kind != STEP_NONE) {
        assert(leader != NULL);
        send_to_leader(m, leader, &step);
    }
}

/* ---- faults and checks ---- */

static void inject_faults(struct machine *m)
{
    struct joins *w = m->world;

    if (m->data->voters == m->bit)
        m->member.image_era = m->data->era;
    if (joins_inject(w, JOINS_jam, 300))
        m->data->lock_stuck = true;
    if (m->data->leader == m && m->data->voters != m->bit &&
        joins_inject(w, JOINS_stall, 600))
        m->data->stalled = true;
    if (m->member.history.responded && joins_inject(w, JOINS_hang, 600)) {
        m->member.hung = true;
        if (m->data->leader == m && set_size(m->data->voters) == ROSTER_ETCD_MEMBERS)
            m->member.deposed_term = m->data->term;
    }
    /* The quorum is most at risk during a removal, so this fault is more likely then. */
    if (m->voters == ROSTER_ETCD_MEMBERS && !m->member.diverged &&
        joins_inject(w, JOINS_stuck,
                     (m->data->voters & m->removed & ~m->bit) != 0 ? 10 : 600)) {
        *(w->now_ms % 500 == 0 ? &m->member.stuck : &m->member.diverged) = true;
        m->member.accepted_ms = m->data->commit_ms;
        m->member.last_index = m->data->commit_index + rng_between(&w->rng, 0, 2) - 1;
    }
    if (joins_inject(w, JOINS_firewall, 600))
        m->member.firewalled_until_ms = w->now_ms + FIREWALL_MS;
    /* A second attempt would outlast the time that a history gets to settle. */
    if (m->data->learner == m->bit && m->data->leader != NULL &&
        !m->data->leader->member.history.had_slow_learner &&
        joins_inject(w, JOINS_stuck, 100))
        m->member.stuck = true;
    if (m->data->voters == m->bit && m->data->learner != 0 && m->data->learner_started &&
        joins_inject(w, JOINS_image, 50)) {
        m->data->learner_diverged = true;
        m->member.running = false;
    }
    if (m->member.image_era == m->data->era && m->voters > 1 &&
        joins_inject(w, JOINS_image, 100)) {
        m->data = new_etcd(m, m->data->era);
        m->member.from_image = true;
    }
}

static void check_revocation(struct machine *m)
{
    if (!m->member.running || !joins_is_node(m) || (m->member.trusted & m->removed) == 0)
        m->member.revoked_ms = m->world->now_ms;
    if (m->world->now_ms - m->member.revoked_ms > REVOKE_MS)
        broken("the member of machine %u still trusts a removed node", m->number);
}

/* Returns true if the leader `m` has an `unwanted` voter, and all its other voters work and
 * are `reliable`. */
static bool could_remove(const struct machine *m, unsigned unwanted, unsigned reliable)
{
    unsigned working = 0;

    for (struct machine *o = m->world->machine; o < joins_end(m->world); o++)
        working |= follows(o, m) && !o->member.diverged ? o->bit & reliable : 0;
    return can_commit(m) && (m->data->voters & unwanted) != 0 &&
           (m->data->voters & ~(unwanted | working)) == 0;
}

/* Checks that a leader soon removes the dead member of a removed node, and a voter that
 * keeps a learner from starting. */
static void check_removals(struct machine *m)
{
    const uint64_t now_ms = m->world->now_ms;
    const bool leads = m->data != NULL && m->data->leader == m && (m->live & m->bit) != 0;
    unsigned dead = 0, visible = 0;

    for (struct machine *o = m->world->machine; leads && o < joins_end(m->world); o++) {
        dead |= (m->removed & o->bit) != 0 && !follows(o, m) ? o->bit : 0;
        visible |= follows(o, m) && !is_firewalled(o) ? o->bit : 0;
    }
    if (!leads || !could_remove(m, dead, m->live))
        m->member.dead_voter_ms = now_ms;
    if (!leads || m->data->learner == 0 || m->data->learner_started ||
        !could_remove(m, outdated_voters(m) & visible, visible & (m->live | m->removed)))
        m->member.outdated_voter_ms = now_ms;
    if (now_ms - m->member.dead_voter_ms > DROP_MS)
        broken("machine %u keeps the dead member of a removed node", m->number);
    if (now_ms - m->member.outdated_voter_ms > UNBLOCK_MS)
        broken("machine %u keeps a voter that blocks a new member", m->number);
}

struct node_report joins_etcd_tick(struct machine *m)
{
    struct joins *w = m->world;
    struct node_report report = {.small_database = w->small_database &&
                                                   !plan_is_slow(&m->member.history),
                                 .era = m->membership.roster.era,
                                 .version = m->version};
    const bool removed = (m->live & m->bit) == 0;

    if (m->member.boot_ms != m->boot_ms)
        m->member.running = false;
    m->member.boot_ms = m->boot_ms;
    if (m->data != NULL &&
        (m->data->era != report.era || (removed && !m->member.running)))
        m->data = NULL;
    if (m->data == NULL)
        m->member.running = m->member.stuck = m->member.diverged = m->member.from_image =
            false;
    else
        inject_faults(m);
    check_revocation(m);
    check_removals(m);
    if (responds(m))
        run_raft(m);
    if (report.era != 0 && (!removed || m->member.running) && rng_chance(&w->rng, 1, 3))
        run_warden(m);
    if (m->data == NULL || !follows(m, m->data->leader) || loses_elections(m))
        report.state = m->data != NULL ? ETCD_STARTS : ETCD_WAITS;
    else if ((m->data->voters & m->bit) == 0)
        report.state = ETCD_LEARNS;
    else if (m->data->full)
        report.state = ETCD_FULL;
    else
        report.state = m->member.stalled ? ETCD_STALLED : ETCD_WORKS;
    if (report.state == ETCD_STALLED && !m->data->stalled)
        broken("machine %u reports a stall, although etcd can commit", m->number);
    if (report.state != ETCD_WORKS && report.state != ETCD_FULL)
        m->quorum_since_ms = 0;
    else if (m->quorum_since_ms == 0)
        m->quorum_since_ms = w->now_ms;
    /* The warden of a deposed leader may be too far away to probe the successor. */
    if (is_deposed(m) && m->member.history.since_ms[TIMER_STUCK] != 0 &&
        joins_time(m).mono_ms - m->member.history.since_ms[TIMER_STUCK] >= PLAN_HUNG_MS)
        report.state = ETCD_STALLED;
    report.leads = m->member.leads;
    report.min_version = report.state == ETCD_WORKS ? m->data->version : 0;
    report.voters = m->data != NULL ? m->voters : 0;
    return report;
}

/* Returns true if another node has diverging data of the same era, from an old image. */
static bool has_rival(const struct machine *m)
{
    for (struct machine *other = m->world->machine; other < joins_end(m->world); other++)
        if (joins_is_node(other) && other->data != NULL && other->data != m->data &&
            other->data->era == m->data->era)
            return true;
    return false;
}

bool joins_etcd_has_stale_voters(const struct joins *w)
{
    for (const struct machine *m = w->machine; m < joins_end(w); m++)
        if (joins_is_node(m) && m->data != NULL &&
            ((m->data->voters & m->bit) == 0 || m->voters != set_size(m->data->voters) ||
             m->member.stuck || m->member.from_image || has_rival(m)))
            return true;
    return false;
}
