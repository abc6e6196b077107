/* tests/unit/server/process/test_worker_timezone_sync.c: Tests that a worker gets its time zone from
 * the master, which these tests run as a child process. */
#include <criterion/criterion.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "server/process/worker_timezone_sync.h"

/* Forks a mock master that responds to time zone requests with TZ set to `tz`. */
static pid_t start_master(struct timezone_shm *zone, const char *tz)
{
    pid_t pid = fork();

    if (pid != 0)
        return pid;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setenv("TZ", tz, 1);
    for (;;) {
        struct pollfd fd = {.fd = timezone_fd(zone), .events = POLLIN};
        poll(&fd, 1, -1);
        timezone_respond(zone);
    }
}

static void stop_master(pid_t pid)
{
    cr_assert_eq(kill(pid, SIGKILL), 0);
    cr_assert_eq(waitpid(pid, NULL, 0), pid);
}

/* Checks the local time that localtime_r() returns for 2026-11-23 04:22:14 UTC. */
static void assert_time(int day, int hour, int minute)
{
    const time_t now = 1795407734;
    struct tm local;

    cr_assert_not_null(localtime_r(&now, &local));
    cr_expect_eq(local.tm_mday, day, "day %d", local.tm_mday);
    cr_expect_eq(local.tm_hour, hour, "hour %d", local.tm_hour);
    cr_expect_eq(local.tm_min, minute, "minute %d", local.tm_min);
}

/* Refreshes the time zone until the UTC offset is utc_offset_s. Retries because the
 * master may be slow to respond on a busy machine. */
static void wait_for_offset(struct timezone_shm *zone, long utc_offset_s)
{
    for (int i = 0; i < 1000; i++) {
        const time_t now = (time_t)(clock_wall_ms() / 1000);
        struct tm local;

        timezone_refresh(zone);
        if (localtime_r(&now, &local) != NULL && local.tm_gmtoff == utc_offset_s)
            return;
        usleep(1000);
    }
    cr_assert_fail("the time zone is not followed");
}

Test(timezone_shm, a_time_zone_change_takes_effect_immediately)
{
    static const struct {
        const char *tz;
        long utc_offset_s;
        int day, hour, minute;
    } cases[] = {{"UTC0", 0, 23, 4, 22},
                 {"ABC-14", 14 * 3600L, 23, 18, 22},
                 {"ABC+11", -11 * 3600L, 22, 17, 22},
                 {"ABC-5:45", 5 * 3600L + 45 * 60L, 23, 10, 7},
                 {"UTC0", 0, 23, 4, 22}};
    struct timezone_shm *zone = timezone_new();

    cr_assert_not_null(zone);
    setenv("TZ", "UTC0", 1);
    tzset();
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        pid_t master = start_master(zone, cases[i].tz);
        wait_for_offset(zone, cases[i].utc_offset_s);
        assert_time(cases[i].day, cases[i].hour, cases[i].minute);
        stop_master(master);
    }
}

Test(timezone_shm, an_unresponsive_master_is_waited_for_only_once)
{
    struct timezone_shm *zone = timezone_new();
    uint64_t start_ms = clock_mono_ms();

    cr_assert_not_null(zone);
    setenv("TZ", "ABC-2", 1);
    tzset();
    for (int i = 0; i < 1000; i++)
        timezone_refresh(zone);
    cr_expect_lt(clock_mono_ms() - start_ms, 5000, "1,000 waits take 20 s");
    assert_time(23, 6, 22);
}
