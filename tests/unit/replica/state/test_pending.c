/* tests/unit/replica/state/test_pending.c: what workers ask, which answer goes to which of them, and how often the node is asked. */
#include "replica/state/pending.h"

#include <criterion/criterion.h>
#include <string.h>

#include "replica/state/completion.h"

enum { ONE = 7, OTHER = 8, ASKED_MAX = 4096, MESSAGES_MAX = 64 };

static struct pending *questions;

/* The node: what it was asked, and the tickets to answer. */
static struct msg_request asked[ASKED_MAX];
static uint64_t tickets[ASKED_MAX];
static unsigned asked_count, denials;
static bool answers_at_once;

/* What was sent: the answers of each message. */
static struct {
    uint64_t worker;
    unsigned items;
    struct msg_response first;
} sent[MESSAGES_MAX];
static unsigned sent_count;
static uint64_t number; /* where the log stands */

static void reply(unsigned which, enum status status, int64_t total)
{
    const struct msg_response response = {
        .id = asked[which].id, .status = status, .number = total, .total = total};

    completion_deliver(NULL, tickets[which], &response);
}

static bool ask(void *arg, const struct msg_request *request, uint64_t completion_id)
{
    (void)arg;
    cr_assert_lt(asked_count, ASKED_MAX);
    asked[asked_count] = *request;
    tickets[asked_count++] = completion_id;
    if (answers_at_once)
        reply(asked_count - 1, STATUS_FINAL, 1);
    return true;
}

static struct position position(void *arg)
{
    (void)arg;
    return (struct position){.number = number};
}

static void take_sent(void *arg, uint64_t worker, const void *message, size_t len)
{
    struct reader r = reader_of(message, len);
    struct msg_response response;
    struct position heard;
    enum msg_type type;
    unsigned items;

    (void)arg;
    cr_assert_lt(sent_count, MESSAGES_MAX);
    cr_assert_leq(len, MSG_MAX);
    cr_assert_eq(msg_read_header(&r, &type, &items), ERR_OK);
    cr_assert(type == MSG_POSITION && items == 1);
    cr_assert_eq(msg_read_position(&r, &heard), ERR_OK);
    cr_assert_eq(heard.number, number);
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

static void denied(void *arg)
{
    (void)arg;
    denials++;
}

static void begin(void)
{
    const struct pending_config config = {
        .submit = ask, .position = position, .send = take_sent, .denied = denied};

    questions = pending_new(&config);
    cr_assert_not_null(questions);
}

static void end(void)
{
    pending_free(questions);
}

TestSuite(questions, .init = begin, .fini = end);

static struct msg_request count(uint64_t question)
{
    return (struct msg_request){.verb = VERB_COUNT,
                                .id = {{1}},
                                .correlation_id = question,
                                .amount = 1,
                                .max = -1,
                                .name_len = 4,
                                .name = "hits"};
}

static enum err take(uint64_t worker, const struct msg_request *asks, unsigned items)
{
    static uint8_t bytes[MSG_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct reader r;

    for (unsigned i = 0; i < items; i++)
        msg_put_request(&w, &asks[i]);
    r = reader_of(bytes, w.len);
    return pending_receive(questions, worker, &r, items);
}

static void take_one(uint64_t worker, const struct msg_request *request)
{
    cr_assert_eq(take(worker, request, 1), ERR_OK);
}

Test(questions, each_is_answered_by_itself_and_not_when_its_message_is)
{
    const struct msg_request asks[] = {count(1), count(2), count(3)};

    cr_assert_eq(take(ONE, asks, 3), ERR_OK);
    cr_assert_eq(asked_count, 3);
    reply(1, STATUS_FINAL, 5);
    pending_flush(questions);
    cr_assert_eq(sent_count, 1);
    cr_assert_eq(sent[0].worker, ONE);
    cr_assert_eq(sent[0].items, 1);
    cr_assert_eq(sent[0].first.correlation_id, 2);
    cr_assert_eq(sent[0].first.total, 5);
    reply(0, STATUS_FINAL, 6);
    reply(2, STATUS_FINAL, 7);
    pending_flush(questions);
    cr_assert_eq(sent_count, 2);
    cr_assert_eq(sent[1].items, 2, "what is answered together goes together");
}

Test(questions,
     one_that_comes_again_while_it_waits_waits_once_and_the_answer_goes_the_new_way)
{
    struct msg_request request = count(1);

    take_one(ONE, &request);
    request.resent = true;
    take_one(OTHER, &request);
    cr_assert_eq(asked_count, 1);
    reply(0, STATUS_FINAL, 5);
    pending_flush(questions);
    cr_assert_eq(sent_count, 1);
    cr_assert_eq(sent[0].worker, OTHER);
    cr_assert_eq(sent[0].first.correlation_id, 1);
}

Test(questions, one_that_comes_again_after_its_answer_got_lost_is_asked_again)
{
    struct msg_request request = count(1);

    take_one(ONE, &request);
    reply(0, STATUS_FINAL, 5);
    request.resent = true;
    take_one(OTHER, &request);
    cr_assert_eq(asked_count, 2);
    cr_assert(asked[1].resent);
    reply(1, STATUS_FINAL, 5);
}

Test(questions, two_with_one_id_are_two)
{
    const struct msg_request first = count(1), second = count(2);

    take_one(ONE, &first);
    take_one(OTHER, &second);
    cr_assert_eq(asked_count, 2);
    reply(1, STATUS_UNKNOWN, 0);
    pending_flush(questions);
    cr_assert_eq(sent[0].worker, OTHER);
    cr_assert_eq(sent[0].first.correlation_id, 2);
    reply(0, STATUS_FINAL, 5);
    pending_flush(questions);
    cr_assert_eq(sent[1].worker, ONE);
    cr_assert_eq(sent[1].first.correlation_id, 1);
}

Test(questions, a_verb_or_an_option_that_is_not_known_here_is_an_error)
{
    struct msg_request asks[] = {count(1), count(2), count(3),
                                 count(4), count(5), count(6)};

    asks[0].verb = UINT8_MAX;
    asks[1].old = (struct msg_text){"old", 3};
    asks[2].compares = true;
    asks[3].verb = VERB_GET;
    asks[3].max = 5;
    asks[4].held = true;
    asks[5].verb = VERB_GET;
    asks[5].max = 0;
    asks[5].for_ms = 1;
    for (unsigned i = 0; i < 6; i++) {
        take_one(ONE, &asks[i]);
        pending_flush(questions);
        cr_assert_eq(sent_count, i + 1);
        cr_expect_eq(sent[i].first.correlation_id, i + 1);
        cr_expect_eq(sent[i].first.status, STATUS_ERROR, "%u", i + 1);
        cr_expect(id_equal(&sent[i].first.id, &asks[i].id));
    }
    cr_assert_eq(asked_count, 0);
}

Test(questions, nothing_is_asked_from_a_bad_item_on)
{
    uint8_t bytes[3 * MSG_ITEM_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    const struct msg_request first = count(1), second = count(2);
    struct reader r;

    msg_put_request(&w, &first);
    msg_put_request(&w, &second);
    r = reader_of(bytes, w.len - 1);
    cr_assert_eq(pending_receive(questions, ONE, &r, 2), ERR_MALFORMED);
    cr_assert_eq(asked_count, 1);
    r = reader_of(bytes, w.len);
    cr_assert_eq(pending_receive(questions, ONE, &r, 1), ERR_MALFORMED,
                 "more stands there");
}

Test(questions, more_answers_than_a_message_holds_go_in_several)
{
    static struct msg_request asks[MSG_ITEMS_MAX];
    unsigned items = 0;

    answers_at_once = true;
    for (unsigned i = 0; i < MSG_ITEMS_MAX; i++)
        asks[i] = count(i);
    for (int i = 0; i < 3; i++)
        cr_assert_eq(take(ONE, asks, MSG_ITEMS_MAX), ERR_OK);
    pending_flush(questions);
    for (unsigned i = 0; i < sent_count; i++)
        items += sent[i].items;
    cr_assert_eq(items, 3 * MSG_ITEMS_MAX);
}

Test(questions, more_workers_than_answers_gather_for_all_get_theirs)
{
    answers_at_once = true;
    for (unsigned i = 0; i < MESSAGES_MAX; i++) {
        const struct msg_request request = count(i);

        take_one(i, &request);
    }
    pending_flush(questions);
    cr_assert_eq(sent_count, MESSAGES_MAX);
    for (unsigned i = 0; i < sent_count; i++)
        cr_expect_eq(sent[i].worker, sent[i].first.correlation_id);
}

Test(questions, a_limit_of_the_node_is_told_and_the_end_of_a_vote_is_not)
{
    const struct msg_response closed = {.status = STATUS_DENIED, .closed = true};
    const struct msg_request asks[] = {count(1), count(2)};

    cr_assert_eq(take(ONE, asks, 2), ERR_OK);
    completion_deliver(NULL, tickets[0], &closed);
    cr_assert_eq(denials, 0);
    reply(1, STATUS_DENIED, 0);
    cr_assert_eq(denials, 1);
}
