#include "replica/state/api_clients.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "common/base/log.h"
#include "common/base/minmax.h"
#include "common/request/key.h"
#include "common/request/refusal.h"
#include "replica/control/component_verb_requests.h"
#include "replica/control/count_request.h"
#include "replica/core/final_numbers.h"
#include "replica/core/peer_rules.h"
#include "replica/state/doors.h"
#include "replica/state/note_scope.h"
#include "replica/state/request_completion.h"

/* Limits of one api_clients_receive() call, so that the next commit is not delayed. Lookups
 * do not count against the limit for writes, or they would reduce the writes per sync. */
enum { BATCH_WRITES_MAX = 64, BATCH_REQUESTS_MAX = 256 };

static const char read_timed_out[] =
    "{\"status\":\"UNAVAILABLE\",\"error\":\"an earlier write of this connection timed out\",\"type\":\"unavailable\"}";
static const char read_overloaded[] =
    "{\"status\":\"UNAVAILABLE\",\"error\":\"too many requests are waiting\",\"type\":\"unavailable\"}";
static const char read_out_of_memory[] =
    "{\"status\":\"UNAVAILABLE\",\"error\":\"the node is out of memory\",\"type\":\"no_space\"}";

/* A write request that has not completed yet, or a queued read. */
struct waiting_request {
    struct completion completion;
    struct api_clients *clients;
    uint64_t client; /* id of the client's connection (doors.h) */
    uint64_t deadline_ms;
    bool submitted;   /* true once passed to node_count() */
    bool timed_out;   /* the client has been sent STATUS_UNKNOWN */
    bool blocked;     /* it has left the write queue, but find_blocker() stopped it */
    bool has_waiters; /* it is another request's `blocker` */
    const struct waiting_request *blocker; /* NULL if the request may try again */
    struct note_scope scope;
    bool needs_backlog, unordered; /* as in struct write */
    struct msg_request *request;   /* owned copy; NULL for a read */
    struct waiting_request *prev, *next;
    size_t read_len;
    char read[]; /* the message of a read */
};

struct api_clients {
    /* NULL after api_clients_close(). The struct is then freed when its last request
     * completes. */
    struct door *listener;
    struct node *node;
    struct control_about about;
    /* node information for responses; copied into `about` on each api_clients_receive()
     * call */
    const struct control_about *about_source;
    struct write_queue *queue;
    struct waiting_request *requests; /* in order of arrival */
    unsigned count;                   /* length of `requests` */
    unsigned blocked;                 /* number of blocked requests */
    uint64_t deadline_ms; /* No submitted or blocked request times out earlier. */

    unsigned batch_writes; /* writes received in the current batch */
    bool ends_batch;       /* a request of the current batch was slow */

    /* Context of the request being handled. */
    uint64_t client;
    struct node_time now;
    bool accepted;           /* the request was passed to accept_request() */
    struct note_scope scope; /* of a read */
    bool reads;              /* the request is a read */
    enum err err;            /* After a node error, no more requests may be submitted. */
};

/* ---- responses ---- */

static void respond_component(struct api_clients *p, uint64_t client,
                              const struct msg_request *request,
                              const struct msg_response *response)
{
    char *text = control_component_format_response(request, response);

    if (text != NULL)
        door_send(p->listener, client, text, strlen(text));
    else
        log_error("cannot respond to an API client: %s", err_name(ERR_MEMORY));
    free(text);
}

static void respond(struct api_clients *p, uint64_t client,
                    const struct msg_request *request,
                    const struct msg_response *response)
{
    char text[CONTROL_COUNT_RESPONSE_SIZE];

    if (p->listener == NULL)
        return;
    if (request->verb == VERB_COUNT)
        door_send(p->listener, client, text,
                  control_count_format_response(request, response, text));
    else
        respond_component(p, client, request, response);
}

static void refuse(struct api_clients *p, uint64_t client,
                   const struct msg_request *request, enum refusal cause)
{
    struct msg_response response = {0};

    refusal_set(&response, cause, 0);
    respond(p, client, request, &response);
}

static void wake_waiters(struct waiting_request *blocker)
{
    if (!blocker->has_waiters)
        return;
    blocker->has_waiters = false;
    for (struct waiting_request *w = blocker->next; w != NULL; w = w->next)
        if (w->blocker == blocker)
            w->blocker = NULL;
}

static void remove_request(struct api_clients *p, struct waiting_request *w)
{
    wake_waiters(w);
    DL_DELETE(p->requests, w);
    p->count--;
    p->blocked -= w->blocked;
    free(w->request);
    free(w);
}

static void free_request(struct waiting_request *w)
{
    struct api_clients *p = w->clients;

    remove_request(p, w);
    if (p->listener == NULL && p->count == 0)
        free(p);
}

static void on_complete(struct completion *completion,
                        const struct msg_response *response)
{
    struct waiting_request *w = (struct waiting_request *)completion;
    const char *read_error =
        response->refusal == REFUSAL_TIMED_OUT ? read_timed_out : read_out_of_memory;

    if (w->request == NULL)
        door_send(w->clients->listener, w->client, read_error, strlen(read_error));
    else if (!w->timed_out)
        respond(w->clients, w->client, w->request, response);
    free_request(w);
}

/* ---- reads ---- */

/* Returns the current connection's last submitted or last queued request, or NULL.
 * HTTP clients share one connection, and must not wait for each other's requests. */
static const struct waiting_request *last_request(const struct api_clients *p,
                                                  bool submitted)
{
    const struct waiting_request *last = NULL;

    if (p->about.tokens != NULL)
        return NULL;
    for (const struct waiting_request *w = p->requests; w != NULL; w = w->next)
        if (w->submitted == submitted && !w->blocked &&
            door_same_connection(w->client, p->client))
            last = w;
    return last;
}

/* Returns the earlier request of the same connection that `w` must not overtake, or NULL.
 * A read of a note waits for a write that the core holds, and later requests for that note
 * wait for the read. If `w` is not in the list, it counts as the newest request. */
static struct waiting_request *find_blocker(const struct api_clients *p,
                                            const struct waiting_request *w)
{
    const bool is_read = w->request == NULL;
    struct waiting_request *blocked = NULL, *write = NULL;

    if (p->about.tokens != NULL || (!is_read && p->blocked == 0))
        return NULL;
    for (struct waiting_request *e = p->requests; e != NULL && e != w; e = e->next) {
        if (!note_scopes_overlap(e->scope, w->scope) ||
            !door_same_connection(e->client, w->client))
            continue;
        if (e->blocked)
            blocked = e;
        else if (is_read && write == NULL && e->submitted &&
                 core_is_held(node_core(p->node), &e->request->id))
            write = e;
    }
    return blocked != NULL ? blocked : write;
}

static void reads_notes(void *arg, const struct msg_request *recall)
{
    struct api_clients *p = arg;

    p->scope = note_scope_of(recall);
}

/* Callback for a read, which must see the writes that its client sent before it. */
static void begin_read(void *arg)
{
    struct api_clients *p = arg;

    p->reads = true;
    if (core_gathered(node_core(p->node)) && last_request(p, true) != NULL) {
        p->err = node_commit(p->node, p->now);
        p->ends_batch = true;
    }
}

static void send_reply(struct api_clients *p, const char *reply)
{
    if (reply == NULL)
        log_error("cannot respond to an API client: %s", err_name(ERR_MEMORY));
    else if (p->err == ERR_OK)
        door_send(p->listener, p->client, reply, strlen(reply));
}

static enum err answer_queued_read(struct waiting_request *w, struct node_time now)
{
    struct api_clients *p = w->clients;
    char *reply;

    p->client = w->client;
    p->now = now;
    reply = control_answer(p->node, &p->about, w->read, w->read_len);
    send_reply(p, reply);
    free(reply);
    remove_request(p, w);
    return p->err;
}

/* ---- write requests ---- */

/* Limits the wait for a cluster-wide unique (FINAL) number to three quarters of the
 * client's remaining timeout. The client then gets this node's provisional number instead
 * of timing out with STATUS_UNKNOWN. */
static void limit_number_wait(const struct waiting_request *w, struct node_time now,
                              struct msg_request *request)
{
    uint64_t remaining_ms =
                 w->deadline_ms > now.mono_ms ? w->deadline_ms - now.mono_ms : 0,
             max_wait_ms = remaining_ms / 4 * 3;

    if (core_number_wait(node_core(w->clients->node)) <= max_wait_ms)
        return;
    request->waits = true;
    request->wait_ms = (uint32_t)max_wait_ms;
}

/* The write.submit callback. */
static enum err submit(struct node *node, struct msg_request *request,
                       uint64_t completion_id, struct node_time now)
{
    struct waiting_request *w =
        (struct waiting_request *)completion_from_id(completion_id);
    struct waiting_request *blocker = find_blocker(w->clients, w);

    if (blocker != NULL) {
        blocker->has_waiters = true;
        w->blocker = blocker;
        w->blocked = true;
        w->clients->blocked++;
        w->clients->deadline_ms = min_u64(w->clients->deadline_ms, w->deadline_ms);
        return ERR_OK;
    }
    if (request == NULL)
        return answer_queued_read(w, now);
    w->submitted = true;
    wake_waiters(w);
    w->clients->deadline_ms = min_u64(w->clients->deadline_ms, w->deadline_ms);
    limit_number_wait(w, now, request);
    /* The last thing that node_count() does may be to complete and free w. */
    return node_count(node, request, completion_id, now);
}

/* Returns the first blocked request that may now proceed, or NULL. */
static struct waiting_request *next_unblocked(const struct api_clients *p,
                                              uint64_t now_ms)
{
    if (p->blocked == 0 || !p->queue->is_ready(p->queue->arg, now_ms))
        return NULL;
    for (struct waiting_request *w = p->requests; w != NULL; w = w->next)
        if (w->blocked && w->blocker == NULL)
            return w;
    return NULL;
}

enum err api_clients_resume(struct api_clients *p, struct node_time now)
{
    struct waiting_request *w;
    struct msg_request copy;

    while (p->err == ERR_OK && (w = next_unblocked(p, now.mono_ms)) != NULL) {
        w->blocked = false;
        p->blocked--;
        if (w->request != NULL)
            copy = *w->request;
        p->err = submit(p->node, w->request != NULL ? &copy : NULL,
                        completion_to_id(&w->completion), now);
    }
    return p->err;
}

/* Passes a new request to the write queue, which may complete and free it at once. */
static void add_request(struct api_clients *p, struct waiting_request *w)
{
    const struct write write = {.request = w->request,
                                .completion_id = completion_to_id(&w->completion),
                                .deadline_ms = w->deadline_ms,
                                .priority = WRITE_FROM_API,
                                .submit = submit,
                                .needs_backlog = w->needs_backlog,
                                .unordered = w->unordered};

    DL_APPEND(p->requests, w);
    p->count++;
    /* After a node error, the process exits without responding. */
    if (p->err == ERR_OK)
        p->err = write_queue_add(p->queue, &write, p->now);
}

/* Returns true if a new request must be deferred to keep its connection's order. */
static bool follows_deferred(const struct api_clients *p)
{
    const struct waiting_request *last =
        write_queue_defers(p->queue, p->now.mono_ms) ? last_request(p, false) : NULL;

    return last != NULL && last->needs_backlog;
}

/* Queues a read if its client has queued or held requests, or the node awaits its backlog.
 * Returns false if the read can be answered now. */
static bool queue_read(struct api_clients *p, const uint8_t *bytes, size_t len)
{
    const struct waiting_request *last = last_request(p, false);
    struct waiting_request *w;

    if (last == NULL && !write_queue_defers(p->queue, p->now.mono_ms) &&
        find_blocker(
            p, &(struct waiting_request){.client = p->client, .scope = p->scope}) == NULL)
        return false;
    w = p->count < API_CLIENTS_COUNTS_MAX ? malloc(sizeof *w + len) : NULL;
    if (w == NULL) {
        send_reply(p, p->count < API_CLIENTS_COUNTS_MAX ? read_out_of_memory
                                                        : read_overloaded);
        return true;
    }
    *w = (struct waiting_request){.completion = {.complete = on_complete},
                                  .clients = p,
                                  .client = p->client,
                                  .deadline_ms =
                                      last != NULL ? last->deadline_ms : UINT64_MAX,
                                  .needs_backlog = true,
                                  .unordered = last == NULL,
                                  .scope = p->scope,
                                  .read_len = len};
    memcpy(w->read, bytes, len);
    add_request(p, w);
    return true;
}

/* Callback through which control_answer() hands over a request for the node. */
static void accept_request(void *arg, const struct msg_request *request, unsigned wait_ms)
{
    struct api_clients *p = arg;
    struct waiting_request *w =
        p->count < API_CLIENTS_COUNTS_MAX ? malloc(sizeof *w) : NULL;
    struct msg_request *copy = w != NULL ? msg_copy_request(request) : NULL;

    p->accepted = true;
    p->batch_writes++;
    if (copy == NULL) {
        free(w);
        refuse(p, p->client, request,
               p->count < API_CLIENTS_COUNTS_MAX ? REFUSAL_NO_MEMORY
                                                 : REFUSAL_OVERLOADED);
        return;
    }
    if (id_is_zero(&copy->id)) {
        randombytes_buf(&copy->id, sizeof copy->id);
        key_mark_id(copy);
    } else if (copy->verb == VERB_REMEMBER) {
        key_mark_id(copy);
    }
    *w = (struct waiting_request){.completion = {on_complete, copy->verb},
                                  .clients = p,
                                  .client = p->client,
                                  .deadline_ms = p->now.mono_ms + wait_ms,
                                  .needs_backlog = copy->compares || follows_deferred(p),
                                  .scope = note_scope_of(copy),
                                  .request = copy};
    add_request(p, w);
}

static void refuse_blocked(struct api_clients *p, struct waiting_request *w)
{
    if (w->request != NULL)
        refuse(p, w->client, w->request, REFUSAL_TIMED_OUT);
    else
        door_send(p->listener, w->client, read_timed_out, strlen(read_timed_out));
    remove_request(p, w);
}

/* A submitted request that times out stays in the list: the node may still count it and
 * will complete it, but that response is discarded. */
uint64_t api_clients_expire(struct api_clients *p, uint64_t now_ms)
{
    struct waiting_request *w, *next;

    if (next_unblocked(p, now_ms) != NULL)
        return now_ms;
    if (now_ms < p->deadline_ms)
        return p->deadline_ms;
    p->deadline_ms = UINT64_MAX;
    DL_FOREACH_SAFE(p->requests, w, next)
    {
        if (!(w->submitted || w->blocked) || w->timed_out)
            continue;
        if (w->deadline_ms > now_ms) {
            p->deadline_ms = min_u64(p->deadline_ms, w->deadline_ms);
        } else if (w->blocked) {
            refuse_blocked(p, w);
        } else {
            respond(p, w->client, w->request,
                    &(struct msg_response){.status = STATUS_UNKNOWN});
            w->timed_out = true;
        }
    }
    return next_unblocked(p, now_ms) != NULL ? now_ms : p->deadline_ms;
}

/* ---- receiving ---- */

/* Handles one message from a client. Returns false to end the batch. */
static bool on_message(void *arg, uint64_t client, const uint8_t *bytes, size_t len)
{
    struct api_clients *p = arg;
    char *reply;

    p->client = client;
    p->accepted = p->reads = false;
    p->scope.kind = NOTE_SCOPE_NONE;
    reply = control_answer(p->node, &p->about, (const char *)bytes, len);
    /* A read has no effect, so it can be repeated later. */
    if (!p->accepted && !(p->reads && queue_read(p, bytes, len)))
        send_reply(p, reply);
    free(reply);
    return p->err == ERR_OK && !p->ends_batch && p->batch_writes < BATCH_WRITES_MAX;
}

enum err api_clients_receive(struct api_clients *p, struct node_time now)
{
    const struct control_about own = p->about;

    p->about = *p->about_source;
    p->about.for_group = own.for_group;
    p->about.notes = own.notes;
    p->about.tokens = own.tokens;
    p->about.ask =
        (struct control_ask){accept_request, p, begin_read, reads_notes, &p->ends_batch};
    p->about.now_ms = now.mono_ms;
    p->now = now;
    p->batch_writes = 0;
    p->ends_batch = false;
    door_take(p->listener, BATCH_REQUESTS_MAX, on_message, p);
    return p->err;
}

/* ---- open and close ---- */

enum err api_clients_open(const struct api_clients_config *config,
                          struct api_clients **clients)
{
    const struct door_config listener_config = {.path = config->path,
                                                .mode = config->mode,
                                                .guest = config->client_label,
                                                .own = SP_REP,
                                                .guests = config->max_clients,
                                                .yields = config->evict_idle,
                                                .receive_max = CONTROL_REQUEST_MAX,
                                                .send_max = (size_t)2 * CONTROL_REPLY_MAX,
                                                .no_place = CONTROL_NO_PLACE,
                                                .too_long = CONTROL_TOO_LONG};
    struct api_clients *p = calloc(1, sizeof *p);
    enum err err;

    if (p == NULL)
        return err_errno("open", config->path);
    p->node = config->queue->node;
    p->queue = config->queue;
    p->about_source = config->about;
    p->about.for_group = config->for_group;
    p->about.notes = config->notes;
    p->about.tokens = config->tokens;
    p->deadline_ms = UINT64_MAX;
    err = door_open(&listener_config, &p->listener);
    if (err != ERR_OK)
        free(p);
    else
        *clients = p;
    return err;
}

void api_clients_close(struct api_clients *p)
{
    struct door *listener = p != NULL ? p->listener : NULL;
    struct waiting_request *w, *next;

    if (p == NULL)
        return;
    DL_FOREACH_SAFE(p->requests, w, next)
    {
        if (w->submitted)
            continue;
        if (!w->blocked)
            write_queue_cancel(p->queue, WRITE_FROM_API,
                               completion_to_id(&w->completion));
        free_request(w);
    }
    p->listener = NULL;
    door_close(listener);
    if (p->count == 0)
        free(p);
}

void api_clients_set_notes(struct api_clients *p, enum conf_notes notes)
{
    p->about.notes = notes;
}

int api_clients_fd(const struct api_clients *p)
{
    return door_fd(p->listener);
}
