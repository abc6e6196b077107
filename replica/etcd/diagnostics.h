/* replica/etcd/diagnostics.h: the version and the database of the etcd behind one endpoint, and what people should do about them. */
#ifndef REPLICA_ETCD_DIAGNOSTICS_H
#define REPLICA_ETCD_DIAGNOSTICS_H
#include <stdbool.h>
#include <stdint.h>

#include "replica/etcd/health.h"
#include "replica/etcd/http.h"
#include "replica/etcd/json.h"

struct advice {
    const char *url;
    struct web *web;
    struct health *health;          /* is told if the version is too old */
    char version[ETCD_VERSION_MAX]; /* "" if not known */
    bool too_old;
    const char *of_version, *of_database; /* sentences; "" if there is nothing to do */
    uint64_t asked_ms; /* when etcd was asked for both last; 0: ask it again */
};

struct advice advice_new(const char *url, struct web *web, struct health *health);

/* The endpoint answers: ask for its version and its figures, now and then. */
void advice_refresh(struct advice *advice);

#endif
