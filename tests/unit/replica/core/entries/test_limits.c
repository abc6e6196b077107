/* tests/unit/replica/core/entries/test_limits.c: places and quotas of several nodes in one process; time is the test's. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "common/base/minmax.h"
#include "replica/core/entries/limit_index.h"
#include "replica/core/internal.h"
#include "tests/lib/cluster.h"
#include "tests/lib/history.h"

enum { NODES = 3, SEEDS = 20, ANSWER_MS = 600 };

static struct cluster *c;

static void begin(size_t nodes, uint64_t seed)
{
    c = cluster_new(nodes, seed);
    cluster_keep_order(c);
    cluster_run(c, 200);
}

static void end(void)
{
    if (c != NULL)
        cluster_free(c);
    c = NULL;
}
TestSuite(limits, .fini = end);

static struct core *core_at(size_t node)
{
    return node_core(cluster_node(c, node));
}

static struct msg_request question(enum verb verb, uint64_t call, int64_t max)
{
    return (struct msg_request){.verb = (uint8_t)verb,
                                .id = history_id(call),
                                .name_len = 5,
                                .name = "trunk",
                                .max = max};
}

static uint64_t begin_asking(size_t node, struct msg_request request)
{
    return cluster_question(c, node, &request);
}

static struct msg_response answer_to(size_t node, uint64_t completion_id)
{
    struct msg_response response;

    for (unsigned ms = 0; cluster_answers(c, node, completion_id, &response) == 0; ms++) {
        cr_assert_lt(ms, ANSWER_MS, "no answer");
        cluster_run(c, 1);
    }
    return response;
}

static enum status take(size_t node, uint64_t call, int64_t max)
{
    return answer_to(node, begin_asking(node, question(VERB_LIMIT, call, max))).status;
}

static int64_t in_use(size_t node)
{
    return core_slots_used(core_at(node), "trunk", 5);
}

/* Let time pass, while a worker of this node names these calls. */
static void last(uint64_t ms, size_t node, uint64_t first, uint64_t calls)
{
    struct msg_response response;

    for (uint64_t passed = 0; passed < ms; passed += LEASE_RENEW_MS) {
        for (uint64_t call = first; call < first + calls; call++)
            core_read(core_at(node),
                      &(struct msg_request){.verb = VERB_RENEW, .id = history_id(call)},
                      &response);
        cluster_run(c, min_u64(LEASE_RENEW_MS, ms - passed));
    }
}

static void cut(size_t node, bool cut)
{
    for (size_t i = 0; i < NODES; i++) {
        if (i == node)
            continue;
        cluster_cut(c, i, node, cut);
        cluster_cut(c, node, i, cut);
    }
}

Test(limits, of_callers_who_come_at_all_nodes_at_once_just_so_many_get_a_place)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        uint64_t completion_id[NODES];
        unsigned final = 0;

        begin(NODES, seed);
        for (size_t i = 0; i < sizeof completion_id / sizeof *completion_id; i++)
            completion_id[i] =
                begin_asking(i % NODES, question(VERB_LIMIT, 100 * seed + i, 2));
        for (size_t i = 0; i < sizeof completion_id / sizeof *completion_id; i++) {
            const enum status status = answer_to(i % NODES, completion_id[i]).status;

            cr_assert(status == STATUS_FINAL || status == STATUS_DENIED,
                      "seed %d, caller %zu: %s", (int)seed, i, status_name(status));
            final += status == STATUS_FINAL;
        }
        cluster_run(c, 200);
        cr_expect_eq(final, 2, "seed %d", (int)seed);
        cr_expect_eq(in_use(0), 2, "those who were refused keep nothing");
        cr_expect(cluster_equal(c));
        end();
    }
}

Test(limits, a_peer_that_has_written_the_highest_rank_stops_no_node)
{
    begin(NODES, 1);
    limit_index_of(core_component_state(core_at(1), COMPONENT_LIMITS))->top_rank =
        INT64_MAX - 1;
    cr_assert_eq(take(1, 1, 2), STATUS_FINAL);
    cr_expect_eq(take(0, 2, 2), STATUS_FINAL);
    cr_expect_eq(take(2, 3, 2), STATUS_DENIED);
}

Test(limits, a_place_lasts_while_its_call_is_named_and_30_s_longer)
{
    begin(NODES, 1);
    cr_assert_eq(take(0, 1, 2), STATUS_FINAL);
    cr_assert_eq(take(0, 2, 2), STATUS_FINAL);
    last(LEASE_TTL_MS - 2000, 0, 1, 1);
    cr_expect_eq(in_use(1), 2);
    last(4 * (uint64_t)LEASE_TTL_MS, 0, 1, 1);
    cr_expect_eq(in_use(1), 1);
    cr_expect_eq(take(2, 3, 2), STATUS_FINAL);
}

Test(limits, in_a_cut_both_sides_say_PROVISIONAL_and_count_the_others_places_for_30_s)
{
    begin(NODES, 1);
    cr_assert_eq(take(2, 1, 1), STATUS_FINAL);
    cut(2, true);
    cr_expect_eq(take(2, 2, 2), STATUS_PROVISIONAL);
    last(LEASE_TTL_MS - 3000, 2, 1, 2);
    cr_expect_eq(take(0, 3, 1), STATUS_DENIED);
    last(6000, 2, 1, 2);
    cr_expect_eq(take(0, 4, 1), STATUS_PROVISIONAL);
    cut(2, false);
    last(LEASE_RENEW_MS, 2, 1, 2);
    cr_expect_eq(in_use(0), 3, "no call is ended for it");
    cr_expect_eq(take(0, 4, 1), STATUS_PROVISIONAL, "and none is refused what it has");
    cr_expect_eq(take(1, 5, 3), STATUS_DENIED);
}

Test(limits, a_node_that_is_restored_does_not_say_FINAL_of_a_place_that_is_taken)
{
    struct msg_request other = question(VERB_LIMIT, 1, 1);

    begin(NODES, 1);
    other.name[0] = 'x';
    cr_assert_eq(answer_to(0, begin_asking(0, other)).status, STATUS_FINAL);
    cluster_backup(c, 0);
    for (uint64_t call = 2; call < 5; call++) { /* Ranks go up. */
        other.id = history_id(call);
        other.max = 9;
        cr_assert_eq(answer_to(1, begin_asking(1, other)).status, STATUS_FINAL);
    }
    cr_assert_eq(take(1, 10, 1), STATUS_FINAL);
    cluster_crash(c, 0);
    cluster_restore(c, 0);
    cluster_start(c, 0);
    cluster_run(c, 1);
    cr_assert_eq(in_use(0), 0, "it has forgotten");
    cr_expect_eq(take(0, 11, 1), STATUS_PROVISIONAL);
    cr_expect_eq(in_use(0), 2, "it has met its peers meanwhile");
}

Test(limits,
     a_node_that_starts_while_a_peer_is_dead_gives_places_if_limits_were_used_before)
{
    begin(NODES, 1);
    cluster_crash(c, 2);
    cluster_crash(c, 0);
    cluster_start(c, 0);
    cluster_run(c, 2000);
    cr_expect_eq(take(0, 1, 9), STATUS_UNAVAILABLE,
                 "the dead one may be an older version");
    cr_assert_eq(take(1, 2, 9), STATUS_PROVISIONAL);
    cr_assert_eq(in_use(0), 1);
    begin_asking(1, question(VERB_FREE, 2, 0));
    cluster_run(c, 200);
    cr_assert_eq(in_use(0), 0);
    cr_expect_eq(take(0, 3, 9), STATUS_PROVISIONAL);
}

static struct msg_response count(size_t node, uint64_t id, const char *of)
{
    struct msg_request request = question(VERB_COUNT, id, -1);

    request.amount = 2;
    request.of = (struct msg_text){of, (uint8_t)strlen(of)};
    return answer_to(node, begin_asking(node, request));
}

Test(limits, old_counts_of_a_quota_become_one_for_each_node_and_its_total_stays)
{
    const struct ordered_map *state;

    begin(2, 1);
    for (uint64_t id = 1; id <= 100; id++)
        cr_assert_eq(count(id % 2, id, "sim").number, 2 * (int64_t)id);
    cr_expect(count(0, 7, "sim").repeat, "at whichever node");
    cluster_run(c, 3 * (uint64_t)CORE_QUOTA_IDS_MS);
    state = core_component_state(core_at(0), COMPONENT_LIMITS);
    cr_expect_eq(ordered_map_count(state), 2 + 1, "and the mark that limits are used");
    cr_expect_eq(count(1, 101, "sim").number, 202);
    cluster_run(c, 200);
    cr_expect(cluster_equal(c));
}

Test(limits, places_keep_their_order_through_a_checkpoint_and_the_longest_keys_fit)
{
    char of[OF_MAX_BYTES], channel[TEXT_MAX_BYTES];
    struct msg_request request = {.verb = VERB_LIMIT,
                                  .max = 50,
                                  .name_len = NAME_MAX_BYTES,
                                  .of = {of, sizeof of},
                                  .text = {channel, sizeof channel}};
    const struct limit *limit;
    struct lease_key key;
    uint64_t rank = 0;

    memset(of, 'o', sizeof of);
    memset(channel, 'c', sizeof channel);
    memset(request.name, 'n', sizeof request.name);
    begin(1, 1);
    for (uint64_t call = 0; call < 50; call++) {
        request.id = history_id(1 + call * 37 % 50);
        cr_assert_eq(answer_to(0, begin_asking(0, request)).number, (int64_t)call + 1);
    }
    node_want_checkpoint(cluster_node(c, 0));
    cluster_run(c, 1000);
    cluster_crash(c, 0);
    cluster_start(c, 0);
    key = lease_key_of(&request, LEASE_SLOT);
    limit = limit_index_find_limit(
        limit_index_of(core_component_state(core_at(0), COMPONENT_LIMITS)), &key);
    cr_assert_not_null(limit);
    for (const struct lease *share = limit->leases; share != NULL; share = share->above)
        cr_expect_eq(share->rank, ++rank);
    cr_expect_eq(rank, 50);
}

Test(limits, a_share_is_written_as_FORMAT_md_says)
{
    struct msg_request request = question(VERB_LIMIT, 1, 30);
    struct lease_text text = {
        .amount = 1, .max = 300, .since_s = 5, .channel = {"A/b", 3}};
    char bytes[LEASE_TEXT_MAX];
    struct lease_key key;

    request.of = (struct msg_text){"k", 1};
    key = lease_key_of(&request, LEASE_SLOT);
    cr_expect_eq(key.len, 9 + ID_BYTES);
    cr_expect_arr_eq(key.bytes, "trunk\0k\0p", 9);
    cr_expect_arr_eq(key.bytes + 9, request.id.byte, ID_BYTES);
    cr_expect_eq(lease_text_write(&text, bytes), 7);
    cr_expect_arr_eq(bytes,
                     "\x01\xac\x02\x05"
                     "A/b",
                     7);
}

Test(limits, names_that_are_no_longer_used_do_not_add_up)
{
    struct core_limit limits[1000];

    begin(1, 1);
    for (uint64_t call = 1; call <= 400; call++) {
        struct msg_request request = question(VERB_LIMIT, call, 1);

        request.name_len =
            (uint8_t)snprintf(request.name, sizeof request.name, "day-%d", (int)call);
        cr_assert_eq(answer_to(0, begin_asking(0, request)).status, STATUS_FINAL);
        begin_asking(0, (struct msg_request){.verb = VERB_FREE, .id = request.id});
    }
    cr_expect_leq(core_limits(core_at(0), limits, 1000), 257);
    cr_expect_str_eq(limits[0].name, "day-400");
}
