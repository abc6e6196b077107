/* server/call/ringing_mark.h: Tells the node that a phone's call may be ringing, so that a
 * check-out waits for it (replica/phones/phone_activity.h). No I/O.
 *
 * @check adds the call to the mark. If the call ends without an answer, its hangup handler sends
 *
 *     AGI(${TALLY}/@unanswered,PHONE)
 */
#ifndef SERVER_CALL_RINGING_MARK_H
#define SERVER_CALL_RINGING_MARK_H
#include "common/rules/phone_notes.h"
#include "server/call/internal_request.h"

/* Returns the write for one of the changes RINGING_*. It points into `key`. */
struct msg_request ringing_mark_write(struct msg_text phone, unsigned country,
                                      const char *change, char key[OF_MAX_BYTES]);

extern const struct internal_request_type unanswered_request;

#endif
