/* replica/net/sockets.h: the TCP sockets that nng has accepted. It keeps them to itself, so they are looked for in
 * /proc/self/fd. They are ended with shutdown(): nng finds their end as if the other side had closed. */
#ifndef REPLICA_NET_SOCKETS_H
#define REPLICA_NET_SOCKETS_H
#include <netinet/in.h>
#include <nng/nng.h>
#include <stdbool.h>
#include <stdint.h>

/* Of the other end. IPv4 as an IPv4-mapped IPv6 address. False: unknown, and *addr is IPv4's 0.0.0.0. */
bool sockets_remote(nng_pipe pipe, struct in6_addr *addr, uint16_t *port);

/* End a connection that somebody made to here. nng_pipe_close() of a pipe that is just receiving leaves nng 1.5.2's
 * one reaper thread waiting for ever, at times (tcptran_pipe_recv_cb() goes on to read a message's body with an
 * aio that is closed, and nobody hears of it), and then no closed connection gives its descriptor back any more. */
void sockets_end(nng_pipe pipe);

/* Limit the packets of what is accepted at this "address:port" (common/base/tcp_mss.h), so that peers of earlier versions send
 * small ones, too. */
void sockets_limit_listener(const char *address);

/* A copy of the connection's descriptor, which the caller closes; -1: it has ended, or there is no room for one. */
int sockets_copy(nng_pipe pipe);

/* Write one message (peer_connection.h) to a connection on which nothing else is sent. If it does not fit at once, the connection ends. */
void sockets_answer(nng_pipe pipe, const uint8_t *bytes, size_t len);

#endif
