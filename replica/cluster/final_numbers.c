#include "replica/cluster/final_numbers.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "replica/core/final.h"
#include "replica/node/node_time.h"

/* Within it one member of etcd is dead, and the next one answers. A leader's election takes up to 3 s, in which repeats of the
 * request come to nothing. */
enum { ANSWER_MS = 1000 };

struct final_numbers {
    struct final_numbers_config config;
    struct conf_etcd settings;
    char password[CONF_PASSWORD_MAX + 1];
    struct etcd *etcd; /* NULL: none is asked */
    uint64_t asked_us; /* when the request under way was sent */
    uint64_t failed;
    bool given; /* numbers were FINAL when that was last said */
};

struct final_numbers *final_numbers_new(const struct final_numbers_config *config)
{
    struct final_numbers *f = calloc(1, sizeof *f);

    if (f != NULL)
        f->config = *config;
    return f;
}

/* etcd may have refused the password, and people correct its file. etcd_new() keeps a pointer to f->password, so the next
 * login has what is there. */
static void read_password_again(struct final_numbers *f)
{
    char password[CONF_PASSWORD_MAX + 1];
    struct conf_error error;

    if (etcd_health(f->etcd).trouble != TROUBLE_PASSWORD ||
        conf_etcd_password(f->config.conf_path, &f->settings, password, &error) != ERR_OK)
        return;
    if (strcmp(password, f->password) != 0) {
        memcpy(f->password, password, sizeof f->password);
        log_info("the password for etcd has changed in %s", f->settings.password_file);
    }
    explicit_bzero(password, sizeof password);
}

static const char *given(const char *text)
{
    return text[0] != '\0' ? text : NULL;
}

static enum err open_etcd(struct final_numbers *f)
{
    const struct conf_etcd *s = &f->settings;
    struct etcd_config config = {.loop = f->config.loop,
                                 .endpoint_count = s->endpoint_count,
                                 .user = given(s->user),
                                 .password = f->password,
                                 .ca = given(s->ca),
                                 .cert = given(s->cert),
                                 .key = given(s->key),
                                 .is_ours = s->is_ours};
    struct conf_error error;

    for (size_t i = 0; i < s->endpoint_count; i++)
        config.endpoints[i] = s->endpoints[i].url;
    /* etcd refuses the empty password, and then the file is read again. */
    if (conf_etcd_password(f->config.conf_path, s, f->password, &error) != ERR_OK)
        log_error("%s", error.text);
    return etcd_new(&config, &f->etcd);
}

void final_numbers_set(struct final_numbers *f, const struct conf_etcd *settings)
{
    struct core *core = node_core(f->config.node);

    core_set_number_wait(core, settings->wait_ms, settings->late == CONF_LATE_FAIL);
    if (f->etcd != NULL) {
        const struct kv_answer unknown = {.outcome = KV_UNKNOWN};

        etcd_free(f->etcd);
        f->etcd = NULL;
        core_etcd_response(core, &unknown);
    }
    /* Another era is another etcd, which has yet to say what it knows. */
    if (settings->era != f->settings.era)
        core_set_store(core, NULL);
    f->settings = *settings;
    if (settings->endpoint_count > 0 && open_etcd(f) != ERR_OK)
        f->etcd = NULL;
    core_set_store(core, f->etcd != NULL ? f->settings.prefix : NULL);
}

static void note_answer(struct final_numbers *f, enum kv_outcome outcome)
{
    if (outcome == KV_ANSWERED || outcome == KV_COMPACTED)
        times_add(f->config.answers, clock_mono_us() - f->asked_us);
    else
        f->failed++;
}

static void on_answer(void *arg, const struct kv_answer *answer)
{
    struct final_numbers *f = arg;

    note_answer(f, answer->outcome);
    read_password_again(f);
    f->config.taken(f->config.arg,
                    node_etcd_response(f->config.node, answer, node_time_now()));
}

static void say_change(struct final_numbers *f)
{
    bool given = core_etcd_status_response(node_core(f->config.node)) == STATUS_FINAL;

    if (given == f->given)
        return;
    f->given = given;
    if (given)
        log_info("numbers are FINAL from now on");
    else
        log_warn("numbers are PROVISIONAL from now on: tallyctl status says why");
}

void final_numbers_turn(struct final_numbers *f, struct node_time now, uint64_t *next_ms)
{
    const struct kv_answer unknown = {.outcome = KV_UNKNOWN};
    struct core *core = node_core(f->config.node);
    struct kv_request request;

    *next_ms = UINT64_MAX;
    if (f->etcd == NULL)
        return;
    if (node_submit(f->config.node, now, &request)) {
        f->asked_us = clock_mono_us();
        if (etcd_ask(f->etcd, &request, ANSWER_MS, on_answer, f) != ERR_OK)
            core_etcd_response(core, &unknown);
    }
    *next_ms = core_etcd_request_due(core);
    say_change(f);
}

bool final_numbers_health(const struct final_numbers *f, struct etcd_health *health)
{
    if (f->etcd == NULL)
        return false;
    *health = etcd_health(f->etcd);
    return true;
}

const struct times *final_numbers_answers(const struct final_numbers *f)
{
    return f->config.answers;
}

uint64_t final_numbers_failed(const struct final_numbers *f)
{
    return f->failed;
}
