/* replica/engine/core/notes/call_notes.h: With erase-history, a correction of a call lasts as long as the
 * part of the log in which it was stored, and so no shorter than the call that it corrects. */
#ifndef REPLICA_ENGINE_CORE_NOTES_CALL_NOTES_H
#define REPLICA_ENGINE_CORE_NOTES_CALL_NOTES_H
#include "replica/engine/core/notes/note_store.h"

/* Returns true if the entry is a correction from before note_index.erased_ms. */
bool call_notes_is_erased(const struct core *core, const char *key, size_t len,
                          const struct entry *winner);
/* Schedules those for garbage collection, after that time has changed. */
void call_notes_schedule_erased(struct core *core);

#endif
