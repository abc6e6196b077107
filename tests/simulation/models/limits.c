#include "tests/simulation/models/limits.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/calendar.h"
#include "common/base/minmax.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/cluster/standalone_to_cluster_scenario.h"
#include "tests/simulation/models/watchers.h"
#include "tests/simulation/must_alloc.h"
#include "tests/simulation/trace.h"

enum {
    /* number of simulated concurrent-call limits: "trunk", and "trunk" for one key
     * (of=customer) */
    LIMITS = 2,
    CALLS_MAX = 4096,
    TICK_MS = 200,
    /* Time after which a dead node's slots must be free. Beyond the lease TTL, it allows
     * 5 s to detect the silence, and more for messages still in flight. */
    TRANSIT_MS = 20 * 1000, /* longest time that a message is in flight */
    SILENT_MS = LEASE_TTL_MS + TRANSIT_MS,
    /* Time after which a node must have noticed, in its periodic scan, what it knows. */
    SCAN_MS = 3000,
    SPREAD_MS = 15 * 1000, /* time for a release to reach a connected peer */
    HOT_CALLERS = 40,      /* simultaneous callers of one limit at one node, at most */
    FREED_MS = 60 * 1000,  /* time limit for freeing all slots after the faults */
    EXCESS_CALLERS = 3,    /* callers in excess of the slots, in the final check */
};

/* A call that needs a slot. Its requests carry its array
 * index as their correlation_id. */
struct call {
    struct id id;
    unsigned node, limit;
    enum { ACQUIRING, HOLDING, RELEASING, ENDED } state;
    /* reacquiring: the call holds a slot and has requested it again */
    bool final, reacquiring;
    /* log block with the latest write (OP_PUT) of the call's lease on a slot */
    struct archived *put;
    uint64_t ends_ms, renew_ms;
    int64_t max;  /* that the call requests */
    bool waits;   /* a request for a slot is unanswered, and may yet take or renew one */
    bool claimed; /* a lease was written since the call's last request */
    /* When the call was first seen to have ended without a newer lease; 0 if not yet. */
    uint64_t ended_ms;
    /* The run of the call's node that knows that the call has ended; 0 if none does. */
    uint64_t freed_in, rebooted_in;
};

/* The current day of a state process, as of its last request for a slot. */
struct day {
    uint64_t run;
    uint64_t latest_ms; /* latest wall-clock time of any request in this run */
    uint64_t ends_ms;
    uint64_t clock_ms, adopted; /* change when the clock is set or the state replaced */
    uint64_t earlier_denials;   /* those that do not count as today's */
};

enum stage { RUNNING, DRAINING, OVERLOADED, HANGING_UP, DONE };

struct sim_limits {
    struct cluster *cluster;
    struct sim_watchers *watchers;
    struct rng rng;
    int64_t max;
    uint64_t call_ms; /* typical duration of a call */
    struct call call[CALLS_MAX];
    /* number of calls so far; index of the first call made to overload a limit at the
     * end */
    size_t calls, first_overload;
    /* Per node: since when it has been responsive, since when it has been down, and the
     * id of the process run that was last seen. */
    uint64_t up_since_ms[NODES_MAX], run[NODES_MAX];
    /* [i][j]: when node i was last up, as far as node j can tell. */
    uint64_t heard_ms[NODES_MAX][NODES_MAX];
    uint64_t connected_since_ms;      /* since when the network has been free of faults */
    uint64_t exhausted_ms[NODES_MAX]; /* when the node's log was last seen full */
    uint64_t adopted; /* checkpoints installed; each restarts the timeouts of leases */
    uint64_t held_up_ms[NODES_MAX]; /* member.held_up_ms at up_since_ms */
    struct day day[MEMBERS_MAX];
    enum stage stage;
    uint64_t stage_ms;
};

/* ---- requests ---- */

static struct msg_request make_request(const struct sim_limits *l, enum verb verb,
                                       unsigned limit)
{
    const char *of = limit == 1 ? "customer" : "";
    struct msg_request request = {
        .verb = (uint8_t)verb, .of = {of, (uint8_t)strlen(of)}, .name_len = 5};

    memcpy(request.name, "trunk", request.name_len);
    if (verb == VERB_LIMIT)
        request.max = l->max;
    return request;
}

static void send_request(struct sim_limits *l, const struct call *call, enum verb verb,
                         bool all)
{
    struct member *m = l->cluster->member[call->node];
    struct msg_request request = make_request(l, verb, call->limit);

    request.id = call->id;
    request.max = verb == VERB_LIMIT ? call->max : 0;
    request.correlation_id = (uint64_t)(call - l->call);
    if (all)
        request.name_len = request.of.len = 0;
    trace_actor(m->name);
    load_ask(m, &request);
}

static void request_slot(struct sim_limits *l, struct call *call)
{
    call->claimed = false;
    call->waits = true;
    send_request(l, call, VERB_LIMIT, false);
}

static bool is_responsive(const struct member *m)
{
    return member_runs(m) && m->paused_until_ms <= m->cluster->now_ms;
}

/* Returns the node's view of a limit's slots in use. */
static int64_t usage_at(const struct sim_limits *l, struct member *m, enum verb verb,
                        unsigned limit)
{
    struct msg_request request = make_request(l, verb, limit);
    struct msg_response response;

    core_set_wall(node_core(m->process), member_time(m).wall_ms);
    limits_component.read(node_core(m->process), &request, &response);
    return response.total;
}

/* ---- invariants ---- */

static struct call *find_call(struct sim_limits *l, const void *id)
{
    for (size_t i = l->calls; i > 0; i--)
        if (memcmp(l->call[i - 1].id.byte, id, ID_BYTES) == 0)
            return &l->call[i - 1];
    return NULL;
}

static void on_entry(void *arg, struct archived *block, const struct op *op,
                     const struct held *seen, uint64_t stamp_ms)
{
    struct call *call = op->kind == OP_PUT ? find_call(arg, op->id.byte) : NULL;

    (void)seen;
    (void)stamp_ms;
    if (call == NULL)
        return;
    call->put = block;
    call->claimed = true;
    call->ended_ms = call->freed_in = call->rebooted_in = 0;
}

static bool has_lost_a_disk(const struct cluster *c)
{
    for (unsigned i = 0; i < c->plan.nodes; i++)
        if (c->member[i]->amnesia)
            return true;
    return false;
}

/* Returns true if `m` is expected to know of the call's lease. After a disk loss, that is
 * so only if `m` holds the block with the lease. */
static bool is_known(const struct member *m, const struct call *call)
{
    return !has_lost_a_disk(m->cluster) ||
           held_has(m->cluster->archive, &m->ledger.held, call->put);
}

static void check_final(const struct sim_limits *l, const struct member *m,
                        unsigned limit)
{
    int64_t final = 0;

    for (const struct call *call = l->call; call < l->call + l->calls; call++)
        final += call->limit == limit && call->state == HOLDING && call->final &&
                 is_known(m, call);
    if (final > l->max)
        broken("%" PRId64 " calls were told FINAL, and there are %" PRId64 " places",
               final, l->max);
}

/* Returns for how long the node's process has been running without interruption. */
static uint64_t awake_ms(const struct sim_limits *l, unsigned node)
{
    const uint64_t up_ms = l->cluster->now_ms - l->up_since_ms[node],
                   held_ms = l->cluster->member[node]->held_up_ms - l->held_up_ms[node];

    return up_ms > held_ms ? up_ms - held_ms : 0;
}

/* Returns how long a lease lasts at most at `m`, whose clock may be slow. */
static uint64_t ttl_ms(const struct member *m)
{
    return LEASE_TTL_MS * UINT64_C(1000000) / min_u64(m->clock.mono_rate, 1000000);
}

/* Checks a call that `m` lists as holding a slot. */
static void check_listed(const struct sim_limits *l, const struct member *m,
                         const struct call *call)
{
    const struct cluster *c = l->cluster;
    const uint64_t ended_ms = call->ended_ms != 0 ? c->now_ms - call->ended_ms : 0;
    const bool is_own = m->node == call->node,
               freed = call->freed_in == c->member[call->node]->run;
    /* A lease that its worker has not released expires first. Then the news must spread.
     * A node that cannot store it stops counting the peer's slots after another TTL. */
    const bool lags = !is_own && l->exhausted_ms[m->node] > call->ended_ms;
    const uint64_t free_after_ms = !freed * ttl_ms(c->member[call->node]) +
                                   lags * ttl_ms(m) +
                                   (uint64_t)(is_own ? SCAN_MS : SPREAD_MS);

    if (awake_ms(l, m->node) < SCAN_MS)
        return;
    if (c->now_ms - l->heard_ms[call->node][m->node] > SILENT_MS)
        broken("node %u has been down for %" PRIu64 " s, and has a slot", call->node,
               (c->now_ms - l->heard_ms[call->node][m->node]) / 1000);
    if (has_lost_a_disk(c))
        return;
    if (call->freed_in == m->run || call->rebooted_in == m->run)
        broken("a call that its node knows to have ended still has a slot there");
    /* A node that has space again may store an old lease before it hears of the release. */
    if (lags && !m->log_exhausted && c->now_ms - l->exhausted_ms[m->node] < SPREAD_MS)
        return;
    if (!call->waits && ended_ms > free_after_ms &&
        awake_ms(l, call->node) > free_after_ms && awake_ms(l, m->node) > free_after_ms &&
        (is_own || c->now_ms - l->connected_since_ms > free_after_ms))
        broken("a call ended %" PRIu64 " s ago, and still has a slot at node %u",
               ended_ms / 1000, m->node);
}

static void check_slots(struct sim_limits *l, const struct member *m)
{
    struct listed_key at = {.key = "", .key_len = 0};

    while (limits_component.next(node_core(m->process), at.key, at.key_len, &at)) {
        const struct call *call = !at.hidden && strcmp(at.key, "trunk") == 0
                                      ? find_call(l, at.key + at.key_len - ID_BYTES)
                                      : NULL;

        if (call != NULL)
            check_listed(l, m, call);
    }
}

/* Checks a refusal of a request that was sent once. A lone node knows all calls, so it
 * refuses exactly as if requests ran one after another, and without writing. */
static void check_denied(const struct sim_limits *l, const struct member *m,
                         const struct call *denied)
{
    int64_t holders = 0;

    if (m->log_exhausted && !denied->claimed)
        broken("a node whose disk is full denies a caller");
    if (l->cluster->plan.nodes > 1 || has_lost_a_disk(l->cluster))
        return;
    for (const struct call *call = l->call; call < l->call + l->calls; call++)
        holders +=
            call != denied && call->limit == denied->limit &&
            (call->waits || (call->freed_in != m->run && call->rebooted_in != m->run));
    if (holders < denied->max || denied->claimed)
        broken("a lone node denies a caller %s", denied->claimed
                                                     ? "only after writing a lease"
                                                     : "although a slot is free");
}

/* Returns the node's statistics of the simulated limits, which share one name. */
static struct core_limit stats_at(const struct member *m)
{
    struct core_limit limits[64];
    size_t count;

    core_set_wall(node_core(m->process), member_time(m).wall_ms);
    count = core_limits(node_core(m->process), limits, sizeof limits / sizeof *limits);
    for (size_t i = 0; i < count; i++)
        if (!limits[i].is_quota && strcmp(limits[i].name, "trunk") == 0)
            return limits[i];
    return (struct core_limit){0};
}

/* Checks that a new day has no denials, and that each later denial counts as today's. A
 * day that the clock was set back into is not new. */
static void check_denials_today(const struct member *m, struct day *day)
{
    const uint64_t wall_ms = member_time(m).wall_ms,
                   adopted = m->cluster->figures->adopted;
    const struct core_limit stats = stats_at(m);

    if (wall_ms < day->ends_ms && day->clock_ms == m->clock.wall_ms &&
        day->adopted == adopted) {
        if (stats.refused_today != stats.refused - day->earlier_denials)
            broken("node %u reports %" PRIu64 " denials today, but there were %" PRIu64,
                   m->node, stats.refused_today, stats.refused - day->earlier_denials);
        return;
    }
    if (stats.refused_today > 0 &&
        wall_ms >= calendar_at(day->latest_ms).ends_ms[CALENDAR_DAY])
        broken("node %u reports denials of an earlier day as today's", m->node);
    day->ends_ms = calendar_at(wall_ms).ends_ms[CALENDAR_DAY];
    day->clock_ms = m->clock.wall_ms;
    day->adopted = adopted;
    day->earlier_denials = stats.refused - stats.refused_today;
}

void sim_limits_on_request(const struct member *m, const struct msg_request *request)
{
    struct day *day;

    if (m->cluster->limits == NULL)
        return;
    day = &m->cluster->limits->day[m->index];
    if (day->run != m->run)
        *day = (struct day){.run = m->run};
    if (request->verb == VERB_LIMIT)
        check_denials_today(m, day);
    day->latest_ms = max_u64(day->latest_ms, member_time(m).wall_ms);
}

static bool is_network_healthy(const struct cluster *c)
{
    for (unsigned i = 0; i < c->plan.nodes; i++)
        for (unsigned j = 0; j < c->plan.nodes; j++)
            if (c->way[i][j].cut > 0 || c->way[i][j].thin > 0)
                return false;
    return !c->plan.has[CLUSTER_loss] && !c->plan.has[CLUSTER_reorder];
}

static void watch_nodes(struct sim_limits *l)
{
    const struct cluster *c = l->cluster;

    if (!is_network_healthy(c))
        l->connected_since_ms = c->now_ms;
    for (unsigned i = 0; i < c->plan.nodes; i++) {
        const struct member *m = c->member[i];

        if (m->log_exhausted)
            l->exhausted_ms[i] = c->now_ms;
        if (!is_responsive(m) || l->run[i] != m->run ||
            l->adopted != c->figures->adopted) {
            l->up_since_ms[i] = c->now_ms;
            l->held_up_ms[i] = m->held_up_ms;
        }
        /* A paused process reads its peer's last messages when it resumes, and cannot
         * tell how old they are. */
        for (unsigned j = 0; j < c->plan.nodes; j++)
            if (m->process != NULL || l->run[i] != m->run ||
                (c->member[j]->paused_until_ms > c->now_ms &&
                 c->now_ms - l->heard_ms[i][j] < TRANSIT_MS))
                l->heard_ms[i][j] = c->now_ms;
        l->run[i] = m->run;
    }
    l->adopted = c->figures->adopted;
    for (unsigned i = 0; i < c->plan.nodes; i++)
        if (is_responsive(c->member[i]) && rng_chance(&l->rng, 1, 4))
            check_slots(l, c->member[i]);
}

/* ---- responses ---- */

static void on_slot_response(struct sim_limits *l, struct member *m, struct call *call,
                             const struct msg_request *request,
                             const struct msg_response *response)
{
    const bool reacquiring = call->reacquiring;

    call->reacquiring = false;
    if (reacquiring && !request->resent && !has_lost_a_disk(m->cluster) &&
        (response->status == STATUS_DENIED ||
         (status_has_number(response->status) && !response->repeat)))
        broken("a call that has its place asks again, and is taken for another one");
    if (response->status == STATUS_DENIED) {
        if (!request->resent)
            check_denied(l, m, call);
        call->state = ENDED;
        m->cluster->figures->refused_places++;
    } else if (status_has_number(response->status)) {
        call->state = HOLDING;
        call->final = response->status == STATUS_FINAL ||
                      (reacquiring && call->final && response->repeat);
        m->cluster->figures->places++;
        m->cluster->figures->final_places += response->status == STATUS_FINAL;
    } else if (!reacquiring) {
        call->ends_ms = 0; /* The call got no slot, so it hangs up at the next tick. */
    }
    if (response->status == STATUS_FINAL)
        check_final(l, m, call->limit);
}

void sim_limits_on_response(struct member *m, const struct msg_request *request,
                            const struct msg_response *response)
{
    struct sim_limits *l = m->cluster->limits;
    struct call *call = &l->call[request->correlation_id];

    if (!id_equal(&response->id, &request->id))
        broken("an answer has another id than its question");
    if (response->status == STATUS_ERROR)
        broken("a good question about a limit is refused");
    if (sim_watchers_on_response(l->watchers, request, response))
        return;
    if (request->verb == VERB_FREE && request->name_len == 0 &&
        status_has_number(response->status)) {
        call->freed_in = m->run;
        call->ended_ms = m->cluster->now_ms;
    }
    if (request->verb == VERB_LIMIT) {
        call->waits = false;
        call->ended_ms = 0;
    }
    if (request->verb == VERB_LIMIT && call->state != ENDED) {
        on_slot_response(l, m, call, request, response);
    } else if (call->state == RELEASING) {
        call->state = ACQUIRING;
        call->final = false;
        request_slot(l, call);
    }
}

/* ---- callers ---- */

/* Creates a call on a random node. Returns NULL if that node is the witness, which takes
 * no calls, or if the maximum number of calls is reached. */
static struct call *new_call(struct sim_limits *l, unsigned limit)
{
    struct cluster *c = l->cluster;
    const unsigned node = (unsigned)rng_below(&l->rng, c->plan.nodes);
    struct call *call = &l->call[l->calls];

    if (node == c->plan.witness || l->calls == CALLS_MAX ||
        (!c->calm && l->calls > CALLS_MAX / 2))
        return NULL;
    l->calls++;
    *call = (struct call){.node = node,
                          .limit = limit,
                          .max = l->max,
                          .renew_ms = c->now_ms + LEASE_RENEW_MS,
                          .ends_ms = c->now_ms + rng_wide(&l->rng, 1, 8 * l->call_ms)};
    rng_bytes(&l->rng, &call->id, sizeof call->id);
    return call;
}

static void hang_up(struct sim_limits *l, struct call *call)
{
    call->state = ENDED;
    send_request(l, call, VERB_FREE, true);
}

static void renew_lease(struct sim_limits *l, struct call *call)
{
    struct member *m = l->cluster->member[call->node];
    struct msg_response response;

    /* A paused process would receive the renewal when it resumes, so retry until then. */
    if (member_runs(m) && !is_responsive(m))
        return;
    call->renew_ms = l->cluster->now_ms + LEASE_RENEW_MS;
    if (is_responsive(m))
        node_get(m->process, &(struct msg_request){.verb = VERB_RENEW, .id = call->id},
                 &response);
}

/* Simulates a caller who loops through a menu: the call requests its slot again, with or
 * without releasing it first. */
static void repeat_request(struct sim_limits *l, struct call *call)
{
    call->reacquiring = rng_chance(&l->rng, 1, 2);
    if (!call->reacquiring)
        call->state = RELEASING;
    send_request(l, call, call->reacquiring ? VERB_LIMIT : VERB_FREE, false);
}

static void step_call(struct sim_limits *l, struct call *call, unsigned killed)
{
    const struct cluster *c = l->cluster;

    if (call->node == killed)
        call->state = ENDED;
    else if (call->ends_ms <= c->now_ms || (c->calm && l->stage <= DRAINING))
        hang_up(l, call);
    else if (call->renew_ms <= c->now_ms)
        renew_lease(l, call);
    else if (call->state == HOLDING && !call->reacquiring && !c->calm &&
             rng_chance(&l->rng, 1, 100))
        repeat_request(l, call);
}

/* Starts one new call, or occasionally several at once for the same limit. Those of a hot
 * key reach one node, and so share a block. Some of them request a lower maximum. */
static void start_calls(struct sim_limits *l)
{
    const unsigned limit = (unsigned)rng_below(&l->rng, LIMITS);
    const bool hot = rng_chance(&l->rng, 1, 30);
    const struct call *first = NULL;

    for (uint64_t i = hot                         ? rng_between(&l->rng, 2, HOT_CALLERS)
                      : rng_chance(&l->rng, 1, 4) ? 5
                                                  : 1;
         i > 0; i--) {
        struct call *call = new_call(l, limit);

        if (call == NULL)
            continue;
        first = first != NULL ? first : call;
        if (hot) {
            call->node = first->node;
            call->max =
                (int64_t)rng_between(&l->rng, (uint64_t)l->max / 2 + 1, (uint64_t)l->max);
        }
        request_slot(l, call);
    }
}

/* The whole machine has restarted: its calls have died, and the master knows it. */
static void reboot(struct sim_limits *l, const struct member *m)
{
    for (struct call *call = l->call; call < l->call + l->calls; call++) {
        if (call->node != m->node)
            continue;
        call->state = ENDED;
        call->rebooted_in = m->run;
    }
    node_end_earlier_calls(m->process);
    sim_watchers_reboot(l->watchers, m->node);
}

void sim_limits_on_start(const struct member *m)
{
    struct cluster *c = m->cluster;

    if (c->limits == NULL || c->calm)
        return;
    if (rng_chance(&c->limits->rng, 1, 3))
        reboot(c->limits, m);
    cluster_event(c, m->busy_until_ms - c->now_ms + rng_wide(&c->limits->rng, 1, 20),
                  EVENT_LIMITS, m->node + 1, NULL);
}

static void start_calls_at(struct sim_limits *l, unsigned node)
{
    for (unsigned limit = 0; limit < LIMITS && node != l->cluster->plan.witness;
         limit++) {
        struct call *call = new_call(l, limit);

        if (call == NULL)
            continue;
        call->node = node;
        request_slot(l, call);
    }
}

/* May keep a random node down or paused for longer than a lease lasts, which is longer
 * than ordinary crashes and pauses. */
static void stall_node(struct sim_limits *l)
{
    struct cluster *c = l->cluster;
    struct member *m = c->member[rng_below(&l->rng, c->plan.nodes)];
    const uint64_t ms = rng_between(&l->rng, LEASE_TTL_MS, 3 * (uint64_t)LEASE_TTL_MS);

    if (m->process == NULL) {
        m->off_until_ms = c->now_ms + ms;
    } else if (is_responsive(m) && cluster_has(c, CLUSTER_pause) &&
               rng_chance(&l->rng, 1, 30)) {
        trace_actor(m->name);
        faults_pause(m, ms);
    }
}

static void tick(struct cluster *c)
{
    struct sim_limits *l = c->limits;
    /* The node, if any, whose worker dies in this tick without releasing its slots. */
    const unsigned killed = !c->calm && rng_chance(&l->rng, 1, 300)
                                ? (unsigned)rng_below(&l->rng, c->plan.nodes)
                                : NODES_MAX;

    for (struct call *call = l->call; call < l->call + l->calls; call++)
        if (call->state != ENDED)
            step_call(l, call, killed);
        else if (call->ended_ms == 0)
            call->ended_ms = c->now_ms;
    watch_nodes(l);
    if (!c->calm && c->scenario == NULL && rng_chance(&l->rng, 1, 40))
        stall_node(l);
    if (!c->calm && rng_chance(&l->rng, 2, 3))
        start_calls(l);
    if (l->stage != DONE)
        cluster_event(c, rng_between(&l->rng, 1, 2 * (uint64_t)TICK_MS), EVENT_LIMITS, 0,
                      NULL);
}

void sim_limits_event(struct cluster *c, uint64_t number)
{
    if (number == 0)
        tick(c);
    else if (number == SIM_WATCHERS_EVENT)
        sim_watchers_tick(c->limits->watchers);
    else if (!c->calm)
        start_calls_at(c->limits, (unsigned)number - 1);
}

/* ---- final checks ---- */

static void check_usage(const struct sim_limits *l, enum verb verb, unsigned limit,
                        int64_t lower, int64_t upper)
{
    for (unsigned i = 0; i < l->cluster->plan.nodes; i++) {
        const int64_t usage = usage_at(l, l->cluster->member[i], verb, limit);

        if (usage < lower || usage > upper)
            broken("node %u says that %" PRId64
                   " of limit %u are taken, and it must be %" PRId64 " to %" PRId64,
                   i, usage, limit, lower, upper);
    }
}

static void check_drained(const struct sim_limits *l)
{
    for (unsigned limit = 0; limit < LIMITS; limit++)
        check_usage(l, VERB_LIMIT, limit, 0, 0);
}

/* Sends more simultaneous callers than limit 0 has slots. Also sends a caller to limit 1
 * who hangs up before the response. */
static void start_overload(struct sim_limits *l)
{
    struct call *call;

    do
        call = new_call(l, 1);
    while (call == NULL);
    request_slot(l, call);
    hang_up(l, call);
    for (l->first_overload = l->calls;
         l->calls < l->first_overload + (size_t)l->max + EXCESS_CALLERS;) {
        call = new_call(l, 0);
        if (call == NULL)
            continue;
        call->ends_ms = UINT64_MAX;
        request_slot(l, call);
    }
}

static void check_overload(struct sim_limits *l)
{
    int64_t granted = 0, final = 0, refused = 0;

    for (struct call *call = l->call + l->first_overload; call < l->call + l->calls;
         call++) {
        granted += call->state == HOLDING;
        final += call->state == HOLDING && call->final;
        refused += call->state == ENDED && call->ends_ms > 0;
    }
    if (granted + refused == l->max + EXCESS_CALLERS &&
        (granted < l->max || (final == granted && granted != l->max)))
        broken("%" PRId64 " callers get a place, and %" PRId64 " are free", granted,
               l->max);
    check_usage(l, VERB_LIMIT, 0, granted, granted);
    check_usage(l, VERB_LIMIT, 1, 0, 0);
    for (struct call *call = l->call + l->first_overload; call < l->call + l->calls;
         call++)
        if (call->state != ENDED)
            hang_up(l, call);
}

bool sim_limits_finish(struct cluster *c)
{
    struct sim_limits *l = c->limits;

    /* Skip the checks if a node is stuck, because it never learns of the slots that the
     * others release. */
    if (l == NULL || l->stage == DONE || sim_final_numbers_may_stall(c))
        return true;
    if (l->stage == DRAINING && c->now_ms - l->stage_ms < FREED_MS)
        return false;
    if (l->stage == DRAINING) {
        check_drained(l);
        sim_watchers_check_drained(l->watchers);
        start_overload(l);
    } else if (l->stage == OVERLOADED) {
        check_overload(l);
    } else if (l->stage == HANGING_UP) {
        check_usage(l, VERB_LIMIT, 0, 0, 0);
    }
    l->stage++;
    l->stage_ms = c->now_ms;
    return false;
}

/* ---- setup and teardown ---- */

struct sim_limits *sim_limits_new(struct cluster *c)
{
    static const int64_t maxima[] = {1, 1, 3, 30};
    struct sim_limits *l;

    if (c->options->kind != &kind_limits)
        return NULL;
    l = must_alloc(calloc(1, sizeof *l));
    l->cluster = c;
    rng_seed(&l->rng, c->options->seed, 25);
    l->max = maxima[rng_below(&l->rng, sizeof maxima / sizeof *maxima)];
    l->call_ms = rng_wide(&l->rng, 500, 20000) * (l->max > 3 ? 4 : 1);
    l->watchers = sim_watchers_new(c);
    archive_on_entry(c->archive, on_entry, l);
    return l;
}

void sim_limits_free(struct sim_limits *l)
{
    if (l != NULL)
        sim_watchers_free(l->watchers);
    free(l);
}
