/* replica/engine/tables/waits.h: a queue of answers that wait, in the order in which they came. No I/O, no clock. */
#ifndef REPLICA_ENGINE_TABLES_WAITS_H
#define REPLICA_ENGINE_TABLES_WAITS_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/id.h"
#include "replica/engine/block/component.h"
#include "replica/engine/tables/requests.h"

struct msg_request;
struct msg_response;

struct wait {
    uint64_t completion_id;  /* the caller's, given back with the answer */
    const struct item *item; /* that it counts on */
    /* A question to another component than counters, for free(). Then nothing else of this matters but ticket, asked, place and
     * due_ms. NULL: a count. */
    struct msg_request *request;
    /* The response, if it is fixed and waits only for the disk; for free(). Its text
     * follows it in the same allocation. `request` is then NULL. */
    struct msg_response *decided;
    struct id asked; /* the request's */
    struct id id;    /* under which it is remembered: the same, or its voter's */
    int64_t number;  /* what will be said */
    int64_t max; /* above which nothing is said to be counted; 0 or less: any will do */
    struct own_position place; /* of the block that has to be durable */
    uint64_t stamp_ms;         /* that block's wall-clock time, once it is durable */
    uint64_t due_ms;           /* when it is not waited for any longer */
    uint32_t
        number_ms; /* that it may wait for a FINAL number of etcd's, once it could be answered */
    bool late_fails; /* if none comes, the answer is STATUS_UNKNOWN */
    bool again;      /* it was counted before, for this request or for another one */
    bool repeat;     /* for another one: the caller is told so */
    bool final;      /* and the number is FINAL, whatever its stream says */
    bool
        elsewhere; /* a vote that another node has counted; core_find_vote() has the answer */
};

/* Zero-initialised is empty. */
struct waits {
    struct wait *list; /* those that wait are list[first..first + count) */
    size_t first, count, size;
};

void waits_clear(struct waits *q);
/* At its end. False without memory. */
bool waits_add(struct waits *q, const struct wait *wait);
/* The oldest and the newest, or NULL; good until the queue changes. */
struct wait *waits_first(const struct waits *q);
struct wait *waits_last(const struct waits *q);
void waits_drop_first(struct waits *q);
void waits_drop_last(struct waits *q);
/* All but those for which keep() says false; their order stays. */
void waits_filter(struct waits *q, bool (*keep)(void *arg, const struct wait *wait),
                  void *arg);

#endif
