#include "replica/etcd/etcd.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "replica/etcd/endpoints.h"
#include "replica/etcd/http.h"
#include "replica/etcd/json.h"

enum {
    /* etcd forgets a token after 300 s by default (--auth-token-ttl). */
    TOKEN_RENEW_MS =
        120000, /* from then on a new one is fetched, while the old one is used */
    TOKEN_OLD_MS = 240000, /* from then on requests wait for the new one */
    RENEWAL_MS = 5000,     /* time limit of fetching one, while no request waits */
    LOOK_WAIT_MS = 500,    /* an answer waits for a look at the members at most so long */
};

struct etcd {
    struct etcd_config config;
    struct web_files files;
    struct web *web;
    struct endpoints endpoints;
    char *token; /* NULL: none yet; "": etcd asks for none */
    uint64_t token_ms;
    bool renewing;
    size_t renewed_at; /* the endpoint that was asked for the new one */
    struct request *requests;
    uv_timer_t soon;     /* for requests that are over before they were sent */
    uv_timer_t patience; /* for answers that wait for a look at the members */
    unsigned timers;     /* that are not closed yet */
};

struct request {
    struct etcd *etcd;
    size_t endpoint;
    struct etcd_shape shape;
    char *body; /* NULL: it is sent, or over */
    uint64_t end_ms;
    bool new_token; /* it has been fetched for this request */
    bool over;      /* with this outcome: */
    enum kv_outcome outcome;
    bool held; /* the answer came, and waits for a look at the members */
    struct etcd_text_answer text;
    etcd_done *done;
    void *arg;
    struct request *prev, *next;
};

/* ---- requests ---- */

static void forget(struct request *request)
{
    DL_DELETE(request->etcd->requests, request);
    etcd_text_free(&request->text);
    free(request->body);
    free(request);
}

static void finish(struct request *request, const struct kv_answer *answer)
{
    request->done(request->arg, answer);
    forget(request);
}

static void finish_as(struct request *request, enum kv_outcome outcome)
{
    finish(request, &(struct kv_answer){.outcome = outcome});
}

static void on_soon(uv_timer_t *timer)
{
    struct etcd *etcd = timer->data;
    struct request *request = etcd->requests;

    /* `done` may add requests, but removes none. */
    while (request != NULL) {
        struct request *over = request->over ? request : NULL;

        if (over != NULL)
            finish_as(over, over->outcome);
        request = over != NULL ? etcd->requests : request->next;
    }
}

static void finish_soon(struct request *request, enum kv_outcome outcome)
{
    request->over = true;
    request->outcome = outcome;
    uv_timer_start(&request->etcd->soon, on_soon, 0, 0);
}

static void forget_token(struct etcd *etcd)
{
    free(etcd->token);
    etcd->token = NULL;
}

/* A token that etcd no longer knows is no trouble unless it is new. Nor is it one if the user may not list the members, which
 * some versions of etcd permit to root alone: numbers do not depend on that. */
static bool is_trouble(const struct request *request, const struct etcd_text_answer *text)
{
    if (request->shape.kind == KV_MEMBERS && text->trouble == TROUBLE_PERMISSION)
        return false;
    return !text->token_refused || request->new_token ||
           request->etcd->config.user == NULL;
}

/* The asker compares revisions, so an answer with wrong ones is none. The request may have been applied. */
static void give_answer(struct request *request)
{
    if (endpoints_is_wrong(&request->etcd->endpoints, request->endpoint))
        finish_as(request, KV_UNKNOWN);
    else
        finish(request, &request->text.answer);
}

static void give_held_answers(struct etcd *etcd)
{
    struct request *request = etcd->requests;

    uv_timer_stop(&etcd->patience);
    while (request != NULL) {
        struct request *held = request->held ? request : NULL;

        if (held != NULL)
            give_answer(held);
        request = held != NULL ? etcd->requests : request->next;
    }
}

static void on_patience_over(uv_timer_t *timer)
{
    give_held_answers(timer->data);
}

static void on_member_seen(void *arg)
{
    struct etcd *etcd = arg;

    if (!members_are_awaited(etcd->endpoints.members))
        give_held_answers(etcd);
}

static void hold_answer(struct request *request)
{
    uv_timer_t *patience = &request->etcd->patience;

    request->held = true;
    if (!uv_is_active((uv_handle_t *)patience))
        uv_timer_start(patience, on_patience_over, LOOK_WAIT_MS, 0);
}

static void on_reply(void *arg, const struct web_reply *reply)
{
    struct request *request = arg;
    struct etcd *etcd = request->etcd;
    struct etcd_text_answer *text = &request->text;

    if (reply->trouble != TROUBLE_NONE) {
        endpoints_learn(&etcd->endpoints, request->endpoint, reply, reply->trouble,
                        reply->error, false);
        finish_as(request, reply->sent ? KV_UNKNOWN : KV_REFUSED);
        return;
    }
    etcd_text_read(&request->shape, reply->status, reply->body, reply->len, text);
    if (text->token_refused)
        forget_token(etcd);
    if (is_trouble(request, text))
        endpoints_learn(&etcd->endpoints, request->endpoint, reply, text->trouble,
                        text->error, request->shape.writes);
    /* A login may have made the connection. */
    if (endpoints_must_look(&etcd->endpoints, request->endpoint,
                            reply->connected || request->new_token))
        hold_answer(request);
    else
        give_answer(request);
}

static const char *used_url(const struct etcd *etcd)
{
    return etcd->config.endpoints[etcd->endpoints.used];
}

static uint64_t time_left(const struct request *request)
{
    uint64_t now = clock_mono_ms();

    return request->end_ms > now ? request->end_ms - now : 1;
}

static void send_request(struct request *request)
{
    struct etcd *etcd = request->etcd;
    const struct web_question question = {.endpoint = used_url(etcd),
                                          .path = etcd_text_path(&request->shape),
                                          .body = request->body,
                                          .token = etcd->token,
                                          .limit_ms = time_left(request)};

    request->body = NULL;
    request->endpoint = etcd->endpoints.used;
    if (web_ask(etcd->web, &question, on_reply, request) != ERR_OK)
        finish_soon(request, KV_REFUSED);
}

/* ---- the user's token ---- */

/* Returns false if there is none in the reply. */
static bool take_token(struct etcd *etcd, size_t endpoint, const struct web_reply *reply)
{
    struct etcd_text_answer why = {.trouble = reply->trouble};
    char *token;

    if (reply->trouble != TROUBLE_NONE) {
        endpoints_learn(&etcd->endpoints, endpoint, reply, reply->trouble, reply->error,
                        false);
        return false;
    }
    token = etcd_text_token(reply->status, reply->body, reply->len, &why);
    if (token == NULL) {
        endpoints_learn(&etcd->endpoints, endpoint, reply, why.trouble, why.error, false);
        return false;
    }
    forget_token(etcd);
    etcd->token = token;
    etcd->token_ms = clock_mono_ms();
    return true;
}

static void on_token(void *arg, const struct web_reply *reply)
{
    struct request *request = arg;

    request->new_token = true;
    if (take_token(request->etcd, request->endpoint, reply))
        send_request(request);
    else
        finish_as(request, KV_REFUSED);
}

static void on_renewal(void *arg, const struct web_reply *reply)
{
    struct etcd *etcd = arg;

    etcd->renewing = false;
    take_token(etcd, etcd->renewed_at, reply);
}

static enum err log_in(struct etcd *etcd, uint64_t limit_ms, web_done *done, void *arg)
{
    const struct web_question question = {
        .endpoint = used_url(etcd),
        .path = "/v3/auth/authenticate",
        .body = etcd_text_login(etcd->config.user, etcd->config.password),
        .limit_ms = limit_ms};

    return question.body == NULL ? ERR_MEMORY : web_ask(etcd->web, &question, done, arg);
}

/* Returns true if the request can be sent now. */
static bool has_token(struct etcd *etcd)
{
    uint64_t age = clock_mono_ms() - etcd->token_ms;

    if (etcd->config.user == NULL)
        return true;
    if (etcd->token == NULL || age >= TOKEN_OLD_MS)
        return false;
    if (age >= TOKEN_RENEW_MS && !etcd->renewing) {
        etcd->renewed_at = etcd->endpoints.used;
        etcd->renewing = log_in(etcd, RENEWAL_MS, on_renewal, etcd) == ERR_OK;
    }
    return true;
}

/* ---- the interface ---- */

/* Returns false without memory. */
static bool begin(struct request *request, const struct kv_request *asked)
{
    request->body = etcd_text_request(asked, &request->shape);
    if (request->body == NULL)
        return false;
    if (!has_token(request->etcd))
        return log_in(request->etcd, time_left(request), on_token, request) == ERR_OK;
    send_request(request);
    return true;
}

enum err etcd_ask(struct etcd *etcd, const struct kv_request *asked, uint64_t timeout_ms,
                  etcd_done *done, void *arg)
{
    struct request *request = calloc(1, sizeof *request);

    if (request == NULL)
        return ERR_MEMORY;
    request->etcd = etcd;
    request->endpoint = etcd->endpoints.used;
    request->end_ms = clock_mono_ms() + timeout_ms;
    request->done = done;
    request->arg = arg;
    DL_APPEND(etcd->requests, request);
    if (!etcd_text_fits(asked))
        finish_soon(request, KV_TOO_MANY);
    else if (!begin(request, asked))
        finish_soon(request, KV_REFUSED);
    return ERR_OK;
}

struct etcd_health etcd_health(const struct etcd *etcd)
{
    return endpoints_health(&etcd->endpoints);
}

/* "http://host:port" or "https://host:port", and no more. */
static bool is_endpoint(const char *url)
{
    const char *host = strstr(url, "://"), *port = strrchr(url, ':');

    if (host == NULL ||
        (strncmp(url, "http://", 7) != 0 && strncmp(url, "https://", 8) != 0))
        return false;
    host += 3;
    return port > host && strpbrk(host, "/?#@ ") == NULL &&
           isdigit((unsigned char)port[1]) &&
           port[1 + strspn(port + 1, "0123456789")] == '\0';
}

static enum err check_endpoints(const struct etcd_config *config)
{
    assert(config->endpoint_count >= 1 && config->endpoint_count <= ETCD_ENDPOINTS_MAX);
    for (size_t i = 0; i < config->endpoint_count; i++)
        if (!is_endpoint(config->endpoints[i])) {
            log_error("etcd: \"%s\" is no endpoint: write http://HOST:PORT or "
                      "https://HOST:PORT",
                      config->endpoints[i]);
            return ERR_MALFORMED;
        }
    return ERR_OK;
}

/* Returns false without memory. */
static bool open_web(struct etcd *etcd)
{
    const struct etcd_config *config = &etcd->config;

    etcd->files = (struct web_files){config->ca, config->cert, config->key};
    etcd->web = web_new(config->loop, &etcd->files);
    if (etcd->web == NULL)
        return false;
    if (endpoints_init(&etcd->endpoints, config, etcd->web, &etcd->token, on_member_seen,
                       etcd))
        return true;
    web_free(etcd->web);
    return false;
}

static void open_timer(struct etcd *etcd, uv_timer_t *timer)
{
    uv_timer_init(etcd->config.loop, timer);
    timer->data = etcd;
    etcd->timers++;
}

enum err etcd_new(const struct etcd_config *config, struct etcd **made)
{
    enum err err = check_endpoints(config);
    struct etcd *etcd;

    if (err != ERR_OK)
        return err;
    etcd = calloc(1, sizeof *etcd);
    if (etcd == NULL)
        return ERR_MEMORY;
    etcd->config = *config;
    if (!open_web(etcd)) {
        free(etcd);
        return ERR_MEMORY;
    }
    open_timer(etcd, &etcd->soon);
    open_timer(etcd, &etcd->patience);
    *made = etcd;
    return ERR_OK;
}

static void on_closed(uv_handle_t *handle)
{
    struct etcd *etcd = handle->data;

    if (--etcd->timers == 0)
        free(etcd);
}

void etcd_free(struct etcd *etcd)
{
    struct request *request, *next;

    web_free(etcd->web);
    endpoints_end(&etcd->endpoints);
    DL_FOREACH_SAFE(etcd->requests, request, next)
    forget(request);
    forget_token(etcd);
    uv_close((uv_handle_t *)&etcd->soon, on_closed);
    uv_close((uv_handle_t *)&etcd->patience, on_closed);
}
