/* tests/unit/simulation/etcd/test_store.c: Tests that the simulated store behaves like
 * etcd. tests/servers/final_numbers/test_simulated_etcd.py compares it with a real one. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "tests/simulation/etcd/store.h"

enum { CLUSTER = 7 };

static struct store *s;

static void set_up(void)
{
    s = store_new(CLUSTER);
}

static void tear_down(void)
{
    store_free(s);
}

TestSuite(store, .init = set_up, .fini = tear_down);

static struct kv_bytes text(const char *word)
{
    return (struct kv_bytes){word, strlen(word)};
}

static struct kv_op put(const char *key, const char *value)
{
    return (struct kv_op){.kind = KV_PUT, .key = text(key), .value = text(value)};
}

static struct kv_op put_with_lease(const char *key, uint64_t lease)
{
    return (struct kv_op){.kind = KV_PUT, .key = text(key), .lease = lease};
}

static struct kv_op get_at(const char *key, uint64_t revision)
{
    return (struct kv_op){.kind = KV_GET, .key = text(key), .revision = revision};
}

static struct kv_op get(const char *key)
{
    return get_at(key, 0);
}

static struct kv_op get_prefix(const char *prefix, const char *after, uint32_t limit)
{
    return (struct kv_op){
        .kind = KV_GET_PREFIX, .key = text(prefix), .after = text(after), .limit = limit};
}

static struct kv_op delete_prefix(const char *prefix)
{
    return (struct kv_op){.kind = KV_DELETE_PREFIX, .key = text(prefix)};
}

static const struct kv_response *execute(const struct kv_txn *txn)
{
    return store_execute(s, &(struct kv_request){.kind = KV_TXN, .txn = *txn});
}

/* Executes the given ops as a transaction without comparisons. */
#define DO(...)                                                                    \
    execute(&(struct kv_txn){.then = (struct kv_op[]){__VA_ARGS__},                \
                             .then_count = sizeof((struct kv_op[]){__VA_ARGS__}) / \
                                           sizeof(struct kv_op)})

static const struct kv_response *compare(const struct kv_compare *compares, size_t count)
{
    const struct kv_op then = put("then", ""), otherwise = put("otherwise", "");

    return execute(&(struct kv_txn){.compares = compares,
                                    .then = &then,
                                    .otherwise = &otherwise,
                                    .compare_count = count,
                                    .then_count = 1,
                                    .otherwise_count = 1});
}

static uint64_t grant(uint64_t ttl_s)
{
    const struct kv_response *a =
        store_execute(s, &(struct kv_request){.kind = KV_GRANT, .ttl_s = ttl_s});

    cr_assert_eq(a->outcome, KV_OK);
    return a->lease;
}

/* Formats the pairs that the op at index `op` returned, as "key=value " for each. */
static const char *pairs_of(const struct kv_response *a, size_t op)
{
    static char all[256];
    size_t len = 0;

    cr_assert_eq(a->outcome, KV_OK);
    cr_assert_lt(op, a->result_count);
    all[0] = '\0';
    for (size_t i = 0; i < a->results[op].count; i++) {
        const struct kv_pair *pair = &a->results[op].pairs[i];

        len += (size_t)snprintf(all + len, sizeof all - len, "%.*s=%.*s ",
                                (int)pair->key.len, (const char *)pair->key.bytes,
                                (int)pair->value.len, (const char *)pair->value.bytes);
    }
    return all;
}

/* ---- revisions ---- */

Test(store, a_new_store_is_at_revision_1)
{
    const struct kv_response *a = DO(get("a"));

    cr_assert_eq(a->revision, 1u);
    cr_assert_eq(a->cluster_id, (uint64_t)CLUSTER);
    cr_assert_str_empty(pairs_of(a, 0));
}

Test(store, all_changes_of_a_transaction_share_one_revision)
{
    cr_assert_eq(DO(put("a", "1"), put("b", "1"), delete_prefix("c"))->revision, 2u);
    cr_assert_eq(DO(put("a", "2"), delete_prefix("b"))->revision, 3u);
}

Test(store, a_transaction_that_changes_nothing_keeps_the_revision)
{
    DO(put("a", "1"));
    cr_assert_eq(DO(get("a"), get_prefix("", "", 0))->revision, 2u);
    cr_assert_eq(DO(delete_prefix("b"))->revision, 2u, "it deletes nothing");
    cr_assert_eq(execute(&(struct kv_txn){0})->revision, 2u);
}

Test(store, putting_the_same_value_advances_the_revision)
{
    DO(put("a", "1"));
    cr_assert_eq(DO(put("a", "1"))->revision, 3u);
}

Test(store, a_key_has_a_create_revision_a_mod_revision_and_a_version)
{
    const struct kv_pair *pair;

    DO(put("a", "1"));
    DO(put("b", "1"));
    DO(put("a", "2"));
    pair = DO(get("a"))->results[0].pairs;
    cr_assert_eq(pair->create_revision, 2u);
    cr_assert_eq(pair->mod_revision, 4u);
    cr_assert_eq(pair->version, 2u);
}

Test(store, a_deleted_key_restarts_at_version_1_when_put_again)
{
    const struct kv_pair *pair;

    DO(put("a", "1"));
    DO(put("a", "2"));
    DO(delete_prefix("a"));
    cr_assert_str_empty(pairs_of(DO(get("a")), 0));
    DO(put("a", "3"));
    pair = DO(get("a"))->results[0].pairs;
    cr_assert_eq(pair->create_revision, 5u);
    cr_assert_eq(pair->version, 1u);
}

/* ---- transactions ---- */

Test(store, the_then_branch_runs_only_if_all_comparisons_succeed)
{
    const struct kv_compare unchanged = {text("a"), KV_VERSION_IS, .version = 1},
                            absent = {text("b"), KV_VERSION_IS, .version = 0},
                            wrong = {text("a"), KV_VALUE_IS, .value = text("2")};

    DO(put("a", "1"));
    cr_assert(compare((struct kv_compare[]){unchanged, absent}, 2)->succeeded);
    cr_assert_not(compare((struct kv_compare[]){unchanged, wrong}, 2)->succeeded);
    cr_assert_str_eq(pairs_of(DO(get("then"), get("otherwise")), 0), "then= ");
    cr_assert_eq(DO(get("otherwise"))->results[0].pairs->mod_revision, 4u);
}

Test(store, an_empty_value_differs_from_a_missing_key)
{
    const struct kv_compare empty = {text("a"), KV_VALUE_IS, .value = text("")};

    cr_assert_not(compare(&empty, 1)->succeeded);
    DO(put("a", ""));
    cr_assert(compare(&empty, 1)->succeeded);
}

Test(store, each_op_sees_the_effects_of_earlier_ops)
{
    const struct kv_response *a;

    DO(put("a", "1"), put("b", "1"));
    a = DO(get("a"), put("a", "2"), get("a"), delete_prefix("b"), get_prefix("", "", 0));
    cr_assert_str_eq(pairs_of(a, 0), "a=1 ");
    cr_assert_str_eq(pairs_of(a, 2), "a=2 ");
    cr_assert_str_eq(pairs_of(a, 4), "a=2 ");
}

Test(store, a_branch_cannot_put_a_key_twice_or_put_and_delete_it)
{
    const struct kv_op twice[] = {put("a", "1"), put("a", "2")};

    cr_assert_eq(DO(put("a", "1"), put("a", "2"))->outcome, KV_REFUSED);
    cr_assert_eq(DO(put("ab", "1"), delete_prefix("a"))->outcome, KV_REFUSED);
    cr_assert_eq(DO(delete_prefix("a"), put("ab", "1"))->outcome, KV_REFUSED);
    cr_assert_eq(
        execute(&(struct kv_txn){.otherwise = twice, .otherwise_count = 2})->outcome,
        KV_REFUSED, "although that list is not done");
    cr_assert_eq(store_revision(s), 1u, "nothing was done");
}

Test(store, both_branches_may_put_the_same_key)
{
    const struct kv_op one = put("a", "1");

    cr_assert_eq(execute(&(struct kv_txn){.then = &one,
                                          .otherwise = &one,
                                          .then_count = 1,
                                          .otherwise_count = 1})
                     ->outcome,
                 KV_OK);
}

Test(store, a_branch_is_limited_to_KV_OPS_MAX_ops)
{
    struct kv_op gets[KV_OPS_MAX + 1];

    for (size_t i = 0; i <= KV_OPS_MAX; i++)
        gets[i] = get("a");
    cr_assert_eq(
        execute(&(struct kv_txn){.then = gets, .then_count = KV_OPS_MAX})->outcome,
        KV_OK);
    cr_assert_eq(
        execute(&(struct kv_txn){.otherwise = gets, .otherwise_count = KV_OPS_MAX + 1})
            ->outcome,
        KV_TOO_LARGE);
}

Test(store, a_request_is_limited_to_KV_BYTES_MAX_bytes)
{
    static char bytes[KV_BYTES_MAX];
    struct kv_op big = {.kind = KV_PUT, .key = text("a"), .value = {bytes, KV_BYTES_MAX}};

    cr_assert_eq(DO(big)->outcome, KV_TOO_LARGE);
    big.value.len--;
    cr_assert_eq(DO(big)->outcome, KV_OK);
}

/* ---- key ranges ---- */

Test(store, a_prefix_read_returns_keys_in_byte_order)
{
    DO(put("b", "1"), put("a\xff", "2"), put("a", "3"), put("ab", "4"));
    cr_assert_str_eq(pairs_of(DO(get_prefix("a", "", 0)), 0), "a=3 ab=4 a\xff=2 ");
}

Test(store, a_prefix_read_can_be_paginated)
{
    const struct kv_response *a;

    DO(put("a1", ""), put("a2", ""), put("a3", ""), put("b", ""));
    a = DO(get_prefix("a", "", 2), get_prefix("a", "a2", 2), get_prefix("a", "a3", 2));
    cr_assert_str_eq(pairs_of(a, 0), "a1= a2= ");
    cr_assert(a->results[0].more);
    cr_assert_str_eq(pairs_of(a, 1), "a3= ");
    cr_assert_not(a->results[1].more);
    cr_assert_str_empty(pairs_of(a, 2));
}

Test(store, a_page_starts_at_the_prefix_if_after_sorts_before_it)
{
    DO(put("a", ""), put("b", ""));
    cr_assert_str_eq(pairs_of(DO(get_prefix("b", "a", 0)), 0), "b= ");
}

Test(store, a_prefix_delete_removes_only_keys_with_the_prefix)
{
    DO(put("a", ""), put("ab", ""), put("b", ""));
    DO(delete_prefix("a"));
    cr_assert_str_eq(pairs_of(DO(get_prefix("", "", 0)), 0), "b= ");
}

/* ---- past revisions and compaction ---- */

Test(store, a_read_at_a_past_revision_returns_the_values_of_that_revision)
{
    struct kv_op all = get_prefix("", "", 0);

    DO(put("a", "1"));
    DO(put("a", "2"), put("b", "1"));
    DO(delete_prefix("a"));
    cr_assert_str_eq(pairs_of(DO(get_at("a", 2)), 0), "a=1 ");
    cr_assert_str_eq(pairs_of(DO(get_at("a", 3)), 0), "a=2 ");
    cr_assert_str_empty(pairs_of(DO(get_at("a", 4)), 0));
    all.revision = 3;
    cr_assert_str_eq(pairs_of(DO(all), 0), "a=2 b=1 ");
}

Test(store, reads_below_the_compacted_revision_are_refused)
{
    DO(put("a", "1"));
    DO(put("a", "2"));
    DO(put("a", "3"));
    cr_assert(store_compact(s, 3));
    cr_assert_str_eq(pairs_of(DO(get_at("a", 3)), 0), "a=2 ");
    cr_assert_eq(DO(put("b", "1"), get_at("a", 2))->outcome, KV_COMPACTED);
    cr_assert_str_empty(pairs_of(DO(get("b")), 0), "nothing of that request was done");
}

Test(store, compaction_keeps_live_keys_with_their_create_revision_and_version)
{
    const struct kv_pair *pair;

    DO(put("a", "1"));
    DO(put("a", "2"), put("b", "1"));
    DO(delete_prefix("b"));
    cr_assert(store_compact(s, 4));
    cr_assert_str_eq(pairs_of(DO(get_prefix("", "", 0)), 0), "a=2 ");
    pair = DO(get("a"))->results[0].pairs;
    cr_assert_eq(pair->create_revision, 2u);
    cr_assert_eq(pair->version, 2u);
}

Test(store, compacting_a_future_or_already_compacted_revision_is_refused)
{
    DO(put("a", "1"));
    cr_assert_not(store_compact(s, 3));
    cr_assert(store_compact(s, 2));
    cr_assert_not(store_compact(s, 2));
}

Test(store, a_read_at_a_future_revision_is_refused)
{
    cr_assert_eq(DO(put("a", "1"), get_at("a", 2))->outcome, KV_REFUSED);
    cr_assert_eq(store_revision(s), 1u);
}

Test(store, a_history_of_100000_transactions_is_read_and_written_quickly, .timeout = 10)
{
    char key[16], value[16];

    for (unsigned i = 0; i < 100000; i++) {
        snprintf(key, sizeof key, "%u", i * 7919 % 1000);
        snprintf(value, sizeof value, "%u", i);
        cr_assert_eq(DO(put(key, value), get_at(key, i / 2 + 1))->revision, i + 2);
    }
    cr_assert_str_eq(pairs_of(DO(get_at("0", 50002)), 0), "0=50000 ");
}

/* ---- leases ---- */

Test(store, an_expiring_lease_deletes_its_keys_in_one_revision)
{
    const uint64_t lease = grant(10);

    DO(put_with_lease("a", lease), put_with_lease("b", lease), put("c", ""));
    store_set_time(s, 9999);
    cr_assert_eq(store_revision(s), 2u);
    store_set_time(s, 10000);
    cr_assert_eq(store_revision(s), 3u);
    cr_assert_str_eq(pairs_of(DO(get_prefix("", "", 0)), 0), "c= ");
}

Test(store, a_lease_without_keys_expires_without_advancing_the_revision)
{
    grant(10);
    store_set_time(s, 10000);
    cr_assert_eq(store_revision(s), 1u);
}

Test(store, a_key_put_again_without_its_lease_outlives_the_lease)
{
    DO(put_with_lease("a", grant(10)));
    DO(put("a", "1"));
    store_set_time(s, 10000);
    cr_assert_str_eq(pairs_of(DO(get("a")), 0), "a=1 ");
}

Test(store, a_put_with_an_expired_lease_fails_the_whole_transaction)
{
    const uint64_t lease = grant(10);

    store_set_time(s, 10000);
    cr_assert_eq(DO(put("a", ""), put_with_lease("b", lease))->outcome, KV_LEASE_EXPIRED);
    cr_assert_eq(store_revision(s), 1u);
}

Test(store, a_short_ttl_is_raised_to_STORE_TTL_MIN_S)
{
    const uint64_t ends_ms = UINT64_C(1000) * STORE_TTL_MIN_S;

    DO(put_with_lease("a", grant(1)));
    store_set_time(s, ends_ms - 1);
    cr_assert_eq(store_revision(s), 2u);
    store_set_time(s, ends_ms);
    cr_assert_eq(store_revision(s), 3u);
}

Test(store, a_new_leader_increments_the_term_and_restarts_lease_ttls)
{
    const uint64_t term = DO(get("a"))->term;

    DO(put_with_lease("a", grant(10)));
    store_next_term(s, 15000);
    store_set_time(s, 24999);
    cr_assert_str_eq(pairs_of(DO(get("a")), 0), "a= ");
    cr_assert_eq(DO(get("a"))->term, term + 1);
    store_set_time(s, 25000);
    cr_assert_str_empty(pairs_of(DO(get("a")), 0));
}

/* ---- members ---- */

static bool is_member(uint64_t id)
{
    const struct kv_response *a =
        store_execute(s, &(struct kv_request){.kind = KV_MEMBERS});

    for (size_t i = 0; i < a->member_count; i++)
        if (a->members[i] == id)
            return true;
    return false;
}

Test(store, the_member_list_has_the_ids_that_were_set)
{
    cr_assert(is_member(1) && is_member(STORE_MEMBERS));
    store_set_members(s, (uint64_t[]){2}, 1);
    cr_assert(is_member(2));
    cr_assert_not(is_member(1));
}

Test(store, a_restored_or_reset_store_has_new_member_ids)
{
    struct store *copy = store_copy(s);

    store_restore(s, copy, CLUSTER);
    store_free(copy);
    for (uint64_t id = 1; id <= STORE_MEMBERS; id++)
        cr_assert_not(is_member(id));
    cr_assert(is_member(STORE_MEMBERS + 1));
    store_reset(s, CLUSTER);
    cr_assert_not(is_member(STORE_MEMBERS + 1));
}

/* ---- backups ---- */

Test(store, a_restore_rolls_back_data_and_revision_and_resets_the_term)
{
    struct store *copy;
    const struct kv_response *a;

    DO(put("a", "1"));
    copy = store_copy(s);
    DO(put("a", "2"));
    store_next_term(s, 0);
    store_restore(s, copy, CLUSTER);
    store_free(copy);
    a = DO(get("a"));
    cr_assert_str_eq(pairs_of(a, 0), "a=1 ");
    cr_assert_eq(a->revision, 2u);
    cr_assert_eq(a->term, (uint64_t)STORE_FIRST_TERM);
    cr_assert_eq(a->cluster_id, (uint64_t)CLUSTER);
    cr_assert_eq(DO(put("a", "3"))->revision, 3u, "which another value had before");
}

Test(store, a_restore_brings_back_leases_with_their_full_ttl)
{
    struct store *copy;

    DO(put_with_lease("a", grant(10)));
    copy = store_copy(s);
    store_set_time(s, 30000);
    store_restore(s, copy, CLUSTER);
    store_free(copy);
    store_set_time(s, 39999);
    cr_assert_str_eq(pairs_of(DO(get("a")), 0), "a= ");
    store_set_time(s, 40000);
    cr_assert_str_empty(pairs_of(DO(get("a")), 0));
}

Test(store, a_reset_store_is_empty_and_at_revision_1)
{
    DO(put("a", "1"));
    store_reset(s, CLUSTER + 1);
    cr_assert_str_empty(pairs_of(DO(get("a")), 0));
    cr_assert_eq(DO(get("a"))->revision, 1u);
    cr_assert_eq(DO(get("a"))->cluster_id, (uint64_t)CLUSTER + 1);
}

/* Reproduces behaviour observed in etcd 3.4.23. */
Test(store, a_member_that_crashed_in_a_compaction_gives_later_changes_lower_revisions)
{
    const struct kv_op both[] = {get("a"), get("b")}, earlier = get_at("b", 3);
    const struct kv_request now = {.kind = KV_TXN,
                                   .txn = {.then = both, .then_count = 2}},
                            then = {.kind = KV_TXN,
                                    .txn = {.then = &earlier, .then_count = 1}};
    struct revisions member = {.count = 0};
    const struct kv_response *a;

    DO(put("a", "1"));
    store_delete_and_compact(s, 5);
    revisions_add_crash(&member, store_revision(s), 5);
    DO(put("b", "1"));
    DO(put("b", "2"));
    a = store_execute_as(s, &member, &now);
    cr_assert_eq(a->revision, 4u, "and the others say 9");
    cr_assert_eq(a->results[0].pairs[0].mod_revision, 2u);
    cr_assert_eq(a->results[1].pairs[0].mod_revision, 4u);
    cr_assert_eq(a->results[1].pairs[0].version, 2u, "on which all members agree");
    cr_assert_str_eq(pairs_of(store_execute_as(s, &member, &then), 0), "b=1 ");
}

Test(store, force_new_cluster_keeps_the_cluster_id_and_one_member_id)
{
    const struct kv_request members = {.kind = KV_MEMBERS};
    uint64_t first = store_execute(s, &members)->members[0];
    struct store *copy = store_copy(s);
    const struct kv_response *a;

    DO(put("a", "1"));
    store_force_new_cluster(s, copy);
    store_free(copy);
    cr_assert_str_empty(pairs_of(DO(get("a")), 0));
    a = store_execute(s, &members);
    cr_assert_eq(a->member_count, 1u);
    cr_assert_eq(a->members[0], first);
    cr_assert_eq(a->cluster_id, (uint64_t)CLUSTER);
    cr_assert_gt(a->term, (uint64_t)STORE_FIRST_TERM);
}
