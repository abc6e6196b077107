/* replica/etcd/health.h: how etcd does, as its answers show, for people and metrics. Each change is logged once. */
#ifndef REPLICA_ETCD_HEALTH_H
#define REPLICA_ETCD_HEALTH_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/etcd/errors.h"

/* Zero-initialised: nothing is known. */
struct health {
    bool is_ours; /* as in etcd_config */
    enum trouble trouble;
    const char *
        endpoint; /* that answered last, or that has the trouble; NULL: nothing is known */
    char text[TROUBLE_TEXT_MAX]; /* cause and cure; "" with TROUBLE_NONE */
    uint32_t told; /* a bit for each trouble that was logged since all was well */
};

/* A request to `endpoint` ended like this. `detail`: the words of etcd or libcurl. `writes`: the request has a put. The endpoint
 * is kept by pointer: one endpoint is one string. */
void health_note(struct health *health, const char *endpoint, enum trouble trouble,
                 const char *detail, bool writes);

/* A member of etcd says how its database is, in the text that it gives Prometheus (GET /metrics). now_ms: the wall clock.
 * Returns a sentence that says what to do before etcd refuses to write, or "" if there is nothing to do. It is static. */
const char *health_of_database(const char *text, size_t len, uint64_t now_ms);

#endif
