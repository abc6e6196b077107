/* Tests of the choice of what a join does with a former log. */
#include <criterion/criterion.h>

#include "replica/ctl/cmd/cluster/merge/merge_plan.h"

#define BRANCH  "000000000000000000000000000000b0"
#define OFFICE  "000000000000000000000000000000c0"
#define SHOP    "000000000000000000000000000000d0"
#define LOG     "0123456789ab"
#define NOTHING "{}"

#define CLAIM(cluster, value) "{\"merge-" cluster "\": \"" value "\"}"

/* The branch joins the office. */
static const struct row {
    const char *situation, *branch_claims, *office_claims;
    struct merge_facts facts;
    enum merge_plan plan;
} rows[] = {
    {"a first merge", NOTHING, NOTHING, {.is_to_merge = true}, MERGE_PLAN_MERGE},
    {"a join with --add, repeated with --merge", NOTHING, NOTHING, {0}, MERGE_PLAN_ADD},
    {"a merge that --add calls off",
     NOTHING,
     NOTHING,
     {.is_to_merge = true, .requested = MERGE_PLAN_ADD},
     MERGE_PLAN_ADD},
    {"a merge that --drop calls off",
     NOTHING,
     NOTHING,
     {.is_to_merge = true, .requested = MERGE_PLAN_DROP},
     MERGE_PLAN_DROP},
    {"a merge that was killed before its claim",
     NOTHING,
     NOTHING,
     {.is_to_merge = true, .cursor = 1},
     MERGE_PLAN_MERGE},
    {"a begun merge, even with --drop",
     NOTHING,
     CLAIM(BRANCH, LOG),
     {.is_to_merge = true, .requested = MERGE_PLAN_DROP, .cursor = 1},
     MERGE_PLAN_MERGE},
    {"a merge that has added its counters",
     NOTHING,
     CLAIM(BRANCH, LOG " events=7"),
     {.is_to_merge = true, .cursor = 9, .shares_blocks = true},
     MERGE_PLAN_MERGE},
    {"a merge whose cursor was reset",
     NOTHING,
     CLAIM(BRANCH, LOG),
     {.is_to_merge = true},
     MERGE_PLAN_OVERLAP},
    {"another log of the branch is being merged",
     NOTHING,
     CLAIM(BRANCH, "ba9876543210"),
     {.is_to_merge = true, .cursor = 1},
     MERGE_PLAN_OVERLAP},
    {"an image of a log that was added",
     NOTHING,
     NOTHING,
     {.is_to_merge = true, .shares_blocks = true},
     MERGE_PLAN_OVERLAP},
    {"an image of a merged log",
     NOTHING,
     CLAIM(BRANCH, "done"),
     {.is_to_merge = true, .shares_blocks = true},
     MERGE_PLAN_DONE},
    {"a merged log's peer with later calls",
     NOTHING,
     CLAIM(BRANCH, "done"),
     {.is_to_merge = true, .shares_blocks = true, .has_later_data = true},
     MERGE_PLAN_OVERLAP},
    {"both have merged the shop",
     CLAIM(SHOP, "done"),
     CLAIM(SHOP, "done"),
     {.is_to_merge = true},
     MERGE_PLAN_OVERLAP},
    {"the branch has merged a node of the office",
     CLAIM(OFFICE, "done"),
     NOTHING,
     {.is_to_merge = true},
     MERGE_PLAN_OVERLAP},
    {"only the branch has merged the shop",
     CLAIM(SHOP, "done"),
     CLAIM(SHOP, ""),
     {.is_to_merge = true},
     MERGE_PLAN_MERGE},
    {"only the office has merged the shop",
     NOTHING,
     CLAIM(SHOP, "done"),
     {.is_to_merge = true},
     MERGE_PLAN_MERGE},
    {"both have added the shop's counters",
     "{\"" SHOP "\": \"5\", \"lock\": \"a\"}",
     "{\"" SHOP "\": \"5\", \"lock\": \"b\"}",
     {.is_to_merge = true},
     MERGE_PLAN_MERGE},
};

Test(merge_plan, each_situation_has_its_plan)
{
    for (const struct row *row = rows; row < rows + sizeof rows / sizeof *rows; row++) {
        json_t *former = json_loads(row->branch_claims, 0, NULL),
               *cluster = json_loads(row->office_claims, 0, NULL);
        struct merge_facts facts = row->facts;

        cr_assert(former != NULL && cluster != NULL, "%s", row->situation);
        facts.log_id = LOG;
        facts.former_cluster = BRANCH;
        facts.cluster = OFFICE;
        facts.former_claims = former;
        facts.cluster_claims = cluster;
        cr_expect_eq(merge_plan_choose(&facts), row->plan, "%s", row->situation);
        json_decref(former);
        json_decref(cluster);
    }
}
