/* replica/warden/process.h: Finds the etcd binary and its version, and starts and stops
 * the etcd process. */
#ifndef REPLICA_WARDEN_PROCESS_H
#define REPLICA_WARDEN_PROCESS_H
#include <limits.h>
#include <sys/stat.h>

#include "replica/membership/roster.h"

enum { PROGRAM_SAYS_SIZE = 240 };

/* The installed etcd binary. Zero the struct before the first warden_process_find(). */
struct program {
    char path[PATH_MAX]; /* "" if etcd is not installed */
    struct stat file;
    unsigned found; /* incremented when the binary may have changed */
    /* 304 for 3.4.23; 0 if `etcd --version` printed no version, in which case `output`
     * has the first line that it did print. */
    uint16_t version;
    char says[PROGRAM_SAYS_SIZE];
};

/* Searches PATH for etcd. Runs `etcd --version` if the file has changed or its version is
 * still unknown. */
void program_find(struct program *binary);

struct program_start {
    const char *state_dir; /* an absolute path */
    const char *bound;     /* local IP address to listen on; "0.0.0.0" for all */
    const struct roster_node *self;
    uint64_t era;
    bool founds;
    const char *members; /* "NAME=URL,NAME=URL", including this member */
};

/* Checks that etcd's ports can be bound and that there is enough free disk space. If not,
 * returns false with the cause in `reason`. */
bool program_may_start(const struct program_start *config,
                       char reason[PROGRAM_SAYS_SIZE]);
/* Starts etcd as a child that is killed when this process exits. Its output goes to
 * ETCD_LOG_PATH. If the kernel has Landlock, it can open nothing in the state directory
 * outside ETCD_DIR. Returns the pid, or -1 if the log file cannot be opened or fork()
 * fails; both are logged. */
pid_t program_start(const struct program *binary, const struct program_start *config);
/* Stops the process with SIGTERM, then SIGKILL if necessary, and reaps it. */
void program_end(pid_t pid);
/* Copies the line of etcd's log that most likely explains why it exited. */
void program_last_words(char reason[PROGRAM_SAYS_SIZE]);
/* Truncates etcd's log file if it has grown too large. */
void program_bound_log(void);

#endif
