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

enum { SIGNAL_POLL_MS = 20 };

struct reach {
    uv_loop_t loop;
    uv_timer_t tick;    /* wakes the loop to check for SIGTERM */
    struct web *http;   /* HTTP client; NULL until first needed */
    size_t outstanding; /* requests still waiting for a response */
    bool stopping;
};

struct in_flight {
    struct reach *requests;
    struct question_to_member *request;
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
    uv_timer_start(&r->tick, on_tick, SIGNAL_POLL_MS, SIGNAL_POLL_MS);
    return r;
}

void reach_forget(struct reach *r)
{
    if (r->http != NULL)
        web_free(r->http);
    r->http = NULL;
    r->outstanding = 0;
}

/* Returns true only once: on the first call that finds SIGTERM pending. */
static bool is_interrupted(struct reach *r)
{
    sigset_t pending;

    if (r->stopping || sigpending(&pending) != 0 || !sigismember(&pending, SIGTERM))
        return false;
    r->stopping = true;
    return true;
}

bool reach_is_ending(struct reach *r)
{
    return is_interrupted(r) || r->stopping;
}

/* ---- HTTP requests ---- */

static void on_response(void *arg, const struct web_reply *response)
{
    const struct in_flight *pending = arg;

    pending->requests->outstanding--;
    if (response->trouble == TROUBLE_NONE && response->status == 200)
        pending->request->answer = json_loadb(response->body, response->len, 0, NULL);
    else if (response->trouble == TROUBLE_NONE)
        log_debug("%s%s: %.*s", pending->request->address, pending->request->path,
                  (int)response->len, response->len > 0 ? response->body : "");
    else
        log_debug("%s%s: %s", pending->request->address, pending->request->path,
                  response->error);
}

static void send_request(struct in_flight *pending)
{
    const struct question_to_member *request = pending->request;
    char url[ROSTER_URL_SIZE];
    const struct web_question http_request = {
        .endpoint = url,
        .path = request->path,
        .body = request->body != NULL ? strdup(request->body) : NULL,
        .limit_ms = REACH_MS};

    roster_url(request->address, PORT_ETCD_CLIENTS, url);
    pending->requests->outstanding +=
        web_ask(pending->requests->http, &http_request, on_response, pending) == ERR_OK;
}

void reach_ask(struct reach *r, struct question_to_member *list, size_t count)
{
    static const struct web_files files = {ETCD_ROOTS, ETCD_OWN, ETCD_OWN_KEY};
    struct in_flight pending[REACH_MAX];

    assert(count <= REACH_MAX);
    if (r->http == NULL)
        r->http = web_new(&r->loop, &files);
    uv_update_time(&r->loop);
    for (size_t i = 0; i < count; i++) {
        list[i].answer = NULL;
        pending[i] = (struct in_flight){r, &list[i]};
        if (r->http != NULL)
            send_request(&pending[i]);
    }
    while (r->outstanding > 0) {
        uv_run(&r->loop, UV_RUN_ONCE);
        if (is_interrupted(r))
            reach_forget(r);
    }
}

/* ---- port checks ---- */

/* Starts a non-blocking connect and returns the socket. Returns -1 if the attempt has
 * already failed, with the outcome in check->result. */
static int start_check(struct port_try *check)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                                   .ai_flags = AI_NUMERICSERV};
    char host[ROSTER_ADDRESS_SIZE], port[16];
    struct addrinfo *ai;
    int fd;

    roster_host(check->node->address, host);
    snprintf(port, sizeof port, "%u", roster_port(check->node->address, check->port));
    check->result = TRY_SILENT;
    if (getaddrinfo(host, port, &hints, &ai) != 0)
        return -1;
    fd = socket(ai->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, ai->ai_addr, ai->ai_addrlen) != 0 &&
        errno != EINPROGRESS) {
        check->result = errno == ECONNREFUSED ? TRY_REFUSED : TRY_SILENT;
        close(fd);
        fd = -1;
    }
    freeaddrinfo(ai);
    return fd;
}

static void finish_check(struct port_try *check, struct pollfd *polled)
{
    int error = ETIMEDOUT;
    socklen_t len = sizeof error;

    if (polled->revents != 0)
        getsockopt(polled->fd, SOL_SOCKET, SO_ERROR, &error, &len);
    check->result = error == 0              ? TRY_OPEN
                    : error == ECONNREFUSED ? TRY_REFUSED
                                            : TRY_SILENT;
    close(polled->fd);
    polled->fd = -1;
}

void reach_try(struct reach *r, struct port_try *list, size_t count)
{
    struct pollfd polled[REACH_MAX];
    uint64_t deadline_ms;
    size_t outstanding = 0;

    assert(count <= REACH_MAX);
    for (size_t i = 0; i < count; i++) {
        polled[i] = (struct pollfd){.fd = start_check(&list[i]), .events = POLLOUT};
        outstanding += polled[i].fd >= 0;
    }
    for (deadline_ms = clock_mono_ms() + REACH_MS; outstanding > 0;) {
        const bool expired = reach_is_ending(r) || clock_mono_ms() >= deadline_ms;

        poll(polled, count, expired ? 0 : SIGNAL_POLL_MS);
        for (size_t i = 0; i < count; i++) {
            if (polled[i].fd >= 0 && (expired || polled[i].revents != 0)) {
                finish_check(&list[i], &polled[i]);
                outstanding--;
            }
        }
    }
}
