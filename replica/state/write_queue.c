#include "replica/state/write_queue.h"

#include <assert.h>
#include <stdlib.h>
#include <utlist.h>

#include "common/base/minmax.h"
#include "common/request/refusal.h"
#include "replica/block/mutant.h"
#include "replica/state/request_completion.h"

struct queued_write {
    struct write write;
    struct msg_request *copy; /* the storage of write.request */
    struct queued_write *prev, *next;
};

bool write_queue_has(const struct write_queue *q, enum write_priority priority)
{
    return q->waiting[priority] != NULL;
}

bool write_queue_is_empty(const struct write_queue *q)
{
    return !write_queue_has(q, WRITE_FROM_WORKER) && !write_queue_has(q, WRITE_FROM_API);
}

static bool awaits_backlog(const struct write_queue *q, uint64_t now_ms)
{
    return q->awaits_backlog != NULL && q->awaits_backlog(q->arg, now_ms);
}

bool write_queue_defers(const struct write_queue *q, uint64_t now_ms)
{
    return q->deferred != NULL || awaits_backlog(q, now_ms);
}

bool write_queue_can_resume(const struct write_queue *q, uint64_t now_ms)
{
    return q->deferred != NULL && !awaits_backlog(q, now_ms);
}

static enum err submit(const struct write_queue *q, const struct write *write,
                       struct node_time now)
{
    struct msg_request request;

    if (write->request == NULL)
        return write->submit(q->node, NULL, write->completion_id, now);
    request = *write->request;
    /* A request that is sent for the first time cannot be a duplicate, so it is stamped
     * with the node's current log position. The position that an idle worker last saw may
     * be older than anything that the deduplication table remembers, and API clients
     * track none. */
    if (!request.resent)
        request.heard = node_position(q->node);
    return write->submit(q->node, &request, write->completion_id, now);
}

static void refuse(const struct write *write, enum refusal cause)
{
    struct msg_response response = {0};

    refusal_set(&response, cause, 0);
    if (write->request != NULL) {
        response.id = write->request->id;
        /* An earlier attempt may have been applied. */
        if (write->request->resent)
            response.status = STATUS_UNKNOWN;
    }
    completion_deliver(NULL, write->completion_id, &response);
}

static void enqueue(struct write_queue *q, struct queued_write **list,
                    const struct write *write)
{
    struct queued_write *entry = malloc(sizeof *entry);
    struct msg_request *copy =
        write->request != NULL ? msg_copy_request(write->request) : NULL;

    if (entry == NULL || (copy == NULL && write->request != NULL)) {
        free(copy);
        free(entry);
        refuse(write, REFUSAL_NO_MEMORY);
        return;
    }
    *entry = (struct queued_write){.write = *write, .copy = copy};
    entry->write.request = copy;
    DL_APPEND(*list, entry);
    if (!MUTANT(queue_past_deadline))
        q->deadline_ms = min_u64(q->deadline_ms, write->deadline_ms);
}

static void remove_entry(struct queued_write **list, struct queued_write *entry)
{
    DL_DELETE(*list, entry);
    free(entry->copy);
    free(entry);
}

static enum err submit_or_enqueue(struct write_queue *q, const struct write *write,
                                  struct node_time now)
{
    const bool is_next =
        !write_queue_has(q, WRITE_FROM_WORKER) && !write_queue_has(q, write->priority);

    if (write->unordered ||
        ((is_next || MUTANT(queue_overtake)) && q->is_ready(q->arg, now.mono_ms)))
        return submit(q, write, now);
    enqueue(q, &q->waiting[write->priority], write);
    return ERR_OK;
}

enum err write_queue_add(struct write_queue *q, const struct write *write,
                         struct node_time now)
{
    if (!write->needs_backlog || !write_queue_defers(q, now.mono_ms) ||
        MUTANT(queue_ignore_backlog))
        return submit_or_enqueue(q, write, now);
    enqueue(q, &q->deferred, write);
    return ERR_OK;
}

static enum err resume_deferred(struct write_queue *q, struct node_time now)
{
    struct queued_write *entry, *next;

    DL_FOREACH_SAFE(q->deferred, entry, next)
    {
        const enum err err = submit_or_enqueue(q, &entry->write, now);

        remove_entry(&q->deferred, entry);
        if (err != ERR_OK)
            return err;
    }
    return ERR_OK;
}

static enum err submit_waiting(struct write_queue *q, struct node_time now)
{
    for (unsigned i = 0; i < WRITE_PRIORITIES; i++) {
        struct queued_write **list =
            &q->waiting[MUTANT(queue_api_first) ? WRITE_PRIORITIES - 1 - i : i];
        struct queued_write *entry, *next;

        DL_FOREACH_SAFE(*list, entry, next)
        {
            enum err err;

            if (!q->is_ready(q->arg, now.mono_ms) && !MUTANT(queue_drain_unready))
                return ERR_OK;
            err = submit(q, &entry->write, now);
            remove_entry(list, entry);
            if (err != ERR_OK)
                return err;
        }
    }
    return ERR_OK;
}

enum err write_queue_drain(struct write_queue *q, struct node_time now)
{
    const enum err err =
        write_queue_can_resume(q, now.mono_ms) ? resume_deferred(q, now) : ERR_OK;

    return err == ERR_OK ? submit_waiting(q, now) : err;
}

static void expire_list(struct write_queue *q, struct queued_write **list,
                        uint64_t now_ms)
{
    struct queued_write *entry, *next;

    DL_FOREACH_SAFE(*list, entry, next)
    {
        if (entry->write.deadline_ms > now_ms) {
            q->deadline_ms = min_u64(q->deadline_ms, entry->write.deadline_ms);
        } else {
            refuse(&entry->write, REFUSAL_TIMED_OUT);
            remove_entry(list, entry);
        }
    }
}

uint64_t write_queue_expire(struct write_queue *q, uint64_t now_ms)
{
    if (now_ms < q->deadline_ms)
        return q->deadline_ms;
    q->deadline_ms = UINT64_MAX;
    for (unsigned i = 0; i < WRITE_PRIORITIES; i++)
        expire_list(q, &q->waiting[i], now_ms);
    expire_list(q, &q->deferred, now_ms);
    return q->deadline_ms;
}

void write_queue_cancel(struct write_queue *q, enum write_priority priority,
                        uint64_t completion_id)
{
    struct queued_write *entry;

    DL_SEARCH_SCALAR(q->deferred, entry, write.completion_id, completion_id);
    if (entry != NULL) {
        remove_entry(&q->deferred, entry);
        return;
    }
    DL_SEARCH_SCALAR(q->waiting[priority], entry, write.completion_id, completion_id);
    assert(entry != NULL);
    remove_entry(&q->waiting[priority], entry);
}
