/* server/master/reload_socket.h: Both ends of the socket through which tallyd -r requests a
 * reload and learns its result, which SIGHUP cannot report. Connecting is the request. The
 * response is one packet: "+" for success or "-" for failure, then a message. The master
 * serves one client at a time; the others wait in the backlog. */
#ifndef SERVER_MASTER_RELOAD_SOCKET_H
#define SERVER_MASTER_RELOAD_SOCKET_H
#include <stdbool.h>
#include <stdint.h>

struct reload_socket {
    int listener, client; /* -1 if there is none */
    uint64_t deadline_ms; /* when the client must get a response, from clock_mono_ms() */
};

/* Listens in the state directory, which must be the working directory. A failure is only
 * logged, because calls and SIGHUP work without the socket. */
void reload_socket_open(struct reload_socket *s);
/* Closes the descriptors, in a child of the master. */
void reload_socket_close(const struct reload_socket *s);
/* Returns true if a new client has requested a reload. */
bool reload_socket_accept(struct reload_socket *s);
/* Sends the result to the client, if there is one, and disconnects it. */
void reload_socket_respond(struct reload_socket *s, bool succeeded, const char *format,
                           ...) __attribute__((format(printf, 3, 4)));

/* Reloads the node that runs in state_dir, and prints the result. Changes the working
 * directory. Returns true if the whole configuration is in force. */
bool reload_socket_request(const char *state_dir);

#endif
