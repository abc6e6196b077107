#include "tests/simulation/models/limits.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/simulation/broken.h"
#include "tests/simulation/cluster/standalone.h"
#include "tests/simulation/must_alloc.h"
#include "tests/simulation/trace.h"

enum {
    LIMITS = 2, /* "trunk", and "trunk" of a customer */
    CALLS_MAX = 4096,
    TURN_MS = 200,
    QUOTA_MS = 20 * 1000,
    /* A node notices silence after 5 s, and its messages may be on their way for some more. */
    SILENT_MS = LEASE_TTL_MS + 20 * 1000,
    FREED_MS = 60 * 1000, /* after the last fault */
    MORE = 3,             /* callers beyond the places, in the last check */
};

enum quota { SMALL, ENDLESS, TIMED, QUOTAS };

/* A call, or a count of a quota. Its questions have its index as their number. */
struct call {
    struct id id;
    unsigned node, limit; /* limit: or enum quota */
    int32_t amount;       /* 0: it wants a place */
    enum { ASKS, HAS, FREES, OVER } state;
    bool final, again;    /* again: it has a place, and asks for that once more */
    struct archived *put; /* the block with its last entry */
    uint64_t ends_ms, keep_ms;
};

/* What a quota without an end must have, at least and at most. */
struct bounds {
    int64_t least, most, final;
};

enum stage { GOES_ON, EMPTIES, CROWDS, LEAVES, THROUGH };

struct sim_limits {
    struct cluster *cluster;
    struct rng rng;
    int64_t max, quota_max;
    uint64_t call_ms; /* how long a call lasts, about */
    struct call call[CALLS_MAX];
    size_t calls, crowd; /* crowd: the first call of the last check */
    struct bounds bounds[QUOTAS];
    uint64_t runs_ms[NODES_MAX], down_ms[NODES_MAX],
        run[NODES_MAX]; /* since when it runs without a pause, or does not run */
    enum stage stage;
    uint64_t stage_ms;
};

/* ---- questions ---- */

static struct msg_request question(const struct sim_limits *l, enum verb verb,
                                   unsigned limit)
{
    static const char *const keys[QUOTAS] = {"small", "endless", "timed"};
    const bool counts = verb == VERB_COUNT || verb == VERB_GET;
    const char *of = counts ? keys[limit] : limit == 1 ? "customer" : "";
    struct msg_request request = {
        .verb = (uint8_t)verb, .of = {of, (uint8_t)strlen(of)}, .name_len = 5};

    memcpy(request.name, counts ? "faxes" : "trunk", request.name_len);
    if (verb == VERB_LIMIT)
        request.max = l->max;
    if (verb == VERB_COUNT) {
        request.max = limit == ENDLESS ? -1 : l->quota_max;
        request.for_ms = limit == TIMED ? QUOTA_MS : 0;
    }
    return request;
}

static void ask(struct sim_limits *l, const struct call *call, enum verb verb, bool all)
{
    struct member *m = l->cluster->member[call->node];
    struct msg_request request = question(l, verb, call->limit);

    request.id = call->id;
    request.correlation_id = (uint64_t)(call - l->call);
    request.amount = call->amount;
    if (all)
        request.name_len = request.of.len = 0;
    trace_actor(m->name);
    load_ask(m, &request);
}

static void ask_for_place(struct sim_limits *l, const struct call *call)
{
    ask(l, call, VERB_LIMIT, false);
}

static bool answers(const struct member *m)
{
    return member_runs(m) && m->paused_until_ms <= m->cluster->now_ms;
}

/* The places in use, or what a quota has. */
static int64_t taken_at(const struct sim_limits *l, struct member *m, enum verb verb,
                        unsigned limit)
{
    struct msg_request request = question(l, verb, limit);
    struct msg_response response;

    core_set_wall(node_core(m->process), member_time(m).wall_ms);
    limits_component.read(node_core(m->process), &request, &response);
    return response.total;
}

/* ---- what holds ---- */

static void on_entry(void *arg, struct archived *block, const struct op *op,
                     const struct held *seen, uint64_t stamp_ms)
{
    struct sim_limits *l = arg;

    (void)seen;
    (void)stamp_ms;
    for (size_t i = l->calls; i > 0 && op->kind == OP_PUT; i--) {
        if (!id_equal(&l->call[i - 1].id, &op->id))
            continue;
        l->call[i - 1].put = block;
        return;
    }
}

static bool has_lost_a_disk(const struct cluster *c)
{
    for (unsigned i = 0; i < c->plan.nodes; i++)
        if (c->member[i]->amnesia)
            return true;
    return false;
}

/* False if each disk that had the call's place is lost. */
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
        final += call->amount == 0 && call->limit == limit && call->state == HAS &&
                 call->final && is_known(m, call);
    if (final > l->max)
        broken("%" PRId64 " calls were told FINAL, and there are %" PRId64 " places",
               final, l->max);
}

static void check_silent(const struct sim_limits *l, const struct member *m,
                         unsigned dead)
{
    struct listed_key at = {.key = "", .key_len = 0};
    char name[16];
    const int len = snprintf(name, sizeof name, "node-%u", dead);

    while (limits_component.next(node_core(m->process), at.key, at.key_len, &at))
        if (!at.hidden && at.amount == 0 && at.node.len == len &&
            memcmp(at.node.bytes, name, (size_t)len) == 0)
            broken("node %u is dead since %" PRIu64 " s, and has a place", dead,
                   (l->cluster->now_ms - l->down_ms[dead]) / 1000);
}

static void watch_nodes(struct sim_limits *l)
{
    const struct cluster *c = l->cluster;

    for (unsigned i = 0; i < c->plan.nodes; i++) {
        const struct member *m = c->member[i];

        if (!answers(m) || l->run[i] != m->run)
            l->runs_ms[i] = c->now_ms;
        if (m->process != NULL || l->run[i] != m->run)
            l->down_ms[i] = c->now_ms;
        l->run[i] = m->run;
    }
    for (unsigned i = 0; i < c->plan.nodes; i++)
        for (unsigned dead = 0; dead < c->plan.nodes; dead++)
            if (c->now_ms - l->runs_ms[i] > SILENT_MS &&
                c->now_ms - l->down_ms[dead] > SILENT_MS)
                check_silent(l, c->member[i], dead);
}

/* ---- answers ---- */

static void counted(struct sim_limits *l, struct member *m, struct call *call,
                    const struct msg_request *request,
                    const struct msg_response *response)
{
    struct bounds *b = &l->bounds[call->limit];

    call->state = OVER;
    if (response->status == STATUS_UNAVAILABLE && !request->resent)
        b->most -= call->amount;
    if (!status_has_number(response->status))
        return;
    b->least += call->amount;
    b->final += response->status == STATUS_FINAL ? call->amount : 0;
    if (call->limit == SMALL && b->final > l->quota_max && !has_lost_a_disk(m->cluster))
        broken("%" PRId64 " were counted with FINAL, and the quota is %" PRId64, b->final,
               l->quota_max);
}

static void placed(struct sim_limits *l, struct member *m, struct call *call,
                   const struct msg_request *request, const struct msg_response *response)
{
    const bool again = call->again;

    call->again = false;
    if (again && !request->resent && !has_lost_a_disk(m->cluster) &&
        (response->status == STATUS_DENIED ||
         (status_has_number(response->status) && !response->repeat)))
        broken("a call that has its place asks again, and is taken for another one");
    if (response->status == STATUS_DENIED) {
        call->state = OVER;
        m->cluster->figures->refused_places++;
    } else if (status_has_number(response->status)) {
        call->state = HAS;
        call->final = response->status == STATUS_FINAL ||
                      (again && call->final && response->repeat);
        m->cluster->figures->places++;
        m->cluster->figures->final_places += response->status == STATUS_FINAL;
    } else if (!again) { /* It goes on without a place, and its connection ends. */
        call->ends_ms = 0;
    }
    if (response->status == STATUS_FINAL)
        check_final(l, m, call->limit);
}

void sim_limits_answered(struct member *m, const struct msg_request *request,
                         const struct msg_response *response)
{
    struct sim_limits *l = m->cluster->limits;
    struct call *call = &l->call[request->correlation_id];

    if (!id_equal(&response->id, &request->id))
        broken("an answer has another id than its question");
    if (response->status == STATUS_ERROR)
        broken("a good question about a limit is refused");
    if (request->verb == VERB_COUNT) {
        /* It may be counted once more each time, after its id is forgotten. */
        l->bounds[call->limit].most += request->resent ? 8 * call->amount : 0;
        counted(l, m, call, request, response);
    } else if (request->verb == VERB_LIMIT && call->state != OVER) {
        placed(l, m, call, request, response);
    } else if (call->state == FREES) {
        call->state = ASKS;
        call->final = false;
        ask_for_place(l, call);
    }
}

/* ---- callers ---- */

/* NULL: that node takes no calls, or there were enough. */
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
                          .keep_ms = c->now_ms + LEASE_RENEW_MS,
                          .ends_ms = c->now_ms + rng_wide(&l->rng, 1, 8 * l->call_ms)};
    rng_bytes(&l->rng, &call->id, sizeof call->id);
    return call;
}

static void count(struct sim_limits *l, enum quota quota)
{
    struct call *call = new_call(l, quota);

    if (call == NULL)
        return;
    call->amount = (int32_t)rng_between(&l->rng, 1, 3);
    l->bounds[quota].most += call->amount;
    ask(l, call, VERB_COUNT, false);
}

static void hang_up(struct sim_limits *l, struct call *call)
{
    call->state = OVER;
    ask(l, call, VERB_FREE, true);
}

static void keep(struct sim_limits *l, struct call *call)
{
    struct member *m = l->cluster->member[call->node];
    struct msg_response response;

    /* A process that stands still finds the question when it goes on. */
    if (member_runs(m) && !answers(m))
        return;
    call->keep_ms = l->cluster->now_ms + LEASE_RENEW_MS;
    if (answers(m))
        node_get(m->process, &(struct msg_request){.verb = VERB_RENEW, .id = call->id},
                 &response);
}

/* Its caller goes round a menu. */
static void go_round(struct sim_limits *l, struct call *call)
{
    call->again = rng_chance(&l->rng, 1, 2);
    if (!call->again)
        call->state = FREES;
    ask(l, call, call->again ? VERB_LIMIT : VERB_FREE, false);
}

static void go_on(struct sim_limits *l, struct call *call, unsigned killed)
{
    const struct cluster *c = l->cluster;

    if (call->node == killed)
        call->state = OVER;
    else if (call->ends_ms <= c->now_ms || (c->calm && l->stage <= EMPTIES))
        hang_up(l, call);
    else if (call->keep_ms <= c->now_ms)
        keep(l, call);
    else if (call->state == HAS && !call->again && !c->calm &&
             rng_chance(&l->rng, 1, 100))
        go_round(l, call);
}

/* Now and then many want the same at the same moment. */
static void arrive(struct sim_limits *l)
{
    const unsigned limit = (unsigned)rng_below(&l->rng, LIMITS);
    const enum quota quota = (enum quota)rng_below(&l->rng, QUOTAS);
    const bool counts = rng_chance(&l->rng, 1, 4);

    for (uint64_t i = rng_chance(&l->rng, 1, 4) ? 5 : 1; i > 0; i--) {
        struct call *call = counts ? NULL : new_call(l, limit);

        if (counts)
            count(l, quota);
        else if (call != NULL)
            ask_for_place(l, call);
    }
}

void sim_limits_started(const struct member *m)
{
    struct cluster *c = m->cluster;

    if (c->limits != NULL && !c->calm)
        cluster_event(c, m->busy_until_ms - c->now_ms + rng_wide(&c->limits->rng, 1, 20),
                      EVENT_LIMITS, m->node + 1, NULL);
}

static void arrive_at(struct sim_limits *l, unsigned node)
{
    for (unsigned limit = 0; limit < LIMITS && node != l->cluster->plan.witness;
         limit++) {
        struct call *call = new_call(l, limit);

        if (call == NULL)
            continue;
        call->node = node;
        ask_for_place(l, call);
    }
}

/* Longer than other faults of these kinds, and than a place is kept. */
static void stall(struct sim_limits *l)
{
    struct cluster *c = l->cluster;
    struct member *m = c->member[rng_below(&l->rng, c->plan.nodes)];
    const uint64_t ms = rng_between(&l->rng, LEASE_TTL_MS, 3 * (uint64_t)LEASE_TTL_MS);

    if (m->process == NULL) {
        m->off_until_ms = c->now_ms + ms;
    } else if (answers(m) && cluster_has(c, CLUSTER_pause) &&
               rng_chance(&l->rng, 1, 30)) {
        m->paused_until_ms = c->now_ms + ms;
        m->held_up_ms += ms;
    }
}

static void turn(struct cluster *c)
{
    struct sim_limits *l = c->limits;
    /* A worker of this node dies, and tells nobody. */
    const unsigned killed = !c->calm && rng_chance(&l->rng, 1, 300)
                                ? (unsigned)rng_below(&l->rng, c->plan.nodes)
                                : NODES_MAX;

    for (struct call *call = l->call; call < l->call + l->calls; call++)
        if (call->amount == 0 && call->state != OVER)
            go_on(l, call, killed);
    watch_nodes(l);
    if (!c->calm && rng_chance(&l->rng, 1, 40))
        stall(l);
    if (!c->calm && rng_chance(&l->rng, 2, 3))
        arrive(l);
    if (l->stage != THROUGH)
        cluster_event(c, rng_between(&l->rng, 1, 2 * (uint64_t)TURN_MS), EVENT_LIMITS, 0,
                      NULL);
}

void sim_limits_turn(struct cluster *c, uint64_t number)
{
    if (number == 0)
        turn(c);
    else if (!c->calm)
        arrive_at(c->limits, (unsigned)number - 1);
}

/* ---- when faults have ceased ---- */

static void check_taken(const struct sim_limits *l, enum verb verb, unsigned limit,
                        int64_t least, int64_t most)
{
    for (unsigned i = 0; i < l->cluster->plan.nodes; i++) {
        const int64_t taken = taken_at(l, l->cluster->member[i], verb, limit);

        if (taken < least || taken > most)
            broken("node %u says that %" PRId64
                   " of %s %u are taken, and it must be %" PRId64 " to %" PRId64,
                   i, taken, verb == VERB_GET ? "quota" : "limit", limit, least, most);
    }
}

static void check_emptied(const struct sim_limits *l)
{
    const struct cluster *c = l->cluster;

    for (unsigned limit = 0; limit < LIMITS; limit++)
        check_taken(l, VERB_LIMIT, limit, 0, 0);
    for (unsigned quota = SMALL; quota <= ENDLESS && !has_lost_a_disk(c); quota++)
        check_taken(l, VERB_GET, quota, l->bounds[quota].least, l->bounds[quota].most);
    if (!c->plan.has[CLUSTER_clock])
        check_taken(l, VERB_GET, TIMED, 0, 0);
}

static void count_timed(struct sim_limits *l)
{
    for (const size_t before = l->calls; l->calls == before;)
        count(l, TIMED);
}

/* More callers than places at the same moment, and one who hangs up before his answer. */
static void crowd(struct sim_limits *l)
{
    struct call *call;

    count_timed(l);
    do
        call = new_call(l, 1);
    while (call == NULL);
    ask_for_place(l, call);
    hang_up(l, call);
    for (l->crowd = l->calls; l->calls < l->crowd + (size_t)l->max + MORE;) {
        call = new_call(l, 0);
        if (call == NULL)
            continue;
        call->ends_ms = UINT64_MAX;
        ask_for_place(l, call);
    }
}

static void check_crowd(struct sim_limits *l)
{
    int64_t placed = 0, final = 0, refused = 0;

    for (struct call *call = l->call + l->crowd; call < l->call + l->calls; call++) {
        placed += call->state == HAS;
        final += call->state == HAS && call->final;
        refused += call->state == OVER && call->ends_ms > 0;
    }
    if (placed + refused == l->max + MORE &&
        (placed < l->max || (final == placed && placed != l->max)))
        broken("%" PRId64 " callers get a place, and %" PRId64 " are free", placed,
               l->max);
    check_taken(l, VERB_LIMIT, 0, placed, placed);
    check_taken(l, VERB_LIMIT, 1, 0, 0);
    for (struct call *call = l->call + l->crowd; call < l->call + l->calls; call++)
        if (call->state != OVER)
            hang_up(l, call);
    count_timed(l);
}

/* The two counts of the last check came a moment after each other. */
static void check_same_end(const struct sim_limits *l)
{
    const struct member *m = l->cluster->member[0];
    struct listed_key at = {.key = "", .key_len = 0};
    uint64_t ends_ms = 0;

    while (!l->cluster->plan.has[CLUSTER_clock] &&
           limits_component.next(node_core(m->process), at.key, at.key_len, &at)) {
        if (at.hidden || at.ends_ms == 0)
            continue;
        if (ends_ms != 0 && ends_ms != at.ends_ms)
            broken(
                "a quota does not begin again when the time since its first count has passed");
        ends_ms = at.ends_ms;
    }
}

bool sim_limits_finish(struct cluster *c)
{
    struct sim_limits *l = c->limits;

    /* A node that is stuck hears nothing of what the others free. */
    if (l == NULL || l->stage == THROUGH || numbers_may_lack(c))
        return true;
    if (l->stage == EMPTIES && c->now_ms - l->stage_ms < FREED_MS)
        return false;
    if (l->stage == EMPTIES) {
        check_emptied(l);
        crowd(l);
    } else if (l->stage == CROWDS) {
        check_crowd(l);
    } else if (l->stage == LEAVES) {
        check_taken(l, VERB_LIMIT, 0, 0, 0);
        check_same_end(l);
    }
    l->stage++;
    l->stage_ms = c->now_ms;
    return false;
}

/* ---- begin and end ---- */

struct sim_limits *sim_limits_new(struct cluster *c)
{
    static const int64_t maxima[] = {1, 1, 3, 30};
    struct sim_limits *l;

    if (c->options->kind != &kind_limits)
        return NULL;
    l = must(calloc(1, sizeof *l));
    l->cluster = c;
    rng_seed(&l->rng, c->options->seed, 25);
    l->max = maxima[rng_below(&l->rng, sizeof maxima / sizeof *maxima)];
    l->quota_max = (int64_t)rng_wide(&l->rng, 6, 200);
    l->call_ms = rng_wide(&l->rng, 500, 20000) * (l->max > 3 ? 4 : 1);
    archive_on_entry(c->archive, on_entry, l);
    return l;
}

void sim_limits_free(struct sim_limits *l)
{
    free(l);
}
