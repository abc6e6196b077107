/* server/call/note_step.h: The note steps: recall, remember and forget. For each note, the
 * step sends a request to the state process, then an AGI command that sets the channel
 * variable of the same name. No I/O. */
#ifndef SERVER_CALL_NOTE_STEP_H
#define SERVER_CALL_NOTE_STEP_H
#include "server/call/step_args.h"

/* Returns the next action of a note step; call step_args_begin() first. */
enum step_next note_step_next(struct call *call, struct agi_text *line);

/* Handles the state process's response. Its id is zero if the request timed out. */
void note_step_on_response(struct call *call, const struct msg_response *response);

#endif
