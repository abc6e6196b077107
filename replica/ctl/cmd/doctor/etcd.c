/* replica/ctl/cmd/doctor/etcd.c: what tallyctl doctor checks of the etcd that gives this node FINAL numbers. The running node
 * knows how its requests fare. */
#include <math.h>

#include "replica/ctl/cmd/doctor/doctor.h"
#include "replica/ctl/cmd/top/figures.h"
#include "replica/etcd/errors.h"

enum { SLOW_US = 50000 }; /* half of the answers: each caller waits for one or two */

/* NULL if there is none, or if this node has no peers and so does not ask it. */
static const json_t *etcd_of(const json_t *status)
{
    const json_t *etcd = json_object_get(status, "etcd");
    const json_t *peers = json_object_get(status, "peers");

    return json_is_object(etcd) && json_get_number(peers, "count") > 0 ? etcd : NULL;
}

static void see_answers(struct doctor *d, const json_t *etcd)
{
    const char *says = json_get_text(etcd, "says", "");
    const char *endpoint = json_get_text(etcd, "endpoint", "?");

    if (json_get_true(etcd, "reached"))
        doctor_say(d, "etcd", says[0] != '\0' ? says : NULL,
                   json_get_true(etcd, "troubled") ? "%s refuses what it is asked"
                                                   : "%s answers",
                   endpoint);
    else if (says[0] != '\0')
        doctor_say(d, "etcd", says, "does not answer");
    else
        doctor_say(
            d, "etcd",
            "start all nodes with this version of Tally; tallyctl peers names the missing ones",
            "%s was not asked yet", endpoint);
}

static void see_version(struct doctor *d, const json_t *etcd)
{
    const char *version = json_get_text(etcd, "version", ""), *advice;

    if (version[0] == '\0' || trouble_of_version(version, &advice) == TROUBLE_VERSION)
        return; /* see_answers() has said that it is too old to work. */
    doctor_say(d, "etcd", advice[0] != '\0' ? advice : NULL, "version %s", version);
}

static void see_speed(struct doctor *d, const json_t *etcd)
{
    uint64_t bucket[TIMES_BUCKETS];
    double half_us, most_us;

    top_read_times(json_object_get(etcd, "answers"), bucket);
    half_us = top_quantile(bucket, 0.5);
    most_us = top_quantile(bucket, 0.99);
    if (isnan(half_us))
        return;
    doctor_say(d, "etcd",
               half_us > SLOW_US
                   ? "callers wait for it: give etcd disks that sync fast, and "
                     "members that are near each other and the nodes"
                   : NULL,
               "half of its answers took less than %.1f ms, 99 %% less than %.1f ms",
               half_us / 1000, most_us / 1000);
}

void doctor_etcd(struct doctor *d)
{
    const json_t *etcd = etcd_of(d->status);

    if (etcd == NULL)
        return;
    see_answers(d, etcd);
    see_version(d, etcd);
    see_speed(d, etcd);
}
