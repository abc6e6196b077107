/* tests/unit/replica/ctl/cmd/verify/test_duplicates.c: a log in which a FINAL number was given twice is told from one in which none was. */
#include <criterion/criterion.h>
#include <sodium.h>
#include <string.h>

#include "replica/ctl/cmd/verify/duplicates.h"
#include "replica/log/wal.h"
#include "tests/lib/history.h"
#include "tests/lib/memory_disk.h"

static struct disk *disk;
static struct wal *wal;
static struct duplicates report;

static enum err ignore(void *arg, const struct wal_frame *frame)
{
    (void)arg;
    (void)frame;
    return ERR_OK;
}

static void begin(void)
{
    struct disk_make make;

    cr_assert_geq(sodium_init(), 0);
    disk = memory_disk_new();
    cr_assert_eq(wal_open(disk, WAL_SEGMENT_MIN, NULL, ignore, NULL, &wal), ERR_OK);
    cr_assert(wal_wants_segment(wal, &make));
    cr_assert_eq(disk->ops->make(disk, &make), ERR_OK);
    cr_assert_eq(disk->ops->made(disk), ERR_OK);
    cr_assert_eq(wal_segment_made(wal), ERR_OK);
}

static void end(void)
{
    wal_close(wal);
    memory_disk_free(disk);
}

TestSuite(doubled, .init = begin, .fini = end);

static void append(const void *bytes, size_t len)
{
    cr_assert_eq(wal_append(wal, bytes, len), ERR_OK);
    cr_assert_eq(wal_sync(wal), ERR_OK);
}

/* A block of one op. */
static void log_op(uint64_t stream, uint64_t number, uint64_t epoch, const char *name,
                   const struct op *op)
{
    const struct key_pair key = history_key(1);
    const struct block head = {.stream = history_id(stream),
                               .number = number,
                               .stamp_ms = 1,
                               .epoch = epoch,
                               .groups = 1};
    uint8_t bytes[1024];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct hash hash;

    block_put_head(&w, &head);
    block_put_group(&w, COMPONENT_COUNTER, name, (uint8_t)strlen(name), 0, 1);
    block_put_op(&w, op->kind, &op->id, op->value, op->text, op->text_len);
    block_seal(&w, &crypto_real, &key, &hash);
    cr_assert_not(w.full);
    append(bytes, w.len);
}

static void log_note(uint64_t stream, uint64_t number, uint64_t epoch, const char *name,
                     int64_t last, int64_t amount)
{
    const struct assignment note = {.until = {history_id(stream), 1},
                                    .last = last,
                                    .amount = amount,
                                    .revision = 100 + number};
    char text[ASSIGNMENT_TEXT_MAX];
    const struct op op = {.kind = last != 0 ? OP_NUMBERED : OP_UNNUMBERED,
                          .id = note.until.stream,
                          .value = last,
                          .text = text,
                          .text_len = assignment_write(&note, text)};

    log_op(stream, number, epoch, name, &op);
}

static void expect_none(uint64_t numbers)
{
    cr_assert_eq(duplicates_find(disk, UINT64_MAX, &report), ERR_OK);
    cr_expect_not(report.found);
    cr_expect_eq(report.checked, numbers);
}

static void expect_double(const char *counter, int64_t number, uint64_t stream0,
                          uint64_t block0, uint64_t stream1, uint64_t block1)
{
    const struct id ids[] = {history_id(stream0), history_id(stream1)};

    cr_assert_eq(duplicates_find(disk, UINT64_MAX, &report), ERR_OK);
    cr_assert(report.found);
    cr_expect_str_eq(report.counter, counter);
    cr_expect_eq(report.number, number);
    cr_expect(id_equal(&report.blocks[0].stream, &ids[0]));
    cr_expect(id_equal(&report.blocks[1].stream, &ids[1]));
    cr_expect_eq(report.blocks[0].number, block0);
    cr_expect_eq(report.blocks[1].number, block1);
}

Test(doubled, an_empty_log_gave_no_number)
{
    expect_none(0);
}

Test(doubled, numbers_of_several_nodes_and_counters_that_differ_are_good)
{
    log_note(1, 2, 5, "hits", 10, 10);
    log_note(2, 2, 5, "hits", 15, 3);
    log_note(1, 3, 5, "hits", 12, 2);
    log_note(1, 4, 5, "votes", 12, 12);
    expect_none(27);
}

Test(doubled, a_number_that_two_nodes_gave_is_named_with_both_blocks)
{
    log_note(3, 2, 5, "votes", 12, 12);
    log_note(1, 2, 5, "hits", 10, 10);
    log_note(2, 7, 5, "hits", 12, 3);
    log_note(1, 3, 5, "hits", 20, 8);
    expect_double("hits", 10, 1, 2, 2, 7);
}

Test(doubled, a_later_epoch_that_begins_too_low_is_found)
{
    log_note(1, 2, 5, "hits", 10, 10);
    log_note(1, 3, 6, "hits", 11, 1);
    expect_none(11);
    log_note(2, 2, 7, "hits", 11, 2);
    expect_double("hits", 10, 1, 2, 2, 2);
}

Test(doubled, numbers_that_a_correction_took_back_are_given_again)
{
    const struct op correction = {.kind = OP_ADD, .value = -3, .text = ""};

    log_note(1, 2, 5, "hits", 10, 10);
    log_op(2, 9, 5, "hits", &correction);
    log_note(2, 10, 5, "hits", 7, -3);
    log_note(1, 3, 5, "hits", 9, 2);
    expect_none(12);
    cr_expect_eq(report.taken_back, 3);
    log_note(3, 4, 5, "hits", 9, 1);
    expect_double("hits", 9, 1, 3, 3, 4);
}

Test(doubled, a_correction_whose_numbers_nobody_knows_may_have_taken_back_any)
{
    log_note(1, 2, 5, "hits", 10, 10);
    log_note(2, 2, 5, "hits", 0, -3);
    log_note(1, 3, 5, "hits", 9, 2);
    expect_none(12);
}

/* The log lacks what was counted in between. */
Test(doubled, numbers_before_and_behind_another_node_s_checkpoint_are_not_compared)
{
    const uint8_t adopted[BLOCK_ADOPTED_BYTES] = {BLOCK_ADOPTED};

    log_note(1, 2, 5, "hits", 10, 10);
    append(adopted, sizeof adopted);
    log_note(1, 9, 5, "hits", 9, 2);
    expect_none(12);
    log_note(2, 9, 5, "hits", 11, 3);
    expect_double("hits", 9, 1, 9, 2, 9);
    append(adopted, sizeof adopted);
    log_note(2, 20, 5, "hits", 9, 1);
    expect_double("hits", 9, 1, 9, 2, 9);
}

Test(doubled, nothing_behind_the_limit_is_read)
{
    uint64_t limit;

    log_note(1, 2, 5, "hits", 10, 10);
    limit = wal_mark(wal).lsn;
    log_note(2, 2, 5, "hits", 10, 10);
    cr_assert_eq(duplicates_find(disk, limit, &report), ERR_OK);
    cr_expect_not(report.found);
    cr_expect_eq(report.checked, 10);
}

Test(doubled, a_note_beyond_all_numbers_does_no_harm)
{
    log_note(1, 2, 5, "hits", INT64_MIN + 1, INT64_MAX);
    log_note(1, 3, 5, "hits", INT64_MAX, INT64_MIN);
    cr_expect_eq(duplicates_find(disk, UINT64_MAX, &report), ERR_OK);
}
