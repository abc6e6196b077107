/* server/relay/connect.h: which nodes may take a call, and a connection to one of them. */
#ifndef SERVER_RELAY_CONNECT_H
#define SERVER_RELAY_CONNECT_H
#include <stdbool.h>
#include <stddef.h>

#include "common/conf/conf.h"

/* For each address, as Asterisk allows for a FastAGI server. */
enum { REACH_MS = 2000 };

/* The address to try as number i, from 0 on; NULL: there are no more. These are the nodes of [tally-agi]; without any, the
 * places where this machine's node takes calls. conf NULL: its defaults. Belongs to conf. */
const char *reach_address(const struct conf *conf, size_t i);

/* Connect. address: a path, or HOST:PORT, where an IPv6 address has brackets. Returns a socket that blocks, or -1 after
 * saying on standard error which node could not be reached, and why. */
int reach_node(const char *address);

/* After read() has returned 0: true if the node closed the connection before it read all that was sent. The kernel then
 * resets the connection, perhaps a moment later, and never acknowledges the rest. */
bool reach_was_refused(int node);

#endif
