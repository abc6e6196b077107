#include "server/process/helper.h"

#include <bsd/unistd.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/minmax.h"
#include "common/ipc/shmem.h"
#include "server/process/sandbox.h"

enum { CHUNK_BYTES = 64 * 1024 };

/* A message of one byte that carries a descriptor. */
struct fd_message {
    struct msghdr header;
    struct iovec data;
    char byte;
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
};

static struct cmsghdr *fd_message_init(struct fd_message *m)
{
    *m = (struct fd_message){.data = {&m->byte, 1},
                             .header = {.msg_iov = &m->data,
                                        .msg_iovlen = 1,
                                        .msg_control = m->control,
                                        .msg_controllen = sizeof m->control}};
    return (struct cmsghdr *)(void *)m->control;
}

/* Reads one chunk. Returns ERR_OK at the end of the stream. */
static enum err receive(struct helper_job *job, int flags)
{
    char chunk[CHUNK_BYTES];
    const ssize_t len = recv(job->fd, chunk, sizeof chunk, flags);

    if (len < 0)
        return errno == EAGAIN || errno == EINTR ? ERR_AGAIN : ERR_IO;
    if (len == 0)
        return ERR_OK;
    return helper_job_append(job, chunk, (size_t)len) ? ERR_AGAIN : ERR_IO;
}

/* ---- the helper ---- */

/* If the machine runs out of memory, the kernel should kill this process first. */
static void raise_oom_score(void)
{
    FILE *file = fopen("/proc/self/oom_score_adj", "w");

    if (file != NULL) {
        fputs("1000", file);
        fclose(file);
    }
}

static enum err enter_sandbox(const struct helper *helper)
{
    return helper->readable[0] != NULL
               ? sandbox_enter_reader(helper->memory_bytes, helper->readable)
               : sandbox_enter_helper(helper->memory_bytes);
}

/* A final NUL distinguishes complete output from that of a helper that has died. */
static bool run_job(const struct helper *helper, int fd)
{
    struct helper_job job = {.fd = fd, .max = helper->memory_bytes};
    FILE *output = fdopen(fd, "w");
    enum err err = ERR_AGAIN;
    sigset_t none;

    setproctitle("%s job", helper->role);
    raise_oom_score();
    /* Without TZ, mktime() would try to read the file again, and fall back to UTC. */
    setenv("TZ", ":/etc/localtime", 0);
    tzset();
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGALRM, SIG_DFL);
    alarm(helper->seconds);
    if (output == NULL || enter_sandbox(helper) != ERR_OK)
        return false;
    while (err == ERR_AGAIN)
        err = receive(&job, 0);
    if (err != ERR_OK || job.len == 0) {
        free(job.bytes);
        return false;
    }
    return helper->run(helper->arg, job.bytes, job.len, output) && !ferror(output) &&
           fputc('\0', output) != EOF && fclose(output) == 0;
}

/* ---- the launcher ---- */

/* Forks a child that dies with this process. */
static pid_t fork_dependent(void)
{
    const pid_t parent = getpid(), child = fork();

    if (child == 0 && (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent))
        _exit(1);
    return child;
}

/* Waits for the helper, whose exit closes the pipe exit_fd. Kills it if the server closes the
 * job's socket first. */
static void supervise(pid_t child, int job_fd, int exit_fd)
{
    struct pollfd fds[] = {{.fd = job_fd}, {.fd = exit_fd}};
    int status;

    while (poll(fds, 2, -1) < 0 && errno == EINTR)
        continue;
    if (fds[0].revents != 0)
        kill(child, SIGKILL);
    if (waitpid(child, &status, 0) == child && WIFSIGNALED(status) && fds[0].revents == 0)
        log_warn("a job was aborted: %s", WTERMSIG(status) == SIGALRM
                                              ? "it exceeded its time limit"
                                              : strsignal(WTERMSIG(status)));
}

static void launch(const struct helper *helper, int fd)
{
    int exit_pipe[2];
    pid_t child;

    /* The server may have given up on the job while it was queued. */
    if (poll(&(struct pollfd){.fd = fd}, 1, 0) > 0)
        return;
    if (pipe(exit_pipe) != 0) {
        err_errno("create", "a pipe");
        return;
    }
    child = fork_dependent();
    if (child == 0) {
        close(STDIN_FILENO);
        exit(run_job(helper, fd) ? 0 : 1);
    }
    if (child < 0)
        err_errno("fork", "a helper process");
    close(exit_pipe[1]);
    if (child > 0)
        supervise(child, fd, exit_pipe[0]);
    close(exit_pipe[0]);
}

static _Noreturn void run_launcher(const struct helper *helper, int server_fd)
{
    log_set_role(helper->role);
    setproctitle("%s launcher", helper->role);
    if (dup2(server_fd, STDIN_FILENO) < 0)
        _exit(1);
    closefrom(STDERR_FILENO + 1);
    shmem_unmap_all();
    /* The logger may have had a descriptor of its own, whose number a job would now reuse. */
    log_never_wait();
    for (;;) {
        struct fd_message message;
        struct cmsghdr *control = fd_message_init(&message);
        int fd;

        if (recvmsg(STDIN_FILENO, &message.header, 0) <= 0 ||
            control->cmsg_type != SCM_RIGHTS || control->cmsg_len != CMSG_LEN(sizeof fd))
            _exit(0);
        memcpy(&fd, CMSG_DATA(control), sizeof fd);
        launch(helper, fd);
        close(fd);
    }
}

/* ---- the server ---- */

enum err helper_open(struct helper *helper)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends) != 0)
        return err_errno("create", "a socket pair");
    helper->fd = ends[0];
    helper->launcher = fork_dependent();
    if (helper->launcher == 0)
        run_launcher(helper, ends[1]);
    close(ends[1]);
    return helper->launcher > 0 ? ERR_OK : err_errno("fork", "a launcher process");
}

struct pollfd helper_pollfd(const struct helper *helper)
{
    return (struct pollfd){.fd = helper->lost ? -1 : helper->fd};
}

void helper_close(const struct helper *helper)
{
    close(helper->fd);
    /* The server's sandbox does not allow kill(). */
    if (syscall(SYS_tgkill, helper->launcher, helper->launcher, SIGKILL) == 0)
        waitpid(helper->launcher, NULL, 0);
}

bool helper_job_append(struct helper_job *job, const char *bytes, size_t len)
{
    if (len > job->max - job->len)
        return false;
    if (job->bytes == NULL || len > job->capacity - job->len) {
        const size_t capacity = min_u64((job->len + len) / 2 * 3 + CHUNK_BYTES, job->max);
        char *grown = realloc(job->bytes, capacity);

        if (grown == NULL)
            return false;
        job->bytes = grown;
        job->capacity = capacity;
    }
    memcpy(job->bytes + job->len, bytes, len);
    job->len += len;
    return true;
}

bool helper_job_start(struct helper_job *job, struct helper *helper)
{
    struct fd_message message;
    struct cmsghdr *control = fd_message_init(&message);
    int ends[2];
    bool sent;

    if (socketpair(AF_UNIX, SOCK_STREAM, 0, ends) != 0) {
        err_errno("create", "a socket pair");
        return false;
    }
    control->cmsg_len = CMSG_LEN(sizeof *ends);
    control->cmsg_level = SOL_SOCKET;
    control->cmsg_type = SCM_RIGHTS;
    memcpy(CMSG_DATA(control), &ends[1], sizeof *ends);
    sent = sendmsg(helper->fd, &message.header, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
    if (!sent) {
        helper->lost |= errno != EAGAIN; /* Abandoned jobs can fill the queue. */
        err_errno("pass a job to", "the launcher process");
    }
    close(ends[1]);
    job->fd = ends[0];
    return sent;
}

struct pollfd helper_job_pollfd(const struct helper_job *job)
{
    return (struct pollfd){.fd = job->fd, .events = job->receiving ? POLLIN : POLLOUT};
}

static enum err send_input(struct helper_job *job)
{
    const ssize_t len =
        send(job->fd, job->bytes + job->sent, min_u64(job->len - job->sent, CHUNK_BYTES),
             MSG_DONTWAIT | MSG_NOSIGNAL);

    if (len < 0)
        return errno == EAGAIN ? ERR_AGAIN : ERR_IO;
    job->sent += (size_t)len;
    if (job->sent == job->len) {
        shutdown(job->fd, SHUT_WR);
        job->receiving = true;
        job->len = 0;
    }
    return ERR_AGAIN;
}

enum err helper_job_continue(struct helper_job *job)
{
    const enum err err = job->receiving ? receive(job, MSG_DONTWAIT) : send_input(job);

    if (err != ERR_OK)
        return err;
    return job->len > 0 && job->bytes[--job->len] == '\0' ? ERR_OK : ERR_IO;
}

void helper_job_free(struct helper_job *job)
{
    if (job->fd >= 0)
        close(job->fd);
    free(job->bytes);
}
