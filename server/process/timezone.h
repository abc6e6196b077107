/* server/process/timezone.h: Keeps workers on the machine's current time zone. A
 * sandboxed worker cannot open files, so it would miss changes to /etc/localtime. It
 * requests the UTC offset from the master instead, which responds through shared
 * memory. */
#ifndef SERVER_PROCESS_TIMEZONE_H
#define SERVER_PROCESS_TIMEZONE_H
#include <stdint.h>

struct zone;

/* Call before the first fork; the result is never freed. Logs the error and returns NULL
 * if out of memory or descriptors. */
struct zone *zone_new(void);

/* For the master: returns a descriptor that is readable when a worker has made a
 * request. */
int zone_fd(const struct zone *zone);
/* For the master: rereads the time zone and responds to all pending requests. */
void zone_answer(struct zone *zone);

/* For a worker: requests the UTC offset, and makes localtime_r() use it. Blocks for at
 * most 20 ms. On timeout the time zone is unchanged, and later calls do not block until
 * the master has responded. */
void zone_follow(struct zone *zone);

/* The UTC offset (local time minus UTC, in seconds) at the time unix_s. It is sent to old
 * workers, which share no memory with the current master. */
struct zone_offset {
    int64_t unix_s;
    int32_t east_s;
};

/* For the master: rereads the time zone and returns the current offset. */
struct zone_offset zone_look(void);
/* For a worker: makes localtime_r() use this fixed offset, unless the worker's time zone
 * already gives the same offset at offset->unix_s. */
void zone_use(const struct zone_offset *offset);

#endif
