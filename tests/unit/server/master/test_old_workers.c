/* tests/unit/server/master/test_old_workers.c: a master and old workers, which are processes that only report and wait for a signal. */
#include "server/master/old_workers.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "server/worker/worker.h"
#include "tests/lib/temp_dir.h"

enum { MOST = 2, SOON_MS = 20000, CUT = 7 };

static char folder[TEMP_DIR_MAX];
static struct figures *figures;
static struct old_workers *adopted;
static struct control_old_workers shown;

static void begin(void)
{
    log_init("test", LOG_LEVEL_NONE);
    temp_dir_enter(folder);
    cr_assert_eq(mkdir(IPC_FOLDER, 0700), 0);
    figures = figures_map(1);
    cr_assert_eq(old_workers_open(figures, MOST, clock_mono_ms(), &adopted), ERR_OK);
}

static void end(void)
{
    old_workers_close(adopted);
    temp_dir_remove(folder);
}

TestSuite(adopted, .init = begin, .fini = end);

/* It exits with CUT when it gets that signal. */
static pid_t start_worker(uint64_t started_ms, uint32_t calls)
{
    const struct handover_msg_report report = {started_ms, calls, started_ms + 1, "0.9"};
    uint8_t bytes[HANDOVER_MSG_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    pid_t pid = fork();
    sigset_t cut;

    cr_assert_geq(pid, 0);
    if (pid > 0)
        return pid;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    sigemptyset(&cut);
    sigaddset(&cut, WORKER_CUT);
    sigprocmask(SIG_BLOCK, &cut, NULL);
    handover_msg_put_report(&w, &report);
    if (write(ipc_connect_packets(HANDOVER_MSG_PATH), w.start, w.len) < 0)
        _exit(1);
    _exit(sigwaitinfo(&cut, NULL) == WORKER_CUT ? CUT : 1);
}

static void turn(uint64_t end_ms)
{
    struct pollfd news = {.fd = old_workers_fd(adopted), .events = POLLIN};

    cr_assert_lt(clock_mono_ms(), end_ms, "it does not happen");
    poll(&news, 1, 10);
    old_workers_poll(adopted, HANDOVER_MSG_SERVING, clock_mono_ms());
    figures_look_at_old(figures, &shown);
}

static void wait_for_calls(uint64_t calls)
{
    const uint64_t end_ms = clock_mono_ms() + SOON_MS;
    struct figures_worker sum;

    do {
        turn(end_ms);
        figures_sum(figures, &sum);
    } while (sum.open != calls);
}

static void wait_for_cut(pid_t pid)
{
    const uint64_t end_ms = clock_mono_ms() + SOON_MS;
    int status;

    while (waitpid(pid, &status, WNOHANG) != pid)
        turn(end_ms);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == CUT);
}

Test(adopted, an_old_worker_is_shown_until_it_ends)
{
    pid_t pid = start_worker(100, 5);

    wait_for_calls(5);
    cr_assert_eq(shown.count, 1);
    cr_expect(shown.all[0].pid == (uint32_t)pid && shown.all[0].oldest_ms == 101);
    cr_expect_str_eq(shown.all[0].version, "0.9");
    cr_assert_eq(kill(pid, SIGKILL), 0);
    wait_for_calls(0);
    cr_expect_eq(shown.count, 0);
}

Test(adopted,
     if_the_places_are_full_the_worker_that_was_started_first_ends_whenever_it_comes)
{
    pid_t second = start_worker(200, 2), first;

    start_worker(300, 30);
    wait_for_calls(32);
    first = start_worker(100, 1);
    wait_for_cut(first);
    wait_for_calls(32);
    start_worker(400, 400);
    wait_for_cut(second);
    wait_for_calls(430);
}

Test(adopted, a_stop_ends_those_that_are_there_and_those_that_come_later)
{
    const uint64_t end_ms = clock_mono_ms() + SOON_MS;
    pid_t early = start_worker(100, 1);

    cr_expect(old_workers_any(adopted), "a new master expects some");
    wait_for_calls(1);
    old_workers_stop(adopted, WORKER_CUT);
    wait_for_cut(early);
    wait_for_cut(start_worker(200, 1));
    while (old_workers_any(adopted))
        turn(end_ms);
    cr_expect_eq(old_workers_due_ms(adopted), UINT64_MAX);
}
