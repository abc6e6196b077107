#include "replica/warden/process.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/file_exists.h"
#include "replica/cluster/files.h"
#include "replica/warden/landlock.h"
#include "replica/warden/member_status.h"

enum {
    VERSION_MS = 10000,
    /* etcd loses nothing if it is killed, and callers wait while a node restarts. */
    END_MS = 200,
    LOG_MAX = 4 * 1024 * 1024, /* bytes */
    ROOM_MIN =
        160 * 1024 * 1024, /* bytes: etcd reserves two files of 64 MB for its log */
    SETTINGS_MAX = 40,
};

/* The architecture as Go names it. etcd 3.4 runs on others than amd64 only if it is told so. */
#if defined(__aarch64__)
#define OTHER_ARCH "ETCD_UNSUPPORTED_ARCH=arm64\n"
#else
#define OTHER_ARCH ""
#endif

/* Source: etcd's op-guide/configuration.md, of 3.4 and 3.5. */
static const char fixed_settings[] =
    /* Only nodes of the list get in, at both ports. Their certificates prove that, whatever address they come from. */
    "ETCD_CLIENT_CERT_AUTH=true\n"
    "ETCD_PEER_CLIENT_CERT_AUTH=true\n"
    "ETCD_EXPERIMENTAL_PEER_SKIP_CLIENT_SAN_VERIFICATION=true\n"
    "ETCD_TRUSTED_CA_FILE=" ETCD_ROOTS "\n"
    "ETCD_PEER_TRUSTED_CA_FILE=" ETCD_ROOTS "\n"
    "ETCD_CERT_FILE=" ETCD_OWN "\n"
    "ETCD_PEER_CERT_FILE=" ETCD_OWN "\n"
    "ETCD_KEY_FILE=" ETCD_OWN_KEY "\n"
    "ETCD_PEER_KEY_FILE=" ETCD_OWN_KEY "\n"
    /* A repeated id finds its first number in the history of a day. 8 GiB is the most that etcd advises. */
    "ETCD_AUTO_COMPACTION_RETENTION=24h\n"
    "ETCD_QUOTA_BACKEND_BYTES=8589934592\n"
    /* It keeps so many changes in memory. */
    "ETCD_SNAPSHOT_COUNT=10000\n"
    /* A new leader is chosen within 1.4 s, well before callers stop waiting. A member that comes back does not depose it. */
    "ETCD_ELECTION_TIMEOUT=700\n"
    "ETCD_PRE_VOTE=true\n"
    /* That check makes each change wait 5 s. A learner cannot endanger the majority, and plan.c removes no member that counts. */
    "ETCD_STRICT_RECONFIG_CHECK=false\n"
    /* With client certificates it warns at each request. */
    "ETCD_LOGGER=zap\n"
    "ETCD_LOG_LEVEL=error\n" OTHER_ARCH;

/* ---- its process ---- */

/* In the child. out: for all that it says. */
_Noreturn static void become(char *const *words, char *const *settings, int out,
                             pid_t parent)
{
    sigset_t none;

    sigemptyset(&none);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent &&
        sigprocmask(SIG_SETMASK, &none, NULL) == 0 && dup2(out, STDOUT_FILENO) >= 0 &&
        dup2(out, STDERR_FILENO) >= 0 && landlock_enter(words[0], ETCD_FOLDER))
        execve(words[0], words, settings);
    dprintf(out, "cannot run %s: %s\n", words[0], strerror(errno));
    _exit(EXIT_FAILURE);
}

/* settings: lines of NAME=VALUE, which are cut apart. option: NULL for none. */
static pid_t run(const struct program *program, const char *option, char *settings,
                 int out)
{
    char *words[] = {(char *)program->path, (char *)option, NULL},
         *list[SETTINGS_MAX + 1];
    const pid_t parent = getpid();
    size_t count = 0;
    pid_t pid;

    while (count < SETTINGS_MAX && settings != NULL && *settings != '\0')
        list[count++] = strsep(&settings, "\n");
    list[count] = NULL;
    pid = fork();
    if (pid == 0)
        become(words, list, out, parent);
    if (pid < 0)
        err_errno("fork", program->path);
    return pid;
}

void program_end(pid_t pid)
{
    enum { STEP_MS = 10 };

    kill(pid, SIGTERM);
    for (int ms = 0; ms < END_MS; ms += STEP_MS) {
        if (waitpid(pid, NULL, WNOHANG) != 0)
            return;
        poll(NULL, 0, STEP_MS);
    }
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
}

/* It goes into JSON and onto terminals. */
static void take_line(const char *text, char says[PROGRAM_SAYS_SIZE])
{
    snprintf(says, PROGRAM_SAYS_SIZE, "%.*s", (int)strcspn(text, "\n"), text);
    for (char *c = says; *c != '\0'; c++)
        if (*c < ' ' || *c > '~')
            *c = '?';
}

/* ---- the file ---- */

static void ask_version(struct program *program)
{
    static const char mark[] = "etcd Version: ";
    char settings[] = OTHER_ARCH, text[1024] = "";
    struct pollfd said = {.events = POLLIN};
    const char *version;
    size_t len = 0;
    ssize_t got = 1;
    int ends[2];
    pid_t pid;

    if (pipe2(ends, O_CLOEXEC) != 0) {
        err_errno("make", "a pipe");
        return;
    }
    pid = run(program, "--version", settings, ends[1]);
    close(ends[1]);
    said.fd = ends[0];
    while (got > 0 && poll(&said, 1, VERSION_MS) > 0) {
        got = read(said.fd, text + len, sizeof text - 1 - len);
        len += got > 0 ? (size_t)got : 0;
    }
    close(said.fd);
    if (pid > 0)
        program_end(pid);
    version = strstr(text, mark);
    program->version =
        version != NULL ? member_status_version(version + sizeof mark - 1) : 0;
    take_line(text, program->says);
}

void program_find(struct program *program)
{
    const struct stat before = program->file;

    if (!exists_in_path("etcd", program->path) ||
        stat(program->path, &program->file) != 0) {
        *program = (struct program){.found = program->found};
        return;
    }
    if (program->file.st_ino == before.st_ino &&
        program->file.st_mtime == before.st_mtime &&
        program->file.st_size == before.st_size && program->version > 0)
        return;
    program->found++;
    ask_version(program);
}

/* ---- a member ---- */

/* Returns 0, or errno. */
static int try_port(const char *host, unsigned port)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                                   .ai_flags = AI_NUMERICHOST};
    const int on = 1;
    struct addrinfo *at;
    char service[16];
    int fd, error = 0;

    snprintf(service, sizeof service, "%u", port);
    if (getaddrinfo(host, service, &hints, &at) != 0)
        return EINVAL;
    fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        bind(fd, at->ai_addr, at->ai_addrlen) != 0)
        error = errno;
    if (fd >= 0)
        close(fd);
    freeaddrinfo(at);
    return error;
}

bool program_may_start(const struct program_start *start, char says[PROGRAM_SAYS_SIZE])
{
    struct statvfs disk;

    for (enum roster_port port = PORT_ETCD_CLIENTS; port <= PORT_ETCD_MEMBERS; port++) {
        const unsigned number = roster_port(start->self->address, port);
        const int error = try_port(start->bound, number);

        if (error == 0)
            continue;
        if (error == EADDRNOTAVAIL)
            snprintf(
                says, PROGRAM_SAYS_SIZE,
                "this machine does not have the node's address, %.46s. It may be a copy. "
                "Behind NAT, write its own address into peer-listen of tally.conf",
                start->bound);
        else
            snprintf(says, PROGRAM_SAYS_SIZE, "it cannot listen on port %u: %s", number,
                     strerror(error));
        return false;
    }
    if (statvfs(".", &disk) != 0 || (uint64_t)disk.f_bavail * disk.f_frsize >= ROOM_MIN)
        return true;
    snprintf(says, PROGRAM_SAYS_SIZE, "it needs %d MiB of free disk", ROOM_MIN >> 20);
    return false;
}

static void print_urls(FILE *to, const struct program_start *start, enum roster_port port,
                       const char *listens, const char *is_reached)
{
    char url[ROSTER_URL_SIZE];

    roster_url(start->self->address, port, url);
    fprintf(to, "%s=%s\n", is_reached, url);
    fprintf(to,
            strchr(start->bound, ':') != NULL ? "%s=https://[%s]:%u\n"
                                              : "%s=https://%s:%u\n",
            listens, start->bound, roster_port(start->self->address, port));
}

static void print_settings(FILE *to, const struct program_start *start)
{
    char name[MEMBER_NAME_SIZE], folder[ERA_PATH_SIZE];

    member_status_name_of(&start->self->key, name);
    files_era_path(start->era, "data", folder);
    fputs(fixed_settings, to);
    fprintf(to, "ETCD_NAME=%s\nETCD_DATA_DIR=%s/%s\n", name, start->state_dir, folder);
    print_urls(to, start, PORT_ETCD_CLIENTS, "ETCD_LISTEN_CLIENT_URLS",
               "ETCD_ADVERTISE_CLIENT_URLS");
    print_urls(to, start, PORT_ETCD_MEMBERS, "ETCD_LISTEN_PEER_URLS",
               "ETCD_INITIAL_ADVERTISE_PEER_URLS");
    fprintf(to,
            "ETCD_INITIAL_CLUSTER=%s\nETCD_INITIAL_CLUSTER_STATE=%s\n"
            "ETCD_INITIAL_CLUSTER_TOKEN=tally-%" PRIx64 "\n",
            start->members, start->founds ? "new" : "existing", start->era);
}

pid_t program_start(const struct program *program, const struct program_start *start)
{
    char *settings = NULL;
    size_t len;
    FILE *to = open_memstream(&settings, &len);
    pid_t pid = -1;
    int log;

    if (to == NULL)
        return -1;
    print_settings(to, start);
    (void)rename(ETCD_LOG, ETCD_LOG ".before"); /* There may be none. */
    log = open(ETCD_LOG, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (log < 0)
        err_errno("make", ETCD_LOG);
    if (fclose(to) == 0 && log >= 0)
        pid = run(program, NULL, settings, log);
    if (log >= 0)
        close(log);
    free(settings);
    return pid;
}

/* ---- its log ---- */

void program_last_words(char says[PROGRAM_SAYS_SIZE])
{
    static const char *const marks[] = {"\"level\":\"fatal\"", "\"level\":\"panic\"",
                                        "panic: "};
    static char text[64 * 1024];
    const int fd = open(ETCD_LOG, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    const off_t size = fd >= 0 ? lseek(fd, 0, SEEK_END) : 0, most = sizeof text - 1;
    ssize_t len =
        fd >= 0 ? pread(fd, text, (size_t)most, size > most ? size - most : 0) : 0;
    const char *line = NULL, *message;

    if (fd >= 0)
        close(fd);
    while (len > 0 && text[len - 1] == '\n')
        len--;
    text[len > 0 ? len : 0] = '\0';
    for (size_t i = 0; i < sizeof marks / sizeof *marks && line == NULL; i++)
        line = strstr(text, marks[i]);
    if (line == NULL)
        line = strrchr(text, '\n') != NULL ? strrchr(text, '\n') + 1 : text;
    message = strstr(line, "\"msg\":");
    take_line(message != NULL ? message + sizeof "\"msg\":" - 1 : line, says);
}

void program_bound_log(void)
{
    struct stat log;

    if (stat(ETCD_LOG, &log) == 0 && log.st_size > LOG_MAX && truncate(ETCD_LOG, 0) != 0)
        err_errno("empty", ETCD_LOG);
}
