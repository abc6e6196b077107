/* replica/net/peer_connection.h: A TCP connection to a peer, run by the libuv loop, that sends
 * whole messages in nng's wire protocol ("SP"):
 *   greeting  sent first by each end: 00 'S' 'P' 00, u16 protocol, u16 0. PUSH connects
 *             to PULL.
 *   message   u64 length, then that many bytes
 * Integers are big-endian. nng's PUSH discards what it receives and its PULL never sends,
 * but Tally sends messages in both directions.
 * Source: nng 1.5.2, src/sp/transport/tcp/tcp.c. */
#ifndef REPLICA_NET_PEER_CONNECTION_H
#define REPLICA_NET_PEER_CONNECTION_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

enum {
    CONNECTION_GREETING_SIZE = 8, /* size of a greeting, in bytes */
    CONNECTION_HEADER_SIZE = 8,   /* size of a message's length prefix, in bytes */
    CONNECTION_PUSH = 0x50,
    CONNECTION_PULL = 0x51,
    /* Maximum bytes queued for sending. Covers the three flow control windows of
     * peers/peers.c (own blocks, relayed blocks and a checkpoint; PACE_MAX each), plus
     * some other messages. */
    CONNECTION_QUEUE_MAX = 14 * 1024 * 1024,
    /* TCP_USER_TIMEOUT: the connection is dead if the other end acknowledges or reads
     * nothing for this long. By default the kernel retransmits for 15 minutes with
     * exponential backoff, and can take two minutes to notice that the link is back. */
    CONNECTION_TIMEOUT_MS = 5000,
};

struct connection {
    uv_tcp_t tcp; /* must be first */
    uv_connect_t connecting;
    /* NULL after connection_close(); pending callbacks must then do nothing. */
    void *owner;
    /* A write has failed, and nothing more is sent. The reading side also treats the
     * connection as ended. */
    bool broken;
};

/* Creates an unconnected socket of this address family. With AF_UNSPEC there is no socket
 * yet: attach one with uv_tcp_open(). Returns NULL if memory or a socket cannot be
 * allocated. */
struct connection *connection_new(uv_loop_t *loop, int family, void *owner);
/* Closes the connection; the loop frees it later. Accepts NULL. */
void connection_close(struct connection *connection);

/* Sets TCP_NODELAY, keepalive and the user timeout. The socket must already exist. */
void connection_set_options(struct connection *connection);
void connection_greet(struct connection *connection);
/* Returns true if `bytes` is the greeting of a PULL socket, the counterpart of our
 * PUSH. */
bool connection_is_greeting(const uint8_t bytes[CONNECTION_GREETING_SIZE]);
/* Sends a message, or silently drops it if the send queue is full. Whatever cannot be
 * sent at once is copied. */
void connection_send(struct connection *connection, const uint8_t *bytes, size_t len);

#endif
