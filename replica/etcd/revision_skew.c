#include "replica/etcd/revision_skew.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "replica/etcd/json.h"

enum {
    LIMIT_MS = 1000,  /* for each question */
    RECENT_MS = 3000, /* sights are compared for so long */
    /* A member says first its revision, and then how far it has applied the log. It may write in between. So it is asked three
     * times: the second answer has the entry, and the others have the bounds of the revision. */
    QUESTIONS = 3,
};

struct member {
    struct members *all;
    const char *endpoint;
    unsigned question; /* under way: 1 to QUESTIONS; 0: none */
    struct sight next; /* what has been said so far */
    struct sight sight;
    uint64_t seen_ms; /* when the sight was complete; 0: there is none */
    bool silent;      /* it did not answer when it was looked at last */
    bool is_lower;
};

struct members {
    struct members_config config;
    struct member *list;
    char text[TROUBLE_TEXT_MAX];
};

/* ---- two sights ---- */

bool sight_is_lower(const struct sight *a, const struct sight *b)
{
    if (a->cluster != b->cluster)
        return false;
    /* Nobody's revision falls on the way to a later entry. */
    if (a->index >= b->index)
        return a->high < b->low;
    /* Nor does it grow faster than the log. */
    return a->high + (b->index - a->index) < b->low;
}

bool sight_is_same(const struct sight *a, const struct sight *b)
{
    return a->cluster == b->cluster && a->index == b->index && a->low == a->high &&
           b->low == b->high && a->low == b->low;
}

/* ---- all of them ---- */

static bool is_recent(const struct member *member)
{
    return member->seen_ms != 0 && clock_mono_ms() - member->seen_ms <= RECENT_MS;
}

/* Under load two sights may show neither, and then what was known stays. */
static void compare(struct member *member, const struct member *other)
{
    if (!is_recent(member) || !is_recent(other))
        return;
    if (sight_is_lower(&member->sight, &other->sight))
        member->is_lower = true;
    else if (!other->is_lower && sight_is_same(&member->sight, &other->sight))
        member->is_lower = false;
}

static void write_text(struct members *m)
{
    char names[TROUBLE_TEXT_MAX / 2] = "";
    size_t len = 0, count = 0;

    for (size_t i = 0; i < m->config.count; i++) {
        if (!m->list[i].is_lower || len >= sizeof names)
            continue;
        len += (size_t)snprintf(names + len, sizeof names - len, "%s%s",
                                count++ > 0 ? " and " : "", m->list[i].endpoint);
    }
    m->text[0] = '\0';
    if (count > 0)
        snprintf(
            m->text, sizeof m->text,
            "%s %s lower revisions than etcd's other members, as after a crash while "
            "etcd compacted its history: replace %s as "
            "/usr/share/doc/tally/RECOVERY.md says",
            names, count > 1 ? "have" : "has", count > 1 ? "them" : "that member");
}

static void judge(struct members *m)
{
    char before[TROUBLE_TEXT_MAX];

    for (size_t i = 0; i < m->config.count; i++)
        for (size_t j = 0; j < m->config.count; j++)
            compare(&m->list[i], &m->list[j]);
    memcpy(before, m->text, sizeof before);
    write_text(m);
    if (strcmp(before, m->text) == 0)
        return;
    if (m->text[0] != '\0')
        log_warn("etcd: %s", m->text);
    else
        log_info("etcd: all members have the same revisions again");
}

/* ---- a look at one ---- */

static void end_look(struct member *member, bool seen)
{
    member->question = 0;
    member->seen_ms = seen ? clock_mono_ms() : 0;
    member->sight = member->next;
    judge(member->all);
    member->all->config.seen(member->all->config.arg);
}

static void on_status(void *arg, const struct web_reply *reply);

static bool ask(struct member *member)
{
    const struct members_config *config = &member->all->config;
    const struct web_question question = {.endpoint = member->endpoint,
                                          .path = "/v3/maintenance/status",
                                          .body = strdup("{}"),
                                          .token = *config->token,
                                          .limit_ms = LIMIT_MS};

    return question.body != NULL &&
           web_ask(config->web, &question, on_status, member) == ERR_OK;
}

static void on_status(void *arg, const struct web_reply *reply)
{
    struct member *member = arg;
    struct etcd_text_status status;

    member->silent = reply->trouble != TROUBLE_NONE;
    if (member->silent ||
        !etcd_text_status(reply->status, reply->body, reply->len, &status) ||
        !status.serves) {
        end_look(member, false);
        return;
    }
    if (member->question == 1)
        member->next.low = status.revision;
    if (member->question == 2)
        member->next.index = status.index;
    member->next.cluster = status.cluster;
    member->next.high = status.revision;
    if (member->question == QUESTIONS) {
        end_look(member, true);
        return;
    }
    member->question++;
    if (!ask(member))
        end_look(member, false);
}

void members_look(struct members *m)
{
    if (m->config.count < 2)
        return;
    for (size_t i = 0; i < m->config.count; i++) {
        struct member *member = &m->list[i];

        if (member->question == 0 && ask(member))
            member->question = 1;
    }
}

/* ---- what is known ---- */

bool members_are_awaited(const struct members *m)
{
    for (size_t i = 0; i < m->config.count; i++)
        if (m->list[i].question != 0 && !m->list[i].silent)
            return true;
    return false;
}

bool members_is_lower(const struct members *m, size_t endpoint)
{
    return m->list[endpoint].is_lower;
}

size_t members_next(const struct members *m, size_t endpoint)
{
    for (size_t i = 1; i < m->config.count; i++) {
        size_t next = (endpoint + i) % m->config.count;

        if (!m->list[next].is_lower)
            return next;
    }
    return endpoint;
}

size_t members_better(const struct members *m, size_t endpoint)
{
    if (!m->list[endpoint].is_lower)
        return endpoint;
    for (size_t i = 0; i < m->config.count; i++)
        if (!m->list[i].is_lower && is_recent(&m->list[i]))
            return i;
    return endpoint;
}

const char *members_text(const struct members *m)
{
    return m->text;
}

struct members *members_new(const struct members_config *config)
{
    struct members *m = calloc(1, sizeof *m);
    struct member *list = calloc(config->count, sizeof *list);

    if (m == NULL || list == NULL) {
        free(m);
        free(list);
        return NULL;
    }
    m->config = *config;
    m->list = list;
    for (size_t i = 0; i < config->count; i++)
        list[i] = (struct member){.all = m, .endpoint = config->endpoints[i]};
    return m;
}

void members_free(struct members *m)
{
    free(m->list);
    free(m);
}
