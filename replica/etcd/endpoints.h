/* replica/etcd/endpoints.h: which endpoint of etcd is asked, and how etcd does.
 *
 * One endpoint is used until it fails. A member with lower revisions than the others (revision_skew.h) is used only if requests to the
 * others have failed for longer than electing a leader takes. */
#ifndef REPLICA_ETCD_ENDPOINTS_H
#define REPLICA_ETCD_ENDPOINTS_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/etcd/diagnostics.h"
#include "replica/etcd/etcd.h"
#include "replica/etcd/health.h"
#include "replica/etcd/http.h"
#include "replica/etcd/revision_skew.h"

struct endpoints {
    struct members *members;
    struct advice list[ETCD_ENDPOINTS_MAX];
    size_t count;
    size_t used;         /* the one to ask */
    uint64_t looked_ms;  /* when the members were looked at last; 0: never */
    uint64_t failing_ms; /* since when all requests have failed; 0: they do not */
    struct health health;
    bool reached;
    uint64_t answer_us;
    void (*seen)(void *arg);
    void *arg;
};

/* `seen` is called when more is known of a member. `token`, `web` and the endpoints live longer. `e` stays where it is.
 * Returns false without memory. */
bool endpoints_init(struct endpoints *e, const struct etcd_config *config,
                    struct web *web, char *const *token, void (*seen)(void *arg),
                    void *arg);

/* After web_free(). */
void endpoints_end(struct endpoints *e);

/* A request to this endpoint ended with a reply, and this trouble. `detail`: the words of etcd or libcurl. `writes`: it has a put. */
void endpoints_learn(struct endpoints *e, size_t endpoint, const struct web_reply *reply,
                     enum trouble trouble, const char *detail, bool writes);

/* Returns true if an answer has to wait for a look at the members, which then is under way. `connected`: it is the first one over a
 * connection. The member may have been started again before, and that is when its revision falls. */
bool endpoints_must_look(struct endpoints *e, size_t endpoint, bool connected);

/* Returns true if an answer from this endpoint is no good: its member has lower revisions than one that can be asked. */
bool endpoints_is_wrong(const struct endpoints *e, size_t endpoint);

struct etcd_health endpoints_health(const struct endpoints *e);

#endif
