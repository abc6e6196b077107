#include "replica/net/sockets.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <endian.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/err.h"
#include "common/base/tcp_mss.h"

static void each_descriptor(void (*see)(int fd, const void *arg), const void *arg)
{
    DIR *folder = opendir("/proc/self/fd");
    const struct dirent *entry;

    if (folder == NULL) {
        err_errno("list", "/proc/self/fd");
        return;
    }
    while ((entry = readdir(folder)) != NULL)
        if (entry->d_name[0] != '.')
            see((int)strtol(entry->d_name, NULL, 10), arg);
    closedir(folder);
}

static void map_ipv4(struct in6_addr *addr, const void *ipv4)
{
    *addr = (struct in6_addr){.s6_addr = {[10] = 0xff, [11] = 0xff}};
    memcpy(addr->s6_addr + 12, ipv4, sizeof(struct in_addr));
}

bool sockets_remote(nng_pipe pipe, struct in6_addr *addr, uint16_t *port)
{
    static const struct in_addr nowhere = {0};
    nng_sockaddr from;

    map_ipv4(addr, &nowhere);
    *port = 0;
    if (nng_pipe_get_addr(pipe, NNG_OPT_REMADDR, &from) != 0)
        return false;
    if (from.s_family == NNG_AF_INET) {
        map_ipv4(addr, &from.s_in.sa_addr);
        *port = ntohs(from.s_in.sa_port);
    } else if (from.s_family == NNG_AF_INET6) {
        memcpy(addr->s6_addr, from.s_in6.sa_addr, sizeof addr->s6_addr);
        *port = ntohs(from.s_in6.sa_port);
    }
    return true;
}

/* ---- one connection ---- */

struct end {
    struct in6_addr addr;
    uint16_t port;
};

static bool end_of(const struct sockaddr_storage *at, struct end *end)
{
    const struct sockaddr_in *in = (const struct sockaddr_in *)at;
    const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)at;

    if (at->ss_family == AF_INET)
        map_ipv4(&end->addr, &in->sin_addr);
    else if (at->ss_family == AF_INET6)
        end->addr = in6->sin6_addr;
    else
        return false;
    end->port = ntohs(at->ss_family == AF_INET ? in->sin_port : in6->sin6_port);
    return true;
}

static bool remote_of(int fd, struct end *remote)
{
    struct sockaddr_storage from = {.ss_family = AF_UNSPEC};
    socklen_t len = sizeof from;

    return getpeername(fd, (struct sockaddr *)&from, &len) == 0 && end_of(&from, remote);
}

static bool is_to(int fd, const struct end *wanted)
{
    struct end remote;

    return remote_of(fd, &remote) && remote.port == wanted->port &&
           memcmp(&remote.addr, &wanted->addr, sizeof remote.addr) == 0;
}

static void end_if_it_is(int fd, const void *arg)
{
    if (is_to(fd, arg))
        shutdown(fd, SHUT_RDWR);
}

void sockets_end(nng_pipe pipe)
{
    struct end remote;

    if (sockets_remote(pipe, &remote.addr, &remote.port))
        each_descriptor(end_if_it_is, &remote);
}

struct copied {
    const struct end *remote;
    int *fd;
};

static void copy_if_it_is(int fd, const void *arg)
{
    const struct copied *copied = arg;

    if (*copied->fd < 0 && is_to(fd, copied->remote))
        *copied->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
}

int sockets_copy(nng_pipe pipe)
{
    struct end remote;
    int fd = -1;

    if (sockets_remote(pipe, &remote.addr, &remote.port))
        each_descriptor(copy_if_it_is, &(struct copied){.remote = &remote, .fd = &fd});
    return fd;
}

void sockets_answer(nng_pipe pipe, const uint8_t *bytes, size_t len)
{
    const int room =
        128 * 1024; /* bytes; the kernel begins with less than a long list of nodes */
    uint64_t head = htobe64(len);
    struct iovec parts[] = {{&head, sizeof head}, {(void *)bytes, len}};
    const struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2};
    const int fd = sockets_copy(pipe);

    if (fd < 0)
        return;
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &room, sizeof room);
    if (sendmsg(fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL) !=
        (ssize_t)(sizeof head + len))
        shutdown(fd, SHUT_RDWR);
    close(fd);
}

/* ---- sockets that listen ---- */

static void limit_if_it_listens(int fd, const void *arg)
{
    struct sockaddr_storage at = {.ss_family = AF_UNSPEC};
    socklen_t len = sizeof at, size = sizeof(int);
    struct end own;
    int listens = 0;

    if (getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &size) == 0 && listens &&
        getsockname(fd, (struct sockaddr *)&at, &len) == 0 && end_of(&at, &own) &&
        own.port == *(const uint16_t *)arg)
        tcp_mss_clamp(fd);
}

void sockets_limit_listener(const char *address)
{
    const char *colon = strrchr(address, ':');
    uint16_t port = colon != NULL ? (uint16_t)strtoul(colon + 1, NULL, 10) : 0;

    each_descriptor(limit_if_it_listens, &port);
}
