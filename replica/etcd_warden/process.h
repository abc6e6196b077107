/* replica/etcd_warden/process.h: Finds the etcd binary and its version, and starts and stops
 * the etcd process. */
#ifndef REPLICA_ETCD_WARDEN_PROCESS_H
#define REPLICA_ETCD_WARDEN_PROCESS_H
#include <limits.h>
#include <sys/stat.h>

#include "replica/etcd_warden/settings.h"

enum { WARDEN_REASON_SIZE = 240 };

/* The installed etcd binary. Zero the struct before the first warden_process_find(). */
struct warden_binary {
    char path[PATH_MAX]; /* "" if etcd is not installed */
    struct stat file;
    unsigned generation; /* incremented when the binary may have changed */
    /* 304023 for 3.4.23; 0 if `etcd --version` printed no supported version, in which
     * case `output` has the first line that it did print. */
    uint32_t release;
    char output[WARDEN_REASON_SIZE];
    uint64_t retry_ms; /* when to query the version again if `release` is 0 */
};

/* Searches PATH for etcd. Runs `etcd --version` if the file has changed, and every few
 * seconds while its version is unknown or too old. */
void warden_process_find(struct warden_binary *binary);

/* Returns the free space on etcd's disk, or INT64_MAX if it is unknown. */
uint64_t warden_process_free_bytes(void);
/* Checks that etcd's ports can be bound and that there is enough free disk space. If not,
 * returns false with the cause in `reason`. */
bool warden_process_can_start(const struct warden_settings *config,
                              char reason[WARDEN_REASON_SIZE]);
/* Starts etcd as a child that is killed when this process exits. Its output goes to
 * ETCD_LOG_PATH. If the kernel has Landlock, it can open nothing in the state directory
 * outside ETCD_DIR. Returns the pid, or -1 if the log file cannot be opened or fork()
 * fails; both are logged. */
pid_t warden_process_start(const struct warden_binary *binary,
                           const struct warden_settings *config);
/* Stops the process with SIGTERM, then SIGKILL if necessary, and reaps it. */
void warden_process_stop(pid_t pid);
/* Copies the line of etcd's log that most likely explains why it exited. */
void warden_process_exit_reason(char reason[WARDEN_REASON_SIZE]);
/* Truncates etcd's log file if it has grown too large. */
void warden_process_trim_log(void);

#endif
