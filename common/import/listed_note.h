/* common/import/listed_note.h: Reads a stored note from a node's JSON listing. No I/O. */
#ifndef COMMON_IMPORT_LISTED_NOTE_H
#define COMMON_IMPORT_LISTED_NOTE_H
#include "common/import/plan.h"

/* Returns the note's key, which is written to `buffer`. */
struct slice listed_note_key(const json_t *note, char buffer[OF_MAX_BYTES + 1]);
/* Adds the note to the plan's stored notes. Returns false if out of memory. */
bool listed_note_add(struct plan *plan, const char *name, const json_t *note);

#endif
