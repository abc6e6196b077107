/* tests/simulation/etcd/store.h: a simulated etcd, which answers each request as etcd 3.4 does, at once. Nothing is random, and
 * its clock is the caller's. store_net.h is the slow and faulty way to it.
 * tests/servers/test_simulated_etcd.py compares its answers with those of a real etcd. One difference is known: etcd does not notice
 * that a list puts a key and deletes it if it deletes all keys, or all that begin with 0xff bytes. This store refuses it. */
#ifndef SIMULATION_ETCD_STORE_H
#define SIMULATION_ETCD_STORE_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/core/kv.h"
#include "tests/simulation/etcd/revisions.h"

enum {
    STORE_FIRST_REVISION = 1, /* of an empty store */
    STORE_FIRST_TERM = 2,     /* of a new cluster's first leader */
    STORE_TTL_MIN_S = 2,      /* a shorter lease lasts so long */
    STORE_MEMBERS = 3,        /* of a new store */
    STORE_MEMBERS_MAX = 16,
};

struct store;

/* An empty one; cluster: its id. */
struct store *store_new(uint64_t cluster);
void store_free(struct store *s);

/* Does the request, and answers it. The answer is good until the next call with this store. */
const struct kv_response *store_ask(struct store *s, const struct kv_request *request);
/* The same, by a member that has revisions of its own: in the request, and in the answer. */
const struct kv_response *store_ask_member(struct store *s, const struct revisions *as,
                                           const struct kv_request *request);

/* It is now_ms, and never less than before. Leases that have run out end in their order. Each deletes its keys, in one
 * revision. */
void store_set_time(struct store *s, uint64_t now_ms);

/* Forgets what was before this revision, which can still be read. Returns false, as etcd refuses it, if that was done
 * before, or if the store has not come to this revision yet. */
bool store_compact(struct store *s, uint64_t revision);

/* Another program deletes so many keys of its own, and then the history up to there is forgotten. */
void store_lose(struct store *s, uint64_t changes);

/* At now_ms it gets a new leader. No lease ended while it had none, and all last their whole time again. */
void store_next_term(struct store *s, uint64_t now_ms);

/* A backup, to be freed. */
struct store *store_copy(const struct store *s);
/* A new cluster, with as many new members, begins with what a copy of this store, or of another one, holds. Its leases last
 * their whole time again. cluster: its id. It may be the old one, since etcd makes it from the members' configuration. */
void store_restore(struct store *s, const struct store *copy, uint64_t cluster);
/* A new cluster, with as many new members, begins with nothing. */
void store_empty(struct store *s, uint64_t cluster);

/* The store consists of these members from now on, 1 to STORE_MEMBERS_MAX: some were added or removed, or it was started anew
 * from an old one (--force-new-cluster). A new store has the ids 1 to STORE_MEMBERS. No new member gets an id that was here. */
void store_set_members(struct store *s, const uint64_t *ids, size_t count);

/* One member, of several, is removed; and a new one is added, which has no id that was here. */
void store_remove_member(struct store *s, size_t index);
void store_add_member(struct store *s);
size_t store_members(const struct store *s);

/* It is started anew from one old member (--force-new-cluster), whose data is the copy. The cluster's id and this member's, the first
 * one's, stay, and the term grows. */
void store_force(struct store *s, const struct store *copy);

uint64_t store_revision(const struct store *s);

#endif
