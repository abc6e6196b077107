/* server/worker/handover.h: a worker's side of a restart. Once its master has ended, the worker is an old worker: it looks for the
 * next master at HANDOVER_MSG_PATH, reports its calls there, and hears how the state process is and which time zone is in force.
 * It runs in the worker's own epoll loop, and nothing here blocks. */
#ifndef SERVER_WORKER_HANDOVER_H
#define SERVER_WORKER_HANDOVER_H
#include <stdbool.h>
#include <stdint.h>

#include "common/conf/conf.h"
#include "server/worker/handover_msg.h"
#include "server/worker/handover_wait.h"

struct handover {
    bool is;                  /* the master that forked this worker has ended */
    struct handover_wait gap; /* for the worker to ask, once `is` is true */

    int epoll;
    void *event;
    int fd;                          /* -1: no connection */
    struct handover_msg_report told; /* the latest report */
    bool untold;                     /* the master has not got it yet */
    uint64_t next_ms; /* no attempt to connect and no report before this time */
};

/* When the worker starts. epoll, event: as client_new() takes them, for handover_receive(). */
void handover_init(struct handover *handover, const struct conf *conf, int epoll,
                   void *event, uint64_t now_ms);
/* The master that forked this worker has ended. */
void handover_begin(struct handover *handover, uint64_t now_ms);

/* Take what the master has sent, or notice its end. */
void handover_receive(struct handover *handover, uint64_t now_ms);
/* Connect, and report what has changed: once per turn of the worker's loop. oldest_ms: as in struct handover_msg_report. A worker
 * without calls is about to end, and looks for no master. */
void handover_send(struct handover *handover, uint32_t calls, uint64_t oldest_ms,
                   uint64_t now_ms);
/* When handover_send() has something to do though nothing happens; UINT64_MAX: never. */
uint64_t handover_due_ms(const struct handover *handover);

#endif
