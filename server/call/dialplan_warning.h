/* server/call/dialplan_warning.h: Lets the include file's subroutines raise a request
 * warning about a mistake that only the dialplan can see. No I/O.
 *
 *     AGI(${TALLY}/@warn,NAME,ADVICE)
 *
 * Source: [tally-minutes] in deploy/asterisk/extensions_tally.conf. */
#ifndef SERVER_CALL_DIALPLAN_WARNING_H
#define SERVER_CALL_DIALPLAN_WARNING_H
#include "server/call/internal_request.h"

extern const struct internal_request_type dialplan_warning_request;

#endif
