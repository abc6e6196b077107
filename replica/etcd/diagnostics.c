#include "replica/etcd/diagnostics.h"

#include "common/base/clock.h"
#include "common/base/log.h"

enum {
    TIMEOUT_MS = 5000,           /* timeout of a background request */
    CHECK_INTERVAL_MS = 600000,  /* interval between checks */
    RECHECK_INTERVAL_MS = 60000, /* interval between checks while there is a warning */
};

static void on_metrics(void *arg, const struct web_reply *response)
{
    struct advice *diag = arg;
    const char *previous = diag->of_database;

    if (response->trouble != TROUBLE_NONE || response->status != 200)
        return;
    diag->of_database =
        health_of_database(response->body, response->len, clock_wall_ms());
    if (*diag->of_database != '\0' && diag->of_database != previous)
        log_warn("etcd: %s: %s", diag->url, diag->of_database);
}

static void fetch(struct advice *diag, const char *path, web_done *done)
{
    const struct web_question request = {
        .endpoint = diag->url, .path = path, .limit_ms = TIMEOUT_MS};

    /* If memory runs out, the next periodic check repeats the request. */
    (void)web_ask(diag->web, &request, done, diag);
}

static void on_version(void *arg, const struct web_reply *response)
{
    struct advice *diag = arg;
    const char *previous = diag->of_version;

    if (response->trouble != TROUBLE_NONE ||
        !etcd_text_version(response->body, response->len, diag->version))
        return;
    diag->too_old =
        trouble_of_version(diag->version, &diag->of_version) == TROUBLE_VERSION;
    if (diag->too_old)
        health_note(diag->health, diag->url, TROUBLE_VERSION, diag->version, false);
    if (*diag->of_version != '\0' && diag->of_version != previous)
        log_warn("etcd: %s has version %s: %s", diag->url, diag->version,
                 diag->of_version);
    fetch(diag, "/metrics", on_metrics);
}

void advice_refresh(struct advice *diag)
{
    const bool healthy = *diag->of_version == '\0' && *diag->of_database == '\0';
    uint64_t now_ms = clock_mono_ms();

    if (diag->asked_ms != 0 &&
        now_ms - diag->asked_ms < (healthy ? CHECK_INTERVAL_MS : RECHECK_INTERVAL_MS))
        return;
    diag->asked_ms = now_ms;
    fetch(diag, "/version", on_version);
}

struct advice advice_new(const char *url, struct web *http, struct health *health)
{
    return (struct advice){
        .url = url, .web = http, .health = health, .of_version = "", .of_database = ""};
}
