/* tests/simulation/cluster/dead_peer_month.c: three nodes that take 100 calls a second. One of them is dead for long, 30 days at full scale, while
 * the disks of the others, of 2 GiB, fill up with what they keep for it. The others have to answer every call; and when the dead one is
 * back, all three must come to the number of answers. A shorter history has smaller disks, which fill up as often.
 *
 * Here are 260 million counts at full scale, so nothing is kept of a count but its answer: cluster.c keeps every block. */
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/core/peers.h"
#include "replica/peers/peers.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/fastcrypto.h"
#include "tests/simulation/kind.h"
#include "tests/simulation/must_alloc.h"
#include "tests/simulation/rng.h"
#include "tests/simulation/simdisk.h"
#include "tests/simulation/trace.h"

enum {
    MACHINES = 3,
    DEAD = 2, /* this one */
    CALLS = 100,
    COUNTERS = 4,
    SECOND_MS = 1000,
    FIRST_MS = 10000, /* all begin together, before there are calls */
    DAY = 24 * 3600,
    /* The network and the disks rest after so many milliseconds of a second at the latest, unless somebody waits. */
    BUSY_MS = 400,
    WAIT_MS = 5000,          /* for which a call may wait */
    EQUAL_SECONDS = 15 * 60, /* until all are equal again */
    TOGETHER_SECONDS = 60,   /* all three take calls, before and afterwards */
};
static const uint64_t full_ms = UINT64_C(30) * 24 * 3600 * 1000;
static const uint64_t full_room = UINT64_C(2) << 30;

struct parcel {
    struct parcel *next;
    size_t len;
    uint8_t bytes[];
};

struct machine {
    struct month *month;
    unsigned index, peer[MACHINES];
    struct simdisk *disk;
    struct node *node; /* NULL: it is dead */
    struct peers *peers;
    struct parcel *first, **last; /* on their way to it */
    uint64_t made_full,
        full_ms; /* makes for which its disk had no room, and when the last was */
    int64_t number[COUNTERS]; /* that it said last */
};

/* All of them numbers of 64 bits. */
struct month_figures {
    uint64_t calls, fills, equal_s, longest_ms;
};

struct month {
    const struct sim_options *options;
    struct month_figures figures;
    uint64_t now_ms;
    struct key_pair keys[MACHINES];
    struct machine machine[MACHINES];
    int64_t answered[COUNTERS];
    uint64_t waiting; /* calls without an answer */
    struct msg_request request;
};

static struct rng drawn;

static void draw(void *to, size_t len)
{
    rng_bytes(&drawn, to, len);
}

/* What is as large as the history is long. */
static uint64_t scaled(const struct month *x, uint64_t full, uint64_t least)
{
    const uint64_t size = full / 1000 * x->options->length_ms / (full_ms / 1000);

    return size > least ? size : least;
}

static struct node_time now(const struct month *x)
{
    return (struct node_time){.mono_ms = x->now_ms,
                              .wall_ms = UINT64_C(1700000000000) + x->now_ms};
}

static void need(const struct machine *m, enum err err, const char *what)
{
    if (err != ERR_OK)
        broken("node %u: %s ends with error %s", m->index, what, err_name(err));
}

/* ---- the disk ---- */

static void ignore_write(void *arg, const struct simfile *file, uint64_t offset,
                         const void *bytes, size_t len)
{
    (void)arg, (void)file, (void)offset, (void)bytes, (void)len;
}

static void ignore_file(void *arg, const struct simfile *file)
{
    (void)arg, (void)file;
}

static void ignore_make(void *arg, uint64_t takes_ms)
{
    (void)arg, (void)takes_ms;
}

/* A node whose disk is full tries again every second, so what fails soon after the last time is the same. */
static void count_fills(struct machine *m)
{
    const uint64_t made_full = simdisk_counts(m->disk)->made_full,
                   now_ms = m->month->now_ms;

    if (made_full == m->made_full)
        return;
    m->month->figures.fills +=
        m->made_full == 0 || now_ms - m->full_ms > UINT64_C(60) * SECOND_MS;
    m->made_full = made_full;
    m->full_ms = now_ms;
}

/* ---- the node ---- */

static void on_reply(void *arg, uint64_t completion_id,
                     const struct msg_response *response)
{
    struct machine *m = arg;

    if (!status_has_number(response->status))
        broken("node %u answers a call with %s", m->index, status_name(response->status));
    if (response->number <= m->number[completion_id] || response->repeat)
        broken("node %u says %" PRId64 " after %" PRId64, m->index, response->number,
               m->number[completion_id]);
    m->number[completion_id] = response->number;
    m->month->answered[completion_id]++;
    m->month->waiting--;
}

static void on_send(void *arg, size_t peer, const uint8_t *bytes, size_t len)
{
    struct machine *m = arg, *to = &m->month->machine[m->peer[peer]];
    struct parcel *parcel;

    if (to->node == NULL)
        return;
    parcel = must(malloc(sizeof *parcel + len));
    parcel->next = NULL;
    parcel->len = len;
    memcpy(parcel->bytes, bytes, len);
    *to->last = parcel;
    to->last = &parcel->next;
}

static void open_peers(struct machine *m)
{
    const struct peers_config config = {.crypto = &crypto_fast,
                                        .node = m->node,
                                        .key = m->month->keys[m->index],
                                        .join_wait_ms = FIRST_MS,
                                        .send = on_send,
                                        .arg = m,
                                        .random = draw};
    struct peer_config list[MACHINES];
    size_t count = 0, bad;

    m->peers = must(peers_new(&config));
    for (unsigned i = 0; i < MACHINES; i++) {
        if (i == m->index)
            continue;
        m->peer[count] = i;
        list[count].key = m->month->keys[i].public;
        snprintf(list[count++].name, sizeof list->name, "node-%u", i);
    }
    need(m, peers_set(m->peers, list, count, &bad), "a list of peers");
}

/* As tally.conf has it if nobody changes it. */
static void start(struct machine *m)
{
    const struct month *x = m->month;
    struct node_config config = {.disk = simdisk_interface(m->disk),
                                 .segment_bytes = scaled(x, 16 << 20, WAL_SEGMENT_MIN),
                                 .checkpoint_bytes = scaled(x, 64 << 20, 1 << 18),
                                 .checkpoint_ms = scaled(x, 3600000, 10000),
                                 .reply = on_reply,
                                 .reply_arg = m,
                                 .random = draw};

    config.core.crypto = &crypto_fast;
    config.core.key = x->keys[m->index];
    snprintf(config.core.node_name, sizeof config.core.node_name, "node-%u", m->index);
    config.core.items_max = 1000;
    config.core.requests = 1024;
    while (config.core.requests < scaled(x, CORE_REQUESTS, 0))
        config.core.requests *= 2;
    draw(&config.core.cluster, sizeof config.core.cluster);
    draw(&config.core.stream, sizeof config.core.stream);
    simdisk_open(m->disk);
    need(m, node_open(&config, now(x), &m->node), "its start");
    open_peers(m);
}

static void stop(struct machine *m)
{
    simdisk_kill(m->disk);
    simdisk_crash(m->disk, true);
    peers_free(m->peers);
    node_close(m->node);
    m->node = NULL;
    while (m->first != NULL) {
        struct parcel *next = m->first->next;

        free(m->first);
        m->first = next;
    }
    m->last = &m->first;
}

static void take_parcels(struct machine *m)
{
    struct parcel *parcel = m->first;
    enum peers_sender sender;

    m->first = NULL;
    m->last = &m->first;
    while (parcel != NULL) {
        struct parcel *next = parcel->next;

        need(m,
             peers_receive(m->peers, parcel->bytes, parcel->len, m->month->now_ms,
                           &sender),
             "a message");
        free(parcel);
        parcel = next;
    }
}

/* ---- time ---- */

/* A millisecond passes. False if nothing is on its way any more. */
static bool pass(struct month *x)
{
    bool busy = false;
    uint64_t next_ms;

    x->now_ms++;
    for (unsigned i = 0; i < MACHINES; i++) {
        struct machine *m = &x->machine[i];

        if (m->node == NULL)
            continue;
        simdisk_make_ends(m->disk);
        take_parcels(m);
        need(m, node_commit(m->node, now(x)), "a commit");
        peers_turn(m->peers, x->now_ms, &next_ms);
        need(m, node_maintain(m->node, now(x), &next_ms), "maintenance");
        busy = busy || node_has_slice(m->node);
    }
    for (unsigned i = 0; i < MACHINES; i++)
        busy = busy || x->machine[i].first != NULL;
    return busy;
}

/* A call waits while the next file of the log is not ready yet, as its worker does. */
static void wait_for_room(struct month *x, struct machine *m)
{
    const uint64_t since_ms = x->now_ms;

    while (node_short(m->node)) {
        pass(x);
        if (x->now_ms - since_ms > WAIT_MS)
            broken("a call waits for ever at node %u", m->index);
    }
    if (x->now_ms - since_ms > x->figures.longest_ms)
        x->figures.longest_ms = x->now_ms - since_ms;
}

static void call(struct month *x, struct machine *m)
{
    const uint64_t counter = x->figures.calls++ % COUNTERS;

    wait_for_room(x, m);
    draw(&x->request.id, sizeof x->request.id);
    x->request.name[0] = (char)('a' + counter);
    x->request.heard = node_position(m->node);
    x->waiting++;
    need(m, node_count(m->node, &x->request, counter, now(x)), "a count");
}

static void second(struct month *x, unsigned calls)
{
    const uint64_t end_ms = x->now_ms + SECOND_MS;
    unsigned next = 0;

    for (unsigned i = 0; i < calls; i++) {
        while (x->machine[next % MACHINES].node == NULL)
            next++;
        call(x, &x->machine[next++ % MACHINES]);
    }
    while (pass(x) && x->now_ms + SECOND_MS - BUSY_MS < end_ms)
        ;
    for (unsigned i = 0; i < MACHINES; i++)
        count_fills(&x->machine[i]);
    if (x->waiting > 0)
        broken("%" PRIu64 " calls have no answer", x->waiting);
    if (x->now_ms < end_ms)
        x->now_ms = end_ms;
}

/* ---- the history ---- */

static int64_t total(const struct machine *m, unsigned counter)
{
    struct msg_request request = {
        .verb = VERB_GET, .name_len = 1, .name = {(char)('a' + counter)}};
    struct msg_response response;

    node_get(m->node, &request, &response);
    return response.total;
}

static bool is_equal(const struct month *x)
{
    for (unsigned i = 0; i < MACHINES; i++)
        for (unsigned counter = 0; counter < COUNTERS; counter++)
            if (total(&x->machine[i], counter) != x->answered[counter])
                return false;
    return true;
}

static void wait_until_equal(struct month *x)
{
    unsigned seconds = 0;

    for (; !is_equal(x); seconds++) {
        if (seconds == EQUAL_SECONDS)
            broken("counter 0 of %" PRId64 " answers is %" PRId64 ", %" PRId64
                   " and %" PRId64,
                   x->answered[0], total(&x->machine[0], 0), total(&x->machine[1], 0),
                   total(&x->machine[2], 0));
        second(x, 0);
    }
    x->figures.equal_s += seconds;
}

static bool is_open(const struct month *x)
{
    for (unsigned i = 0; i < MACHINES; i++)
        if (!core_is_open(node_core(x->machine[i].node)))
            return false;
    return true;
}

static void on_alarm(void *arg, const char *line)
{
    (void)arg;
    broken("an alarm without a cause: %s", line);
}

static void begin(struct month *x)
{
    static const char tag[] = "+4930123456";

    trace_begin(x->options->seed, &x->now_ms, x->options->verbose);
    trace_on_alarm(on_alarm, x);
    rng_seed(&drawn, x->options->seed, 22);
    x->request.verb = VERB_COUNT;
    x->request.amount = 1;
    x->request.name_len = 1;
    x->request.tag_len = sizeof tag - 1;
    memcpy(x->request.tag, tag, sizeof tag - 1);
    x->now_ms = SECOND_MS;
    for (unsigned i = 0; i < MACHINES; i++) {
        struct machine *m = &x->machine[i];
        const struct simdisk_watch watch = {.writes = ignore_write,
                                            .synced = ignore_file,
                                            .removes = ignore_file,
                                            .make_begins = ignore_make,
                                            .arg = m};
        uint8_t seed[crypto_sign_SEEDBYTES];

        draw(seed, sizeof seed);
        crypto_sign_seed_keypair(x->keys[i].public.byte, x->keys[i].secret, seed);
        m->month = x;
        m->index = i;
        m->last = &m->first;
        m->disk = simdisk_new(x->options->seed + i, &watch);
        simdisk_rates(m->disk)->room = scaled(x, full_room, 12 << 20);
    }
    for (unsigned i = 0; i < MACHINES; i++)
        start(&x->machine[i]);
    while (!is_open(x) || x->now_ms < FIRST_MS) /* Each has made its first files. */
        second(x, 0);
}

static void end(struct month *x)
{
    trace_on_alarm(NULL, NULL);
    for (unsigned i = 0; i < MACHINES; i++) {
        stop(&x->machine[i]);
        simdisk_free(x->machine[i].disk);
    }
}

static void take_calls(struct month *x, uint64_t seconds)
{
    for (uint64_t i = 1; i <= seconds; i++) {
        second(x, CALLS);
        if (i % DAY == 0)
            fprintf(stderr, "day %" PRIu64 "\n", i / DAY);
    }
}

static void run(const struct sim_options *options, struct sim_result *result)
{
    struct month x = {.options = options};

    begin(&x);
    take_calls(&x, TOGETHER_SECONDS);
    stop(&x.machine[DEAD]);
    take_calls(&x, options->length_ms / SECOND_MS);
    start(&x.machine[DEAD]);
    take_calls(&x, TOGETHER_SECONDS);
    wait_until_equal(&x);
    /* What stands on the disks comes to the same. */
    for (unsigned i = 0; i < MACHINES; i++)
        stop(&x.machine[i]);
    for (unsigned i = 0; i < MACHINES; i++)
        start(&x.machine[i]);
    wait_until_equal(&x);
    end(&x);
    *result = (struct sim_result){.hash = trace_hash(), .simulated_ms = x.now_ms};
    memcpy(result->figure, &x.figures, sizeof x.figures);
}

static void print(const struct sim_result *sum)
{
    struct month_figures f;

    memcpy(&f, sum->figure, sizeof f);
    printf("calls        %" PRIu64 ", all answered; the longest waited %" PRIu64 " ms\n",
           f.calls, f.longest_ms);
    printf("full disks   %" PRIu64 "\n", f.fills);
    printf("equal again  after %" PRIu64 " s\n", f.equal_s);
}

static const struct mutant_names no_mutants;

const struct kind kind_month = {.option = " --month",
                                .length_ms =
                                    UINT64_C(675) * 60 * 1000, /* a 64th of it all */
                                .seconds_max = 4 * 3600,
                                .mutants = &no_mutants,
                                .run = run,
                                .print = print};
