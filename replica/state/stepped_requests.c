#include "replica/state/stepped_requests.h"

#include <jansson.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "common/request/key.h"
#include "common/request/refusal.h"
#include "replica/output/json_text.h"
#include "replica/phones/locks.h"
#include "replica/state/request_completion.h"

enum {
    RUNNING_MAX = 1024,
    RUNS_MAX = 32, /* A request that keeps losing races gives up. */
    /* A request gets its response before tallyctl or the HTTP API process gives up on it. */
    RESPONSE_MS = 8000,
};

struct stepped_request {
    struct completion completion;
    struct stepped_requests *all; /* NULL once the request is cancelled */
    struct stepped_request *prev, *next;
    uint64_t client, deadline_ms;
    struct control_steps steps;
    uid_t uid;
    struct author author;
    struct id operation;       /* of its writes, unless the client names one */
    struct msg_request *write; /* an owned copy of the current write, or NULL */
    bool is_submitted, has_responded;
    size_t len;
    char message[];
};

static struct stepped_request *request_of(uint64_t completion_id)
{
    return (struct stepped_request *)completion_from_id(completion_id);
}

static void free_request(struct stepped_request *r)
{
    if (r->all != NULL) {
        DL_DELETE(r->all->running, r);
        r->all->count--;
    }
    free(r->write);
    free(r);
}

/* ---- responses ---- */

/* Frees `text`, which is NULL if out of memory. */
static void respond(struct stepped_request *r, char *text)
{
    if (text != NULL && !r->has_responded)
        door_send(r->all->listener, r->client, text, strlen(text));
    r->has_responded = true;
    free(text);
}

static void respond_with_failure(struct stepped_request *r,
                                 const struct msg_response *response)
{
    static const struct msg_request none = {.verb = VERB_REMEMBER};
    const struct msg_request *write = r->write != NULL ? r->write : &none;
    const struct refusal_wording wording = {
        .unknown =
            "it is not yet known whether this was done: send the same request again",
        .error = write->correction ? REFUSAL_ID_REUSED_TEXT : REFUSAL_UNSUPPORTED_TEXT,
        .unchanged = r->steps.has_written ? "this was done only in part: "
                                          : "nothing was changed: ",
        .suggests_retry = true};
    char text[REFUSAL_TEXT_SIZE];
    json_t *json;

    refusal_format(&wording, write, response, text);
    /* Every status but UNKNOWN promises that nothing has changed. */
    json = json_pack(
        "{s:s, s:s, s:o}", "status",
        status_name(r->steps.has_written ? STATUS_UNKNOWN : response->status), "type",
        r->steps.has_written ? REFUSAL_TYPE_UNKNOWN : refusal_type(write, response),
        "error", json_of_bytes(text, strlen(text)));
    respond(r, json_dumps(json, JSON_COMPACT));
    json_decref(json);
}

static void give_up(struct stepped_request *r, enum refusal cause)
{
    struct msg_response response = {0};

    refusal_set(&response, cause, 0);
    respond_with_failure(r, &response);
    free_request(r);
}

/* The request continues, so that a slow node does not leave it unfinished. */
static void on_overdue(uint64_t completion_id)
{
    respond_with_failure(request_of(completion_id),
                         &(struct msg_response){.status = STATUS_UNKNOWN});
}

/* ---- steps ---- */

/* The control_ask.run callback. */
static void accept_write(void *arg, const struct msg_request *write, unsigned wait_ms)
{
    struct stepped_request *r = arg;

    (void)wait_ms;
    r->write = msg_copy_request(write);
    if (r->write == NULL)
        return;
    r->completion.verb = write->verb;
    r->completion.changes_locks = locks_may_change(write);
    if (id_is_zero(&r->author.operation))
        r->author.operation = r->operation;
    randombytes_buf(&r->write->correlation_id, sizeof r->write->correlation_id);
    if (id_is_zero(&write->id)) {
        randombytes_buf(&r->write->id, sizeof r->write->id);
        key_mark_id(r->write);
    }
}

static enum err submit_write(struct node *node, struct msg_request *write,
                             uint64_t completion_id, struct node_time now)
{
    request_of(completion_id)->is_submitted = true;
    return node_count(node, write, completion_id, now);
}

/* The write.submit callback of a step. The handler must see all that the node has accepted. */
static enum err run_handler(struct node *node, struct msg_request *unused,
                            uint64_t completion_id, struct node_time now)
{
    struct stepped_request *r = request_of(completion_id);
    struct control_about about = *r->all->about;
    const enum err err = core_gathered(node_core(node)) ? node_commit(node, now) : ERR_OK;
    char *response;

    (void)unused;
    if (err != ERR_OK)
        return err;
    about.ask = (struct control_ask){.run = accept_write,
                                     .arg = r,
                                     .steps = &r->steps,
                                     .uid = r->uid,
                                     .author = &r->author};
    about.now_ms = now.mono_ms;
    response = control_answer(node, &about, r->message, r->len);
    if (response != NULL) {
        respond(r, response);
        free_request(r);
        return ERR_OK;
    }
    if (r->write == NULL || ++r->steps.runs > RUNS_MAX) {
        give_up(r, r->write == NULL ? REFUSAL_NO_MEMORY : REFUSAL_NOTE_BUSY);
        return ERR_OK;
    }
    return write_queue_add(r->all->queue,
                           &(struct write){.request = r->write,
                                           .completion_id = completion_id,
                                           .deadline_ms = r->deadline_ms,
                                           .priority = WRITE_FROM_API,
                                           .submit = submit_write,
                                           .on_overdue = on_overdue},
                           now);
}

static void queue_step(struct stepped_request *r)
{
    write_queue_defer(r->all->queue,
                      &(struct write){.completion_id = completion_to_id(&r->completion),
                                      .deadline_ms = UINT64_MAX,
                                      .priority = WRITE_FROM_API,
                                      .submit = run_handler,
                                      .needs_backlog = true,
                                      .is_read = true});
}

static void on_complete(struct completion *completion,
                        const struct msg_response *response)
{
    struct stepped_request *r = (struct stepped_request *)completion;
    /* With late_fails, a write that is stored but PROVISIONAL gets the status UNKNOWN. */
    const bool is_late = r->write != NULL && r->write->late_fails &&
                         response->status == STATUS_UNKNOWN,
               succeeded = status_has_number(response->status) || is_late,
               is_unconfirmed = response->refusal == REFUSAL_UNCONFIRMED,
               lost_race =
                   response->status == STATUS_DENIED && response->refusal == REFUSAL_NONE;

    if (r->all == NULL) {
        free_request(r);
        return;
    }
    if (r->is_submitted)
        write_queue_complete(r->all->queue, completion_to_id(completion));
    if (!succeeded && !lost_race && !is_unconfirmed && !r->steps.may_fail) {
        respond_with_failure(r, response);
        free_request(r);
        return;
    }
    r->steps.has_written |= succeeded;
    r->steps.is_provisional |= response->status == STATUS_PROVISIONAL || is_late;
    r->steps.was_unconfirmed |= is_unconfirmed;
    r->steps.count.number = response->number;
    r->steps.count.repeat = response->repeat;
    r->is_submitted = false;
    free(r->write);
    r->write = NULL;
    queue_step(r);
}

bool stepped_requests_add(struct stepped_requests *all, uint64_t client,
                          const uint8_t *message, size_t len, uint64_t now_ms)
{
    struct stepped_request *r = all->count < RUNNING_MAX ? malloc(sizeof *r + len) : NULL;

    if (r == NULL)
        return false;
    *r = (struct stepped_request){
        .completion = {.complete = on_complete, .author = &r->author},
        .all = all,
        .client = client,
        .deadline_ms = now_ms + RESPONSE_MS,
        .uid = door_uid(all->listener, client),
        .len = len};
    memcpy(r->message, message, len);
    randombytes_buf(&r->operation, sizeof r->operation);
    DL_APPEND(all->running, r);
    all->count++;
    queue_step(r);
    return true;
}

void stepped_requests_cancel(struct stepped_requests *all)
{
    struct stepped_request *r, *next;

    DL_FOREACH_SAFE(all->running, r, next)
    {
        write_queue_cancel(all->queue, WRITE_FROM_API, completion_to_id(&r->completion));
        r->all = NULL;
        if (!r->is_submitted)
            free_request(r);
    }
    all->running = NULL;
    all->count = 0;
}
