#include "replica/net/route.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/log.h"
#include "replica/net/connection.h"
#include "replica/net/sockets.h"
#include "replica/peers/peers.h"

struct route *route_new(uv_loop_t *loop, const struct conf_peer *peer,
                        void (*changed)(void *arg), void *arg)
{
    const struct dialer_config config = {
        .loop = loop, .address = peer->address, .changed = changed, .arg = arg};
    struct route *route = calloc(1, sizeof *route);

    if (route == NULL)
        return NULL;
    route->peer = *peer;
    route->loop = loop;
    route->wire = dialer_new(&config);
    if (route->wire != NULL)
        return route;
    free(route);
    return NULL;
}

static void close_reverse(struct route *route)
{
    connection_close(route->back);
    route->back = NULL;
    route->back_pipe = 0;
}

void route_free(struct route *route)
{
    if (route == NULL)
        return;
    close_reverse(route);
    dialer_free(route->wire);
    free(route);
}

/* ---- reverse path ---- */

/* Starts sending over the peer's inbound connection. nng keeps reading from the pipe's
 * descriptor, and we write to a duplicate. That is safe because nng never writes to a
 * PULL pipe. */
static void open_reverse(struct route *route, nng_pipe pipe)
{
    int fd = sockets_copy(pipe);

    close_reverse(route);
    if (fd < 0)
        return;
    route->back = connection_new(route->loop, AF_UNSPEC, route);
    if (route->back == NULL || uv_tcp_open(&route->back->tcp, fd) != 0) {
        close_reverse(route);
        close(fd);
        return;
    }
    connection_limit(route->back);
    route->back_pipe = nng_pipe_id(pipe);
    route->is_new = true;
}

static void warn_reverse_once(struct route *route)
{
    if (route->warned)
        return;
    route->warned = true;
    log_warn(
        "peer %s cannot be reached at %s, though it reaches this node: it is answered over its own connection. If there is "
        "no NAT in between, open that port there, or mend address= in [peer %s]",
        route->peer.name, route->peer.address, route->peer.name);
}

void route_begin(struct route *route)
{
    dialer_begin(route->wire);
}

void route_heard(struct route *route, nng_pipe pipe, uint64_t now_ms)
{
    if (dialer_is_up(route->wire))
        return;
    dialer_hurry(route->wire);
    if (route->unmet_ms == 0 || now_ms - route->heard_ms > PEERS_SILENT_MS)
        route->unmet_ms = now_ms;
    route->heard_ms = now_ms;
    if (now_ms - route->unmet_ms < ROUTE_BACK_MS)
        return;
    if (route->back == NULL || route->back->broken ||
        route->back_pipe != nng_pipe_id(pipe))
        open_reverse(route, pipe);
    if (route->back != NULL)
        warn_reverse_once(route);
}

/* ---- path selection ---- */

void route_turn(struct route *route, uint64_t now_ms, uint64_t *due_ms)
{
    dialer_turn(route->wire, now_ms, due_ms);
    if (route->back != NULL && (dialer_is_up(route->wire) || route->back->broken))
        close_reverse(route);
    if (dialer_is_up(route->wire)) {
        route->unmet_ms = 0;
        route->warned = false;
    }
}

bool route_is_back(const struct route *route)
{
    return !dialer_is_up(route->wire) && route->back != NULL && !route->back->broken;
}

bool route_is_away(const struct route *route)
{
    return !route_is_open(route) && dialer_has_failed(route->wire);
}

bool route_is_open(const struct route *route)
{
    return dialer_is_up(route->wire) || route_is_back(route);
}

bool route_is_new(struct route *route)
{
    bool is_new = dialer_is_new(route->wire) || route->is_new;

    route->is_new = false;
    return is_new;
}

void route_send(struct route *route, const uint8_t *bytes, size_t len)
{
    if (dialer_is_up(route->wire))
        dialer_send(route->wire, bytes, len);
    else if (route_is_back(route))
        connection_send(route->back, bytes, len);
}
