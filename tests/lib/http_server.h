/* tests/lib/http_server.h: A mock HTTP server that listens on loopback and runs in the
 * test's event loop. It can respond normally, slowly, endlessly or not at all. */
#ifndef TESTS_LIB_HTTP_SERVER_H
#define TESTS_LIB_HTTP_SERVER_H
#include <uv.h>

enum { HTTP_REQUEST_MAX = 64 * 1024 };

/* A client connection that the server has accepted. */
struct http_client;

struct http_request {
    const char *head; /* request line and headers */
    const char *body;
};

/* Called for each complete request. The handler may respond at once, later or never,
 * using the http_server_respond*() functions. */
typedef void http_server_handler(struct http_client *client,
                                 const struct http_request *request);

struct http_server {
    uv_tcp_t tcp;
    http_server_handler *handler;
    char url[32]; /* "http://127.0.0.1:PORT" */
    unsigned connections, requests;
    int mss; /* TCP maximum segment size of the latest connection, in bytes */
};

/* Starts listening on a free port, and aborts on failure. *server must stay valid until
 * the loop has run once more after http_server_stop(). */
void http_server_start(struct http_server *server, uv_loop_t *loop,
                       http_server_handler *handler);
void http_server_stop(struct http_server *server);

/* Sends a complete response at once. */
void http_server_respond(struct http_client *client, unsigned status, const char *body);
/* Sends a complete response, a few bytes every millisecond. */
void http_server_respond_slowly(struct http_client *client, unsigned status,
                                const char *body);
/* Sends a response with an endless body, as fast as the client reads it. */
void http_server_respond_endlessly(struct http_client *client);
void http_server_hang_up(struct http_client *client);

#endif
