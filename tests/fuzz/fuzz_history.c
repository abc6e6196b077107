/* tests/fuzz/fuzz_history.c: Fuzzes the decoders of history and the reports, with sequences of
 * blocks that two nodes could sign. A report must end, and agree with the events. */
#include <assert.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "replica/history/coverage.h"
#include "replica/history/decoder.h"
#include "replica/history/report.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { OPS_MAX = 8, PASSES_MAX = 3, TICK_MS = 60000 };
#define START_MS UINT64_C(1800000000000)

struct run {
    struct report report;
    struct decoder decoder;
    struct coverage coverage;
    uint64_t amount; /* of all events that belong to a row */
    int64_t acquisitions;
};

static bool add_event(void *arg, const struct event *event)
{
    struct run *run = arg;

    if (!run->report.rereading) {
        json_decref(event_json(event));
        run->amount += event->counted_ms != 0 ? (uint64_t)event->amount : 0;
        run->acquisitions += event->change == EVENT_ACQUIRE;
    }
    return report_add(&run->report, event);
}

/* Reads a component, a kind, an id, a rank, a value, a key and a text. The keys of limits
 * get the id appended, so that puts and drops often match. */
static void put_op(struct writer *w, struct reader *r)
{
    const uint8_t component = read_u8(r), kind = read_u8(r);
    const struct id id = {{read_u8(r)}};
    const int64_t rank = read_u8(r), value = read_svarint(r);
    uint8_t key_len = read_u8(r) % (UINT8_MAX - ID_BYTES), text_len;
    char key[UINT8_MAX] = "", text[UINT8_MAX] = "";

    read_copy(r, key, key_len);
    text_len = read_u8(r);
    read_copy(r, text, text_len);
    if (component == COMPONENT_LIMITS) {
        memcpy(key + key_len, id.byte, ID_BYTES);
        key_len += ID_BYTES;
    }
    block_put_group(w, component, key, key_len, rank, 1);
    block_put_op(w, kind, &id, value, text, text_len);
}

/* Reads a format, a node, a block number, a time, and a number of ops followed by the ops. */
static void feed_block(struct run *run, struct reader *r)
{
    static const uint8_t signature[SIGNATURE_BYTES];
    static uint8_t bytes[BLOCK_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct block block = {.format = BLOCK_FORMAT_PLAIN + read_u8(r) % 4};

    block.stream.byte[0] = 1 + read_u8(r) % 2;
    block.number = 2 + (uint64_t)read_u8(r);
    block.stamp_ms = START_MS + (uint64_t)read_u8(r) * TICK_MS;
    block.epoch = 1;
    block.groups = 1 + read_u8(r) % OPS_MAX;
    block_put_head(&w, &block);
    for (uint64_t i = 0; i < block.groups; i++)
        put_op(&w, r);
    write_bytes(&w, signature, sizeof signature);
    if (!coverage_add_block(&run->coverage, &block) ||
        (block_decode(bytes, w.len, &crypto_real, &block) == ERR_OK &&
         !decoder_read(&run->decoder, &block, NULL)))
        abort();
}

static void check_rows(const struct run *run)
{
    uint64_t amount = 0;
    int64_t calls = 0;

    for (const struct report_row *row = run->report.rows; row != NULL;
         row = row->hh.next) {
        json_decref(report_row_json(&run->report, row));
        amount += (uint64_t)row->amount + (uint64_t)row->corrections;
        calls += row->calls;
        assert(row->call_ms <= (uint64_t)row->peak * (row->end_ms - row->key.start_ms));
        assert(row->approximate || row->peak <= row->max);
    }
    if (amount != run->amount || calls > run->acquisitions)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct run run = {.report = {.by = CALENDAR_HOUR, .until_ms = UINT64_MAX},
                      .decoder = {.fn = add_event, .arg = &run},
                      .coverage = {.until_ms = UINT64_MAX}};
    enum err err = sodium_init() >= 0 ? ERR_AGAIN : ERR_IO;

    for (int pass = 0; pass < PASSES_MAX && err == ERR_AGAIN; pass++) {
        struct reader r = reader_of(data, size);

        while (r.left > 0 && !r.bad)
            feed_block(&run, &r);
        decoder_clear(&run.decoder);
        coverage_clear(&run.coverage);
        err = report_finish(&run.report, START_MS, START_MS + UINT64_C(256) * TICK_MS);
    }
    if (err != ERR_OK)
        abort();
    check_rows(&run);
    report_clear(&run.report);
    return 0;
}
