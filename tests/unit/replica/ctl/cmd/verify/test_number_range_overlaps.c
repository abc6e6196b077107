/* tests/unit/replica/ctl/cmd/verify/test_number_range_overlaps.c: Tests that a number issued
 * twice by a counter is detected, regardless of the order in which the claims (ranges of
 * issued numbers) are added. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "replica/ctl/cmd/verify/number_ranges.h"

static struct ranges ranges;
static uint64_t counter;
static int64_t number;

static void tear_down(void)
{
    ranges_clear(&ranges);
}

TestSuite(ranges, .fini = tear_down);

static void claim(uint64_t counter_id, int64_t from, int64_t to)
{
    ranges_add(&ranges, counter_id, from, to);
}

static bool find_duplicate(void)
{
    return ranges_find_duplicate(&ranges, &counter, &number);
}

Test(ranges, an_empty_set_has_no_duplicates)
{
    cr_expect_not(find_duplicate());
}

Test(ranges, adjacent_claims_have_no_duplicates)
{
    claim(1, 5, 7);
    claim(1, 0, 5);
    claim(2, 0, 5);
    claim(1, 9, 12);
    claim(1, 7, 9);
    cr_expect_not(find_duplicate());
    cr_expect_eq(ranges.count, 4, "the two ends of each counter are left");
}

Test(ranges, the_lowest_number_shared_by_two_claims_is_reported)
{
    claim(3, 0, 10);
    claim(7, 0, 10);
    claim(7, 10, 20);
    claim(7, 14, 15);
    cr_expect(find_duplicate());
    cr_expect_eq(counter, 7);
    cr_expect_eq(number, 15);
}

Test(ranges, a_number_taken_back_once_may_be_reissued_only_once)
{
    claim(1, 10, 12);
    claim(1, 11, 12);
    claim(1, 12, 11);
    cr_expect_not(find_duplicate());
    claim(1, 11, 12);
    cr_expect(find_duplicate());
    cr_expect_eq(number, 12);
}

Test(ranges, the_whole_range_of_numbers_can_be_taken_back)
{
    claim(1, 0, 5);
    claim(1, 0, 5);
    claim(1, INT64_MAX, INT64_MIN);
    cr_expect_not(find_duplicate());
    claim(1, 0, 1);
    cr_expect(find_duplicate());
}

/* Adds a million ranges of one issued number each, slightly out of order: each adjacent
 * pair is swapped. */
Test(ranges, memory_does_not_grow_with_the_number_of_claims)
{
    for (int64_t i = 0; i < 1000000; i++)
        claim(1, i ^ 1, (i ^ 1) + 1);
    cr_expect_leq(ranges.capacity, 4096);
    cr_expect_not(find_duplicate());
    claim(1, 777777, 777778);
    cr_expect(find_duplicate());
    cr_expect_eq(number, 777778);
}

Test(ranges, claims_with_gaps_between_them_are_all_kept)
{
    const int64_t last = 2 * INT64_C(12345);

    for (int64_t i = 0; i < 20000; i++)
        claim(1, 2 * (i * 7919 % 20000), 2 * (i * 7919 % 20000) + 1);
    cr_expect_not(find_duplicate());
    claim(1, last, last + 1);
    cr_expect(find_duplicate());
    cr_expect_eq(number, last + 1);
}
