/* server/call/command.h: the lines that a call sends to Asterisk. */
#ifndef SERVER_CALL_COMMAND_H
#define SERVER_CALL_COMMAND_H
#include "server/call/state.h"

/* Write a step's command. The line is good until command_free().
 * Errors: ERR_TOO_LONG   above what this Asterisk takes
 *         ERR_MALFORMED  there is nothing to say, or a newline or NUL in it
 *         ERR_MEMORY */
enum err command_build(struct call *call, const struct script_step *step, int64_t unix_s,
                       struct agi_text *line);

/* Write the command that tells Asterisk's console why a step makes no sense. Errors: those of command_build(). */
enum err command_tell_why(struct call *call, struct agi_text *line);

/* The command was answered, or is not to be sent. */
void command_free(struct call *call);

/* Begin a command that is no step's; command_free() frees it. False without memory. */
bool command_begin(struct call *call, struct agi_command *c);
/* End it. False if Asterisk would not take it: then it is freed. */
bool command_finish(struct call *call, struct agi_command *c, struct agi_text *line);

#endif
