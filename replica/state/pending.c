#include "replica/state/pending.h"

#include <stdlib.h>

#include "replica/block/component.h"
#include "replica/state/completion.h"

/* Workers number their questions one after the other, so the numbers themselves fill the table evenly. */
#define HASH_FUNCTION(key, len, hash) ((hash) = (unsigned)*(key))
/* Without memory uthash would end the process; here the caller finds the item not to be in the table. */
#define HASH_NONFATAL_OOM             1
#include <uthash.h>

enum {
    /* Workers whose answers gather at the same time. Those of one more have the first of these sent. */
    OUTBOXES = 16,
    OUTBOX_BYTES = 64 * 1024,
    /* The position goes ahead of the answers, so that whoever has an answer has also heard of its block. */
    HEAD_BYTES = MSG_HEADER_SIZE + MSG_POSITION_SIZE,
};

struct pending_request {
    struct completion ticket;
    struct pending *pending;
    uint64_t worker; /* where the answer goes */
    uint64_t number;
    UT_hash_handle hh;
};

struct outbox {
    uint64_t worker;
    unsigned items; /* 0: free */
    struct writer answers;
};

struct pending {
    struct pending_config config;
    struct pending_request *open; /* a table by number */
    struct outbox outboxes[OUTBOXES];
    unsigned next; /* the outbox that is sent if all are taken */
    uint8_t bytes[OUTBOXES][OUTBOX_BYTES];
};

struct pending *pending_new(const struct pending_config *config)
{
    struct pending *q = calloc(1, sizeof *q);

    if (q != NULL)
        q->config = *config;
    return q;
}

void pending_free(struct pending *q)
{
    struct pending_request *question, *next;

    if (q == NULL)
        return;
    HASH_ITER(hh, q->open, question, next)
    {
        HASH_DEL(q->open, question);
        free(question);
    }
    free(q);
}

/* ---- answers ---- */

static void send_outbox(struct pending *q, struct outbox *box)
{
    struct position position;
    struct writer head;

    if (box->items == 0)
        return;
    position = q->config.position(q->config.arg);
    head = writer_of(box->answers.start - HEAD_BYTES, HEAD_BYTES);
    msg_begin(&head, MSG_POSITION);
    msg_put_position(&head, &position);
    msg_end(&head, 1);
    msg_end(&box->answers, box->items);
    box->items = 0;
    q->config.send(q->config.arg, box->worker, head.start, HEAD_BYTES + box->answers.len);
}

void pending_flush(struct pending *q)
{
    for (unsigned i = 0; i < OUTBOXES; i++)
        send_outbox(q, &q->outboxes[i]);
}

/* Its worker's, with room for an answer. */
static struct outbox *find_outbox(struct pending *q, uint64_t worker)
{
    struct outbox *box = NULL;
    unsigned i;

    for (i = 0; i < OUTBOXES; i++) {
        if (q->outboxes[i].items > 0 && q->outboxes[i].worker == worker)
            return &q->outboxes[i];
        if (q->outboxes[i].items == 0 && box == NULL)
            box = &q->outboxes[i];
    }
    if (box == NULL) {
        box = &q->outboxes[q->next++ % OUTBOXES];
        send_outbox(q, box);
    }
    i = (unsigned)(box - q->outboxes);
    box->worker = worker;
    box->answers = writer_of(q->bytes[i] + HEAD_BYTES, OUTBOX_BYTES - HEAD_BYTES);
    msg_begin(&box->answers, MSG_RESPONSE);
    return box;
}

static void answer(struct pending *q, uint64_t worker, uint64_t number,
                   const struct msg_response *given)
{
    struct outbox *box = find_outbox(q, worker);
    struct msg_response response = *given;

    response.correlation_id = number;
    msg_put_response(&box->answers, &response);
    box->items++;
    if (box->items == MSG_ITEMS_MAX ||
        box->answers.size - box->answers.len < MSG_RESPONSE_SIZE + TEXT_MAX_BYTES)
        send_outbox(q, box);
}

/* For completion_deliver(). */
static void answered(struct completion *ticket, const struct msg_response *given)
{
    struct pending_request *question = (struct pending_request *)ticket;
    struct pending *q = question->pending;

    if (given->status == STATUS_DENIED && !given->closed && q->config.denied != NULL)
        q->config.denied(q->config.arg);
    answer(q, question->worker, question->number, given);
    HASH_DEL(q->open, question);
    free(question);
}

/* ---- questions ---- */

/* False if only a later version knows the verb, or an option that is given. */
static bool is_known(const struct msg_request *request)
{
    const bool of_notes =
        request->compares || request->text.len > 0 || request->old.len > 0;

    if (request->held)
        return false;
    if (request->verb == VERB_COUNT)
        return !of_notes;
    if (request->verb == VERB_GET)
        return !of_notes && request->for_ms == 0 && request->max == 0;
    return component_by_verb(request->verb) != NULL;
}

/* NULL if it is asked for the first time, or was answered. */
static struct pending_request *find_open(const struct pending *q,
                                         const struct msg_request *request)
{
    struct pending_request *question = NULL;

    if (request->resent)
        HASH_FIND(hh, q->open, &request->correlation_id, sizeof request->correlation_id,
                  question);
    return question;
}

/* NULL without memory. */
static struct pending_request *question_new(struct pending *q, uint64_t worker,
                                            uint64_t number)
{
    struct pending_request *question = malloc(sizeof *question);

    if (question == NULL)
        return NULL;
    *question = (struct pending_request){
        .ticket = {answered}, .pending = q, .worker = worker, .number = number};
    HASH_ADD(hh, q->open, number, sizeof question->number, question);
    if (question->hh.tbl != NULL)
        return question;
    free(question);
    return NULL;
}

/* False: the node wants no more now. */
static bool take_new(struct pending *q, uint64_t worker,
                     const struct msg_request *request, enum err *err)
{
    struct pending_request *question;

    if (!is_known(request)) {
        answer(q, worker, request->correlation_id,
               &(struct msg_response){.id = request->id, .status = STATUS_ERROR});
        return true;
    }
    question = question_new(q, worker, request->correlation_id);
    if (question != NULL)
        return q->config.submit(q->config.arg, request,
                                completion_to_id(&question->ticket));
    *err = ERR_MEMORY;
    return false;
}

enum err pending_receive(struct pending *q, uint64_t worker, struct reader *r,
                         unsigned items)
{
    enum err err = ERR_OK;
    struct msg_request request;

    for (unsigned i = 0; i < items; i++) {
        struct pending_request *question;

        err = msg_read_request(r, &request);
        if (err != ERR_OK)
            return err;
        question = find_open(q, &request);
        if (question != NULL)
            question->worker = worker;
        else if (!take_new(q, worker, &request, &err))
            return err;
    }
    return reader_done(r) ? ERR_OK : ERR_MALFORMED;
}
