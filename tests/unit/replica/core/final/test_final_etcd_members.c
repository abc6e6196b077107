/* tests/unit/replica/core/final/test_final_etcd_members.c: may an etcd with these members go on from one with those? */
#include <criterion/criterion.h>
#include <string.h>

#include "replica/core/final/etcd_members.h"

static struct etcd_member_list members(const char *names)
{
    struct etcd_member_list m = {.epoch = 7, .count = strlen(names)};

    for (size_t i = 0; i < m.count; i++)
        m.id[i] = (uint64_t)names[i];
    return m;
}

static bool follow(const char *old, const char *now)
{
    const struct etcd_member_list before = members(old), after = members(now);

    return etcd_members_can_follow(&before, &after);
}

Test(kv_members, one_comes_or_goes_at_a_time)
{
    cr_expect(follow("abc", "abc"));
    cr_expect(follow("abc", "cab"));
    cr_expect(follow("abc", "ab"));
    cr_expect(follow("abc", "abd"));
    cr_expect(follow("a", "ab"));
}

Test(kv_members, one_old_member_alone_or_new_ones_are_another_etcd)
{
    cr_expect_not(follow("abc", "c"));
    cr_expect_not(follow("ab", "b"));
    cr_expect_not(follow("abc", "def"));
    cr_expect_not(follow("a", "b"));
}

Test(kv_members, nothing_is_said_of_members_that_are_not_known)
{
    cr_expect(follow("", "abc"));
    cr_expect(follow("abc", ""));
}

Test(kv_members, a_value_is_read_as_it_was_written)
{
    const struct etcd_member_list said = members("abc");
    uint8_t bytes[ETCD_MEMBERS_VALUE_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct etcd_member_list read;

    etcd_members_encode(&said, &w);
    cr_assert_eq(etcd_members_decode(&(struct kv_bytes){bytes, w.len}, &read), ERR_OK);
    cr_expect_eq(read.epoch, 7);
    cr_expect(etcd_members_equal(&said, &read));
    cr_expect_eq(etcd_members_decode(&(struct kv_bytes){bytes, w.len - 1}, &read),
                 ERR_MALFORMED);
    bytes[0]++;
    cr_expect_eq(etcd_members_decode(&(struct kv_bytes){bytes, w.len}, &read),
                 ERR_MALFORMED);
}
