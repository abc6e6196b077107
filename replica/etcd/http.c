#include "replica/etcd/http.h"

#include <assert.h>
#include <curl/curl.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "common/base/clock.h"
#include "common/base/tcp_mss.h"

struct web {
    uv_loop_t *loop;
    const struct web_files *files;
    CURLM *multi;
    uv_timer_t timer; /* libcurl has one for all */
    struct asked *asked;
    bool telling; /* `done` runs */
};

/* One request. */
struct asked {
    struct web *web;
    CURL *easy;
    struct curl_slist *headers;
    char *body;
    web_done *done;
    void *arg;
    uint64_t begun_us;
    unsigned sendings; /* times that libcurl began to send it */
    char error[CURL_ERROR_SIZE];
    char *reply;
    size_t reply_len, reply_size;
    struct asked *prev, *next;
};

struct watched {
    uv_poll_t poll;
    struct web *web;
    curl_socket_t socket;
};

/* ---- what is wrong ---- */

static enum trouble of_connecting(const struct asked *asked)
{
    long error = 0;

    curl_easy_getinfo(asked->easy, CURLINFO_OS_ERRNO, &error);
    return error == ECONNREFUSED ? TROUBLE_REFUSED : TROUBLE_UNREACHABLE;
}

/* With TLS 1.3 a server judges the client's certificate after the client has begun to send. */
static enum trouble of_talking(const struct asked *asked)
{
    return strstr(asked->error, "certificate") != NULL ? TROUBLE_NOT_ADMITTED
                                                       : TROUBLE_BROKEN;
}

static enum trouble trouble_of(const struct asked *asked, CURLcode code)
{
    switch (code) {
    case CURLE_OK:
        return TROUBLE_NONE;
    case CURLE_COULDNT_RESOLVE_HOST:
        return TROUBLE_NAME;
    case CURLE_COULDNT_CONNECT:
        return of_connecting(asked);
    case CURLE_OPERATION_TIMEDOUT:
        return TROUBLE_LATE;
    case CURLE_PEER_FAILED_VERIFICATION:
        return TROUBLE_UNTRUSTED;
    case CURLE_SSL_CERTPROBLEM:
    case CURLE_SSL_CACERT_BADFILE:
        return TROUBLE_FILES;
    case CURLE_SSL_CONNECT_ERROR:
        return strstr(asked->error, "certificate") != NULL ? TROUBLE_NOT_ADMITTED
                                                           : TROUBLE_NOT_TLS;
    default:
        return of_talking(asked);
    }
}

static const char *error_of(const struct asked *asked, CURLcode code)
{
    if (code == CURLE_WRITE_ERROR)
        return "the answer is too large";
    if (asked->sendings > 1)
        return "the connection broke";
    return code == CURLE_OK || asked->error[0] != '\0' ? asked->error
                                                       : curl_easy_strerror(code);
}

/* ---- one request ---- */

static void forget(struct asked *asked)
{
    DL_DELETE(asked->web->asked, asked);
    curl_multi_remove_handle(asked->web->multi, asked->easy);
    curl_easy_cleanup(asked->easy);
    curl_slist_free_all(asked->headers);
    free(asked->body);
    free(asked->reply);
    free(asked);
}

/* libcurl sends a request again if a connection that was kept alive breaks before the first byte of the reply. The server may
 * have done it all the same. The parameters' types are libcurl's: NOLINTNEXTLINE(readability-non-const-parameter) */
static int on_sending(void *arg, char *peer, char *own, int peer_port, int own_port)
{
    struct asked *asked = arg;

    (void)peer;
    (void)own;
    (void)peer_port;
    (void)own_port;
    return asked->sendings++ == 0 ? CURL_PREREQFUNC_OK : CURL_PREREQFUNC_ABORT;
}

static size_t on_reply(char *bytes, size_t one, size_t len, void *arg)
{
    struct asked *asked = arg;

    (void)one;
    if (len > WEB_BODY_MAX - asked->reply_len)
        return 0;
    if (asked->reply_len + len > asked->reply_size) {
        size_t size = 2 * (asked->reply_len + len);
        char *more = realloc(asked->reply, size);

        if (more == NULL)
            return 0;
        asked->reply = more;
        asked->reply_size = size;
    }
    memcpy(asked->reply + asked->reply_len, bytes, len);
    asked->reply_len += len;
    return len;
}

/* To be freed; NULL without memory. */
static char *join(const char *begin, const char *end)
{
    char *text;

    return asprintf(&text, "%s%s", begin, end) < 0 ? NULL : text;
}

static bool add_header(struct asked *asked, const char *name, const char *value)
{
    char *line = join(name, value);
    struct curl_slist *longer =
        line == NULL ? NULL : curl_slist_append(asked->headers, line);

    free(line);
    asked->headers = longer != NULL ? longer : asked->headers;
    return longer != NULL;
}

static bool set_headers(struct asked *asked, const char *token)
{
    /* An empty Expect: a large body is sent at once. */
    return add_header(asked, "Content-Type: ", "application/json") &&
           add_header(asked, "Expect:", "") &&
           (token == NULL || *token == '\0' ||
            add_header(asked, "Authorization: ", token)) &&
           curl_easy_setopt(asked->easy, CURLOPT_HTTPHEADER, asked->headers) == CURLE_OK;
}

static bool set_url(CURL *easy, const struct web_question *question)
{
    char *url = join(question->endpoint, question->path);
    bool set = url != NULL && curl_easy_setopt(easy, CURLOPT_URL, url) == CURLE_OK;

    free(url);
    return set;
}

static bool set_files(CURL *easy, const struct web_files *files)
{
#if LIBCURL_VERSION_NUM >= 0x075700 /* 7.87 */
    /* libcurl remembers the CA file for a day, and it may be replaced. Each connection serves many requests. The system's own CAs
     * are large. */
    if (files->ca != NULL)
        curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, 0L);
#endif
    return (files->ca == NULL ||
            (curl_easy_setopt(easy, CURLOPT_CAINFO, files->ca) == CURLE_OK &&
             curl_easy_setopt(easy, CURLOPT_CAPATH, NULL) == CURLE_OK)) &&
           (files->cert == NULL ||
            curl_easy_setopt(easy, CURLOPT_SSLCERT, files->cert) == CURLE_OK) &&
           (files->key == NULL ||
            curl_easy_setopt(easy, CURLOPT_SSLKEY, files->key) == CURLE_OK);
}

static int on_new_socket(void *arg, curl_socket_t fd, curlsocktype purpose)
{
    (void)arg;
    (void)purpose;
    packets_limit(fd);
    return CURL_SOCKOPT_OK;
}

static void set_callbacks(struct asked *asked)
{
    CURL *easy = asked->easy;

    curl_easy_setopt(easy, CURLOPT_PRIVATE, asked);
    curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, asked->error);
    curl_easy_setopt(easy, CURLOPT_SOCKOPTFUNCTION, on_new_socket);
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_reply);
    curl_easy_setopt(easy, CURLOPT_WRITEDATA, asked);
    curl_easy_setopt(easy, CURLOPT_PREREQFUNCTION, on_sending);
    curl_easy_setopt(easy, CURLOPT_PREREQDATA, asked);
}

static bool set_all(struct asked *asked, const struct web_question *question)
{
    CURL *easy = asked->easy;

    if (easy == NULL)
        return false;
    set_callbacks(asked);
    curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(easy, CURLOPT_TCP_KEEPALIVE, 1L);
    curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)question->limit_ms);
    /* Otherwise the end of a request waits for a look-up of its name, and the loop with it. */
    curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L);
    if (asked->body != NULL) {
        curl_easy_setopt(easy, CURLOPT_POSTFIELDS, asked->body);
        curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE,
                         (curl_off_t)strlen(asked->body));
    }
    return curl_easy_setopt(easy, CURLOPT_PROXY, "") == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https") == CURLE_OK &&
           set_url(easy, question) && set_headers(asked, question->token) &&
           set_files(easy, asked->web->files);
}

enum err web_ask(struct web *web, const struct web_question *question, web_done *done,
                 void *arg)
{
    struct asked *asked = calloc(1, sizeof *asked);

    if (asked == NULL) {
        free(question->body);
        return ERR_MEMORY;
    }
    asked->web = web;
    asked->body = question->body;
    asked->done = done;
    asked->arg = arg;
    asked->begun_us = clock_mono_us();
    asked->easy = curl_easy_init();
    DL_APPEND(web->asked, asked);
    if (!set_all(asked, question) ||
        curl_multi_add_handle(web->multi, asked->easy) != CURLM_OK) {
        forget(asked);
        return ERR_MEMORY;
    }
    return ERR_OK;
}

static void finish(struct asked *asked, CURLcode code)
{
    struct web *web = asked->web;
    long status = 0, connections = 0;
    struct web_reply reply = {
        .trouble = trouble_of(asked, code),
        .sent = asked->sendings > 0,
        .error = error_of(asked, code),
        .body = asked->reply,
        .len = asked->reply_len,
        .took_us = clock_mono_us() - asked->begun_us,
    };

    curl_easy_getinfo(asked->easy, CURLINFO_RESPONSE_CODE, &status);
    reply.status = (unsigned)status;
    curl_easy_getinfo(asked->easy, CURLINFO_NUM_CONNECTS, &connections);
    reply.connected = connections > 0;
    web->telling = true;
    asked->done(asked->arg, &reply);
    web->telling = false;
    forget(asked);
}

/* ---- the loop ---- */

static void act(struct web *web, curl_socket_t socket, int events)
{
    int left;
    CURLMsg *message;

    curl_multi_socket_action(web->multi, socket, events, &left);
    while ((message = curl_multi_info_read(web->multi, &left)) != NULL) {
        struct asked *asked;

        curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, (char **)&asked);
        finish(asked, message->data.result);
    }
}

static void on_timer(uv_timer_t *timer)
{
    act(timer->data, CURL_SOCKET_TIMEOUT, 0);
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    struct watched *watched = poll->data;
    int flags = status < 0 ? CURL_CSELECT_ERR : 0;

    flags |= (events & UV_READABLE) != 0 ? CURL_CSELECT_IN : 0;
    flags |= (events & UV_WRITABLE) != 0 ? CURL_CSELECT_OUT : 0;
    act(watched->web, watched->socket, flags);
}

static void on_unwatched(uv_handle_t *handle)
{
    free(handle->data);
}

static struct watched *watch(struct web *web, curl_socket_t socket)
{
    struct watched *watched = calloc(1, sizeof *watched);

    if (watched == NULL || uv_poll_init(web->loop, &watched->poll, socket) != 0) {
        free(watched);
        return NULL;
    }
    watched->poll.data = watched;
    watched->web = web;
    watched->socket = socket;
    curl_multi_assign(web->multi, socket, watched);
    return watched;
}

/* libcurl wants to know when a socket is ready, or no longer. */
static int on_socket(CURL *easy, curl_socket_t socket, int what, void *arg, void *known)
{
    struct web *web = arg;
    struct watched *watched = known;
    int events = 0;

    (void)easy;
    if (what == CURL_POLL_REMOVE) {
        if (watched != NULL)
            uv_close((uv_handle_t *)&watched->poll, on_unwatched);
        curl_multi_assign(web->multi, socket, NULL);
        return 0;
    }
    watched = watched != NULL ? watched : watch(web, socket);
    if (watched == NULL)
        return -1;
    events |= (what & CURL_POLL_IN) != 0 ? UV_READABLE : 0;
    events |= (what & CURL_POLL_OUT) != 0 ? UV_WRITABLE : 0;
    return uv_poll_start(&watched->poll, events, on_ready) == 0 ? 0 : -1;
}

static int on_time_wanted(CURLM *multi, long ms, void *arg)
{
    struct web *web = arg;

    (void)multi;
    if (ms < 0)
        uv_timer_stop(&web->timer);
    else
        uv_timer_start(&web->timer, on_timer, (uint64_t)ms, 0);
    return 0;
}

struct web *web_new(uv_loop_t *loop, const struct web_files *files)
{
    struct web *web = calloc(1, sizeof *web);

    if (web == NULL || curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK ||
        (web->multi = curl_multi_init()) == NULL) {
        free(web);
        return NULL;
    }
    web->loop = loop;
    web->files = files;
    uv_timer_init(loop, &web->timer);
    web->timer.data = web;
    curl_multi_setopt(web->multi, CURLMOPT_SOCKETFUNCTION, on_socket);
    curl_multi_setopt(web->multi, CURLMOPT_SOCKETDATA, web);
    curl_multi_setopt(web->multi, CURLMOPT_TIMERFUNCTION, on_time_wanted);
    curl_multi_setopt(web->multi, CURLMOPT_TIMERDATA, web);
    return web;
}

void web_free(struct web *web)
{
    struct asked *asked, *next;

    assert(!web->telling);
    DL_FOREACH_SAFE(web->asked, asked, next)
    forget(asked);
    curl_multi_cleanup(web->multi);
    uv_close((uv_handle_t *)&web->timer, on_unwatched);
}
