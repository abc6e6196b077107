#include "server/web/connections.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "common/base/clock.h"
#include "common/base/err.h"

/* Lives as long as a stream sends it, or it is the newest. */
struct event {
    unsigned users;
    size_t len;
    char text[];
};

struct web_connection {
    struct web_connections *all;
    struct web_connection *older, *newer;
    struct MHD_Connection *connection;
    int fd;
    bool ends; /* the connection was shut down */
    bool streams,
        waits; /* for the next event; libmicrohttpd has suspended the connection */
    struct event *event; /* that is being sent; NULL: none was yet */
    size_t sent;
    uint64_t since_ms; /* when it began */
};

struct web_connections {
    struct web_connection *oldest, *newest;
    unsigned connections, connections_max; /* those that end are not counted */
    unsigned streams, streams_max;
    struct event *event; /* the newest; NULL: there was none yet */
};

struct web_connections *web_connections_new(unsigned streams, unsigned connections)
{
    struct web_connections *web_connections = calloc(1, sizeof *web_connections);

    if (web_connections == NULL)
        return NULL;
    web_connections->streams_max = streams;
    web_connections->connections_max = connections;
    return web_connections;
}

static void event_leave(struct event *event)
{
    if (event != NULL && --event->users == 0)
        free(event);
}

/* ---- connections ---- */

/* The library hears of it, and closes. */
static void cut(struct web_connection *web_connection)
{
    if (web_connection->ends)
        return;
    web_connection->ends = true;
    web_connection->all->connections--;
    shutdown(web_connection->fd, SHUT_RDWR);
}

static void end_oldest(struct web_connections *web_connections)
{
    struct web_connection *web_connection = web_connections->oldest;

    while (web_connection != NULL && (web_connection->streams || web_connection->ends))
        web_connection = web_connection->newer;
    if (web_connection != NULL)
        cut(web_connection);
}

static struct web_connection *guest_begin(struct web_connections *web_connections,
                                          struct MHD_Connection *connection)
{
    const int bytes = WEB_CONNECTIONS_SEND_BYTES;
    struct web_connection *web_connection = calloc(1, sizeof *web_connection);

    if (web_connection == NULL)
        return NULL;
    if (++web_connections->connections > web_connections->connections_max)
        end_oldest(web_connections);
    *web_connection = (struct web_connection){
        .all = web_connections,
        .older = web_connections->newest,
        .connection = connection,
        .fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)
                  ->connect_fd};
    if (web_connections->newest != NULL)
        web_connections->newest->newer = web_connection;
    else
        web_connections->oldest = web_connection;
    web_connections->newest = web_connection;
    if (setsockopt(web_connection->fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes) != 0)
        err_errno("bound", "what waits for a viewer");
    return web_connection;
}

static void guest_end(struct web_connection *web_connection)
{
    struct web_connections *web_connections = web_connection->all;

    if (web_connection->older != NULL)
        web_connection->older->newer = web_connection->newer;
    else
        web_connections->oldest = web_connection->newer;
    if (web_connection->newer != NULL)
        web_connection->newer->older = web_connection->older;
    else
        web_connections->newest = web_connection->older;
    web_connections->connections -= web_connection->ends ? 0 : 1;
    web_connections->streams -= web_connection->streams ? 1 : 0;
    event_leave(web_connection->event);
    free(web_connection);
}

void web_connections_notify(void *web_connections, struct MHD_Connection *connection,
                            void **web_connection,
                            enum MHD_ConnectionNotificationCode what)
{
    if (what == MHD_CONNECTION_NOTIFY_STARTED)
        *web_connection = guest_begin(web_connections, connection);
    else if (*web_connection != NULL) /* Its descriptor is still open. */
        guest_end(*web_connection);
}

bool web_connections_are_many(const struct web_connections *web_connections)
{
    return web_connections->connections > web_connections->connections_max / 10 * 9;
}

/* ---- streams ---- */

static bool take_newest(struct web_connection *web_connection)
{
    struct event *newest = web_connection->all->event;

    if (newest == NULL || newest == web_connection->event)
        return false;
    event_leave(web_connection->event);
    newest->users++;
    web_connection->event = newest;
    web_connection->sent = 0;
    web_connection->since_ms = clock_mono_ms();
    return true;
}

/* The library has room for max bytes more. */
static ssize_t on_room(void *arg, uint64_t position, char *to, size_t max)
{
    struct web_connection *web_connection = arg;
    size_t left = web_connection->event != NULL
                      ? web_connection->event->len - web_connection->sent
                      : 0;

    (void)position;
    if (left == 0 && !take_newest(web_connection)) {
        web_connection->waits = true;
        MHD_suspend_connection(web_connection->connection);
        return 0;
    }
    left = web_connection->event->len - web_connection->sent;
    if (left > max)
        left = max;
    memcpy(to, web_connection->event->text + web_connection->sent, left);
    web_connection->sent += left;
    return (ssize_t)left;
}

struct MHD_Response *web_connections_stream(struct web_connections *web_connections,
                                            struct MHD_Connection *connection)
{
    enum { BLOCK = 4096 }; /* bytes that the library asks for at a time */
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    struct web_connection *web_connection = info->socket_context;
    struct MHD_Response *response;

    if (web_connection == NULL || web_connection->streams ||
        web_connections->streams == web_connections->streams_max)
        return NULL;
    response = MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, BLOCK, on_room,
                                                 web_connection, NULL);
    if (response == NULL)
        return NULL;
    web_connection->streams = true;
    web_connections->streams++;
    return response;
}

void web_connections_send(struct web_connections *web_connections, const char *text,
                          size_t len)
{
    struct event *event = malloc(sizeof *event + len);

    if (event == NULL)
        return;
    *event = (struct event){.users = 1, .len = len};
    memcpy(event->text, text, len);
    event_leave(web_connections->event);
    web_connections->event = event;
    for (struct web_connection *web_connection = web_connections->oldest;
         web_connection != NULL; web_connection = web_connection->newer) {
        if (!web_connection->waits)
            continue;
        web_connection->waits = false;
        MHD_resume_connection(web_connection->connection);
    }
}

void web_connections_end_slow(struct web_connections *web_connections, uint64_t now_ms)
{
    for (struct web_connection *web_connection = web_connections->oldest;
         web_connection != NULL; web_connection = web_connection->newer)
        if (web_connection->event != NULL && !web_connection->waits &&
            now_ms > web_connection->since_ms + WEB_CONNECTIONS_SLOW_MS)
            cut(web_connection);
}
