/* server/call/select_script.h: Selects the script that a call runs, and the counter that
 * it uses. */
#ifndef SERVER_CALL_SELECT_SCRIPT_H
#define SERVER_CALL_SELECT_SCRIPT_H
#include "server/call/internal.h"

/* Selects the script named in the AGI environment. If the URL, arguments or environment
 * are invalid, selects the script "refused" and sets ${error}. `variant` tells apart
 * requests from the same context and priority, and becomes call_outcome's `extension`.
 * `incomplete` is NULL, or the reason to refuse a request of which a part is missing.
 * Errors: ERR_MEMORY */
enum err select_script_for_call(struct call *call, const struct agi_env *env,
                                const struct agi_text *variant, const char *incomplete);

/* Switches the call to the script "refused", which prints ${error} on Asterisk's console.
 * Errors: ERR_MEMORY */
enum err select_script_refused(struct call *call);

/* The script of a watcher's connection. It has no steps. */
extern const struct script select_script_watcher;

#endif
