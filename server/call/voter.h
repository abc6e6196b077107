/* server/call/voter.h: who is calling, as id= and once= of a count say it. No I/O. */
#ifndef SERVER_CALL_VOTER_H
#define SERVER_CALL_VOTER_H
#include "common/request/msg.h"
#include "server/call/state.h"

/* Fill in the ids of a count whose counter is in *req. A zero id is for the worker to draw. False if such a count makes no
 * sense: then ${error} says why. */
bool call_name_request(struct call *call, const struct script_text *id, int64_t unix_s,
                       struct msg_request *request);
bool call_name_voter(struct call *call, const struct script_step *step, int64_t unix_s,
                     struct msg_request *request);

#endif
