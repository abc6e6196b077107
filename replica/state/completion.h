/* replica/state/completion.h: who waits for the answer to a count. The node gives a ticket back with it, whoever that is. */
#ifndef REPLICA_STATE_COMPLETION_H
#define REPLICA_STATE_COMPLETION_H
#include <stdint.h>

#include "common/request/msg.h"

/* The first member of whatever waits. */
struct completion {
    void (*complete)(struct completion *completion, const struct msg_response *response);
};

/* For node_count(). Good until its answer has come, which it does once. */
uint64_t completion_to_id(struct completion *completion);
/* For node_config.reply; arg is not looked at. */
void completion_deliver(void *arg, uint64_t number, const struct msg_response *response);

#endif
