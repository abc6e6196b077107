/* Tests that request warnings are merged, bounded, and logged without flooding. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "replica/control/warning_table.h"
#include "replica/output/json_get.h"

static void map_table(void)
{
    cr_assert_eq(warning_table_map(), ERR_OK);
}

TestSuite(warning_table, .init = map_table);

static bool record(enum warning_kind kind, unsigned name, uint64_t now_ms)
{
    struct warning warning = {.kind = kind, .format = ""};

    snprintf(warning.name, sizeof warning.name, "%u", name);
    return warning_table_record(&warning, now_ms);
}

static size_t listed(uint64_t now_ms)
{
    json_t *list = warning_table_json(now_ms);
    const size_t count = json_array_size(list);

    json_decref(list);
    return count;
}

Test(warning_table, warnings_of_one_check_and_name_are_merged)
{
    json_t *list;

    for (int max = 1; max <= 3; max++)
        warning_report(WARNING_CONFLICTING, "trunk1=", 6, "max %d\033", max);
    warning_report(WARNING_CONFLICTING, "trunk1", 6, "another check");
    list = warning_table_json(0);
    cr_assert_eq(json_array_size(list), 2);
    cr_assert_str_eq(json_get_text(json_array_get(list, 0), "kind", ""), "conflicting");
    cr_assert_str_eq(json_get_text(json_array_get(list, 0), "name", ""), "trunk1");
    cr_assert_str_eq(json_get_text(json_array_get(list, 0), "advice", ""), "max 3?");
    cr_assert_eq(json_get_number(json_array_get(list, 0), "count"), 3);
    json_decref(list);
}

Test(warning_table, a_warning_is_logged_hourly_and_listed_for_a_day)
{
    const uint64_t last_ms = 1 + WARNING_TABLE_REPEAT_LOG_MS;

    cr_assert(record(WARNING_IGNORED, 1, 1));
    cr_assert_not(record(WARNING_IGNORED, 1, last_ms - 1));
    cr_assert(record(WARNING_IGNORED, 1, last_ms));
    cr_assert_eq(listed(last_ms + WARNING_TABLE_RECENT_MS), 1);
    cr_assert_eq(listed(last_ms + WARNING_TABLE_RECENT_MS + 1), 0);
}

Test(warning_table, many_names_neither_flood_the_log_nor_displace_another_kind)
{
    unsigned logged = 0;

    record(WARNING_AMBIGUOUS, 0, 1);
    for (unsigned i = 2; i < 1000; i++)
        logged += record(WARNING_IGNORED, i, i);
    cr_assert_eq(logged, WARNING_TABLE_PER_KIND);
    cr_assert_eq(listed(1000), WARNING_TABLE_PER_KIND + 1);
    cr_assert(record(WARNING_IGNORED, 999, 1000 + WARNING_TABLE_ENTRY_LOG_MS));
}
