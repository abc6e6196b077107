/* server/process/worker_timezone_sync.h: Keeps workers on the machine's current time zone. A
 * sandboxed worker cannot open files, so it would miss changes to /etc/localtime. It
 * requests the UTC offset from the master instead, which responds through shared
 * memory. */
#ifndef SERVER_PROCESS_WORKER_TIMEZONE_SYNC_H
#define SERVER_PROCESS_WORKER_TIMEZONE_SYNC_H
#include <stdint.h>

struct timezone_shm;

/* Call before the first fork; the result is never freed. Logs the error and returns NULL
 * if out of memory or descriptors. */
struct timezone_shm *timezone_new(void);

/* For the master: returns a descriptor that is readable when a worker has made a
 * request. */
int timezone_fd(const struct timezone_shm *zone);
/* For the master: rereads the time zone and responds to all pending requests. */
void timezone_respond(struct timezone_shm *zone);

/* For a worker: requests the UTC offset, and makes localtime_r() use it. Blocks for at
 * most 20 ms. On timeout the time zone is unchanged, and later calls do not block until
 * the master has responded. */
void timezone_refresh(struct timezone_shm *zone);

/* The UTC offset (local time minus UTC, in seconds) at the time unix_s. It is sent to old
 * workers, which share no memory with the current master. */
struct timezone_offset {
    int64_t unix_s;
    int32_t utc_offset_s;
};

/* For the master: rereads the time zone and returns the current offset. */
struct timezone_offset timezone_read_offset(void);
/* For a worker: makes localtime_r() use this fixed offset, unless the worker's time zone
 * already gives the same offset at offset->unix_s. */
void timezone_apply_offset(const struct timezone_offset *offset);

#endif
