/* server/call/dialplan.h: the step `dialplan`. Asterisk runs the lines behind AGI() by the command GOSUB, so the connection stays
 * open until the call ends, and with it the call's places (limit.h). No I/O.
 * Source: Asterisk apps/app_stack.c, handle_gosub() and return_exec(); server/FASTAGI.md tells what was seen. */
#ifndef SERVER_CALL_DIALPLAN_H
#define SERVER_CALL_DIALPLAN_H
#include "server/call/limit.h"

enum dialplan_next {
    DIALPLAN_TELL, /* send *line, and give the response to dialplan_heard(); command_free() frees the line */
    DIALPLAN_RUN,  /* the same, but the response comes when the call ends */
    DIALPLAN_DONE, /* end the script: the dialplan goes on by itself */
    DIALPLAN_OVER, /* the call is over */
};
enum dialplan_next dialplan_next(struct call *call, struct agi_text *line);
void dialplan_heard(struct call *call, const struct agi_response *r);

#endif
