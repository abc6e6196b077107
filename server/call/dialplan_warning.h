/* server/call/dialplan_warning.h: Lets the include file's subroutines raise a request
 * warning about a mistake that only the dialplan can see. No I/O.
 *
 *     AGI(${TALLY}/@warn,NAME,ADVICE)
 *
 * Source: [tally-minutes] in deploy/asterisk/extensions_tally.conf. */
#ifndef SERVER_CALL_DIALPLAN_WARNING_H
#define SERVER_CALL_DIALPLAN_WARNING_H
#include "common/agi/agi.h"
#include "common/script/script.h"

/* If the request is for @warn, reports its warning and returns a script without steps.
 * Otherwise returns NULL. */
const struct script *dialplan_warning_report(const struct agi_env *env);

#endif
