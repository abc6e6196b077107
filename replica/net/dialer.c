#include "replica/net/dialer.h"

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "common/base/byte.h"
#include "common/base/clock.h"
#include "common/conf/conf.h"
#include "replica/link/link.h"
#include "replica/net/connection.h"

/* One message always fits. Memory that is not used is only reserved. */
enum { IN_SIZE = CONNECTION_HEAD + LINK_MESSAGE_MAX };

enum dialer_state {
    DIALER_WAITS, /* for the next try */
    DIALER_LOOKS, /* the name up */
    DIALER_TRIES, /* an address: until the other end has greeted */
    DIALER_UP,
};

/* A name that is being looked up, in a thread of libuv's. It outlives the wire. */
struct lookup {
    uv_getaddrinfo_t request; /* first */
    struct dialer *dialer;    /* NULL: nobody waits for the answer */
};

struct dialer {
    struct dialer_config config;
    char host[CONF_ADDRESS_MAX + 1], port[8];
    enum dialer_state state;
    uint64_t due_ms;   /* of the next try, or when this one is over */
    uint64_t since_ms; /* when the state began */
    unsigned failures; /* since the last good connection */
    bool is_new;
    struct lookup *lookup;
    struct addrinfo *found, *next; /* the name's addresses, and the one to try next */
    struct connection *line;       /* NULL: none */
    /* in[start..end) has come and was not taken yet. */
    size_t start, end;
    bool stopped; /* reading, because `in` is full */
    uint8_t in[IN_SIZE];
};

/* ---- the end of a try ---- */

static void enter(struct dialer *w, enum dialer_state state, uint64_t now_ms,
                  uint64_t for_ms)
{
    w->state = state;
    w->since_ms = now_ms;
    w->due_ms = for_ms == UINT64_MAX ? UINT64_MAX : now_ms + for_ms;
}

static void forget_addresses(struct dialer *w)
{
    if (w->found != NULL)
        uv_freeaddrinfo(w->found);
    w->found = w->next = NULL;
}

static void hang_up(struct dialer *w)
{
    connection_close(w->line);
    w->line = NULL;
    w->start = w->end = 0;
}

/* After the first failure 100 ms, then 200, and so on. */
static uint64_t pause_ms(const struct dialer *w)
{
    uint64_t ms = DIALER_AGAIN_MIN_MS;

    for (unsigned i = 1; i < w->failures && ms < DIALER_AGAIN_MAX_MS; i++)
        ms *= 2;
    return ms < DIALER_AGAIN_MAX_MS ? ms : DIALER_AGAIN_MAX_MS;
}

/* The connection, or the try, is over. A name's other addresses come first. */
static void fail(struct dialer *w, uint64_t now_ms)
{
    uint64_t up_ms = w->state == DIALER_UP ? now_ms - w->since_ms : 0;
    bool was_good = up_ms >= DIALER_GOOD_MS;

    hang_up(w);
    if (w->next == NULL || up_ms >= DIALER_PEER_MS)
        forget_addresses(w);
    w->failures = was_good ? 1 : w->failures + 1;
    enter(w, DIALER_WAITS, now_ms, w->next != NULL ? 0 : pause_ms(w));
}

static void fail_in_loop(struct dialer *w)
{
    fail(w, clock_mono_ms());
    w->config.changed(w->config.arg);
}

/* ---- what comes ---- */

/* The length of the message at in[start]; false: its head is not there yet. */
static bool next_length(const struct dialer *w, uint64_t *len)
{
    if (w->end - w->start < CONNECTION_HEAD)
        return false;
    *len = 0;
    for (size_t i = 0; i < CONNECTION_HEAD; i++)
        *len = *len << 8 | w->in[w->start + i];
    return true;
}

static bool is_malformed(const struct dialer *w)
{
    uint64_t len;

    return next_length(w, &len) && len > LINK_MESSAGE_MAX;
}

bool dialer_has_message(const struct dialer *w)
{
    uint64_t len;

    return w->state == DIALER_UP && next_length(w, &len) &&
           w->end - w->start - CONNECTION_HEAD >= len;
}

static void on_room(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    const struct connection *line = handle->data;
    struct dialer *w = line->owner;

    (void)suggested;
    *buf = uv_buf_init(NULL, 0);
    if (w == NULL)
        return;
    if (w->start > 0) {
        memmove(w->in, w->in + w->start, w->end - w->start);
        w->end -= w->start;
        w->start = 0;
    }
    *buf = uv_buf_init((char *)w->in + w->end, (unsigned)(sizeof w->in - w->end));
}

static void greeted(struct dialer *w)
{
    if (w->end - w->start < CONNECTION_GREETING)
        return;
    if (!connection_is_greeting(w->in + w->start)) {
        fail_in_loop(w);
        return;
    }
    w->start += CONNECTION_GREETING;
    w->is_new = true;
    enter(w, DIALER_UP, clock_mono_ms(), UINT64_MAX);
    w->config.changed(w->config.arg);
}

static void on_read(uv_stream_t *stream, ssize_t len, const uv_buf_t *buf)
{
    const struct connection *line = stream->data;
    struct dialer *w = line->owner;

    (void)buf;
    if (w == NULL || len == 0)
        return;
    if (len == UV_ENOBUFS) { /* A whole message waits to be taken. */
        uv_read_stop(stream);
        w->stopped = true;
        return;
    }
    if (len < 0) {
        fail_in_loop(w);
        return;
    }
    w->end += (size_t)len;
    if (w->state == DIALER_TRIES)
        greeted(w);
    else if (is_malformed(w))
        fail_in_loop(w);
    else if (dialer_has_message(w))
        w->config.changed(w->config.arg);
}

static void read_on(struct dialer *w)
{
    w->stopped = false;
    if (uv_read_start((uv_stream_t *)&w->line->tcp, on_room, on_read) != 0)
        w->line->broken = true;
}

bool dialer_take(struct dialer *w, uint8_t **bytes, size_t *len)
{
    uint64_t size = 0;

    if (w->stopped && w->line != NULL)
        read_on(w);
    if (!dialer_has_message(w))
        return false;
    next_length(w, &size);
    *bytes = w->in + w->start + CONNECTION_HEAD;
    *len = (size_t)size;
    w->start += CONNECTION_HEAD + *len;
    return true;
}

void dialer_refuse(struct dialer *w, uint64_t now_ms)
{
    if (w->state == DIALER_UP)
        fail(w, now_ms);
}

/* ---- trying ---- */

static void on_connected(uv_connect_t *request, int status)
{
    struct connection *line = request->data;
    struct dialer *w = line->owner;

    if (w == NULL)
        return;
    if (status != 0) {
        fail_in_loop(w);
        return;
    }
    connection_limit(line);
    connection_greet(line);
    read_on(w);
}

static void try_next(struct dialer *w, uint64_t now_ms)
{
    const struct sockaddr *address = w->next->ai_addr;

    w->next = w->next->ai_next;
    w->line = connection_new(w->config.loop, address->sa_family, w);
    enter(w, DIALER_TRIES, now_ms, DIALER_TRY_MS);
    if (w->line == NULL ||
        uv_tcp_connect(&w->line->connecting, &w->line->tcp, address, on_connected) != 0)
        fail(w, now_ms);
}

static const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                                      .ai_flags = AI_NUMERICSERV};

static void on_found(uv_getaddrinfo_t *request, int status, struct addrinfo *found)
{
    struct lookup *lookup = (struct lookup *)request;
    struct dialer *w = lookup->dialer;

    free(lookup);
    if (w == NULL) {
        uv_freeaddrinfo(found);
        return;
    }
    w->lookup = NULL;
    w->found = w->next = found;
    if (status != 0) {
        fail_in_loop(w);
        return;
    }
    try_next(w, clock_mono_ms());
    w->config.changed(w->config.arg);
}

static void look_up(struct dialer *w, uint64_t now_ms)
{
    w->lookup = calloc(1, sizeof *w->lookup);
    enter(w, DIALER_LOOKS, now_ms, UINT64_MAX);
    if (w->lookup != NULL)
        w->lookup->dialer = w;
    if (w->lookup != NULL && uv_getaddrinfo(w->config.loop, &w->lookup->request, on_found,
                                            w->host, w->port, &hints) == 0)
        return;
    free(w->lookup);
    w->lookup = NULL;
    fail(w, now_ms);
}

/* An address that is no name waits for no name server. */
static bool is_address(struct dialer *w)
{
    struct addrinfo numeric = hints;

    numeric.ai_flags |= AI_NUMERICHOST;
    if (getaddrinfo(w->host, w->port, &numeric, &w->found) != 0)
        w->found = NULL;
    w->next = w->found;
    return w->found != NULL;
}

static void try_again(struct dialer *w, uint64_t now_ms)
{
    if (w->next == NULL)
        forget_addresses(w);
    if (w->next != NULL || is_address(w))
        try_next(w, now_ms);
    else
        look_up(w, now_ms);
}

void dialer_turn(struct dialer *w, uint64_t now_ms, uint64_t *due_ms)
{
    if (w->line != NULL && w->line->broken)
        fail(w, now_ms);
    if (w->state == DIALER_TRIES && now_ms >= w->due_ms)
        fail(w, now_ms);
    if (w->state == DIALER_WAITS && now_ms >= w->due_ms)
        try_again(w, now_ms);
    *due_ms = w->due_ms;
}

void dialer_hurry(struct dialer *w)
{
    if (w->state == DIALER_WAITS && w->due_ms > w->since_ms + DIALER_AGAIN_HEARD_MS)
        w->due_ms = w->since_ms + DIALER_AGAIN_HEARD_MS;
}

void dialer_begin(struct dialer *w)
{
    uint64_t now_ms = clock_mono_ms();

    /* Its SYN was lost, and the next one may be two seconds away. */
    if (w->state == DIALER_TRIES && now_ms - w->since_ms >= DIALER_SYN_MS) {
        hang_up(w);
        forget_addresses(w);
        enter(w, DIALER_WAITS, now_ms, 0);
    }
    if (w->state == DIALER_WAITS) {
        w->due_ms = now_ms;
        w->failures = 0;
    }
}

bool dialer_has_failed(const struct dialer *w)
{
    return w->state == DIALER_WAITS && w->failures > 0 && w->next == NULL;
}

/* ---- the rest ---- */

/* "[::1]:4574": the host has no brackets. */
static void split(struct dialer *w, const char *address)
{
    const char *colon = strrchr(address, ':');
    size_t len = colon != NULL ? (size_t)(colon - address) : strlen(address);
    bool bracketed = len >= 2 && address[0] == '[';

    snprintf(w->host, sizeof w->host, "%.*s", (int)(bracketed ? len - 2 : len),
             address + bracketed);
    snprintf(w->port, sizeof w->port, "%s", colon != NULL ? colon + 1 : "");
}

struct dialer *dialer_new(const struct dialer_config *config)
{
    struct dialer *w = malloc(sizeof *w);

    if (w == NULL)
        return NULL;
    memset(w, 0, offsetof(struct dialer, in));
    w->config = *config;
    w->config.address = NULL; /* The caller's. */
    split(w, config->address);
    return w;
}

void dialer_free(struct dialer *w)
{
    if (w == NULL)
        return;
    if (w->lookup != NULL)
        w->lookup->dialer = NULL;
    hang_up(w);
    forget_addresses(w);
    free(w);
}

bool dialer_is_up(const struct dialer *w)
{
    return w->state == DIALER_UP && !w->line->broken;
}

bool dialer_is_new(struct dialer *w)
{
    bool is_new = w->is_new && dialer_is_up(w);

    w->is_new = false;
    return is_new;
}

void dialer_send(struct dialer *w, const uint8_t *bytes, size_t len)
{
    if (dialer_is_up(w))
        connection_send(w->line, bytes, len);
}
