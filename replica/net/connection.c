#include "replica/net/connection.h"

#include <assert.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "common/base/err.h"
#include "common/base/tcp_mss.h"
#include "replica/link/pace.h"

static_assert(LINE_WAITS_MAX > 3 * PACE_MAX, "the windows of peers.c fit");

enum { KEEPALIVE_S = 60 };

struct line *line_new(uv_loop_t *loop, int family, void *owner)
{
    struct line *line = calloc(1, sizeof *line);
    int fd;

    if (line == NULL)
        return NULL;
    if (uv_tcp_init_ex(loop, &line->tcp, (unsigned)family) != 0) {
        free(line);
        return NULL;
    }
    if (uv_fileno((uv_handle_t *)&line->tcp, &fd) == 0)
        packets_limit(fd);
    line->tcp.data = line->connecting.data = line;
    line->owner = owner;
    return line;
}

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void line_close(struct line *line)
{
    if (line == NULL)
        return;
    line->owner = NULL;
    uv_close((uv_handle_t *)&line->tcp, on_closed);
}

void line_limit(struct line *line)
{
    const unsigned limit_ms = LINE_UNHEARD_MS;
    int fd;

    uv_tcp_nodelay(&line->tcp, 1);
    uv_tcp_keepalive(&line->tcp, 1, KEEPALIVE_S);
    if (uv_fileno((uv_handle_t *)&line->tcp, &fd) == 0 &&
        setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &limit_ms, sizeof limit_ms) != 0)
        err_errno("set the time limit of", "a connection to a peer");
}

/* ---- sending ---- */

struct waiting {
    uv_write_t write; /* first */
    uint8_t bytes[];
};

static void on_written(uv_write_t *write, int status)
{
    struct line *line = write->handle->data;

    if (status < 0)
        line->broken = true;
    free(write);
}

/* What the socket does not take at once waits: `gone` bytes of both buffers have gone. */
static void send_rest(struct line *line, const uv_buf_t buf[2], size_t gone)
{
    size_t len = buf[0].len + buf[1].len,
           head = gone < buf[0].len ? buf[0].len - gone : 0;
    struct waiting *w = malloc(sizeof *w + len - gone);
    uv_buf_t rest;

    /* Half a message may have gone: nothing can follow. */
    if (w == NULL) {
        line->broken = true;
        return;
    }
    memcpy(w->bytes, buf[0].base + buf[0].len - head, head);
    memcpy(w->bytes + head, buf[1].base + (gone + head - buf[0].len), len - gone - head);
    rest = uv_buf_init((char *)w->bytes, (unsigned)(len - gone));
    if (uv_write(&w->write, (uv_stream_t *)&line->tcp, &rest, 1, on_written) != 0) {
        line->broken = true;
        free(w);
    }
}

static void send_both(struct line *line, const uint8_t *head, size_t head_len,
                      const uint8_t *bytes, size_t len)
{
    uv_stream_t *stream = (uv_stream_t *)&line->tcp;
    size_t waits = uv_stream_get_write_queue_size(stream);
    uv_buf_t buf[2] = {uv_buf_init((char *)head, (unsigned)head_len),
                       uv_buf_init((char *)bytes, (unsigned)len)};
    int gone;

    if (line->broken || waits + len > LINE_WAITS_MAX)
        return;
    gone = waits > 0 ? 0 : uv_try_write(stream, buf, len > 0 ? 2 : 1);
    if (gone < 0 && gone != UV_EAGAIN)
        line->broken = true;
    else if (gone < 0 || (size_t)gone < head_len + len)
        send_rest(line, buf, gone < 0 ? 0 : (size_t)gone);
}

void line_greet(struct line *line)
{
    static const uint8_t greeting[LINE_GREETING] = {0, 'S', 'P', 0, 0, LINE_PUSH, 0, 0};

    send_both(line, greeting, sizeof greeting, greeting, 0);
}

bool line_is_greeting(const uint8_t bytes[LINE_GREETING])
{
    static const uint8_t wanted[LINE_GREETING] = {0, 'S', 'P', 0, 0, LINE_PULL, 0, 0};

    return memcmp(bytes, wanted, sizeof wanted) == 0;
}

void line_send(struct line *line, const uint8_t *bytes, size_t len)
{
    uint8_t head[LINE_HEAD];

    for (size_t i = 0; i < LINE_HEAD; i++)
        head[i] = (uint8_t)((uint64_t)len >> 8 * (LINE_HEAD - 1 - i));
    send_both(line, head, sizeof head, bytes, len);
}
