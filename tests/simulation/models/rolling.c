#include "tests/simulation/models/rolling.h"

#include <inttypes.h>
#include <stdlib.h>

#include "tests/simulation/broken.h"
#include "tests/simulation/models/quotas.h"
#include "tests/simulation/must_alloc.h"

enum {
    COUNTS_MAX = 4096,
    TICK_MS = 150,
    /* A request that is resent late may be counted this many times. */
    RESENDS_MAX = 8,
};

enum window {
    SHARED, /* counted by all nodes */
    BRIEF,  /* the same, but so short that counts expire while they await their peers */
    /* Two windows of a key that one node counts. Their lengths are close enough for one to
     * look like a countdown to the end of the other. */
    ALONE,
    ALONE_LONGER,
    WINDOWS
};

/* A count's requests carry its array index as their correlation_id. */
struct count {
    enum window window;
    int32_t amount;
    uint64_t sent_ms,
        answered_ms; /* answered_ms is UINT64_MAX until there is a response */
    unsigned
        possible; /* how many times it may have been counted, if the key is ALONE's */
    bool final;
};

struct sim_rolling {
    struct cluster *cluster;
    struct rng rng;
    int64_t max;
    uint64_t length_ms[WINDOWS];
    unsigned lone_node;
    size_t count;
    struct count counts[COUNTS_MAX];
};

static void start(struct sim_rolling *r, enum window window)
{
    static const char keys[WINDOWS] = {'a', 'b', 'c', 'c'};
    const unsigned node =
        window >= ALONE ? r->lone_node : sim_quotas_draw_node(r->cluster, &r->rng);
    struct msg_request request = {.verb = VERB_COUNT,
                                  .correlation_id = r->count,
                                  .name = "attempts",
                                  .name_len = 8,
                                  .of = {&keys[window], 1},
                                  .amount = (int32_t)rng_wide(&r->rng, 1, 3),
                                  .max = r->max,
                                  .max_kind = MAX_HARD,
                                  .for_ms = r->length_ms[window],
                                  .rolling = true};

    r->counts[r->count++] = (struct count){.window = window,
                                           .amount = request.amount,
                                           .sent_ms = r->cluster->now_ms,
                                           .answered_ms = UINT64_MAX,
                                           .possible = RESENDS_MAX};
    rng_bytes(&r->rng, &request.id, sizeof request.id);
    sim_quotas_send(r->cluster, node, &request);
}

void sim_rolling_tick(struct cluster *c)
{
    struct sim_rolling *r = c->rolling;
    const enum window window = (enum window)rng_below(&r->rng, WINDOWS);

    if (c->calm)
        return;
    for (uint64_t i = rng_chance(&r->rng, 1, 4) ? 4 : 1; i > 0 && r->count < COUNTS_MAX;
         i--)
        start(r, window);
    cluster_event(c, rng_between(&r->rng, 1, 2 * (uint64_t)TICK_MS), EVENT_ROLLING, 0,
                  NULL);
}

/* Checks the window that ends now. Every set of counts that fits into a window is therefore
 * checked when its last member is answered. */
static void check_final(const struct sim_rolling *r, enum window window)
{
    int64_t final = 0;

    for (const struct count *count = r->counts; count < r->counts + r->count; count++)
        if (count->window == window && count->final &&
            count->sent_ms + r->length_ms[window] > r->cluster->now_ms)
            final += count->amount;
    if (final > r->max)
        broken("%" PRId64 " were counted with FINAL within %" PRIu64
               " ms, and the maximum is %" PRId64,
               final, r->length_ms[window], r->max);
}

static void check_denial(const struct sim_rolling *r, const struct count *denied)
{
    const uint64_t length_ms = r->length_ms[denied->window],
                   lasts_ms = length_ms + length_ms / 1000 + 1;
    int64_t most = denied->amount;

    for (const struct count *count = r->counts; count < r->counts + r->count; count++)
        if (count->window == denied->window &&
            (count->answered_ms == UINT64_MAX ||
             count->answered_ms + lasts_ms > denied->sent_ms))
            most += (int64_t)count->possible * count->amount;
    if (most <= r->max)
        broken("a count that fits into its rolling window is denied");
}

void sim_rolling_on_response(struct member *m, const struct msg_request *request,
                             const struct msg_response *response)
{
    const struct cluster *c = m->cluster;
    struct count *count = &c->rolling->counts[request->correlation_id];

    if (response->status == STATUS_ERROR)
        broken("a valid rolling count gets an error");
    count->answered_ms = c->now_ms;
    count->final = response->status == STATUS_FINAL;
    if (!request->resent)
        count->possible =
            status_has_number(response->status) || response->status == STATUS_UNKNOWN;
    if (c->plan.has[CLUSTER_clock] || sim_quotas_lost_a_disk(c))
        return;
    if (count->final)
        check_final(c->rolling, count->window);
    else if (response->status == STATUS_DENIED && count->window >= ALONE)
        check_denial(c->rolling, count);
}

struct sim_rolling *sim_rolling_new(struct cluster *c)
{
    struct sim_rolling *r;

    if (c->options->kind != &kind_quotas)
        return NULL;
    r = must_alloc(calloc(1, sizeof *r));
    r->cluster = c;
    rng_seed(&r->rng, c->options->seed, 61);
    r->max = (int64_t)rng_wide(&r->rng, 3, 30);
    /* The longer windows outlast their request ids, so that their counts are merged. */
    r->length_ms[SHARED] = rng_between(&r->rng, 5000, 40000);
    r->length_ms[BRIEF] = rng_wide(&r->rng, 5, 2000);
    r->length_ms[ALONE] = rng_between(&r->rng, 5000, 40000);
    r->length_ms[ALONE_LONGER] = r->length_ms[ALONE] + 1000;
    r->lone_node = sim_quotas_draw_node(c, &r->rng);
    cluster_event(c, 0, EVENT_ROLLING, 0, NULL);
    return r;
}
