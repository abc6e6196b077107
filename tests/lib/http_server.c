#include "tests/lib/http_server.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { DRIP_BYTES = 7, FLOOD_BYTES = 1024 * 1024 };

struct http_client {
    uv_tcp_t tcp;
    uv_timer_t timer;
    struct http_server *server;
    unsigned open_handles; /* libuv handles that are not yet closed */
    char in[HTTP_REQUEST_MAX];
    size_t in_len;
    char *out; /* the response that http_server_respond_slowly() is sending */
    size_t out_offset;
};

struct write_request {
    uv_write_t write;
    char bytes[];
};

static void check_uv(int error)
{
    if (error == 0)
        return;
    fprintf(stderr, "http_server: %s\n", uv_strerror(error));
    abort();
}

static void on_written(uv_write_t *write, int status)
{
    (void)status;
    free(write->data);
}

static void send_bytes(struct http_client *client, const char *bytes, size_t len)
{
    struct write_request *request = malloc(sizeof *request + len);
    uv_buf_t buf = uv_buf_init(request->bytes, (unsigned)len);

    memcpy(request->bytes, bytes, len);
    request->write.data = request;
    if (uv_write(&request->write, (uv_stream_t *)&client->tcp, &buf, 1, on_written) != 0)
        free(request);
}

static char *format_response(unsigned status, const char *body)
{
    char *text;

    if (asprintf(&text, "HTTP/1.1 %u Said\r\nContent-Length: %zu\r\n\r\n%s", status,
                 strlen(body), body) < 0)
        abort();
    return text;
}

void http_server_respond(struct http_client *client, unsigned status, const char *body)
{
    char *text = format_response(status, body);

    send_bytes(client, text, strlen(text));
    free(text);
}

static void drip(uv_timer_t *timer)
{
    struct http_client *client = timer->data;
    size_t left = strlen(client->out + client->out_offset),
           len = left < DRIP_BYTES ? left : DRIP_BYTES;

    send_bytes(client, client->out + client->out_offset, len);
    client->out_offset += len;
    if (len == left)
        uv_timer_stop(timer);
}

void http_server_respond_slowly(struct http_client *client, unsigned status,
                                const char *body)
{
    free(client->out);
    client->out = format_response(status, body);
    client->out_offset = 0;
    uv_timer_start(&client->timer, drip, 0, 1);
}

static void flood(uv_write_t *write, int status)
{
    static char bytes[FLOOD_BYTES];
    uv_buf_t buf = uv_buf_init(bytes, sizeof bytes);

    if (status != 0 || uv_write(write, write->handle, &buf, 1, flood) != 0)
        free(write);
}

void http_server_respond_endlessly(struct http_client *client)
{
    static char head[] = "HTTP/1.1 200 OK\r\n\r\n";
    uv_write_t *write = malloc(sizeof *write);
    uv_buf_t buf = uv_buf_init(head, sizeof head - 1);

    check_uv(uv_write(write, (uv_stream_t *)&client->tcp, &buf, 1, flood));
}

static void on_closed(uv_handle_t *handle)
{
    struct http_client *client = handle->data;

    if (--client->open_handles == 0) {
        free(client->out);
        free(client);
    }
}

void http_server_hang_up(struct http_client *client)
{
    if (uv_is_closing((uv_handle_t *)&client->tcp))
        return;
    uv_close((uv_handle_t *)&client->tcp, on_closed);
    uv_close((uv_handle_t *)&client->timer, on_closed);
}

/* Passes the first request in client->in to the server's handler. Returns the request's
 * length, or 0 if it is still incomplete. */
static size_t handle_request(struct http_client *client)
{
    char *end = strstr(client->in, "\r\n\r\n"), *length, saved;
    size_t request_len;

    if (end == NULL)
        return 0;
    *end = '\0';
    length = strcasestr(client->in, "\r\nContent-Length:");
    request_len =
        (size_t)(end + 4 - client->in) +
        (length == NULL ? 0 : strtoul(length + strlen("\r\nContent-Length:"), NULL, 10));
    if (request_len > client->in_len) {
        *end = '\r';
        return 0;
    }
    saved = client->in[request_len];
    client->in[request_len] = '\0';
    client->server->requests++;
    client->server->handler(client, &(struct http_request){client->in, end + 4});
    client->in[request_len] = saved;
    return request_len;
}

static void on_alloc(uv_handle_t *handle, size_t wanted, uv_buf_t *buf)
{
    struct http_client *client = handle->data;

    (void)wanted;
    *buf = uv_buf_init(client->in + client->in_len,
                       (unsigned)(sizeof client->in - 1 - client->in_len));
}

static void on_read(uv_stream_t *stream, ssize_t len, const uv_buf_t *buf)
{
    struct http_client *client = stream->data;
    size_t consumed;

    (void)buf;
    if (len < 0) {
        http_server_hang_up(client);
        return;
    }
    client->in_len += (size_t)len;
    client->in[client->in_len] = '\0';
    while (!uv_is_closing((uv_handle_t *)stream) &&
           (consumed = handle_request(client)) > 0) {
        client->in_len -= consumed;
        memmove(client->in, client->in + consumed, client->in_len + 1);
    }
}

static void on_connection(uv_stream_t *stream, int status)
{
    struct http_client *client = calloc(1, sizeof *client);
    socklen_t len = sizeof(int);
    int fd;

    check_uv(status);
    client->server = stream->data;
    client->server->connections++;
    client->open_handles = 2;
    uv_timer_init(stream->loop, &client->timer);
    client->timer.data = client;
    check_uv(uv_tcp_init(stream->loop, &client->tcp));
    client->tcp.data = client;
    check_uv(uv_accept(stream, (uv_stream_t *)&client->tcp));
    check_uv(uv_fileno((uv_handle_t *)&client->tcp, &fd));
    getsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &client->server->mss, &len);
    uv_tcp_nodelay(&client->tcp, 1);
    check_uv(uv_read_start((uv_stream_t *)&client->tcp, on_alloc, on_read));
    /* An open connection must not keep the event loop running once the code under test is
     * idle. */
    uv_unref((uv_handle_t *)&client->tcp);
}

void http_server_start(struct http_server *server, uv_loop_t *loop,
                       http_server_handler *handler)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int len = sizeof address;

    *server = (struct http_server){.handler = handler};
    check_uv(uv_tcp_init(loop, &server->tcp));
    server->tcp.data = server;
    check_uv(uv_tcp_bind(&server->tcp, (struct sockaddr *)&address, 0));
    check_uv(uv_listen((uv_stream_t *)&server->tcp, 16, on_connection));
    check_uv(uv_tcp_getsockname(&server->tcp, (struct sockaddr *)&address, &len));
    snprintf(server->url, sizeof server->url, "http://127.0.0.1:%u",
             ntohs(address.sin_port));
    uv_unref((uv_handle_t *)&server->tcp);
}

void http_server_stop(struct http_server *server)
{
    uv_close((uv_handle_t *)&server->tcp, NULL);
}
