/* server/worker/master_handover.h: The worker's side of a restart. Once its master has exited, a
 * worker is an *old worker*: it connects to the next master at HANDOVER_MSG_PATH, reports
 * its calls, and receives the status of the state process and the current time zone. This
 * runs in the worker's epoll loop and never blocks. */
#ifndef SERVER_WORKER_MASTER_HANDOVER_H
#define SERVER_WORKER_MASTER_HANDOVER_H
#include <stdbool.h>
#include <stdint.h>

#include "common/conf/conf.h"
#include "server/worker/master_handover_msg.h"
#include "server/worker/master_handover_wait.h"

struct handover {
    bool is_old;               /* the master that forked this worker has exited */
    struct handover_wait wait; /* timeouts for the worker to apply while is_old is true */

    int epoll;
    void *event;
    int fd; /* connection to the new master; -1 if there is none */
    struct handover_msg_report report; /* the latest report */
    bool report_pending;               /* `report` has not been sent to the master yet */
    uint64_t next_ms; /* earliest time for the next connection attempt or report */
};

/* Call when the worker starts. The connection is later added to `epoll` with `event` as
 * its data pointer; on that event, call handover_receive(). */
void handover_init(struct handover *handover, const struct conf *conf, int epoll,
                   void *event, uint64_t now_ms);
/* Call when the master that forked this worker has exited. */
void handover_begin(struct handover *handover, uint64_t now_ms);

/* Reads one heartbeat from the master, or detects that it has exited. */
void handover_receive(struct handover *handover, uint64_t now_ms);
/* Connects if necessary, and reports any change. Call once per event loop iteration.
 * oldest_ms is as in struct handover_msg_report. A worker without calls is about to exit,
 * so it does not connect. */
void handover_send(struct handover *handover, uint32_t calls, uint64_t oldest_ms,
                   uint64_t now_ms);
/* Returns when handover_send() must next run even if no event arrives, or UINT64_MAX for
 * never. */
uint64_t handover_due_ms(const struct handover *handover);

#endif
