/* tests/unit/replica/core/votes/test_votes.c: a voter is counted once, at whatever nodes he calls, for however long the vote lasts. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/core/checkpoint.h"
#include "replica/core/final.h"
#include "replica/core/peers.h"
#include "tests/lib/node_pair.h"

enum { VOTER = 5000 };

static void begin_votes(void);
TestSuite(votes, .init = begin_votes, .fini = end);
TestSuite(final_votes, .init = begin_numbers, .fini = end);

static int64_t total(const struct node *node, const char *counter)
{
    struct msg_request request = {.name_len = (uint8_t)strlen(counter)};
    struct msg_response response;

    memcpy(request.name, counter, request.name_len);
    core_get(node->core, &request, &response);
    return response.total;
}

/* Without asking etcd. */
static void meet(void)
{
    share(&a, &b);
    share(&b, &a);
    commit(&a);
    commit(&b);
}

/* They have one secret by then. */
static void begin_votes(void)
{
    begin();
    commit(&a);
    commit(&b);
    meet();
}

static void expect_equal(void)
{
    struct hash of_a, of_b;

    core_digest(a.core, &of_a);
    core_digest(b.core, &of_b);
    cr_expect(hash_equal(&of_a, &of_b));
}

Test(votes, a_second_call_hears_the_first_number_also_for_another_candidate)
{
    call_to_vote(&a, 1, VOTER, "song-1");
    call_to_vote(&a, 2, VOTER + 1, "song-1");
    expect_heard(2, STATUS_PROVISIONAL, 2);
    cr_expect_not(heard[2].repeat);
    call_to_vote(&a, 3, VOTER, "song-2");
    expect_heard(3, STATUS_PROVISIONAL, 1);
    cr_expect(heard[3].repeat);
    meet();
    call_to_vote(&b, 4, VOTER + 1, "song-1");
    expect_heard(4, STATUS_PROVISIONAL, 2);
    cr_expect(heard[4].repeat, "the other node knows him, too");
    cr_expect_eq(total(&b, "song-1"), 2);
    cr_expect_eq(total(&b, "song-2"), 0);
}

Test(votes, who_reaches_two_nodes_at_once_is_counted_once_when_they_meet)
{
    call_to_vote(&a, 1, VOTER, "song-1");
    now_ms += 10;
    call_to_vote(&b, 2, VOTER, "song-2");
    cr_expect_eq(total(&b, "song-2"), 1);
    meet();
    cr_expect_eq(total(&a, "song-1"), 1);
    cr_expect_eq(total(&b, "song-1"), 1);
    cr_expect_eq(total(&a, "song-2"), 0);
    cr_expect_eq(total(&b, "song-2"), 0);
    expect_equal();
}

Test(votes, nobody_is_forgotten_over_a_restart_and_many_other_counts)
{
    call_to_vote(&a, 1, VOTER, "song-1");
    for (uint64_t i = 0; i < 1000; i++)
        call(&a, 10 + i % 100, i % 100 == 0 ? "hits" : "other", 1);
    restart_from_checkpoint(&a, 50);
    call_to_vote(&a, 2, VOTER, "song-1");
    expect_heard(2, STATUS_PROVISIONAL, 1);
    cr_expect(heard[2].repeat);
    restart_from_log(&a, 51);
    call_to_vote(&a, 3, VOTER, "song-1");
    cr_expect(heard[3].repeat);
    cr_expect_eq(total(&a, "song-1"), 1);
}

Test(votes, none_is_taken_while_a_node_could_not_read_it)
{
    core_set_members(a.core, 1, BLOCK_FORMAT_EPOCH);
    call_to_vote(&a, 1, VOTER, "song-1");
    expect_heard(1, STATUS_UNAVAILABLE, 0);
    core_set_members(a.core, 1, READS_VOTES);
    call_to_vote(&a, 1, VOTER, "song-1");
    expect_heard(1, STATUS_PROVISIONAL, 1);
}

static void end_vote(struct node *node, uint64_t id, bool forget)
{
    const struct core_closing wanted = {
        .id = history_id(id), .forget = forget, .name_len = 5, .name = "final"};
    enum status status;

    cr_assert_eq(core_close(node->core, &wanted, BLOCK_MAX, &status), CORE_WAITS);
    cr_expect(status_has_number(status));
    commit(node);
}

Test(votes, a_closed_vote_takes_nobody_but_still_knows_who_voted)
{
    call_to_vote(&a, 1, VOTER, "song-1");
    end_vote(&a, 9000, false);
    meet();
    call_to_vote(&b, 2, VOTER, "song-1");
    expect_heard(2, STATUS_PROVISIONAL, 1);
    call_to_vote(&b, 3, VOTER + 1, "song-1");
    expect_heard(3, STATUS_DENIED, 0);
    cr_expect(heard[3].closed);
    call(&b, 4, "song-1", 1);
    expect_heard(4, STATUS_PROVISIONAL, 2);
    meet();
    expect_equal();
}

/* Both forget it at once, and a vote of before comes late. */
Test(votes, the_totals_stay_when_the_voters_are_forgotten)
{
    call_to_vote(&a, 1, VOTER, "song-1");
    now_ms += 10;
    call_to_vote(&b, 2, VOTER, "song-1");
    call_to_vote(&b, 3, VOTER + 1, "song-1");
    meet();
    cr_assert_eq(total(&a, "song-1"), 2);
    call_to_vote(&b, 4, VOTER + 2, "song-1");
    end_vote(&a, 9000, true);
    end_vote(&b, 9001, true);
    meet();
    cr_expect_eq(total(&a, "song-1"), 3);
    cr_expect_eq(total(&b, "song-1"), 3);
    expect_equal();
    restart_from_checkpoint(&a, 50);
    cr_expect_eq(total(&a, "song-1"), 3);
    expect_equal();
    restart_from_log(&a, 51);
    cr_expect_eq(total(&a, "song-1"), 3);
    expect_equal();
}

Test(final_votes, each_gets_one_final_number_which_every_node_knows)
{
    call_to_vote(&a, 1, VOTER, "hits");
    ask_all(&a);
    expect_heard(1, STATUS_FINAL, 11);
    call_to_vote(&b, 2, VOTER, "hits");
    ask_all(&b);
    expect_heard(2, STATUS_FINAL, 11);
    cr_expect(heard[2].repeat, "the nodes have not met, and etcd knows him");
    pass(STEP_MS);
    call_to_vote(&b, 3, VOTER, "hits");
    expect_heard(3, STATUS_FINAL, 11);
    cr_expect(heard[3].repeat);
    restart_from_checkpoint(&b, 60);
    call_to_vote(&b, 4, VOTER, "hits");
    expect_heard(4, STATUS_FINAL, 11);
    pass(1000);
    call(&b, 5, "hits", 1);
    pass(STEP_MS);
    expect_heard(5, STATUS_FINAL, 12);
    cr_expect_eq(total(&a, "hits"), 12);
    cr_expect_eq(total(&b, "hits"), 12);
    expect_equal();
}

/* What counted first by the clock need not be what etcd heard of first. */
Test(final_votes, the_one_that_asks_etcd_first_holds)
{
    call_to_vote(&a, 1, VOTER, "hits");
    now_ms += 10;
    call_to_vote(&b, 2, VOTER, "song-2");
    ask_all(&b);
    expect_heard(2, STATUS_FINAL, 1);
    pass(STEP_MS);
    expect_heard(1, STATUS_FINAL, 1);
    cr_expect(heard[1].repeat);
    cr_expect_eq(total(&a, "hits"), 10);
    cr_expect_eq(total(&b, "hits"), 10);
    cr_expect_eq(total(&a, "song-2"), 1);
    expect_equal();
}

/* He is counted at a, and calls b before etcd has answered a. */
static void call_again_at_once(void)
{
    call_to_vote(&a, 1, VOTER, "hits");
    share(&a, &b);
    call_to_vote(&b, 5, VOTER, "song-2");
    cr_expect_eq(heard[5].status, 0, "he waits");
}

Test(final_votes, who_calls_another_node_at_once_waits_for_the_number_that_he_got)
{
    call_again_at_once();
    call(&b, 6, "hits", 1);
    ask_all(&b);
    ask_all(&a);
    expect_heard(1, STATUS_FINAL, 12);
    share(&a, &b);
    commit(&b);
    expect_heard(5, STATUS_FINAL, 12);
    cr_expect(heard[5].repeat);
    cr_expect_eq(heard[5].total, 12, "of the counter that he was counted on");
    cr_expect_eq(total(&b, "song-2"), 0);
}

Test(final_votes, and_if_none_comes_hears_the_provisional_one_or_that_nobody_knows)
{
    call_again_at_once();
    core_set_number_wait(b.core, WAIT_MS, true);
    call_to_vote(&b, 6, VOTER, "hits");
    now_ms += WAIT_MS;
    commit(&b);
    expect_heard(5, STATUS_PROVISIONAL, 11);
    expect_heard(6, STATUS_UNKNOWN, 0);
}

Test(final_votes, the_total_is_of_the_counter_on_which_a_voter_was_counted_first)
{
    call_to_vote(&a, 1, VOTER, "hits");
    ask_all(&a);
    call_to_vote(&b, 2, VOTER, "song-2");
    ask_all(&b);
    expect_heard(2, STATUS_FINAL, 11);
    cr_expect_eq(heard[2].total, 11);
    pass(STEP_MS);
    call(&a, 3, "hits", 4);
    pass(STEP_MS);
    call_to_vote(&b, 4, VOTER, "song-2");
    expect_heard(4, STATUS_FINAL, 11);
    cr_expect_eq(heard[4].total, 15);
}

/* Ids of requests and voters that etcd has. */
static size_t ids_in_etcd(void)
{
    static const char all[] = "/tally/";
    const struct kv_op get = {.kind = KV_GET_PREFIX, .key = {all, strlen(all)}};
    const struct kv_request request = {.txn = {.then = &get, .then_count = 1}};
    const struct kv_result *found = store_ask(store, &request)->results;
    size_t ids = 0;

    for (size_t i = 0; i < found->count; i++)
        ids +=
            memmem(found->pairs[i].key.bytes, found->pairs[i].key.len, "/id/", 4) != NULL;
    return ids;
}

Test(final_votes, etcd_forgets_the_voters_of_a_forgotten_vote_and_nobody_else)
{
    const uint64_t first = 10, past = 190; /* more than one portion */

    for (uint64_t i = first; i < past; i++)
        call_to_vote(i % 2 == 0 ? &a : &b, i, VOTER + i, "hits");
    call_anywhere(&a, 3, "hits", 1);
    pass(STEP_MS);
    cr_assert_eq(ids_in_etcd(), past - first + 1);
    end_vote(&b, 9000, true);
    pass(1000);
    cr_expect_eq(ids_in_etcd(), 1);
    call_anywhere(&b, 3, "hits", 1);
    pass(STEP_MS);
    cr_expect(heard[3].repeat);
}

Test(final_votes, etcd_forgets_them_also_if_it_or_the_node_was_away)
{
    struct kv_request lost;

    call_to_vote(&a, 1, VOTER, "hits");
    ask_all(&a);
    end_vote(&a, 9000, true);
    cr_assert(core_etcd_request(a.core, &lost));
    tell_nothing(&a);
    cr_assert_eq(ids_in_etcd(), 1);
    restart_from_checkpoint(&a, 60);
    pass(1000);
    cr_expect_eq(ids_in_etcd(), 0);
}

/* etcd gets no claim of the node, and answers all else. */
static void ask_but_claim_nothing(struct node *node)
{
    struct kv_request request;

    core_set_time(node->core, now_ms);
    if (!core_etcd_request(node->core, &request))
        return;
    if (request.txn.compare_count > 0)
        tell_nothing(node);
    else
        tell(node, store_ask(store, &request));
}

/* Both nodes have removed the others by then, and do not look again. */
Test(final_votes, a_voter_of_whom_etcd_is_told_after_that_is_forgotten_after_a_day)
{
    const uint64_t hour = UINT64_C(3600) * 1000;

    call_to_vote(&a, 1, VOTER, "hits");
    end_vote(&b, 9000, true);
    share(&b, &a);
    for (uint64_t end = now_ms + 1000; now_ms < end; now_ms += STEP_MS) {
        ask_but_claim_nothing(&a);
        ask_all(&b);
    }
    pass(3000);
    cr_expect_eq(ids_in_etcd(), 1);
    now_ms += 26 * hour;
    store_set_time(store, now_ms);
    cr_expect_eq(ids_in_etcd(), 0);
}

/* The node had removed the voters in its former life, and had marked that in etcd. */
Test(final_votes, etcd_forgets_those_of_whom_a_restored_node_has_told_it)
{
    const size_t backup = a.log.count;

    call_to_vote(&a, 1, VOTER, "hits");
    pass(STEP_MS);
    end_vote(&b, 9000, true);
    pass(1000);
    cr_assert_eq(ids_in_etcd(), 0);
    while (a.log.count > backup)
        free(a.log.blocks[--a.log.count].bytes);
    a.shared = backup;
    restart_from_log(&a, 60);
    call_to_vote(&a, 2, VOTER + 1, "hits");
    ask_all(&a);
    cr_assert_eq(ids_in_etcd(), 1);
    restart_from_log(&a, 61);
    b.shared = 0;
    pass(1000);
    cr_expect_eq(ids_in_etcd(), 0);
}

/* The node was away for so long that it goes over to the other one's checkpoint. */
static void go_over(struct node *node, uint64_t stream, const struct node *to)
{
    size_t max = core_encoded_max(to->core);
    struct writer w = writer_of(malloc(max), max);
    struct core *new = new_core(node, stream);
    struct reader r;

    core_encode_state(to->core, &w);
    cr_assert_not(w.full);
    r = reader_of(w.start, w.len);
    cr_assert_eq(core_adopt(new, node->core, &r, SIZE_MAX), ERR_OK);
    cr_assert_eq(core_adopt_own(new, node->core), ERR_OK);
    cr_assert_eq(core_adopt_requests(new, node->core, SIZE_MAX), ERR_OK);
    core_take_over(new, node->core);
    core_free(node->core);
    node->core = new;
    free((void *)w.start);
}

/* By that it hears that the vote is forgotten, of which it has told etcd in between. */
Test(final_votes, etcd_forgets_them_also_if_the_node_hears_of_it_by_a_checkpoint)
{
    call_to_vote(&a, 1, VOTER, "hits");
    pass(STEP_MS);
    end_vote(&b, 9000, true);
    for (uint64_t end = now_ms + 1000; now_ms < end; now_ms += STEP_MS)
        ask_all(&b);
    cr_assert_eq(ids_in_etcd(), 0);
    call_to_vote(&a, 2, VOTER + 1, "hits");
    ask_all(&a);
    cr_assert_eq(ids_in_etcd(), 1);
    share(&a, &b);
    go_over(&a, 62, &b);
    pass(1000);
    cr_expect_eq(ids_in_etcd(), 0);
}
