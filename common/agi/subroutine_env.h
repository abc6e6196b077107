/* common/agi/subroutine_env.h: Restores the AGI environment of a request that came through
 * the subroutine tally-request. No I/O.
 *
 * The subroutine runs AGI() at an extension of its own, and after a hangup on another
 * channel. It leaves the values that this changes in two channel variables, because older
 * servers would misread an extra argument:
 *   TALLY_LINE     CONTEXT,EXTENSION,PRIORITY of the calling line
 *   TALLY_CHANNEL  TYPE,LANGUAGE,PRES,ANI2,TON,TNS,UNIQUEID,NAME of the channel that was hung
 *                  up, without any "|"; otherwise empty
 * Source: [tally-send] in deploy/asterisk/extensions_tally.conf. */
#ifndef COMMON_AGI_SUBROUTINE_ENV_H
#define COMMON_AGI_SUBROUTINE_ENV_H
#include "common/agi/agi.h"

#define SUBROUTINE_ENV_QUERY "GET FULL VARIABLE \"${TALLY_CHANNEL}|${TALLY_LINE}\"\n"

/* Returns true if the request is from a tally-request that sets those variables. */
bool subroutine_env_is_used(const struct agi_env *env);

/* Replaces values of *env with parts of `result`, the response to SUBROUTINE_ENV_QUERY. A
 * value that the result lacks stays as it is. */
void subroutine_env_restore(struct agi_env *env, const struct agi_text *result);

#endif
