/* tests/unit/replica/etcd_warden/test_etcd_supervisor_next_step.c: Tests each rule of plan_next(), which
 * decides what the warden does next with its node's etcd member. Node N has key N, and
 * its etcd member has id N. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "common/base/minmax.h"
#include "replica/etcd_warden/plan.h"

static struct roster roster;
static struct member_status status[4];
static struct plan_view view;
static struct plan_history history;
static uint64_t now_ms;

/* Sets up an etcd cluster led by node `leader`. `kinds` has one character for each of the
 * four nodes: 'v' for a voter, 'd' for a voter that does not respond, 'l' for a learner,
 * 'a' for a learner that was added but has not started, and '-' for no member. */
static void set_members(unsigned leader, const char *kinds)
{
    struct member_status *list = &status[leader - 1];

    memset(status, 0, sizeof status);
    for (size_t i = 0; kinds[i] != '\0'; i++) {
        struct member *member = &list->members[list->count];

        if (kinds[i] == '-')
            continue;
        list->count++;
        member->id = i + 1;
        member->learner = kinds[i] == 'l' || kinds[i] == 'a';
        roster_url(roster.node[i].address, PORT_ETCD_MEMBERS, member->url);
        if (kinds[i] != 'a')
            member_status_name_of(&roster.node[i].key, member->name);
        if (kinds[i] == 'v' || kinds[i] == 'l') {
            status[i].id = i + 1;
            status[i].leader = leader;
        }
    }
}

/* Sets up an etcd cluster led by node 1, as seen by node `self`. */
static void set_up_view(unsigned self, const char *kinds)
{
    const bool runs = kinds[self - 1] != '-' && kinds[self - 1] != 'a';

    roster = (struct roster){.era = 1, .count = 4};
    for (uint8_t i = 0; i < 4; i++) {
        roster.node[i].key.byte[0] = (uint8_t)(i + 1);
        snprintf(roster.node[i].address, ROSTER_ADDRESS_SIZE, "192.0.2.%d:4574", i + 1);
    }
    set_members(1, kinds);
    history = (struct plan_history){.responded = false};
    now_ms = 1;
    view = (struct plan_view){.roster = &roster,
                              .self = &roster.node[self - 1],
                              .running = runs,
                              .has_data = runs,
                              .voters = runs ? member_status_voters(&status[0]) : 0,
                              .quota_bytes = UINT64_C(8) << 30,
                              .free_bytes = UINT64_C(32) << 30};
}

static void remove_node(unsigned node)
{
    roster.node[node - 1].removed = true;
}

static void lose_leader(void)
{
    memset(status, 0, sizeof status);
}

static struct step next_step(void)
{
    struct plan_view observed = view;

    observed.patient = plan_needs_patience(&history, now_ms);
    plan_observe(&observed, status, &history, now_ms);
    return plan_next(&observed);
}

/* Commits a write, which the nodes in `accepting`, such as "13", learn of. */
static struct step commit(const char *accepting)
{
    uint64_t index = 0;

    for (size_t i = 0; i < 4; i++)
        index = max_u64(index, status[i].commit_index + 1);
    for (const char *node = accepting; *node != '\0'; node++)
        status[*node - '1'].commit_index = index;
    return next_step();
}

/* Expects the step only after the nodes in `accepting` have accepted two test writes. */
static struct step expect_after_writes(const char *accepting, unsigned kind, uint64_t id)
{
    struct step step;

    for (size_t i = 0; i < 4; i++)
        history.progress[i].commit_index = history.progress[i].moved_after_ms = 0;
    for (unsigned i = 0; i < 2; i++) {
        step = commit(accepting);
        cr_assert(step.kind == STEP_NONE && step.test_write);
    }
    step = commit(accepting);
    cr_assert_eq(step.kind, kind);
    cr_assert_eq(step.member, id);
    return step;
}

#define EXPECT(step, id)                        \
    do {                                        \
        cr_assert_eq(next_step().kind, (step)); \
        cr_assert_eq(next_step().member, (id)); \
    } while (0)

/* Expects no step for exactly `ms` from now. */
#define EXPECT_AFTER(ms, step, id) \
    do {                           \
        EXPECT(STEP_NONE, 0);      \
        now_ms += (ms)-1;          \
        EXPECT(STEP_NONE, 0);      \
        now_ms++;                  \
        EXPECT(step, id);          \
    } while (0)

/* Expects neither a step nor a test write for exactly `ms` from now. */
#define EXPECT_WRITES_AFTER(ms)                \
    do {                                       \
        EXPECT(STEP_NONE, 0);                  \
        now_ms += (ms)-1;                      \
        cr_assert_not(next_step().test_write); \
        now_ms++;                              \
        cr_assert(next_step().test_write);     \
    } while (0)

Test(warden_plan, no_node_takes_a_step_in_a_healthy_cluster)
{
    for (unsigned self = 1; self <= 4; self++) {
        set_up_view(self, "vvv-");
        EXPECT_AFTER(PLAN_LEARNER_MS, STEP_NONE, 0);
    }
}

/* ---- stopped members ---- */

Test(warden_plan, only_the_founder_starts_without_a_leader_and_without_data)
{
    set_up_view(1, "----");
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
    view.unreachable = 1;
    EXPECT(STEP_NONE, 0);
    set_up_view(2, "v-l-");
    EXPECT(STEP_NONE, 0);
    set_up_view(2, "va--");
    EXPECT(STEP_JOIN, 0);
}

Test(warden_plan, a_member_that_has_lost_its_data_leaves_before_rejoining)
{
    set_up_view(2, "vdv-");
    view.running = view.has_data = false;
    EXPECT(STEP_LEAVE, 2);
    set_members(1, "vlv-");
    EXPECT(STEP_LEAVE, 2);
}

Test(warden_plan, a_member_that_keeps_failing_discards_its_data_only_if_there_is_a_leader)
{
    set_up_view(2, "vdv-");
    view.running = false;
    view.failures = PLAN_FAILURES - 1;
    EXPECT(STEP_RESUME, 0);
    view.failures++;
    EXPECT(STEP_LEAVE, 2);
    lose_leader();
    EXPECT(STEP_RESUME, 0);
}

Test(warden_plan, a_member_that_the_leader_no_longer_lists_is_wiped)
{
    set_up_view(2, "vvv-");
    set_members(1, "v-v-");
    EXPECT(STEP_WIPE, 0);
    view.running = false;
    EXPECT(STEP_WIPE, 0);
}

Test(warden_plan, data_that_the_installed_etcd_cannot_use_is_wiped_instead_of_started)
{
    set_up_view(2, "vvv-");
    view.data_unusable = view.stale = true;
    EXPECT(STEP_WIPE, 0);
    cr_assert_eq(next_step().lock, LOCK_REQUIRED);
    view.running = false;
    EXPECT(STEP_WIPE, 0);
}

/* ---- the leader ---- */

Test(warden_plan, the_leader_promotes_a_started_learner_but_restarts_first_if_stale)
{
    set_up_view(1, "va--");
    EXPECT(STEP_NONE, 0);
    set_members(1, "vl--");
    EXPECT(STEP_PROMOTE, 2);
    view.stale = true;
    EXPECT(STEP_RESTART, 0);
    cr_assert_eq(next_step().lock, LOCK_NONE);
    set_up_view(3, "vlv-");
    EXPECT(STEP_NONE, 0);
}

Test(warden_plan, the_leader_removes_the_member_of_a_removed_node)
{
    set_up_view(1, "vvv-");
    remove_node(3);
    expect_after_writes("123", STEP_REMOVE, 3);
    view.self = &roster.node[1];
    EXPECT(STEP_NONE, 0);
}

Test(warden_plan, a_voter_that_the_quorum_needs_is_replaced_before_it_is_removed)
{
    set_up_view(1, "vvd-");
    remove_node(2);
    view.stale = true;
    EXPECT(STEP_NONE, 0);
    now_ms += PLAN_DEGRADED_MS;
    EXPECT(STEP_NONE, 0);
    cr_assert_not(next_step().test_write);
    set_members(1, "vvdl");
    EXPECT(STEP_PROMOTE, 4);
    set_members(1, "vvdv");
    expect_after_writes("124", STEP_REMOVE, 2);
}

Test(warden_plan, of_two_voters_that_have_to_leave_the_dead_one_goes_first)
{
    for (unsigned removed = 1; removed <= 2; removed++) {
        set_up_view(1, "vvd-");
        roster.count = 3;
        remove_node(3);
        roster.node[1].removed = removed == 2;
        expect_after_writes("12", STEP_REMOVE, 3);
    }
}

Test(warden_plan, of_two_working_voters_that_have_to_leave_the_removed_one_goes_first)
{
    set_up_view(1, "vvv-");
    roster.count = 3;
    remove_node(3);
    expect_after_writes("123", STEP_REMOVE, 3);
}

Test(warden_plan, a_lagging_voter_is_removed_only_if_a_learner_fails_to_start)
{
    set_up_view(1, "vvva");
    remove_node(3);
    EXPECT(STEP_NONE, 0);
    now_ms += PLAN_LEARNER_START_MS;
    status[1].leader = 0;
    EXPECT_WRITES_AFTER(PLAN_FAILING_MS);
    expect_after_writes("13", STEP_REMOVE, 2);
    set_members(1, "vvvl");
    commit("13");
    status[1].leader = 0;
    EXPECT(STEP_PROMOTE, 4);
    now_ms += PLAN_FAILING_MS;
    for (unsigned i = 0; i < 3; i++)
        cr_assert_eq(commit("13").kind, STEP_PROMOTE);
}

Test(warden_plan, a_voter_that_blocks_on_its_disk_while_etcd_is_idle_is_not_relied_on)
{
    set_up_view(1, "vvv-");
    roster.count = 3;
    commit("123");
    commit("123");
    now_ms += PLAN_ACCEPTING_MS + 1;
    remove_node(2);
    cr_assert_eq(next_step().kind, STEP_NONE);
    cr_assert_eq(commit("123").kind, STEP_NONE);
    cr_assert_eq(commit("12").kind, STEP_NONE);
    now_ms += PLAN_BEHIND_MS;
    cr_assert_eq(commit("12").member, 3);
}

Test(warden_plan, test_writes_end_once_they_have_shown_that_a_voter_lags)
{
    set_up_view(1, "vvv-");
    remove_node(2);
    commit("123");
    cr_assert(commit("12").test_write);
    now_ms += PLAN_BEHIND_MS;
    EXPECT(STEP_NONE, 0);
    cr_assert_not(next_step().test_write);
}

Test(warden_plan, a_learner_that_is_catching_up_does_not_suppress_the_test_writes)
{
    set_up_view(1, "vvvl");
    remove_node(2);
    EXPECT(STEP_PROMOTE, 4);
    cr_assert(next_step().test_write);
}

Test(warden_plan, a_silent_removed_voter_is_given_up_unless_the_other_is_known_to_be_down)
{
    set_up_view(1, "vdd-");
    roster.count = 3;
    remove_node(3);
    EXPECT_AFTER(PLAN_FAILING_MS, STEP_REMOVE, 3);
    view.unreachable = 2;
    EXPECT(STEP_NONE, 0);
    view.unreachable = 0;
    status[1].id = 2;
    EXPECT(STEP_NONE, 0);
}

Test(warden_plan, the_leadership_never_goes_to_a_removed_node)
{
    set_up_view(1, "vvd-");
    remove_node(1);
    remove_node(2);
    EXPECT(STEP_NONE, 0);
}

Test(warden_plan, a_pair_keeps_only_the_vote_of_its_first_node)
{
    set_up_view(1, "vv--");
    roster.count = 2;
    expect_after_writes("12", STEP_REMOVE, 2);
    view.self = &roster.node[1];
    set_members(2, "vv--");
    expect_after_writes("12", STEP_TRANSFER, 1);
}

Test(warden_plan, the_leader_hands_over_to_the_nearest_voter)
{
    set_up_view(1, "vvv-");
    remove_node(1);
    view.rtt_us[1] = 100000;
    view.rtt_us[2] = 300;
    EXPECT(STEP_TRANSFER, 3);
}

Test(warden_plan, a_voter_takes_over_from_a_leader_that_is_far_from_both_followers)
{
    set_up_view(2, "vvv-");
    view.rtt_us[0] = 100000;
    view.rtt_us[2] = 300;
    for (unsigned attempt = 0; attempt < 2; attempt++) {
        struct step step;

        EXPECT(STEP_NONE, 0);
        now_ms += PLAN_REMOTE_MS;
        step = next_step();
        cr_assert(step.kind == STEP_TRANSFER && step.member == 2);
    }
}

Test(warden_plan, the_leader_stays_if_a_transfer_would_gain_little_or_a_voter_is_down)
{
    static const struct {
        const char *kinds;
        uint32_t to_leader_us, to_follower_us;
    } cases[] = {{"vvv-", 100000, 60000}, {"vvv-", 5000, 300}, {"vvd-", 100000, 300}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        set_up_view(2, cases[i].kinds);
        view.rtt_us[0] = cases[i].to_leader_us;
        view.rtt_us[2] = cases[i].to_follower_us;
        EXPECT_AFTER(PLAN_REMOTE_MS, STEP_NONE, 0);
    }
}

Test(warden_plan, a_removed_node_hands_over_and_runs_until_etcd_drops_it_or_time_is_up)
{
    set_up_view(1, "vdv-");
    remove_node(1);
    EXPECT(STEP_TRANSFER, 3);
    set_members(3, "vdv-");
    EXPECT_AFTER(PLAN_LEAVE_MS, STEP_WIPE, 0);
    set_up_view(2, "vvv-");
    remove_node(2);
    EXPECT(STEP_NONE, 0);
    set_members(1, "v-v-");
    EXPECT(STEP_WIPE, 0);
}

Test(warden_plan, a_learner_at_the_address_of_a_removed_node_is_not_removed)
{
    set_up_view(1, "vv-a");
    remove_node(3);
    snprintf(roster.node[3].address, ROSTER_ADDRESS_SIZE, "192.0.2.3:4574");
    set_members(1, "vv-a");
    EXPECT(STEP_NONE, 0);
    set_members(1, "vvd-");
    expect_after_writes("12", STEP_REMOVE, 3);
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
    EXPECT_AFTER(PLAN_LEARNER_FIRST_MS, STEP_REMOVE, 2);
    set_up_view(1, "va--");
    view.unreachable = 2;
    EXPECT_AFTER(PLAN_LEARNER_UNREACHABLE_MS, STEP_REMOVE, 2);
}

Test(warden_plan, a_slow_learner_gets_more_time_at_its_second_attempt)
{
    set_up_view(1, "va--");
    EXPECT_AFTER(PLAN_LEARNER_FIRST_MS, STEP_REMOVE, 2);
    status[0].count--;
    EXPECT(STEP_NONE, 0);
    status[0].count++;
    EXPECT_AFTER(PLAN_LEARNER_MS, STEP_REMOVE, 2);
}

Test(warden_plan, a_learner_does_not_inherit_the_deadline_of_its_predecessor)
{
    set_up_view(1, "va--");
    EXPECT_AFTER(PLAN_LEARNER_FIRST_MS, STEP_REMOVE, 2);
    set_members(1, "v-a-");
    EXPECT_AFTER(PLAN_LEARNER_MS, STEP_REMOVE, 3);
}

Test(warden_plan, a_fourth_voter_is_removed_once_the_three_wanted_ones_vote)
{
    set_up_view(1, "vvvv");
    expect_after_writes("1234", STEP_REMOVE, 4);
    set_up_view(1, "vvav");
    EXPECT(STEP_NONE, 0);
}

/* ---- running members ---- */

Test(warden_plan, a_stale_member_restarts_under_the_lock_and_delays_if_a_voter_is_down)
{
    set_up_view(2, "vvv-");
    view.stale = true;
    EXPECT(STEP_RESTART, 0);
    cr_assert_eq(next_step().lock, LOCK_REQUIRED);
    set_members(1, "vvd-");
    EXPECT_AFTER(PLAN_DEGRADED_MS, STEP_RESTART, 0);
}

Test(warden_plan, the_last_voter_restarts_only_after_the_other_is_durably_removed)
{
    set_up_view(2, "vv--");
    roster.count = 3;
    remove_node(1);
    set_members(3, "-vv-");
    view.stale = true;
    EXPECT(STEP_NONE, 0);
    set_members(2, "-v--");
    EXPECT(STEP_NONE, 0);
    view.voters = 1;
    EXPECT(STEP_RESTART, 0);
}

Test(warden_plan, without_a_leader_a_stale_member_restarts_after_a_delay_without_the_lock)
{
    set_up_view(2, "vvv-");
    view.stale = true;
    lose_leader();
    EXPECT_AFTER(PLAN_LEADERLESS_MS, STEP_RESTART, 0);
    cr_assert_eq(next_step().lock, LOCK_NONE);
}

Test(warden_plan, neither_the_lock_nor_a_failing_step_delays_a_restart_past_its_deadline)
{
    for (unsigned self = 1; self <= 2; self++) {
        set_up_view(self, "vvv-");
        remove_node(3);
        view.stale = true;
        next_step();
        now_ms += PLAN_RESTART_MS + (self - 1) * PLAN_STAGGER_MS - 1;
        cr_assert_neq(next_step().kind, STEP_RESTART);
        now_ms++;
        EXPECT(STEP_RESTART, 0);
        cr_assert_eq(next_step().lock, LOCK_FORCED);
    }
}

Test(warden_plan, a_member_that_stops_responding_is_restarted)
{
    set_up_view(1, "v---");
    EXPECT(STEP_NONE, 0);
    lose_leader();
    EXPECT_AFTER(PLAN_HUNG_MS, STEP_RESTART, 0);
}

Test(warden_plan, only_a_patient_probe_confirms_a_hang)
{
    set_up_view(1, "v---");
    EXPECT(STEP_NONE, 0);
    lose_leader();
    EXPECT(STEP_NONE, 0);
    cr_assert_not(plan_needs_patience(&history, now_ms + PLAN_SILENT_MS - 1));
    now_ms += PLAN_HUNG_MS;
    plan_observe(&view, status, &history, now_ms);
    cr_assert_eq(plan_next(&view).kind, STEP_NONE);
    cr_assert_not(plan_is_slow(&history));
    set_members(1, "v---");
    EXPECT(STEP_NONE, 0);
    cr_assert(plan_is_slow(&history) && plan_needs_patience(&history, now_ms));
    now_ms += PLAN_SLOW_MS;
    EXPECT(STEP_NONE, 0);
    cr_assert_not(plan_is_slow(&history) || plan_needs_patience(&history, now_ms));
}

static void expect_restart_after(uint64_t deadline_ms)
{
    struct step step;

    set_members(1, "v---");
    EXPECT(STEP_NONE, 0);
    lose_leader();
    EXPECT_AFTER(deadline_ms, STEP_RESTART, 0);
    step = next_step();
    plan_member_started(&history, &step);
}

Test(warden_plan, restarts_back_off_until_the_member_has_worked_for_a_while)
{
    static const uint64_t deadlines_ms[] = {20000, 40000, 80000, 160000, 160000};

    set_up_view(1, "v---");
    for (size_t i = 0; i < sizeof deadlines_ms / sizeof *deadlines_ms; i++)
        expect_restart_after(deadlines_ms[i]);
    now_ms += PLAN_SLOW_MS;
    expect_restart_after(PLAN_HUNG_MS);
}

Test(warden_plan, a_member_that_never_follows_the_leader_is_replaced)
{
    set_up_view(2, "vdv-");
    status[0].db_bytes = UINT64_C(1000) * PLAN_LOAD_BYTES_PER_MS;
    EXPECT_WRITES_AFTER(PLAN_STUCK_MS + 1000);
    expect_after_writes("13", STEP_LEAVE, 2);
    view.unreachable = 1;
    EXPECT(STEP_NONE, 0);
}

Test(warden_plan, a_voter_that_is_behind_is_replaced_only_if_it_makes_no_progress)
{
    set_up_view(2, "vvv-");
    status[0].commit_index = status[2].commit_index = 100;
    for (status[1].commit_index = 1; status[1].commit_index < 4;
         status[1].commit_index++) {
        EXPECT(STEP_NONE, 0);
        now_ms += PLAN_LEARNER_MS;
    }
    EXPECT_WRITES_AFTER(PLAN_LEARNER_MS);
    expect_after_writes("13", STEP_LEAVE, 2);
    status[1].commit_index++;
    status[1].learner = true;
    EXPECT_WRITES_AFTER(PLAN_LEARNER_FIRST_MS);
    expect_after_writes("13", STEP_LEAVE, 2);
}

Test(warden_plan, a_voter_that_is_behind_stays_while_the_quorum_depends_on_it)
{
    set_up_view(2, "vvd-");
    status[0].commit_index = 100;
    EXPECT_AFTER(PLAN_LEARNER_MS, STEP_NONE, 0);
    status[2] = (struct member_status){.id = 3, .leader = 1, .commit_index = 100};
    expect_after_writes("13", STEP_LEAVE, 2);
}

Test(warden_plan, a_leader_that_has_not_noticed_its_successor_is_the_one_that_is_replaced)
{
    for (unsigned self = 1; self <= 3; self++) {
        struct member_status deposed;

        set_up_view(self, "vvv-");
        deposed = status[0];
        set_members(3, "vvv-");
        status[0] = deposed;
        status[1].term = status[2].term = 1;
        EXPECT_AFTER(PLAN_STUCK_MS, STEP_NONE, 0);
        if (self == 1)
            expect_after_writes("23", STEP_LEAVE, 1);
        else
            cr_assert_not(next_step().test_write);
    }
}

Test(warden_plan, a_member_with_lagging_revisions_leaves_only_if_two_others_are_healthy)
{
    set_up_view(2, "vvv-");
    view.revision_lags = true;
    cr_assert_eq(expect_after_writes("123", STEP_LEAVE, 2).lock, LOCK_REQUIRED);
    set_members(1, "vv--");
    EXPECT(STEP_NONE, 0);
    set_members(1, "vvd-");
    EXPECT(STEP_NONE, 0);
}

Test(warden_plan, a_blocked_node_takes_no_step_because_it_may_be_a_clone)
{
    set_up_view(2, "vdv-");
    view.running = view.has_data = false;
    EXPECT(STEP_LEAVE, 2);
    view.blocked = true;
    EXPECT(STEP_NONE, 0);
}

/* ---- old images ---- */

Test(warden_plan, a_sole_voter_accepts_peers_only_once_the_cluster_grows_from_it)
{
    set_up_view(1, "v---");
    view.isolated = true;
    view.idle = 2;
    EXPECT(STEP_NONE, 0);
    cr_assert(next_step().isolate, "node 3 may run a member");
    view.idle = 2 | 4;
    EXPECT(STEP_RESTART, 0);
    cr_assert_not(next_step().isolate);
    roster.count = 2;
    cr_assert(next_step().isolate, "a pair needs no second member");
    set_up_view(1, "va--");
    view.isolated = true;
    EXPECT(STEP_RESTART, 0);
    cr_assert_not(next_step().isolate);
}

Test(warden_plan, a_sole_voter_yields_to_a_leader_of_more_voters)
{
    struct member_status image;

    set_up_view(1, "v---");
    image = status[0];
    set_members(2, "dvv-");
    status[0] = image;
    view.stale = true;
    EXPECT(STEP_LEAVE, 1);
    now_ms += PLAN_RESTART_MS;
    EXPECT(STEP_RESTART, 0);
    view.stale = false;
    EXPECT(STEP_LEAVE, 1);
    view.self = &roster.node[2];
    view.voters = 3;
    EXPECT(STEP_NONE, 0);
}

Test(warden_plan, a_sole_voter_removes_a_learner_that_it_finds_in_its_data)
{
    set_up_view(1, "vl--");
    plan_member_started(&history, &(struct step){.kind = STEP_RESUME});
    set_members(2, "dvv-");
    next_step();
    plan_member_started(&history, &(struct step){.kind = STEP_RESTART});
    set_members(1, "vl--");
    EXPECT(STEP_REMOVE, 2);
    set_members(1, "v---");
    EXPECT(STEP_NONE, 0);
    plan_member_started(&history, &(struct step){.kind = STEP_RESTART});
    set_members(1, "vl--");
    EXPECT(STEP_PROMOTE, 2);
    set_up_view(1, "vvl-");
    plan_member_started(&history, &(struct step){.kind = STEP_RESUME});
    EXPECT(STEP_PROMOTE, 3);
}

/* ---- a leader that cannot commit ---- */

static struct plan_view observe_for(uint64_t ms)
{
    struct plan_view observed = view;

    plan_observe(&observed, status, &history, now_ms);
    for (const uint64_t end_ms = now_ms + ms; now_ms < end_ms;) {
        now_ms += 1000;
        plan_observe(&observed, status, &history, now_ms);
    }
    return observed;
}

static bool is_stalled_after(uint64_t ms)
{
    const struct plan_view observed = observe_for(ms);

    return plan_is_stalled(&observed);
}

Test(warden_plan, an_idle_leader_is_tested_and_is_stalled_only_if_it_commits_nothing)
{
    set_up_view(1, "vvv-");
    for (status[0].commit_index = 1; status[0].commit_index <= 2;
         status[0].commit_index++) {
        observe_for(PLAN_TEST_WRITE_MS - 1000);
        cr_assert_not(next_step().test_write);
        observe_for(1000);
        cr_assert(next_step().test_write);
        cr_assert_not(is_stalled_after(PLAN_STALLED_MS - PLAN_TEST_WRITE_MS - 1000));
        cr_assert(is_stalled_after(1000));
    }
}

Test(warden_plan, neither_a_follower_nor_a_sole_voter_gets_test_writes)
{
    set_up_view(2, "vvv-");
    cr_assert_not(is_stalled_after(PLAN_STALLED_MS));
    cr_assert_not(next_step().test_write);
    set_up_view(1, "v---");
    cr_assert_not(is_stalled_after(PLAN_STALLED_MS));
    cr_assert_not(next_step().test_write);
}

Test(warden_plan, only_observed_time_as_the_leader_counts_towards_a_stall)
{
    set_up_view(1, "vvv-");
    observe_for(PLAN_TEST_WRITE_MS - 1000);
    now_ms += UINT64_C(10) * PLAN_STALLED_MS;
    cr_assert_not(is_stalled_after(0));
    lose_leader();
    cr_assert_not(is_stalled_after(PLAN_STALLED_MS));
    set_members(1, "vvv-");
    cr_assert_not(is_stalled_after(0));
    cr_assert(is_stalled_after(PLAN_STALLED_MS - PLAN_TEST_WRITE_MS));
}

/* ---- the database ---- */

Test(warden_plan, a_large_database_is_compacted_at_most_once_per_interval)
{
    set_up_view(1, "vvv-");
    status[0].revision = PLAN_HISTORY + 7;
    status[0].db_bytes = PLAN_LARGE_BYTES - 1;
    view.since_compaction_ms = PLAN_COMPACT_MS;
    EXPECT(STEP_NONE, 0);
    status[0].db_bytes++;
    EXPECT(STEP_COMPACT, 0);
    cr_assert_eq(next_step().revision, 7);
    view.since_compaction_ms--;
    EXPECT(STEP_NONE, 0);
}

Test(warden_plan, a_member_with_a_small_quota_compacts_earlier_and_further)
{
    set_up_view(2, "vvv-");
    view.quota_bytes = 64 << 20;
    view.since_compaction_ms = PLAN_COMPACT_MS;
    status[1].revision = 100000;
    status[1].db_bytes = 32 << 20;
    EXPECT(STEP_COMPACT, 0);
    cr_assert_gt(next_step().revision, 50000);
}

Test(warden_plan, a_mostly_empty_database_is_defragmented_while_the_others_are_healthy)
{
    set_up_view(2, "vvv-");
    view.since_defragment_ms = PLAN_DEFRAGMENT_MS;
    status[1].file_bytes = 200 << 20;
    status[1].db_bytes = 100 << 20;
    EXPECT(STEP_NONE, 0);
    status[1].db_bytes--;
    EXPECT(STEP_DEFRAGMENT, 0);
    cr_assert_eq(next_step().lock, LOCK_REQUIRED);
    view.free_bytes = 100 << 20;
    EXPECT(STEP_NONE, 0);
    view.free_bytes = UINT64_MAX;
    status[2].leader = 0;
    EXPECT(STEP_NONE, 0);
}
