#include "replica/state/serve_workers.h"

#include <stdlib.h>
#include <utlist.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/ipc/ipc.h"
#include "common/ipc/nng_sp_framing.h"
#include "common/request/msg.h"
#include "replica/node/node_time.h"
#include "replica/state/doors.h"
#include "replica/state/pending_worker_requests.h"
#include "replica/state/request_completion.h"
#include "replica/state/state.h"

enum {
    /* Maximum messages per workers_receive() call, so that the next commit is not
     * delayed. */
    BATCH_MAX = 256,
    /* Maximum bytes of responses that a worker may leave unread. That is enough for
     * 90,000 calls, because all calls that wait for etcd can complete at once. */
    UNREAD_BYTES_MAX = SP_LEGACY_MAX,
};

/* A write request that is queued until the node can accept it. */
struct queued_request {
    uint64_t completion_id;
    struct msg_request *request;
    struct queued_request *prev, *next;
};

struct workers {
    struct node *node;
    struct door *listener;
    struct pending *pending;
    struct queued_request *queue;
    bool ready; /* the node accepts writes */
    struct node_time now;
    enum err err; /* After a fatal error, no more requests may be submitted. */
    struct log_limit malformed_limit;
};

/* ---- submitting requests ---- */

static void submit_write(struct workers *w, const struct msg_request *original,
                         uint64_t completion_id)
{
    struct msg_request request = *original;

    /* A request that is sent for the first time cannot be a duplicate, so it is stamped
     * with the node's current log position. The position that an idle worker last saw may
     * be older than anything that the deduplication table remembers. */
    if (!request.resent)
        request.heard = node_position(w->node);
    w->err = node_count(w->node, &request, completion_id, w->now);
}

static void enqueue(struct workers *w, const struct msg_request *request,
                    uint64_t completion_id)
{
    struct queued_request *queued = malloc(sizeof *queued);
    struct msg_request *copy = msg_copy_request(request);

    if (queued == NULL || copy == NULL) {
        const struct msg_response failure = {
            .id = request->id,
            .status = request->resent ? STATUS_UNKNOWN : STATUS_UNAVAILABLE,
            .refusal = REFUSAL_NO_MEMORY};

        completion_deliver(NULL, completion_id, &failure);
        free(copy);
        free(queued);
        return;
    }
    *queued = (struct queued_request){.completion_id = completion_id, .request = copy};
    DL_APPEND(w->queue, queued);
}

static void serve_read(struct workers *w, const struct msg_request *request,
                       uint64_t completion_id)
{
    struct msg_response response;

    core_set_wall(node_core(w->node), w->now.wall_ms);
    node_get(w->node, request, &response);
    completion_deliver(NULL, completion_id, &response);
}

/* The pending_config.submit callback. Reads are served at once. Writes are submitted in
 * order, and queued while the node cannot accept them. */
static bool submit(void *arg, const struct msg_request *request, uint64_t completion_id)
{
    struct workers *w = arg;

    if (core_is_read_only(request->verb))
        serve_read(w, request, completion_id);
    else if (w->ready && w->queue == NULL && !node_short(w->node))
        submit_write(w, request, completion_id);
    else
        enqueue(w, request, completion_id);
    return w->err == ERR_OK;
}

enum err workers_submit_queued(struct workers *w)
{
    w->now = node_time_now();
    while (w->queue != NULL && w->err == ERR_OK && !node_short(w->node)) {
        struct queued_request *queued = w->queue;

        DL_DELETE(w->queue, queued);
        submit_write(w, queued->request, queued->completion_id);
        free(queued->request);
        free(queued);
    }
    return w->err;
}

bool workers_has_queued(const struct workers *w)
{
    return w->queue != NULL;
}

/* ---- messages ---- */

static_assert(
    MSG_OLDEST == MSG_VERSION,
    "with a second version, note each worker's, and have pending_worker_requests.c read and answer in it");

static void send_welcome(struct workers *to, uint64_t worker, unsigned version)
{
    struct position position = node_position(to->node);
    uint8_t bytes[MSG_HEADER_SIZE + MSG_WELCOME_SIZE];
    struct writer w = writer_of(bytes, sizeof bytes);

    msg_begin(&w, MSG_WELCOME);
    msg_put_welcome(&w, version, &position);
    msg_end(&w, 1);
    door_send(to->listener, worker, w.start, w.len);
}

static enum err handle_message(struct workers *w, uint64_t worker, const uint8_t *bytes,
                               size_t len)
{
    struct reader r = reader_of(bytes, len);
    enum msg_type type;
    unsigned items, version = MSG_VERSION;
    enum err err = msg_read_header(&r, &type, &items);

    if (err == ERR_OK && type == MSG_REQUEST)
        return pending_receive(w->pending, worker, &r, items);
    if (err == ERR_OK)
        err = type == MSG_HELLO ? msg_read_hello(&r, &version) : ERR_MALFORMED;
    if (err == ERR_OK && r.left > 0)
        version |= read_u16(&r) & MSG_EXTENDED;
    /* A worker with an unsupported protocol version also gets the handshake response
     * (WELCOME). It sees the version mismatch there and sends no requests. */
    if (err == ERR_OK || err == ERR_VERSION)
        send_welcome(w, worker, version);
    return err;
}

/* Handles one message from a worker. Returns false after a fatal error, to stop
 * receiving. */
static bool on_message(void *arg, uint64_t worker, const uint8_t *bytes, size_t len)
{
    struct workers *w = arg;
    uint64_t suppressed;
    enum err err;

    w->now = node_time_now();
    err = handle_message(w, worker, bytes, len);
    if (err != ERR_OK &&
        log_limit_pass(&w->malformed_limit, clock_mono_ms(), &suppressed))
        log_error("dropped a message from a worker: %s", err_name(err));
    /* Treat lack of memory as fatal. Making the worker resend would take a new
     * connection, which needs far more memory than a request. The worker resends to the
     * restarted state process instead. */
    if (err == ERR_MEMORY)
        w->err = err;
    return w->err == ERR_OK;
}

enum err workers_receive(struct workers *w, bool ready)
{
    w->ready = ready;
    door_take(w->listener, BATCH_MAX, on_message, w);
    workers_flush(w);
    return w->err;
}

void workers_flush(struct workers *w)
{
    pending_flush(w->pending);
}

/* ---- setup ---- */

int workers_fd(const struct workers *w)
{
    return door_fd(w->listener);
}

/* The pending_config.position callback. */
static struct position current_position(void *arg)
{
    const struct workers *w = arg;

    return node_position(w->node);
}

static void send_responses(void *arg, uint64_t worker, const void *message, size_t len)
{
    const struct workers *w = arg;

    door_send(w->listener, worker, message, len);
}

enum err workers_open(struct node *node, struct workers **workers)
{
    static const struct door_config config = {.path = IPC_WORKERS_PATH,
                                              .mode = 0600,
                                              .guest = "a worker",
                                              .own = SP_PAIR0,
                                              .receive_max = MSG_MAX,
                                              .send_max = UNREAD_BYTES_MAX,
                                              .guests = STATE_WORKERS_MAX +
                                                        WORKERS_CTL_CLIENTS_MAX};
    struct workers *w = calloc(1, sizeof *w);
    const struct pending_config callbacks = {submit, current_position, send_responses, w};
    enum err err;

    if (w == NULL || (w->pending = pending_new(&callbacks)) == NULL) {
        free(w);
        return err_errno("open", config.path);
    }
    w->node = node;
    err = door_open(&config, &w->listener);
    if (err == ERR_OK) {
        *workers = w;
        return ERR_OK;
    }
    pending_free(w->pending);
    free(w);
    return err;
}
