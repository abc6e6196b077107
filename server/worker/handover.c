#include "server/worker/handover.h"

#include <assert.h>
#include <errno.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/log.h"

/* The shortest time between two reports. */
enum { REPORT_MS = 100 };

static_assert(sizeof TALLY_VERSION - 1 <= TETHER_VERSION_MAX, "a report holds it");

void orphan_init(struct orphan *orphan, const struct conf *conf, int epoll, void *event,
                 uint64_t now_ms)
{
    *orphan =
        (struct orphan){.gap = {.answer_ms = conf->answer_ms, .drain_ms = conf->drain_ms},
                        .epoll = epoll,
                        .event = event,
                        .fd = -1,
                        .told = {.started_ms = now_ms, .version = TALLY_VERSION}};
}

void orphan_begin(struct orphan *orphan, uint64_t now_ms)
{
    if (orphan->is)
        return;
    orphan->is = true;
    gap_lose_master(&orphan->gap, now_ms);
}

static void disconnect(struct orphan *orphan, uint64_t now_ms)
{
    close(orphan->fd);
    orphan->fd = -1;
    gap_lose_master(&orphan->gap, now_ms);
}

void orphan_receive(struct orphan *orphan, uint64_t now_ms)
{
    uint8_t bytes[TETHER_MAX];
    ssize_t len = recv(orphan->fd, bytes, sizeof bytes, 0);
    struct reader r = reader_of(bytes, len > 0 ? (size_t)len : 0);
    struct tether_beat beat;

    if (len < 0 && errno == EAGAIN)
        return;
    if (len <= 0) {
        disconnect(orphan, now_ms);
    } else if (tether_read_beat(&r, &beat) == ERR_OK) {
        gap_hear(&orphan->gap, beat.state, now_ms);
        zone_use(&beat.zone);
    } else {
        log_error("a malformed message from the master is left out");
    }
}

/* A failure is not logged: nobody listens between two masters, and the gap bounds the attempts. */
static void try_to_connect(struct orphan *orphan)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = orphan->event};
    int fd = ipc_connect_packets(TETHER_PATH);

    if (fd < 0)
        return;
    if (epoll_ctl(orphan->epoll, EPOLL_CTL_ADD, fd, &event) != 0) {
        close(fd);
        return;
    }
    orphan->fd = fd;
    orphan->untold = true;
}

/* If the master reads nothing, the report is sent again later. If it has ended, orphan_receive() notices that. */
static void report(struct orphan *orphan)
{
    uint8_t bytes[TETHER_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);

    tether_put_report(&w, &orphan->told);
    orphan->untold = send(orphan->fd, w.start, w.len, MSG_NOSIGNAL) < 0;
}

static bool has_work(const struct orphan *orphan)
{
    return orphan->is && (orphan->fd >= 0 ? orphan->untold : orphan->told.calls > 0);
}

void orphan_send(struct orphan *orphan, uint32_t calls, uint64_t oldest_ms,
                 uint64_t now_ms)
{
    /* An old worker takes no new calls, so oldest_ms changes only with their number. */
    orphan->untold = orphan->untold || calls != orphan->told.calls;
    orphan->told.calls = calls;
    orphan->told.oldest_ms = oldest_ms;
    if (!has_work(orphan) || now_ms < orphan->next_ms)
        return;
    if (orphan->fd < 0)
        try_to_connect(orphan);
    if (orphan->fd >= 0)
        report(orphan);
    orphan->next_ms = now_ms + (orphan->fd >= 0 ? REPORT_MS : TETHER_RETRY_MS);
}

uint64_t orphan_due_ms(const struct orphan *orphan)
{
    return has_work(orphan) ? orphan->next_ms : UINT64_MAX;
}
