/* replica/etcd/json.h: Encodes requests for etcd's JSON gateway (json_request.c) and
 * decodes its responses (json.c). No I/O.
 * Source: etcd's rpc.proto and rpctypes/error.go, v3.4 to v3.6; protobuf's JSON mapping:
 * 64-bit integers are strings, bytes are base64, and fields that are 0, false or empty
 * are omitted. */
#ifndef REPLICA_ETCD_JSON_H
#define REPLICA_ETCD_JSON_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/core/kv.h"
#include "replica/etcd/errors.h"

/* The part of a request that is kept to validate its response: each result must match the
 * kind of its operation. */
struct etcd_shape {
    uint8_t kind; /* KV_TXN, KV_GRANT or KV_MEMBERS */
    bool writes;  /* the request contains a put or is a lease grant */
    uint8_t then_count, otherwise_count;
    /* enum kv_kind of each operation in the transaction's two branches */
    uint8_t then[KV_OPS_MAX], otherwise[KV_OPS_MAX];
};

/* Returns true if the request is within KV_OPS_MAX and KV_BYTES_MAX. The byte limit
 * covers all keys and values, including `after`. */
bool etcd_text_fits(const struct kv_request *request);

/* Returns the HTTP body for a request, and fills in *shape. The request must satisfy
 * etcd_json_fits(). The caller frees the body. Returns NULL if out of memory. */
char *etcd_text_request(const struct kv_request *request, struct etcd_shape *shape);
const char *etcd_text_path(const struct etcd_shape *shape);

enum { ETCD_ERROR_MAX = 256 };

struct etcd_text_answer {
    struct kv_response answer; /* points into `memory` */
    enum trouble trouble;
    bool token_refused; /* the auth token was rejected: log in again, then retry */
    /* etcd's error message, possibly truncated; "" with KV_OK */
    char error[ETCD_ERROR_MAX];
    void *memory;
};

/* Decodes the response to a request of the given shape. `status` is the HTTP status. The
 * outcome is KV_UNKNOWN if the body is malformed or memory runs out. *response is valid
 * until etcd_json_response_free(). */
void etcd_text_read(const struct etcd_shape *shape, unsigned status, const char *body,
                    size_t len, struct etcd_text_answer *response);
void etcd_text_free(struct etcd_text_answer *response);

/* Returns the body for POST /v3/auth/authenticate, which the caller frees, or NULL if out
 * of memory. */
char *etcd_text_login(const char *user, const char *password);
/* Decodes the response to a login. Returns the auth token, which the caller frees; it is
 * "" if etcd has authentication disabled. Returns NULL on failure, with the cause in
 * *response, which need not be freed. */
char *etcd_text_token(unsigned status, const char *body, size_t len,
                      struct etcd_text_answer *response);

enum { ETCD_VERSION_MAX = 32 };

/* Extracts the server version, such as "3.4.23", from the response to GET /version.
 * Returns false if the body has none. */
bool etcd_text_version(const char *body, size_t len, char version[ETCD_VERSION_MAX]);

/* A member's response to POST /v3/maintenance/status. */
struct etcd_text_status {
    uint64_t cluster, revision;
    uint64_t index; /* index of the last Raft log entry that it has applied */
    bool serves;    /* it serves requests: it has a leader and is not a learner */
};

/* Decodes a member's status. Returns false if the response is an error or malformed.
 * `status` is the HTTP status. */
bool etcd_text_status(unsigned status, const char *body, size_t len,
                      struct etcd_text_status *member);

#endif
