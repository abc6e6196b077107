/* replica/state/group_socket.h: the socket at which programs of a group count, in the loop of the state process: [programs] in
 * tally.conf. What keeps it shut is logged, and disturbs nobody else. */
#ifndef REPLICA_STATE_GROUP_SOCKET_H
#define REPLICA_STATE_GROUP_SOCKET_H
#include <stdbool.h>
#include <uv.h>

#include "common/base/err.h"
#include "common/conf/conf.h"
#include "replica/state/programs.h"

enum {
    PROGRAMS_GROUP_MAX = 256
}; /* programs that may be connected; one more is refused */

struct programs_group_config {
    uv_loop_t *loop;
    struct node *node;
    const struct control_about *about; /* as in programs_config */
    void (*readable)(void *arg);       /* programs_take() has something to do */
    void *arg;
};

struct programs_group;

/* For the master, before the socket of `now` gives way to that of `next`: see whether the state process, which has the same user,
 * can open it. Makes its folder. Errors: ERR_REFUSED, and *error says why. */
enum err programs_group_try(const struct conf_programs *now,
                            const struct conf_programs *next, struct conf_error *error);

/* It is shut. Errors: ERR_MEMORY. */
enum err programs_group_new(const struct programs_group_config *config,
                            struct programs_group **group);
/* Open it there, shut it if there is no group, or leave it if it is open there already and has its file. */
void programs_group_set(struct programs_group *group, const struct conf_programs *conf);
/* NULL: it is shut. */
struct programs *programs_group(const struct programs_group *group);
/* True if there is a group, and its socket could not be opened. */
bool programs_group_failed(const struct programs_group *group);

#endif
