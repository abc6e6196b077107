#include "replica/membership/etcd_bootstrap.h"

#include "common/base/log.h"
#include "replica/block/mutant.h"

/* An era is a count, and in its low bits a random number that tells two nodes' eras of the same count apart. */
enum { ERA_RANDOM_BITS = 24 };

/* The sum of all live nodes' reports. */
struct survey {
    bool whole; /* each was heard, and speaks of this era */
    bool works, full, blocked;
    unsigned with_vote, voters;
    uint16_t needs;
};

static void add_report(struct survey *s, const struct report *report)
{
    s->works = s->works || report->state == ETCD_WORKS || report->state == ETCD_RESTARTS;
    s->full = s->full || report->state == ETCD_FULL;
    /* Such a member has data, and goes on once a person has cleared its way. */
    s->blocked = s->blocked || (report->voters > 0 && (report->state == ETCD_BLOCKED ||
                                                       report->state == ETCD_MISSING));
    s->with_vote += report->voters > 0 && report->state != ETCD_FAILS;
    if (report->voters > s->voters)
        s->voters = report->voters;
    if (report->needs > s->needs)
        s->needs = report->needs;
}

static struct survey survey(const struct membership *c, uint64_t now_ms)
{
    struct survey s = {.whole = c->roster.count > 0 && !membership_is_out(c)};

    for (size_t i = 0; i < c->roster.count; i++) {
        const struct heard *heard = membership_heard(c, &c->roster.node[i].key, now_ms);

        if (c->roster.node[i].removed || (heard == NULL && MUTANT(begin_apart)))
            continue;
        if (heard == NULL || heard->report.era != c->roster.era ||
            heard->report.state == ETCD_UNKNOWN || heard->report.state == ETCD_OTHER)
            s.whole = false;
        else
            add_report(&s, &heard->report);
    }
    return s;
}

/* A member cannot join an etcd of a newer version. So the node with the oldest one begins. NULL: none can. */
static const struct heard *choose_founder(const struct membership *c, uint64_t now_ms)
{
    const struct roster_node *members[ROSTER_MEMBERS];
    const size_t count = roster_members(&c->roster, members);
    const struct heard *best = NULL;

    for (size_t i = 0; i < count; i++) {
        const struct heard *heard = membership_heard(c, &members[i]->key, now_ms);

        if (heard == NULL || heard->report.version == 0 ||
            heard->report.state == ETCD_BLOCKED)
            continue;
        if (best == NULL ||
            (heard->report.version < best->report.version && !MUTANT(found_newer)))
            best = heard;
    }
    return best;
}

/* Returns why etcd has to begin anew, or NULL. */
static const char *find_cause(const struct membership *c, const struct survey *s,
                              const struct heard *founder, uint64_t now_ms)
{
    if (c->roster.era == 0)
        return "the cluster has none yet";
    if (s->full)
        return "its database is full";
    if (founder->report.version < s->needs ||
        (founder->report.version == s->needs && MUTANT(begin_in_vain)))
        return "this node's etcd is older than the others, and could not join them";
    if (s->works)
        return NULL;
    if (2 * s->with_vote <= s->voters && !MUTANT(wait_for_lost))
        return "most of its members are removed, or have lost their data";
    if (c->idle_ms != 0 && now_ms - c->idle_ms >= ETCD_BOOTSTRAP_IDLE_MS)
        return "it has not worked for ten minutes, though all nodes run";
    return NULL;
}

static enum err begin_era(struct membership *c, const char *cause, uint64_t now_ms)
{
    struct roster next = {.count = 0};
    uint32_t random;
    enum err err;

    c->config.random(&random, sizeof random);
    next.era = ((c->roster.era >> ERA_RANDOM_BITS) + 1) << ERA_RANDOM_BITS |
               (random & ((1U << ERA_RANDOM_BITS) - 1));
    if (next.era > INT64_MAX)
        return ERR_RANGE;
    log_write(c->roster.era == 0 ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
              "etcd begins %son this node: %s", c->roster.era == 0 ? "" : "anew ", cause);
    c->founded_ms = now_ms;
    c->anew_ms = c->idle_ms = 0;
    err = c->config.found(c->config.arg, next.era);
    return err == ERR_OK ? membership_merge(c, &next, now_ms) : err;
}

/* *since_ms is when something became true, or 0 while it is not. */
static void keep_time(uint64_t *since_ms, bool holds, uint64_t now_ms)
{
    *since_ms = !holds ? 0 : *since_ms != 0 ? *since_ms : now_ms;
}

enum err etcd_bootstrap_turn(struct membership *c, uint64_t now_ms)
{
    const struct survey s = survey(c, now_ms);
    const struct heard *founder = s.whole ? choose_founder(c, now_ms) : NULL;
    const char *cause = NULL;

    if (s.works && !s.full)
        c->founded_ms = 0;
    keep_time(&c->idle_ms, s.whole && !s.works && !s.blocked, now_ms);
    if (founder != NULL && roster_same_key(&founder->key, &c->config.own))
        cause = find_cause(c, &s, founder, now_ms);
    keep_time(&c->anew_ms, cause != NULL, now_ms);
    if (cause == NULL ||
        (c->roster.era > 0 && now_ms - c->anew_ms < ETCD_BOOTSTRAP_SURE_MS) ||
        (c->founded_ms != 0 && now_ms - c->founded_ms < ETCD_BOOTSTRAP_PAUSE_MS))
        return ERR_OK;
    return begin_era(c, cause, now_ms);
}

bool etcd_bootstrap_all_use_etcd(const struct membership *c, uint64_t now_ms)
{
    const struct survey s = survey(c, now_ms);

    return s.whole && s.works;
}

bool etcd_bootstrap_is_closed(const struct membership *c, const struct roster_node *from,
                              const struct roster_node *to, enum roster_port port,
                              uint64_t now_ms)
{
    const struct heard *says = membership_heard(c, &from->key, now_ms),
                       *runs = membership_heard(c, &to->key, now_ms);
    struct knock knock;

    /* What was said of it while it was down is out of date after a while. */
    if (says == NULL || runs == NULL || now_ms - runs->since_ms < MEMBERSHIP_HEARD_MS)
        return false;
    knock = report_knock(&says->report, &to->key);
    return (knock.silent & 1U << port) != 0 ||
           ((knock.refused & 1U << port) != 0 && runs->report.state == ETCD_WORKS);
}
