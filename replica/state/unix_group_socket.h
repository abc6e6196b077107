/* replica/state/unix_group_socket.h: Manages the socket for API clients of one Unix group
 * ([programs] in tally.conf) in the state process's event loop. A failure to open it is
 * logged and affects nothing else. */
#ifndef REPLICA_STATE_UNIX_GROUP_SOCKET_H
#define REPLICA_STATE_UNIX_GROUP_SOCKET_H
#include <stdbool.h>
#include <uv.h>

#include "common/base/err.h"
#include "common/conf/conf.h"
#include "replica/state/api_clients.h"

enum { GROUP_SOCKET_CLIENTS_MAX = 256 }; /* maximum number of connected clients */

struct group_socket_config {
    uv_loop_t *loop;
    struct write_queue *queue;
    const struct control_about *about; /* see api_clients_config.about */
    void (*readable)(void *arg); /* called when api_clients_receive() has work to do */
    void *arg;
};

struct group_socket;

/* Checks, before a reload switches from `current` to `next`, that the state process will
 * be able to open the new socket, and creates its directory. Called by the master, which
 * runs as the same user.
 * Errors: ERR_REFUSED, with the cause in *error */
enum err group_socket_prepare(const struct conf_programs *current,
                              const struct conf_programs *next, struct conf_error *error);

/* Allocates a group socket, initially closed. Errors: ERR_MEMORY. */
enum err group_socket_new(const struct group_socket_config *config,
                          struct group_socket **group);
/* Applies the settings: opens the socket at the configured path, or closes it if no group
 * is set. An open socket is kept if its path and group are unchanged and its file still
 * exists. */
void group_socket_configure(struct group_socket *g, const struct conf_programs *conf);
/* Returns the server behind the socket, or NULL while the socket is closed. */
struct api_clients *group_socket_programs(const struct group_socket *g);
/* Returns true if a group is configured but its socket could not be opened. */
bool group_socket_failed(const struct group_socket *g);

#endif
