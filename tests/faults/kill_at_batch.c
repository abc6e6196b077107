/* tests/faults/kill_at_batch.c: Kills tallyctl just before it sends a certain batch of requests.
 * Load it with LD_PRELOAD, and set KILL_AT_BATCH to the number of that batch, counted from 1. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/ipc/ipc.h"

/* The C library declares the address as a transparent union, so this has another name in C. */
int connect_or_die(int fd, const struct sockaddr_un *address,
                   unsigned len) __asm__("connect");

/* Each batch has its own connection. */
int connect_or_die(int fd, const struct sockaddr_un *address, unsigned len)
{
    static long batches;
    const char *fatal = getenv("KILL_AT_BATCH");

    if (fatal != NULL &&
        memmem(address, len, IPC_WORKERS_PATH, strlen(IPC_WORKERS_PATH)) != NULL &&
        ++batches == strtol(fatal, NULL, 10))
        (void)raise(SIGKILL);
    return (int)syscall(SYS_connect, fd, address, len);
}
