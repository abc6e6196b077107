/* tests/unit/server/master/test_old_workers.c: Tests how a master tracks old workers. The
 * mock workers are processes that send one report and then wait for a signal. */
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

enum { MAX_WORKERS = 2, TIMEOUT_MS = 20000, EXIT_CUT = 7 };

static char work_dir[TEMP_DIR_MAX];
static struct figures *figures;
static struct old_workers *old_workers;
static struct control_old_workers listed;

static void set_up(void)
{
    log_init("test", LOG_LEVEL_NONE);
    temp_dir_enter(work_dir);
    cr_assert_eq(mkdir(IPC_FOLDER, 0700), 0);
    figures = figures_map(1);
    cr_assert_eq(old_workers_open(figures, MAX_WORKERS, clock_mono_ms(), &old_workers),
                 ERR_OK);
}

static void tear_down(void)
{
    old_workers_close(old_workers);
    temp_dir_remove(work_dir);
}

TestSuite(old_workers, .init = set_up, .fini = tear_down);

/* Forks a mock worker left over from before a restart. It sends one status report, and
 * exits with EXIT_CUT when it receives WORKER_CUT, the signal to drop its calls and
 * exit. */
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
    _exit(sigwaitinfo(&cut, NULL) == WORKER_CUT ? EXIT_CUT : 1);
}

static void poll_once(uint64_t deadline_ms)
{
    struct pollfd pfd = {.fd = old_workers_fd(old_workers), .events = POLLIN};

    cr_assert_lt(clock_mono_ms(), deadline_ms, "it does not happen");
    poll(&pfd, 1, 10);
    old_workers_poll(old_workers, HANDOVER_MSG_SERVING, clock_mono_ms());
    figures_look_at_old(figures, &listed);
}

static void wait_for_calls(uint64_t calls)
{
    const uint64_t deadline_ms = clock_mono_ms() + TIMEOUT_MS;
    struct figures_worker sum;

    do {
        poll_once(deadline_ms);
        figures_sum(figures, &sum);
    } while (sum.open != calls);
}

static void wait_for_cut(pid_t pid)
{
    const uint64_t deadline_ms = clock_mono_ms() + TIMEOUT_MS;
    int status;

    while (waitpid(pid, &status, WNOHANG) != pid)
        poll_once(deadline_ms);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == EXIT_CUT);
}

Test(old_workers, an_old_worker_is_listed_until_it_exits)
{
    pid_t pid = start_worker(100, 5);

    wait_for_calls(5);
    cr_assert_eq(listed.count, 1);
    cr_expect(listed.all[0].pid == (uint32_t)pid && listed.all[0].oldest_ms == 101);
    cr_expect_str_eq(listed.all[0].version, "0.9");
    cr_assert_eq(kill(pid, SIGKILL), 0);
    wait_for_calls(0);
    cr_expect_eq(listed.count, 0);
}

Test(old_workers, over_the_maximum_the_oldest_worker_is_stopped_even_if_it_connects_last)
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

Test(old_workers, stop_signals_connected_workers_and_those_that_connect_later)
{
    const uint64_t deadline_ms = clock_mono_ms() + TIMEOUT_MS;
    pid_t early = start_worker(100, 1);

    cr_expect(old_workers_any(old_workers), "a new master expects some");
    wait_for_calls(1);
    old_workers_stop(old_workers, WORKER_CUT);
    wait_for_cut(early);
    wait_for_cut(start_worker(200, 1));
    while (old_workers_any(old_workers))
        poll_once(deadline_ms);
    cr_expect_eq(old_workers_due_ms(old_workers), UINT64_MAX);
}
