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
    BOARD_COUNTERS_MAX = 100,
    BOARD_MAX = 64 * 1024, /* bytes of the text */
    BOARD_MS = 1000,       /* from one text to the next */
    BOARD_UNSERVED_MS =
        100, /* the same while the node does not serve: callers come back as soon as it does */
    BOARD_ALIVE_MS = 2000,
    BOARD_HANGS_MS = 3 * BOARD_ALIVE_MS, /* without a sign of life */
};

struct board;

/* NULL without memory. */
struct board *board_map(void);

struct json_t;

/* The counters that [web] or [metrics] lists, in that order: [{"name", "total"}], at most BOARD_COUNTERS_MAX. *more:
 * true if there are others. The caller owns the list, which is jansson's. */
struct json_t *board_counters(const struct control_view *view, const struct conf_web *web,
                              bool *more);

/* The state process, in the state directory. web: what the page shows; NULL: there is none, and no text. If
 * the text is too long, the one before stays; without memory, all does. Returns
 * true if the node serves. */
bool board_publish(struct board *board, struct node *node,
                   const struct control_about *about, const struct conf_web *web);
/* The state process ended. The master's, when no writer lives. */
void board_clear(struct board *board);

/* Copies the last text and its NUL. Returns false if there is none since the state process began. */
bool board_look(const struct board *board, char text[BOARD_MAX]);

/* The state process says every BOARD_ALIVE_MS that it does not hang, with the time that clock_mono_ms() has. */
void board_live(struct board *board, uint64_t now_ms);

/* Whether the node serves, as any of its processes sees it. now_ms: clock_mono_ms(). */
void board_served(const struct board *board, uint64_t now_ms, struct readiness *served);

#endif
