/* server/call/count.h: what a count or get step asks the state process. */
#ifndef SERVER_CALL_COUNT_H
#define SERVER_CALL_COUNT_H
#include "server/call/state.h"

/* Fill in the request, except for an id that the script does not give. Returns false if the step makes no sense: then
 * ${error} says why. */
bool question_count(struct call *call, const struct script_step *step, int64_t unix_s,
                    struct msg_request *request);
bool question_get(struct call *call, const struct script_step *step, int64_t unix_s,
                  struct msg_request *request);

/* Put a counter's or a note's name together; `what` is "counter" or "note". False: as above. */
bool question_name(struct call *call, const char *what, const struct script_text *text,
                   int64_t unix_s, char name[NAME_MAX_BYTES], uint8_t *len);

#endif
