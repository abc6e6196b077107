/* tests/unit/server/process/test_timezone.c: a worker hears of the time zone from the master, which is another process here. */
#include <criterion/criterion.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "server/process/timezone.h"

/* A master in whose time zone it is this late. */
static pid_t begin_master(struct timezone_shm *zone, const char *tz)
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

static void end_master(pid_t pid)
{
    cr_assert_eq(kill(pid, SIGKILL), 0);
    cr_assert_eq(waitpid(pid, NULL, 0), pid);
}

/* What localtime_r() says at 2026-11-23 04:22:14 UTC. */
static void assert_time(int day, int hour, int minute)
{
    const time_t now = 1795407734;
    struct tm local;

    cr_assert_not_null(localtime_r(&now, &local));
    cr_expect_eq(local.tm_mday, day, "day %d", local.tm_mday);
    cr_expect_eq(local.tm_hour, hour, "hour %d", local.tm_hour);
    cr_expect_eq(local.tm_min, minute, "minute %d", local.tm_min);
}

/* Until the master has answered: it may take its time on a busy machine. */
static void follow(struct timezone_shm *zone, long east_s)
{
    for (int i = 0; i < 1000; i++) {
        const time_t now = (time_t)(clock_wall_ms() / 1000);
        struct tm local;

        timezone_refresh(zone);
        if (localtime_r(&now, &local) != NULL && local.tm_gmtoff == east_s)
            return;
        usleep(1000);
    }
    cr_assert_fail("the time zone is not followed");
}

Test(zone, a_new_time_zone_is_used_at_once)
{
    static const struct {
        const char *tz;
        long east_s;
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
        pid_t master = begin_master(zone, cases[i].tz);
        follow(zone, cases[i].east_s);
        assert_time(cases[i].day, cases[i].hour, cases[i].minute);
        end_master(master);
    }
}

Test(zone, a_master_that_says_nothing_is_waited_for_once)
{
    struct timezone_shm *zone = timezone_new();
    uint64_t begun = clock_mono_ms();

    cr_assert_not_null(zone);
    setenv("TZ", "ABC-2", 1);
    tzset();
    for (int i = 0; i < 1000; i++)
        timezone_refresh(zone);
    cr_expect_lt(clock_mono_ms() - begun, 5000, "1,000 waits take 20 s");
    assert_time(23, 6, 22);
}
