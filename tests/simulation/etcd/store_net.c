#include "tests/simulation/etcd/store_net.h"

#include <stdlib.h>

#include "tests/simulation/etcd/kv_deep_copy.h"
#include "tests/simulation/must_alloc.h"

/* The payload of one scheduled event. */
struct message {
    enum {
        REQUEST,  /* delivered to the store */
        RESPONSE, /* delivered to the client */
        TIMEOUT,  /* delivered to the client as a response that the store never sent */
    } kind;
    uint64_t completion_id; /* uniquely identifies the request */
    uint64_t client;
    /* REQUEST only: revision numbering of the etcd member that serves the request */
    const struct revisions *member;
    union {
        struct kv_request request;
        struct kv_response response;
    };
    max_align_t buffer[]; /* storage for the deep copy of the request or response */
};

/* A request whose client is still waiting for the response. */
struct pending {
    uint64_t completion_id, number;
};

struct store_net {
    struct store_net_config config;
    struct store_net_rates rates;
    /* Last completion id issued. Messages with ids up to `reset_id` are dropped. */
    uint64_t last_id, reset_id;
    struct pending *pending;
    size_t pending_count, pending_capacity;
    bool no_quorum;
    struct message **held; /* requests that arrived while there was no quorum */
    size_t held_count, held_capacity;
};

struct store_net *store_net_new(const struct store_net_config *config)
{
    struct store_net *n = must_alloc(calloc(1, sizeof *n));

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
    free(n->pending);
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

static uint64_t draw_latency_ms(struct store_net *n)
{
    uint64_t longest_ms =
        happens(n, n->rates.late) ? n->rates.late_ms : n->rates.latency_ms;

    return rng_between(&n->config.rng, 1, longest_ms > 0 ? longest_ms : 1);
}

static void schedule_message(struct store_net *n, uint64_t in_ms, struct message *p)
{
    schedule_add(n->config.schedule, *n->config.now_ms + in_ms, n->config.event, 0, p);
}

static void send_request(struct store_net *n, uint64_t completion_id, uint64_t client,
                         const struct kv_request *request)
{
    struct message *p = must_alloc(malloc(sizeof *p + kv_request_size(request)));

    p->kind = REQUEST;
    p->completion_id = completion_id;
    p->client = client;
    p->member = n->config.member_revisions != NULL
                    ? n->config.member_revisions(n->config.arg, client)
                    : NULL;
    kv_request_copy(&p->request, request, p->buffer);
    schedule_message(n, draw_latency_ms(n), p);
}

static void send_response(struct store_net *n, const struct message *request,
                          const struct kv_response *response)
{
    struct message *p = must_alloc(malloc(sizeof *p + kv_response_size(response)));

    p->kind = RESPONSE;
    p->completion_id = request->completion_id;
    p->client = request->client;
    kv_response_copy(&p->response, response, p->buffer);
    schedule_message(n, draw_latency_ms(n), p);
}

static void set_timeout(struct store_net *n, uint64_t completion_id, uint64_t client,
                        uint64_t in_ms, enum kv_outcome outcome)
{
    struct message *p = must_alloc(malloc(sizeof *p));

    *p = (struct message){.kind = TIMEOUT,
                          .completion_id = completion_id,
                          .client = client,
                          .response = {.outcome = outcome}};
    schedule_message(n, in_ms, p);
}

/* ---- client side ---- */

static bool is_reachable(const struct store_net *n, uint64_t client)
{
    return n->config.is_reachable == NULL ||
           n->config.is_reachable(n->config.arg, client);
}

static void add_pending(struct store_net *n, const struct pending *pending)
{
    if (n->pending_count == n->pending_capacity) {
        n->pending_capacity = n->pending_capacity == 0 ? 16 : 2 * n->pending_capacity;
        n->pending =
            must_alloc(realloc(n->pending, n->pending_capacity * sizeof *n->pending));
    }
    n->pending[n->pending_count++] = *pending;
}

void store_net_send(struct store_net *n, uint64_t client, uint64_t number,
                    const struct kv_request *request, uint64_t timeout_ms)
{
    const uint64_t completion_id = ++n->last_id;
    bool sent = !happens(n, n->rates.unsent) &&
                (is_reachable(n, client) || rng_chance(&n->config.rng, 1, 2));

    add_pending(n, &(struct pending){completion_id, number});
    if (timeout_ms == 0)
        timeout_ms = 1;
    if (happens(n, n->rates.broken))
        timeout_ms = rng_between(&n->config.rng, 1, timeout_ms);
    set_timeout(n, completion_id, client, timeout_ms, sent ? KV_UNKNOWN : KV_REFUSED);
    if (!sent || happens(n, n->rates.request_lost))
        return;
    send_request(n, completion_id, client, request);
    if (happens(n, n->rates.duplicated))
        send_request(n, completion_id, client, request);
}

/* Delivers the first response or timeout for a request, and discards any later ones. */
static void deliver_to_client(struct store_net *n, struct message *p)
{
    uint64_t retry_ms = 0;
    size_t i = 0;

    while (i < n->pending_count && n->pending[i].completion_id != p->completion_id)
        i++;
    if (i < n->pending_count) {
        retry_ms = n->config.on_response(n->config.arg, p->client, n->pending[i].number,
                                         &p->response);
        if (retry_ms == 0)
            n->pending[i] = n->pending[--n->pending_count];
    }
    if (retry_ms > 0)
        schedule_message(n, retry_ms, p);
    else
        free(p);
}

/* ---- store side ---- */

static void hold(struct store_net *n, struct message *p)
{
    if (n->held_count == n->held_capacity) {
        n->held_capacity = n->held_capacity == 0 ? 16 : 2 * n->held_capacity;
        n->held = must_alloc(realloc(n->held, n->held_capacity * sizeof(void *)));
    }
    n->held[n->held_count++] = p;
}

static void deliver_to_store(struct store_net *n, struct message *p)
{
    const struct kv_response *response;

    if (n->no_quorum) {
        hold(n, p);
        return;
    }
    store_set_time(n->config.store, *n->config.now_ms);
    response = store_execute_as(n->config.store, p->member, &p->request);
    if (!happens(n, n->rates.response_lost))
        send_response(n, p, response);
    free(p);
}

void store_net_set_quorum(struct store_net *n, bool quorum)
{
    if (quorum && n->no_quorum)
        store_next_term(n->config.store, *n->config.now_ms);
    n->no_quorum = !quorum;
    for (; quorum && n->held_count > 0; n->held_count--) {
        struct message *p = n->held[n->held_count - 1];

        if (rng_chance(&n->config.rng, 1, 2))
            schedule_message(n, draw_latency_ms(n), p);
        else
            free(p);
    }
}

void store_net_reset(struct store_net *n)
{
    n->reset_id = n->last_id;
}

/* ---- event dispatch ---- */

void store_net_event(struct store_net *n, const struct event *event)
{
    struct message *p = event->of;

    if (p->kind != TIMEOUT &&
        (p->completion_id <= n->reset_id || !is_reachable(n, p->client)))
        free(p);
    else if (p->kind == REQUEST)
        deliver_to_store(n, p);
    else
        deliver_to_client(n, p);
}
