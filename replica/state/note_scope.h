/* replica/state/note_scope.h: Identifies the notes that a request reads or writes, so that
 * pipelined requests wait for each other only where their order matters. */
#ifndef REPLICA_STATE_NOTE_SCOPE_H
#define REPLICA_STATE_NOTE_SCOPE_H
#include "common/request/msg.h"

struct note_scope {
    enum { NOTE_SCOPE_NONE, NOTE_SCOPE_KEY, NOTE_SCOPE_ALL } kind;
    unsigned hash; /* of the name and the key. A collision merely delays a request. */
};

/* Returns the scope of a request, or that of a listing if `request` is NULL. */
struct note_scope note_scope_of(const struct msg_request *request);
bool note_scopes_overlap(struct note_scope a, struct note_scope b);

#endif
