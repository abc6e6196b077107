#include "replica/etcd/endpoints.h"

#include "common/base/clock.h"

enum {
    PROBE_INTERVAL_MS = 5000, /* interval between probes of the members' revisions */
    PROBE_RETRY_MS = 1000,    /* probe interval while requests are failing */
    RESTART_MIN_MS = 200,     /* no etcd server can restart in less time than this */
    /* Once requests have failed for this long, failover includes members with skewed
     * revisions. */
    ALLOW_SKEWED_MS = 5000,
};

/* Probes the members' revisions, unless the last probe started less than interval_ms
 * ago. */
static void probe_if_due(struct endpoints *e, uint64_t interval_ms)
{
    uint64_t now_ms = clock_mono_ms();

    if (e->looked_ms != 0 && now_ms - e->looked_ms < interval_ms)
        return;
    e->looked_ms = now_ms;
    members_look(e->members);
}

static void fail_over(struct endpoints *e)
{
    bool allow_skewed = clock_mono_ms() - e->failing_ms >= ALLOW_SKEWED_MS;

    e->used = allow_skewed ? (e->used + 1) % e->count : members_next(e->members, e->used);
}

void endpoints_learn(struct endpoints *e, size_t endpoint,
                     const struct web_reply *response, enum trouble error,
                     const char *detail, bool writes)
{
    struct advice *diag = &e->list[endpoint];

    /* Before 3.4, etcd's JSON gateway used other URL paths, so an old server looks like
     * one with the gateway disabled. */
    if (error == TROUBLE_GATEWAY && diag->too_old)
        error = TROUBLE_VERSION;
    health_note(&e->health, diag->url, error, detail, writes);
    e->reached = response->trouble == TROUBLE_NONE;
    if (!e->reached) {
        /* The server may come back with another version, so check it again then. */
        diag->asked_ms = 0;
    } else {
        e->answer_us = response->took_us;
        advice_refresh(diag);
    }
    if (!trouble_is_local(error)) {
        e->failing_ms = 0;
        probe_if_due(e, PROBE_INTERVAL_MS);
        return;
    }
    if (e->failing_ms == 0)
        e->failing_ms = clock_mono_ms();
    probe_if_due(e, PROBE_RETRY_MS);
    if (endpoint == e->used)
        fail_over(e);
}

bool endpoints_must_look(struct endpoints *e, size_t endpoint, bool new_connection)
{
    if (!new_connection && !members_is_lower(e->members, endpoint))
        return false;
    probe_if_due(e, RESTART_MIN_MS);
    return members_are_awaited(e->members);
}

bool endpoints_is_wrong(const struct endpoints *e, size_t endpoint)
{
    return members_better(e->members, endpoint) != endpoint;
}

static void on_probe_done(void *arg)
{
    struct endpoints *e = arg;

    e->used = members_better(e->members, e->used);
    e->seen(e->arg);
}

/* Returns the most urgent message for the operator: a request error, then revision skew,
 * then the database and version warnings. */
static const char *health_message(const struct endpoints *e)
{
    const struct advice *diag = &e->list[e->used];
    const char *skew_warning = members_text(e->members);

    if (e->health.trouble != TROUBLE_NONE || e->health.is_ours)
        return e->health.text;
    if (*skew_warning != '\0')
        return skew_warning;
    return *diag->of_database != '\0' ? diag->of_database : diag->of_version;
}

struct etcd_health endpoints_health(const struct endpoints *e)
{
    return (struct etcd_health){
        .reached = e->reached,
        .endpoint = e->list[e->used].url,
        .answer_us = e->answer_us,
        .version = e->list[e->used].version,
        .trouble = e->health.trouble,
        .text = health_message(e),
    };
}

bool endpoints_init(struct endpoints *e, const struct etcd_config *config,
                    struct web *http, char *const *token, void (*on_probe)(void *arg),
                    void *arg)
{
    *e =
        (struct endpoints){.count = config->endpoint_count, .seen = on_probe, .arg = arg};
    for (size_t i = 0; i < e->count; i++)
        e->list[i] = advice_new(config->endpoints[i], http, &e->health);
    e->health.is_ours = config->is_ours;
    e->members = members_new(&(struct members_config){.web = http,
                                                      .endpoints = config->endpoints,
                                                      .count = e->count,
                                                      .token = token,
                                                      .seen = on_probe_done,
                                                      .arg = e});
    return e->members != NULL;
}

void endpoints_end(struct endpoints *e)
{
    members_free(e->members);
}
