#include "server/master/old_workers.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/log.h"
#include "server/worker/worker.h"

enum {
    /* Connections beyond `most`: those that have not reported yet. One that finds no place is closed, and comes again. */
    SPARE = 32,
    /* For old workers to find a new master, generously. */
    ARRIVAL_MS = 10 * HANDOVER_MSG_RETRY_MS,
    EVENTS = 64,
};

struct guest {
    int fd; /* -1: the place is free */
    pid_t pid;
    bool reported;
    struct handover_msg_report report;
};

struct old_workers {
    struct figures *figures;
    int epoll, door;
    unsigned most, count; /* count: guests that have reported */
    uint64_t arrival_ms;  /* until then old workers are still expected; 0: no longer */
    uint64_t beat_ms;     /* when the next beat is due */
    uint64_t door_ms;     /* when the door is to be watched again; UINT64_MAX: it is */
    enum handover_msg_state state; /* as it was told last */
    int ending;                    /* the signal of old_workers_end(); 0: none */
    bool changed;                  /* since the guests were shown in the figures */
    struct guest guest[CONTROL_OLD_WORKERS_MAX + SPARE];
};

static size_t places(const struct old_workers *a)
{
    return a->most + SPARE;
}

/* guest: NULL for the door. */
static bool watch(const struct old_workers *a, int op, int fd, struct guest *guest,
                  uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = guest};

    return epoll_ctl(a->epoll, op, fd, &event) == 0;
}

enum err old_workers_open(struct figures *figures, unsigned most, uint64_t now_ms,
                          struct old_workers **old_workers)
{
    struct old_workers *a = calloc(1, sizeof *a);
    enum err err;

    assert(most <= CONTROL_OLD_WORKERS_MAX);
    if (a == NULL)
        return err_errno("open", HANDOVER_MSG_PATH);
    a->figures = figures;
    a->most = most;
    a->arrival_ms = now_ms + ARRIVAL_MS;
    a->door_ms = UINT64_MAX;
    for (size_t i = 0; i < places(a); i++)
        a->guest[i].fd = -1;
    a->epoll = epoll_create1(EPOLL_CLOEXEC);
    a->door = a->epoll >= 0 ? ipc_listen_packets(HANDOVER_MSG_PATH, 0600) : -1;
    if (a->door >= 0 && watch(a, EPOLL_CTL_ADD, a->door, NULL, EPOLLIN)) {
        *old_workers = a;
        return ERR_OK;
    }
    err = err_errno("listen at", HANDOVER_MSG_PATH);
    old_workers_close(a);
    return err;
}

void old_workers_close(struct old_workers *a)
{
    if (a == NULL)
        return;
    for (size_t i = 0; i < places(a); i++)
        if (a->guest[i].fd >= 0)
            close(a->guest[i].fd);
    if (a->door >= 0)
        close(a->door);
    if (a->epoll >= 0)
        close(a->epoll);
    free(a);
}

int old_workers_fd(const struct old_workers *a)
{
    return a != NULL ? a->epoll : -1;
}

/* ---- one worker ---- */

/* Only the worker holds its end of the connection. So its pid is nobody else's until a moment before the end of the connection
 * is seen. */
static void signal_guest(const struct guest *guest, int number)
{
    if (kill(guest->pid, number) != 0 && errno != ESRCH)
        err_errno("signal", "an old worker");
}

/* A child that was just forked may still hold the descriptor, so closing it does not take it out of the set. */
static void dismiss(struct old_workers *a, struct guest *guest)
{
    epoll_ctl(a->epoll, EPOLL_CTL_DEL, guest->fd, NULL);
    close(guest->fd);
    a->count -= guest->reported;
    a->changed = true;
    *guest = (struct guest){.fd = -1};
}

/* The state process has places for only so many workers. */
static void end_oldest(struct old_workers *a, struct guest *newcomer)
{
    struct guest *oldest = newcomer;

    for (size_t i = 0; i < places(a); i++)
        if (a->guest[i].reported &&
            a->guest[i].report.started_ms < oldest->report.started_ms)
            oldest = &a->guest[i];
    log_warn("more than %u old workers have calls: the oldest one (pid %d) ends its %u",
             a->most, (int)oldest->pid, (unsigned)oldest->report.calls);
    signal_guest(oldest, WORKER_CUT);
    dismiss(a, oldest);
}

static void welcome(struct old_workers *a, struct guest *guest)
{
    log_info("an old worker (pid %d, version %s) goes on with %u calls", (int)guest->pid,
             guest->report.version, (unsigned)guest->report.calls);
    guest->reported = true;
    a->count++;
    a->beat_ms = 0;
    if (a->ending != 0)
        signal_guest(guest, a->ending);
    if (a->count > a->most)
        end_oldest(a, guest);
}

static void hear(struct old_workers *a, struct guest *guest)
{
    uint8_t bytes[HANDOVER_MSG_MAX];
    ssize_t len = recv(guest->fd, bytes, sizeof bytes, 0);
    struct reader r = reader_of(bytes, len > 0 ? (size_t)len : 0);
    struct handover_msg_report report;

    if (len < 0 && errno == EAGAIN)
        return;
    if (len <= 0) {
        if (guest->reported)
            log_info("an old worker (pid %d) has ended", (int)guest->pid);
        dismiss(a, guest);
    } else if (handover_msg_read_report(&r, &report) == ERR_OK) {
        guest->report = report;
        a->changed = true;
        if (!guest->reported)
            welcome(a, guest);
    } else {
        log_error("a malformed message from an old worker (pid %d) is left out",
                  (int)guest->pid);
    }
}

/* ---- the door ---- */

static struct guest *find_place(struct old_workers *a)
{
    for (size_t i = 0; i < places(a); i++)
        if (a->guest[i].fd < 0)
            return &a->guest[i];
    return NULL;
}

/* The pid is 0 for a process of another PID namespace, and kill() would take that for this process's group. */
static void seat(struct old_workers *a, int fd)
{
    struct guest *guest = find_place(a);
    struct ucred peer = {0};
    socklen_t len = sizeof peer;

    if (guest == NULL || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) != 0 ||
        peer.pid <= 0 || !watch(a, EPOLL_CTL_ADD, fd, guest, EPOLLIN)) {
        close(fd);
        return;
    }
    *guest = (struct guest){.fd = fd, .pid = peer.pid};
}

/* Without a pause after a failure, the master would spin on the queue. */
static void let_in(struct old_workers *a, uint64_t now_ms)
{
    int fd = accept4(a->door, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

    if (fd >= 0) {
        seat(a, fd);
    } else if (errno != EAGAIN && errno != ECONNABORTED) {
        err_errno("accept", "an old worker");
        if (watch(a, EPOLL_CTL_MOD, a->door, NULL, 0))
            a->door_ms = now_ms + HANDOVER_MSG_BEAT_MS;
    }
}

/* ---- all workers ---- */

/* A worker that reads nothing misses a beat, and the next one says the same. */
static void beat(struct old_workers *a, enum handover_msg_state state, uint64_t now_ms)
{
    const struct handover_msg_beat news = {state, zone_look()};
    uint8_t bytes[HANDOVER_MSG_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);

    handover_msg_put_beat(&w, &news);
    for (size_t i = 0; i < places(a); i++)
        if (a->guest[i].reported)
            (void)send(a->guest[i].fd, w.start, w.len, MSG_NOSIGNAL);
    a->state = state;
    a->beat_ms = now_ms + HANDOVER_MSG_BEAT_MS;
}

static void show(struct old_workers *a)
{
    static struct control_old_workers shown;

    static_assert(sizeof shown.all[0].version == sizeof a->guest[0].report.version,
                  "one limit");
    shown.count = 0;
    for (size_t i = 0; i < places(a); i++) {
        const struct guest *guest = &a->guest[i];
        struct control_old_worker *worker = &shown.all[shown.count];

        if (!guest->reported)
            continue;
        worker->pid = (uint32_t)guest->pid;
        worker->calls = guest->report.calls;
        worker->oldest_ms = guest->report.oldest_ms;
        memcpy(worker->version, guest->report.version, sizeof worker->version);
        shown.count++;
    }
    figures_show_old(a->figures, &shown);
    a->changed = false;
}

void old_workers_turn(struct old_workers *a, enum handover_msg_state state,
                      uint64_t now_ms)
{
    struct epoll_event events[EVENTS];
    bool knocked = false;
    int count;

    if (a == NULL)
        return;
    if (now_ms >= a->door_ms && watch(a, EPOLL_CTL_MOD, a->door, NULL, EPOLLIN))
        a->door_ms = UINT64_MAX;
    count = epoll_wait(a->epoll, events, EVENTS, 0);
    for (int i = 0; i < count; i++) {
        struct guest *guest = events[i].data.ptr;

        if (guest == NULL)
            knocked = true;
        else if (guest->fd >= 0) /* end_oldest() may have dismissed it. */
            hear(a, guest);
    }
    if (knocked)
        let_in(a, now_ms);
    else if (now_ms >= a->arrival_ms)
        a->arrival_ms = 0;
    if (a->count > 0 && (state != a->state || now_ms >= a->beat_ms))
        beat(a, state, now_ms);
    if (a->changed)
        show(a);
}

uint64_t old_workers_due_ms(const struct old_workers *a)
{
    uint64_t due;

    if (a == NULL)
        return UINT64_MAX;
    due = a->door_ms;
    if (a->arrival_ms != 0 && a->arrival_ms < due)
        due = a->arrival_ms;
    return a->count > 0 && a->beat_ms < due ? a->beat_ms : due;
}

bool old_workers_any(const struct old_workers *a)
{
    return a != NULL && (a->count > 0 || a->arrival_ms != 0);
}

void old_workers_end(struct old_workers *a, int number)
{
    if (a == NULL)
        return;
    a->ending = number;
    for (size_t i = 0; i < places(a); i++)
        if (a->guest[i].reported)
            signal_guest(&a->guest[i], number);
}
