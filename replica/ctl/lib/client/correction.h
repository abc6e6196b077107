/* replica/ctl/lib/client/correction.h: ask a running node for a correction, as workers ask for counts. Once it is answered, it is durable,
 * signed and in the log. Asked twice with one id, it counts once. */
#ifndef REPLICA_CTL_LIB_CLIENT_CORRECTION_H
#define REPLICA_CTL_LIB_CLIENT_CORRECTION_H
#include "common/request/msg.h"
#include "replica/ctl/lib/ctl.h"

/* Returns a request with a random id. name is a valid one. reason becomes the tag, cut if it is long. */
struct msg_request correct_request(const char *name, int32_t amount, const char *reason);
/* Have it answered as soon as it is durable. Otherwise a node with etcd waits for a FINAL number, but for a second at most. */
void correct_need_no_number(struct msg_request *request);

/* Returns CTL_FINE when *rep is filled in. Its status may still be a refusal, or STATUS_UNKNOWN if no answer came.
 * Errors: CTL_UNREACHABLE  nothing was counted, and the reason is written to standard error */
enum ctl_exit correct_ask(const struct msg_request *request,
                          struct msg_response *response);

/* Returns a sentence for people about a status without a number. Static. */
const char *correct_refusal(enum status status);

/* Read a counter's total: 0 if nothing was ever counted under the name. A node that does not run is read from its files.
 * Errors: as ctl_request() */
enum ctl_exit correct_read_total(struct ctl *ctl, const char *name, int64_t *total);

#endif
