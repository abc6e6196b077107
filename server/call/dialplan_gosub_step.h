/* server/call/dialplan_gosub_step.h: The `dialplan` step. It runs the dialplan lines after AGI()
 * through the AGI command GOSUB, so the connection stays open until the call ends, and
 * the call keeps its limit slots (limit_step.h). No I/O.
 * Source: Asterisk apps/app_stack.c, handle_gosub() and return_exec(). server/FASTAGI.md
 * records the observed behaviour. */
#ifndef SERVER_CALL_DIALPLAN_GOSUB_STEP_H
#define SERVER_CALL_DIALPLAN_GOSUB_STEP_H
#include "server/call/limit_step.h"

enum dialplan_next {
    /* send *line (call_command_free() frees it) and pass the response to
     * dialplan_on_response() */
    DIALPLAN_COMMAND,
    /* like DIALPLAN_COMMAND, but the response may not come until the call ends */
    DIALPLAN_GOSUB,
    /* the step is complete; Asterisk continues the dialplan once the script ends */
    DIALPLAN_DONE,
    DIALPLAN_CLOSE, /* the call is over: close the connection */
};
enum dialplan_next dialplan_next(struct call *call, struct agi_text *line);
void dialplan_on_response(struct call *call, const struct agi_response *r);
/* Returns true if the step has no command left to send. */
bool dialplan_is_done(const struct call *call);

#endif
