/* replica/state/write_queue.h: Holds the writes of all interfaces while the node cannot
 * accept them, as after a start or while a log segment is being created. No I/O.
 *
 * Writes from workers go first, because callers are waiting for them. Within a priority,
 * writes keep their order of arrival. Readiness is checked before every write, since any
 * write may use up the log's free space.
 *
 * While the node awaits the writes that it missed during an outage, requests that depend
 * on them are deferred: they wait in a separate list, and other writes overtake them. */
#ifndef REPLICA_STATE_WRITE_QUEUE_H
#define REPLICA_STATE_WRITE_QUEUE_H
#include "replica/node/node.h"

enum write_priority { WRITE_FROM_WORKER, WRITE_FROM_API, WRITE_PRIORITIES };

struct write {
    /* NULL for an API client's read. */
    const struct msg_request *request;
    /* If the queue refuses the write, it responds through completion_deliver(). */
    uint64_t completion_id;
    /* When the write stops waiting, as node_time.mono_ms; UINT64_MAX for never. */
    uint64_t deadline_ms;
    enum write_priority priority;
    /* Passes the write to the node. `request` is a temporary copy, or NULL. */
    enum err (*submit)(struct node *node, struct msg_request *request,
                       uint64_t completion_id, struct node_time now);
    bool needs_backlog; /* The request is deferred while the node awaits its backlog. */
    bool unordered;     /* The request is a read that waits for nothing else. */
};

/* To create a queue, set the first four members and zero the others. */
struct write_queue {
    struct node *node;
    bool (*is_ready)(const void *arg, uint64_t now_ms);
    bool (*awaits_backlog)(const void *arg, uint64_t now_ms); /* optional */
    const void *arg;

    struct queued_write *waiting[WRITE_PRIORITIES], *deferred;
    uint64_t deadline_ms; /* No write times out before this time. */
};

/* Submits the write if it is next and the node is ready. Otherwise queues a copy, or
 * refuses it with REFUSAL_NO_MEMORY. Errors: those of write.submit */
enum err write_queue_add(struct write_queue *q, const struct write *write,
                         struct node_time now);
/* Submits queued writes for as long as the node is ready. The caller must then commit
 * them. Errors: those of write.submit */
enum err write_queue_drain(struct write_queue *q, struct node_time now);
/* Refuses overdue writes with REFUSAL_TIMED_OUT. Returns when to call it again, or
 * UINT64_MAX for never. */
uint64_t write_queue_expire(struct write_queue *q, uint64_t now_ms);
/* Drops a queued write without a response. */
void write_queue_cancel(struct write_queue *q, enum write_priority priority,
                        uint64_t completion_id);

/* Returns true if a new request with `needs_backlog` would be deferred. */
bool write_queue_defers(const struct write_queue *q, uint64_t now_ms);
/* Returns true if write_queue_drain() would resume deferred requests. */
bool write_queue_can_resume(const struct write_queue *q, uint64_t now_ms);
/* These two functions ignore deferred requests. */
bool write_queue_has(const struct write_queue *q, enum write_priority priority);
bool write_queue_is_empty(const struct write_queue *q);

#endif
