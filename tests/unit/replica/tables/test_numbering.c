/* tests/unit/replica/tables/test_numbering.c: notes of FINAL numbers in a block, and what they come to in a counter. */
#include <criterion/criterion.h>
#include <string.h>

#include "replica/block/component.h"
#include "replica/tables/numbering.h"
#include "tests/lib/history.h"

/* ---- a note ---- */

static struct assignment a_note(uint64_t revision, int64_t last)
{
    return (struct assignment){
        .until = {history_id(1), 7}, .last = last, .amount = 1, .revision = revision};
}

static void expect_read_again(const struct assignment *note)
{
    char text[ASSIGNMENT_TEXT_MAX];
    uint8_t len = assignment_write(note, text);
    struct assignment read;

    cr_assert_leq(len, ASSIGNMENT_TEXT_MAX);
    cr_assert_eq(assignment_read(&note->until.stream, note->last, text, len, &read),
                 ERR_OK);
    cr_expect(id_equal(&read.until.stream, &note->until.stream));
    cr_expect_eq(read.until.number, note->until.number);
    cr_expect_eq(read.last, note->last);
    cr_expect_eq(read.amount, note->amount);
    cr_expect_eq(read.revision, note->revision);
}

Test(numbering, a_note_is_read_as_it_was_written)
{
    struct assignment note = a_note(300, -5);

    expect_read_again(&note);
    note = (struct assignment){.until = {history_id(2), UINT64_MAX},
                               .last = INT64_MIN,
                               .amount = INT64_MIN,
                               .revision = UINT64_MAX};
    expect_read_again(&note);
}

/* Block, revision and amount. */
static enum err read_text(const char *text, uint8_t len)
{
    const struct id stream = history_id(1);
    struct assignment note;

    return assignment_read(&stream, 1, text, len, &note);
}

Test(numbering, a_note_has_one_encoding)
{
    cr_expect_eq(read_text("\x07\x09\x02", 3), ERR_OK);
    cr_expect_eq(read_text("\x07\x09", 2), ERR_MALFORMED, "cut");
    cr_expect_eq(read_text("", 0), ERR_MALFORMED);
    cr_expect_eq(read_text("\x07\x09\x02\x00", 4), ERR_MALFORMED, "continued");
    cr_expect_eq(read_text("\x87\x00\x09\x02", 4), ERR_MALFORMED, "a longer 7");
}

Test(numbering, a_note_is_of_a_block_and_of_a_revision)
{
    cr_expect_eq(read_text("\x00\x09\x02", 3), ERR_MALFORMED);
    cr_expect_eq(read_text("\x07\x00\x02", 3), ERR_MALFORMED);
}

/* ---- what counts and notes come to ---- */

/* Of a block: an amount that it counts, or a note. */
struct step {
    uint64_t epoch;
    int64_t amount;
    struct assignment note; /* revision 0: there is none */
};

static void take(struct numbering *n, const struct step *step)
{
    if (step->note.revision > 0)
        numbering_assign(n, step->epoch, &step->note);
    else
        numbering_count(n, step->epoch, step->amount);
}

static void expect_same(const struct numbering *a, const struct numbering *b)
{
    cr_expect_eq(a->epoch, b->epoch);
    cr_expect_eq(a->epoch_total, b->epoch_total);
    cr_expect_eq(a->assigned_epoch, b->assigned_epoch);
    cr_expect_eq(a->revision, b->revision);
    cr_expect_eq(a->last, b->last);
}

enum { STEPS = 6 };

/* Takes the steps in each order that there is. `order` is what is chosen so far. */
static void try_orders(const struct step steps[STEPS], size_t order[STEPS], size_t chosen,
                       const struct numbering *expected)
{
    struct numbering n = {0};

    for (size_t next = 0; next < STEPS && chosen < STEPS; next++) {
        bool used = false;

        for (size_t i = 0; i < chosen; i++)
            used = used || order[i] == next;
        order[chosen] = next;
        if (!used)
            try_orders(steps, order, chosen + 1, expected);
    }
    if (chosen < STEPS)
        return;
    for (size_t i = 0; i < STEPS; i++)
        take(&n, &steps[order[i]]);
    expect_same(&n, expected);
}

Test(numbering, the_order_of_arrival_makes_no_difference)
{
    const struct step steps[STEPS] = {{.epoch = 1, .amount = 100},
                                      {.epoch = 2, .amount = 5},
                                      {.epoch = 2, .amount = -2},
                                      {.epoch = 1, .note = a_note(900, 100)},
                                      {.epoch = 2, .note = a_note(20, 105)},
                                      {.epoch = 2, .note = a_note(30, 103)}};
    const struct numbering expected = {
        .epoch = 2, .epoch_total = 3, .assigned_epoch = 2, .revision = 30, .last = 103};
    size_t order[STEPS];

    try_orders(steps, order, 0, &expected);
}

/* An etcd that went back comes to the same revision again. */
Test(numbering, nor_does_it_for_two_notes_of_one_revision)
{
    const struct assignment notes[] = {a_note(20, 11), a_note(20, 15)};
    struct numbering one = {0}, other = {0};

    numbering_assign(&one, 1, &notes[0]);
    numbering_assign(&one, 1, &notes[1]);
    numbering_assign(&other, 1, &notes[1]);
    numbering_assign(&other, 1, &notes[0]);
    expect_same(&one, &other);
}

Test(numbering, counts_without_an_epoch_leave_it_empty)
{
    struct numbering n = {0};

    numbering_count(&n, 0, 5);
    cr_expect(numbering_is_empty(&n));
    numbering_count(&n, 1, 5);
    cr_expect_not(numbering_is_empty(&n));
}

Test(numbering, a_note_alone_is_kept_too)
{
    const struct assignment note = a_note(4, 12);
    struct numbering n = {0};

    numbering_assign(&n, 3, &note);
    cr_expect_not(numbering_is_empty(&n));
    cr_expect_eq(n.last, 12);
}

/* ---- in a checkpoint ---- */

static void expect_decoded_again(const struct numbering *n, size_t len)
{
    uint8_t bytes[NUMBERING_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct numbering decoded;
    struct reader r;

    numbering_encode(n, &w);
    cr_assert_not(w.full);
    cr_expect_eq(w.len, len);
    r = reader_of(bytes, w.len);
    numbering_decode(&decoded, &r);
    cr_expect(reader_done(&r));
    expect_same(&decoded, n);
    for (size_t cut = 0; cut < w.len; cut++) {
        r = reader_of(bytes, cut);
        numbering_decode(&decoded, &r);
        cr_expect_not(reader_done(&r), "%zu of %zu bytes", cut, w.len);
    }
}

Test(numbering, it_is_decoded_as_it_was_encoded)
{
    expect_decoded_again(&(struct numbering){0}, 2);
    expect_decoded_again(&(struct numbering){.epoch = 1, .epoch_total = -1}, 3);
    expect_decoded_again(
        &(struct numbering){.assigned_epoch = 1, .revision = 2, .last = 3}, 4);
    expect_decoded_again(
        &(struct numbering){UINT64_MAX, INT64_MIN, UINT64_MAX, UINT64_MAX, INT64_MIN},
        NUMBERING_MAX);
}

Test(numbering, a_noted_epoch_without_a_revision_is_malformed)
{
    const uint8_t bytes[] = {0, 1, 0, 5};
    struct reader r = reader_of(bytes, sizeof bytes);
    struct numbering n;

    numbering_decode(&n, &r);
    cr_expect_not(reader_done(&r));
}

/* Counters are written in version 2 then. */
Test(numbering, counters_of_version_3_without_any_are_malformed)
{
    /* One counter, "a", with total 5, no retirement and an empty numbering. */
    const uint8_t bytes[] = {1, 1, 'a', 10, 0, 0, 0};
    struct reader r = reader_of(bytes, sizeof bytes);
    void *state = counters_store.create(10, crypto_real.hash);

    cr_assert_eq(counters_store.decode_begin(state, &r, 3), ERR_OK);
    cr_expect_eq(counters_store.decode_step(state, &r, 10), ERR_MALFORMED);
    counters_store.destroy(state);
}
