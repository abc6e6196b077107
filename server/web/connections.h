/* server/web/connections.h: Tracks the web server's connections, and the server-sent
 * event streams among them. A stream always sends an event in full, then skips to the
 * newest one. All streams share one copy of each event, so a viewer costs little memory;
 * a viewer that stops reading is disconnected. Single-threaded. */
#ifndef SERVER_WEB_CONNECTIONS_H
#define SERVER_WEB_CONNECTIONS_H
#include <microhttpd.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    WEB_CONNECTIONS_SLOW_MS = 10000, /* a viewer must read each event within this time */
    WEB_CONNECTIONS_SEND_BYTES = 16 * 1024, /* kernel send buffer per connection */
};

struct web_connections;

/* The arguments limit concurrent streams and connections. Give libmicrohttpd a higher
 * connection limit: connections shut down here still count against it for a moment, and
 * it stops accepting at its limit. Returns NULL if out of memory. */
struct web_connections *web_connections_new(unsigned streams, unsigned connections);

/* Callback for MHD_OPTION_NOTIFY_CONNECTION; `arg` is the struct conns. Above
 * the connection limit, shuts down the oldest connection that is not streaming. */
void web_connections_notify(void *arg, struct MHD_Connection *connection,
                            void **socket_context,
                            enum MHD_ConnectionNotificationCode what);

/* Returns true above 90% of the connection limit, when keep-alive should be refused. */
bool web_connections_near_limit(const struct web_connections *conns);

/* Starts an event stream on the connection. Returns the response to queue, which the
 * caller destroys, or NULL if there are too many streams or memory is exhausted. */
struct MHD_Response *web_connections_open_stream(struct web_connections *conns,
                                                 struct MHD_Connection *connection);

/* Sends a copy of the event to all streams. If out of memory, the event is dropped. */
void web_connections_broadcast(struct web_connections *conns, const char *text,
                               size_t len);
/* Disconnects viewers that have spent more than WEB_CONNECTIONS_SLOW_MS on one event.
 * now_ms is a recent clock_mono_ms(). */
void web_connections_close_slow(struct web_connections *conns, uint64_t now_ms);

#endif
