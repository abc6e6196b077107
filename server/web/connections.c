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

struct guest {
    struct guests *all;
    struct guest *older, *newer;
    struct MHD_Connection *connection;
    int fd;
    bool ends; /* the connection was shut down */
    bool streams,
        waits; /* for the next event; libmicrohttpd has suspended the connection */
    struct event *event; /* that is being sent; NULL: none was yet */
    size_t sent;
    uint64_t since_ms; /* when it began */
};

struct guests {
    struct guest *oldest, *newest;
    unsigned connections, connections_max; /* those that end are not counted */
    unsigned streams, streams_max;
    struct event *event; /* the newest; NULL: there was none yet */
};

struct guests *guests_new(unsigned streams, unsigned connections)
{
    struct guests *guests = calloc(1, sizeof *guests);

    if (guests == NULL)
        return NULL;
    guests->streams_max = streams;
    guests->connections_max = connections;
    return guests;
}

static void event_leave(struct event *event)
{
    if (event != NULL && --event->users == 0)
        free(event);
}

/* ---- connections ---- */

/* The library hears of it, and closes. */
static void cut(struct guest *guest)
{
    if (guest->ends)
        return;
    guest->ends = true;
    guest->all->connections--;
    shutdown(guest->fd, SHUT_RDWR);
}

static void end_oldest(struct guests *guests)
{
    struct guest *guest = guests->oldest;

    while (guest != NULL && (guest->streams || guest->ends))
        guest = guest->newer;
    if (guest != NULL)
        cut(guest);
}

static struct guest *guest_begin(struct guests *guests, struct MHD_Connection *connection)
{
    const int bytes = GUESTS_SEND_BYTES;
    struct guest *guest = calloc(1, sizeof *guest);

    if (guest == NULL)
        return NULL;
    if (++guests->connections > guests->connections_max)
        end_oldest(guests);
    *guest = (struct guest){
        .all = guests,
        .older = guests->newest,
        .connection = connection,
        .fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)
                  ->connect_fd};
    if (guests->newest != NULL)
        guests->newest->newer = guest;
    else
        guests->oldest = guest;
    guests->newest = guest;
    if (setsockopt(guest->fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes) != 0)
        err_errno("bound", "what waits for a viewer");
    return guest;
}

static void guest_end(struct guest *guest)
{
    struct guests *guests = guest->all;

    if (guest->older != NULL)
        guest->older->newer = guest->newer;
    else
        guests->oldest = guest->newer;
    if (guest->newer != NULL)
        guest->newer->older = guest->older;
    else
        guests->newest = guest->older;
    guests->connections -= guest->ends ? 0 : 1;
    guests->streams -= guest->streams ? 1 : 0;
    event_leave(guest->event);
    free(guest);
}

void guests_notify(void *guests, struct MHD_Connection *connection, void **guest,
                   enum MHD_ConnectionNotificationCode what)
{
    if (what == MHD_CONNECTION_NOTIFY_STARTED)
        *guest = guest_begin(guests, connection);
    else if (*guest != NULL) /* Its descriptor is still open. */
        guest_end(*guest);
}

bool guests_are_many(const struct guests *guests)
{
    return guests->connections > guests->connections_max / 10 * 9;
}

/* ---- streams ---- */

static bool take_newest(struct guest *guest)
{
    struct event *newest = guest->all->event;

    if (newest == NULL || newest == guest->event)
        return false;
    event_leave(guest->event);
    newest->users++;
    guest->event = newest;
    guest->sent = 0;
    guest->since_ms = clock_mono_ms();
    return true;
}

/* The library has room for max bytes more. */
static ssize_t on_room(void *arg, uint64_t position, char *to, size_t max)
{
    struct guest *guest = arg;
    size_t left = guest->event != NULL ? guest->event->len - guest->sent : 0;

    (void)position;
    if (left == 0 && !take_newest(guest)) {
        guest->waits = true;
        MHD_suspend_connection(guest->connection);
        return 0;
    }
    left = guest->event->len - guest->sent;
    if (left > max)
        left = max;
    memcpy(to, guest->event->text + guest->sent, left);
    guest->sent += left;
    return (ssize_t)left;
}

struct MHD_Response *guests_stream(struct guests *guests,
                                   struct MHD_Connection *connection)
{
    enum { BLOCK = 4096 }; /* bytes that the library asks for at a time */
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    struct guest *guest = info->socket_context;
    struct MHD_Response *response;

    if (guest == NULL || guest->streams || guests->streams == guests->streams_max)
        return NULL;
    response =
        MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, BLOCK, on_room, guest, NULL);
    if (response == NULL)
        return NULL;
    guest->streams = true;
    guests->streams++;
    return response;
}

void guests_send(struct guests *guests, const char *text, size_t len)
{
    struct event *event = malloc(sizeof *event + len);

    if (event == NULL)
        return;
    *event = (struct event){.users = 1, .len = len};
    memcpy(event->text, text, len);
    event_leave(guests->event);
    guests->event = event;
    for (struct guest *guest = guests->oldest; guest != NULL; guest = guest->newer) {
        if (!guest->waits)
            continue;
        guest->waits = false;
        MHD_resume_connection(guest->connection);
    }
}

void guests_end_slow(struct guests *guests, uint64_t now_ms)
{
    for (struct guest *guest = guests->oldest; guest != NULL; guest = guest->newer)
        if (guest->event != NULL && !guest->waits &&
            now_ms > guest->since_ms + GUESTS_SLOW_MS)
            cut(guest);
}
