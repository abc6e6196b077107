/* replica/ctl/lib/history/note_record.h: How tallyctl log --notes shows the event of a note. */
#ifndef REPLICA_CTL_LIB_HISTORY_NOTE_RECORD_H
#define REPLICA_CTL_LIB_HISTORY_NOTE_RECORD_H
#include "replica/history/event.h"

void note_record_print_header(void);
void note_record_print(const struct event *event);
/* Returns a new JSON object (see deploy/man/tallyctl-json.5), or NULL if out of memory. */
json_t *note_record_json(const struct event *event);

#endif
