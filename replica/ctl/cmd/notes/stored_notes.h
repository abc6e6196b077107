/* replica/ctl/cmd/notes/stored_notes.h: Fetches the stored notes that an import is compared
 * with. All functions print their errors. The first stops early after interrupt_seen(). */
#ifndef REPLICA_CTL_CMD_NOTES_STORED_NOTES_H
#define REPLICA_CTL_CMD_NOTES_STORED_NOTES_H
#include "common/import/plan.h"
#include "replica/ctl/lib/ctl.h"

/* Adds all notes called `name` to the plan, or those of all names if it is NULL. */
enum ctl_exit stored_notes_load_all(struct ctl *ctl, const char *name, struct plan *plan);
/* Adds only the first notes of a list, which show what kind of keys it has. Exits after an error. */
void stored_notes_load_first(struct ctl *ctl, const char *name, struct plan *plan);
/* Adds the notes that the request's key may refer to, with a lookup for each spelling. */
enum ctl_exit stored_notes_load_key(struct ctl *ctl, const char *name,
                                    const struct msg_request *request, struct plan *plan);

#endif
