/* What a worker asks the state process, when again, and whose answer is whose. */
#include <criterion/criterion.h>
#include <string.h>

#include "common/request/call_report.h"
#include "server/worker/asks.h"

enum { ANSWER_MS = 10000, FIRST = 1000 };

static struct asks *asks;
static uint8_t buffer[MSG_MAX];

/* An owner is the address of one of these. */
struct caller {
    int answers;
    struct msg_response answer;
    bool asks_again;
};

static struct ask *count(uint8_t id, struct caller *caller, uint64_t now_ms)
{
    struct msg_request req = {
        .verb = VERB_COUNT, .amount = 1, .name_len = 4, .name = "hits"};

    memset(req.id.byte, id, sizeof req.id.byte);
    return asks_ask(asks, &req, caller, now_ms);
}

static struct ask *get(uint8_t id, struct caller *caller)
{
    struct msg_request req = {.verb = VERB_GET, .name_len = 4, .name = "hits"};

    memset(req.id.byte, id, sizeof req.id.byte);
    return asks_ask(asks, &req, caller, 0);
}

static void answered(void *owner, const struct msg_response *answer)
{
    struct caller *caller = owner;

    caller->answers++;
    caller->answer = *answer;
    if (caller->asks_again) {
        caller->asks_again = false;
        count(0xee, caller, 0);
    }
}

static void setup(void)
{
    asks = asks_new(ANSWER_MS, FIRST, answered);
}

static void teardown(void)
{
    asks_free(asks);
}

TestSuite(asks, .init = setup, .fini = teardown);

static struct position place(uint64_t number)
{
    struct position p = {.number = number};

    memset(p.stream.byte, 0x51, sizeof p.stream.byte);
    return p;
}

static void welcome(uint64_t number)
{
    const struct position p = place(number);
    struct writer w = writer_of(buffer, sizeof buffer);

    msg_begin(&w, MSG_WELCOME);
    msg_put_welcome(&w, MSG_VERSION, &p);
    msg_end(&w, 1);
    cr_assert_eq(asks_answer(asks, buffer, w.len), ERR_OK);
    cr_assert(asks_connected(asks));
}

static size_t calls = 2; /* of the worker: with so few, nothing is worth gathering for */

/* The questions to send now: how many, 0 for none. */
static unsigned next(uint64_t now_ms, struct msg_request *reqs)
{
    struct writer w = writer_of(buffer, sizeof buffer);
    enum msg_type type;
    struct reader r;
    unsigned items;

    if (!asks_next(asks, &w, calls, now_ms))
        return 0;
    r = reader_of(buffer, w.len);
    cr_assert_eq(msg_read_header(&r, &type, &items), ERR_OK);
    cr_assert_eq(type, MSG_REQUEST);
    for (unsigned i = 0; i < items; i++)
        cr_assert_eq(msg_read_request(&r, &reqs[i]), ERR_OK);
    return items;
}

static void answer(const struct msg_request *ask, int64_t number)
{
    const struct msg_response rep = {.id = ask->id,
                                     .correlation_id = ask->correlation_id,
                                     .number = number,
                                     .total = number,
                                     .status = STATUS_FINAL};
    struct writer w = writer_of(buffer, sizeof buffer);

    msg_begin(&w, MSG_RESPONSE);
    msg_put_response(&w, &rep);
    msg_end(&w, 1);
    cr_assert_eq(asks_answer(asks, buffer, w.len), ERR_OK);
}

static void tell_position(uint64_t number)
{
    const struct position p = place(number);
    struct writer w = writer_of(buffer, sizeof buffer);

    msg_begin(&w, MSG_POSITION);
    msg_put_position(&w, &p);
    msg_end(&w, 1);
    cr_assert_eq(asks_answer(asks, buffer, w.len), ERR_OK);
}

Test(asks, nothing_is_sent_before_the_first_welcome)
{
    struct msg_request reqs[4];
    struct caller a = {0};

    count(1, &a, 0);
    cr_assert_eq(next(0, reqs), 0);
    welcome(7);
    cr_assert_eq(next(0, reqs), 1);
    cr_assert_eq(reqs[0].heard.number, 7);
}

Test(asks, however_many_counts_wait_the_next_question_is_sent_and_answered_at_once)
{
    static struct caller waiting[3 * MSG_ITEMS_MAX], caller;
    static struct msg_request reqs[MSG_ITEMS_MAX];

    welcome(0);
    for (size_t i = 0; i < sizeof waiting / sizeof *waiting; i++) {
        count(1, &waiting[i], 0);
        cr_assert_eq(next(0, reqs), 1);
    }
    get(2, &caller);
    cr_assert_eq(next(0, reqs), 1);
    answer(&reqs[0], 77);
    cr_assert_eq(caller.answer.total, 77);
    cr_assert_eq(waiting[0].answers, 0);
}

Test(asks, the_second_question_with_an_id_gets_its_own_answer_and_not_that_of_the_first)
{
    struct msg_request first[4], second[4];
    struct caller a = {0}, b = {0};

    welcome(0);
    count(1, &a, 0);
    cr_assert_eq(next(0, first), 1);
    count(1, &b, 0);
    cr_assert_eq(next(0, second), 1);
    answer(&second[0], 6);
    cr_assert_eq(a.answers, 0);
    cr_assert_eq(b.answer.number, 6);
    answer(&first[0], 5);
    cr_assert_eq(a.answer.number, 5);
    cr_assert_eq(b.answers, 1);
}

Test(asks, an_answer_to_a_question_that_was_given_up_is_not_taken_for_the_next_one)
{
    struct msg_request first[4], second[4];
    struct caller a = {0}, b = {0};

    welcome(0);
    count(1, &a, 0);
    cr_assert_eq(next(0, first), 1);
    asks_expire(asks, ANSWER_MS);
    count(1, &b, ANSWER_MS);
    cr_assert_eq(next(ANSWER_MS, second), 1);
    answer(&first[0], 5);
    cr_assert_eq(b.answers, 0);
    answer(&second[0], 6);
    cr_assert_eq(b.answer.number, 6);
}

Test(asks, a_question_without_an_answer_is_not_sent_again_on_the_same_connection)
{
    struct msg_request reqs[4];
    struct caller a = {0};

    welcome(0);
    count(1, &a, 0);
    cr_assert_eq(next(0, reqs), 1);
    cr_assert_eq(asks_due_ms(asks), ANSWER_MS, "there is nothing to do before");
    cr_assert_eq(next(ANSWER_MS - 1, reqs), 0);
}

Test(asks, what_has_no_answer_when_the_connection_ends_is_asked_again_first_and_as_it_was)
{
    struct msg_request first[4] = {0}, again[4] = {0};
    struct caller a = {0}, b = {0}, c = {0}, d = {0};

    welcome(7);
    count(1, &a, 0);
    count(2, &b, 0);
    count(3, &c, 0);
    cr_assert_eq(next(0, first), 3);
    answer(&first[1], 1);
    asks_disconnected(asks);
    count(4, &d, 1);
    cr_assert_eq(next(5000, again), 0, "there is nobody to ask");
    welcome(9);
    cr_assert_eq(asks_due_ms(asks), 0);
    cr_assert_eq(next(5000, again), 3);
    for (size_t i = 0; i < 2; i++) {
        const struct msg_request *before = &first[2 * i];

        cr_expect(id_equal(&again[i].id, &before->id));
        cr_expect_eq(again[i].correlation_id, before->correlation_id);
        cr_expect_eq(again[i].heard.number, 7, "what it heard when it was first asked");
        cr_expect(again[i].resent && !before->resent,
                  "else its own count would look like a repeat");
    }
    cr_expect_eq(again[2].id.byte[0], 4);
    cr_expect_eq(again[2].heard.number, 9, "this one was never asked before");
    cr_expect_not(again[2].resent);
    cr_assert_eq(asks_resends(asks), 2);
    answer(&again[0], 5);
    cr_assert_eq(a.answer.number, 5);
}

Test(asks, the_texts_of_a_question_need_not_live_on)
{
    char of[] = "key", text[] = "new", old[] = "was";
    const struct msg_request ask = {
        .verb = 6, .of = {of, 3}, .text = {text, 3}, .old = {old, 3}};
    struct msg_request reqs[4];
    struct caller a = {0};

    welcome(0);
    cr_assert_not_null(asks_ask(asks, &ask, &a, 0));
    of[0] = text[0] = old[0] = '-';
    cr_assert_eq(next(0, reqs), 1);
    cr_expect_arr_eq(reqs[0].of.bytes, "key", 3);
    cr_expect_arr_eq(reqs[0].text.bytes, "new", 3);
    cr_expect_arr_eq(reqs[0].old.bytes, "was", 3);
}

Test(asks, a_question_takes_the_position_heard_last_before_it_is_first_sent)
{
    struct msg_request reqs[4];
    struct caller a = {0}, b = {0};

    welcome(7);
    count(1, &a, 0);
    next(0, reqs);
    count(2, &b, 0);
    tell_position(12);
    cr_assert_eq(next(1, reqs), 1);
    cr_assert_eq(reqs[0].heard.number, 12);
}

Test(asks, a_count_given_up_after_it_was_sent_is_unknown)
{
    struct msg_request reqs[4];
    struct caller a = {0};

    welcome(0);
    count(1, &a, 0);
    next(0, reqs);
    asks_expire(asks, ANSWER_MS - 1);
    cr_assert_eq(a.answers, 0);
    asks_expire(asks, ANSWER_MS);
    cr_assert_eq(a.answers, 1);
    cr_assert_eq(a.answer.status, STATUS_UNKNOWN);
    cr_assert(id_is_zero(&a.answer.id));
    cr_assert_eq(asks_open(asks), 0, "it is not asked any more");
    answer(&reqs[0], 1);
    cr_assert_eq(a.answers, 1, "an answer that is too late finds nobody");
}

Test(asks, a_count_given_up_before_it_was_sent_is_unavailable)
{
    struct caller a = {0};

    count(1, &a, 0);
    cr_assert_eq(asks_due_ms(asks), ANSWER_MS);
    asks_expire(asks, ANSWER_MS);
    cr_assert_eq(a.answer.status, STATUS_UNAVAILABLE);
}

Test(asks, nothing_is_given_up_while_it_is_held)
{
    const uint64_t held_ms = UINT64_C(5) * ANSWER_MS;
    struct caller a = {0};

    count(1, &a, 0);
    asks_hold(asks, held_ms);
    cr_assert_eq(asks_due_ms(asks), held_ms);
    asks_expire(asks, held_ms - 1);
    cr_assert_eq(a.answers, 0);
    asks_expire(asks, held_ms);
    cr_assert_eq(a.answers, 1);
}

Test(asks, a_get_that_is_given_up_is_unavailable)
{
    struct msg_request reqs[4];
    struct caller a = {0};

    welcome(0);
    get(1, &a);
    cr_assert_eq(next(0, reqs), 1);
    asks_expire(asks, ANSWER_MS);
    cr_assert_eq(a.answer.status, STATUS_UNAVAILABLE);
}

Test(asks, a_count_whose_caller_left_is_asked_until_it_is_answered_and_tells_nobody)
{
    struct msg_request reqs[4];
    struct caller a = {0};

    welcome(0);
    asks_forget(asks, count(1, &a, 0));
    cr_assert_eq(next(0, reqs), 1);
    asks_disconnected(asks);
    welcome(0);
    cr_assert_eq(next(0, reqs), 1);
    answer(&reqs[0], 1);
    cr_assert_eq(a.answers, 0);
    cr_assert_eq(asks_open(asks), 0);
}

Test(asks, a_get_whose_caller_left_is_not_asked_any_more)
{
    struct msg_request reqs[4];
    struct caller a = {0};

    welcome(0);
    asks_forget(asks, get(1, &a));
    cr_assert_eq(next(0, reqs), 0);
    cr_assert_eq(asks_open(asks), 0);
}

Test(asks, a_message_takes_no_more_than_its_most_items_and_the_rest_follows_at_once)
{
    static struct msg_request reqs[MSG_ITEMS_MAX];
    static struct caller callers[MSG_ITEMS_MAX + 10];

    welcome(0);
    for (size_t i = 0; i < MSG_ITEMS_MAX + 10; i++)
        cr_assert_not_null(count((uint8_t)i, &callers[i], 0));
    cr_assert_eq(next(0, reqs), MSG_ITEMS_MAX);
    cr_assert_eq(asks_due_ms(asks), 0);
    cr_assert_eq(next(0, reqs), 10);
}

Test(asks, a_caller_may_ask_again_from_within_his_answer)
{
    struct msg_request reqs[4];
    struct caller a = {.asks_again = true};

    welcome(0);
    count(1, &a, 0);
    next(0, reqs);
    answer(&reqs[0], 1);
    cr_assert_eq(next(0, reqs), 1);
    cr_assert_eq(reqs[0].id.byte[0], 0xee);
}

/* One of a hundred calls has its answer, so others may ask soon. */
static void one_counted_of_many(struct caller *caller)
{
    struct msg_request reqs[4];

    calls = 100;
    welcome(0);
    count(1, caller, 1000);
    cr_assert_eq(next(1000, reqs), 1);
    answer(&reqs[0], 1);
}

Test(asks, a_worker_of_many_calls_gathers_for_a_while_after_a_message)
{
    struct msg_request reqs[4];
    struct caller a = {0};

    one_counted_of_many(&a);
    count(2, &a, 1000);
    cr_assert_eq(next(1000, reqs), 0);
    cr_assert_eq(asks_due_ms(asks), 1000 + ASKS_GATHER_MS);
    count(3, &a, 1001);
    cr_assert_eq(next(1000 + ASKS_GATHER_MS, reqs), 2);
}

Test(asks, questions_wait_only_while_more_calls_could_still_ask)
{
    struct msg_request reqs[4];
    struct caller a = {0};

    one_counted_of_many(&a);
    calls = 5;
    count(2, &a, 1000);
    count(3, &a, 1000);
    cr_assert_eq(next(1000, reqs), 0, "two wait, three could ask");
    calls = 4;
    cr_assert_eq(next(1000, reqs), 2);
    calls = 5;
    count(4, &a, 1000);
    cr_assert_eq(next(1000, reqs), 0, "one waits, two could ask, two have asked");
    calls = 4;
    cr_assert_eq(next(1000, reqs), 1);
}

Test(asks, a_question_after_a_pause_is_sent_at_once)
{
    struct msg_request reqs[4];
    struct caller a = {0};

    one_counted_of_many(&a);
    count(2, &a, 1000 + ASKS_GATHER_MS);
    cr_assert_eq(next(1000 + ASKS_GATHER_MS, reqs), 1);
}

Test(asks, a_position_and_the_answers_it_covers_may_come_in_one_piece)
{
    const struct position p = place(20);
    struct msg_response rep = {.number = 3, .status = STATUS_FINAL};
    struct writer w, second;
    struct msg_request reqs[4];
    struct caller a = {0}, b = {0};

    welcome(0);
    count(1, &a, 0);
    next(0, reqs);
    rep.correlation_id = reqs[0].correlation_id;
    w = writer_of(buffer, sizeof buffer);
    msg_begin(&w, MSG_POSITION);
    msg_put_position(&w, &p);
    msg_end(&w, 1);
    second = writer_of(buffer + w.len, sizeof buffer - w.len);
    msg_begin(&second, MSG_RESPONSE);
    msg_put_response(&second, &rep);
    msg_end(&second, 1);
    cr_assert_eq(asks_answer(asks, buffer, w.len + second.len), ERR_OK);
    cr_assert_eq(a.answer.number, 3);
    count(2, &b, 0);
    cr_assert_eq(next(0, reqs), 1);
    cr_assert_eq(reqs[0].heard.number, 20);
}

Test(asks, bytes_that_are_no_message_are_malformed_and_answer_nothing)
{
    struct msg_request reqs[4];
    struct caller a = {0};

    welcome(0);
    count(1, &a, 0);
    next(0, reqs);
    cr_assert_eq(asks_answer(asks, "\x05\x00\x01\x00\x01\x01", 6), ERR_MALFORMED);
    cr_assert_eq(asks_answer(asks, "\x04\x00\x01\x00", 4), ERR_MALFORMED);
    cr_assert_eq(asks_answer(asks, "\x63\x00\x01\x00", 4), ERR_MALFORMED);
    cr_assert_eq(asks_answer(asks, "", 0), ERR_MALFORMED);
    cr_assert_eq(a.answers, 0);
}

Test(asks, a_welcome_of_another_version_is_told_and_does_not_connect)
{
    cr_assert_eq(asks_answer(asks, "\x02\x00\x01\x00\x63\x00", 6), ERR_VERSION);
    cr_assert_not(asks_connected(asks));
}

Test(asks, nothing_is_due_when_nothing_is_asked)
{
    welcome(0);
    cr_assert_eq(asks_due_ms(asks), UINT64_MAX);
}

/* ---- the report of a call ---- */

static void report(struct caller *caller)
{
    struct msg_request counts[2] = {
        {.verb = VERB_COUNT, .name_len = 7, .name = "minutes", .next_count = &counts[1]},
        {.verb = VERB_COUNT, .name_len = 7, .name = "prepaid", .of = {"201", 3}}};

    for (size_t i = 0; i < 2; i++)
        call_report_date(&counts[i], 900000, 70000, 61000);
    cr_assert_not_null(asks_ask(asks, counts, caller, 0));
}

static void answer_with(const struct msg_request *request, enum status status)
{
    struct writer w = writer_of(buffer, sizeof buffer);

    msg_begin(&w, MSG_RESPONSE);
    msg_put_response(&w, &(struct msg_response){.correlation_id = request->correlation_id,
                                                .status = status});
    msg_end(&w, 1);
    cr_assert_eq(asks_answer(asks, buffer, w.len), ERR_OK);
}

/* The state process of version 0.12.0 responds to each count by itself. */
Test(asks, a_report_is_resent_whole_and_has_the_answer_of_its_least_confirmed_count)
{
    struct caller caller = {0}, other = {0};
    struct msg_request sent[3];

    welcome(1);
    report(&caller);
    count(1, &other, 0);
    cr_assert_eq(next(0, sent), 3);
    cr_assert(sent[0].is_report && sent[0].call.following == 1);
    cr_assert(sent[1].call.answered_ms == 830000 && sent[1].call.length_ms == 61000);
    answer_with(&sent[2], STATUS_FINAL);
    answer_with(&sent[1], STATUS_UNAVAILABLE);
    cr_assert(caller.answers == 0 && other.answers == 1);
    asks_disconnected(asks);
    welcome(2);
    cr_assert_eq(next(0, sent), 2);
    cr_assert(sent[0].resent && sent[1].resent && sent[1].of.len == 3);
    answer_with(&sent[0], STATUS_FINAL);
    cr_assert(caller.answers == 1 && caller.answer.status == STATUS_UNAVAILABLE);
    cr_assert_eq(asks_open(asks), 0);
}

Test(asks, a_full_message_does_not_split_a_report)
{
    static struct msg_request sent[MSG_ITEMS_MAX];

    welcome(1);
    for (unsigned i = 0; i < MSG_ITEMS_MAX - 1; i++)
        count(1, NULL, 0);
    report(NULL);
    cr_assert_eq(next(0, sent), MSG_ITEMS_MAX - 1);
    cr_assert_eq(next(0, sent), 2);
}
