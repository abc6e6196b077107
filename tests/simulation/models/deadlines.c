#include "tests/simulation/models/deadlines.h"

#include <inttypes.h>

#include "tests/simulation/broken.h"
#include "tests/simulation/models/limits.h"
#include "tests/simulation/models/notes.h"

enum {
    LONGEST_MS = 20 * 1000,
    PATIENT_MS = 3000, /* many times what the simulated etcd takes without faults */
    HARDLY_MS = 20,
    TRIALS = 8,   /* moments */
    TRIAL_MS = 4, /* between two of them: an answer of etcd takes longer */
    SLACK_MS = 5, /* clocks of nodes count whole milliseconds */
};

void patience_draw(struct cluster *c, struct msg_request *request)
{
    if (!cluster_has(c, CLUSTER_impatient) || rng_chance(&c->wait, 1, 3))
        return;
    request->waits = true;
    request->wait_ms =
        rng_chance(&c->wait, 1, 4) ? 0 : (uint32_t)rng_wide(&c->wait, 1, LONGEST_MS);
    request->late_fails = rng_chance(&c->wait, 1, 3);
    request->late_provisional = !request->late_fails && rng_chance(&c->wait, 1, 2);
}

bool patience_late_fails(const struct member *m, const struct msg_request *request)
{
    return request->late_fails ||
           (m->cluster->plan.late_fails && !request->late_provisional);
}

/* By a clock that is a tenth too slow. */
static uint64_t most_ms(const struct member *m, const struct msg_request *request)
{
    const struct cluster_plan *plan = &m->cluster->plan;
    uint64_t ms = plan->copies > 1 ? plan->copies_wait_ms : 0;

    if (request->verb != VERB_COUNT || sim_limits_asked(request))
        ms += sim_notes_wait_ms();
    else if (plan->etcd && !m->without_etcd)
        ms += request->waits ? request->wait_ms : plan->number_wait_ms;
    return ms * 10 / 9 + SLACK_MS;
}

void patience_taken(const struct member *m, struct ask *ask)
{
    ask->taken_ms = m->cluster->now_ms;
    ask->held_up_ms = m->held_up_ms;
    ask->most_ms = most_ms(m, &ask->req);
}

void patience_answered(const struct member *m, const struct ask *ask,
                       const struct msg_response *response)
{
    uint64_t waited_ms = m->cluster->now_ms - ask->taken_ms,
             held_up_ms = m->held_up_ms - ask->held_up_ms, most = most_ms(m, &ask->req);

    /* Its tally.conf may have an etcd since then, or none any longer. */
    if (most < ask->most_ms)
        most = ask->most_ms;
    if (waited_ms > most + held_up_ms)
        broken("a caller who may wait %" PRIu64 " ms is answered after %" PRIu64
               " ms, of which the disk took %" PRIu64,
               most, waited_ms, held_up_ms);
    if (ask->patient && response->status != STATUS_FINAL)
        broken("a caller who may wait %" PRIu32
               " ms hears %s, and etcd answers within a few",
               ask->req.wait_ms, status_name(response->status));
}

void patience_begin(struct cluster *c, uint64_t in_ms)
{
    for (unsigned i = 0; i < TRIALS && c->plan.etcd; i++)
        cluster_event(c, in_ms + UINT64_C(1) * i * TRIAL_MS, EVENT_TRIAL, 0, NULL);
}

void patience_try(struct cluster *c)
{
    if (numbers_may_lack(c))
        return;
    for (unsigned i = 0; i < c->plan.nodes; i++) {
        struct member *m = c->member[i];

        if ((i == c->plan.witness && m != c->last) || !member_runs(m) ||
            check_stuck(m) != NODE_GOES_ON)
            continue;
        if (c->plan.has[CLUSTER_impatient])
            load_waiting(m, (uint32_t)rng_below(&c->wait, HARDLY_MS), false);
        load_waiting(m, PATIENT_MS, true);
    }
}
