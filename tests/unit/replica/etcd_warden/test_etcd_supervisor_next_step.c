/* tests/unit/replica/etcd_warden/test_etcd_supervisor_next_step.c: Tests each rule of plan_next(), which
 * decides what the warden does next with its node's etcd member. Node N has key N, and
 * its etcd member has id N. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "replica/etcd_warden/plan.h"

static struct roster roster;
static struct member_status leader;
static struct plan_view view;

/* Sets the leader's member list. `kinds` has one character for each of the four nodes:
 * 'v' for a voter, 'l' for a learner, 'a' for a learner that was added but has not
 * started, and '-' for a node without a member. */
static void set_members(const char *kinds)
{
    leader = (struct member_status){.id = 1, .leader = 1};
    for (size_t i = 0; kinds[i] != '\0'; i++) {
        struct member *member = &leader.members[leader.count];

        if (kinds[i] == '-')
            continue;
        leader.count++;
        member->id = i + 1;
        member->learner = kinds[i] != 'v';
        roster_url(roster.node[i].address, PORT_ETCD_MEMBERS, member->url);
        if (kinds[i] != 'a')
            member_status_name_of(&roster.node[i].key, member->name);
    }
}

/* Sets up a healthy etcd cluster led by node 1, as seen by node `self`. `kinds` has one
 * character per node, as for set_members(); the etcd member of `self` is running if it is
 * a voter or a started learner. */
static void set_up_view(unsigned self, const char *kinds)
{
    const bool runs = kinds[self - 1] == 'v' || kinds[self - 1] == 'l';

    roster = (struct roster){.era = 1, .count = 4};
    for (uint8_t i = 0; i < 4; i++) {
        roster.node[i].key.byte[0] = (uint8_t)(i + 1);
        snprintf(roster.node[i].address, ROSTER_ADDRESS_SIZE, "192.0.2.%d:4574", i + 1);
    }
    set_members(kinds);
    view = (struct plan_view){.roster = &roster,
                              .self = &roster.node[self - 1],
                              .running = runs,
                              .has_data = runs,
                              .others_healthy = true,
                              .leader_reachable = true,
                              .leader = &leader,
                              .is_leader = self == 1 && runs};
}

#define EXPECT(step, id)                             \
    do {                                             \
        cr_assert_eq(plan_next(&view).kind, (step)); \
        cr_assert_eq(plan_next(&view).member, (id)); \
    } while (0)

Test(warden_plan, no_node_takes_a_step_in_a_healthy_cluster)
{
    for (unsigned self = 1; self <= 4; self++) {
        set_up_view(self, "vvv-");
        EXPECT(STEP_NONE, 0);
    }
}

/* ---- stopped members ---- */

Test(warden_plan, only_the_founder_starts_without_a_leader_and_without_data)
{
    set_up_view(1, "----");
    view.leader = NULL;
    EXPECT(STEP_NONE, 0);
    view.is_founder = true;
    EXPECT(STEP_BOOTSTRAP, 0);
    view.has_data = true;
    EXPECT(STEP_RESUME, 0);
}

Test(warden_plan, a_node_adds_its_member_if_it_reaches_the_leader_and_there_is_no_learner)
{
    set_up_view(2, "v---");
    EXPECT(STEP_ADD, 0);
    view.leader_reachable = false;
    EXPECT(STEP_NONE, 0);
    set_up_view(2, "v-l-");
    EXPECT(STEP_NONE, 0);
    set_up_view(2, "va--");
    EXPECT(STEP_JOIN, 0);
}

Test(warden_plan, a_member_that_has_lost_its_data_leaves_before_rejoining)
{
    set_up_view(2, "vvv-");
    view.running = view.has_data = false;
    EXPECT(STEP_LEAVE, 2);
    set_members("vlv-");
    EXPECT(STEP_LEAVE, 2);
}

Test(warden_plan, a_member_that_keeps_failing_discards_its_data_only_if_there_is_a_leader)
{
    set_up_view(2, "vvv-");
    view.running = false;
    view.failures = PLAN_FAILURES - 1;
    EXPECT(STEP_RESUME, 0);
    view.failures++;
    EXPECT(STEP_LEAVE, 2);
    view.leader = NULL;
    EXPECT(STEP_RESUME, 0);
}

Test(warden_plan, a_member_that_the_leader_no_longer_lists_is_wiped)
{
    set_up_view(2, "vvv-");
    set_members("v-v-");
    EXPECT(STEP_WIPE, 0);
    view.running = false;
    EXPECT(STEP_WIPE, 0);
}

/* ---- the leader ---- */

Test(warden_plan, the_leader_promotes_a_started_learner_but_restarts_first_if_stale)
{
    set_up_view(1, "va--");
    EXPECT(STEP_NONE, 0);
    set_members("vl--");
    EXPECT(STEP_PROMOTE, 2);
    view.stale = true;
    EXPECT(STEP_RESTART, 0);
    cr_assert_not(plan_next(&view).needs_lock);
    set_up_view(3, "vlv-");
    EXPECT(STEP_NONE, 0);
}

Test(warden_plan, the_leader_removes_the_member_of_a_removed_node)
{
    set_up_view(1, "vvv-");
    roster.node[2].removed = true;
    view.others_healthy = false;
    EXPECT(STEP_REMOVE, 3);
    view.self = &roster.node[1];
    view.is_leader = false;
    EXPECT(STEP_NONE, 0);
}

Test(warden_plan, a_learner_at_the_address_of_a_removed_node_is_not_removed)
{
    set_up_view(1, "vv--");
    roster.node[2].removed = true;
    snprintf(roster.node[3].address, ROSTER_ADDRESS_SIZE, "192.0.2.3:4574");
    set_members("vv-a");
    EXPECT(STEP_NONE, 0);
    set_members("vvv-");
    EXPECT(STEP_REMOVE, 3);
}

Test(warden_plan, a_leader_with_an_outdated_roster_keeps_a_member_that_it_does_not_know)
{
    set_up_view(1, "vvvv");
    roster.count = 3;
    EXPECT(STEP_NONE, 0);
}

Test(warden_plan, an_unreachable_or_slow_learner_is_removed)
{
    set_up_view(1, "va--");
    view.learner_unreachable_ms = PLAN_LEARNER_UNREACHABLE_MS - 1;
    view.learner_ms = PLAN_LEARNER_MS - 1;
    EXPECT(STEP_NONE, 0);
    view.learner_unreachable_ms++;
    EXPECT(STEP_REMOVE, 2);
    view.learner_unreachable_ms = 0;
    view.learner_ms++;
    EXPECT(STEP_REMOVE, 2);
}

Test(warden_plan, a_fourth_member_is_removed_only_when_three_other_voters_are_healthy)
{
    set_up_view(1, "vvvv");
    EXPECT(STEP_REMOVE, 4);
    view.others_healthy = false;
    EXPECT(STEP_NONE, 0);
    set_up_view(1, "vvav");
    EXPECT(STEP_NONE, 0);
}

/* ---- running members ---- */

Test(warden_plan, a_stale_member_restarts_under_the_lock_and_delays_if_a_voter_is_down)
{
    set_up_view(2, "vvv-");
    view.stale = true;
    EXPECT(STEP_RESTART, 0);
    cr_assert(plan_next(&view).needs_lock);
    view.others_healthy = false;
    view.stale_ms = PLAN_DEGRADED_MS - 1;
    EXPECT(STEP_NONE, 0);
    view.stale_ms++;
    EXPECT(STEP_RESTART, 0);
}

Test(warden_plan, without_a_leader_a_stale_member_restarts_after_a_delay_without_the_lock)
{
    set_up_view(2, "vvv-");
    view.stale = true;
    view.leader = NULL;
    view.stale_ms = PLAN_LEADERLESS_MS - 1;
    EXPECT(STEP_NONE, 0);
    view.stale_ms++;
    EXPECT(STEP_RESTART, 0);
    cr_assert_not(plan_next(&view).needs_lock);
}

Test(warden_plan, a_member_with_lagging_revisions_leaves_only_if_two_others_are_healthy)
{
    set_up_view(2, "vvv-");
    view.revision_lags = true;
    EXPECT(STEP_LEAVE, 2);
    cr_assert(plan_next(&view).needs_lock);
    set_members("vv--");
    EXPECT(STEP_NONE, 0);
    set_members("vvv-");
    view.others_healthy = false;
    EXPECT(STEP_NONE, 0);
}

Test(warden_plan, a_blocked_node_takes_no_step_because_it_may_be_a_clone)
{
    set_up_view(2, "vvv-");
    view.running = view.has_data = false;
    EXPECT(STEP_LEAVE, 2);
    view.blocked = true;
    EXPECT(STEP_NONE, 0);
}

Test(warden_plan, the_leader_compacts_a_large_database_at_most_once_per_interval)
{
    set_up_view(1, "vvv-");
    leader.revision = PLAN_HISTORY + 1;
    leader.db_bytes = PLAN_LARGE_BYTES - 1;
    view.since_compaction_ms = PLAN_COMPACT_MS;
    EXPECT(STEP_NONE, 0);
    leader.db_bytes++;
    EXPECT(STEP_COMPACT, 0);
    view.since_compaction_ms--;
    EXPECT(STEP_NONE, 0);
}
