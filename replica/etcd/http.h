/* replica/etcd/http.h: HTTP/1.1 requests in a libuv loop, by libcurl. Connections are kept alive and used again. Nothing is sent
 * twice, no redirection is followed, and proxies that the environment names are not used. */
#ifndef REPLICA_ETCD_HTTP_H
#define REPLICA_ETCD_HTTP_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "common/base/err.h"
#include "replica/etcd/errors.h"

enum { WEB_BODY_MAX = 64 * 1024 * 1024 }; /* bytes of a reply; more is TROUBLE_BROKEN */

/* Names of PEM files, NULL if not used. They are read for each new connection, so renewed ones are taken. */
struct web_files {
    const char *ca; /* NULL: the system's */
    const char *cert, *key;
};

struct web_question {
    const char *endpoint, *path; /* "http://host:port", "/version" */
    char *body;        /* for a POST. web_ask() frees it in any case. NULL: a GET */
    const char *token; /* for the header Authorization; NULL or "": none */
    uint64_t limit_ms; /* from now to the last byte of the reply, at least 1 */
};

/* Good until the function that was given it returns. */
struct web_reply {
    enum trouble trouble; /* TROUBLE_NONE: the rest is an HTTP reply */
    bool sent;            /* some of the request may have reached the server */
    bool connected;       /* over a new connection, which this request made */
    const char *error;    /* libcurl's words, "" if there are none */
    unsigned status;
    const char *body;
    size_t len;
    uint64_t took_us; /* since web_ask() */
};

typedef void web_done(void *arg, const struct web_reply *reply);

struct web;

/* `loop` must live until it has run once more after web_free(). `files` and its strings must live as long.
 * Returns NULL without memory. */
struct web *web_new(uv_loop_t *loop, const struct web_files *files);

/* `done` is called once, from the loop, and never from here. It may ask again, but not call web_free().
 * Errors: ERR_MEMORY: `done` will not be called. */
enum err web_ask(struct web *web, const struct web_question *question, web_done *done,
                 void *arg);

/* Break off all requests, without a call of `done`. */
void web_free(struct web *web);

#endif
