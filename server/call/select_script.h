/* server/call/select_script.h: which script a call runs, and on which counter. */
#ifndef SERVER_CALL_SELECT_SCRIPT_H
#define SERVER_CALL_SELECT_SCRIPT_H
#include "server/call/state.h"

/* Choose the script that the environment asks for. It is the script "refused" if the call cannot be right; ${error} says why.
 * Errors: ERR_MEMORY */
enum err start_script(struct call *call, const struct agi_env *env);

/* Run the script "refused" from here on. It tells Asterisk's console why. Errors: ERR_MEMORY */
enum err start_refused(struct call *call);

#endif
