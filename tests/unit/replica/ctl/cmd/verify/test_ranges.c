/* tests/unit/replica/ctl/cmd/verify/test_ranges.c: a number that a counter gave twice is found, in whatever order its claims are added. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "replica/ctl/cmd/verify/ranges.h"

static struct ranges given;
static uint64_t counter;
static int64_t number;

static void end(void)
{
    ranges_clear(&given);
}

TestSuite(given, .fini = end);

static void claim(uint64_t of, int64_t from, int64_t to)
{
    cr_assert(ranges_add(&given, of, from, to));
}

static bool find(void)
{
    return ranges_find_duplicate(&given, &counter, &number);
}

Test(given, no_claims_give_no_number_twice)
{
    cr_expect_not(find());
}

Test(given, claims_that_follow_one_another_give_no_number_twice)
{
    claim(1, 5, 7);
    claim(1, 0, 5);
    claim(2, 0, 5);
    claim(1, 9, 12);
    claim(1, 7, 9);
    cr_expect_not(find());
    cr_expect_eq(given.count, 4, "the two ends of each counter are left");
}

Test(given, the_first_number_that_two_claims_share_is_found)
{
    claim(3, 0, 10);
    claim(7, 0, 10);
    claim(7, 10, 20);
    claim(7, 14, 15);
    cr_expect(find());
    cr_expect_eq(counter, 7);
    cr_expect_eq(number, 15);
}

Test(given, a_number_that_was_taken_back_may_be_given_again_but_not_three_times)
{
    claim(1, 10, 12);
    claim(1, 11, 12);
    claim(1, 12, 11);
    cr_expect_not(find());
    claim(1, 11, 12);
    cr_expect(find());
    cr_expect_eq(number, 12);
}

Test(given, the_whole_range_of_numbers_can_be_taken_back)
{
    claim(1, 0, 5);
    claim(1, 0, 5);
    claim(1, INT64_MAX, INT64_MIN);
    cr_expect_not(find());
    claim(1, 0, 1);
    cr_expect(find());
}

/* Each of a million numbers comes from another claim, and claims come in pairs that are the wrong way round. */
Test(given, memory_does_not_grow_with_claims)
{
    for (int64_t i = 0; i < 1000000; i++)
        claim(1, i ^ 1, (i ^ 1) + 1);
    cr_expect_leq(given.capacity, 4096);
    cr_expect_not(find());
    claim(1, 777777, 777778);
    cr_expect(find());
    cr_expect_eq(number, 777778);
}

Test(given, claims_with_gaps_between_them_are_all_kept)
{
    const int64_t last = 2 * INT64_C(12345);

    for (int64_t i = 0; i < 20000; i++)
        claim(1, 2 * (i * 7919 % 20000), 2 * (i * 7919 % 20000) + 1);
    cr_expect_not(find());
    claim(1, last, last + 1);
    cr_expect(find());
    cr_expect_eq(number, last + 1);
}
