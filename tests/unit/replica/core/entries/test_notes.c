/* tests/unit/replica/core/entries/test_notes.c: values that all nodes share: which one holds, who may write over it, and when it ends. */
#include <criterion/criterion.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "replica/core/entries/entries.h"
#include "replica/core/internal.h"
#include "replica/core/peers.h"
#include "tests/lib/history.h"

enum { NODES = 2, DAY_MS = 24 * 3600 * 1000, MINUTE_MS = 60 * 1000 };

struct node {
    struct core *core;
    struct history log;
    size_t told; /* blocks of it that the other node was given */
};

static struct node a, b;
static uint64_t now_ms, asked;
static struct msg_response heard;
static char text[TEXT_MAX_BYTES + 1];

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
    now_ms = 1700000000000;
    a = (struct node){.core = core_of(1, 101)};
    b = (struct node){.core = core_of(2, 102)};
}

static void tear_down(void)
{
    core_free(a.core);
    core_free(b.core);
    history_free(&a.log);
    history_free(&b.log);
}

TestSuite(notes, .init = set_up, .fini = tear_down);

static void hear(const struct msg_response *response)
{
    heard = *response;
    memcpy(text, response->text.len > 0 ? response->text.bytes : "", response->text.len);
    text[response->text.len] = '\0';
}

static void reply(void *arg, uint64_t completion_id, const struct msg_response *response)
{
    (void)arg;
    (void)completion_id;
    hear(response);
}

static struct msg_text text_of(const char *value)
{
    return (struct msg_text){value, (uint8_t)strlen(value)};
}

static struct msg_request question(enum verb verb, const char *value)
{
    return (struct msg_request){.verb = (uint8_t)verb,
                                .id = history_id(++asked),
                                .name_len = 5,
                                .name = "color",
                                .text = text_of(value)};
}

static void ask(struct node *at, struct msg_request request)
{
    struct msg_response response;

    core_set_wall(at->core, now_ms);
    heard.status = 0;
    if (core_is_read_only(request.verb)) {
        core_read(at->core, &request, &response);
        hear(&response);
    } else if (core_submit(at->core, &request, 1, BLOCK_MAX, &response) == CORE_RESPONDED)
        hear(&response);
    if (core_gathered(at->core))
        history_commit(&at->log, at->core, now_ms, reply, NULL);
}

static void remember(struct node *at, const char *value)
{
    ask(at, question(VERB_REMEMBER, value));
}

static void expect_note(struct node *at, const char *value)
{
    ask(at, question(VERB_RECALL, ""));
    cr_expect_eq(heard.status, STATUS_FINAL);
    cr_expect_str_eq(text, value);
}

static void tell(struct node *from, struct node *to)
{
    for (; from->told < from->log.count; from->told++)
        cr_assert_eq(core_replay(to->core, from->log.blocks[from->told].bytes,
                                 from->log.blocks[from->told].len),
                     ERR_OK);
}

/* Whatever a node writes unasked. */
static void pass(struct node *at, uint64_t ms)
{
    now_ms += ms;
    core_set_wall(at->core, now_ms);
    core_gather_unasked(at->core, BLOCK_MAX);
    if (core_gathered(at->core))
        history_commit(&at->log, at->core, now_ms, reply, NULL);
}

static size_t keys(const struct node *at)
{
    return ordered_map_count(core_component_state(at->core, COMPONENT_NOTES));
}

Test(notes, what_was_written_last_is_read)
{
    expect_note(&a, "");
    remember(&a, "red");
    cr_expect_eq(heard.status, STATUS_FINAL);
    cr_expect_str_eq(text, "red", "what is stored now");
    remember(&a, "green");
    expect_note(&a, "green");
    ask(&a, question(VERB_FORGET, ""));
    expect_note(&a, "");
}

Test(notes, each_of_has_a_note_of_its_own)
{
    struct msg_request one = question(VERB_REMEMBER, "red");

    one.of = text_of("+4930 1");
    ask(&a, one);
    expect_note(&a, "");
    one.verb = VERB_RECALL;
    ask(&a, one);
    cr_expect_str_eq(text, "red");
}

Test(notes, one_that_ends_is_gone_then_and_leaves_nothing)
{
    struct msg_request one = question(VERB_REMEMBER, "red");

    one.for_ms = 1000;
    ask(&a, one);
    expect_note(&a, "red");
    now_ms += 1000;
    expect_note(&a, "");
    pass(&a, MINUTE_MS);
    cr_expect_eq(keys(&a), 0);
}

Test(notes, one_that_is_written_over_a_value_needs_that_value)
{
    struct msg_request voucher = question(VERB_REMEMBER, "used");

    voucher.compares = true;
    ask(&a, voucher);
    cr_expect_eq(heard.status, STATUS_FINAL);
    voucher.id = history_id(++asked);
    ask(&a, voucher);
    cr_expect_eq(heard.status, STATUS_DENIED);
    cr_expect_str_eq(text, "used");
    voucher.old = text_of("used");
    voucher.text = text_of("twice");
    ask(&a, voucher);
    expect_note(&a, "twice");
}

Test(notes, who_asks_again_because_his_answer_was_lost_hears_the_same)
{
    struct msg_request voucher = question(VERB_REMEMBER, "used");

    voucher.compares = true;
    ask(&a, voucher);
    ask(&a, voucher);
    cr_expect_eq(heard.status, STATUS_FINAL);
    cr_expect_str_eq(text, "used");
    cr_expect_eq(a.log.count, 1, "it is written once");
}

Test(notes, of_two_nodes_that_did_not_see_each_other_the_last_one_holds)
{
    remember(&a, "red");
    now_ms += 5;
    remember(&b, "green");
    tell(&a, &b);
    tell(&b, &a);
    expect_note(&a, "green");
    expect_note(&b, "green");
    pass(&a, 20000);
    tell(&a, &b);
    pass(&b, 0);
    tell(&b, &a);
    remember(&a, "blue");
    tell(&a, &b);
    expect_note(&b, "blue");
}

Test(notes, but_of_those_that_wrote_over_nothing_the_first)
{
    struct msg_request voucher = question(VERB_REMEMBER, "one");

    voucher.compares = true;
    ask(&a, voucher);
    now_ms += 5;
    voucher.id = history_id(++asked);
    voucher.text = text_of("two");
    ask(&b, voucher);
    tell(&a, &b);
    tell(&b, &a);
    expect_note(&a, "one");
    expect_note(&b, "one");
}

Test(notes, who_writes_where_nothing_is_has_it_also_where_others_still_have_what_ended)
{
    struct msg_request old = question(VERB_REMEMBER, "red"), one;
    struct node third = {.core = core_of(3, 103)};

    old.for_ms = 1000;
    ask(&b, old);
    tell(&b, &third);
    b.told = 0;
    pass(&b, UINT64_C(2) * MINUTE_MS);
    tell(&b, &a);
    cr_assert_eq(keys(&a), 0);
    one = question(VERB_REMEMBER, "mine");
    one.compares = true;
    ask(&a, one);
    tell(&a, &third);
    expect_note(&third, "mine");
    core_free(third.core);
    history_free(&third.log);
}

Test(notes, what_was_forgotten_does_not_come_back_with_a_late_block)
{
    remember(&a, "red");
    tell(&a, &b);
    now_ms += 5;
    ask(&b, question(VERB_FORGET, ""));
    remember(&a, "red");
    now_ms += 5;
    ask(&b, question(VERB_FORGET, ""));
    tell(&b, &a);
    tell(&a, &b);
    expect_note(&a, "");
    pass(&a, DAY_MS + UINT64_C(2) * MINUTE_MS);
    pass(&b, 0);
    tell(&a, &b);
    tell(&b, &a);
    pass(&a, 0);
    pass(&b, 0);
    cr_expect_eq(keys(&a), 0);
}

static enum status remember_of(const char *name, unsigned of)
{
    char key[16];
    struct msg_request one = question(VERB_REMEMBER, "red");

    one.name_len = (uint8_t)strlen(name);
    memcpy(one.name, name, one.name_len);
    snprintf(key, sizeof key, "%u", of);
    one.of = text_of(key);
    ask(&a, one);
    return heard.status;
}

Test(notes, a_key_of_each_calls_own_fills_the_share_of_its_name_and_not_the_node)
{
    const unsigned most = 2 * (unsigned)core_names_max(a.core);
    unsigned count = 0;
    size_t crowd;

    cr_expect_null(core_find_full_name(a.core, COMPONENT_NOTES, &crowd));
    while (count < most && remember_of("wrong", count) == STATUS_FINAL)
        count++;
    cr_expect_eq(count, most / 2);
    cr_expect_eq(heard.status, STATUS_DENIED);
    cr_expect_str_eq(core_find_full_name(a.core, COMPONENT_NOTES, &crowd), "wrong");
    cr_expect_eq(crowd, count);
    cr_expect_eq(remember_of("wrong", 0), STATUS_FINAL, "what is there can be changed");
    for (unsigned i = 0; i < most / 4; i++)
        cr_assert_eq(remember_of("right", i), STATUS_FINAL);
    remember(&a, "red");
    cr_expect_eq(heard.status, STATUS_FINAL);
}

Test(notes, what_is_forgotten_takes_no_room_for_long_unless_a_member_is_away)
{
    const struct public_key peer = history_key(2).public;

    remember(&a, "red");
    ask(&a, question(VERB_FORGET, ""));
    pass(&a, UINT64_C(2) * MINUTE_MS);
    cr_expect_eq(keys(&a), 0);
    cr_assert_eq(core_trust(a.core, &peer, 1), ERR_OK);
    core_open(a.core);
    core_set_members(a.core, 1, READS_ENTRIES);
    remember(&a, "red");
    ask(&a, question(VERB_FORGET, ""));
    pass(&a, UINT64_C(2) * MINUTE_MS);
    cr_expect_eq(keys(&a), 1);
    core_set_agreed(a.core, (struct own_position){0}, (struct own_position){0}, true);
    pass(&a, 0);
    cr_expect_eq(keys(&a), 0);
}

Test(notes, nobody_is_asked_to_write_what_a_member_cannot_read)
{
    const struct public_key peer = history_key(2).public;

    cr_assert_eq(core_trust(a.core, &peer, 1), ERR_OK);
    core_open(a.core);
    core_set_members(a.core, 1, READS_SPELLINGS);
    remember(&a, "red");
    cr_expect_eq(heard.status, STATUS_UNAVAILABLE);
    core_set_members(a.core, 1, READS_ENTRIES);
    remember(&a, "red");
    cr_expect_eq(heard.status, 0, "it waits for the member");
}
