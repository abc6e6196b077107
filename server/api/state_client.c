#include "server/api/state_client.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <utlist.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/minmax.h"
#include "common/ipc/frames.h"
#include "common/ipc/ipc.h"
#include "replica/control/count_request.h"
#include "replica/output/json_get.h"
#include "replica/state/api_clients.h"

enum {
    /* The state process responds within a request's "wait", unless it is stalled. */
    OVERDUE_MS = 5000,
    RECONNECT_MS = 10,
    BUFFER_BYTES = 4 * CONTROL_REPLY_MAX, /* for each direction */
};

/* One request in progress. Its index in client.calls is its request id. */
struct call {
    char *text; /* the encoded request, until it is in the send buffer */
    bool is_listing, is_sent;
    uint64_t timeout_ms, sent_ms;
    void *arg;
    size_t index;
    struct call *prev, *next;
};

static struct {
    bool connected;
    int fd;
    struct frames frames;
    state_client_done *done;
    struct call *queued, *queued_listings, *sent, *unused;
    bool listing_sent;
    unsigned allocated;
    struct call calls[API_CLIENTS_COUNTS_MAX];
} client;

/* ---- setup ---- */

/* The state process returns the greeting once it serves requests. */
static bool handshake(uint64_t deadline_ms)
{
    enum err err = frames_connect(&client.frames, client.fd, false);

    while ((err == ERR_OK || err == ERR_AGAIN) && !client.frames.heard &&
           clock_mono_ms() < deadline_ms) {
        (void)poll(&(struct pollfd){.fd = client.fd, .events = POLLIN}, 1, RECONNECT_MS);
        err = frames_read(&client.frames, client.fd);
    }
    return client.frames.heard;
}

void state_client_open(state_client_done *done, unsigned wait_ms)
{
    const uint64_t deadline_ms = clock_mono_ms() + wait_ms;

    client.done = done;
    if (frames_init(&client.frames, SP_REQ, BUFFER_BYTES, BUFFER_BYTES) != ERR_OK) {
        err_errno("allocate buffers for", IPC_API_PATH);
        return;
    }
    while (clock_mono_ms() < deadline_ms) {
        client.fd = ipc_connect(IPC_API_PATH);
        client.connected = client.fd >= 0 && handshake(deadline_ms);
        if (client.connected)
            return;
        if (client.fd >= 0)
            close(client.fd);
        (void)poll(NULL, 0, RECONNECT_MS);
    }
}

bool state_client_is_connected(void)
{
    return client.connected;
}

/* ---- requests ---- */

static void move_call(struct call *call, struct call **from, struct call **to)
{
    DL_DELETE(*from, call);
    DL_APPEND(*to, call);
}

bool state_client_send(const json_t *request, bool is_listing, void *arg, size_t index)
{
    const uint64_t wait_ms = json_get_unsigned(request, "wait");
    struct call *call = client.unused;

    if (call == NULL && client.allocated < API_CLIENTS_COUNTS_MAX) {
        call = &client.calls[client.allocated++];
        DL_APPEND(client.unused, call);
    }
    if (!client.connected || call == NULL)
        return false;
    call->text = json_dumps(request, JSON_COMPACT);
    if (call->text == NULL)
        return false;
    call->is_listing = is_listing;
    call->arg = arg;
    call->index = index;
    call->timeout_ms =
        (wait_ms > 0 ? min_u64(wait_ms, CONTROL_WAIT_MAX_MS) : CONTROL_WAIT_MS) +
        OVERDUE_MS;
    move_call(call, &client.unused,
              is_listing ? &client.queued_listings : &client.queued);
    return true;
}

/* Moves a queue's first call to the send buffer. Returns false if there is no call, or no
 * space for it. */
static bool send_first(struct call **queue, uint64_t now_ms)
{
    struct call *call = *queue;

    if (call == NULL || frames_queue(&client.frames, (uint32_t)(call - client.calls),
                                     call->text, strlen(call->text)) != ERR_OK)
        return false;
    free(call->text);
    call->text = NULL;
    call->is_sent = true;
    call->sent_ms = now_ms;
    move_call(call, queue, &client.sent);
    return true;
}

struct pollfd state_client_flush(void)
{
    const uint64_t now_ms = clock_mono_ms();

    if (!client.connected)
        return (struct pollfd){.fd = -1};
    while (send_first(&client.queued, now_ms))
        continue;
    if (!client.listing_sent)
        client.listing_sent = send_first(&client.queued_listings, now_ms);
    /* If the connection is broken, state_client_poll() reads its last responses and fails. */
    return (struct pollfd){.fd = client.fd,
                           .events = frames_flush(&client.frames, client.fd) == ERR_AGAIN
                                         ? POLLIN | POLLOUT
                                         : POLLIN};
}

/* ---- responses ---- */

/* Errors: as frames_next(), and ERR_MALFORMED for a response that no request awaits. */
static enum err deliver_next(void)
{
    struct frame frame;
    const enum err err = frames_next(&client.frames, &frame);
    struct call *call;
    json_t *response;

    if (err != ERR_OK)
        return err;
    if (frame.id >= client.allocated || !client.calls[frame.id].is_sent)
        return ERR_MALFORMED;
    call = &client.calls[frame.id];
    call->is_sent = false;
    client.listing_sent &= !call->is_listing;
    move_call(call, &client.sent, &client.unused);
    response = json_loadb((const char *)frame.bytes, frame.len, 0, NULL);
    client.done(call->arg, call->index, response != NULL ? response : json_null());
    return ERR_OK;
}

/* Empties the socket, because the state process disconnects a client that falls behind.
 * Returns false if the connection has ended. */
static bool receive(void)
{
    enum err err;

    do {
        err = deliver_next();
        if (err == ERR_AGAIN)
            err = frames_read(&client.frames, client.fd);
    } while (err == ERR_OK);
    return err == ERR_AGAIN;
}

static bool is_overdue(uint64_t now_ms)
{
    for (const struct call *call = client.sent; call != NULL; call = call->next)
        if (now_ms > call->sent_ms + call->timeout_ms)
            return true;
    return false;
}

static void abandon(struct call *calls)
{
    for (struct call *call = calls; call != NULL; call = call->next) {
        free(call->text);
        client.done(call->arg, call->index, json_null());
    }
}

void state_client_poll(bool give_up)
{
    const uint64_t now_ms = clock_mono_ms();

    if (!client.connected || (receive() && !give_up && !is_overdue(now_ms)))
        return;
    client.connected = false;
    close(client.fd);
    abandon(client.sent);
    abandon(client.queued);
    abandon(client.queued_listings);
}
