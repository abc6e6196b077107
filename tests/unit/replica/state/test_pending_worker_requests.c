/* tests/unit/replica/state/test_pending_worker_requests.c: Tests the table of the workers' in-flight
 * requests: how often a request is submitted to the node, and which worker gets its
 * response. */
#include "replica/state/pending_worker_requests.h"

#include <criterion/criterion.h>
#include <string.h>

#include "replica/state/request_completion.h"

enum { WORKER_A = 7, WORKER_B = 8, SUBMITTED_MAX = 4096, MESSAGES_MAX = 64 };

static struct pending *pending;

/* The mock node: the requests submitted to it, and their completion ids. */
static struct msg_request submitted[SUBMITTED_MAX];
static uint64_t completion_ids[SUBMITTED_MAX];
static unsigned submitted_count;
static bool respond_at_once;

/* The messages sent to workers, each with its number of responses and the first of
 * them. */
static struct {
    uint64_t worker;
    unsigned items;
    struct msg_response first;
} sent[MESSAGES_MAX];
static unsigned sent_count;
/* log block number that the mock node reports as its position */
static uint64_t block_number;

static void respond(unsigned i, enum status status, int64_t total)
{
    const struct msg_response response = {
        .id = submitted[i].id, .status = status, .number = total, .total = total};

    completion_deliver(NULL, completion_ids[i], &response);
}

static bool on_submit(void *arg, const struct msg_request *request,
                      uint64_t completion_id)
{
    (void)arg;
    cr_assert_lt(submitted_count, SUBMITTED_MAX);
    submitted[submitted_count] = *request;
    completion_ids[submitted_count++] = completion_id;
    if (respond_at_once)
        respond(submitted_count - 1, STATUS_FINAL, 1);
    return true;
}

static struct position get_position(void *arg)
{
    (void)arg;
    return (struct position){.number = block_number};
}

static void on_send(void *arg, uint64_t worker, const void *message, size_t len)
{
    struct reader r = reader_of(message, len);
    struct msg_response response;
    struct position position;
    enum msg_type type;
    unsigned items;

    (void)arg;
    cr_assert_lt(sent_count, MESSAGES_MAX);
    cr_assert_leq(len, MSG_MAX);
    cr_assert_eq(msg_read_header(&r, &type, &items), ERR_OK);
    cr_assert(type == MSG_POSITION && items == 1);
    cr_assert_eq(msg_read_position(&r, &position), ERR_OK);
    cr_assert_eq(position.number, block_number);
    cr_assert_eq(msg_read_header(&r, &type, &items), ERR_OK);
    cr_assert(type == MSG_RESPONSE && items > 0);
    sent[sent_count].worker = worker;
    sent[sent_count].items = items;
    for (unsigned i = 0; i < items; i++) {
        cr_assert_eq(msg_read_response(&r, &response), ERR_OK);
        if (i == 0)
            sent[sent_count].first = response;
    }
    cr_assert(reader_done(&r));
    sent_count++;
}

static void set_up(void)
{
    const struct pending_config config = {
        .submit = on_submit, .position = get_position, .send = on_send};

    pending = pending_new(&config);
    cr_assert_not_null(pending);
}

static void tear_down(void)
{
    pending_free(pending);
}

TestSuite(pending, .init = set_up, .fini = tear_down);

static struct msg_request count_request(uint64_t correlation_id)
{
    return (struct msg_request){.verb = VERB_COUNT,
                                .id = {{1}},
                                .correlation_id = correlation_id,
                                .amount = 1,
                                .name_len = 4,
                                .name = "hits"};
}

static enum err receive(uint64_t worker, const struct msg_request *requests,
                        unsigned items)
{
    static uint8_t bytes[MSG_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct reader r;

    for (unsigned i = 0; i < items; i++)
        msg_put_request(&w, &requests[i]);
    r = reader_of(bytes, w.len);
    return pending_receive(pending, worker, &r, items);
}

static void receive_one(uint64_t worker, const struct msg_request *request)
{
    cr_assert_eq(receive(worker, request, 1), ERR_OK);
}

Test(pending, requests_in_one_message_complete_independently)
{
    const struct msg_request requests[] = {count_request(1), count_request(2),
                                           count_request(3)};

    cr_assert_eq(receive(WORKER_A, requests, 3), ERR_OK);
    cr_assert_eq(submitted_count, 3);
    respond(1, STATUS_FINAL, 5);
    pending_flush(pending);
    cr_assert_eq(sent_count, 1);
    cr_assert_eq(sent[0].worker, WORKER_A);
    cr_assert_eq(sent[0].items, 1);
    cr_assert_eq(sent[0].first.correlation_id, 2);
    cr_assert_eq(sent[0].first.total, 5);
    respond(0, STATUS_FINAL, 6);
    respond(2, STATUS_FINAL, 7);
    pending_flush(pending);
    cr_assert_eq(sent_count, 2);
    cr_assert_eq(sent[1].items, 2, "what is answered together goes together");
}

Test(pending, a_request_resent_in_flight_is_submitted_once_and_its_response_redirected)
{
    struct msg_request request = count_request(1);

    receive_one(WORKER_A, &request);
    request.resent = true;
    receive_one(WORKER_B, &request);
    cr_assert_eq(submitted_count, 1);
    respond(0, STATUS_FINAL, 5);
    pending_flush(pending);
    cr_assert_eq(sent_count, 1);
    cr_assert_eq(sent[0].worker, WORKER_B);
    cr_assert_eq(sent[0].first.correlation_id, 1);
}

Test(pending, a_request_resent_after_its_response_was_lost_is_submitted_again)
{
    struct msg_request request = count_request(1);

    receive_one(WORKER_A, &request);
    respond(0, STATUS_FINAL, 5);
    request.resent = true;
    receive_one(WORKER_B, &request);
    cr_assert_eq(submitted_count, 2);
    cr_assert(submitted[1].resent);
    respond(1, STATUS_FINAL, 5);
}

Test(pending, requests_with_one_id_but_different_correlation_ids_are_distinct)
{
    const struct msg_request first = count_request(1), second = count_request(2);

    receive_one(WORKER_A, &first);
    receive_one(WORKER_B, &second);
    cr_assert_eq(submitted_count, 2);
    respond(1, STATUS_UNKNOWN, 0);
    pending_flush(pending);
    cr_assert_eq(sent[0].worker, WORKER_B);
    cr_assert_eq(sent[0].first.correlation_id, 2);
    respond(0, STATUS_FINAL, 5);
    pending_flush(pending);
    cr_assert_eq(sent[1].worker, WORKER_A);
    cr_assert_eq(sent[1].first.correlation_id, 1);
}

Test(pending, an_unsupported_verb_or_option_gets_an_error_response)
{
    struct msg_request requests[] = {count_request(1), count_request(2),
                                     count_request(3), count_request(4),
                                     count_request(5), count_request(6)};

    requests[0].verb = UINT8_MAX;
    requests[1].old = (struct msg_text){"old", 3};
    requests[2].compares = true;
    requests[3].verb = VERB_GET;
    requests[3].max = 5;
    requests[4].held = true;
    requests[5].verb = VERB_GET;
    requests[5].compares = true;
    for (unsigned i = 0; i < 6; i++) {
        receive_one(WORKER_A, &requests[i]);
        pending_flush(pending);
        cr_assert_eq(sent_count, i + 1);
        cr_expect_eq(sent[i].first.correlation_id, i + 1);
        cr_expect_eq(sent[i].first.status, STATUS_ERROR, "%u", i + 1);
        cr_expect(id_equal(&sent[i].first.id, &requests[i].id));
    }
    cr_assert_eq(submitted_count, 0);
}

Test(pending, submission_stops_at_the_first_malformed_item)
{
    uint8_t bytes[3 * MSG_ITEM_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    const struct msg_request first = count_request(1), second = count_request(2);
    struct reader r;

    msg_put_request(&w, &first);
    msg_put_request(&w, &second);
    r = reader_of(bytes, w.len - 1);
    cr_assert_eq(pending_receive(pending, WORKER_A, &r, 2), ERR_MALFORMED);
    cr_assert_eq(submitted_count, 1);
    r = reader_of(bytes, w.len);
    cr_assert_eq(pending_receive(pending, WORKER_A, &r, 1), ERR_MALFORMED,
                 "more stands there");
}

Test(pending, responses_that_overflow_one_message_are_split)
{
    static struct msg_request requests[MSG_ITEMS_MAX];
    unsigned items = 0;

    respond_at_once = true;
    for (unsigned i = 0; i < MSG_ITEMS_MAX; i++)
        requests[i] = count_request(i);
    for (int i = 0; i < 3; i++)
        cr_assert_eq(receive(WORKER_A, requests, MSG_ITEMS_MAX), ERR_OK);
    pending_flush(pending);
    for (unsigned i = 0; i < sent_count; i++)
        items += sent[i].items;
    cr_assert_eq(items, 3 * MSG_ITEMS_MAX);
}

Test(pending, every_worker_gets_its_response_when_workers_outnumber_the_batches)
{
    respond_at_once = true;
    for (unsigned i = 0; i < MESSAGES_MAX; i++) {
        const struct msg_request request = count_request(i);

        receive_one(i, &request);
    }
    pending_flush(pending);
    cr_assert_eq(sent_count, MESSAGES_MAX);
    for (unsigned i = 0; i < sent_count; i++)
        cr_expect_eq(sent[i].worker, sent[i].first.correlation_id);
}

/* Receives the first `items` counts of a report that has two. */
static enum err receive_report(uint64_t worker, unsigned items, bool resent)
{
    struct msg_request counts[2] = {count_request(5), count_request(6)};
    uint8_t bytes[2 * MSG_ITEM_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct reader r;

    counts[0].next_count = &counts[1];
    for (unsigned i = 0; i < items; i++) {
        counts[i].is_report = true;
        counts[i].resent = resent;
        msg_put_request(&w, &counts[i]);
    }
    r = reader_of(bytes, w.len);
    return pending_receive(pending, worker, &r, items);
}

Test(pending, a_report_is_submitted_whole_and_once_and_confirmed_only_as_a_whole)
{
    cr_assert_eq(receive_report(WORKER_A, 1, false), ERR_MALFORMED);
    cr_assert_eq(receive_report(WORKER_A, 2, false), ERR_OK);
    cr_assert_eq(receive_report(WORKER_B, 2, true), ERR_OK);
    cr_assert(submitted_count == 1 && submitted[0].next_count != NULL);
    respond(0, STATUS_UNKNOWN, 0);
    pending_flush(pending);
    cr_assert_eq(sent_count, 0);
    respond(0, STATUS_FINAL, 1);
    pending_flush(pending);
    cr_assert(sent_count == 1 && sent[0].worker == WORKER_B && sent[0].items == 2);
    cr_assert_eq(sent[0].first.status, STATUS_UNKNOWN);
}
