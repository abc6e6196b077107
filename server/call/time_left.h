/* server/call/time_left.h: The request with which a guard asks how long its call may last. No I/O.
 *
 *     AGI(${TALLY}/@left,ARGUMENTS)    (time_left_args.h)
 *
 * It sets TALLY_END, the deadline, and TALLY_NEXT, the time to ask again, in milliseconds after
 * the answer (common/rules/cutoff.h). If a capped total cannot be read, it sets neither, and the
 * guard keeps its deadline. Source: `guard` in deploy/asterisk/extensions_tally.conf.
 *
 * With payer=, it reads the setting of the warning tone (common/rules/warning_tone.h). If that is
 * on, it also sets TALLY_WARNED, and when the tone is due, TALLY_TONE_FOR to the payer. */
#ifndef SERVER_CALL_TIME_LEFT_H
#define SERVER_CALL_TIME_LEFT_H
#include "server/call/internal_request.h"

extern const struct internal_request_type time_left_request;

#endif
