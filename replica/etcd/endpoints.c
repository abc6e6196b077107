#include "replica/etcd/endpoints.h"

#include "common/base/clock.h"

enum {
    LOOK_MS = 5000,       /* between two looks at the members */
    LOOK_AGAIN_MS = 1000, /* the same while requests fail */
    RESTART_MS = 200,     /* no etcd ends and answers again within it */
    FAILING_MS = 5000,    /* from then on members with lower revisions are asked, too */
};

/* Look at the members if the last look began so long ago. */
static void look(struct endpoints *e, uint64_t interval_ms)
{
    uint64_t now_ms = clock_mono_ms();

    if (e->looked_ms != 0 && now_ms - e->looked_ms < interval_ms)
        return;
    e->looked_ms = now_ms;
    members_look(e->members);
}

static void leave(struct endpoints *e)
{
    bool is_long = clock_mono_ms() - e->failing_ms >= FAILING_MS;

    e->used = is_long ? (e->used + 1) % e->count : members_next(e->members, e->used);
}

void endpoints_learn(struct endpoints *e, size_t endpoint, const struct web_reply *reply,
                     enum trouble trouble, const char *detail, bool writes)
{
    struct advice *advice = &e->list[endpoint];

    /* Before 3.4 the gateway had other paths, and looks as if it were switched off. */
    if (trouble == TROUBLE_GATEWAY && advice->too_old)
        trouble = TROUBLE_VERSION;
    health_note(&e->health, advice->url, trouble, detail, writes);
    e->reached = reply->trouble == TROUBLE_NONE;
    if (!e->reached) {
        /* It may come back as another version. */
        advice->asked_ms = 0;
    } else {
        e->answer_us = reply->took_us;
        advice_refresh(advice);
    }
    if (!trouble_is_local(trouble)) {
        e->failing_ms = 0;
        look(e, LOOK_MS);
        return;
    }
    if (e->failing_ms == 0)
        e->failing_ms = clock_mono_ms();
    look(e, LOOK_AGAIN_MS);
    if (endpoint == e->used)
        leave(e);
}

bool endpoints_must_look(struct endpoints *e, size_t endpoint, bool connected)
{
    if (!connected && !members_is_lower(e->members, endpoint))
        return false;
    look(e, RESTART_MS);
    return members_are_awaited(e->members);
}

bool endpoints_is_wrong(const struct endpoints *e, size_t endpoint)
{
    return members_better(e->members, endpoint) != endpoint;
}

static void on_seen(void *arg)
{
    struct endpoints *e = arg;

    e->used = members_better(e->members, e->used);
    e->seen(e->arg);
}

/* What is urgent comes first. */
static const char *text_of(const struct endpoints *e)
{
    const struct advice *advice = &e->list[e->used];
    const char *members = members_text(e->members);

    if (e->health.trouble != TROUBLE_NONE || e->health.is_ours)
        return e->health.text;
    if (*members != '\0')
        return members;
    return *advice->of_database != '\0' ? advice->of_database : advice->of_version;
}

struct etcd_health endpoints_health(const struct endpoints *e)
{
    return (struct etcd_health){
        .reached = e->reached,
        .endpoint = e->list[e->used].url,
        .answer_us = e->answer_us,
        .version = e->list[e->used].version,
        .trouble = e->health.trouble,
        .text = text_of(e),
    };
}

bool endpoints_init(struct endpoints *e, const struct etcd_config *config,
                    struct web *web, char *const *token, void (*seen)(void *arg),
                    void *arg)
{
    *e = (struct endpoints){.count = config->endpoint_count, .seen = seen, .arg = arg};
    for (size_t i = 0; i < e->count; i++)
        e->list[i] = advice_new(config->endpoints[i], web, &e->health);
    e->health.is_ours = config->is_ours;
    e->members = members_new(&(struct members_config){.web = web,
                                                      .endpoints = config->endpoints,
                                                      .count = e->count,
                                                      .token = token,
                                                      .seen = on_seen,
                                                      .arg = e});
    return e->members != NULL;
}

void endpoints_end(struct endpoints *e)
{
    members_free(e->members);
}
