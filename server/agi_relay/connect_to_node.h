/* server/agi_relay/connect_to_node.h: Lists the nodes to which tally-agi can relay a call, and
 * connects to them. */
#ifndef SERVER_AGI_RELAY_CONNECT_TO_NODE_H
#define SERVER_AGI_RELAY_CONNECT_TO_NODE_H
#include <stdbool.h>
#include <stddef.h>

#include "common/conf/conf.h"

/* Connect timeout per address. It matches Asterisk's timeout for a FastAGI server. */
enum { RELAY_CONNECT_TIMEOUT_MS = 2000 };

/* Returns the i-th address to try, counting from 0, or NULL if there are no more. The
 * addresses are the nodes of [tally-agi] or, if there are none, the local node's
 * [fastagi] listen addresses. If `conf` is NULL, the default address is used. The string
 * is valid as long as `conf` is. */
const char *relay_node_address(const struct conf *conf, size_t i);

/* Connects to a node. `address` is a UNIX socket path or HOST:PORT, with an IPv6 host in
 * brackets. Returns a blocking socket, or -1 after printing the address and the error to
 * standard error. */
int relay_connect(const char *address);

/* Writes the address that the socket is connected to, as IP:PORT, or "localhost" for a UNIX
 * socket. The node tells its watcher to connect there: behind NAT, it cannot know that
 * address itself, and a host name could lead to another node. */
enum { RELAY_HOST_SIZE = 80 };
void relay_reached_address(int node, char host[RELAY_HOST_SIZE]);

/* Returns true if the node closed the connection without reading everything sent to it.
 * Call this after read() has returned 0. The node's kernel resets such a connection and
 * never acknowledges the remaining data; this waits up to RELAY_CONNECT_TIMEOUT_MS for
 * the reset. */
bool relay_was_refused(int node);

#endif
