/* server/web/connections.h: the connections of the page's server, and the streams of events among them. Each stream
 * sends the newest events whole, and leaves out those that came while it was busy. All streams share the bytes of an
 * event, so a viewer costs little memory, and one that does not read has its connection ended. One thread. */
#ifndef SERVER_WEB_CONNECTIONS_H
#define SERVER_WEB_CONNECTIONS_H
#include <microhttpd.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    WEB_CONNECTIONS_SLOW_MS = 10000, /* a viewer has to take an event within this time */
    WEB_CONNECTIONS_SEND_BYTES =
        16 * 1024, /* that wait in the kernel for one connection */
};

struct web_connections;

/* streams, connections: the most at once. The library needs room for more connections, because those that are ended here
 * stay with it for a moment: if it has none, it stops accepting. NULL without memory. */
struct web_connections *web_connections_new(unsigned streams, unsigned connections);

/* For MHD_OPTION_NOTIFY_CONNECTION, with the guests as its argument. If there are too many, the oldest connection
 * without a stream ends. */
void web_connections_notify(void *web_connections, struct MHD_Connection *connection,
                            void **web_connection,
                            enum MHD_ConnectionNotificationCode what);

/* True if so many are connected that a connection should end with its answer. */
bool web_connections_are_many(const struct web_connections *web_connections);

/* Begin a stream on this connection. Returns the response to queue, the caller's, or NULL: there are too many streams, or
 * no memory. */
struct MHD_Response *web_connections_stream(struct web_connections *web_connections,
                                            struct MHD_Connection *connection);

/* Send this event to all streams. text is copied. On a lack of memory they get the next one. */
void web_connections_send(struct web_connections *web_connections, const char *text,
                          size_t len);
/* End the connections of viewers that are too slow. now_ms: clock_mono_ms(), a moment ago. */
void web_connections_end_slow(struct web_connections *web_connections, uint64_t now_ms);

#endif
