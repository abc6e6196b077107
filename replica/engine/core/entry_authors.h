/* replica/engine/core/entry_authors.h: Says which node wrote a note or a quota's counts, and when.
 * No I/O. */
#ifndef REPLICA_ENGINE_CORE_ENTRY_AUTHORS_H
#define REPLICA_ENGINE_CORE_ENTRY_AUTHORS_H
#include "replica/engine/core/core.h"

/* Takes a VERB_RECALL or VERB_GET with a key. Returns true if `node` wrote that note, or a count of
 * that quota in any period, and it has not expired. A `node` of NULL means any other than this one. */
bool core_is_written_by(const struct core *core, const struct msg_request *request,
                        const struct public_key *node);
/* Returns true if `node` wrote any note of the list. It takes time in proportion to the list. */
bool core_list_is_written_by(const struct core *core, const char *list,
                             const struct public_key *node);

/* Returns the wall-clock time at which a note got its value, or 0 if it has none. */
uint64_t core_note_written_ms(const struct core *core, const struct msg_request *recall);
/* Returns true if the quota's key was counted, corrected or reset after the note got its value.
 * It sees only records that are too recent to have been merged into a sum. */
bool core_quota_changed_after(const struct core *core, const struct msg_request *get,
                              const struct msg_request *recall);
/* Does the same, but ignores the reports of calls that were answered before then. */
bool core_quota_used_after(const struct core *core, const struct msg_request *get,
                           const struct msg_request *recall);

#endif
