#include "tests/simulation/cluster/etcd_faults.h"

#include <stdlib.h>
#include <string.h>

#include "replica/core/final.h"
#include "replica/core/final/registers.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/cluster/cluster.h"
#include "tests/simulation/cluster/etcd_members.h"
#include "tests/simulation/etcd/store.h"
#include "tests/simulation/etcd/store_net.h"
#include "tests/simulation/trace.h"

enum {
    BACKUPS = 4,
    TIMEOUT_MS = 1000,
    /* The administrator notices that something is wrong after about so long. */
    OPERATOR_MS = 5000,
    FAULT_MS = 2 * OPERATOR_MS, /* between two calls of sim_etcd_fault(), at most */
};

struct sim_etcd {
    struct cluster *cluster;
    struct store *store, *backup[BACKUPS];
    struct store_net *net;
    struct rng rng, renewal; /* the latter: of its members */
    struct etcd_members members;
    bool calm;
    bool lost;          /* it went back once */
    bool loses;         /* and will, when there is a quorum again */
    bool forces;        /* and all but one of its members are gone */
    uint64_t quorum_ms; /* when there is one again; 0: there is one */
    /* A machine is away, with this node and a member of etcd, which has this store. The other machines fall then. NULL: none is. */
    struct member *away;
    struct store *its_store;
    uint64_t fall_ms;
};

/* ---- the way to it ---- */

static uint64_t on_answer(void *arg, uint64_t asker, uint64_t number,
                          const struct kv_response *answer)
{
    struct sim_etcd *e = arg;
    struct member *m = member_of_run(e->cluster, asker);

    if (!member_runs(m) || number != m->asked)
        return 0;
    if (m->paused_until_ms > e->cluster->now_ms)
        return m->paused_until_ms - e->cluster->now_ms;
    trace_actor(m->name);
    e->cluster->acting = m;
    trace(TRACE_TOLD, (uint64_t)answer->outcome, answer->revision);
    if (answer->outcome == KV_UNKNOWN || answer->outcome == KV_REFUSED)
        etcd_members_failed(&e->members, m->index);
    member_told(m, answer);
    return 0;
}

/* A request of a process that has ended goes on its way. */
static bool reaches(void *arg, uint64_t asker)
{
    const struct sim_etcd *e = arg;
    const struct member *m = member_of_run(e->cluster, asker);

    return m == NULL || etcd_members_reached(&e->members, m->index, e->cluster->now_ms);
}

static const struct revisions *revisions_asked(void *arg, uint64_t asker)
{
    const struct sim_etcd *e = arg;

    return etcd_members_revisions(&e->members, member_of_run(e->cluster, asker)->index);
}

static void draw_rates(struct sim_etcd *e)
{
    struct store_net_rates *rates = store_net_rates(e->net);
    bool faulty = rng_chance(&e->rng, 2, 3);

    *rates = (struct store_net_rates){.way_ms = rng_wide(&e->rng, 1, 100)};
    if (!faulty)
        return;
    rates->late_ms = rng_wide(&e->rng, 100, 20000);
    rates->late = (unsigned)rng_wide(&e->rng, 1, 100);
    rates->unsent = (unsigned)rng_wide(&e->rng, 1, 100);
    rates->request_lost = (unsigned)rng_wide(&e->rng, 1, 200);
    rates->answer_lost = (unsigned)rng_wide(&e->rng, 1, 300);
    rates->twice = (unsigned)rng_wide(&e->rng, 1, 200);
    rates->broken = (unsigned)rng_wide(&e->rng, 1, 100);
}

struct sim_etcd *sim_etcd_new(struct cluster *c)
{
    struct sim_etcd *e;
    struct store_net_config config;

    if (!c->plan.etcd)
        return NULL;
    e = calloc(1, sizeof *e);
    if (e == NULL)
        abort();
    e->cluster = c;
    rng_seed(&e->rng, c->options->seed, 17);
    e->store = store_new(rng_next(&e->rng));
    config = (struct store_net_config){.store = e->store,
                                       .schedule = &c->schedule,
                                       .event = EVENT_STORE,
                                       .now_ms = &c->now_ms,
                                       .answer = on_answer,
                                       .reaches = reaches,
                                       .member = revisions_asked,
                                       .arg = e};
    rng_seed(&config.rng, c->options->seed, 18);
    rng_seed(&e->renewal, c->options->seed, 23);
    e->net = store_net_new(&config);
    etcd_members_begin(&e->members);
    draw_rates(e);
    return e;
}

void sim_etcd_free(struct sim_etcd *e)
{
    if (e == NULL)
        return;
    store_net_free(e->net);
    store_free(e->store);
    if (e->its_store != NULL)
        store_free(e->its_store);
    for (size_t i = 0; i < BACKUPS; i++)
        if (e->backup[i] != NULL)
            store_free(e->backup[i]);
    free(e);
}

/* As replica/cluster/final_numbers.c does it: nobody waits for an answer to what was asked before. */
struct store *sim_etcd_store(const struct sim_etcd *e)
{
    return e->store;
}

void sim_etcd_configure(struct member *m)
{
    const struct kv_response unknown = {.outcome = KV_UNKNOWN};
    struct core *core = node_core(m->process);

    if (m->cluster->etcd == NULL)
        return;
    m->asked++;
    core_etcd_response(core, &unknown);
    core_set_etcd_prefix(core, m->without_etcd ? NULL : "/tally");
    core_set_number_wait(core, (uint32_t)m->cluster->plan.number_wait_ms,
                         m->cluster->plan.late_fails);
}

uint64_t sim_etcd_ask(struct member *m)
{
    struct sim_etcd *e = m->cluster->etcd;
    struct node_time now = member_time(m);
    struct core_stats figures;
    struct kv_request request;
    uint64_t due;

    if (e == NULL)
        return UINT64_MAX;
    if (node_etcd_request(m->process, now, &request)) {
        core_stats(node_core(m->process), &figures);
        trace(TRACE_ASKS, request.txn.compare_count, figures.epoch);
        etcd_members_choose(&e->members, m->index, e->cluster->now_ms);
        store_net_ask(e->net, m->run, ++m->asked, &request, TIMEOUT_MS);
    }
    due = core_etcd_request_due(node_core(m->process));
    return due <= now.mono_ms ? now.mono_ms + 10 : due;
}

void sim_etcd_event(struct sim_etcd *e, const struct event *event)
{
    store_net_event(e->net, event);
}

/* ---- what happens to it ---- */

static void back_up(struct sim_etcd *e)
{
    struct store **to = &e->backup[rng_below(&e->rng, BACKUPS)];

    if (*to != NULL)
        store_free(*to);
    *to = store_copy(e->store);
}

/* The administrator may say that etcd is an old copy, as RECOVERY.md has it: he removes the epoch's key before anybody
 * reaches it. */
static void declare(struct sim_etcd *e)
{
    static const char all[] = "/tally/";
    const struct kv_op get = {.kind = KV_GET_PREFIX, .key = {all, strlen(all)}};
    struct kv_request request = {.kind = KV_TXN, .txn = {.then = &get, .then_count = 1}};
    const struct kv_response *answer = store_ask(e->store, &request);
    char key[REGISTER_KEY_MAX];
    struct kv_op remove = {.kind = KV_DELETE_PREFIX};

    for (size_t i = 0; i < answer->results[0].count; i++) {
        const struct kv_bytes *found = &answer->results[0].pairs[i].key;

        if (found->len < strlen("/epoch") || found->len > sizeof key ||
            memcmp((const char *)found->bytes + found->len - strlen("/epoch"), "/epoch",
                   strlen("/epoch")) != 0)
            continue;
        memcpy(key, found->bytes, found->len);
        remove.key = (struct kv_bytes){key, found->len};
        break;
    }
    if (remove.key.len == 0)
        return;
    request.txn.then = &remove;
    store_ask(e->store, &request);
}

/* Nobody who is cut off from the other nodes, too, can tell that etcd is an old copy. */
static bool is_connected(const struct cluster_plan *p)
{
    return !p->has[CLUSTER_loss] && !p->has[CLUSTER_reorder] && !p->has[CLUSTER_split] &&
           !p->has[CLUSTER_oneway] && !p->has[CLUSTER_partial] && !p->has[CLUSTER_thin] &&
           !p->has[CLUSTER_pause] && !p->has[CLUSTER_reload];
}

static void lose(struct sim_etcd *e)
{
    const struct store *copy = e->backup[rng_below(&e->rng, BACKUPS)];
    uint64_t cluster = rng_chance(&e->rng, 1, 2) ? 1 : rng_next(&e->rng);

    e->lost = true;
    etcd_members_replace(&e->members);
    trace(TRACE_ETCD_LOST, copy != NULL ? store_revision(copy) : 0,
          store_revision(e->store));
    store_net_reset(e->net);
    if (copy != NULL)
        store_restore(e->store, copy, cluster);
    else
        store_empty(e->store, cluster);
    if (!is_connected(&e->cluster->plan) || rng_chance(&e->rng, 1, 2))
        declare(e);
}

/* Others use the same etcd. */
static void change_others(struct store *store, uint64_t revision)
{
    const struct kv_op put = {.kind = KV_PUT, .key = {"others", strlen("others")}};
    const struct kv_request request = {.txn = {.then = &put, .then_count = 1}};

    while (store_revision(store) < revision)
        store_ask(store, &request);
}

/* The administrator starts an old member as a new cluster, which etcd's own pages advise when most members are gone. Its revision may
 * be above all that were seen before anybody asks it again. Then only its members tell. */
static void force(struct sim_etcd *e)
{
    const struct store *backup = e->backup[rng_below(&e->rng, BACKUPS)],
                       *copy = e->its_store != NULL ? e->its_store : backup;
    const uint64_t revision = store_revision(e->store);
    const bool grows = copy == e->its_store || revision % 2 == 0;

    if (copy == NULL)
        return;
    e->lost = true;
    etcd_members_replace(&e->members);
    e->cluster->figures->faults[CLUSTER_forced]++;
    trace(TRACE_ETCD_FORCED, store_revision(copy), store_revision(e->store));
    store_net_reset(e->net);
    store_force(e->store, copy);
    if (grows)
        change_others(e->store, revision + 1);
}

/* He looks at `tallyctl status` of a node, and does what it says. Now and then he does it though nothing is wrong. */
static void operate(struct sim_etcd *e)
{
    struct cluster *c = e->cluster;
    struct member *m = c->member[rng_below(&e->rng, c->plan.nodes)];
    struct core_stats figures;
    bool doubts;

    if (!member_runs(m) || m->paused_until_ms > c->now_ms)
        return;
    core_stats(node_core(m->process), &figures);
    doubts = giver_row(figures.giver)->needs_new_epoch;
    if (doubts && !e->lost && !e->members.differed)
        broken("%s doubts an etcd that has lost nothing (%s)", m->name,
               giver_row(figures.giver)->name);
    if (!doubts && (e->calm || figures.epoch == 0 || !rng_chance(&e->rng, 1, 20)))
        return;
    trace(TRACE_NEW_EPOCH, figures.epoch, (uint64_t)figures.giver);
    core_new_epoch(node_core(m->process));
    member_turn_soon(m);
}

/* Restoring it takes some time. */
static void cut(struct sim_etcd *e, bool loses)
{
    store_net_set_quorum(e->net, false);
    e->loses = loses;
    e->quorum_ms = e->cluster->now_ms + rng_wide(&e->rng, loses ? 10000 : 100, 60000);
}

static void turn_off(struct member *m, uint64_t until_ms)
{
    m->off_until_ms = until_ms;
    trace_actor(m->name);
    if (member_runs(m))
        member_bury(m, false);
}

static void leave(struct sim_etcd *e)
{
    struct cluster *c = e->cluster;

    e->away = c->member[rng_below(&e->rng, c->plan.nodes)];
    e->its_store = store_copy(e->store);
    e->fall_ms = c->now_ms + rng_wide(&e->rng, 5000, 30000);
    turn_off(e->away, e->fall_ms + FAULT_MS);
}

/* That machine comes back alone, and the administrator starts its old member of etcd as a new cluster. So the node knows as little
 * of the last numbers as etcd does. */
static void fall(struct sim_etcd *e)
{
    struct cluster *c = e->cluster;
    const uint64_t back_ms = c->now_ms + FAULT_MS;

    for (unsigned i = 0; i < c->plan.nodes; i++)
        turn_off(c->member[i],
                 c->member[i] == e->away ? back_ms : back_ms + UINT64_C(3) * FAULT_MS);
    store_net_set_quorum(e->net, false);
    e->quorum_ms = back_ms;
    e->loses = false;
    e->forces = true;
    e->away = NULL;
}

static void mend(struct sim_etcd *e)
{
    if (e->loses)
        lose(e);
    if (e->forces)
        force(e);
    if (e->its_store != NULL && e->away == NULL) {
        store_free(e->its_store);
        e->its_store = NULL;
    }
    store_net_set_quorum(e->net, true);
    etcd_members_back(&e->members, e->cluster->now_ms);
    e->quorum_ms = 0;
    e->loses = e->forces = false;
}

static void stop(struct sim_etcd *e, uint64_t kind)
{
    /* Once only: it has one member afterwards, and nobody can tell that from its old copy. */
    bool forces =
        kind >= 3 && kind < 6 && !e->lost && cluster_has(e->cluster, CLUSTER_forced);

    if (forces && e->its_store == NULL && store_revision(e->store) % 2 == 0) {
        leave(e);
        return;
    }
    cut(e, forces || (e->cluster->plan.etcd_goes && kind < 3));
    if (forces) {
        e->loses = false;
        e->forces = true;
    }
}

static void of_members(struct sim_etcd *e, uint64_t kind)
{
    const uint64_t now_ms = e->cluster->now_ms;

    e->cluster->figures->faults[CLUSTER_falls] += kind < 60;
    if (kind < 60)
        etcd_members_fall(&e->members, e->store, &e->rng, now_ms);
    else if (kind < 70)
        etcd_members_stop(&e->members, &e->rng, now_ms);
    else if (kind < 73)
        etcd_members_replace(&e->members);
}

/* What `tallyctl status` has to say of each node before a member is replaced. Else it may be that no node notes the members. */
static bool all_well(const struct cluster *c)
{
    struct core_stats figures = {.giver = GIVER_ETCD};

    for (unsigned i = 0; i < c->plan.nodes && figures.giver == GIVER_ETCD; i++) {
        if (!member_runs(c->member[i]))
            return false;
        core_stats(node_core(c->member[i]->process), &figures);
    }
    return figures.giver == GIVER_ETCD;
}

/* True if members are replaced in this history. It draws nothing, so all other seeds keep their histories, and none of seeds.txt
 * is among these. --without falls leaves it out, too. */
static bool renews(const struct cluster *c)
{
    return c->options->seed % 14 == 6 &&
           (c->options->without & (UINT32_C(1) << CLUSTER_falls)) == 0;
}

void sim_etcd_fault(struct sim_etcd *e)
{
    uint64_t kind = rng_below(&e->rng, 100);

    if (e->quorum_ms != 0 && e->cluster->now_ms >= e->quorum_ms)
        mend(e);
    if (e->away != NULL && e->cluster->now_ms >= e->fall_ms && !e->calm)
        fall(e);
    operate(e);
    if (cluster_has(e->cluster, CLUSTER_falls) && kind >= 50)
        of_members(e, kind);
    if (!e->calm && e->quorum_ms == 0 && renews(e->cluster))
        etcd_members_renew(&e->members, e->store, &e->renewal, all_well(e->cluster),
                           e->cluster->now_ms);
    if (!e->calm) {
        if (kind < 10 && e->quorum_ms == 0)
            stop(e, kind);
        else if (kind < 20)
            store_compact(e->store, store_revision(e->store));
        else if (kind < 40)
            back_up(e);
        else if (kind < 50)
            draw_rates(e);
    }
    cluster_event(e->cluster, rng_below(&e->rng, FAULT_MS), EVENT_ETCD, 0, NULL);
}

void sim_etcd_calm(struct sim_etcd *e)
{
    if (e == NULL)
        return;
    e->calm = true;
    mend(e);
    etcd_members_calm(&e->members, e->store);
    *store_net_rates(e->net) = (struct store_net_rates){.way_ms = 5};
}

bool sim_etcd_was_lost(const struct sim_etcd *e)
{
    return e->lost;
}
