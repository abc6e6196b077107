#include "server/worker/master_handover.h"

#include <assert.h>
#include <errno.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/log.h"

/* Minimum interval between an old worker's reports of its open calls to the new
 * master. */
enum { REPORT_MS = 100 };

static_assert(sizeof TALLY_VERSION - 1 <= HANDOVER_MSG_VERSION_MAX, "a report holds it");

void handover_init(struct handover *handover, const struct conf *conf, int epoll,
                   void *event, uint64_t now_ms)
{
    *handover = (struct handover){
        .wait = {.answer_ms = conf->answer_ms, .drain_ms = conf->drain_ms},
        .epoll = epoll,
        .event = event,
        .fd = -1,
        .report = {.started_ms = now_ms, .version = TALLY_VERSION}};
}

void handover_begin(struct handover *handover, uint64_t now_ms)
{
    if (handover->is_old)
        return;
    handover->is_old = true;
    handover_wait_on_master_exit(&handover->wait, now_ms);
}

static void disconnect(struct handover *handover, uint64_t now_ms)
{
    close(handover->fd);
    handover->fd = -1;
    handover_wait_on_master_exit(&handover->wait, now_ms);
}

void handover_receive(struct handover *handover, uint64_t now_ms)
{
    uint8_t bytes[HANDOVER_MSG_MAX];
    ssize_t len = recv(handover->fd, bytes, sizeof bytes, 0);
    struct reader r = reader_of(bytes, len > 0 ? (size_t)len : 0);
    struct handover_msg_heartbeat heartbeat;

    if (len < 0 && errno == EAGAIN)
        return;
    if (len <= 0) {
        disconnect(handover, now_ms);
    } else if (handover_msg_read_heartbeat(&r, &heartbeat) == ERR_OK) {
        handover_wait_on_heartbeat(&handover->wait, heartbeat.state, now_ms);
        timezone_apply_offset(&heartbeat.zone);
    } else {
        log_error("dropped a malformed message from the master");
    }
}

/* Failures are not logged: nothing listens between one master and the next, and
 * master_handover_wait.h bounds how long the attempts continue. */
static void try_to_connect(struct handover *handover)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = handover->event};
    int fd = ipc_connect_packets(HANDOVER_MSG_PATH);

    if (fd < 0)
        return;
    if (epoll_ctl(handover->epoll, EPOLL_CTL_ADD, fd, &event) != 0) {
        close(fd);
        return;
    }
    handover->fd = fd;
    handover->report_pending = true;
}

/* If the send fails, the report stays pending and is retried. If the master has exited,
 * handover_receive() detects it. */
static void send_report(struct handover *handover)
{
    uint8_t bytes[HANDOVER_MSG_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);

    handover_msg_put_report(&w, &handover->report);
    handover->report_pending = send(handover->fd, w.start, w.len, MSG_NOSIGNAL) < 0;
}

static bool has_work(const struct handover *handover)
{
    return handover->is_old &&
           (handover->fd >= 0 ? handover->report_pending : handover->report.calls > 0);
}

void handover_send(struct handover *handover, uint32_t calls, uint64_t oldest_ms,
                   uint64_t now_ms)
{
    /* A worker left from before a restart accepts no new calls, so the start time of its
     * oldest call (oldest_ms) changes only when the number of calls does. */
    handover->report_pending =
        handover->report_pending || calls != handover->report.calls;
    handover->report.calls = calls;
    handover->report.oldest_ms = oldest_ms;
    if (!has_work(handover) || now_ms < handover->next_ms)
        return;
    if (handover->fd < 0)
        try_to_connect(handover);
    if (handover->fd >= 0)
        send_report(handover);
    handover->next_ms = now_ms + (handover->fd >= 0 ? REPORT_MS : HANDOVER_MSG_RETRY_MS);
}

uint64_t handover_due_ms(const struct handover *handover)
{
    return has_work(handover) ? handover->next_ms : UINT64_MAX;
}
