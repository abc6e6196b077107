#include "server/worker/worker.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <netinet/tcp.h>
#include <sodium.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>
#include <utlist.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "server/call/call.h"
#include "server/process/sandbox.h"
#include "server/worker/client.h"
#include "server/worker/handover.h"
#include "server/worker/leases.h"
#include "server/worker/timers.h"

enum {
    /* Of one listener per turn: while one worker takes these, another one that is idle
     * takes the next. */
    ACCEPTS_PER_TURN = 8,
    /* How long to leave the queue alone when there was no descriptor or memory for a
     * connection. */
    ACCEPT_PAUSE_MS = 100,
    /* For a refused connection to say that it is a caller's. */
    REFUSED_MS = 500,
    EVENTS_PER_TURN = 256,
    /* One for all calls: what arrived is handed on before the next read. */
    READ_BYTES = 64 * 1024,
    /* Memory of a call beside its environment: itself, its questions, what malloc adds.
     * In bytes. */
    CALL_BYTES = 16 * 1024,
    /* For all else in a worker: messages and tables. In bytes. */
    BASE_BYTES = 64 * 1024 * 1024,
    IDS_DRAWN = 64,
    /* How often the time zone is asked for, at most, while counters have the time in their names. */
    ZONE_MS = 10,
};

/* How a connection notices that Asterisk's machine has gone. */
struct probing {
    int after_s,
        every_s; /* a silent connection is probed after so long, and again so often */
    int lost;    /* probes that may be lost */
};
static const struct probing probing_of_waits = {60, 10, 6};
/* Other callers wait for these places. */
static const struct probing probing_of_places = {10, 5, 3};

/* What an epoll event is about; the first member of whatever its data points to. */
enum watched {
    WATCHED_LISTENER,
    WATCHED_SIGNALS,
    WATCHED_CLIENT,
    WATCHED_MASTER,
    WATCHED_CALL,
    WATCHED_REFUSED
};

struct watch {
    enum watched what;
    int fd;
};

/* Bytes of a command that the socket did not take at once. */
struct unsent {
    size_t len, done;
    char bytes[];
};

/* One call and its connection. */
struct conn {
    struct watch watch; /* fd -1: closed, to be freed at the end of this turn */
    struct worker *worker;
    struct call *call;
    struct ask *ask;    /* the question whose answer the call waits for; NULL: none */
    bool counts;        /* that is a count */
    struct timer timer; /* the end of the present step's time, or whole_ms if earlier */
    uint64_t whole_ms;  /* the end of greeting-time, then of call-time */
    uint64_t taken_ms;
    uint64_t asked_us;
    struct call_leases holder;
    struct unsent *unsent;
    struct conn *prev, *next;
    struct in6_addr peer; /* IPv4 as ::ffff:a.b.c.d */
    uint16_t peer_port;
    bool greeted;
};

struct worker {
    const struct worker_start *start;
    const struct conf *conf;
    struct figures_worker *figures;
    struct call_limits limits;
    int epoll;
    struct watch signals;
    struct watch listener[CONF_LISTEN_MAX];
    size_t listener_count;
    struct client *client;
    struct watch client_watch;
    struct handover orphan;
    struct watch master_watch;
    uint64_t resends; /* already in the figures */
    struct timers *timers;
    struct leases holders;
    struct conn *conns, *dead; /* conns: the oldest first */
    size_t conn_count;
    /* A refused connection that is closed once it has said what it is, or at refused_ms. fd -1: none; others are closed at once. */
    struct watch refused;
    struct in6_addr refused_from;
    uint64_t refused_ms;

    bool listening; /* the listeners are in the epoll set */
    bool
        lacking; /* descriptors or memory for one more call, when it was to take one last */
    uint64_t listen_again_ms; /* not before that, though there is room for a call */
    bool ready;
    bool stopping;
    uint64_t stop_ms; /* when calls are waited for no longer; UINT64_MAX: never */
    bool failed;

    uint64_t now_ms; /* CLOCK_MONOTONIC, and the wall clock, of this turn */
    int64_t unix_s;
    uint64_t zone_ms; /* when the time zone is next to be asked for */

    struct id ids[IDS_DRAWN];
    unsigned ids_left;
    struct log_limit limit_end[CALL_ENDS], limit_refused, limit_accept, limit_mistake;
    char buffer[READ_BYTES];
};

static const struct {
    enum log_level level;
    const char *text;
} ends[CALL_ENDS] = {
    [CALL_END_DONE] = {LOG_LEVEL_DEBUG, "done"},
    [CALL_END_HANGUP] = {LOG_LEVEL_DEBUG, "hung up"},
    [CALL_END_GONE] = {LOG_LEVEL_DEBUG,
                       "the connection closed in the middle of the call"},
    [CALL_END_EMPTY] = {LOG_LEVEL_DEBUG, "the connection closed without a byte"},
    [CALL_END_NOT_AGI] = {LOG_LEVEL_WARN, "closed: this is not FastAGI"},
    [CALL_END_TOO_LONG] =
        {LOG_LEVEL_WARN,
         "closed: the AGI environment or a line is too long (greeting-size "
         "in [fastagi] bounds the first)"},
    [CALL_END_TIME] = {LOG_LEVEL_WARN, "closed: a time limit of [fastagi] is over"},
    /* log_mistake() has told the reason. */
    [CALL_END_ERROR] = {LOG_LEVEL_DEBUG, "ended after an error"},
};

static uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static void update_clock(struct worker *w)
{
    w->now_ms = clock_mono_ms();
    w->unix_s = (time_t)(clock_wall_ms() / 1000);
}

static bool watch_add(struct worker *w, struct watch *watch, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = watch};

    return epoll_ctl(w->epoll, EPOLL_CTL_ADD, watch->fd, &event) == 0;
}

/* What strangers can cause is logged once a second per kind. */
static void log_peer(struct log_limit *limit, const struct worker *w,
                     enum log_level level, const struct in6_addr *peer, unsigned port,
                     const char *text)
{
    char address[INET6_ADDRSTRLEN], place[INET6_ADDRSTRLEN + 16] = "a UNIX socket";
    uint64_t more = 0;

    if (level != LOG_LEVEL_DEBUG && !log_limit_pass(limit, w->now_ms, &more))
        return;
    if (IN6_IS_ADDR_V4MAPPED(peer))
        inet_ntop(AF_INET, &peer->s6_addr[12], address, sizeof address);
    else
        inet_ntop(AF_INET6, peer, address, sizeof address);
    if (port != 0)
        snprintf(place, sizeof place, "%s port %u", address, port);
    if (more > 0)
        log_write(level, "%s: %s (and %" PRIu64 " more since the last such line)", place,
                  text, more);
    else
        log_write(level, "%s: %s", place, text);
}

/* -- The listening sockets -- */

/* They are in the set exactly while this worker takes calls, so a full one leaves callers
 * to the others. */
static void listen_set(struct worker *w, bool on)
{
    if (w->listening == on)
        return;
    for (size_t i = 0; i < w->listener_count; i++) {
        /* Of all workers that sleep on this socket, a caller wakes one. */
        if (on && !watch_add(w, &w->listener[i], EPOLLIN | EPOLLEXCLUSIVE))
            err_errno("watch", "a listening socket");
        if (!on)
            epoll_ctl(w->epoll, EPOLL_CTL_DEL, w->listener[i].fd, NULL);
    }
    w->listening = on;
}

static bool has_room(const struct worker *w)
{
    return w->conn_count < w->conf->calls;
}

static void listen_if_room(struct worker *w)
{
    bool open = !w->stopping, room = has_room(w);

    listen_set(w, open && room && w->now_ms >= w->listen_again_ms);
    figures_set(&w->figures->taking, open && room && !w->lacking);
    figures_set(&w->figures->busy, open && !room);
    figures_set(&w->figures->lacking, open && room && w->lacking);
}

/* -- One call -- */

/* No answer to it reaches the call any more. */
static void drop_question(struct conn *c)
{
    if (c->ask != NULL)
        asks_forget(client_asks(c->worker->client), c->ask);
    c->ask = NULL;
}

/* Every wait of a call begins here, which ends the wait before: a call never has the time
 * of one step and the question of another. until_ms: UINT64_MAX if only whole_ms bounds
 * the wait. ask: NULL if it is not for an answer. */
static void conn_wait(struct conn *c, uint64_t until_ms, struct ask *ask)
{
    drop_question(c);
    c->ask = ask;
    timers_set(c->worker->timers, &c->timer, min_u64(until_ms, c->whole_ms));
}

/* No shutdown() before the close(): a call ends with its last command answered, so
 * nothing of ours is on its way that a reset could overtake. */
static void conn_close(struct conn *c)
{
    struct worker *w = c->worker;

    close(c->watch.fd); /* The only descriptor of this socket, so epoll forgets it too. */
    c->watch.fd = -1;
    drop_question(c);
    leases_end(&w->holders, &c->holder, client_asks(w->client), w->now_ms);
    timers_stop(w->timers, &c->timer);
    call_free(c->call);
    free(c->unsent);
    DL_DELETE(w->conns, c);
    w->conn_count--;
    figures_set(&w->figures->open, w->conn_count);
    LL_PREPEND(w->dead, c); /* Events of this turn may still point to it. */
}

static void conn_ended(struct conn *c, enum call_end end)
{
    struct worker *w = c->worker;

    figures_add(&w->figures->ended[end], 1);
    log_peer(&w->limit_end[end], w, ends[end].level, &c->peer, c->peer_port,
             ends[end].text);
    conn_close(c);
}

/* Keep what the socket did not take, until it does. False without memory. */
static bool conn_keep(struct conn *c, const char *bytes, size_t len)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLOUT, .data.ptr = &c->watch};
    size_t had = c->unsent != NULL ? c->unsent->len : 0;
    struct unsent *unsent = realloc(c->unsent, sizeof *unsent + had + len);

    if (unsent == NULL)
        return false;
    if (had == 0)
        unsent->len = unsent->done = 0;
    memcpy(unsent->bytes + had, bytes, len);
    unsent->len += len;
    c->unsent = unsent;
    return had > 0 ||
           epoll_ctl(c->worker->epoll, EPOLL_CTL_MOD, c->watch.fd, &event) == 0;
}

/* A command is one write, since half a line makes Asterisk spin. False: the connection is
 * no more. */
static bool conn_write(struct conn *c, const char *bytes, size_t len)
{
    ssize_t n = 0;

    if (c->unsent == NULL) {
        n = send(c->watch.fd, bytes, len, MSG_NOSIGNAL);
        if (n == (ssize_t)len)
            return true;
        if (n < 0 && errno != EAGAIN)
            return false;
        if (n < 0)
            n = 0;
    }
    return conn_keep(c, bytes + n, len - (size_t)n);
}

/* The socket takes bytes again. False: the connection is no more. */
static bool conn_write_rest(struct conn *c)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = &c->watch};
    struct unsent *unsent = c->unsent;
    ssize_t n = send(c->watch.fd, unsent->bytes + unsent->done,
                     unsent->len - unsent->done, MSG_NOSIGNAL);

    if (n < 0)
        return errno == EAGAIN;
    unsent->done += (size_t)n;
    if (unsent->done < unsent->len)
        return true;
    free(unsent);
    c->unsent = NULL;
    return epoll_ctl(c->worker->epoll, EPOLL_CTL_MOD, c->watch.fd, &event) == 0;
}

/* Drawn many at a time: a system call each would be felt. */
static struct id draw_id(struct worker *w)
{
    if (w->ids_left == 0) {
        randombytes_buf(w->ids, sizeof w->ids);
        w->ids_left = IDS_DRAWN;
    }
    return w->ids[--w->ids_left];
}

/* Notice that Asterisk's machine has gone. Only for places, and for a wait without a limit of its own: each of these costs a system
 * call. The kernel sends no probes while a command is unacknowledged, so TCP_USER_TIMEOUT bounds that time. A UNIX socket, which has
 * no port, needs neither: its other end is on this machine. */
static void conn_probe(const struct conn *c, const struct probing *p)
{
    const struct {
        int level, name, value;
    } options[] = {
        {IPPROTO_TCP, TCP_KEEPIDLE, p->after_s},
        {IPPROTO_TCP, TCP_KEEPINTVL, p->every_s},
        {IPPROTO_TCP, TCP_KEEPCNT, p->lost},
        {IPPROTO_TCP, TCP_USER_TIMEOUT, 1000 * (p->after_s + p->lost * p->every_s)},
        {SOL_SOCKET, SO_KEEPALIVE, 1}};

    if (c->peer_port == 0)
        return;
    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        if (setsockopt(c->watch.fd, options[i].level, options[i].name, &options[i].value,
                       sizeof options[i].value) != 0)
            err_errno("probe", "a connection");
}

/* The id of the connection's places. It becomes their holder when it first asks for one. */
static struct id conn_hold(struct conn *c, const struct msg_request *request)
{
    struct worker *w = c->worker;

    if (id_is_zero(&c->holder.id))
        c->holder.id = draw_id(w);
    if (request->verb == VERB_LIMIT && request->max > 0 && c->holder.due_ms == 0) {
        leases_add(&w->holders, &c->holder, w->now_ms);
        conn_probe(c, &probing_of_places);
    }
    return c->holder.id;
}

/* asks.c bounds the time for an answer. False without memory. */
static bool ask(struct conn *c, const struct msg_request *asked)
{
    struct worker *w = c->worker;
    struct msg_request request = *asked;

    if (id_is_zero(&request.id))
        request.id =
            verb_rows[request.verb].for_calls ? conn_hold(c, &request) : draw_id(w);
    conn_wait(c, UINT64_MAX, asks_ask(client_asks(w->client), &request, c, w->now_ms));
    c->asked_us = clock_mono_us();
    c->counts = request.verb == VERB_COUNT;
    figures_add(&w->figures->counts, c->counts);
    return c->ask != NULL;
}

/* Log what is wrong with a script or its arguments. */
static void log_mistake(const struct conn *c, const struct call_todo *todo)
{
    struct worker *w = c->worker;
    char text[512];

    snprintf(text, sizeof text, "%s%s%s%s", todo->script[0] != '\0' ? "script " : "",
             todo->script, todo->script[0] != '\0' ? ": " : "", todo->why);
    log_peer(&w->limit_mistake, w, LOG_LEVEL_WARN, &c->peer, c->peer_port, text);
}

/* Do what the call wants; it is over when that is done, or waits for the next event. */
static void conn_act(struct conn *c, struct call_todo *todo)
{
    static const struct msg_response none = {.status = STATUS_UNAVAILABLE};
    struct worker *w = c->worker;

    for (;;) {
        if (todo->why != NULL)
            log_mistake(c, todo);
        switch (todo->what) {
        case CALL_READ:
            return;
        case CALL_SEND:
            if (!conn_write(c, todo->bytes, todo->len)) {
                call_eof(c->call, todo);
                continue;
            }
            if (todo->ms == UINT_MAX && c->holder.due_ms == 0)
                conn_probe(c, &probing_of_waits);
            else if (todo->ms == UINT_MAX)
                c->whole_ms = UINT64_MAX; /* A place lasts as long as its call. */
            /* fallthrough */
        case CALL_WAIT:
            conn_wait(c, todo->ms == UINT_MAX ? UINT64_MAX : w->now_ms + todo->ms, NULL);
            return;
        case CALL_REQUEST:
            if (ask(c, todo->request))
                return;
            call_answered(c->call, &none, w->unix_s, todo);
            break;
        case CALL_CLOSE:
            conn_ended(c, todo->end);
            return;
        }
    }
}

/* For asks.c. */
static void on_answered(void *owner, const struct msg_response *response)
{
    struct conn *c = owner;
    struct call_todo todo;

    c->ask = NULL;
    if (c->counts)
        times_add(&c->worker->figures->answers, clock_mono_us() - c->asked_us);
    call_answered(c->call, response, c->worker->unix_s, &todo);
    conn_act(c, &todo);
}

/* Also while a question is under way: Asterisk drops what it cannot write within 100 ms.
 * */
static void conn_read(struct conn *c)
{
    struct worker *w = c->worker;
    ssize_t n = recv(c->watch.fd, w->buffer, sizeof w->buffer, 0);
    struct call_todo todo;

    if (n < 0 && errno == EAGAIN)
        return;
    if (n > 0)
        call_received(c->call, w->buffer, (size_t)n, w->unix_s, &todo);
    else
        call_eof(c->call, &todo);
    if (!c->greeted && todo.what != CALL_CLOSE && call_greeted(c->call)) {
        c->greeted = true;
        c->whole_ms = w->now_ms + w->conf->call_ms;
        conn_wait(c, UINT64_MAX, NULL);
    }
    conn_act(c, &todo);
}

static void conn_event(struct conn *c, uint32_t events)
{
    struct call_todo todo;

    if (c->watch.fd < 0)
        return; /* Closed earlier in this turn. */
    if (c->unsent != NULL && (events & EPOLLOUT) && !conn_write_rest(c)) {
        call_eof(c->call, &todo);
        conn_act(c, &todo);
    } else if (events & ~(uint32_t)EPOLLOUT) {
        conn_read(c);
    }
}

static void conn_timer(struct conn *c)
{
    struct worker *w = c->worker;
    struct call_todo todo;

    conn_wait(c, UINT64_MAX, NULL);
    call_timeout(c->call, c->whole_ms <= w->now_ms, w->unix_s, &todo);
    conn_act(c, &todo);
}

/* -- Taking calls -- */

static void peer_set(struct conn *c, const struct sockaddr_storage *peer)
{
    /* clang-tidy does not know that accept4() fills it: NOLINTNEXTLINE(clang-analyzer-core.*) */
    if (peer->ss_family == AF_INET6) {
        const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)peer;

        c->peer = in6->sin6_addr;
        c->peer_port = ntohs(in6->sin6_port);
    } else if (peer->ss_family == AF_UNIX) {
        c->peer = in6addr_loopback; /* A program of this machine. It has no port. */
    } else {
        const struct sockaddr_in *in = (const struct sockaddr_in *)peer;

        c->peer.s6_addr[10] = c->peer.s6_addr[11] = 0xff;
        memcpy(&c->peer.s6_addr[12], &in->sin_addr, sizeof in->sin_addr);
        c->peer_port = ntohs(in->sin_port);
    }
}

/* NULL without memory. */
static struct conn *conn_new(struct worker *w, int fd,
                             const struct sockaddr_storage *peer)
{
    struct conn *c = calloc(1, sizeof *c);

    if (c == NULL)
        return NULL;
    c->watch = (struct watch){WATCHED_CALL, fd};
    c->worker = w;
    peer_set(c, peer);
    c->call = call_new(w->start->scripts, &w->limits);
    if (c->call == NULL || !watch_add(w, &c->watch, EPOLLIN)) {
        call_free(c->call);
        free(c);
        return NULL;
    }
    c->taken_ms = w->now_ms;
    c->whole_ms = w->now_ms + w->conf->greeting_ms;
    DL_APPEND(w->conns, c);
    w->conn_count++;
    conn_wait(c, UINT64_MAX, NULL);
    figures_add(&w->figures->taken, 1);
    figures_set(&w->figures->open, w->conn_count);
    return c;
}

/* No descriptor or no memory for one more: without the pause, the loop would spin on the
 * queue. */
static void accept_pause(struct worker *w)
{
    uint64_t more;

    if (log_limit_pass(&w->limit_accept, w->now_ms, &more))
        log_error("cannot take a call: %s; %zu calls are here", strerror(errno),
                  w->conn_count);
    w->lacking = true;
    w->listen_again_ms = w->now_ms + ACCEPT_PAUSE_MS;
    listen_set(w, false);
}

static void close_refused(struct worker *w)
{
    close(w->refused.fd);
    w->refused.fd = -1;
}

/* Many machines connect to see whether somebody listens. Only a caller greets, and the administrator has to know of it. */
static void listen_to_refused(struct worker *w, int fd, const struct in6_addr *from)
{
    if (w->refused.fd >= 0) {
        close(fd);
        return;
    }
    w->refused.fd = fd;
    w->refused_from = *from;
    w->refused_ms = w->now_ms + REFUSED_MS;
    if (!watch_add(w, &w->refused, EPOLLIN))
        close_refused(w);
}

static void hear_refused(struct worker *w)
{
    char said[4];

    if (read(w->refused.fd, said, sizeof said) == sizeof said &&
        memcmp(said, "agi_", sizeof said) == 0)
        figures_note_refused(w->figures, &w->refused_from, w->now_ms);
    close_refused(w);
}

static void refuse(struct worker *w, int fd, const struct sockaddr_storage *peer)
{
    struct conn c = {0};

    peer_set(&c, peer);
    figures_add(&w->figures->refused, 1);
    listen_to_refused(w, fd, &c.peer);
    log_peer(&w->limit_refused, w, LOG_LEVEL_WARN, &c.peer, c.peer_port,
             "refused: not in allow= of [fastagi]");
}

/* Whether there may be more to accept. */
static bool accept_one(struct worker *w, int listener)
{
    struct sockaddr_storage peer;
    socklen_t len = sizeof peer;
    struct conn *c;
    int fd =
        accept4(listener, (struct sockaddr *)&peer, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);

    if (fd < 0) {
        /* EINVAL: the master has ended this socket. Anything else is about a connection
         * that broke in the queue, as accept(2) says. */
        if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM)
            accept_pause(w);
        return w->listening && errno != EAGAIN && errno != EINVAL;
    }
    w->lacking = false;
    if (!conf_allows(w->conf, &peer)) {
        refuse(w, fd, &peer);
        return true;
    }
    c = conn_new(w, fd, &peer);
    if (c == NULL) {
        close(fd);
        accept_pause(w);
        return false;
    }
    conn_read(c); /* Asterisk writes as soon as it is connected. */
    return true;
}

static void accept_some(struct worker *w, int listener, unsigned most)
{
    for (unsigned i = 0; i < most && has_room(w); i++)
        if (!accept_one(w, listener))
            return;
}

/* -- The end -- */

/* Who waits in the queues has a connection already, and would not try the next node any
 * more. */
static void stop_listening(struct worker *w)
{
    for (size_t i = 0; i < w->listener_count && w->listening; i++)
        accept_some(w, w->listener[i].fd, w->conf->calls);
    /* Out of the set first: other processes hold the same sockets, so closing them does
     * not do it. */
    listen_set(w, false);
    for (size_t i = 0; i < w->listener_count; i++)
        close(w->listener[i].fd);
    w->listener_count = 0;
    if (w->refused.fd >= 0)
        close_refused(w);
    figures_forget_refused(w->figures);
}

static void stop(struct worker *w, uint64_t until_ms)
{
    if (!w->stopping)
        stop_listening(w);
    w->stopping = true;
    w->stop_ms = min_u64(w->stop_ms, until_ms);
}

/* When calls are waited for no longer; UINT64_MAX: never. */
static uint64_t cut_ms(const struct worker *w)
{
    return min_u64(w->stop_ms, handover_wait_cut_ms(&w->orphan.gap));
}

static void on_signal(struct worker *w, uint32_t number)
{
    if (number == WORKER_ORPHAN)
        handover_begin(&w->orphan, w->now_ms);
    if (number == WORKER_RETIRE || number == WORKER_ORPHAN)
        stop(w, UINT64_MAX);
    else if (number == WORKER_CUT)
        stop(w, w->now_ms);
    else
        stop(w, w->now_ms + w->conf->drain_ms);
}

static void signals_event(struct worker *w)
{
    struct signalfd_siginfo info;

    while (read(w->signals.fd, &info, sizeof info) == sizeof info)
        on_signal(w, info.ssi_signo);
}

static void cut_calls(struct worker *w)
{
    struct conn *c, *next;

    if (w->conns == NULL)
        return;
    log_warn("%zu calls had not ended: closed", w->conn_count);
    figures_add(&w->figures->cut, w->conn_count);
    DL_FOREACH_SAFE(w->conns, c, next)
    {
        conn_close(c);
    }
}

/* Counts of callers who hung up are still asked for, until they are answered or given up.
 * */
static bool is_over(const struct worker *w)
{
    if (w->failed)
        return true;
    return w->stopping && w->conns == NULL && asks_open(client_asks(w->client)) == 0;
}

/* -- The loop -- */

static void on_event(struct worker *w, const struct epoll_event *event)
{
    struct watch *watch = event->data.ptr;

    switch (watch->what) {
    case WATCHED_LISTENER:
        if (w->listening)
            accept_some(w, watch->fd, ACCEPTS_PER_TURN);
        break;
    case WATCHED_SIGNALS:
        signals_event(w);
        break;
    case WATCHED_CLIENT:
        /* After a downgrade, an old worker's calls go on without counts. */
        if (client_receive(w->client, w->now_ms) != ERR_OK && !w->orphan.is)
            w->failed = true;
        break;
    case WATCHED_MASTER:
        handover_receive(&w->orphan, w->now_ms);
        break;
    case WATCHED_REFUSED:
        hear_refused(w);
        break;
    case WATCHED_CALL:
        conn_event((struct conn *)watch, event->events);
        break;
    }
}

static void on_timers(struct worker *w)
{
    struct timer *timer;

    while ((timer = timers_over(w->timers, w->now_ms)) != NULL)
        conn_timer((struct conn *)((char *)timer - offsetof(struct conn, timer)));
    leases_renew(&w->holders, client_asks(w->client), w->now_ms);
    if (w->refused.fd >= 0 && w->now_ms >= w->refused_ms)
        close_refused(w);
    if (w->stopping && w->now_ms >= cut_ms(w))
        cut_calls(w);
}

static void free_dead(struct worker *w)
{
    struct conn *c, *next;

    LL_FOREACH_SAFE(w->dead, c, next)
    {
        free(c);
    }
    w->dead = NULL;
}

/* A worker whose calls were cut waits for no next master: it has to end within answer-time. */
static void go_on_as_orphan(struct worker *w)
{
    asks_hold(client_asks(w->client),
              w->now_ms < w->stop_ms ? handover_wait_holds_until_ms(&w->orphan.gap) : 0);
    handover_send(&w->orphan, (uint32_t)w->conn_count,
                  w->conns != NULL ? w->conns->taken_ms : 0, w->now_ms);
}

static void tell_ready(struct worker *w)
{
    pid_t self = getpid();

    w->ready = true;
    if (write(w->start->ready_fd, &self, sizeof self) != sizeof self)
        err_errno("write to", "the master's pipe");
}

static int timeout_ms(const struct worker *w)
{
    uint64_t due = min_u64(timers_due_ms(w->timers), client_due_ms(w->client));

    due = min_u64(due, handover_due_ms(&w->orphan));
    due = min_u64(due, leases_due_ms(&w->holders));
    if (!w->listening && !w->stopping && has_room(w))
        due = min_u64(due, w->listen_again_ms);
    if (w->refused.fd >= 0)
        due = min_u64(due, w->refused_ms);
    if (w->stopping && w->conns != NULL)
        due = min_u64(due, cut_ms(w));
    if (due == UINT64_MAX)
        return -1;
    due = due > w->now_ms ? due - w->now_ms : 0;
    return due < 60000 ? (int)due : 60000;
}

/* epoll as it is, without libuv: libuv 1.44 never sets EPOLLEXCLUSIVE, and its uv_poll_t
 * and uv_timer_t would add 312 bytes and six system calls (strace: it probes, unregisters
 * and sets non-blocking by itself) to a call of `hits`, which makes about sixteen and
 * takes less than 512 bytes. */
static int run(struct worker *w)
{
    struct epoll_event events[EVENTS_PER_TURN];

    while (!is_over(w)) {
        int n = epoll_wait(w->epoll, events, EVENTS_PER_TURN, timeout_ms(w));

        if (n < 0 && errno != EINTR) {
            err_errno("wait for", "events");
            return 1;
        }
        update_clock(w);
        for (int i = 0; i < n; i++)
            on_event(w, &events[i]);
        on_timers(w);
        if (w->orphan.is)
            go_on_as_orphan(w);
        client_send(w->client, w->conn_count, w->now_ms);
        free_dead(w);
        listen_if_room(w);
        if (!w->ready && !w->orphan.is && client_served(w->client))
            tell_ready(w);
        figures_add(&w->figures->resends,
                    asks_resends(client_asks(w->client)) - w->resends);
        w->resends = asks_resends(client_asks(w->client));
    }
    return w->failed ? 1 : 0;
}

static enum err open_signals(struct worker *w)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, WORKER_STOP);
    sigaddset(&set, WORKER_CUT);
    sigaddset(&set, WORKER_RETIRE);
    sigaddset(&set, WORKER_ORPHAN);
    if (sigprocmask(SIG_BLOCK, &set, NULL) != 0)
        return err_errno("block", "signals");
    w->signals.what = WATCHED_SIGNALS;
    w->signals.fd = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
    if (w->signals.fd < 0 || !watch_add(w, &w->signals, EPOLLIN))
        return err_errno("watch", "signals");
    return ERR_OK;
}

static enum err open_all(struct worker *w)
{
    size_t data = BASE_BYTES + w->conf->calls * (w->conf->greeting_bytes + CALL_BYTES);
    enum err err;

    if (sodium_init() < 0)
        return ERR_IO;
    w->timers = timers_new(w->conf->calls);
    if (w->timers == NULL)
        return ERR_MEMORY;
    w->epoll = epoll_create1(EPOLL_CLOEXEC);
    if (w->epoll < 0)
        return err_errno("make", "an epoll descriptor");
    w->client_watch = (struct watch){WATCHED_CLIENT, -1};
    w->refused = (struct watch){WATCHED_REFUSED, -1};
    w->master_watch = (struct watch){WATCHED_MASTER, -1};
    handover_init(&w->orphan, w->conf, w->epoll, &w->master_watch, clock_mono_ms());
    err = open_signals(w);
    if (err == ERR_OK)
        err = sandbox_drop_rights();
    if (err == ERR_OK)
        err = client_new(w->conf->answer_ms, on_answered, w->epoll, &w->client_watch,
                         &w->client);
    if (err == ERR_OK)
        err = sandbox_enter(data);
    return err;
}

static void serve_on(struct worker *w, const struct listeners *listeners)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (listeners->all[i].use == LISTEN_CALLS && !listeners->all[i].left)
            w->listener[w->listener_count++] =
                (struct watch){WATCHED_LISTENER, listeners->all[i].fd};
    update_clock(w);
    listen_if_room(w);
    /* The worker before this one may have no room for those who wait there. */
    for (size_t i = 0; i < listeners->count; i++) {
        if (!listeners->all[i].left)
            continue;
        accept_some(w, listeners->all[i].fd, w->conf->calls);
        close(listeners->all[i].fd);
    }
}

static void worker_free(struct worker *w)
{
    cut_calls(w);
    free_dead(w);
    client_free(w->client);
    timers_free(w->timers);
    free(w);
}

static void follow_zone(void *owner)
{
    struct worker *w = owner;

    if (w->orphan.is || w->now_ms < w->zone_ms)
        return;
    w->zone_ms = w->now_ms + ZONE_MS;
    zone_follow(w->start->zone);
}

/* A peer under this node's own name is this node. */
static bool has_peers(const struct conf *conf)
{
    for (size_t i = 0; i < conf->peer_count; i++)
        if (strcmp(conf->peers[i].name, conf->node_name) != 0)
            return true;
    return conf->listed;
}

/* Instances on one machine may have the same name, but not the same directory. */
static void mark_node(const struct conf *conf, struct call_limits *limits)
{
    const struct id id = id_of_text(conf->node_name, (uint8_t)strlen(conf->node_name),
                                    conf->state_dir, strlen(conf->state_dir));

    sodium_bin2hex(limits->node_mark, sizeof limits->node_mark, id.byte,
                   sizeof limits->node_mark / 2);
}

int worker_main(const struct worker_start *start)
{
    const struct conf *conf = start->conf;
    struct worker *w = calloc(1, sizeof *w);
    enum err err;
    int code = 1;

    if (w == NULL)
        return 1;
    w->start = start;
    w->conf = conf;
    w->figures = start->figures;
    w->stop_ms = UINT64_MAX;
    w->limits = (struct call_limits){.command_ms = conf->command_ms,
                                     .answer_ms = conf->answer_ms,
                                     .greeting_bytes = conf->greeting_bytes,
                                     .node_name = conf->node_name,
                                     .default_script = conf->default_script,
                                     .country = conf->country,
                                     .has_peers = has_peers(conf),
                                     .uses_etcd = conf->etcd.endpoint_count > 0 ||
                                                  (conf->listed && !conf->etcd.named),
                                     .copies = conf->copies,
                                     .late_fails = conf->etcd.late == CONF_LATE_FAIL,
                                     .follow_zone = follow_zone,
                                     .zone_owner = w};
    err = open_all(w);
    if (err == ERR_OK) {
        mark_node(conf, &w->limits);
        serve_on(w, start->listeners);
        code = run(w);
    } else {
        log_error("a worker cannot start: %s", err_name(err));
    }
    worker_free(w);
    return code;
}
