/* The meaning of requests in the encodings that released workers and state processes use. */
#include <criterion/criterion.h>

#include "common/request/correction.h"
#include "common/request/verb.h"

enum { FLAGS_AT = 25, MAX_AT = 31 };

static uint8_t bytes[MSG_ITEM_MAX];

/* Checks the encoding of the request, and returns it as the state process reads it. */
static struct msg_request transmit(struct msg_request request, uint16_t flags,
                                   int64_t max)
{
    struct writer w = writer_of(bytes, sizeof bytes);
    struct reader r, flags_field = reader_of(bytes + FLAGS_AT, 2),
                     max_field = reader_of(bytes + MAX_AT, 8);
    struct msg_request received;

    msg_put_request(&w, &request);
    cr_expect_eq(read_u16(&flags_field), flags);
    cr_expect_eq((int64_t)read_u64(&max_field), max);
    r = reader_of(bytes, w.len);
    cr_assert_eq(msg_read_request(&r, &received), ERR_OK);
    return received;
}

Test(request_meaning, each_kind_of_maximum_keeps_its_released_encoding)
{
    static const struct {
        uint8_t kind;
        uint16_t flags;
        int64_t max, encoded;
    } cases[] = {{MAX_NONE, 0, 0, -1},
                 {MAX_HARD, 0, 7, 7},
                 {MAX_HARD, 0x1000, 0, 0},
                 {MAX_SOFT, 0, 7, -8}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct msg_request sent = {
            .verb = VERB_COUNT, .max_kind = cases[i].kind, .max = cases[i].max};
        const struct msg_request received =
            transmit(sent, cases[i].flags, cases[i].encoded);

        cr_expect(received.max_kind == sent.max_kind && received.max == sent.max,
                  "case %zu", i);
    }
}

Test(request_meaning, a_released_get_without_a_period_reads_the_latest)
{
    struct msg_request get = verb_new_request(VERB_GET);

    cr_expect_eq(transmit(get, 0, 0).per, PER_LATEST);
    get.per = PER_NONE;
    cr_expect_eq(transmit(get, 2, 0).per, PER_NONE);
    get.for_ms = 1000;
    cr_expect_eq(transmit(get, 0, 0).per, PER_NONE);
}

Test(request_meaning, a_tag_alone_makes_no_correction_and_an_unmarked_id_hides_none)
{
    const struct msg_request count = {
        .verb = VERB_COUNT, .amount = 1, .of = {"k", 1}, .tag = "paid", .tag_len = 4};
    struct msg_request fee = correction_request("q", 5, "fee"), received;

    cr_expect_not(transmit(count, 0, -1).correction);
    fee.of = count.of;
    correction_set_key(&fee, CORRECTION_TALLYCTL, "3f2b8c1e9a7d4e06b5c4d3e2f1a09876");
    received = transmit(fee, 2 | 4, -1);
    cr_expect(received.correction && !id_is_correction(&received.id));
    cr_expect(id_equal(&received.other_id, &fee.other_id));
}
