/* tests/unit/replica/core/final/test_claims.c: which counts of a node's own wait for FINAL numbers, and which number each of them gets. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "replica/core/final/claims.h"
#include "replica/tables/counters.h"

static struct claims claims;
static struct item hits, votes;
static struct request requests[8]; /* number n stands in block n of the node's stream 1 */

static void end(void)
{
    claims_clear(&claims);
}

TestSuite(claims, .fini = end);

static struct own_position block(uint64_t number)
{
    return (struct own_position){1, number};
}

/* A count in a block of its own, with the provisional number -1. */
static void count(struct item *item, uint64_t number, int64_t amount)
{
    requests[number] = (struct request){
        .item = item, .value = amount, .number = -1, .place = block(number)};
    cr_assert(claims_add_request(&claims, &requests[number]));
    cr_assert(claims_add_count(&claims, item, amount, block(number)));
}

/* Counts of this amount, up to that block, have their numbers; the greatest is `last`. */
static void settle(struct item *item, uint64_t until, int64_t amount, int64_t last)
{
    const struct assignment note = {.last = last, .amount = amount, .revision = 1};

    claims_settle(&claims, item, &note, block(until), true);
}

static void expect_final(uint64_t number, int64_t expected)
{
    cr_expect_eq(requests[number].state, NUMBER_FINAL, "block %d", (int)number);
    cr_expect_eq(requests[number].number, expected, "block %d", (int)number);
}

Test(claims, a_durable_count_is_claimed_until_it_has_its_number)
{
    cr_expect_eq(claims_open_count(&claims), 0);
    count(&hits, 1, 2);
    cr_expect_eq(claims_open_count(&claims), 1);
    cr_expect_eq(claims.open->amount, 2);
    settle(&hits, 1, 2, 50);
    cr_expect_eq(claims_open_count(&claims), 0);
    expect_final(1, 50);
}

Test(claims, the_counts_of_one_claim_get_their_numbers_in_their_order)
{
    count(&hits, 1, 1);
    count(&hits, 2, 10);
    count(&hits, 3, -3);
    settle(&hits, 3, 8, 108);
    expect_final(1, 101);
    expect_final(2, 111);
    expect_final(3, 108);
}

Test(claims, a_correction_downwards_hides_no_number_of_those_after_it)
{
    count(&hits, 1, -3);
    count(&hits, 2, 1);
    settle(&hits, 2, -2, 98);
    expect_final(1, 97);
    expect_final(2, 98);
}

/* As after a restore: the claim covered less than is here now, or what a peer has yet to give back. */
Test(claims,
     a_note_about_other_counts_than_those_that_are_remembered_gives_them_no_numbers)
{
    count(&hits, 1, 1);
    count(&hits, 2, 10);
    settle(&hits, 2, 1, 101);
    count(&hits, 4, 1);
    settle(&hits, 5, 14, 635);
    for (unsigned i = 1; i <= 4; i += i)
        cr_expect_eq(requests[i].state, NUMBER_OF_STREAM, "block %u", i);
    cr_expect_eq(claims_open_count(&claims), 0);
}

/* A disk is restored that has the first count, which is forgotten. This run counts 5, and then a peer gives back the notes of the
 * run that the disk has lost. */
Test(claims, notes_of_a_lost_run_take_nothing_from_what_this_run_has_to_claim)
{
    const struct assignment one = {.last = 10, .amount = 1, .revision = 1},
                            more = {.last = 545, .amount = 535, .revision = 2};

    cr_assert(claims_add_count(&claims, &hits, 1, (struct own_position){1, 1}));
    cr_assert(claims_add_count(&claims, &hits, 5, (struct own_position){2, 2}));
    hits.claim->last_evicted = (struct own_position){2, 2};
    claims_settle(&claims, &hits, &one, (struct own_position){1, 1}, true);
    cr_expect_eq(claims.open->amount, 5);
    claims_settle(&claims, &hits, &more, (struct own_position){1, 75}, true);
    cr_expect_eq(claims.open->amount, 5);
}

/* The disk has lost the end of stream 1, and a peer gives it back after the node has counted in two others. The first note covers what
 * was left of stream 1, the second nothing that is here. */
Test(claims, nor_from_what_was_counted_in_several_runs_since)
{
    const struct assignment first = {.last = 1776, .amount = 1678, .revision = 1},
                            second = {.last = 2430, .amount = 653, .revision = 2};

    cr_assert(claims_add_count(&claims, &hits, 2, (struct own_position){1, 65}));
    cr_assert(claims_add_count(&claims, &hits, 3, (struct own_position){2, 2}));
    cr_assert(claims_add_count(&claims, &hits, 5, (struct own_position){3, 3}));
    hits.claim->last_evicted = (struct own_position){3, 3};
    claims_settle(&claims, &hits, &first, (struct own_position){1, 79}, true);
    cr_expect_eq(claims.open->amount, 8);
    claims_settle(&claims, &hits, &second, (struct own_position){1, 82}, true);
    cr_expect_eq(claims.open->amount, 8);
}

Test(claims, more_runs_than_are_told_apart_lose_no_count)
{
    const struct assignment one = {.last = 4, .amount = 4, .revision = 1},
                            rest = {.last = 40, .amount = 36, .revision = 2};

    for (uint64_t stream = 1; stream <= 10; stream++)
        cr_assert(claims_add_count(&claims, &hits, 4, (struct own_position){stream, 1}));
    hits.claim->last_evicted = (struct own_position){10, 1};
    claims_settle(&claims, &hits, &one, (struct own_position){1, 1}, true);
    cr_expect_eq(claims.open->amount, 36);
    claims_settle(&claims, &hits, &rest, (struct own_position){10, 1}, true);
    cr_expect_eq(claims_open_count(&claims), 0);
}

Test(claims, what_was_counted_after_the_claim_stays_open)
{
    count(&hits, 1, 1);
    count(&hits, 2, 5);
    settle(&hits, 1, 1, 101);
    expect_final(1, 101);
    cr_expect_eq(requests[2].state, NUMBER_OPEN);
    cr_expect_eq(claims_open_count(&claims), 1);
    cr_expect_eq(claims.open->amount, 5);
    settle(&hits, 2, 5, 120);
    expect_final(2, 120);
}

Test(claims, counters_do_not_mix)
{
    count(&hits, 1, 1);
    count(&votes, 2, 1);
    settle(&hits, 2, 1, 7);
    expect_final(1, 7);
    cr_expect_eq(requests[2].state, NUMBER_OPEN);
    cr_expect_eq(claims_open_count(&claims), 1);
    cr_expect_eq(claims.open->item, &votes);
}

Test(claims, requests_that_were_forgotten_change_no_number_of_the_others)
{
    count(&hits, 1, 1);
    count(&hits, 2, 1);
    count(&hits, 3, 1);
    claims_evict_request(&claims, &requests[1]);
    settle(&hits, 3, 3, 103);
    cr_expect_eq(requests[1].state, NUMBER_OPEN, "it is gone");
    expect_final(2, 102);
    expect_final(3, 103);
}

Test(claims, a_counter_of_which_all_requests_are_forgotten_can_be_counted_again)
{
    count(&hits, 1, 1);
    claims_evict_request(&claims, &requests[1]);
    count(&hits, 2, 1);
    settle(&hits, 2, 2, 102);
    expect_final(2, 102);
}

Test(claims, a_note_that_gives_no_numbers_leaves_the_provisional_ones)
{
    const struct assignment note = {.amount = 1, .revision = 1};

    count(&hits, 1, 1);
    claims_settle(&claims, &hits, &note, block(1), false);
    cr_expect_eq(requests[1].state, NUMBER_OF_STREAM);
    cr_expect_eq(requests[1].number, -1);
    cr_expect_eq(claims_open_count(&claims), 0);
}

/* An old copy of the disk runs, too, and has noted what this node has noted. */
Test(claims, a_copy_s_note_of_what_is_settled_changes_nothing)
{
    count(&hits, 1, 1);
    settle(&hits, 1, 1, 101);
    count(&hits, 2, 5);
    settle(&hits, 1, 1, 900);
    expect_final(1, 101);
    cr_expect_eq(claims.open->amount, 5);
    cr_expect_eq(requests[2].state, NUMBER_OPEN);
}

Test(claims, a_note_of_a_counter_that_is_not_claimed_changes_nothing)
{
    settle(&hits, 1, 1, 101);
    cr_expect_null(hits.claim);
}

Test(claims, one_from_a_checkpoint_goes_on_as_it_was)
{
    cr_assert(claims_restore(&claims, &hits, 6, block(1), block(3)));
    cr_expect_eq(claims_open_count(&claims), 1);
    count(&hits, 4, 1);
    cr_expect_eq(claims.open->amount, 7);
    settle(&hits, 3, 6, 106);
    cr_expect_eq(claims.open->amount, 1);
    settle(&hits, 4, 1, 107);
    expect_final(4, 107);
}

Test(claims, another_epoch_leaves_the_provisional_numbers)
{
    count(&hits, 1, 1);
    count(&votes, 2, 1);
    settle(&votes, 2, 1, 5);
    claims_clear(&claims);
    cr_expect_eq(requests[1].state, NUMBER_OF_STREAM);
    expect_final(2, 5);
    cr_expect_null(hits.claim);
    cr_expect_null(votes.claim);
    cr_expect_eq(claims_open_count(&claims), 0);
}

Test(claims, the_oldest_claims_of_nothing_are_dropped)
{
    struct item *items = calloc(CLAIMS_IDLE_MAX + 2, sizeof *items);

    cr_assert_not_null(items);
    count(&hits, 1, 1);
    for (size_t i = 0; i < CLAIMS_IDLE_MAX + 2; i++)
        cr_assert_not_null(claims_get(&claims, &items[i]));
    cr_expect_null(items[0].claim);
    cr_expect_null(items[1].claim);
    cr_expect_not_null(items[2].claim);
    cr_expect_not_null(hits.claim, "it is open");
    claims_clear(&claims);
    free(items);
}
