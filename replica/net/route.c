#include "replica/net/route.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/log.h"
#include "replica/net/connection.h"
#include "replica/net/sockets.h"
#include "replica/peers/peers.h"

struct way *way_new(uv_loop_t *loop, const struct conf_peer *peer,
                    void (*changed)(void *arg), void *arg)
{
    const struct wire_config config = {
        .loop = loop, .address = peer->address, .changed = changed, .arg = arg};
    struct way *way = calloc(1, sizeof *way);

    if (way == NULL)
        return NULL;
    way->peer = *peer;
    way->loop = loop;
    way->wire = wire_new(&config);
    if (way->wire != NULL)
        return way;
    free(way);
    return NULL;
}

static void leave_back(struct way *way)
{
    connection_close(way->back);
    way->back = NULL;
    way->back_pipe = 0;
}

void way_free(struct way *way)
{
    if (way == NULL)
        return;
    leave_back(way);
    wire_free(way->wire);
    free(way);
}

/* ---- the way back ---- */

/* nng keeps the pipe's descriptor, and reads from it. This is a copy of it, to write to: nng writes nothing to a pipe of PULL. */
static void take_back(struct way *way, nng_pipe pipe)
{
    int fd = sockets_copy(pipe);

    leave_back(way);
    if (fd < 0)
        return;
    way->back = connection_new(way->loop, AF_UNSPEC, way);
    if (way->back == NULL || uv_tcp_open(&way->back->tcp, fd) != 0) {
        leave_back(way);
        close(fd);
        return;
    }
    connection_limit(way->back);
    way->back_pipe = nng_pipe_id(pipe);
    way->is_new = true;
}

static void tell_cause(struct way *way)
{
    if (way->warned)
        return;
    way->warned = true;
    log_warn(
        "peer %s cannot be reached at %s, though it reaches this node: it is answered over its own connection. If there is "
        "no NAT in between, open that port there, or mend address= in [peer %s]",
        way->peer.name, way->peer.address, way->peer.name);
}

void way_begin(struct way *way)
{
    wire_begin(way->wire);
}

void way_heard(struct way *way, nng_pipe pipe, uint64_t now_ms)
{
    if (wire_is_up(way->wire))
        return;
    wire_hurry(way->wire);
    if (way->unmet_ms == 0 || now_ms - way->heard_ms > PEERS_SILENT_MS)
        way->unmet_ms = now_ms;
    way->heard_ms = now_ms;
    if (now_ms - way->unmet_ms < WAY_BACK_MS)
        return;
    if (way->back == NULL || way->back->broken || way->back_pipe != nng_pipe_id(pipe))
        take_back(way, pipe);
    if (way->back != NULL)
        tell_cause(way);
}

/* ---- both ways ---- */

void way_turn(struct way *way, uint64_t now_ms, uint64_t *due_ms)
{
    wire_turn(way->wire, now_ms, due_ms);
    if (way->back != NULL && (wire_is_up(way->wire) || way->back->broken))
        leave_back(way);
    if (wire_is_up(way->wire)) {
        way->unmet_ms = 0;
        way->warned = false;
    }
}

bool way_is_back(const struct way *way)
{
    return !wire_is_up(way->wire) && way->back != NULL && !way->back->broken;
}

bool way_is_away(const struct way *way)
{
    return !way_is_open(way) && wire_has_failed(way->wire);
}

bool way_is_open(const struct way *way)
{
    return wire_is_up(way->wire) || way_is_back(way);
}

bool way_is_new(struct way *way)
{
    bool is_new = wire_is_new(way->wire) || way->is_new;

    way->is_new = false;
    return is_new;
}

void way_send(struct way *way, const uint8_t *bytes, size_t len)
{
    if (wire_is_up(way->wire))
        wire_send(way->wire, bytes, len);
    else if (way_is_back(way))
        connection_send(way->back, bytes, len);
}
