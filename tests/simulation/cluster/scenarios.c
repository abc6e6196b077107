#include "tests/simulation/cluster/scenarios.h"

#include "replica/engine/core/final_numbers.h"
#include "tests/simulation/cluster/sim_etcd.h"
#include "tests/simulation/models/notes.h"
#include "tests/simulation/mutants.h"
#include "tests/simulation/trace.h"

enum { A, B, C }; /* nodes */
enum { NEVER_MS = 24 * 3600 * 1000, THIN_BYTES_PER_MS = 50 };

enum action {
    END,
    CALLS,       /* `amount` simultaneous counts */
    PROBE,       /* a count that must get a FINAL number within `amount` ms */
    PROBE_ABOVE, /* a PROBE whose number must also exceed the node's current total */
    LAST_NUMBER, /* a count, and its retry, whose max is 1 above the node's total */
    CUT_ETCD,    /* cuts the node off from etcd, or reconnects it if `amount` is 0 */
    ADMIT,       /* adds the node to the peer lists of the others */
    ISOLATE,     /* cuts the node off from its peers, but not from etcd */
    CUT,         /* drops the messages from the node to node `amount` */
    THIN,        /* slows the links to the node */
    HEAL,        /* repairs all links */
    SKEW,        /* advances the wall clock by `amount` ms */
    PAUSE,       /* for `amount` ms */
    /* The node stays down after these four, until START. */
    KILL,
    WIPE,
    RESTORE,
    RESUME,
    START,
    SNAPSHOT,
    CLONE,
    CHECKPOINT, /* at all nodes */
    ROT,
    HANG_UP, /* the node's callers stop retrying */
    FORGET_VOTE,
    NEW_EPOCH,
    ETCD,       /* `amount` is an enum sim_etcd_step */
    WRITE_NOTE, /* it expires after `amount` ms, unless that is 0 */
    ONE_WINNER, /* checks the outcome of the preceding CLAIM_NOTE steps */
    READ_NOTE,
    FORGET_NOTE,
    FORGET_UNUSED, /* deletes `amount` keys that have never been written */
    CLAIM_NOTE,    /* with late=fail, unless `amount` is 0 */
};

struct step {
    unsigned after_ms; /* since the previous step, plus up to an eighth */
    enum action action;
    unsigned node, amount;
};

/* Steps and scenarios omit the trailing members that they do not use. */
#pragma GCC diagnostic ignored "-Wmissing-field-initializers"

/* clang-format off */

/* Makes all nodes delete their first log segment. A node that is then restored from an
 * earlier snapshot needs a peer's checkpoint. */
#define TRUNCATE_LOGS(node, calls)                                                    \
    {2000, CALLS, node, calls}, {3000, CALLS, node, calls}, {3000, CALLS, node, calls}, \
    {3000, CALLS, node, calls}, {5000, CHECKPOINT}, {5000, CALLS, node, 10},          \
    {1000, CHECKPOINT}, {5000, CALLS, node, 10}

/* The same voters call both sides of a partition, in full blocks. Later a restored node
 * accepts voters for a vote that has been forgotten, and learns that from a checkpoint. */
static const struct step forgotten_vote[] = {
    {8000, CALLS, A, 10}, {2000, CALLS, B, 10}, {3000, SNAPSHOT, A},
    {100, ISOLATE, A}, {100, CALLS, A, 600}, {0, CALLS, B, 600}, {4000, HEAL},
    {3000, FORGET_VOTE, B}, TRUNCATE_LOGS(B, 5800),
    {5000, ISOLATE, A}, {0, RESTORE, A}, {100, START, A},
    {3000, CALLS, A, 100}, {3000, CALLS, A, 100}, {5000, END}};

/* New epochs must start above numbers that only etcd, only the logs, or only a node that
 * is cut off knows about. */
static const struct step hidden_numbers[] = {
    {8000, CALLS, A, 20}, {1000, CALLS, B, 20},
    {3000, ISOLATE, A}, {100, CALLS, A, 40}, {2000, WIPE, A}, {0, HEAL}, {100, START, A},
    {5000, NEW_EPOCH, B}, {5000, CALLS, B, 20},
    {3000, ISOLATE, C}, {100, CALLS, C, 40},
    {2000, ETCD, .amount = SIM_ETCD_STOP}, {10000, ETCD, .amount = SIM_ETCD_START_EMPTY},
    {100, NEW_EPOCH, B}, {3000, CALLS, B, 5}, {8000, HEAL},
    {5000, CALLS, A, 100}, {5000, END}};

/* A counter needs a start value twice while a node holds no block of some member. B has
 * lost them with its disk, gives up joining, hears the epoch over a slow link, and must
 * wait. C has yet to write one, and nobody may wait for it. */
static const struct step empty_members[] = {
    {8000, CALLS, A, 700},
    {2000, ETCD, .amount = SIM_ETCD_STOP}, {10000, ETCD, .amount = SIM_ETCD_START_EMPTY},
    {100, NEW_EPOCH, A}, {5000, WIPE, B}, {0, ISOLATE, B}, {100, START, B},
    {62000, CALLS, B, 1}, {6000, KILL, B}, {0, HEAL}, {0, THIN, B}, {100, START, B},
    {400, ISOLATE, B}, {6000, CALLS, B, 5}, {2000, HEAL},
    {6000, NEW_EPOCH, A}, {4000, ISOLATE, C}, {0, ADMIT, C}, {1000, PROBE, A, 3000},
    {4000, START, C}, {0, END}};

/* B issues PROVISIONAL numbers three times: while etcd has no quorum, while it is cut off
 * from everything, and while only its path to etcd is down. The others must wait for its
 * backlog, except in the last case. */
static const struct step outage_backlog[] = {
    {8000, CALLS, B, 10}, {2000, ETCD, .amount = SIM_ETCD_STOP}, {0, CUT_ETCD, B, true},
    {100, CALLS, B, 1500}, {14000, ETCD, .amount = SIM_ETCD_START},
    {3000, PROBE_ABOVE, A, 15000}, {0, PROBE_ABOVE, C, 15000}, {500, CUT_ETCD, B, false},
    {16000, ISOLATE, B}, {0, CUT_ETCD, B, true}, {100, CALLS, B, 1500}, {14000, HEAL},
    {3500, PROBE_ABOVE, A, 15000}, {500, CUT_ETCD, B, false},
    {16000, CUT_ETCD, B, true}, {100, CALLS, B, 10}, {10000, PROBE, A, 3000}, {4000, END}};

/* A clone reserves the numbers for counts that the original machine is still waiting to
 * number. */
static const struct step overtaking_clone[] = {
    {8000, CALLS, A, 10}, {2000, ETCD, .amount = SIM_ETCD_STOP}, {100, CALLS, A, 10},
    {3000, PAUSE, A, 30000}, {0, CLONE, A}, {6000, ETCD, .amount = SIM_ETCD_START},
    {35000, END}};

/* etcd is restarted from a member that failed just after the first epoch was opened. */
static const struct step stale_etcd_member[] = {
    {0, ETCD, .amount = SIM_ETCD_FAIL_AT_FIRST_EPOCH}, {100000, END}};

/* A resumed snapshot forks a stream. B holds the shorter branch. */
#define FORK_STREAM                                                                   \
    {8000, CALLS, A, 2}, {3000, SNAPSHOT, A}, {100, ISOLATE, C}, {100, CALLS, A, 2},  \
    {2000, RESUME, A}, {0, HEAL}, {0, ISOLATE, B}, {100, START, A},                   \
    {1000, CALLS, A, 2}, {500, CALLS, A, 2}, {500, CALLS, A, 2}, {3000, HEAL}
static const struct step forked_stream[] = {FORK_STREAM, {10000, END}};

/* B later needs a checkpoint from the nodes that hold the longer branch. */
static const struct step forked_checkpoint[] = {
    FORK_STREAM, {10000, SNAPSHOT, B}, TRUNCATE_LOGS(C, 3500),
    {3000, RESTORE, B}, {100, START, B}, {10000, END}};

/* A restored node counts, installs a peer's checkpoint, and gets retries from before and
 * after the restore. */
static const struct step retries_after_restore[] = {
    {8000, CALLS, A, 2}, {3000, SNAPSHOT, A}, TRUNCATE_LOGS(A, 3500),
    {3000, ISOLATE, A}, {0, RESTORE, A}, {100, START, A}, {1000, CALLS, A, 60},
    {1000, HEAL}, {10000, CALLS, A, 500}, {2000, END}};

/* A busy node that has lost nothing needs a checkpoint, because its only reachable peer
 * has just joined and has no log. */
static const struct step checkpoint_under_load[] = {
    {4000, CALLS, B, 2}, TRUNCATE_LOGS(B, 3500),
    {1000, ISOLATE, A}, {1000, CHECKPOINT}, {3000, WIPE, C}, {100, START, C},
    {6000, HEAL}, {0, ISOLATE, B}, {10000, CALLS, A, 500},
    {1000, END}};

/* A node crashes while it joins. Then a peer's log rots between its last two checkpoints,
 * and nothing more is written. */
static const struct step interrupted_catch_up[] = {
    {8000, CALLS, B, 3000}, {3000, WIPE, A}, {0, THIN, A}, {100, START, A},
    {3000, KILL, A}, {0, ISOLATE, A}, {5000, START, A}, {1000, CALLS, A, 5}, {1000, HEAL},
    {15000, CHECKPOINT}, {5000, ISOLATE, A}, {100, CALLS, B, 3000}, {3000, CHECKPOINT},
    {10000, ROT, B}, {0, END}};

/* A restarted node loses its only peer while it catches up. */
static const struct step broken_transfer[] = {
    {8000, CALLS, A, 2}, {2000, KILL, A}, {100, CALLS, B, 3000}, {7000, THIN, A},
    {100, START, A}, {3000, ISOLATE, A}, {10000, HEAL}, {5000, END}};

/* Two nodes restart together, and lose the third while they catch up. */
static const struct step equally_stale_nodes[] = {
    {8000, CALLS, A, 2}, {2000, KILL, A}, {100, KILL, B}, {100, CALLS, C, 3000},
    {7000, THIN, A}, {100, THIN, B}, {100, START, A}, {100, START, B}, {3000, ISOLATE, C}, {15000, HEAL},
    {5000, END}};

/* Tombstones accumulate while a node is down. */
static const struct step many_tombstones[] = {
    {8000, KILL, A}, {7000, FORGET_UNUSED, B, 60}, {2000, FORGET_UNUSED, B, 60},
    {2000, FORGET_UNUSED, B, 60}, {2000, FORGET_UNUSED, B, 60}, {2000, START, A},
    {5000, END}};

/* A node's note loses a race against one that expires, and the node is down for longer
 * than expired notes are kept. It also misses the claims of several vouchers. */
static const struct step absent_loser[] = {
    {10000, ISOLATE, A}, {0, WRITE_NOTE, A}, {100, WRITE_NOTE, B, 1000}, {200, HEAL},
    {5000, KILL, A}, {80000, START, A}, {5000, END}};

/* Two claims race, and both are overwritten before the third node has acknowledged them.
 * Then a node crashes before it has released its lock. */
static const struct step unsettled_claims[] = {
    {8000, WRITE_NOTE, A}, {2000, PAUSE, C, 300}, {0, CLAIM_NOTE, A}, {0, CLAIM_NOTE, B},
    {100, WRITE_NOTE, B},
    {3000, ISOLATE, A}, {0, CLAIM_NOTE, A, true}, {100, KILL, A}, {0, HANG_UP, A},
    {0, HEAL}, {100, START, A}, {50000, END}};

/* A note is deleted while a node is down for longer than tombstones are normally kept.
 * The node starts before its links are up, and its callers expect the old value. */
static const struct step revoked_voucher[] = {
    {8000, WRITE_NOTE, B}, {2000, KILL, A}, {100, FORGET_NOTE, B},
    {80000, ISOLATE, A}, {0, START, A}, {6000, CLAIM_NOTE, A, true}, {1500, CLAIM_NOTE, A},
    {3000, HEAL}, {20000, END}};

/* One link fails, so that locks and releases reach the third node late, by relay. */
static const struct step cut_link[] = {
    {8000, WRITE_NOTE, A}, {2000, CUT, A, C}, {0, CUT, C, A}, {0, CLAIM_NOTE, A, true},
    {900, CLAIM_NOTE, B, true}, {100, CLAIM_NOTE, C, true}, {300, CLAIM_NOTE, C},
    {20000, HEAL}, {5000, END}};

/* Two nodes race before and after they have noticed that the third is down. */
#define RACE {0, CLAIM_NOTE, A}, {0, CLAIM_NOTE, B}, {3000, ONE_WINNER}
static const struct step race_in_an_outage[] = {
    {8000, WRITE_NOTE, A}, {2000, KILL, C}, RACE, RACE, RACE, {0, START, C}, {5000, END}};

/* A's clock is ahead. B writes after it has acknowledged A's lock, and A does not see that.
 * Later A acknowledges B's lock, misses the value, and makes two PROVISIONAL writes. */
static const struct step writes_behind_a_lock[] = {
    {8000, WRITE_NOTE, A}, {2000, SKEW, A, 20000}, {0, PAUSE, C, 400}, {0, CLAIM_NOTE, A},
    {200, ISOLATE, B}, {0, WRITE_NOTE, B}, {600, HEAL},
    {6000, PAUSE, C, 400}, {0, CLAIM_NOTE, B}, {200, ISOLATE, A}, {0, CLAIM_NOTE, A},
    {1500, CLAIM_NOTE, A}, {1500, HEAL}, {5000, END}};

/* A's write loses to B's, which reaches C long after all of A's blocks. */
#define READ_OFTEN(node)                                                       \
    {1500, READ_NOTE, node}, {1500, READ_NOTE, node}, {1500, READ_NOTE, node}, \
    {1500, READ_NOTE, node}, {1500, READ_NOTE, node}, {1500, READ_NOTE, node}
static const struct step slow_winner[] = {
    {8000, ISOLATE, C}, {0, CALLS, B, 3000}, {2000, ISOLATE, B}, {0, WRITE_NOTE, A},
    {100, WRITE_NOTE, B}, {100, HEAL}, {0, ISOLATE, C},
    {20000, HEAL}, {0, THIN, C}, READ_OFTEN(C), {0, END}};

/* A receives B's tombstone long before A's older value reaches B. */
static const struct step slow_loser[] = {
    {8000, ISOLATE, A}, {0, CALLS, A, 5000}, {2000, WRITE_NOTE, A}, {100, FORGET_NOTE, B},
    {54000, HEAL}, {0, THIN, B}, {20000, HEAL}, READ_OFTEN(B), {0, END}};

/* Two nodes race for the last number of a counter, again and again. */
#define COUNTS_RACE {2000, LAST_NUMBER, A}, {0, LAST_NUMBER, B}
static const struct step last_numbers[] = {
    {8000, PROBE, A, 15000}, {3000, PROBE, B, 15000}, COUNTS_RACE, COUNTS_RACE, COUNTS_RACE,
    COUNTS_RACE, COUNTS_RACE, COUNTS_RACE, COUNTS_RACE, COUNTS_RACE, {5000, END}};

/* A node forgets its peers' leases again and again, and gets calls as soon as it starts. */
#define RESTORE_SOON {10000, RESTORE, A}, {100, START, A}
static const struct step repeated_restore[] = {
    {8000, SNAPSHOT, A}, RESTORE_SOON, RESTORE_SOON, RESTORE_SOON, RESTORE_SOON,
    RESTORE_SOON, RESTORE_SOON, {5000, END}};

/* clang-format on */

static const struct scenario {
    const struct kind *kind;
    unsigned seed; /* modulo SEED_PERIOD; 1 modulo 3 for a scenario with etcd */
    const struct step *steps;
    unsigned nodes;
    unsigned call_ms; /* mean interval between random counts */
    bool votes;
    bool joiner; /* the last node is not a member until ADMIT */
    unsigned items_max;
} scenarios[] = {
    {&kind_cluster, 4, forgotten_vote, 2, NEVER_MS, .votes = true},
    {&kind_cluster, 16, hidden_numbers, 3, NEVER_MS},
    {&kind_cluster, 28, overtaking_clone, 2, 300},
    {&kind_cluster, 52, stale_etcd_member, 3, 500},
    {&kind_cluster, 64, outage_backlog, 3, NEVER_MS},
    {&kind_cluster, 40, empty_members, 3, NEVER_MS, .joiner = true},
    {&kind_cluster, 8, forked_checkpoint, 3, NEVER_MS},
    {&kind_cluster, 32, retries_after_restore, 2, 50},
    {&kind_cluster, 44, interrupted_catch_up, 2, NEVER_MS},
    {&kind_cluster, 56, checkpoint_under_load, 3, 40},
    {&kind_cluster, 68, forked_stream, 3, NEVER_MS},
    {&kind_cluster, 80, broken_transfer, 2, NEVER_MS},
    {&kind_cluster, 92, equally_stale_nodes, 3, NEVER_MS},
    {&kind_notes, 86, many_tombstones, 2, 2000, .items_max = 40},
    {&kind_notes, 32, unsettled_claims, 3, 2000},
    {&kind_notes, 8, absent_loser, 3, 2000},
    {&kind_notes, 20, race_in_an_outage, 3, 2000},
    {&kind_notes, 44, revoked_voucher, 2, 2000},
    {&kind_notes, 56, cut_link, 3, 2000},
    {&kind_notes, 68, slow_winner, 3, 2000},
    {&kind_notes, 80, slow_loser, 2, 2000},
    {&kind_notes, 92, writes_behind_a_lock, 3, 2000},
    {&kind_notes, 94, last_numbers, 2, NEVER_MS},
    {&kind_limits, 8, repeated_restore, 3, 2000},
};

static void replace_plan(struct cluster *c, const struct scenario *s)
{
    struct cluster_plan *p = &c->plan;
    const bool etcd = s->seed % 3 == 1;

    *p = (struct cluster_plan){
        .has = {[CLUSTER_twice] = p->has[CLUSTER_twice],
                [CLUSTER_lost] = p->has[CLUSTER_lost]},
        .real_crypto = p->real_crypto,
        .nodes = s->nodes,
        .witness = s->nodes,
        .call_ms = s->call_ms,
        .burst_ms = NEVER_MS,
        .crash_ms = NEVER_MS,
        .fault_ms = NEVER_MS,
        .counters = 1,
        .items_max = s->items_max,
        .tag_max = TAG_MAX_BYTES,
        .requests = 2048,
        .turn_counts = 700,
        .checkpoint_bytes = UINT64_C(16) * WAL_SEGMENT_MIN,
        .checkpoint_ms = NEVER_MS,
        .join_wait_ms = 60000,
        .slice = 16,
        .twice = p->twice,
        .delay_ms = p->delay_ms < 50 ? p->delay_ms : 50,
        .votes = s->votes,
        .notes = p->notes,
        .copies = 1,
        .copies_wait_ms = p->copies_wait_ms,
        .etcd = etcd,
        .etcd_goes = etcd,
        .number_wait_ms = 5000,
        .late_fails = p->late_fails,
        .unlisted = s->joiner,
    };
    p->late[s->nodes - 1] = s->joiner;
}

void scenario_plan(struct cluster *c)
{
    for (size_t i = 0; i < sizeof scenarios / sizeof *scenarios; i++)
        if (scenarios[i].kind == c->options->kind && c->options->without == 0 &&
            scenarios[i].seed == c->options->seed % SEED_PERIOD)
            c->scenario = &scenarios[i];
    if (c->scenario != NULL)
        replace_plan(c, c->scenario);
}

void scenario_schedule(struct cluster *c, size_t index)
{
    uint64_t ms;

    if (c->scenario == NULL)
        return;
    ms = c->scenario->steps[index].after_ms;
    cluster_event(c, rng_between(&c->alone, ms, ms + ms / 8), EVENT_SCENARIO, index,
                  NULL);
}

static void degrade_links(struct member *m, enum action action)
{
    struct cluster *c = m->cluster;

    for (unsigned i = 0; i < c->plan.nodes; i++) {
        if (i == m->node)
            continue;
        trace(action == THIN ? TRACE_THIN : TRACE_WAY_CUT, i, m->node);
        if (action == THIN)
            c->way[i][m->node].thin = THIN_BYTES_PER_MS;
        else
            c->way[i][m->node].cut = c->way[m->node][i].cut = 1;
    }
}

static void take_down(struct member *m, enum action action)
{
    trace(TRACE_KILLED, 0, 0);
    if (member_runs(m))
        member_kill(m, false);
    if (action == WIPE)
        faults_wipe(m);
    else if (action != KILL)
        faults_restore(m, action == RESUME);
}

static void request_checkpoints(struct cluster *c)
{
    for (unsigned i = 0; i < c->plan.nodes; i++) {
        node_want_checkpoint(c->member[i]->process);
        member_turn_soon(c->member[i]);
    }
}

static void admit(struct cluster *c, unsigned node)
{
    for (unsigned i = 0; i < c->plan.nodes; i++) {
        trace_actor(c->member[i]->name);
        trace(TRACE_LISTED, node, 0);
        c->member[i]->listed[node] = true;
        member_reload(c->member[i]);
    }
}

static void count_last_number(struct member *m)
{
    const struct item *counter = core_seek_counter(node_core(m->process), "", 0, false);
    struct msg_request *request;

    load_waiting(m, 3000, false);
    request = &m->queue.last->req;
    request->max_kind = MAX_HARD;
    request->max = (counter != NULL ? counter->total : 0) + 1;
    load_ask(m, request);
    m->queue.last->tries = 1;
}

static void perform(struct cluster *c, const struct step *step)
{
    struct member *m = c->member[step->node];

    trace_actor(m->name);
    switch (step->action) {
    case END:
        cluster_event(c, 0, EVENT_CALM, 0, NULL);
        break;
    case CALLS:
        for (unsigned i = 0; i < step->amount; i++)
            load_count(m);
        break;
    case PROBE:
        load_waiting(m, step->amount, true);
        break;
    case PROBE_ABOVE:
        load_waiting(m, step->amount, true);
        m->queue.last->exceeds =
            core_seek_counter(node_core(m->process), "", 0, false)->total;
        break;
    case LAST_NUMBER:
        count_last_number(m);
        break;
    case CUT_ETCD:
        m->cut_from_etcd = step->amount != 0;
        break;
    case ADMIT:
        admit(c, m->node);
        break;
    case ISOLATE:
    case THIN:
        degrade_links(m, step->action);
        break;
    case CUT:
        trace(TRACE_WAY_CUT, m->node, step->amount);
        c->way[m->node][step->amount].cut = 1;
        break;
    case HEAL:
        faults_heal_network(c);
        break;
    case SKEW:
        m->clock.wall_ms += step->amount;
        trace(TRACE_CLOCK, m->clock.wall_ms, m->clock.wall_rate);
        break;
    case PAUSE:
        faults_pause(m, step->amount);
        break;
    case KILL:
    case WIPE:
    case RESTORE:
    case RESUME:
        take_down(m, step->action);
        break;
    case START:
        cluster_event(c, 0, EVENT_START, m->run, NULL);
        break;
    case SNAPSHOT:
        faults_snapshot(m);
        break;
    case CLONE:
        faults_clone(m);
        break;
    case CHECKPOINT:
        request_checkpoints(c);
        break;
    case ROT:
        faults_rot(m);
        break;
    case HANG_UP:
        load_end(m);
        break;
    case FORGET_VOTE:
        m->forgets_vote = true;
        member_turn_soon(m);
        break;
    case NEW_EPOCH:
        core_new_epoch(node_core(m->process));
        member_turn_soon(m);
        break;
    case ETCD:
        sim_etcd_perform(c->etcd, (enum sim_etcd_step)step->amount);
        break;
    case WRITE_NOTE:
        sim_notes_write_quiet(m, step->amount);
        break;
    case ONE_WINNER:
        sim_notes_check_one_winner(c);
        break;
    case READ_NOTE:
        sim_notes_read_quiet(m);
        break;
    case FORGET_NOTE:
        sim_notes_forget_quiet(m);
        break;
    case FORGET_UNUSED:
        sim_notes_forget_unused(m, step->amount);
        break;
    case CLAIM_NOTE:
        sim_notes_claim_quiet(m, step->amount != 0);
        break;
    }
}

void scenario_event(struct cluster *c, size_t index)
{
    const struct step *step = &c->scenario->steps[index];

    /* A history that is shorter than its scenario skips the remaining faults. */
    if (!c->calm || step->action == START)
        perform(c, step);
    if (step->action != END)
        scenario_schedule(c, index + 1);
}
