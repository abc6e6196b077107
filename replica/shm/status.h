/* replica/shm/status.h: what the page in the browser shows of the node, as one JSON text, and whether the node serves, in memory that
 * the master mapped before it forked. So the process that serves the page needs no way into the one that holds the key. One
 * writer, the state process; any process may look.
 *   {"status", "peers": as the answers of control.h, "disk": {"free", "size"}: bytes of the state directory's file system,
 *    "counters": [{"name", "total"}]: those that [web] of tally.conf names, in that order, "more": there are others} */
#ifndef REPLICA_SHM_STATUS_H
#define REPLICA_SHM_STATUS_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/conf/conf.h"
#include "replica/control/control.h"
#include "replica/health/readiness.h"

enum {
    SHM_STATUS_COUNTERS_MAX = 100,
    SHM_STATUS_MAX = 64 * 1024, /* bytes of the text */
    SHM_STATUS_MS = 1000,       /* from one text to the next */
    SHM_STATUS_UNSERVED_MS =
        100, /* the same while the node does not serve: callers come back as soon as it does */
    SHM_STATUS_ALIVE_MS = 2000,
    SHM_STATUS_HANGS_MS = 3 * SHM_STATUS_ALIVE_MS, /* without a sign of life */
};

struct shm_status;

/* NULL without memory. */
struct shm_status *shm_status_map(void);

struct json_t;

/* The counters that [web] or [metrics] lists, in that order: [{"name", "total"}], at most SHM_STATUS_COUNTERS_MAX. *more:
 * true if there are others. The caller owns the list, which is jansson's. */
struct json_t *shm_status_counters(const struct control_view *view,
                                   const struct conf_web *web, bool *more);

/* The state process, in the state directory. web: what the page shows; NULL: there is none, and no text. If
 * the text is too long, the one before stays; without memory, all does. Returns
 * true if the node serves. */
bool shm_status_publish(struct shm_status *shm_status, struct node *node,
                        const struct control_about *about, const struct conf_web *web);
/* The state process ended. The master's, when no writer lives. */
void shm_status_clear(struct shm_status *shm_status);

/* Copies the last text and its NUL. Returns false if there is none since the state process began. */
bool shm_status_read(const struct shm_status *shm_status, char text[SHM_STATUS_MAX]);

/* The state process says every SHM_STATUS_ALIVE_MS that it does not hang, with the time that clock_mono_ms() has. */
void shm_status_live(struct shm_status *shm_status, uint64_t now_ms);

/* Whether the node serves, as any of its processes sees it. now_ms: clock_mono_ms(). */
void shm_status_served(const struct shm_status *shm_status, uint64_t now_ms,
                       struct readiness *served);

#endif
