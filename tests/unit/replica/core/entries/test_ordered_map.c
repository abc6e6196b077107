/* tests/unit/replica/core/entries/test_ordered_map.c: keys with bytes: the same whatever way they came about, and in a checkpoint as of its moment. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/block/crypto.h"
#include "replica/core/entries/ordered_map.h"

enum { KEYS = 40, CHANGES = 4000, WHOLE = 1 << 20 };

static struct ordered_map *state, *other;

static void set_up(void)
{
    state = ordered_map_create(0, crypto_real.hash);
    other = ordered_map_create(0, crypto_real.hash);
    cr_assert(state != NULL && other != NULL);
    srand(1);
}

static void tear_down(void)
{
    ordered_map_destroy(state);
    ordered_map_destroy(other);
}

TestSuite(keyed, .init = set_up, .fini = tear_down);

static void set(struct ordered_map *k, const char *key, const char *value)
{
    cr_assert(ordered_map_set(k, key, (uint8_t)strlen(key), (const uint8_t *)value,
                              (uint32_t)strlen(value)));
}

static void expect_value(const struct ordered_map *k, const char *key, const char *value)
{
    struct ordered_map_value got = ordered_map_get(k, key, (uint8_t)strlen(key));

    if (value == NULL) {
        cr_expect_null(got.bytes, "%s", key);
        return;
    }
    cr_assert_not_null(got.bytes, "%s", key);
    cr_expect_eq(got.len, strlen(value));
    cr_expect_arr_eq(got.bytes, value, got.len);
}

static struct writer encoded(struct ordered_map *k)
{
    struct writer w = writer_of(malloc(WHOLE), WHOLE);

    cr_assert_not_null(w.start);
    ordered_map_encode(k, &w);
    cr_assert_not(w.full);
    cr_expect_leq(w.len, ordered_map_encoded_max(k));
    return w;
}

static void expect_same(struct writer a, struct writer b)
{
    cr_assert_eq(a.len, b.len);
    cr_expect_arr_eq(a.start, b.start, a.len);
    free(a.start);
    free(b.start);
}

static void expect_equal(struct ordered_map *a, struct ordered_map *b)
{
    struct hash one, two;

    ordered_map_digest(a, crypto_real.hash, &one);
    ordered_map_digest(b, crypto_real.hash, &two);
    cr_expect_arr_eq(one.byte, two.byte, sizeof one.byte);
    expect_same(encoded(a), encoded(b));
}

/* One of some keys gets another value, or goes. */
static void change(struct ordered_map *k)
{
    char key[8], value[16];

    snprintf(key, sizeof key, "k%d", rand() % KEYS);
    snprintf(value, sizeof value, "%.*d", rand() % 12, rand() % 10);
    set(k, key, rand() % 3 == 0 ? "" : value);
}

static bool is_good(const uint8_t *bytes, uint32_t len)
{
    return len > 0 && bytes[0] != '!';
}

static enum err decode(struct ordered_map *k, const void *bytes, size_t len, size_t items)
{
    struct reader r = reader_of(bytes, len);
    enum err err = ordered_map_decode_begin(k, &r, 1);

    if (err == ERR_OK)
        do
            err = ordered_map_decode_step(k, &r, items, is_good);
        while (err == ERR_AGAIN);
    return err == ERR_OK && !reader_done(&r) ? ERR_MALFORMED : err;
}

Test(keyed, a_value_is_there_until_it_is_replaced_or_goes)
{
    set(state, "a", "1");
    set(state, "b", "two");
    set(state, "a", "one");
    expect_value(state, "a", "one");
    expect_value(state, "b", "two");
    expect_value(state, "", NULL);
    set(state, "b", "");
    expect_value(state, "b", NULL);
    set(state, "c", "");
    cr_expect_eq(ordered_map_count(state), 1);
}

Test(keyed, keys_come_in_the_order_of_their_bytes)
{
    static const char *const keys[] = {"a", "a\x01", "ab", "b", "\xff"};
    struct ordered_map_cursor at = {.key = ""};

    for (size_t i = 5; i-- > 0;)
        set(state, keys[i], "1");
    for (size_t i = 0; i < 5; i++) {
        cr_assert(ordered_map_next(state, at.key, at.key_len, &at));
        cr_expect_eq(at.key_len, strlen(keys[i]));
        cr_expect_arr_eq(at.key, keys[i], at.key_len, "%zu", i);
    }
    cr_expect_not(ordered_map_next(state, at.key, at.key_len, &at));
}

Test(keyed, what_holds_the_same_has_the_same_bytes_and_digest_whatever_came_before)
{
    struct ordered_map_cursor at = {.key = ""};

    for (int i = 0; i < CHANGES; i++)
        change(state);
    while (ordered_map_next(state, at.key, at.key_len, &at))
        cr_assert(
            ordered_map_set(other, at.key, at.key_len, at.value.bytes, at.value.len));
    expect_equal(state, other);
    change(state);
    set(state, "new", "1");
    set(state, "new", "");
}

Test(keyed, a_snapshot_is_as_of_the_moment_when_it_began)
{
    for (int turn = 0; turn < 200; turn++) {
        struct writer before, w = writer_of(malloc(WHOLE), WHOLE);
        bool over;

        for (int i = 0; i < KEYS; i++)
            change(state);
        before = encoded(state);
        ordered_map_snapshot_begin(state);
        do {
            for (int i = rand() % 20; i > 0; i--)
                change(state);
            over = ordered_map_snapshot_step(state, &w, 1 + (size_t)rand() % 5);
        } while (!over);
        cr_assert_not(w.full);
        expect_same(before, w);
        expect_same(encoded(state), encoded(state));
    }
}

Test(keyed, a_checkpoint_is_read_in_pieces)
{
    struct writer w;

    for (int i = 0; i < CHANGES; i++)
        change(state);
    w = encoded(state);
    cr_assert_eq(decode(other, w.start, w.len, 3), ERR_OK);
    expect_equal(state, other);
    free(w.start);
}

Test(keyed, what_no_node_would_have_written_is_malformed)
{
    static const struct {
        const char *bytes;
        size_t len;
        enum err err;
    } rows[] = {
        {"\1\1a\1x", 5, ERR_OK},
        {"\2\1a\1x\1b\1x", 9, ERR_OK},
        {"\0", 1, ERR_MALFORMED},                     /* what is empty is left out */
        {"\2\1b\1x\1a\1x", 9, ERR_MALFORMED},         /* disorder */
        {"\2\1a\1x\1a\1x", 9, ERR_MALFORMED},         /* a key twice */
        {"\1\0\1x", 4, ERR_MALFORMED},                /* no key */
        {"\1\1a\0", 4, ERR_MALFORMED},                /* no value */
        {"\1\1a\1!", 5, ERR_MALFORMED},               /* a bad one */
        {"\1\1a\2x", 5, ERR_MALFORMED},               /* one that is cut off */
        {"\xff\xff\xff\x7f\1a\1x", 8, ERR_MALFORMED}, /* more keys than bytes */
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct ordered_map *k = ordered_map_create(0, crypto_real.hash);

        cr_expect_eq(decode(k, rows[i].bytes, rows[i].len, 1), rows[i].err, "%zu", i);
        ordered_map_destroy(k);
    }
}

Test(keyed, it_is_freed_in_pieces)
{
    for (int i = 0; i < CHANGES; i++)
        change(state);
    cr_expect_not(ordered_map_clear(state, 1));
    while (!ordered_map_clear(state, 5))
        continue;
}
