/* tests/simulation/etcd/store_net.h: the way from simulated nodes to the store (store.h) and back. Requests and answers take
 * time, overtake each other, get lost, or come late or twice. But each request has one answer: KV_UNKNOWN if nothing else
 * came in time, and KV_REFUSED if it was never sent. All times are simulated. */
#ifndef SIMULATION_ETCD_STORE_NET_H
#define SIMULATION_ETCD_STORE_NET_H
#include <stdbool.h>
#include <stdint.h>

#include "replica/core/kv.h"
#include "tests/simulation/etcd/store.h"
#include "tests/simulation/rng.h"
#include "tests/simulation/schedule.h"

/* What may go wrong. Zeros: nothing, and a message takes 1 ms. */
struct store_net_rates {
    uint64_t way_ms;  /* most messages take up to so long, each way */
    uint64_t late_ms; /* and late ones so long, which may be after their sender gave up */
    unsigned late;    /* of 1000 messages: come late */
    unsigned
        unsent; /* of 1000 requests: there is no connection, so the answer is KV_REFUSED */
    unsigned request_lost; /* of 1000 requests: never reach the store */
    unsigned answer_lost;  /* of 1000 answers: never reach the asker */
    unsigned twice;        /* of 1000 requests: reach the store twice */
    unsigned broken; /* of 1000 requests: the asker gets KV_UNKNOWN before its time-out */
};

/* The answer to request `number` of this asker; its memory is good until the function returns. Returns 0 if the asker took
 * it, or is gone. Returns after how many ms the answer is to come again if the asker stands still. */
typedef uint64_t store_net_answer_fn(void *arg, uint64_t asker, uint64_t number,
                                     const struct kv_response *answer);

struct store_net_config {
    struct store *store;
    struct schedule
        *schedule; /* where its events go; the history's loop gives them back */
    int event;     /* their kind */
    const uint64_t *now_ms;
    struct rng rng; /* seeded */
    store_net_answer_fn *answer;
    /* False if nothing gets from this asker to the store now, nor back; also for one that has ended. NULL: all does. Half of
     * the requests that are asked meanwhile are refused, as where a new connection is needed. */
    bool (*reaches)(void *arg, uint64_t asker);
    /* How the member of the store numbers changes that this asker asks now; good as long as the net is. NULL: as the store. */
    const struct revisions *(*member)(void *arg, uint64_t asker);
    void *arg;
};

struct store_net;

/* The store and all that the config points to have to live longer. */
struct store_net *store_net_new(const struct store_net_config *config);
void store_net_free(struct store_net *n);
/* They can be changed at any time, and count for what is sent from then on. */
struct store_net_rates *store_net_rates(struct store_net *n);

/* Sends a copy of the request. The answer comes by config.answer, within timeout_ms, and never before this returns. asker:
 * unique to one run of one process, so that its successor gets none of its answers. A request goes on its way even if its
 * asker ends. */
void store_net_ask(struct store_net *n, uint64_t asker, uint64_t number,
                   const struct kv_request *request, uint64_t timeout_ms);
/* Does what an event of config.event says. Takes event->of. */
void store_net_event(struct store_net *n, const struct event *event);

/* Without a quorum the store does nothing. When it has one again, under a new leader, it does some of the requests that
 * came in the meantime, although their askers have long given up. */
void store_net_set_quorum(struct store_net *n, bool quorum);
/* All connections end, as when etcd is restored: nothing that is on its way arrives, in either direction. */
void store_net_reset(struct store_net *n);

#endif
