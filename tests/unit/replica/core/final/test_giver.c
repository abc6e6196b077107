/* tests/unit/replica/core/final/test_giver.c: who gives new counts their numbers. */
#include <criterion/criterion.h>
#include <string.h>

#include "replica/core/giver.h"

Test(giver, only_the_nodes_own_order_and_etcd_give_final_numbers)
{
    for (enum giver g = 0; g < GIVER_COUNT; g++)
        cr_expect_eq(giver_row(g)->status == STATUS_FINAL,
                     g == GIVER_SELF || g == GIVER_ETCD, "%s", giver_row(g)->name);
}

Test(giver, nobody_waits_but_for_etcd)
{
    for (enum giver g = 0; g < GIVER_COUNT; g++)
        cr_expect_eq(giver_row(g)->callers_wait, g == GIVER_ETCD, "%s",
                     giver_row(g)->name);
}

Test(giver, people_are_told_why_an_etcd_gives_no_numbers_and_what_to_do)
{
    for (enum giver g = 0; g < GIVER_COUNT; g++) {
        const struct giver_row *row = giver_row(g);
        bool lacks = row->uses_etcd && row->status != STATUS_FINAL;

        cr_expect_eq(strlen(row->reason) > 0, lacks, "%s", row->name);
        cr_expect_eq(strlen(row->remedy) > 0, lacks, "%s", row->name);
    }
}

Test(giver, a_doubt_ends_only_with_the_epoch)
{
    for (enum giver g = 0; g < GIVER_COUNT; g++)
        for (enum giver_event e = 0;
             giver_row(g)->needs_new_epoch && e < GIVER_EVENT_COUNT; e++)
            cr_expect_eq(giver_row(g)->next[e],
                         e == GIVER_ON_NEW_EPOCH ? GIVER_OPENING : g, "%s",
                         giver_row(g)->name);
}

Test(giver, each_state_is_found_by_its_name)
{
    for (enum giver g = 0; g < GIVER_COUNT; g++)
        cr_expect_eq(giver_find(giver_row(g)->name), giver_row(g));
    cr_expect_null(giver_find("nobody"));
}
