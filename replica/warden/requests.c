#include "replica/warden/requests.h"

#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "replica/cluster/files.h"
#include "replica/etcd/http.h"

enum { SIGNAL_LOOK_MS = 20 };

struct reach {
    uv_loop_t loop;
    uv_timer_t tick; /* wakes the loop for a look at signals */
    struct web *web; /* NULL until it is needed */
    size_t open;     /* questions without an answer */
    bool ending;
};

struct asked {
    struct reach *reach;
    struct question_to_member *question;
};

static void on_tick(uv_timer_t *timer)
{
    (void)timer;
}

struct reach *reach_new(void)
{
    struct reach *r = calloc(1, sizeof *r);

    if (r == NULL || uv_loop_init(&r->loop) != 0) {
        free(r);
        return NULL;
    }
    uv_timer_init(&r->loop, &r->tick);
    uv_timer_start(&r->tick, on_tick, SIGNAL_LOOK_MS, SIGNAL_LOOK_MS);
    return r;
}

void reach_forget(struct reach *r)
{
    if (r->web != NULL)
        web_free(r->web);
    r->web = NULL;
    r->open = 0;
}

/* True once, when SIGTERM is seen first. */
static bool is_interrupted(struct reach *r)
{
    sigset_t pending;

    if (r->ending || sigpending(&pending) != 0 || !sigismember(&pending, SIGTERM))
        return false;
    r->ending = true;
    return true;
}

bool reach_is_ending(struct reach *r)
{
    return is_interrupted(r) || r->ending;
}

/* ---- questions ---- */

static void on_reply(void *arg, const struct web_reply *reply)
{
    const struct asked *asked = arg;

    asked->reach->open--;
    if (reply->trouble == TROUBLE_NONE && reply->status == 200)
        asked->question->answer = json_loadb(reply->body, reply->len, 0, NULL);
    else if (reply->trouble == TROUBLE_NONE)
        log_debug("%s%s: %.*s", asked->question->address, asked->question->path,
                  (int)reply->len, reply->len > 0 ? reply->body : "");
    else
        log_debug("%s%s: %s", asked->question->address, asked->question->path,
                  reply->error);
}

static void send_question(struct asked *asked)
{
    const struct question_to_member *q = asked->question;
    char url[ROSTER_URL_SIZE];
    const struct web_question question = {.endpoint = url,
                                          .path = q->path,
                                          .body =
                                              q->body != NULL ? strdup(q->body) : NULL,
                                          .limit_ms = REACH_MS};

    roster_url(q->address, PORT_ETCD_CLIENTS, url);
    asked->reach->open +=
        web_ask(asked->reach->web, &question, on_reply, asked) == ERR_OK;
}

void reach_ask(struct reach *r, struct question_to_member *list, size_t count)
{
    static const struct web_files files = {ETCD_ROOTS, ETCD_OWN, ETCD_OWN_KEY};
    struct asked asked[REACH_MAX];

    assert(count <= REACH_MAX);
    if (r->web == NULL)
        r->web = web_new(&r->loop, &files);
    uv_update_time(&r->loop);
    for (size_t i = 0; i < count; i++) {
        list[i].answer = NULL;
        asked[i] = (struct asked){r, &list[i]};
        if (r->web != NULL)
            send_question(&asked[i]);
    }
    while (r->open > 0) {
        uv_run(&r->loop, UV_RUN_ONCE);
        if (is_interrupted(r))
            reach_forget(r);
    }
}

/* ---- ports ---- */

/* Returns a socket that is being connected, or -1 if the result is known. */
static int begin_try(struct port_try *t)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                                   .ai_flags = AI_NUMERICSERV};
    char host[ROSTER_ADDRESS_SIZE], port[16];
    struct addrinfo *at;
    int fd;

    roster_host(t->node->address, host);
    snprintf(port, sizeof port, "%u", roster_port(t->node->address, t->port));
    t->result = TRY_SILENT;
    if (getaddrinfo(host, port, &hints, &at) != 0)
        return -1;
    fd = socket(at->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, at->ai_addr, at->ai_addrlen) != 0 &&
        errno != EINPROGRESS) {
        t->result = errno == ECONNREFUSED ? TRY_REFUSED : TRY_SILENT;
        close(fd);
        fd = -1;
    }
    freeaddrinfo(at);
    return fd;
}

static void end_try(struct port_try *t, struct pollfd *polled)
{
    int error = ETIMEDOUT;
    socklen_t len = sizeof error;

    if (polled->revents != 0)
        getsockopt(polled->fd, SOL_SOCKET, SO_ERROR, &error, &len);
    t->result = error == 0 ? TRY_OPEN : error == ECONNREFUSED ? TRY_REFUSED : TRY_SILENT;
    close(polled->fd);
    polled->fd = -1;
}

void reach_try(struct reach *r, struct port_try *list, size_t count)
{
    struct pollfd polled[REACH_MAX];
    uint64_t end_ms;
    size_t open = 0;

    assert(count <= REACH_MAX);
    for (size_t i = 0; i < count; i++) {
        polled[i] = (struct pollfd){.fd = begin_try(&list[i]), .events = POLLOUT};
        open += polled[i].fd >= 0;
    }
    for (end_ms = clock_mono_ms() + REACH_MS; open > 0;) {
        const bool over = reach_is_ending(r) || clock_mono_ms() >= end_ms;

        poll(polled, count, over ? 0 : SIGNAL_LOOK_MS);
        for (size_t i = 0; i < count; i++) {
            if (polled[i].fd >= 0 && (over || polled[i].revents != 0)) {
                end_try(&list[i], &polled[i]);
                open--;
            }
        }
    }
}
