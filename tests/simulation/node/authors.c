/* tests/simulation/node/authors.c: Simulates calls and people whose requests share blocks, with power
 * losses between them (`sim --authors`). Every change in the log must have the author and the operation
 * of its own request, and a count must have none. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "replica/history/decoder.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/fastcrypto.h"
#include "tests/simulation/kind.h"
#include "tests/simulation/node/lone_node.h"
#include "tests/simulation/rng.h"
#include "tests/simulation/trace.h"

#define START_MS UINT64_C(1900000000000)

/* A request's completion id, and the first byte of its id, is its client. Client 0 is a call. */
enum { CLIENTS = 4, STEP_MS = 100 };
enum figure { AUTHORED, ANONYMOUS };

static struct author authors[CLIENTS];

struct office {
    struct rng rng;
    struct simdisk *disk;
    struct node_config config;
    struct node *node;
    struct node_time now;
};

static const struct author *author_of(uint64_t client)
{
    return client > 0 ? &authors[client] : NULL;
}

static void ignore_response(void *arg, uint64_t client,
                            const struct msg_response *response)
{
    (void)arg, (void)client, (void)response;
}

static void commit(struct office *o)
{
    uint64_t next_ms;

    do {
        simdisk_make_ends(o->disk);
        if (node_commit(o->node, o->now) != ERR_OK ||
            node_maintain(o->node, o->now, &next_ms) != ERR_OK)
            broken("the node fails");
    } while (node_busy(o->node) || node_has_slice(o->node));
}

static void start(struct office *o)
{
    o->config.random(&o->config.core.stream, sizeof o->config.core.stream);
    simdisk_open(o->disk);
    if (node_open(&o->config, o->now, &o->node) != ERR_OK)
        broken("the node does not start");
    commit(o);
}

static void lose_power(struct office *o)
{
    simdisk_kill(o->disk);
    simdisk_crash(o->disk, true);
    node_close(o->node);
}

/* Submits a count, a correction or a note, of one of two names. */
static void submit(struct office *o)
{
    const uint64_t client = rng_below(&o->rng, CLIENTS);
    struct msg_request request = {.verb = VERB_COUNT,
                                  .amount = 1,
                                  .heard = node_position(o->node),
                                  .name = {rng_below(&o->rng, 2) ? 'a' : 'b'},
                                  .name_len = 1};

    o->config.random(&request.id, sizeof request.id);
    request.id.byte[0] = (uint8_t)client;
    if (rng_below(&o->rng, 3) == 0) {
        request.verb = VERB_REMEMBER;
        request.text = (struct msg_text){"on", 2};
    } else if (rng_below(&o->rng, 2) == 0) {
        request.correction = true;
        id_mark_correction(&request.id);
    }
    if (node_count(o->node, &request, client, o->now) != ERR_OK)
        broken("the node fails");
}

/* ---- the log ---- */

static bool check_event(void *figures, const struct event *event)
{
    const struct author *expected =
        &authors[event->change == EVENT_COUNT ? 0 : event->id.byte[0]];

    if (event->by.len != expected->len ||
        (expected->len > 0 &&
         memcmp(event->by.bytes, expected->text, expected->len) != 0) ||
        !id_equal(&event->operation, &expected->operation))
        broken("a change by client %u has the author \"%.*s\", or a wrong operation",
               event->id.byte[0], event->by.len,
               event->by.len > 0 ? event->by.bytes : "");
    ((uint64_t *)figures)[expected->len > 0 ? AUTHORED : ANONYMOUS]++;
    return true;
}

static enum err check_frame(void *decoder, const struct wal_frame *frame)
{
    struct block block;
    struct position position;

    if (block_peek(frame->bytes, frame->len, &position) &&
        (block_decode(frame->bytes, frame->len, &crypto_fast, &block) != ERR_OK ||
         !decoder_read(decoder, &block, NULL)))
        broken("a block cannot be decoded");
    return ERR_OK;
}

static void check_log(const struct office *o, void *figures)
{
    struct decoder decoder = {.fn = check_event, .arg = figures};
    struct wal_end end;

    if (wal_scan(o->config.disk, NULL, check_frame, &decoder, &end) != ERR_OK)
        broken("the log cannot be read");
    decoder_clear(&decoder);
}

static void run(const struct sim_options *options, struct sim_result *result)
{
    struct office o = {.now = {.mono_ms = 1, .wall_ms = START_MS}};

    *result = (struct sim_result){.simulated_ms = options->length_ms};
    trace_begin(options->seed, &o.now.mono_ms, options->verbose);
    mutants_set(options->mutant);
    rng_seed(&o.rng, options->seed, 26);
    author_set(&authors[1], "token", "anna", &(struct author_claim){.key = {"1", 1}});
    author_set(&authors[2], "token", "anna", &(struct author_claim){.key = {"", 0}});
    author_set(&authors[3], "token", "cleo", &(struct author_claim){.key = {"", 0}});
    o.config = lone_node_config(options->seed, START_MS, &o.disk);
    o.config.reply = ignore_response;
    o.config.core.author_of = author_of;
    start(&o);
    for (; o.now.mono_ms < options->length_ms; o.now.mono_ms += STEP_MS) {
        o.now.wall_ms += STEP_MS;
        submit(&o);
        if (rng_below(&o.rng, 8) == 0)
            commit(&o);
        if (rng_below(&o.rng, 200) == 0) {
            lose_power(&o);
            start(&o);
        }
    }
    commit(&o);
    check_log(&o, result->figure);
    lose_power(&o);
    simdisk_free(o.disk);
    result->hash = trace_hash();
}

static void print(const struct sim_result *sum)
{
    printf("changes      %" PRIu64 " with an author, %" PRIu64 " without\n",
           sum->figure[AUTHORED], sum->figure[ANONYMOUS]);
}

const struct kind kind_authors = {.option = " --authors",
                                  .length_ms = 60000,
                                  .seconds_max = 600,
                                  .mutants = &mutants_of_authors,
                                  .run = run,
                                  .print = print};
