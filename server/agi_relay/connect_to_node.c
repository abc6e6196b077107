#include "server/agi_relay/connect_to_node.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

/* Waits for a non-blocking connect() to complete. Returns 0 or an errno value. */
static int wait_connected(int fd)
{
    struct pollfd pfd = {.fd = fd, .events = POLLOUT};
    int error = ETIMEDOUT, ready = poll(&pfd, 1, RELAY_CONNECT_TIMEOUT_MS);
    socklen_t len = sizeof error;

    if (ready < 0 ||
        (ready > 0 && getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) != 0))
        return errno;
    return error;
}

static int set_blocking(int fd)
{
    int flags = fcntl(fd, F_GETFL);

    return flags < 0 || fcntl(fd, F_SETFL, flags & ~O_NONBLOCK) < 0 ? errno : 0;
}

/* Connects with a timeout. Returns a blocking socket, or -1 with errno set. */
static int connect_address(const struct sockaddr *address, socklen_t len)
{
    int fd = socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int error = 0;

    if (fd < 0)
        return -1;
    if (connect(fd, address, len) != 0)
        error = errno == EINPROGRESS ? wait_connected(fd) : errno;
    if (error == 0)
        error = set_blocking(fd);
    if (error == 0)
        return fd;
    close(fd);
    errno = error;
    return -1;
}

static int connect_unix(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    memccpy(address.sun_path, path, '\0', sizeof address.sun_path);
    return connect_address((const struct sockaddr *)&address, sizeof address);
}

static int connect_host(char *host, const char *port, const char **reason)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                                   .ai_flags = AI_NUMERICSERV};
    struct addrinfo *found;
    int fd = -1, error = getaddrinfo(host, port, &hints, &found);

    if (error != 0) {
        *reason = gai_strerror(error);
        return -1;
    }
    for (const struct addrinfo *a = found; a != NULL && fd < 0; a = a->ai_next) {
        fd = connect_address(a->ai_addr, a->ai_addrlen);
        *reason = strerror(errno);
    }
    freeaddrinfo(found);
    return fd;
}

int relay_connect(const char *address)
{
    char text[CONF_ADDRESS_MAX + 1], *host = text, *colon;
    const char *reason = "";
    int fd;

    if (*address == '/') {
        fd = connect_unix(address);
        reason = strerror(errno);
    } else {
        memccpy(text, address, '\0', sizeof text);
        colon = strrchr(text, ':');
        *colon = '\0';
        if (*host == '[') {
            host++;
            colon[-1] = '\0';
        }
        fd = connect_host(host, colon + 1, &reason);
    }
    if (fd < 0)
        fprintf(stderr, "tally-agi: cannot reach the node at %s: %s\n", address, reason);
    return fd;
}

const char *relay_node_address(const struct conf *conf, size_t i)
{
    if (conf == NULL)
        return i == 0 ? "127.0.0.1:4573" : NULL;
    if (conf->node_count > 0)
        return i < conf->node_count ? conf->nodes[i].address : NULL;
    return i < conf->listen_count ? conf->listen[i].text : NULL;
}

void relay_reached_address(int node, char host[RELAY_HOST_SIZE])
{
    struct sockaddr_storage peer = {.ss_family = AF_UNIX};
    socklen_t len = sizeof peer;
    char ip[INET6_ADDRSTRLEN], port[sizeof "65535"];

    if (getpeername(node, (struct sockaddr *)&peer, &len) != 0 ||
        peer.ss_family == AF_UNIX ||
        getnameinfo((struct sockaddr *)&peer, len, ip, sizeof ip, port, sizeof port,
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0)
        snprintf(host, RELAY_HOST_SIZE, "localhost");
    else
        snprintf(host, RELAY_HOST_SIZE, peer.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s",
                 ip, port);
}

bool relay_was_refused(int node)
{
    enum { STEP_MS = 10 };
    struct pollfd pfd = {.fd = node};

    for (int waited = 0; waited < RELAY_CONNECT_TIMEOUT_MS; waited += STEP_MS) {
        int unacked, error = 0;
        socklen_t len = sizeof error;

        /* Check the send queue before the error. A reset also empties the queue, so in
         * the other order a reset between the two calls would look like a full
         * delivery. */
        if (ioctl(node, SIOCOUTQ, &unacked) != 0 ||
            getsockopt(node, SOL_SOCKET, SO_ERROR, &error, &len) != 0)
            return false;
        if (error != 0 || unacked == 0)
            return error != 0;
        poll(&pfd, 1, STEP_MS);
    }
    return false;
}
