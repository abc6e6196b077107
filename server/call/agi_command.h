/* server/call/agi_command.h: Builds the AGI command lines that a call sends to Asterisk. */
#ifndef SERVER_CALL_AGI_COMMAND_H
#define SERVER_CALL_AGI_COMMAND_H
#include "server/call/internal.h"

/* Builds a step's command. *line is valid until call_command_free().
 * Errors: ERR_TOO_LONG   longer than this Asterisk version accepts
 *         ERR_MALFORMED  the text cannot be spoken, or contains a newline or NUL
 *         ERR_MEMORY */
enum err call_command_build(struct call *call, const struct script_step *step,
                            int64_t unix_s, struct agi_text *line);

/* Builds a VERBOSE command that prints call->error on Asterisk's console.
 * Errors: ERR_TOO_LONG, ERR_MEMORY */
enum err call_command_build_error(struct call *call, struct agi_text *line);

/* Frees the current command, once Asterisk has responded or if it will not be sent. */
void call_command_free(struct call *call);

/* Starts building an internal command, one that does not come from the script.
 * call_command_free() frees it. Returns false if out of memory. */
bool call_command_begin(struct call *call, struct agi_command *c);
/* Completes the command started by call_command_begin(). If it is too long or malformed,
 * frees it and returns false. */
bool call_command_finish(struct call *call, struct agi_command *c, struct agi_text *line);

#endif
