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
    if (output == NULL || sandbox_enter_helper(helper->memory_bytes) != ERR_OK)
        return false;
    while (err == ERR_AGAIN)
        err = receive(&job, 0);
    if (err != ERR_OK || job.len == 0) {
        free(job.bytes);
        return false;
    }
    return helper->run(job.bytes, job.len, output) && !ferror(output) &&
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

static void launch(const struct helper *helper, int fd)
{
    const pid_t child = fork_dependent();
    int status;

    if (child == 0) {
        close(STDIN_FILENO);
        exit(run_job(helper, fd) ? 0 : 1);
    }
    if (child < 0)
        err_errno("fork", "a helper process");
    else if (waitpid(child, &status, 0) == child && WIFSIGNALED(status))
        log_warn("a job was aborted: %s", WTERMSIG(status) == SIGALRM
                                              ? "it exceeded its time limit"
                                              : strsignal(WTERMSIG(status)));
    close(fd);
}

static _Noreturn void run_launcher(const struct helper *helper, int server_fd)
{
    log_set_role(helper->role);
    setproctitle("%s launcher", helper->role);
    if (dup2(server_fd, STDIN_FILENO) < 0)
        _exit(1);
    closefrom(STDERR_FILENO + 1);
    shmem_unmap_all();
    for (;;) {
        struct fd_message message;
        struct cmsghdr *control = fd_message_init(&message);
        int fd;

        if (recvmsg(STDIN_FILENO, &message.header, 0) <= 0 ||
            control->cmsg_type != SCM_RIGHTS || control->cmsg_len != CMSG_LEN(sizeof fd))
            _exit(0);
        memcpy(&fd, CMSG_DATA(control), sizeof fd);
        launch(helper, fd);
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

    if (socketpair(AF_UNIX, SOCK_STREAM, 0, ends) != 0) {
        err_errno("create", "a socket pair");
        return false;
    }
    control->cmsg_len = CMSG_LEN(sizeof *ends);
    control->cmsg_level = SOL_SOCKET;
    control->cmsg_type = SCM_RIGHTS;
    memcpy(CMSG_DATA(control), &ends[1], sizeof *ends);
    if (sendmsg(helper->fd, &message.header, MSG_DONTWAIT | MSG_NOSIGNAL) < 0) {
        err_errno("pass a job to", "the launcher process");
        helper->lost = true;
    }
    close(ends[1]);
    job->fd = ends[0];
    return !helper->lost;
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
