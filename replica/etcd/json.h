/* replica/etcd/json.h: requests as etcd's JSON gateway takes them (json_request.c), and its answers (json.c).
 * No I/O.
 * Source: etcd's rpc.proto and rpctypes/error.go, v3.4 to v3.6; protobuf's JSON mapping: 64-bit integers are strings, bytes are
 * base64, and what is 0, false or empty is left out. */
#ifndef REPLICA_ETCD_JSON_H
#define REPLICA_ETCD_JSON_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/core/kv.h"
#include "replica/etcd/errors.h"

/* What is kept of a request to check its answer: each op's result has to be of its kind. */
struct etcd_shape {
    uint8_t kind; /* of the request: KV_TXN, KV_GRANT or KV_MEMBERS */
    bool writes;  /* it has a put, or is a grant */
    uint8_t then_count, otherwise_count;
    uint8_t then[KV_OPS_MAX], otherwise[KV_OPS_MAX]; /* enum kv_kind */
};

/* Returns true if a request is within KV_OPS_MAX and KV_BYTES_MAX: the bytes of all its keys and values, `after` included. */
bool etcd_text_fits(const struct kv_request *request);

/* The body of a request that fits. The caller frees it. NULL without memory. */
char *etcd_text_request(const struct kv_request *request, struct etcd_shape *shape);
const char *etcd_text_path(const struct etcd_shape *shape);

enum { ETCD_ERROR_MAX = 256 };

struct etcd_text_answer {
    struct kv_answer answer; /* its memory belongs to this struct */
    enum trouble trouble;
    bool token_refused;         /* get a new token, then ask again */
    char error[ETCD_ERROR_MAX]; /* etcd's words, cut, for people; "" with KV_ANSWERED */
    void *memory;
};

/* Read the answer to a request of this shape. `status` is that of HTTP. What is not understood is KV_UNKNOWN, and so is an answer
 * that there is no memory for. The answer is good until etcd_text_free(). */
void etcd_text_read(const struct etcd_shape *shape, unsigned status, const char *body,
                    size_t len, struct etcd_text_answer *answer);
void etcd_text_free(struct etcd_text_answer *answer);

/* POST /v3/auth/authenticate: the body, to be freed; NULL without memory. */
char *etcd_text_login(const char *user, const char *password);
/* Its answer: the token, to be freed, or NULL. Then `answer` says why; there is nothing in it to free. "" if etcd does not ask
 * for users. */
char *etcd_text_token(unsigned status, const char *body, size_t len,
                      struct etcd_text_answer *answer);

enum { ETCD_VERSION_MAX = 32 };

/* The answer to GET /version, "3.4.23". Returns false if it is none. */
bool etcd_text_version(const char *body, size_t len, char version[ETCD_VERSION_MAX]);

/* What a member says of itself: POST /v3/maintenance/status. */
struct etcd_text_status {
    uint64_t cluster, revision;
    uint64_t index; /* it has applied the log up to this entry */
    bool serves;    /* it has a leader, and is no learner: it takes requests */
};

/* Returns false if the answer is none. `status` is that of HTTP. */
bool etcd_text_status(unsigned status, const char *body, size_t len,
                      struct etcd_text_status *said);

#endif
