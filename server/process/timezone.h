/* server/process/timezone.h: the machine's time zone for workers. A worker can open no file, so it sees no change of /etc/localtime. It asks
 * the master, which answers in memory that both share. */
#ifndef SERVER_PROCESS_TIMEZONE_H
#define SERVER_PROCESS_TIMEZONE_H
#include <stdint.h>

struct zone;

/* Before the first fork; never freed. NULL without memory or descriptors: logged. */
struct zone *zone_new(void);

/* The master: readable if a worker has asked. */
int zone_fd(const struct zone *zone);
/* The master: read the time zone and answer. */
void zone_answer(struct zone *zone);

/* A worker: ask, and use the answer in localtime_r() from then on. Waits for at most 20 ms. The time zone stays as it is if
 * the master has not answered by then; later calls do not wait until it has. */
void zone_follow(struct zone *zone);

/* For old workers, which share no memory with the master: what local time minus UTC was at one moment, in seconds. */
struct zone_offset {
    int64_t unix_s;
    int32_t east_s;
};

/* The master: read the time zone, and say what it is now. */
struct zone_offset zone_look(void);
/* A worker: use this offset in localtime_r() from now on, unless its own time zone has the same one at that moment. */
void zone_use(const struct zone_offset *offset);

#endif
