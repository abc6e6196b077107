/* replica/core/kv.h: requests to a store of keys and values that puts all requests into one order, and its answers. The
 * core decides what to ask. replica/etcd/etcd.h asks a real etcd; tests/simulation/etcd/store.h is a simulated one that gives
 * the same answers. No I/O.
 * Source: etcd's rpc.proto and kv.proto, v3.4. */
#ifndef REPLICA_CORE_KV_H
#define REPLICA_CORE_KV_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    /* Entries of each of a transaction's three lists: what etcd allows by default (--max-txn-ops). */
    KV_OPS_MAX = 128,
    /* Bytes of a request: etcd's default (--max-request-bytes), less what its encoding adds. */
    KV_BYTES_MAX = 1024 * 1024,
};

/* Any bytes. Those of a request belong to the asker, and need to live until the request is sent. Those of an answer are
 * good until the function that was given the answer returns. */
struct kv_bytes {
    const void *bytes;
    size_t len;
};

struct kv_compare {
    struct kv_bytes key;
    enum kv_test {
        /* The key was put `version` times since it was created; 0: it does not exist. All members of etcd agree on that. They
         * may disagree about revisions, if one of them died while it compacted its history (etcd-io/etcd#17780). */
        KV_VERSION_IS,
        KV_VALUE_IS, /* the key exists, and its value is `value` */
    } test;
    uint64_t version;
    struct kv_bytes value;
};

struct kv_op {
    enum kv_kind {
        KV_PUT,
        KV_GET,        /* one key */
        KV_GET_ALL,    /* all keys that begin with `key`, in the order of their bytes */
        KV_DELETE_ALL, /* all keys that begin with `key` */
    } kind;
    struct kv_bytes key;
    struct kv_bytes value; /* of a PUT */
    uint64_t lease; /* of a PUT: the key is deleted when this lease ends; 0: never */
    uint64_t
        revision; /* of a GET or GET_ALL: as of this revision; 0: as of this transaction */
    struct kv_bytes
        after; /* of a GET_ALL: only keys above this one; empty: from the first one on */
    uint32_t limit; /* of a GET_ALL: at most so many keys; 0: all */
};

/* If all comparisons hold, the store does `then`, else `otherwise`: in one moment, in their order. Each op sees what
 * those before it did. No key may be put twice, nor put and deleted. */
struct kv_txn {
    const struct kv_compare *compares;
    const struct kv_op *then, *otherwise;
    size_t compare_count, then_count, otherwise_count;
};

struct kv_request {
    enum {
        KV_TXN,
        KV_GRANT,   /* a lease that ends after ttl_s */
        KV_MEMBERS, /* which members does the store consist of? */
    } kind;
    struct kv_txn txn;
    uint64_t ttl_s;
};

enum kv_outcome {
    KV_ANSWERED,
    /* The request was not applied, and never will be: */
    KV_COMPACTED,  /* it reads at a revision that the store no longer has */
    KV_TOO_MANY,   /* it has more entries or bytes than the store takes at once */
    KV_LEASE_GONE, /* it puts a key under a lease that has ended */
    KV_REFUSED,    /* another reason, which the module that asks tells people */
    /* Nobody knows: it may have been applied, may be applied later, or never. */
    KV_UNKNOWN,
};

struct kv_pair {
    struct kv_bytes key, value;
    uint64_t created, changed; /* revisions */
    uint64_t
        version; /* how often the key was put since it was created: 1 for the first time */
};

/* What one op found: keys for a GET or GET_ALL, nothing for others. */
struct kv_result {
    const struct kv_pair *pairs;
    size_t count;
    bool more; /* `limit` left some out */
};

struct kv_answer {
    enum kv_outcome outcome;
    bool by_store; /* with KV_REFUSED: the store said so. False: it was not reached */
    /* The rest is only set with KV_ANSWERED. */
    uint64_t cluster;  /* the store's id */
    uint64_t revision; /* of the store, after this request; 0 for a KV_MEMBERS */
    uint64_t term;     /* of its leader */
    bool held;         /* the comparisons did, so the results are those of `then` */
    const struct kv_result *results;
    size_t result_count;
    uint64_t lease; /* of a KV_GRANT */
    /* Of a KV_MEMBERS: their ids, in no order. A member keeps its id for as long as it belongs to the store. A store that begins anew
     * from a backup, or from nothing, has other members. One that was started anew from one old member (--force-new-cluster)
     * has that member alone. etcd 3.4 answers as the asked member knows it, which may be a moment behind. Some
     * versions permit it to root alone, and then it is KV_REFUSED for other users. */
    const uint64_t *members;
    size_t member_count;
};

#endif
