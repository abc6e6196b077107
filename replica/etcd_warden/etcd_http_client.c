#include "replica/etcd_warden/etcd_http_client.h"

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
#include "replica/cluster/cluster_state_files.h"
#include "replica/cluster/own_address.h"
#include "replica/etcd/http.h"
#include "replica/etcd/tcp_rtt.h"

enum { SIGNAL_POLL_MS = 20 };

struct warden_requests {
    uv_loop_t loop;
    uv_timer_t tick;        /* wakes the loop to check for SIGTERM */
    struct etcd_http *http; /* HTTP client; NULL until first needed */
    struct etcd_http_config http_config;
    char connect_to[CONF_CONNECT_TO_SIZE];
    size_t outstanding; /* requests still waiting for a response */
    struct warden_status_shm *shm;
    bool stopping;
};

struct in_flight {
    struct warden_requests *requests;
    struct member_request *request;
};

static void on_tick(uv_timer_t *timer)
{
    (void)timer;
}

struct warden_requests *warden_requests_new(struct warden_status_shm *shm)
{
    struct warden_requests *r = calloc(1, sizeof *r);

    if (r == NULL || uv_loop_init(&r->loop) != 0) {
        free(r);
        return NULL;
    }
    r->shm = shm;
    r->http_config = (struct etcd_http_config){
        .ca = ETCD_ROOTS_PATH, .cert = ETCD_CERT_PATH, .key = ETCD_KEY_PATH};
    uv_timer_init(&r->loop, &r->tick);
    uv_timer_start(&r->tick, on_tick, SIGNAL_POLL_MS, SIGNAL_POLL_MS);
    return r;
}

void warden_requests_set_own(struct warden_requests *r, const char *peer_listen,
                             const char *address)
{
    own_address_etcd_connect_to(peer_listen, address, r->connect_to);
    r->http_config.connect_to = r->connect_to;
}

void warden_requests_disconnect(struct warden_requests *r)
{
    if (r->http != NULL)
        etcd_http_free(r->http);
    r->http = NULL;
    r->outstanding = 0;
}

/* Returns true only once: on the first call that finds SIGTERM pending. */
static bool is_interrupted(struct warden_requests *r)
{
    sigset_t pending;

    if (r->stopping || sigpending(&pending) != 0 || !sigismember(&pending, SIGTERM))
        return false;
    r->stopping = true;
    return true;
}

bool warden_requests_stopping(struct warden_requests *r)
{
    return is_interrupted(r) || r->stopping;
}

/* ---- HTTP requests ---- */

static void on_response(void *arg, const struct etcd_http_response *response)
{
    const struct in_flight *pending = arg;

    pending->requests->outstanding--;
    if (response->error == ETCD_ERR_NONE && response->status == 200)
        pending->request->response = json_loadb(response->body, response->len, 0, NULL);
    else if (response->error == ETCD_ERR_NONE)
        log_debug("%s%s: %.*s", pending->request->address, pending->request->path,
                  (int)response->len, response->len > 0 ? response->body : "");
    else
        log_debug("%s%s: %s", pending->request->address, pending->request->path,
                  response->message);
}

static void send_request(struct in_flight *pending)
{
    const struct member_request *request = pending->request;
    char url[ROSTER_URL_SIZE];
    const struct etcd_http_request http_request = {
        .endpoint = url,
        .path = request->path,
        .ca = request->to_removed ? ETCD_REMOVED_ROOTS_PATH : NULL,
        .body = request->body != NULL ? strdup(request->body) : NULL,
        .timeout_ms =
            request->timeout_ms != 0 ? request->timeout_ms : WARDEN_REQUESTS_TIMEOUT_MS};

    roster_url(request->address, PORT_ETCD_CLIENTS, url);
    pending->requests->outstanding +=
        etcd_http_send(pending->requests->http, &http_request, on_response, pending) ==
        ERR_OK;
}

void warden_requests_send(struct warden_requests *r, struct member_request *list,
                          size_t count)
{
    struct in_flight pending[WARDEN_REQUESTS_MAX];

    assert(count <= WARDEN_REQUESTS_MAX);
    if (r->http == NULL)
        r->http = etcd_http_new(&r->loop, &r->http_config);
    uv_update_time(&r->loop);
    for (size_t i = 0; i < count; i++) {
        list[i].response = NULL;
        pending[i] = (struct in_flight){r, &list[i]};
        if (r->http != NULL)
            send_request(&pending[i]);
    }
    while (r->outstanding > 0) {
        uv_run(&r->loop, UV_RUN_ONCE);
        warden_status_heartbeat(r->shm, clock_mono_ms());
        if (is_interrupted(r))
            warden_requests_disconnect(r);
    }
}

/* ---- port checks ---- */

/* Starts a non-blocking connect and returns the socket. Returns -1 if the attempt has
 * already failed, with the outcome in check->result. */
static int start_check(struct port_check *check)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                                   .ai_flags = AI_NUMERICSERV};
    char host[ROSTER_ADDRESS_SIZE], port[16];
    struct addrinfo *ai;
    int fd;

    roster_host(check->node->address, host);
    snprintf(port, sizeof port, "%u", roster_port(check->node->address, check->port));
    check->result = CHECK_TIMED_OUT;
    if (getaddrinfo(host, port, &hints, &ai) != 0)
        return -1;
    fd = socket(ai->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, ai->ai_addr, ai->ai_addrlen) != 0 &&
        errno != EINPROGRESS) {
        check->result = errno == ECONNREFUSED ? CHECK_REFUSED : CHECK_TIMED_OUT;
        close(fd);
        fd = -1;
    }
    freeaddrinfo(ai);
    return fd;
}

static void finish_check(struct port_check *check, struct pollfd *polled)
{
    int error = ETIMEDOUT;
    socklen_t len = sizeof error;

    if (polled->revents != 0)
        getsockopt(polled->fd, SOL_SOCKET, SO_ERROR, &error, &len);
    check->result = error == 0              ? CHECK_OPEN
                    : error == ECONNREFUSED ? CHECK_REFUSED
                                            : CHECK_TIMED_OUT;
    check->rtt_us = error == 0 ? tcp_rtt_us(polled->fd) : 0;
    close(polled->fd);
    polled->fd = -1;
}

void warden_requests_check_ports(struct warden_requests *r, struct port_check *list,
                                 size_t count)
{
    struct pollfd polled[WARDEN_REQUESTS_MAX];
    uint64_t deadline_ms;
    size_t outstanding = 0;

    assert(count <= WARDEN_REQUESTS_MAX);
    for (size_t i = 0; i < count; i++) {
        polled[i] = (struct pollfd){.fd = start_check(&list[i]), .events = POLLOUT};
        outstanding += polled[i].fd >= 0;
    }
    for (deadline_ms = clock_mono_ms() + WARDEN_REQUESTS_TIMEOUT_MS; outstanding > 0;) {
        const bool expired =
            warden_requests_stopping(r) || clock_mono_ms() >= deadline_ms;

        poll(polled, count, expired ? 0 : SIGNAL_POLL_MS);
        warden_status_heartbeat(r->shm, clock_mono_ms());
        for (size_t i = 0; i < count; i++) {
            if (polled[i].fd >= 0 && (expired || polled[i].revents != 0)) {
                finish_check(&list[i], &polled[i]);
                outstanding--;
            }
        }
    }
}
