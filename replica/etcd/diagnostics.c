#include "replica/etcd/diagnostics.h"

#include "common/base/clock.h"
#include "common/base/log.h"

enum {
    BESIDE_MS = 5000,    /* time limit of what no caller waits for */
    REFRESH_MS = 600000, /* between two questions */
    AGAIN_MS = 60000,    /* the same if there is something to do about the answer */
};

static void on_figures(void *arg, const struct web_reply *reply)
{
    struct advice *advice = arg;
    const char *before = advice->of_database;

    if (reply->trouble != TROUBLE_NONE || reply->status != 200)
        return;
    advice->of_database = health_of_database(reply->body, reply->len, clock_wall_ms());
    if (*advice->of_database != '\0' && advice->of_database != before)
        log_warn("etcd: %s: %s", advice->url, advice->of_database);
}

static void ask_beside(struct advice *advice, const char *path, web_done *done)
{
    const struct web_question question = {
        .endpoint = advice->url, .path = path, .limit_ms = BESIDE_MS};

    /* Without memory it is asked next time. */
    (void)web_ask(advice->web, &question, done, advice);
}

static void on_version(void *arg, const struct web_reply *reply)
{
    struct advice *advice = arg;
    const char *before = advice->of_version;

    if (reply->trouble != TROUBLE_NONE ||
        !etcd_text_version(reply->body, reply->len, advice->version))
        return;
    advice->too_old =
        trouble_of_version(advice->version, &advice->of_version) == TROUBLE_VERSION;
    if (advice->too_old)
        health_note(advice->health, advice->url, TROUBLE_VERSION, advice->version, false);
    if (*advice->of_version != '\0' && advice->of_version != before)
        log_warn("etcd: %s has version %s: %s", advice->url, advice->version,
                 advice->of_version);
    ask_beside(advice, "/metrics", on_figures);
}

void advice_refresh(struct advice *advice)
{
    const bool well = *advice->of_version == '\0' && *advice->of_database == '\0';
    uint64_t now_ms = clock_mono_ms();

    if (advice->asked_ms != 0 &&
        now_ms - advice->asked_ms < (well ? REFRESH_MS : AGAIN_MS))
        return;
    advice->asked_ms = now_ms;
    ask_beside(advice, "/version", on_version);
}

struct advice advice_new(const char *url, struct web *web, struct health *health)
{
    return (struct advice){
        .url = url, .web = web, .health = health, .of_version = "", .of_database = ""};
}
