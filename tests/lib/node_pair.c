#include "tests/lib/node_pair.h"

#include <criterion/criterion.h>
#include <sodium.h>
#include <stdlib.h>

#include "replica/core/final/internal.h"
#include "tests/lib/snapshot.h"

struct store *store;
struct node a = {.name = 1}, b = {.name = 2};
uint64_t now_ms = 100000;
static bool names_members = true;
struct msg_response heard[CALLS];
size_t requests_kept = 256;
uint8_t peer_reads = READS_LIMITS;

/* ---- nodes ---- */

static void reply(void *arg, uint64_t completion_id, const struct msg_response *response)
{
    (void)arg;
    cr_assert_eq(heard[completion_id].status, 0, "caller %d hears one answer",
                 (int)completion_id);
    heard[completion_id] = *response;
}

struct core *new_core(const struct node *node, uint64_t stream)
{
    const struct public_key peer =
        history_key(node->name == a.name ? b.name : a.name).public;
    struct core_config config = history_config(node->name, stream);
    struct core *core;

    config.requests = requests_kept;
    core = core_new(&config);
    cr_assert_not_null(core);
    cr_assert_eq(core_trust(core, &peer, 1), ERR_OK);
    core_set_members(core, 1, peer_reads);
    core_set_etcd_prefix(core, "/tally");
    core_set_number_wait(core, WAIT_MS, false);
    core_set_time(core, now_ms);
    return core;
}

void commit(struct node *node)
{
    core_set_time(node->core, now_ms);
    if (core_gathered(node->core) || core_has_joined(node->core))
        core_gather_unasked(node->core, BLOCK_MAX);
    if (core_gathered(node->core) || core_must_seal(node->core)) {
        core_merge_epochs(node->core);
        history_commit(&node->log, node->core, now_ms, reply, NULL);
    }
    core_respond(node->core, reply, NULL);
}

void share(struct node *from, struct node *to)
{
    struct core_record record;

    for (; from->shared < from->log.count; from->shared++)
        if (core_receive(to->core, from->log.blocks[from->shared].bytes,
                         from->log.blocks[from->shared].len, false,
                         &record) == CORE_ACCEPTED) {
            history_add(&to->log, record.bytes, record.len);
            cr_assert_eq(core_written(to->core, reply, NULL), ERR_OK);
        }
}

/* ---- what they ask of etcd ---- */

void tell(struct node *node, const struct kv_response *answer)
{
    core_etcd_response(node->core, answer);
    commit(node);
}

void tell_nothing(struct node *node)
{
    tell(node, &(struct kv_response){.outcome = KV_UNKNOWN});
}

/* Returns false if the node has nothing to ask now. */
bool ask(struct node *node)
{
    struct kv_request request;

    commit(node);
    /* It may wait a moment for more callers. */
    if (core_etcd_request_due(node->core) > now_ms &&
        core_etcd_request_due(node->core) <= now_ms + FINAL_BATCH_MS)
        now_ms = core_etcd_request_due(node->core);
    core_set_time(node->core, now_ms);
    if (!core_etcd_request(node->core, &request))
        return false;
    if (request.kind == KV_MEMBERS && !names_members)
        tell(node, &(struct kv_response){.outcome = KV_OK, .term = STORE_FIRST_TERM});
    else
        tell(node, store_ask(store, &request));
    /* Which members etcd has is asked beside what the tests are about. */
    return request.kind != KV_MEMBERS || ask(node);
}

void ask_all(struct node *node)
{
    while (ask(node))
        continue;
}

/* The node's next request is a claim. etcd does it, and the answer gets lost. */
void claim_unheard(struct node *node)
{
    struct kv_request request;

    cr_assert(core_etcd_request(node->core, &request));
    cr_assert_gt(request.txn.compare_count, 0);
    cr_assert(store_ask(store, &request)->succeeded);
    tell_nothing(node);
}

void pass(uint64_t ms)
{
    for (uint64_t end = now_ms + ms; now_ms < end; now_ms += STEP_MS) {
        ask_all(&a);
        share(&a, &b);
        ask_all(&b);
        share(&b, &a);
    }
}

/* ---- callers ---- */

void call_with(struct node *node, uint64_t caller, struct msg_request request)
{
    struct msg_response response = {.status = 0};

    request.heard = core_position(node->core);
    heard[caller].status = 0;
    if (core_count(node->core, &request, caller, BLOCK_MAX, &response) == CORE_RESPONDED)
        heard[caller] = response;
    commit(node);
}

void call(struct node *node, uint64_t caller, const char *counter, int32_t amount)
{
    call_with(node, caller, history_req(caller, counter, amount));
}

void call_for(struct node *node, uint64_t caller, uint32_t wait_ms)
{
    struct msg_request request = history_req(caller, "hits", 1);

    request.waits = true;
    request.wait_ms = wait_ms;
    call_with(node, caller, request);
}

void call_anywhere(struct node *node, uint64_t caller, const char *counter,
                   int32_t amount)
{
    struct msg_request request = history_req(caller, counter, amount);

    request.shared = true;
    call_with(node, caller, request);
}

void call_to_vote(struct node *node, uint64_t caller, uint64_t voter, const char *counter)
{
    struct msg_request request = history_req(caller, counter, 1);

    request.votes = true;
    request.voter = id_of_voter("final", 5, (const char *)&voter, sizeof voter);
    call_with(node, caller, request);
}

void expect_heard(uint64_t caller, enum status status, int64_t number)
{
    cr_expect_eq(heard[caller].status, status, "caller %d hears %s", (int)caller,
                 heard[caller].status != 0 ? status_name(heard[caller].status)
                                           : "nothing");
    cr_expect_eq(heard[caller].number, number, "caller %d hears number %d", (int)caller,
                 (int)heard[caller].number);
}

struct core_stats figures(const struct node *node)
{
    struct core_stats f;

    core_stats(node->core, &f);
    return f;
}

void begin(void)
{
    cr_assert_geq(sodium_init(), 0);
    store = store_new(CLUSTER);
    a.core = new_core(&a, 1);
    b.core = new_core(&b, 2);
    core_open(a.core);
    core_open(b.core);
}

void end(void)
{
    core_free(a.core);
    core_free(b.core);
    history_free(&a.log);
    history_free(&b.log);
    store_free(store);
}

/* Both give numbers, and know what etcd has of `hits`: ten were counted. */
void begin_numbers(void)
{
    begin();
    pass(2000);
    call(&a, 1, "hits", 5);
    ask_all(&a);
    call(&b, 2, "hits", 5);
    pass(STEP_MS);
    expect_heard(1, STATUS_FINAL, 5);
    expect_heard(2, STATUS_FINAL, 10);
}

void begin_numbers_of_old(void)
{
    names_members = false;
    begin_numbers();
}

void copy_begin(struct node *copy, uint64_t stream)
{
    *copy = (struct node){.name = a.name};
    copy->core = new_core(copy, stream);
    core_open(copy->core);
}

void copy_end(struct node *copy)
{
    core_free(copy->core);
    history_free(&copy->log);
}

/* From a checkpoint that is made now. */
void restart_from_checkpoint(struct node *node, uint64_t stream)
{
    size_t max = core_encoded_max(node->core), state_len;
    uint8_t *bytes = malloc(max);
    struct writer w = writer_of(bytes, max);
    struct reader state, own;

    cr_assert_not_null(bytes);
    state_len = snapshot_put(node->core, &w);
    cr_assert_not(w.full);
    core_free(node->core);
    node->core = new_core(node, stream);
    state = reader_of(bytes, state_len);
    own = reader_of(bytes + state_len, w.len - state_len);
    cr_assert_eq(core_decode_state(node->core, &state, SIZE_MAX), ERR_OK);
    cr_assert_eq(core_decode_own(node->core, &own), ERR_OK);
    cr_expect(reader_done(&own));
    core_open(node->core);
    free(bytes);
}

void restart_from_log(struct node *node, uint64_t stream)
{
    core_free(node->core);
    node->core = new_core(node, stream);
    cr_assert_eq(history_replay(&node->log, node->core), ERR_OK);
    core_open(node->core);
}
