#include "tests/simulation/etcd/store_net.h"

#include <stdlib.h>

#include "tests/simulation/etcd/kv_copy.h"
#include "tests/simulation/must_alloc.h"

/* What arrives with one event. */
struct parcel {
    enum {
        REQUEST, /* at the store */
        ANSWER,  /* at the asker */
        TIMEOUT, /* there too: an answer that no store gave */
    } kind;
    uint64_t completion_id; /* of what was asked; no two have the same */
    uint64_t asker;
    const struct revisions *member; /* a REQUEST's: who answers it */
    union {
        struct kv_request request;
        struct kv_response answer;
    };
    max_align_t room[]; /* for what it points to */
};

/* Somebody waits for an answer. */
struct open {
    uint64_t completion_id, number;
};

struct store_net {
    struct store_net_config config;
    struct store_net_rates rates;
    uint64_t tickets, reset; /* up to `reset` nothing arrives */
    struct open *open;
    size_t open_count, open_size;
    bool no_quorum;
    struct parcel **held; /* requests that came without a quorum */
    size_t held_count, held_size;
};

struct store_net *store_net_new(const struct store_net_config *config)
{
    struct store_net *n = must(calloc(1, sizeof *n));

    n->config = *config;
    return n;
}

void store_net_free(struct store_net *n)
{
    if (n == NULL)
        return;
    for (size_t i = 0; i < n->held_count; i++)
        free(n->held[i]);
    free(n->held);
    free(n->open);
    free(n);
}

struct store_net_rates *store_net_rates(struct store_net *n)
{
    return &n->rates;
}

/* ---- messages ---- */

static bool happens(struct store_net *n, unsigned rate)
{
    return rng_chance(&n->config.rng, rate, 1000);
}

static uint64_t way_ms(struct store_net *n)
{
    uint64_t longest_ms = happens(n, n->rates.late) ? n->rates.late_ms : n->rates.way_ms;

    return rng_between(&n->config.rng, 1, longest_ms > 0 ? longest_ms : 1);
}

static void add(struct store_net *n, uint64_t in_ms, struct parcel *p)
{
    schedule_add(n->config.schedule, *n->config.now_ms + in_ms, n->config.event, 0, p);
}

static void send_request(struct store_net *n, uint64_t completion_id, uint64_t asker,
                         const struct kv_request *request)
{
    struct parcel *p = must(malloc(sizeof *p + kv_request_size(request)));

    p->kind = REQUEST;
    p->completion_id = completion_id;
    p->asker = asker;
    p->member = n->config.member != NULL ? n->config.member(n->config.arg, asker) : NULL;
    kv_request_copy(&p->request, request, p->room);
    add(n, way_ms(n), p);
}

static void send_answer(struct store_net *n, const struct parcel *request,
                        const struct kv_response *answer)
{
    struct parcel *p = must(malloc(sizeof *p + kv_answer_size(answer)));

    p->kind = ANSWER;
    p->completion_id = request->completion_id;
    p->asker = request->asker;
    kv_answer_copy(&p->answer, answer, p->room);
    add(n, way_ms(n), p);
}

static void set_timeout(struct store_net *n, uint64_t completion_id, uint64_t asker,
                        uint64_t in_ms, enum kv_outcome outcome)
{
    struct parcel *p = must(malloc(sizeof *p));

    *p = (struct parcel){.kind = TIMEOUT,
                         .completion_id = completion_id,
                         .asker = asker,
                         .answer = {.outcome = outcome}};
    add(n, in_ms, p);
}

/* ---- askers ---- */

static bool reaches(const struct store_net *n, uint64_t asker)
{
    return n->config.reaches == NULL || n->config.reaches(n->config.arg, asker);
}

static void open_add(struct store_net *n, const struct open *open)
{
    if (n->open_count == n->open_size) {
        n->open_size = n->open_size == 0 ? 16 : 2 * n->open_size;
        n->open = must(realloc(n->open, n->open_size * sizeof *n->open));
    }
    n->open[n->open_count++] = *open;
}

void store_net_ask(struct store_net *n, uint64_t asker, uint64_t number,
                   const struct kv_request *request, uint64_t timeout_ms)
{
    const uint64_t completion_id = ++n->tickets;
    bool sent = !happens(n, n->rates.unsent) &&
                (reaches(n, asker) || rng_chance(&n->config.rng, 1, 2));

    open_add(n, &(struct open){completion_id, number});
    if (timeout_ms == 0)
        timeout_ms = 1;
    if (happens(n, n->rates.broken))
        timeout_ms = rng_between(&n->config.rng, 1, timeout_ms);
    set_timeout(n, completion_id, asker, timeout_ms, sent ? KV_UNKNOWN : KV_REFUSED);
    if (!sent || happens(n, n->rates.request_lost))
        return;
    send_request(n, completion_id, asker, request);
    if (happens(n, n->rates.twice))
        send_request(n, completion_id, asker, request);
}

/* The first answer counts, and nobody waits for the next ones. */
static void arrive_at_asker(struct store_net *n, struct parcel *p)
{
    uint64_t again_ms = 0;
    size_t i = 0;

    while (i < n->open_count && n->open[i].completion_id != p->completion_id)
        i++;
    if (i < n->open_count) {
        again_ms =
            n->config.answer(n->config.arg, p->asker, n->open[i].number, &p->answer);
        if (again_ms == 0)
            n->open[i] = n->open[--n->open_count];
    }
    if (again_ms > 0)
        add(n, again_ms, p);
    else
        free(p);
}

/* ---- the store ---- */

static void hold(struct store_net *n, struct parcel *p)
{
    if (n->held_count == n->held_size) {
        n->held_size = n->held_size == 0 ? 16 : 2 * n->held_size;
        n->held = must(realloc(n->held, n->held_size * sizeof(void *)));
    }
    n->held[n->held_count++] = p;
}

static void arrive_at_store(struct store_net *n, struct parcel *p)
{
    const struct kv_response *answer;

    if (n->no_quorum) {
        hold(n, p);
        return;
    }
    store_set_time(n->config.store, *n->config.now_ms);
    answer = store_ask_member(n->config.store, p->member, &p->request);
    if (!happens(n, n->rates.answer_lost))
        send_answer(n, p, answer);
    free(p);
}

void store_net_set_quorum(struct store_net *n, bool quorum)
{
    if (quorum && n->no_quorum)
        store_next_term(n->config.store, *n->config.now_ms);
    n->no_quorum = !quorum;
    for (; quorum && n->held_count > 0; n->held_count--) {
        struct parcel *p = n->held[n->held_count - 1];

        if (rng_chance(&n->config.rng, 1, 2))
            add(n, way_ms(n), p);
        else
            free(p);
    }
}

void store_net_reset(struct store_net *n)
{
    n->reset = n->tickets;
}

/* ---- both ---- */

void store_net_event(struct store_net *n, const struct event *event)
{
    struct parcel *p = event->of;

    if (p->kind != TIMEOUT && (p->completion_id <= n->reset || !reaches(n, p->asker)))
        free(p);
    else if (p->kind == REQUEST)
        arrive_at_store(n, p);
    else
        arrive_at_asker(n, p);
}
