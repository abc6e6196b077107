/* replica/ctl/lib/history/note_record.h: The text and JSON representations of a change of a
 * note, as selected by note_filter.h. */
#ifndef REPLICA_CTL_LIB_HISTORY_NOTE_RECORD_H
#define REPLICA_CTL_LIB_HISTORY_NOTE_RECORD_H
#include "replica/history/count_record.h"

void note_record_print_header(void);
void note_record_print(const struct history_count *change);
/* Returns a new JSON object (see deploy/man/tallyctl-json.5), or NULL if out of memory. */
json_t *note_record_json(const struct history_count *change);

#endif
