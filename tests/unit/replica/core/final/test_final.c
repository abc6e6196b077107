/* tests/unit/replica/core/final/test_final.c: two nodes get FINAL numbers from a simulated etcd, which loses answers, history or everything. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/core/final.h"
#include "replica/core/final/registers.h"
#include "replica/core/peers.h"
#include "tests/lib/node_pair.h"
#include "tests/simulation/etcd/kv_copy.h"

TestSuite(epoch, .init = begin, .fini = end);
TestSuite(final, .init = begin_numbers, .fini = end);

/* ---- the first epoch ---- */

Test(epoch, it_opens_once_all_members_have_written_a_block_in_it)
{
    for (int i = 0; i < 100; i++, now_ms += STEP_MS)
        ask_all(&a);
    cr_expect_neq(figures(&a).epoch, 0);
    cr_expect_neq(figures(&a).giver, GIVER_ETCD, "the other node has not been heard");
    pass(2000);
    cr_expect_eq(figures(&a).giver, GIVER_ETCD);
    cr_expect_eq(figures(&b).giver, GIVER_ETCD);
    cr_expect_eq(figures(&a).epoch, figures(&b).epoch);
}

Test(epoch, it_does_not_open_while_a_member_that_is_heard_may_hold_more)
{
    core_set_member_state(a.core, 0, MEMBER_AHEAD);
    core_set_member_state(b.core, 0, MEMBER_AHEAD);
    pass(2000);
    cr_expect_neq(figures(&a).epoch, 0);
    cr_expect_neq(figures(&a).giver, GIVER_ETCD);
    core_set_member_state(a.core, 0, MEMBER_CAUGHT_UP);
    core_set_member_state(b.core, 0, MEMBER_CAUGHT_UP);
    pass(2000);
    cr_expect_eq(figures(&a).giver, GIVER_ETCD);
}

Test(epoch, none_begins_while_a_member_cannot_read_it)
{
    core_set_members(a.core, 1, BLOCK_FORMAT_PLAIN);
    core_set_members(b.core, 1, BLOCK_FORMAT_PLAIN);
    pass(2000);
    cr_expect_eq(figures(&a).epoch, 0);
}

Test(epoch, its_numbers_go_on_behind_what_was_counted_before)
{
    call(&a, 1, "hits", 7);
    expect_heard(1, STATUS_PROVISIONAL, 7);
    pass(2000);
    call(&b, 2, "hits", 1);
    pass(STEP_MS);
    expect_heard(2, STATUS_FINAL, 8);
}

/* ---- claims ---- */

Test(final, nodes_take_turns_without_gaps)
{
    call(&a, 3, "hits", 1);
    call(&b, 4, "hits", 1);
    ask_all(&b);
    ask_all(&a);
    call(&b, 5, "hits", -2);
    ask_all(&b);
    expect_heard(4, STATUS_FINAL, 11);
    expect_heard(3, STATUS_FINAL, 12);
    expect_heard(5, STATUS_FINAL, 10);
}

Test(final, more_counters_than_fit_into_one_claim_all_get_their_numbers)
{
    const uint64_t first = 10, past = first + 50; /* FINAL_COUNTERS_MAX is 40 */
    char name[8];

    for (uint64_t i = first; i < past; i++) {
        snprintf(name, sizeof name, "c%d", (int)i);
        call(&a, i, name, 3);
    }
    cr_expect_eq(figures(&a).unnumbered, past - first);
    pass(STEP_MS);
    for (uint64_t i = first; i < past; i++)
        expect_heard(i, STATUS_FINAL, 3);
    cr_expect_eq(figures(&a).unnumbered, 0);
}

Test(final, a_repeat_gets_the_same_number)
{
    call(&a, 1, "hits", 5);
    expect_heard(1, STATUS_FINAL, 5);
}

/* ---- answers that do not come ---- */

Test(final, the_number_of_a_lost_answer_is_found)
{
    call(&a, 3, "hits", 1);
    claim_unheard(&a);
    pass(1000);
    expect_heard(3, STATUS_FINAL, 11);
    call(&a, 4, "hits", 1);
    ask_all(&a);
    expect_heard(4, STATUS_FINAL, 12);
}

Test(final, and_also_if_another_node_has_claimed_since)
{
    call(&a, 3, "hits", 1);
    claim_unheard(&a);
    call(&b, 4, "hits", 1);
    ask_all(&b);
    pass(1000);
    expect_heard(3, STATUS_FINAL, 11);
    expect_heard(4, STATUS_FINAL, 12);
}

Test(final, but_not_if_etcd_has_forgotten_that_revision)
{
    call(&a, 3, "hits", 1);
    claim_unheard(&a);
    call(&b, 4, "hits", 1);
    ask_all(&b);
    cr_assert(store_compact(store, store_revision(store)));
    pass(2000);
    expect_heard(3, STATUS_PROVISIONAL, 11);
    expect_heard(4, STATUS_FINAL, 12);
    call(&a, 5, "hits", 1);
    ask_all(&a);
    expect_heard(5, STATUS_FINAL, 13);
}

/* The node's next request, which is still on its way when the node gives up waiting. */
static struct kv_request *delayed(struct node *node)
{
    struct kv_request request, *copy;

    cr_assert(core_etcd_request(node->core, &request));
    copy = malloc(sizeof *copy + kv_request_size(&request));
    cr_assert_not_null(copy);
    kv_request_copy(copy, &request, copy + 1);
    tell_nothing(node);
    return copy;
}

Test(final, a_claim_that_comes_late_is_not_done_again)
{
    struct kv_request *late;

    call(&a, 3, "hits", 1);
    late = delayed(&a);
    pass(1000);
    expect_heard(3, STATUS_FINAL, 11);
    cr_expect_not(store_ask(store, late)->succeeded);
    free(late);
}

Test(final, a_claim_that_comes_just_before_its_repeat_is_done_once)
{
    struct kv_request *late;

    call(&a, 3, "hits", 1);
    late = delayed(&a);
    now_ms += 1000;
    cr_assert(ask(&a), "it reads its register");
    cr_expect(store_ask(store, late)->succeeded);
    ask_all(&a);
    expect_heard(3, STATUS_FINAL, 11);
    call(&b, 4, "hits", 1);
    ask_all(&b);
    expect_heard(4, STATUS_FINAL, 12);
    free(late);
}

/* The node joins a cluster, loses its disk, and gets its blocks back from another node. */
Test(epoch, what_a_node_said_while_it_was_alone_stays_final)
{
    cr_assert_eq(core_trust(a.core, NULL, 0), ERR_OK);
    call(&a, 3, "hits", 4);
    expect_heard(3, STATUS_FINAL, 4);
    share(&a, &b);
    copy_end(&a);
    copy_begin(&a, 21);
    share(&b, &a);
    call(&a, 3, "hits", 4);
    expect_heard(3, STATUS_FINAL, 4);
    restart_from_checkpoint(&a, 22);
    call(&a, 3, "hits", 4);
    expect_heard(3, STATUS_FINAL, 4);
    restart_from_log(&a, 23);
    call(&a, 3, "hits", 4);
    expect_heard(3, STATUS_FINAL, 4);
}

/* ---- more voters in one block than a claim tells etcd of ---- */

enum { VOTERS = 160 }; /* FINAL_IDS_MAX is 120 */

/* So many vote at b, and their block is not written yet. Returns how many it has room for. */
static uint64_t gather_voters(uint64_t voters)
{
    struct msg_request request = history_req(0, "song", 1);
    struct msg_response response;

    commit(&b); /* With the secret that hides voters. */
    request.votes = true;
    for (uint64_t voter = 1; voter <= voters; voter++) {
        request.voter = id_of_voter("final", 5, (const char *)&voter, sizeof voter);
        if (core_count(b.core, &request, 0, BLOCK_MAX, &response) != CORE_WAITS)
            return voter - 1;
    }
    return voters;
}

static void write_voters(void)
{
    history_commit(&b.log, b.core, now_ms, history_no_reply, NULL);
}

/* A peer tells of the epoch meanwhile. The node is then started again, and knows all voters from its log. */
Test(epoch, a_televote_in_which_it_begins_gets_its_numbers)
{
    ask_all(&a);
    cr_assert_neq(figures(&a).epoch, 0);
    gather_voters(VOTERS);
    core_observe_epoch(b.core, figures(&a).epoch);
    write_voters();
    restart_from_log(&b, 12);
    pass(2000);
    call(&b, 5, "hits", 1);
    ask_all(&b);
    expect_heard(5, STATUS_FINAL, 1);
    cr_expect_eq(figures(&b).unnumbered, 0);
}

/* Released versions entered the epoch at once, so their logs may have such a block. */
Test(epoch, a_block_with_more_voters_than_a_claim_can_tell_of_gets_its_numbers)
{
    gather_voters(VOTERS);
    core_new_epoch(b.core);
    write_voters();
    for (; figures(&b).giver != GIVER_ETCD; now_ms += STEP_MS) {
        share(&b, &a);
        commit(&a);
        share(&a, &b);
        ask(&b);
    }
    restart_from_log(&b, 12);
    cr_assert_eq(figures(&b).unnumbered, 1);
    pass(2000);
    cr_expect_eq(figures(&b).unnumbered, 0);
    call(&b, 5, "song", 1);
    ask_all(&b);
    expect_heard(5, STATUS_FINAL, VOTERS + 1);
    call_to_vote(&a, 6, VOTERS, "song");
    expect_heard(6, STATUS_FINAL, VOTERS);
}

/* He is the last one in the block. */
Test(epoch, and_whoever_got_a_number_at_another_node_is_counted_once)
{
    commit(&a);
    commit(&b);
    share(&a, &b);
    share(&b, &a);
    gather_voters(VOTERS);
    core_new_epoch(b.core);
    core_observe_epoch(a.core, figures(&b).epoch);
    call_to_vote(&a, 6, VOTERS, "song");
    write_voters();
    share(&a, &b);
    share(&b, &a);
    for (; figures(&b).giver != GIVER_ETCD; now_ms += STEP_MS)
        ask(&b);
    ask_all(&a);
    share(&a, &b);
    ask_all(&b);
    call(&b, 5, "song", 1);
    ask_all(&b);
    expect_heard(5, STATUS_FINAL, VOTERS + 1);
    share(&b, &a);
    call_to_vote(&b, 7, VOTERS, "song");
    expect_heard(7, STATUS_FINAL, 1);
}

Test(epoch, and_so_does_a_block_that_is_full_of_voters)
{
    uint64_t voters;

    end();
    requests_kept = 1 << 14;
    begin();
    voters = gather_voters(UINT64_MAX);
    cr_assert_gt(voters, 5000);
    core_new_epoch(b.core);
    write_voters();
    pass(2000);
    call(&b, 5, "song", 1);
    ask_all(&b);
    expect_heard(5, STATUS_FINAL, (int64_t)voters + 1);
}

/* ---- copied machines ---- */

/* Both write block 2 of the same stream. The register names that, and the hash tells whose it is. */
Test(epoch, a_claim_of_a_copy_is_not_taken_for_this_node_s)
{
    struct node copy;

    copy_begin(&copy, 1);
    ask(&b);
    share(&b, &a);
    b.shared = 0;
    share(&b, &copy);
    commit(&copy);
    pass(2000);
    ask_all(&copy);
    call(&a, 3, "hits", 1);
    ask_all(&a);
    call(&copy, 4, "hits", 1);
    ask_all(&copy);
    expect_heard(3, STATUS_FINAL, 1);
    expect_heard(4, STATUS_FINAL, 2);
    copy_end(&copy);
}

Test(final, an_old_copy_of_the_disk_gets_numbers_of_its_own)
{
    struct node copy;

    copy_begin(&copy, 11);
    cr_assert_eq(history_replay(&a.log, copy.core), ERR_OK);
    ask_all(&copy);
    call(&a, 3, "hits", 1);
    ask_all(&a);
    call(&copy, 4, "hits", 1);
    ask_all(&copy);
    call(&a, 5, "hits", 1);
    ask_all(&a);
    expect_heard(3, STATUS_FINAL, 11);
    expect_heard(4, STATUS_FINAL, 12);
    expect_heard(5, STATUS_FINAL, 13);
    copy_end(&copy);
}

Test(final, what_gathers_when_an_epoch_begins_is_counted_once_in_that)
{
    struct msg_request request = history_req(3, "hits", 1);
    struct msg_response response;

    request.shared = true;
    cr_assert_eq(core_count(a.core, &request, 3, BLOCK_MAX, &response), CORE_WAITS);
    core_new_epoch(a.core);
    commit(&a);
    pass(2000);
    call_anywhere(&a, 3, "hits", 1);
    expect_heard(3, STATUS_FINAL, 11);
    call_anywhere(&b, 3, "hits", 1);
    ask_all(&b);
    expect_heard(3, STATUS_FINAL, 11);
}

/* A node that starts again reads the same from its log. */
Test(epoch, etcd_is_told_of_a_voter_whose_vote_gathers_when_it_begins)
{
    struct msg_request request = history_req(3, "song", 1);
    struct msg_response response;

    commit(&b); /* With the secret that hides voters. */
    request.votes = true;
    request.voter = id_of_voter("final", 5, "1", 1);
    cr_assert_eq(core_count(b.core, &request, 3, BLOCK_MAX, &response), CORE_WAITS);
    core_new_epoch(b.core);
    commit(&b);
    pass(2000);
    request.id.byte[0]++;
    call_with(&a, 4, request);
    expect_heard(4, STATUS_FINAL, 1);
    cr_expect(heard[4].repeat);
}

/* ---- callers who wait ---- */

Test(final, who_has_waited_for_too_long_hears_the_provisional_number)
{
    call(&a, 3, "hits", 1);
    now_ms += WAIT_MS - 1;
    commit(&a);
    cr_expect_eq(heard[3].status, 0);
    now_ms++;
    commit(&a);
    expect_heard(3, STATUS_PROVISIONAL, 11);
}

Test(final, and_all_others_wait_as_long_as_they_may)
{
    call_for(&a, 3, 20);
    now_ms += 20;
    commit(&a);
    expect_heard(3, STATUS_PROVISIONAL, 11);
    call(&a, 4, "hits", 1);
    cr_expect_eq(heard[4].status, 0, "how long one waits says nothing of etcd");
    ask_all(&a);
    expect_heard(4, STATUS_FINAL, 12);
}

Test(final, nobody_waits_for_an_etcd_that_was_taken_out_of_tally_conf)
{
    call(&a, 3, "hits", 1);
    core_set_etcd_prefix(a.core, NULL);
    commit(&a);
    expect_heard(3, STATUS_PROVISIONAL, 11);
    cr_expect_eq(figures(&a).giver, GIVER_EACH);
}

Test(final, or_that_nobody_knows_if_tally_conf_says_so)
{
    core_set_number_wait(a.core, WAIT_MS, true);
    call(&a, 3, "hits", 1);
    now_ms += WAIT_MS;
    commit(&a);
    cr_expect_eq(heard[3].status, STATUS_UNKNOWN);
}

/* Etcd answers a node that was just started, but never when it is asked for its members. */
static void ask_without_members(bool by_store)
{
    const struct kv_response refused = {.outcome = KV_REFUSED, .from_store = by_store};
    struct kv_request request;

    pass(STEP_MS);
    restart_from_log(&b, 21);
    for (int i = 0; i < 20; i++, now_ms += 1000) {
        core_set_time(b.core, now_ms);
        if (core_etcd_request(b.core, &request))
            tell(&b, request.kind == KV_MEMBERS ? &refused : store_ask(store, &request));
    }
}

Test(final, an_etcd_that_names_its_members_to_nobody_is_believed)
{
    ask_without_members(true);
    cr_expect_eq(figures(&b).giver, GIVER_ETCD);
}

Test(final, who_cannot_ask_etcd_for_its_members_does_not_take_that_for_a_refusal)
{
    ask_without_members(false);
    cr_expect_neq(figures(&b).giver, GIVER_ETCD);
}

Test(final, nobody_waits_while_etcd_is_known_to_be_away)
{
    struct kv_request request;

    cr_expect_eq(core_number_status(a.core), STATUS_FINAL);
    for (uint64_t end_ms = now_ms + 10000; now_ms < end_ms; now_ms += STEP_MS) {
        core_set_time(a.core, now_ms);
        if (core_etcd_request(a.core, &request))
            tell_nothing(&a);
    }
    cr_expect_eq(core_number_status(a.core), STATUS_PROVISIONAL);
    call(&a, 3, "hits", 1);
    expect_heard(3, STATUS_PROVISIONAL, 11);
    pass(2000);
    cr_expect_eq(core_number_status(a.core), STATUS_FINAL);
}

/* Others may still hold what the one that is gone has said, so its own order is not enough. */
Test(final, the_last_node_that_is_left_gets_them_from_etcd)
{
    call(&a, 3, "hits", 1);
    ask_all(&a);
    cr_assert_eq(core_trust(a.core, NULL, 0), ERR_OK);
    core_set_members(a.core, 0, READS_VOTES);
    cr_expect_eq(figures(&a).giver, GIVER_ETCD);
    call(&a, 4, "hits", 1);
    ask_all(&a);
    expect_heard(4, STATUS_FINAL, 12);
    core_new_epoch(a.core);
    pass(2000);
    call(&a, 5, "hits", 1);
    ask_all(&a);
    expect_heard(5, STATUS_FINAL, 13);
}

/* ---- an etcd that is not what it was ---- */

/* A new epoch, as an administrator begins it, goes on above all numbers that were said. */
static void expect_cure(int64_t next)
{
    uint64_t epoch = figures(&a).epoch;

    core_new_epoch(a.core);
    pass(2000);
    cr_expect_gt(figures(&b).epoch, epoch);
    call(&b, 90, "hits", 1);
    ask_all(&b);
    expect_heard(90, STATUS_FINAL, next);
}

Test(final, an_etcd_that_has_lost_the_epoch_gives_no_numbers_until_people_begin_another)
{
    store_empty(store, CLUSTER + 1);
    call(&a, 3, "hits", 1);
    pass(10000);
    expect_heard(3, STATUS_PROVISIONAL, 11);
    cr_expect_eq(figures(&a).giver, GIVER_LOST);
    cr_expect_eq(figures(&b).giver, GIVER_LOST);
    expect_cure(12);
}

Test(final, an_old_copy_of_etcd_gives_no_number_again)
{
    struct store *copy = store_copy(store);

    call(&a, 3, "hits", 1);
    ask_all(&a);
    expect_heard(3, STATUS_FINAL, 11);
    store_restore(store, copy, CLUSTER);
    store_free(copy);
    call(&a, 4, "hits", 1);
    pass(WAIT_MS);
    expect_heard(4, STATUS_PROVISIONAL, 12);
    cr_expect_eq(figures(&a).giver, GIVER_ROLLED_BACK);
    expect_cure(13);
}

/* Somebody else's changes, so that the revision says nothing. */
static void change_others(void)
{
    const struct kv_op put = {.kind = KV_PUT, .key = {"x", 1}};
    const struct kv_request request = {.txn = {.then = &put, .then_count = 1}};

    for (int i = 0; i < 100; i++)
        store_ask(store, &request);
}

/* As --force-new-cluster starts it. What it lacks, nobody tells: its revision is higher than any that was seen. */
Test(final, an_etcd_that_was_started_anew_from_one_old_member_gives_no_number_again)
{
    struct store *copy = store_copy(store);

    call(&b, 3, "hits", 1);
    ask_all(&b);
    expect_heard(3, STATUS_FINAL, 11);
    restart_from_log(&a, 11);
    store_restore(store, copy, CLUSTER);
    store_free(copy);
    for (int i = 0; i < 10; i++)
        change_others();
    store_set_members(store, (const uint64_t[]){3}, 1);
    call(&a, 4, "hits", 1);
    ask_all(&a);
    pass(WAIT_MS);
    expect_heard(4, STATUS_PROVISIONAL, 11);
    cr_expect_eq(figures(&a).giver, GIVER_ROLLED_BACK);
    expect_cure(13);
}

Test(final, members_of_etcd_that_come_and_go_change_nothing)
{
    store_set_members(store, (const uint64_t[]){1, 2, 9}, 3);
    pass(10000);
    store_set_members(store, (const uint64_t[]){1, 9}, 2);
    pass(10000);
    call(&a, 3, "hits", 1);
    ask_all(&a);
    expect_heard(3, STATUS_FINAL, 11);
}

Test(final, a_node_that_has_heard_of_a_number_notices_an_old_copy_too)
{
    struct store *copy = store_copy(store);

    call(&a, 3, "hits", 1);
    ask_all(&a);
    store_restore(store, copy, CLUSTER);
    store_free(copy);
    change_others();
    share(&a, &b);
    call(&b, 4, "hits", 1);
    ask_all(&b);
    expect_heard(4, STATUS_PROVISIONAL, 12);
    cr_expect_eq(figures(&b).giver, GIVER_ROLLED_BACK);
}

Test(final, and_one_that_counts_nothing)
{
    struct store *copy = store_copy(store);

    pass(6000);
    store_restore(store, copy, CLUSTER);
    store_free(copy);
    change_others();
    pass(6000);
    cr_expect_eq(figures(&a).giver, GIVER_ROLLED_BACK);
    cr_expect_eq(figures(&b).giver, GIVER_ROLLED_BACK);
}

Test(final, nodes_that_hold_the_same_have_the_same_state_though_etcd_went_back)
{
    struct store *copy = store_copy(store);
    struct hash of_a, of_b;

    call(&a, 3, "hits", 1);
    ask_all(&a);
    store_restore(store, copy, CLUSTER);
    store_free(copy);
    call(&b, 4, "hits", 5);
    ask_all(&b);
    share(&a, &b);
    share(&b, &a);
    core_digest(a.core, &of_a);
    core_digest(b.core, &of_b);
    cr_expect(hash_equal(&of_a, &of_b));
}

/* Puts it in the place of all values that etcd has. */
static void spoil(const char *value)
{
    const struct kv_op all = {.kind = KV_GET_PREFIX};
    struct kv_request request = {.txn = {.then = &all, .then_count = 1}};
    const struct kv_response *answer = store_ask(store, &request);
    size_t count = answer->results[0].count;
    struct kv_op put[16];
    uint8_t keys[16][REGISTER_KEY_MAX];

    cr_assert_leq(count, 16);
    for (size_t i = 0; i < count; i++) {
        const struct kv_bytes *key = &answer->results[0].pairs[i].key;

        memcpy(keys[i], key->bytes, key->len);
        put[i] = (struct kv_op){
            .kind = KV_PUT, .key = {keys[i], key->len}, .value = {value, strlen(value)}};
    }
    request.txn = (struct kv_txn){.then = put, .then_count = count};
    cr_assert_eq(store_ask(store, &request)->outcome, KV_OK);
}

Test(final, values_that_no_node_writes_give_no_numbers)
{
    spoil("what is this?");
    call(&a, 3, "hits", 1);
    pass(WAIT_MS);
    expect_heard(3, STATUS_PROVISIONAL, 11);
    cr_expect_eq(figures(&a).giver, GIVER_BAD_DATA);
}

/* ---- restarts ---- */

/* It comes back without anything, and gets what the other one has. */
static void lose_disk(struct node *node, struct node *other, uint64_t stream)
{
    core_free(node->core);
    history_free(&node->log);
    node->shared = other->shared = 0;
    node->core = new_core(node, stream);
    core_open(node->core);
}

Test(final, a_new_epoch_goes_on_above_numbers_whose_counts_are_lost)
{
    call(&a, 3, "hits", 5);
    ask_all(&a);
    expect_heard(3, STATUS_FINAL, 15);
    lose_disk(&a, &b, 11);
    pass(1000);
    expect_cure(16);
}

Test(final, and_also_if_only_a_note_of_another_node_tells_of_them)
{
    call(&a, 3, "hits", 5);
    ask_all(&a);
    lose_disk(&a, &b, 11);
    call(&b, 4, "hits", 1);
    ask_all(&b);
    expect_heard(4, STATUS_FINAL, 16);
    store_empty(store, CLUSTER + 1);
    pass(1000);
    expect_cure(17);
}

/* b has given 11 to 15 and was started again. Of its blocks, that with the new epoch comes first. */
Test(final, a_new_epoch_waits_for_blocks_that_got_lost_on_their_way)
{
    size_t lost = b.shared, later;

    call(&b, 3, "hits", 5);
    ask_all(&b);
    expect_heard(3, STATUS_FINAL, 15);
    later = b.log.count;
    restart_from_log(&b, 12);
    store_empty(store, CLUSTER + 1);
    core_new_epoch(a.core);
    commit(&a);
    share(&a, &b);
    commit(&b);
    b.shared = later;
    share(&b, &a);
    for (int i = 0; i < 40; i++, now_ms += STEP_MS)
        ask_all(&a);
    cr_expect_neq(figures(&a).giver, GIVER_ETCD);
    b.shared = lost;
    share(&b, &a);
    pass(1000);
    call(&a, 4, "hits", 1);
    ask_all(&a);
    expect_heard(4, STATUS_FINAL, 16);
}

Test(final, counts_in_a_checkpoint_get_their_numbers_after_the_restart)
{
    call(&a, 3, "hits", 1);
    call(&a, 4, "votes", 2);
    call(&a, 5, "hits", 1);
    restart_from_checkpoint(&a, 11);
    cr_expect_eq(figures(&a).unnumbered, 2);
    pass(2000);
    call(&a, 3, "hits", 1);
    call(&a, 4, "votes", 2);
    call(&a, 5, "hits", 1);
    expect_heard(3, STATUS_FINAL, 11);
    expect_heard(4, STATUS_FINAL, 2);
    expect_heard(5, STATUS_FINAL, 12);
}

Test(final, numbers_in_a_checkpoint_are_said_again_after_the_restart)
{
    restart_from_checkpoint(&a, 11);
    call(&a, 1, "hits", 5);
    expect_heard(1, STATUS_FINAL, 5);
}

Test(final, the_number_of_a_claim_that_a_crash_cut_off_is_found)
{
    call(&a, 3, "hits", 1);
    claim_unheard(&a);
    restart_from_log(&a, 11);
    call(&b, 4, "hits", 1);
    ask_all(&b);
    pass(2000);
    call(&a, 3, "hits", 1);
    expect_heard(3, STATUS_FINAL, 11);
    expect_heard(4, STATUS_FINAL, 12);
}

/* ---- clusters that meet ---- */

TestSuite(final_clusters, .init = begin, .fini = end);

/* Each numbers its callers as if there were no other node. Its cluster's name in etcd is drawn from the stream's id. */
static void begin_apart(struct node *node, uint64_t stream, uint64_t caller,
                        int32_t amount)
{
    core_free(node->core);
    node->core = new_core(node, stream);
    core_open(node->core);
    core_set_members(node->core, 0, READS_VOTES);
    for (unsigned i = 0; i < 60; i++, now_ms += STEP_MS)
        ask_all(node);
    call(node, caller, "hits", amount);
    ask_all(node);
    expect_heard(caller, STATUS_FINAL, amount);
}

Test(final_clusters, go_on_above_the_numbers_that_both_have_given)
{
    begin_apart(&a, 0x11111111, 1, 5);
    begin_apart(&b, 0x22222222, 2, 7);
    core_set_members(a.core, 1, READS_VOTES);
    core_set_members(b.core, 1, READS_VOTES);
    pass(5000);
    call(&a, 3, "hits", 1);
    ask_all(&a);
    expect_heard(3, STATUS_FINAL, 13);
    pass(STEP_MS);
    call(&b, 4, "hits", 1);
    ask_all(&b);
    expect_heard(4, STATUS_FINAL, 14);
}
