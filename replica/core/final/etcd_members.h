/* replica/core/final/etcd_members.h: which members etcd consists of, as its own key PREFIX/NAME/members says it. No I/O.
 *
 * An etcd that was started anew from one old member (--force-new-cluster), or from a backup, may lack what it told before, and
 * give numbers again. Its revisions need not show that to a node that was away as well. But its members do: they agree on each
 * change of their number, so of those that were there at the last look more than half are there at the next one. */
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
    uint64_t epoch; /* in which they were noted; 0: never */
    size_t count;   /* 0: they are not known */
    uint64_t id[KV_MEMBERS_MAX];
};

/* Of more than KV_MEMBERS_MAX none is kept. */
void kv_members_take(struct kv_members *m, const struct kv_answer *answer);
void kv_members_put(const struct kv_members *m, struct writer *w);
/* ERR_MALFORMED */
enum err kv_members_get(const struct kv_bytes *value, struct kv_members *m);
/* True if both have the same members. */
bool kv_members_equal(const struct kv_members *a, const struct kv_members *b);
/* True if `old` can have become `now` by changes that the members agreed on. */
bool kv_members_follow(const struct kv_members *old, const struct kv_members *now);

#endif
