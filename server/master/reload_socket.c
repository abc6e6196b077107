#include "server/master/reload_socket.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/err.h"
#include "common/ipc/ipc.h"

#define SOCKET_PATH IPC_FOLDER "/reload"

enum {
    RESPONSE_SIZE = 1024,
    /* These bound `systemctl reload`, because the unit's TimeoutStartSec= is very long. */
    MASTER_TIMEOUT_MS = 90000,
    CLIENT_TIMEOUT_MS = 110000,
};

void reload_socket_open(struct reload_socket *s)
{
    *s = (struct reload_socket){.listener = ipc_listen_packets(SOCKET_PATH, 0600),
                                .client = -1};
    if (s->listener < 0)
        err_errno("listen on", SOCKET_PATH);
}

void reload_socket_close(const struct reload_socket *s)
{
    if (s->listener >= 0)
        close(s->listener);
    if (s->client >= 0)
        close(s->client);
}

bool reload_socket_accept(struct reload_socket *s)
{
    if (s->listener < 0 || s->client >= 0)
        return false;
    s->client = accept4(s->listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    s->deadline_ms = clock_mono_ms() + MASTER_TIMEOUT_MS;
    return s->client >= 0;
}

void reload_socket_respond(struct reload_socket *s, bool succeeded, const char *format,
                           ...)
{
    char response[RESPONSE_SIZE] = {succeeded ? '+' : '-'};
    va_list args;

    if (s->client < 0)
        return;
    va_start(args, format);
    vsnprintf(response + 1, sizeof response - 1, format, args);
    va_end(args);
    (void)send(s->client, response, strlen(response), MSG_NOSIGNAL);
    close(s->client);
    s->client = -1;
}

bool reload_socket_request(const char *state_dir)
{
    const int fd = chdir(state_dir) == 0 ? ipc_connect_packets(SOCKET_PATH) : -1;
    char response[RESPONSE_SIZE] = "";

    if (fd < 0) {
        fprintf(
            stderr, "nothing was reloaded: cannot reach tallyd in %s: %s; %s\n",
            state_dir, strerror(errno),
            errno == EACCES
                ? "run this as root or as the node's user"
                : "start it, or restart it after an upgrade or a change of state in [node]");
        return false;
    }
    if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, CLIENT_TIMEOUT_MS) <= 0 ||
        recv(fd, response, sizeof response - 1, 0) <= 0)
        fputs("tallyd did not confirm the reload: see tallyctl status\n", stderr);
    else
        fprintf(*response == '+' ? stdout : stderr, "%s\n", response + 1);
    close(fd);
    return *response == '+';
}
