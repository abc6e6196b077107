/* tests/unit/replica/core/entries/test_entries.c: entries that were put and not dropped are there, in whatever order the blocks come. */
#include <criterion/criterion.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "replica/core/checkpoint.h"
#include "replica/core/entries/entries.h"
#include "replica/core/internal.h"
#include "tests/lib/golden.h"
#include "tests/lib/history.h"

enum { NODES = 3, STEPS = 400, KEYS = 3, ORDERS = 20, PUTS_MAX = STEPS, NOW_MS = 5000 };

/* A node writes its own stream, and knows of each other one up to `seen`. */
struct node {
    struct core *core;
    struct history log;
    size_t seen[NODES];
};

static struct node node[NODES];

static struct core *core_of(uint8_t name, uint64_t stream)
{
    const struct core_config config = history_config(name, stream);
    struct core *core = core_new(&config);

    cr_assert_not_null(core);
    return core;
}

static void set_up(void)
{
    cr_assert_geq(sodium_init(), 0);
    for (size_t i = 0; i < NODES; i++)
        node[i] = (struct node){.core = core_of((uint8_t)i, 100 + i)};
    srand(1);
}

static void tear_down(void)
{
    for (size_t i = 0; i < NODES; i++) {
        core_free(node[i].core);
        history_free(&node[i].log);
    }
}

TestSuite(entries, .init = set_up, .fini = tear_down);

static void write_op(struct node *at, struct op op)
{
    op.format = BLOCK_FORMAT;
    cr_assert_eq(entries_check(&op), ERR_OK);
    core_write(at->core, &op);
    history_commit(&at->log, at->core, NOW_MS, history_no_reply, NULL);
}

static void put(struct node *at, const char *key, uint64_t id, uint64_t when_ms,
                const char *text)
{
    const struct entry entry = {.id = history_id(id),
                                .rank = when_ms,
                                .text = text,
                                .text_len = (uint8_t)strlen(text)};

    write_op(at,
             entries_put_op(COMPONENT_NOTES, OP_PUT, key, (uint8_t)strlen(key), &entry));
}

static void drop(struct node *at, const char *key, const struct entry *entry)
{
    write_op(at, entries_drop_op(COMPONENT_NOTES, key, (uint8_t)strlen(key), entry));
}

static const struct ordered_map *notes(const struct core *core)
{
    return core_component_state(core, COMPONENT_NOTES);
}

static bool find(const struct core *core, const char *key, uint64_t id,
                 struct entry *entry)
{
    const struct id wanted = history_id(id);

    return entries_find(notes(core), key, (uint8_t)strlen(key), &wanted, entry);
}

static void hear(struct core *core, const struct history *from, size_t block)
{
    cr_assert_eq(core_replay(core, from->blocks[block].bytes, from->blocks[block].len),
                 ERR_OK);
}

static struct writer state_of(struct core *core)
{
    size_t max = core_encoded_max(core);
    struct writer w = writer_of(malloc(max), max);

    cr_assert_not_null(w.start);
    core_encode_state(core, &w);
    cr_assert_not(w.full);
    return w;
}

static void expect_same(struct core *a, struct core *b)
{
    struct writer one = state_of(a), two = state_of(b);

    cr_assert_eq(one.len, two.len);
    cr_expect_arr_eq(one.start, two.start, one.len);
    free(one.start);
    free(two.start);
}

Test(entries, the_one_that_was_asked_for_last_comes_first)
{
    struct entries_cursor c;
    struct entry e;

    put(&node[0], "color", 1, 10, "red");
    put(&node[0], "color", 2, 30, "green");
    put(&node[0], "color", 3, 20, "blue");
    c = entries_of(notes(node[0].core), "color", 5);
    for (const char *text = "gbr"; *text != '\0'; text++) {
        cr_assert(entries_next(&c, &e));
        cr_expect_eq(e.text[0], *text);
    }
    cr_expect_not(entries_next(&c, &e));
    cr_expect_not(find(node[0].core, "colors", 1, &e));
}

Test(entries, a_drop_that_comes_before_its_entry_waits_for_it)
{
    struct core *late = core_of(9, 999);
    struct entry e;

    put(&node[0], "color", 1, 10, "red");
    hear(node[1].core, &node[0].log, 0);
    cr_assert(find(node[1].core, "color", 1, &e));
    drop(&node[1], "color", &e);
    cr_expect_not(find(node[1].core, "color", 1, &e));
    hear(late, &node[1].log, 0);
    cr_expect_not(find(late, "color", 1, &e), "the drop is no entry");
    hear(late, &node[0].log, 0);
    cr_expect_not(find(late, "color", 1, &e));
    expect_same(late, node[1].core);
    cr_expect_eq(ordered_map_count(notes(late)), 0, "nothing is left of either");
    core_free(late);
}

/* ---- random histories ---- */

static const char *const keys[KEYS] = {"color", "size",
                                       "a-note-of-64-letters-that-is-as-long"};
static struct {
    struct entry entry;
    bool dropped;
} made[PUTS_MAX];
static size_t put_count;

static void put_any(struct node *at)
{
    const char *key = keys[put_count % KEYS];

    put(at, key, put_count + 1, (uint64_t)(rand() % 50), "text");
    cr_assert(find(at->core, key, put_count + 1, &made[put_count].entry));
    put_count++;
}

/* One that the node knows. Another one may have dropped it, too. */
static void drop_any(struct node *at)
{
    size_t i = (size_t)rand() % (put_count + 1);
    struct entry e;

    if (i == put_count || !find(at->core, keys[i % KEYS], i + 1, &e))
        return;
    drop(at, keys[i % KEYS], &e);
    made[i].dropped = true;
}

static void step(void)
{
    size_t to = (size_t)rand() % NODES, from = (size_t)rand() % NODES;

    if (from != to && node[to].seen[from] < node[from].log.count)
        hear(node[to].core, &node[from].log, node[to].seen[from]++);
    else if (rand() % 2 == 0)
        put_any(&node[to]);
    else
        drop_any(&node[to]);
}

/* All blocks, those of each stream in their order, and otherwise in any. */
static struct core *replayed(void)
{
    struct core *core = core_of(9, 999);
    size_t seen[NODES] = {0}, left = 0;

    for (size_t i = 0; i < NODES; i++)
        left += node[i].log.count;
    while (left > 0) {
        size_t from = (size_t)rand() % NODES;

        if (seen[from] == node[from].log.count)
            continue;
        hear(core, &node[from].log, seen[from]++);
        left--;
    }
    return core;
}

Test(entries, the_state_is_what_was_put_and_not_dropped_in_whatever_order_blocks_come)
{
    struct core *first;

    for (int i = 0; i < STEPS; i++)
        step();
    first = replayed();
    for (size_t i = 0; i < put_count; i++) {
        struct entry e;

        cr_expect_eq(find(first, keys[i % KEYS], i + 1, &e), !made[i].dropped, "%zu", i);
    }
    for (int i = 0; i < ORDERS; i++) {
        struct core *core = replayed();

        expect_same(first, core);
        core_free(core);
    }
    core_free(first);
}

/* ---- what is stored ---- */

Test(entries, they_are_in_checkpoints_and_older_versions_do_not_see_that_there_are_none)
{
    struct writer none = state_of(node[0].core), w;
    struct core *core = core_of(9, 999);
    struct entry e;
    struct reader r;

    put(&node[0], "color", 1, 10, "red");
    cr_expect_eq(node[0].log.blocks[0].bytes[0], 5, "the format");
    w = state_of(node[0].core);
    r = reader_of(w.start, w.len);
    cr_assert_eq(core_decode_state(core, &r, 1), ERR_OK);
    cr_expect(find(core, "color", 1, &e));
    expect_same(core, node[0].core);
    cr_expect_lt(none.len, w.len);
    free(none.start);
    free(w.start);
    core_free(core);
}

Test(entries, what_no_node_would_have_written_is_refused)
{
    const struct entry entry = {
        .at = {history_id(1), 1}, .id = history_id(2), .text = ""};
    struct op good = entries_put_op(COMPONENT_NOTES, OP_PUT, "color\0of", 8, &entry), op;

    good.format = BLOCK_FORMAT;
    cr_expect_eq(entries_check(&good), ERR_OK);
    op = good;
    op.format = FORMAT_VOTES;
    cr_expect_eq(entries_check(&op), ERR_VERSION);
    op = good;
    op.kind = OP_ADD;
    cr_expect_eq(entries_check(&op), ERR_VERSION);
    op = good;
    op.key = "col or\0of";
    cr_expect_eq(entries_check(&op), ERR_MALFORMED);
    op = good;
    op.value = -1;
    cr_expect_eq(entries_check(&op), ERR_MALFORMED);
    op = entries_drop_op(COMPONENT_NOTES, "color", 5, &entry);
    op.format = BLOCK_FORMAT;
    cr_expect_eq(entries_check(&op), ERR_OK);
    op.text_len--;
    cr_expect_eq(entries_check(&op), ERR_MALFORMED);
}

/* A put, a claim with an end and `of`, and a drop of the first. */
Test(entries, the_same_entries_make_the_same_bytes_as_ever_and_are_read_for_ever)
{
    const struct entry claim = {.id = history_id(2),
                                .rank = 1700000000123,
                                .ends_ms = 1700000060123,
                                .text = "paid",
                                .text_len = 4};
    struct core *core = core_of(9, 999);
    struct writer w;
    struct entry e;
    uint8_t *golden;
    size_t len;

    put(&node[0], "color", 1, 1700000000000, "red");
    write_op(&node[0],
             entries_put_op(COMPONENT_NOTES, OP_CLAIM, "order\0A-17", 10, &claim));
    cr_assert(find(node[0].core, "color", 1, &e));
    drop(&node[0], "color", &e);
    for (size_t i = 0; i < 3; i++) {
        static const char *const names[] = {"block-5-put", "block-5-claim",
                                            "block-5-drop"};

        cr_expect_eq(golden_differs(TESTS_DIR, names[i], node[0].log.blocks[i].bytes,
                                    node[0].log.blocks[i].len),
                     -1, "%s", names[i]);
        golden = golden_read(TESTS_DIR, names[i], &len);
        cr_expect_eq(core_replay(core, golden, len), ERR_OK);
        free(golden);
    }
    w = state_of(core);
    cr_expect_eq(golden_differs(TESTS_DIR, "state-notes-1", w.start, w.len), -1);
    free(w.start);
    expect_same(core, node[0].core);
    core_free(core);
}
