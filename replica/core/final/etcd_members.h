/* replica/core/final/etcd_members.h: etcd's member list, as recorded in its key
 * PREFIX/NAME/members. No I/O.
 *
 * An etcd that was restored from a backup, or restarted from one old member
 * (--force-new-cluster), may have lost acknowledged writes and would give out numbers
 * twice. A node that was down at the same time cannot always detect this from revisions,
 * but it can from the member list. Normal membership changes go through consensus, so
 * more than half of the members seen at one check are still there at the next. */
#ifndef REPLICA_CORE_FINAL_ETCD_MEMBERS_H
#define REPLICA_CORE_FINAL_ETCD_MEMBERS_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/byte.h"
#include "common/base/err.h"
#include "replica/core/kv.h"

enum {
    KV_MEMBERS_MAX = 32,
    KV_MEMBERS_VALUE_MAX = 1 + 10 + 1 + 8 * KV_MEMBERS_MAX,
};

struct kv_members {
    uint64_t epoch; /* epoch in which the list was recorded; 0 if never */
    size_t count;   /* 0 if the members are unknown */
    uint64_t id[KV_MEMBERS_MAX];
};

/* Copies the member ids from a KV_MEMBERS response. A list longer than ETCD_MEMBERS_MAX
 * is treated as unknown. */
void kv_members_take(struct kv_members *m, const struct kv_answer *response);
void kv_members_put(const struct kv_members *m, struct writer *w);
/* Errors: ERR_MALFORMED. */
enum err kv_members_get(const struct kv_bytes *value, struct kv_members *m);
/* Returns true if both lists have the same members, in any order. */
bool kv_members_equal(const struct kv_members *a, const struct kv_members *b);
/* Returns true if `now` can have evolved from `old` by normal membership changes: it
 * keeps a majority of `old`, or either list is unknown. */
bool kv_members_follow(const struct kv_members *old, const struct kv_members *now);

#endif
