/* replica/ctl/lib/history/note_options.h: Reads the key of a note_filter from the command line. */
#ifndef REPLICA_CTL_LIB_HISTORY_NOTE_OPTIONS_H
#define REPLICA_CTL_LIB_HISTORY_NOTE_OPTIONS_H
#include "replica/ctl/lib/ctl.h"
#include "replica/history/note_filter.h"

/* Parses --of, which must have been given, and exits after an error. */
void note_filter_parse_key(struct ctl *ctl, struct key_spellings *keys);
/* Does the same for a valid key that is an argument. */
void note_filter_spell_key(struct ctl *ctl, const char *given,
                           struct key_spellings *keys);

#endif
