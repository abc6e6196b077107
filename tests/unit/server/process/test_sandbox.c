/* What a worker can no longer do once it has entered the sandbox. Each test does it in a
 * child, since there is no way back out. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <seccomp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/landlock.h"
#include "server/process/sandbox.h"
#include "tests/lib/temp_dir.h"

enum { MIB = 1024 * 1024 };

static enum err (*enter)(size_t more_bytes) = sandbox_enter;

/* Run act in a sandboxed child; what waitpid() says of it. act returns the exit code. */
static int in_sandbox(int (*act)(void))
{
    pid_t pid = fork();
    int status;

    if (pid == 0) {
        if (sandbox_no_new_rights() != ERR_OK || sandbox_drop_rights() != ERR_OK ||
            enter(16 * MIB) != ERR_OK)
            _exit(99);
        _exit(act());
    }
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    return status;
}

static void ends_with(int (*act)(void), int code)
{
    int status = in_sandbox(act);

    cr_assert(WIFEXITED(status), "it was killed by signal %d", WTERMSIG(status));
    cr_assert_eq(WEXITSTATUS(status), code);
}

/* The instrumented builds have no system call filter, as sandbox.h says. */
static void is_killed(int (*act)(void))
{
#ifdef TALLY_SANITIZE
    (void)act;
#else
    int status = in_sandbox(act);

    cr_assert(WIFSIGNALED(status), "it exited with %d", WEXITSTATUS(status));
    cr_assert_eq(WTERMSIG(status), SIGSYS);
#endif
}

/* Returns the exit code. */
static int become_nobody(void)
{
    int number = 0;

    if (prctl(PR_SET_PDEATHSIG, SIGTERM) != 0 ||
        sandbox_become("nobody", "folder") != ERR_OK ||
        prctl(PR_GET_PDEATHSIG, &number) != 0)
        return 1;
    return geteuid() != 0 && number == SIGTERM ? 0 : 2;
}

Test(sandbox, who_becomes_another_user_still_ends_with_its_parent)
{
    char folder[TEMP_DIR_MAX];
    int status;
    pid_t pid;

    if (geteuid() != 0)
        cr_skip_test("only root can become another user");
    temp_dir_enter(folder);
    pid = fork();
    if (pid == 0)
        _exit(become_nobody());
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    temp_dir_remove(folder);
    cr_assert_eq(status, 0);
}

static int nothing(void)
{
    return 7;
}

Test(sandbox, a_process_goes_on_inside)
{
    ends_with(nothing, 7);
}

static int call_ppoll(void)
{
    return ppoll(NULL, 0, &(struct timespec){0}, NULL);
}

/* 64-bit ARM has no poll system call, so the C library's poll() uses ppoll there. */
Test(sandbox, ppoll_is_allowed)
{
    ends_with(call_ppoll, 0);
}

static int open_file(void)
{
    return open("/etc/passwd", O_RDONLY) < 0 && errno == EACCES ? 1 : 0;
}

Test(sandbox, it_can_open_no_file)
{
#ifndef TALLY_SANITIZE
    ends_with(open_file, 1);
#else
    (void)open_file;
#endif
}

#ifndef TALLY_SANITIZE
static int inspect_files(void)
{
    struct stat st;

#ifdef SYS_faccessat2
    if (syscall(SYS_faccessat2, AT_FDCWD, "/", F_OK, 0) == 0 || errno != EACCES)
        return 1;
#endif
    return syscall(SYS_fstat, STDERR_FILENO, &st) == 0 || errno != EACCES;
}

Test(sandbox, the_calls_with_which_newer_glibc_inspects_files_fail_without_killing)
{
    ends_with(inspect_files, 0);
}
#endif

static int start_program(void)
{
    char *const args[] = {"true", NULL};

    execv("/bin/true", args);
    return 1;
}

Test(sandbox, it_can_start_no_program)
{
    is_killed(start_program);
}

Test(sandbox, a_kernel_without_the_action_kill_process_still_enforces_the_filter)
{
    /* libseccomp learns the number of seccomp(2) only when it probes the kernel. */
    cr_assert_geq(seccomp_api_get(), 2);
    cr_assert_eq(seccomp_api_set(2), 0);
    ends_with(nothing, 7);
    is_killed(start_program);
}

static int make_process(void)
{
    return fork() < 0 ? 1 : 0;
}

Test(sandbox, it_can_make_no_process)
{
    is_killed(make_process);
}

static int inet_socket(void)
{
    return socket(AF_INET, SOCK_STREAM, 0) < 0 ? 1 : 0;
}

Test(sandbox, it_can_make_no_connection_to_another_machine)
{
    is_killed(inet_socket);
}

static int unix_socket(void)
{
    return socket(AF_UNIX, SOCK_STREAM, 0) >= 0 ? 7 : 1;
}

Test(sandbox, it_can_make_the_socket_that_leads_to_the_state_process)
{
    ends_with(unix_socket, 7);
}

#ifndef TALLY_SANITIZE
/* Tries to reach a listener of its own, with a socket that predates the filter. */
static int connect_in_vain(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct msghdr message = {.msg_name = &address, .msg_namelen = sizeof address};
    struct sockaddr *to = (struct sockaddr *)&address;
    const int listener = socket(AF_INET, SOCK_STREAM, 0),
              fd = socket(AF_INET, SOCK_STREAM, 0);
    socklen_t len = sizeof address;

    if (bind(listener, to, len) != 0 || listen(listener, 4) != 0 ||
        getsockname(listener, to, &len) != 0 || sandbox_no_new_rights() != ERR_OK ||
        sandbox_forbid_connections() != ERR_OK || sandbox_enter(16 * MIB) != ERR_OK)
        return 99;
    return (socket(AF_UNIX, SOCK_STREAM, 0) < 0 && errno == EACCES) +
           (connect(fd, to, len) < 0 && errno == EACCES) +
           (sendto(fd, "x", 1, MSG_FASTOPEN, to, len) < 0 && errno == EACCES) +
           (sendmsg(fd, &message, MSG_FASTOPEN) < 0 && errno == EACCES);
}

Test(sandbox, connections_can_be_forbidden_altogether)
{
    const pid_t pid = fork();
    int status;

    if (pid == 0)
        _exit(connect_in_vain());
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    cr_assert(WIFEXITED(status));
    cr_assert_eq(WEXITSTATUS(status), 4);
}
#endif

static int make_code(void)
{
    return mmap(NULL, 4096, PROT_READ | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) ==
                   MAP_FAILED
               ? 1
               : 0;
}

Test(sandbox, it_can_make_no_memory_executable)
{
    is_killed(make_code);
}

static int trace_parent(void)
{
    return ptrace(PTRACE_ATTACH, getppid(), NULL, NULL) == 0 ? 0 : 1;
}

Test(sandbox, it_can_trace_no_process)
{
    is_killed(trace_parent);
}

static int stop_parent(void)
{
    return kill(getppid(), 0) == 0 ? 0 : 1;
}

Test(sandbox, it_can_signal_no_process)
{
    is_killed(stop_parent);
}

static int set_policy(pid_t pid, int policy)
{
    return sched_setscheduler(pid, policy, &(struct sched_param){0}) != 0;
}

static int switch_own_policy(void)
{
    return set_policy(0, SCHED_BATCH) || set_policy(0, SCHED_OTHER);
}

static int become_idle(void)
{
    return set_policy(0, SCHED_IDLE);
}

static int switch_policy_by_pid(void)
{
    return set_policy(getpid(), SCHED_BATCH);
}

Test(sandbox, only_a_worker_can_switch_its_own_policy_and_only_to_batch_and_back)
{
    is_killed(switch_own_policy);
    enter = sandbox_enter_worker;
    ends_with(switch_own_policy, 0);
    is_killed(become_idle);
    is_killed(switch_policy_by_pid);
}

static int abort_self(void)
{
    abort();
}

Test(sandbox, an_assertion_still_ends_it_with_sigabrt)
{
    int status = in_sandbox(abort_self);

    cr_assert(WIFSIGNALED(status));
    cr_assert_eq(WTERMSIG(status), SIGABRT);
}

static int take_memory(void)
{
    for (int i = 0; i < 64; i++) {
        void *volatile memory = malloc(MIB); /* gcc 16 removes an unused allocation */

        if (memory == NULL)
            return 7;
    }
    return 1;
}

Test(sandbox, its_memory_is_bounded)
{
#ifndef TALLY_SANITIZE
    ends_with(take_memory, 7);
#else
    (void)take_memory;
#endif
}

static int no_core(void)
{
    struct rlimit core;

    return getrlimit(RLIMIT_CORE, &core) == 0 && core.rlim_max == 0 ? 7 : 1;
}

Test(sandbox, dropping_rights_leaves_no_core_file)
{
    pid_t pid = fork();
    int status;

    if (pid == 0)
        _exit(sandbox_drop_rights() == ERR_OK ? no_core() : 99);
    waitpid(pid, &status, 0);
    cr_assert_eq(WEXITSTATUS(status), 7);
}

/* The thread that serves figures is there before the filter is. */
static int gate[2];

static void *open_in_thread(void *arg)
{
    char byte;

    (void)arg;
    if (read(gate[0], &byte, 1) != 1)
        return NULL;
    return open("/etc/passwd", O_RDONLY) < 0 ? gate : NULL;
}

Test(sandbox, a_thread_that_was_there_before_is_inside_too)
{
#ifndef TALLY_SANITIZE
    pid_t pid = fork();
    int status;

    if (pid == 0) {
        pthread_t thread;
        void *refused;

        if (pipe(gate) != 0 || pthread_create(&thread, NULL, open_in_thread, NULL) != 0 ||
            sandbox_enter(16 * MIB) != ERR_OK || write(gate[1], "x", 1) != 1 ||
            pthread_join(thread, &refused) != 0)
            _exit(99);
        _exit(refused != NULL ? 7 : 1);
    }
    waitpid(pid, &status, 0);
    cr_assert(WIFEXITED(status));
    cr_assert_eq(WEXITSTATUS(status), 7);
#else
    (void)open_in_thread;
#endif
}

#ifndef TALLY_SANITIZE

/* Runs `act` as a reader of "log", in a directory that also has a key. Returns its exit code. */
static int in_reader_sandbox(int (*act)(void))
{
    static const char *const dirs[] = {"log", NULL};
    char dir[TEMP_DIR_MAX];
    int status;
    pid_t pid;

    temp_dir_enter(dir);
    cr_assert_eq(mkdir("log", 0700), 0);
    temp_file_write("node.key", "key", 3, 0600);
    temp_file_write("log/1.log", "log", 3, 0600);
    pid = fork();
    if (pid == 0)
        _exit(sandbox_no_new_rights() == ERR_OK &&
                      sandbox_enter_reader(16 * MIB, dirs) == ERR_OK
                  ? act()
                  : 99);
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    temp_dir_remove(dir);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static bool is_denied(int result)
{
    return result < 0 && errno == EACCES;
}

static int change_log(void)
{
    return open("log/1.log", O_RDONLY) >= 0 && is_denied(open("log/1.log", O_WRONLY)) &&
                   is_denied(open("log/1.log", O_RDWR)) &&
                   is_denied(open("log/1.log", O_RDONLY | O_TRUNC)) &&
                   is_denied(open("log/2.log", O_RDONLY | O_CREAT, 0600)) &&
                   is_denied(truncate("log/1.log", 0)) &&
                   is_denied(chmod("log/1.log", 0)) &&
                   is_denied(rename("log/1.log", "log/2.log")) &&
                   is_denied(unlink("log/1.log"))
               ? 7
               : 1;
}

Test(sandbox, a_reader_can_read_the_log_but_not_change_it)
{
    cr_assert_eq(in_reader_sandbox(change_log), 7);
}

static int read_key(void)
{
    return is_denied(open("node.key", O_RDONLY)) &&
                   is_denied(open("log/../node.key", O_RDONLY))
               ? 7
               : 1;
}

Test(sandbox, a_reader_cannot_read_the_key)
{
    if (!landlock_available())
        cr_skip_test("this kernel has no Landlock");
    cr_assert_eq(in_reader_sandbox(read_key), 7);
}

static int reach_others(void)
{
    return is_denied(socket(AF_INET, SOCK_STREAM, 0)) &&
                   is_denied(socket(AF_UNIX, SOCK_STREAM, 0)) && is_denied(fork()) &&
                   is_denied(kill(getpid(), 0)) &&
                   is_denied(sched_setscheduler(0, SCHED_OTHER, &(struct sched_param){0}))
               ? 7
               : 1;
}

Test(sandbox, a_reader_has_no_sockets_children_or_signals_and_keeps_its_priority)
{
    cr_assert_eq(in_reader_sandbox(reach_others), 7);
}

Test(sandbox, the_memory_of_a_reader_is_bounded)
{
    cr_assert_eq(in_reader_sandbox(take_memory), 7);
}

#endif
