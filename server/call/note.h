/* server/call/note.h: a step that reads or writes notes: recall, remember or forget. Each note is a question to the state process,
 * and then a command that sets the channel variable of its name. No I/O. */
#ifndef SERVER_CALL_NOTE_H
#define SERVER_CALL_NOTE_H
#include "server/call/step_args.h"

/* After step_args_begin(). */
enum step_next notes_next(struct call *call, struct agi_text *line);

/* The answer's id is zero if none came. */
void notes_answered(struct call *call, const struct msg_response *response);

#endif
