/* tests/simulation/models/notes.h: callers who write and read notes, in histories of `sim --notes`, and what they are promised:
 *   - each node reads what follows from the blocks that it holds, and from nothing else;
 *   - who hears FINAL has written what every node holds;
 *   - of those who write over the same value, at most one hears FINAL;
 *   - what was written over does not come back. */
#ifndef SIMULATION_MODELS_NOTES_H
#define SIMULATION_MODELS_NOTES_H
#include "tests/simulation/cluster/cluster.h"

struct sim_notes;

/* NULL: it is another kind of history. */
struct sim_notes *sim_notes_new(struct cluster *c);
void sim_notes_free(struct sim_notes *n);
/* What these histories, and those with limits, draw otherwise. */
void sim_notes_plan(struct cluster *c);
/* Some who count name the most that the counter may have. */
void sim_notes_draw_max(struct cluster *c, struct msg_request *count);
/* EVENT_NOTE: somebody writes, or reads. */
void sim_notes_call(struct cluster *c);
void sim_notes_answered(struct member *m, const struct msg_request *request,
                        const struct msg_response *response);
/* How long an answer may take, beyond copies. */
uint64_t sim_notes_wait_ms(void);

#endif
