#include "common/ipc/ipc.h"

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

static bool address_of(const char *path, struct sockaddr_un *addr)
{
    size_t len = strlen(path);

    *addr = (struct sockaddr_un){.sun_family = AF_UNIX};
    if (len >= sizeof addr->sun_path) {
        errno = ENAMETOOLONG;
        return false;
    }
    memcpy(addr->sun_path, path, len);
    return true;
}

static int new_socket(int type)
{
    return socket(AF_UNIX, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

static int failed(int fd)
{
    int why = errno;

    close(fd);
    errno = why;
    return -1;
}

/* bind() gives the file the socket's own mode, less the umask. So it is never open to more than those who may connect, and
 * chmod() adds what the umask took. */
static int listen_as(int type, const char *path, mode_t mode)
{
    struct sockaddr_un addr;
    int fd;

    if (!address_of(path, &addr) || (unlink(path) != 0 && errno != ENOENT))
        return -1;
    fd = new_socket(type);
    if (fd < 0)
        return -1;
    if (fchmod(fd, mode) != 0 || bind(fd, (struct sockaddr *)&addr, sizeof addr) != 0 ||
        chmod(path, mode) != 0 || listen(fd, SOMAXCONN) != 0)
        return failed(fd);
    return fd;
}

static int connect_as(int type, const char *path)
{
    struct sockaddr_un addr;
    int fd;

    if (!address_of(path, &addr))
        return -1;
    fd = new_socket(type);
    if (fd < 0)
        return -1;
    if (connect(fd, (struct sockaddr *)&addr, sizeof addr) != 0)
        return failed(fd);
    return fd;
}

int ipc_listen(const char *path, mode_t mode)
{
    return listen_as(SOCK_STREAM, path, mode);
}

int ipc_connect(const char *path)
{
    return connect_as(SOCK_STREAM, path);
}

int ipc_listen_packets(const char *path, mode_t mode)
{
    return listen_as(SOCK_SEQPACKET, path, mode);
}

int ipc_connect_packets(const char *path)
{
    return connect_as(SOCK_SEQPACKET, path);
}
