/* replica/etcd/etcd.h: asks an etcd cluster what replica/core/kv.h describes, through etcd's JSON gateway, in a libuv loop.
 *
 * One endpoint is used until it fails or is late, then the next one. A member that has lower revisions than the others is not
 * asked while another one can be (revision_skew.h). If it has answered all the same, the outcome is KV_UNKNOWN. No request is ever sent
 * twice: only the caller knows whether a repeat does harm. KV_REFUSED is also the outcome if a request was surely not sent, as
 * when no connection can be made, or if etcd no longer knows the user's token. It may then succeed later, and etcd_health() says
 * what is wrong.
 *
 * The process has to ignore SIGPIPE. Names are looked up in threads of libcurl's. */
#ifndef REPLICA_ETCD_ETCD_H
#define REPLICA_ETCD_ETCD_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "common/base/err.h"
#include "replica/core/kv.h"
#include "replica/etcd/errors.h"

enum { ETCD_ENDPOINTS_MAX = 16 };

/* What is not used is NULL. Files are PEM; they are read again for each new connection. */
struct etcd_config {
    uv_loop_t *loop;
    const char
        *endpoints[ETCD_ENDPOINTS_MAX]; /* "http://host:port" or "https://host:port" */
    size_t endpoint_count;              /* at least 1 */
    const char *user, *password;
    const char *ca; /* NULL: the CAs that the system trusts */
    const char *cert, *key;
    bool is_ours; /* Tally runs it, so people are told no cure */
};

struct etcd;

/* The config's strings must live until etcd_free(), and the loop must run once more after it.
 * Errors: ERR_MALFORMED  an endpoint: logged
 *         ERR_MEMORY */
enum err etcd_new(const struct etcd_config *config, struct etcd **etcd);

/* The answer is good until this function returns. It may call etcd_ask(), but not etcd_free(). */
typedef void etcd_done(void *arg, const struct kv_answer *answer);

/* Send a request, which may be freed at once. `done` is called once, from the loop, and never from here: with the answer, or
 * with KV_UNKNOWN or KV_REFUSED after timeout_ms. More than KV_OPS_MAX or KV_BYTES_MAX is KV_TOO_MANY and not sent.
 * Errors: ERR_MEMORY: `done` will not be called. */
enum err etcd_ask(struct etcd *etcd, const struct kv_request *request,
                  uint64_t timeout_ms, etcd_done *done, void *arg);

struct etcd_health {
    bool reached; /* the last request was answered, even if the answer was an error */
    const char *endpoint; /* in use */
    uint64_t answer_us;   /* how long the last answer took; 0: none came yet */
    const char *version;  /* of the etcd there; "" if not known yet */
    enum trouble trouble;
    const char *
        text; /* a sentence: what is wrong and what cures it, or advice; "" if there is neither */
};

/* The strings are good until the loop runs again. */
struct etcd_health etcd_health(const struct etcd *etcd);

/* Break off all requests, without a call of `done`. */
void etcd_free(struct etcd *etcd);

#endif
