#include "tests/simulation/models/leases.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "replica/engine/core/internal.h"
#include "replica/engine/core/limits/call_leases.h"
#include "replica/engine/core/limits/limit_index.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/cluster/standalone_to_cluster_scenario.h"
#include "tests/simulation/models/quotas.h"
#include "tests/simulation/must_alloc.h"

enum {
    CALLS_MAX = 128,
    TICK_MS = 250,
    UNIT_S = 60,
    UNIT_MS = UNIT_S * 1000,
    CAP = 30,
    FIRST_CALL_MS = 15 * 1000, /* without faults, all nodes are connected by then */
    SPREAD_MS = 750,           /* and a change reaches all of them within this time */
    DELAY_MS = 5000,           /* of a delayed request */
};

/* The first two have the same name and key. Other callers count the counter too, so it has no cap. */
enum account { ENDLESS, DAILY, COUNTER, ACCOUNTS };

struct guarded_call {
    struct id id;
    enum account account;
    unsigned node;
    uint64_t answered_ms, hangup_ms;
    struct cutoff cutoff;
    uint64_t asked_ms;    /* the guard's last successful request; 0 if none */
    uint64_t reported_ms; /* the time of the answer, as that request implied */
    uint64_t changed_ms;  /* when the nodes were last told something new */
    int32_t billed;       /* 0 until its count is sent */
    bool ended;
};

struct sim_leases {
    struct cluster *cluster;
    struct rng rng;
    int64_t billed[ACCOUNTS], cut_off[ACCOUNTS];
    uint64_t puts, puts_allowed;
    uint64_t equal_ms; /* when the nodes first had the same state after the faults */
    size_t count;
    struct guarded_call calls[CALLS_MAX];
};

/* What a node says about an account. */
struct view {
    int64_t total;
    struct cutoff_others others;
};

static bool is_faultless(const struct cluster *c)
{
    return c->options->kind == &kind_leases && c->options->seed % 4 == 1;
}

static struct msg_request request_for(enum verb verb, enum account account)
{
    struct msg_request request = {
        .verb = (uint8_t)verb, .name = "minutes", .name_len = 7};

    if (account == COUNTER)
        return (struct msg_request){.verb = (uint8_t)verb, .name = "c00", .name_len = 3};
    request.of = (struct msg_text){"201", 3};
    request.for_ms = account == DAILY ? UINT64_C(24) * 3600 * 1000 : 0;
    return request;
}

/* ---- what a node must see ---- */

static bool may_have_lease(const struct cluster *c, const struct guarded_call *call)
{
    return call->asked_ms != 0 && c->now_ms - call->asked_ms < CALL_LEASE_TTL_MS &&
           (call->billed == 0 || c->now_ms - call->changed_ms < SPREAD_MS ||
            !is_faultless(c));
}

static bool must_have_lease(const struct cluster *c, const struct guarded_call *call)
{
    return call->billed == 0 && c->now_ms - call->changed_ms >= SPREAD_MS &&
           c->now_ms - call->asked_ms <= CUTOFF_INTERVAL_MS;
}

static bool is_ahead(uint64_t now_ms, const struct guarded_call *call,
                     const struct lease_query *own)
{
    const uint64_t into_unit_ms = (now_ms - call->reported_ms) % UNIT_MS;

    return into_unit_ms != own->call.elapsed_ms % UNIT_MS
               ? into_unit_ms > own->call.elapsed_ms % UNIT_MS
               : memcmp(&call->id, &own->id, sizeof own->id) < 0;
}

struct bounds {
    struct cutoff_others least, most;
    int64_t used_most; /* the total and the leases' units together */
};

static struct bounds bounds_of(const struct sim_leases *s, enum account account,
                               const struct lease_query *own)
{
    const struct cluster *c = s->cluster;
    struct bounds b = {.used_most = s->billed[account]};

    for (const struct guarded_call *call = s->calls; call < s->calls + s->count; call++) {
        const int64_t units = (int64_t)(c->now_ms - call->answered_ms) / UNIT_MS + 1;

        if (call->account != account || id_equal(&call->id, &own->id) ||
            !may_have_lease(c, call))
            continue;
        b.most.calls++;
        b.most.ahead += !must_have_lease(c, call) || is_ahead(c->now_ms, call, own);
        b.most.units += units;
        b.used_most += units - call->billed;
        if (must_have_lease(c, call)) {
            b.least.calls++;
            b.least.ahead += is_ahead(c->now_ms, call, own);
            b.least.units += (int64_t)(c->now_ms - call->reported_ms) / UNIT_MS + 1;
        }
    }
    return b;
}

static void check_range(const char *what, int64_t seen, int64_t least, int64_t most)
{
    if (seen < least || seen > most)
        broken("%s: %" PRId64 ", expected %" PRId64 " to %" PRId64, what, seen, least,
               most);
}

static void check_view(const struct sim_leases *s, enum account account,
                       const struct lease_query *own, const struct view *view)
{
    const struct bounds b = bounds_of(s, account, own);
    const bool exact = is_faultless(s->cluster);

    if (!s->cluster->plan.has[CLUSTER_clock])
        check_range("running calls", view->others.calls, exact ? b.least.calls : 0,
                    b.most.calls);
    if (!exact)
        return;
    check_range("started units", view->others.units, b.least.units, b.most.units);
    if (!id_is_zero(&own->id))
        check_range("calls ahead", view->others.ahead, b.least.ahead, b.most.ahead);
    if (account != COUNTER)
        check_range("used units", view->total + view->others.units, 0, b.used_most);
}

/* Returns false if the node gives no total. */
static bool query(const struct sim_leases *s, const struct guarded_call *call,
                  struct lease_query own, struct view *view)
{
    struct member *m = s->cluster->member[call->node];
    struct msg_request request = request_for(VERB_GET, call->account);
    struct msg_response response;
    char text[LEASE_QUERY_SIZE + 1] = {[LEASE_QUERY_SIZE] = 't'};

    if (!member_runs(m) || m->paused_until_ms > s->cluster->now_ms ||
        standalone_is_unjoined(m))
        return false;
    request.text = lease_msg_put_query(own, text);
    if (call->account != COUNTER)
        request.text.len++; /* the tag */
    core_set_wall(node_core(m->process), member_time(m).wall_ms);
    node_get(m->process, &request, &response);
    member_turn_soon(m);
    if (!status_has_number(response.status))
        return false;
    *view = (struct view){response.total, lease_msg_read_result(&response)};
    check_view(s, call->account, &own, view);
    return true;
}

/* ---- calls ---- */

static void ask(struct sim_leases *s, struct guarded_call *call, uint32_t elapsed_ms)
{
    const uint64_t now_ms = s->cluster->now_ms;
    const struct lease_query own = {.id = call->id, .call = {elapsed_ms, UNIT_S}};
    struct view view;

    call->cutoff.next_ms = cutoff_unlimited(elapsed_ms).next_ms;
    if (!query(s, call, own, &view))
        return;
    if (call->reported_ms != now_ms - elapsed_ms) {
        call->reported_ms = now_ms - elapsed_ms;
        call->changed_ms = now_ms;
        s->puts_allowed++;
    }
    call->asked_ms = now_ms;
    call->cutoff = cutoff_unlimited(elapsed_ms);
    if (call->account != COUNTER)
        cutoff_apply_cap(&call->cutoff, own.call, CAP, view.total, &view.others);
}

static void hang_up(struct sim_leases *s, struct guarded_call *call, uint32_t elapsed_ms)
{
    struct msg_request count = request_for(VERB_COUNT, call->account);

    call->ended = true;
    s->puts_allowed += (elapsed_ms + CUTOFF_LEAD_MS) / UNIT_MS;
    if (rng_chance(&s->rng, 1, 12) ||
        standalone_is_unjoined(s->cluster->member[call->node])) {
        s->puts_allowed++; /* The last renewal is logged as the call's estimate. */
        return;
    }
    count.id = call->id;
    count.amount = call->billed = (int32_t)(elapsed_ms / UNIT_MS + 1);
    call->changed_ms = s->cluster->now_ms;
    s->billed[call->account] += call->billed;
    sim_quotas_send(s->cluster, call->node, &count);
}

static void run_guard(struct sim_leases *s, struct guarded_call *call)
{
    const struct cluster *c = s->cluster;
    const uint32_t elapsed_ms = (uint32_t)(c->now_ms - call->answered_ms);
    const bool is_due = elapsed_ms >= cutoff_deadline_ms(&call->cutoff);

    if (is_due || c->now_ms >= call->hangup_ms || c->calm) {
        /* An admitted call gets its first unit, even if it hangs up before the cut-off. */
        s->cut_off[call->account] +=
            is_due || cutoff_deadline_ms(&call->cutoff) < UNIT_MS;
        hang_up(s, call, elapsed_ms);
    } else if (elapsed_ms >= call->cutoff.next_ms) {
        if (rng_chance(&s->rng, 1, 8)) {
            call->node = sim_quotas_draw_node(c, &s->rng);
            s->puts_allowed++;
        }
        ask(s, call, call->cutoff.next_ms == DELAY_MS ? 0 : elapsed_ms);
    }
}

/* Asks for admission, which checks a node's view, and sometimes starts calls. */
static void admit(struct sim_leases *s)
{
    const struct cluster *c = s->cluster;
    struct guarded_call call = {.answered_ms = c->now_ms, .cutoff = cutoff_unlimited(0)};
    struct view view;

    call.account = (enum account)rng_below(&s->rng, ACCOUNTS);
    call.node = sim_quotas_draw_node(c, &s->rng);
    if (!query(s, &call, LEASE_QUERY_ADMISSION, &view) || !rng_chance(&s->rng, 1, 20) ||
        (call.account != COUNTER && view.total + view.others.units >= CAP))
        return;
    for (uint64_t i = rng_between(&s->rng, 1, 2); i > 0 && s->count < CALLS_MAX; i--) {
        rng_bytes(&s->rng, &call.id, sizeof call.id);
        call.node = sim_quotas_draw_node(c, &s->rng);
        call.hangup_ms = c->now_ms + rng_between(&s->rng, 1000, UINT64_C(3) * UNIT_MS);
        call.cutoff.next_ms = rng_chance(&s->rng, 1, 8) ? DELAY_MS : 0;
        s->calls[s->count++] = call;
    }
}

void sim_leases_tick(struct cluster *c)
{
    struct sim_leases *s = c->leases;

    if (!c->calm) {
        admit(s);
        cluster_event(c, TICK_MS, EVENT_LEASES, 0, NULL);
    }
    for (struct guarded_call *call = s->calls; call < s->calls + s->count; call++)
        if (!call->ended)
            run_guard(s, call);
}

/* ---- the history ---- */

static void on_entry(void *arg, struct archived *block, const struct op *op,
                     const struct held *seen, uint64_t stamp_ms)
{
    struct sim_leases *s = arg;

    (void)block, (void)seen, (void)stamp_ms;
    s->puts += op->kind == OP_PUT && call_lease_is_key(op->key, op->key_len);
}

static size_t leases_at(const struct member *m)
{
    return limit_index_of(core_component_state(node_core(m->process), COMPONENT_LIMITS))
        ->calls.count;
}

/* A node whose wall clock stands still keeps its uncounted leases, and they use no more units. */
static bool has_stopped_clock(const struct cluster *c)
{
    for (unsigned i = 0; i < c->plan.nodes; i++)
        if (c->member[i]->clock.wall_rate == 0)
            return true;
    return false;
}

bool sim_leases_finish(struct cluster *c)
{
    struct sim_leases *s = c->leases;
    /* After a step back, a clock first has to reach the time of the last renewal again. */
    const uint64_t drain_ms =
        (c->plan.has[CLUSTER_clock] ? 2U : 1U) * (CALL_LEASE_TTL_MS + UINT64_C(10000));

    if (s == NULL)
        return true;
    if (s->equal_ms == 0)
        s->equal_ms = c->now_ms;
    if (c->now_ms - s->equal_ms < drain_ms)
        return false;
    if (has_stopped_clock(c))
        return true;
    for (unsigned i = 0; i < c->plan.nodes && !sim_final_numbers_may_stall(c); i++)
        check_range("remaining leases", (int64_t)leases_at(c->member[i]), 0, 0);
    if (!is_faultless(c))
        return true;
    check_range("logged renewals", (int64_t)s->puts, 1, (int64_t)s->puts_allowed);
    for (enum account a = ENDLESS; a < COUNTER; a++)
        check_range("billed units", s->billed[a], 0, CAP + s->cut_off[a]);
    return true;
}

void sim_leases_plan(struct cluster *c)
{
    struct cluster_plan *p = &c->plan;

    if (!is_faultless(c))
        return;
    memset(p->has, 0, sizeof p->has);
    memset(p->late, 0, sizeof p->late);
    p->unlisted = p->etcd = false;
    p->crash_ms = UINT64_C(1) << 50; /* Crashes do not depend on has[]. */
    p->delay_ms = 20;
}

struct sim_leases *sim_leases_new(struct cluster *c)
{
    struct sim_leases *s;

    if (c->options->kind != &kind_leases)
        return NULL;
    s = must_alloc(calloc(1, sizeof *s));
    s->cluster = c;
    rng_seed(&s->rng, c->options->seed, 71);
    archive_on_entry(c->archive, on_entry, s);
    cluster_event(c, FIRST_CALL_MS, EVENT_LEASES, 0, NULL);
    return s;
}
