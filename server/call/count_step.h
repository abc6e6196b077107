/* server/call/count_step.h: Builds the request that a count or get step sends to the state
 * process. */
#ifndef SERVER_CALL_COUNT_STEP_H
#define SERVER_CALL_COUNT_STEP_H
#include "server/call/internal.h"

/* These two fill in *request. If the script gives no id, it stays zero for the worker to
 * generate. They return false, with ${error} set, if the step's arguments are invalid. */
bool count_step_build_count(struct call *call, const struct script_step *step,
                            int64_t unix_s, struct msg_request *request);
bool count_step_build_get(struct call *call, const struct script_step *step,
                          int64_t unix_s, struct msg_request *request);

/* A quota without a period whose name contains the date gets new keys every day or month. This marks
 * its count, so that the old keys give up their space and do not fill the node. */
void count_step_mark_dated_quota(struct msg_request *request, bool has_day,
                                 bool has_month);

/* Expands and validates the name of a counter, note or limit. `what` is the noun for
 * error messages, such as "counter". Returns false, with ${error} set, if the name is
 * invalid. */
bool count_step_expand_name(struct call *call, const char *what,
                            const struct script_text *text, int64_t unix_s,
                            char name[NAME_MAX_BYTES], uint8_t *len);

#endif
