/* replica/etcd/diagnostics.h: Periodically checks the version and the database of the
 * etcd server at one endpoint, and produces warnings for the operator. */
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
    struct health *health;          /* notified if the version is too old */
    char version[ETCD_VERSION_MAX]; /* "" if not known yet */
    bool too_old;
    /* Warnings for the operator, as static strings; "" if no action is needed. */
    const char *of_version, *of_database;
    uint64_t asked_ms; /* time of the last check; 0 forces a new check */
};

struct advice advice_new(const char *url, struct web *http, struct health *health);

/* Fetches /version and /metrics in the background if a check is due. Call whenever the
 * endpoint has responded. */
void advice_refresh(struct advice *diag);

#endif
