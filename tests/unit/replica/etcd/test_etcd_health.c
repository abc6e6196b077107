/* tests/unit/replica/etcd/test_etcd_health.c: what etcd's own figures say of its database. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "replica/etcd/health.h"

enum { DAY = 86400, BEGUN_S = 1000 * DAY };

/* After so many days; the lines are as etcd 3.4.23 writes them. */
static const char *advice(const char *compacted, const char *bytes, uint64_t days)
{
    char text[1024];
    int len = snprintf(text, sizeof text,
                       "# TYPE etcd_debugging_mvcc_compact_revision gauge\n"
                       "etcd_debugging_mvcc_compact_revision %s\n"
                       "etcd_mvcc_db_total_size_in_bytes %s\n"
                       "etcd_server_quota_backend_bytes 2.147483648e+09\n"
                       "process_start_time_seconds 8.64e+07",
                       compacted, bytes);

    return etcd_health_check_database(text, (size_t)len, (BEGUN_S + days * DAY) * 1000);
}

Test(etcd_health, a_database_with_room_needs_nothing)
{
    cr_assert_str_eq(advice("3", "1.5e+09", 100), "");
    cr_assert_str_eq(etcd_health_check_database("", 0, 0), "");
    cr_assert_str_eq(etcd_health_check_database("\nprocess_start_time_seconds ", 28, 0),
                     "");
}

Test(etcd_health, a_database_near_its_limit_has_to_be_compacted)
{
    cr_assert_not_null(strstr(advice("3", "1.7e+09", 1), "defrag --cluster"));
}

Test(etcd_health, a_history_that_is_never_compacted_is_noticed_after_days)
{
    cr_assert_str_eq(advice("-1", "24576", 1), "");
    cr_assert_not_null(strstr(advice("-1", "24576", 4), "--auto-compaction-retention"));
}
