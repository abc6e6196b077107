/* replica/state/programs.h: the programs' side of the state process: takes requests as in control.h at one socket, has the node
 * count, and sends the answers. There is one for tallyctl, and one for the group of [programs] in tally.conf.
 * A count is answered once it is durable, or when its program has waited long enough. Meanwhile other requests go on. */
#ifndef REPLICA_STATE_PROGRAMS_H
#define REPLICA_STATE_PROGRAMS_H
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/base/err.h"
#include "replica/control/control.h"
#include "replica/node/node.h"
#include "replica/node/node_time.h"

/* Counts of one socket that may wait for their answers; one more is UNAVAILABLE. The core has room for many more, so
 * callers are never refused because programs wait. */
enum { PROGRAMS_COUNTS_MAX = 4096 };

struct programs_config {
    const char *path;  /* of the socket; kept */
    mode_t mode;       /* of its file: who may connect */
    const char *guest; /* who comes, for the log; kept */
    unsigned guests;   /* programs that may be connected */
    bool yields;       /* as in door_config */
    struct node *node;
    /* What answers need to know; kept, and looked at with each request. for_group, notes and ask are set here. */
    const struct control_about *about;
    bool for_group;
    enum conf_notes notes; /* what the group may do with notes */
};

struct programs;

/* The node's answers come through completion_deliver(). Errors: as door_open(). */
enum err programs_open(const struct programs_config *config, struct programs **programs);
/* Nobody is told anything any more. What the node has been asked to count, it counts. NULL is fine. */
void programs_close(struct programs *programs);
/* The group may do something else with notes from now on. */
void programs_set_notes(struct programs *programs, enum conf_notes notes);
/* As door_fd(). */
int programs_fd(const struct programs *programs);

/* Take what has come: some counts, or one other request, which may take longer. Counts are gathered: commit them. While
 * the node is not `ready` for counts, they are kept until programs_ask().
 * Errors: as node_count(). */
enum err programs_take(struct programs *programs, bool ready, struct node_time now);
/* The node is ready: ask it for the counts that were kept. Commit them. Errors: as node_count(). */
enum err programs_ask(struct programs *programs, struct node_time now);

/* Tell those who have waited long enough. Returns when the next one will have (node_time.mono_ms); UINT64_MAX: never. */
uint64_t programs_expire(struct programs *programs, uint64_t now_ms);
/* True if counts are kept for programs_ask(). */
bool programs_keep(const struct programs *programs);

#endif
