/* tests/unit/replica/core/final/test_dedupe.c: callers who ask several nodes with the same id are counted once, and hear one number. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "replica/core/final.h"
#include "replica/core/peers.h"
#include "tests/lib/node_pair.h"

TestSuite(shared, .init = begin_numbers, .fini = end);

static int64_t total(const struct node *node, const char *counter)
{
    struct msg_request request = {.name_len = (uint8_t)strlen(counter)};
    struct msg_response response;

    memcpy(request.name, counter, request.name_len);
    core_get(node->core, &request, &response);
    return response.total;
}

Test(shared, a_caller_who_is_led_to_another_node_is_counted_once)
{
    call_anywhere(&a, 3, "hits", 2);
    ask_all(&a);
    expect_heard(3, STATUS_FINAL, 12);
    cr_expect_not(heard[3].repeat);
    call_anywhere(&b, 3, "hits", 2);
    ask_all(&b);
    expect_heard(3, STATUS_FINAL, 12);
    cr_expect(heard[3].repeat, "he is told that he was counted before");
    call(&b, 4, "hits", 1);
    pass(STEP_MS);
    expect_heard(4, STATUS_FINAL, 13);
    cr_expect_eq(total(&a, "hits"), 13);
    cr_expect_eq(total(&b, "hits"), 13);
}

Test(shared, the_node_that_asks_etcd_first_has_counted_him)
{
    call_anywhere(&a, 3, "hits", 1);
    call_anywhere(&a, 4, "hits", 1);
    call_anywhere(&b, 4, "hits", 1);
    ask_all(&b);
    expect_heard(4, STATUS_FINAL, 11);
    heard[4].status = 0;
    pass(STEP_MS);
    expect_heard(3, STATUS_FINAL, 12);
    expect_heard(4, STATUS_FINAL, 11);
    cr_expect_eq(total(&a, "hits"), 12);
    cr_expect_eq(total(&b, "hits"), 12);
}

Test(shared, the_first_number_is_known_though_its_node_is_dead)
{
    call_anywhere(&a, 7, "hits", 1);
    ask_all(&a);
    call(&a, 3, "hits", 1);
    call_anywhere(&a, 4, "hits", 1);
    call(&a, 5, "hits", 3);
    claim_unheard(&a);
    call(&b, 6, "hits", 1);
    ask_all(&b);
    call_anywhere(&b, 4, "hits", 1);
    ask_all(&b);
    expect_heard(4, STATUS_FINAL, 13);
    expect_heard(6, STATUS_FINAL, 17);
}

/* Caller 3 was counted at both nodes, and etcd no longer has the revision that gave him his number. */
static void forget_number(void)
{
    call_anywhere(&a, 3, "hits", 1);
    ask_all(&a);
    call(&a, 4, "hits", 1);
    ask_all(&a);
    cr_assert(store_compact(store, store_revision(store)));
    call_anywhere(&b, 3, "hits", 1);
    ask_all(&b);
}

Test(shared, nobody_can_tell_the_number_once_etcd_has_forgotten_that_revision)
{
    forget_number();
    expect_heard(3, STATUS_UNKNOWN, 0);
    call_anywhere(&b, 3, "hits", 1);
    expect_heard(3, STATUS_UNKNOWN, 0);
    pass(STEP_MS);
    cr_expect_eq(total(&b, "hits"), 12, "but he is counted once");
}

Test(shared, and_he_waits_for_nothing_when_he_asks_again)
{
    forget_number();
    core_set_copies(b.core, 2, WAIT_MS);
    call_anywhere(&b, 3, "hits", 1);
    expect_heard(3, STATUS_UNKNOWN, 0);
}

/* b holds his first count, but not the note of its FINAL number. */
Test(shared,
     if_nobody_can_tell_the_final_number_he_hears_the_one_that_his_first_count_had)
{
    call_anywhere(&a, 3, "hits", 1);
    commit(&a);
    share(&a, &b);
    ask_all(&a);
    call(&a, 4, "hits", 1);
    ask_all(&a);
    cr_assert(store_compact(store, store_revision(store)));
    heard[3].status = 0;
    for (int calls = 0; calls < 2; calls++) {
        call_anywhere(&b, 3, "hits", 1);
        ask_all(&b);
        expect_heard(3, STATUS_PROVISIONAL, 11);
        cr_expect(heard[3].repeat);
    }
}

Test(shared, more_ids_than_fit_into_one_claim_are_told_in_several)
{
    const uint64_t first = 10, past = CALLS; /* FINAL_IDS_MAX is 120 */

    for (uint64_t i = first; i < past; i++)
        call_anywhere(&a, i, "votes", 1);
    pass(STEP_MS);
    for (uint64_t i = first; i < past; i++)
        call_anywhere(&b, i, "votes", 1);
    pass(STEP_MS);
    for (uint64_t i = first; i < past; i++)
        expect_heard(i, STATUS_FINAL, (int64_t)(i - first + 1));
    cr_expect_eq(total(&b, "votes"), (int64_t)(past - first));
}

Test(shared, repeats_are_known_after_a_restart)
{
    call_anywhere(&a, 3, "hits", 1);
    ask_all(&a);
    call_anywhere(&b, 3, "hits", 1);
    ask_all(&b);
    restart_from_log(&b, 11);
    call_anywhere(&b, 3, "hits", 1);
    expect_heard(3, STATUS_FINAL, 11);
    restart_from_checkpoint(&b, 12);
    call_anywhere(&b, 3, "hits", 1);
    expect_heard(3, STATUS_FINAL, 11);
    cr_expect_eq(total(&b, "hits"), 10);
}

Test(shared, and_those_that_a_restart_interrupted_are_found_then)
{
    call_anywhere(&a, 3, "hits", 1);
    ask_all(&a);
    call_anywhere(&b, 3, "hits", 1);
    restart_from_checkpoint(&b, 11);
    pass(2000);
    call_anywhere(&b, 3, "hits", 1);
    expect_heard(3, STATUS_FINAL, 11);
    cr_expect_eq(total(&b, "hits"), 11);
}

Test(shared, a_count_that_a_copied_machine_has_told_of_is_not_taken_back)
{
    struct node copy;

    call_anywhere(&a, 3, "hits", 1);
    copy_begin(&copy, 11);
    cr_assert_eq(history_replay(&a.log, copy.core), ERR_OK);
    ask(&copy); /* which epoch is open */
    call(&copy, 4, "hits", 1);
    ask_all(&copy);
    expect_heard(4, STATUS_FINAL, 12);
    ask_all(&a);
    expect_heard(3, STATUS_FINAL, 11);
    cr_expect_eq(total(&a, "hits"), 11);
    copy_end(&copy);
}

/* etcd begins with nothing, and then people begin another epoch. */
static void lose_etcd(void)
{
    store_empty(store, CLUSTER + 1);
    pass(6000);
    cr_assert(giver_row(figures(&a).giver)->needs_new_epoch);
    core_new_epoch(a.core);
    pass(2000);
    cr_assert_eq(figures(&b).giver, GIVER_ETCD);
}

Test(shared, an_id_is_known_at_the_other_node_after_etcd_has_lost_its_data)
{
    call_anywhere(&a, 3, "hits", 1);
    call_anywhere(&a, 4, "hits", 1);
    pass(STEP_MS);
    restart_from_checkpoint(&b, 11);
    lose_etcd();
    call_anywhere(&b, 3, "hits", 1);
    expect_heard(3, STATUS_FINAL, 11);
    cr_expect(heard[3].repeat);
    restart_from_log(&b, 12);
    call_anywhere(&b, 4, "hits", 1);
    expect_heard(4, STATUS_FINAL, 12);
    cr_expect_eq(total(&b, "hits"), 12);
}

/* Its node was started while another one was away, and made a checkpoint before that came back. */
Test(shared, and_also_if_its_node_has_not_heard_all_others_since_a_start)
{
    call_anywhere(&a, 3, "hits", 1);
    pass(STEP_MS);
    peer_reads = 0;
    restart_from_log(&b, 11);
    restart_from_checkpoint(&b, 12);
    core_set_members(b.core, 1, READS_ENTRIES);
    lose_etcd();
    call_anywhere(&b, 3, "hits", 1);
    expect_heard(3, STATUS_FINAL, 11);
    cr_expect_eq(total(&b, "hits"), 11);
}

Test(shared, and_also_if_the_request_never_got_a_final_number)
{
    call_anywhere(&a, 3, "hits", 1);
    lose_etcd();
    call_anywhere(&b, 3, "hits", 1);
    expect_heard(3, STATUS_PROVISIONAL, 11);
    core_set_number_wait(b.core, WAIT_MS, true);
    call_anywhere(&b, 3, "hits", 1);
    expect_heard(3, STATUS_UNKNOWN, 0);
    cr_expect_eq(total(&b, "hits"), 11);
}

/* b is in the new epoch before it has heard what a had counted in the old one. */
Test(shared,
     what_another_node_counted_before_the_epoch_is_taken_back_though_it_was_heard_late)
{
    call_anywhere(&a, 3, "hits", 1);
    ask_all(&a);
    core_new_epoch(b.core);
    call_anywhere(&b, 3, "hits", 1);
    store_empty(store, CLUSTER + 1);
    pass(3000);
    call_anywhere(&b, 3, "hits", 1);
    expect_heard(3, STATUS_FINAL, 11);
    cr_expect_eq(total(&a, "hits"), 11);
    cr_expect_eq(total(&b, "hits"), 11);
}

Test(shared, another_amount_or_counter_with_a_known_id_is_an_error_at_every_node)
{
    call_anywhere(&a, 3, "hits", 1);
    ask_all(&a);
    share(&a, &b);
    call_anywhere(&b, 3, "hits", 4);
    expect_heard(3, STATUS_ERROR, 0);
    call_anywhere(&b, 3, "other", 1);
    expect_heard(3, STATUS_ERROR, 0);
    call_anywhere(&b, 3, "hits", 1);
    expect_heard(3, STATUS_FINAL, 11);
}

Test(shared, and_also_if_only_etcd_knows_it)
{
    call_anywhere(&a, 3, "hits", 1);
    ask_all(&a);
    call_anywhere(&b, 3, "hits", 4);
    ask_all(&b);
    expect_heard(3, STATUS_ERROR, 0);
    call_anywhere(&b, 3, "hits", 4);
    expect_heard(3, STATUS_ERROR, 0);
    pass(STEP_MS);
    call_anywhere(&b, 3, "hits", 4);
    expect_heard(3, STATUS_ERROR, 0);
    call_anywhere(&b, 3, "hits", 1);
    expect_heard(3, STATUS_FINAL, 11);
    cr_expect_eq(total(&b, "hits"), 11);
}

Test(shared, an_id_is_forgotten_after_a_day)
{
    const uint64_t hour = UINT64_C(3600) * 1000;

    call_anywhere(&a, 3, "hits", 1);
    ask_all(&a);
    now_ms += 24 * hour;
    store_set_time(store, now_ms);
    call_anywhere(&b, 3, "hits", 1);
    pass(STEP_MS);
    expect_heard(3, STATUS_FINAL, 11);
    now_ms += 2 * hour;
    store_set_time(store, now_ms);
    restart_from_log(&a, 11);
    cr_expect_eq(total(&a, "hits"), 11);
}
