/* common/request/join_notes.h: The notes that `tallyctl cluster join` writes
 * (replica/FORMAT.md). No I/O. */
#ifndef COMMON_REQUEST_JOIN_NOTES_H
#define COMMON_REQUEST_JOIN_NOTES_H
#include "common/request/msg.h"

#define ADDED_POSITIONS_NOTE "tally.joined"   /* what the cluster has of former logs */
#define UNMERGED_NOTE        "tally.unmerged" /* what it lacks of them */

/* A key of ADDED_POSITIONS_NOTE that begins with this says that a former cluster has been merged. */
#define MERGE_CLAIM_PREFIX "merge-"

/* Returns true for these two names. The APIs do not list them, or a supervisor could take them for
 * the site's own lists and delete them. */
bool join_note_is_internal(const char *name, size_t len);
/* Returns true for the note and the quota that only a join may write, and only tallyctl may forget.
 * ADDED_POSITIONS_NOTE is not among them, because released versions let clients write it. */
bool join_name_is_reserved(const char *name, size_t len);
#define JOIN_NAME_RESERVED "this name is reserved for tallyctl cluster join"

/* Marks the random id of a note that repeats an earlier change, as a merge's copy does. Activity omits it. */
void join_note_mark_copy(struct id *id);
bool join_note_is_copy(const struct id *id);

#endif
