/* replica/net/connection.h: a TCP connection to a peer, in the loop, on which messages go out whole, in nng's protocol ("SP"):
 *   greeting  each end's first: 00 'S' 'P' 00, u16 protocol, u16 0. PUSH goes to PULL.
 *   message   u64 length, and so many bytes
 * Integers are big-endian. nng's PUSH drops what it receives and its PULL sends nothing; here, messages go both ways.
 * Source: nng 1.5.2, src/sp/transport/tcp/tcp.c. */
#ifndef REPLICA_NET_CONNECTION_H
#define REPLICA_NET_CONNECTION_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

enum {
    CONNECTION_GREETING = 8, /* bytes */
    CONNECTION_HEAD = 8,     /* bytes before a message */
    CONNECTION_PUSH = 0x50,
    CONNECTION_PULL = 0x51,
    /* Bytes that wait for the connection, at most: room for the windows of peers/peers.c, PACE_MAX each for own blocks, for others'
     * and for a checkpoint, and some messages beside them. */
    CONNECTION_WAITS_MAX = 14 * 1024 * 1024,
    /* If the other end acknowledges or takes nothing for so long, the connection is dead. The kernel would try for 15 minutes,
     * and less and less often: when the link is back, it takes up to two more until it notices. */
    CONNECTION_UNHEARD_MS = 5000,
};

struct connection {
    uv_tcp_t tcp; /* first */
    uv_connect_t connecting;
    void *
        owner; /* NULL once connection_close() was called: callbacks have nothing to do then */
    bool broken; /* nothing goes out from now on, and its reader hears of that, too */
};

/* A connection to be made to an address of this family. AF_UNSPEC: it gets a socket later, by uv_tcp_open(). NULL without
 * memory or a socket. */
struct connection *connection_new(uv_loop_t *loop, int family, void *owner);
/* It ends, and is freed by the loop. NULL is fine. */
void connection_close(struct connection *connection);

/* Set the limits of time, once there is a socket. */
void connection_limit(struct connection *connection);
void connection_greet(struct connection *connection);
/* Is this the greeting of the other end of a PUSH? */
bool connection_is_greeting(const uint8_t bytes[CONNECTION_GREETING]);
/* Send a message, or drop it if too much waits. It is copied if it has to wait. */
void connection_send(struct connection *connection, const uint8_t *bytes, size_t len);

#endif
