/* replica/net/route.h: how messages get to one peer: over the connection that this node makes (dialer.h), and, while there is none,
 * over the one that the peer has made to here. The second way is for a peer that cannot be reached, because it is behind NAT or
 * a firewall.
 *
 * Earlier versions end a connection over which they are answered. A node of such a version is answered nevertheless, if it cannot
 * be reached for ROUTE_BACK_MS: it would hear nothing otherwise either. */
#ifndef REPLICA_NET_ROUTE_H
#define REPLICA_NET_ROUTE_H
#include <nng/nng.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "common/conf/conf.h"
#include "replica/net/dialer.h"

enum { ROUTE_BACK_MS = 1000 };

struct route {
    struct conf_peer peer;
    struct dialer *wire;
    /* What follows belongs to route.c: the way back. */
    uv_loop_t *loop;
    struct connection *back; /* NULL: it is not used */
    int back_pipe;           /* the pipe that `back` belongs to, as nng numbers them */
    uint64_t
        unmet_ms; /* since when the peer is heard and cannot be reached; 0: it is not so */
    uint64_t heard_ms;   /* when it was heard so last */
    bool is_new, warned; /* `back` is; that it is needed was logged */
};

/* changed, arg: as in dialer_config. NULL without memory. */
struct route *route_new(uv_loop_t *loop, const struct conf_peer *peer,
                        void (*changed)(void *arg), void *arg);
/* NULL is fine. */
void route_free(struct route *route);

/* As dialer_turn(). */
void route_turn(struct route *route, uint64_t now_ms, uint64_t *due_ms);
/* A peer has just made a connection to here, perhaps this one. */
void route_begin(struct route *route);
/* The peer itself was heard over this pipe, which somebody has made to here. */
void route_heard(struct route *route, nng_pipe pipe, uint64_t now_ms);

/* True if there is no connection, and nobody listens at the peer's address. */
bool route_is_away(const struct route *route);
/* True if messages can be sent. */
bool route_is_open(const struct route *route);
/* True if they go over the connection that the peer has made. */
bool route_is_back(const struct route *route);
/* True if a connection has come since the last call. */
bool route_is_new(struct route *route);
/* The message may be lost. */
void route_send(struct route *route, const uint8_t *bytes, size_t len);

#endif
