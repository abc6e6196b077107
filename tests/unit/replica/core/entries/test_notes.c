/* tests/unit/replica/core/entries/test_notes.c: Tests notes, the replicated key-value
 * store: conflict resolution, compare-and-set and expiry. */
#include <criterion/criterion.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "replica/core/entries/replicated_entries.h"
#include "replica/core/internal.h"
#include "replica/core/peer_rules.h"
#include "tests/lib/history.h"

enum { NODES = 2, DAY_MS = 24 * 3600 * 1000, MINUTE_MS = 60 * 1000 };

struct node {
    struct core *core;
    struct history log;
    size_t replicated; /* number of blocks in `log` already sent to the other node */
};

static struct node a, b;
static uint64_t now_ms, last_id;
static struct msg_response last_response;
static char text[TEXT_MAX_BYTES + 1];

static struct core *new_core(uint8_t name, uint64_t stream)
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
    a = (struct node){.core = new_core(1, 101)};
    b = (struct node){.core = new_core(2, 102)};
}

static void tear_down(void)
{
    core_free(a.core);
    core_free(b.core);
    history_free(&a.log);
    history_free(&b.log);
}

TestSuite(notes, .init = set_up, .fini = tear_down);

static void save_response(const struct msg_response *response)
{
    last_response = *response;
    memcpy(text, response->text.len > 0 ? response->text.bytes : "", response->text.len);
    text[response->text.len] = '\0';
}

static void on_response(void *arg, uint64_t completion_id,
                        const struct msg_response *response)
{
    (void)arg;
    (void)completion_id;
    save_response(response);
}

static struct msg_text text_of(const char *value)
{
    return (struct msg_text){value, (uint8_t)strlen(value)};
}

static struct msg_request make_request(enum verb verb, const char *value)
{
    return (struct msg_request){.verb = (uint8_t)verb,
                                .id = history_id(++last_id),
                                .name_len = 5,
                                .name = "color",
                                .text = text_of(value)};
}

static void submit(struct node *node, struct msg_request request)
{
    struct msg_response response;

    core_set_wall(node->core, now_ms);
    last_response.status = 0;
    if (core_is_read_only(request.verb)) {
        core_read(node->core, &request, &response);
        save_response(&response);
    } else if (core_submit(node->core, &request, 1, BLOCK_MAX, &response) ==
               CORE_RESPONDED)
        save_response(&response);
    if (core_gathered(node->core))
        history_commit(&node->log, node->core, now_ms, on_response, NULL);
}

static void remember(struct node *node, const char *value)
{
    submit(node, make_request(VERB_REMEMBER, value));
}

static void expect_note(struct node *node, const char *value)
{
    submit(node, make_request(VERB_RECALL, ""));
    cr_expect_eq(last_response.status, STATUS_FINAL);
    cr_expect_str_eq(text, value);
}

static void replicate(struct node *from, struct node *to)
{
    for (; from->replicated < from->log.count; from->replicated++)
        cr_assert_eq(core_replay(to->core, from->log.blocks[from->replicated].bytes,
                                 from->log.blocks[from->replicated].len),
                     ERR_OK);
}

/* Advances the clock by `ms`, then lets the node commit its garbage collection ops. */
static void advance_and_collect(struct node *node, uint64_t ms)
{
    now_ms += ms;
    core_set_wall(node->core, now_ms);
    core_gather_unasked(node->core, BLOCK_MAX);
    if (core_gathered(node->core))
        history_commit(&node->log, node->core, now_ms, on_response, NULL);
}

static size_t key_count(const struct node *node)
{
    return ordered_map_count(core_component_state(node->core, COMPONENT_NOTES));
}

Test(notes, a_read_returns_the_last_value_written)
{
    expect_note(&a, "");
    remember(&a, "red");
    cr_expect_eq(last_response.status, STATUS_FINAL);
    cr_expect_str_eq(text, "red", "what is stored now");
    remember(&a, "green");
    expect_note(&a, "green");
    submit(&a, make_request(VERB_FORGET, ""));
    expect_note(&a, "");
}

Test(notes, each_of_key_has_its_own_value)
{
    struct msg_request request = make_request(VERB_REMEMBER, "red");

    request.of = text_of("+4930 1");
    submit(&a, request);
    expect_note(&a, "");
    request.verb = VERB_RECALL;
    submit(&a, request);
    cr_expect_str_eq(text, "red");
}

Test(notes, an_expired_note_reads_as_empty_and_is_garbage_collected)
{
    struct msg_request request = make_request(VERB_REMEMBER, "red");

    request.for_ms = 1000;
    submit(&a, request);
    expect_note(&a, "red");
    now_ms += 1000;
    expect_note(&a, "");
    advance_and_collect(&a, MINUTE_MS);
    cr_expect_eq(key_count(&a), 0);
}

Test(notes, compare_and_set_succeeds_only_if_the_old_value_matches)
{
    struct msg_request voucher = make_request(VERB_REMEMBER, "used");

    voucher.compares = true;
    submit(&a, voucher);
    cr_expect_eq(last_response.status, STATUS_FINAL);
    voucher.id = history_id(++last_id);
    submit(&a, voucher);
    cr_expect_eq(last_response.status, STATUS_DENIED);
    cr_expect_str_eq(text, "used");
    voucher.old = text_of("used");
    voucher.text = text_of("twice");
    submit(&a, voucher);
    expect_note(&a, "twice");
}

Test(notes, a_retried_compare_and_set_returns_the_original_result)
{
    struct msg_request voucher = make_request(VERB_REMEMBER, "used");

    voucher.compares = true;
    submit(&a, voucher);
    submit(&a, voucher);
    cr_expect_eq(last_response.status, STATUS_FINAL);
    cr_expect_str_eq(text, "used");
    cr_expect_eq(a.log.count, 1, "it is written once");
}

Test(notes, the_last_of_two_concurrent_writes_wins)
{
    remember(&a, "red");
    now_ms += 5;
    remember(&b, "green");
    replicate(&a, &b);
    replicate(&b, &a);
    expect_note(&a, "green");
    expect_note(&b, "green");
    advance_and_collect(&a, 20000);
    replicate(&a, &b);
    advance_and_collect(&b, 0);
    replicate(&b, &a);
    remember(&a, "blue");
    replicate(&a, &b);
    expect_note(&b, "blue");
}

Test(notes, the_first_of_two_concurrent_compare_and_sets_wins)
{
    struct msg_request voucher = make_request(VERB_REMEMBER, "one");

    voucher.compares = true;
    submit(&a, voucher);
    now_ms += 5;
    voucher.id = history_id(++last_id);
    voucher.text = text_of("two");
    submit(&b, voucher);
    replicate(&a, &b);
    replicate(&b, &a);
    expect_note(&a, "one");
    expect_note(&b, "one");
}

Test(notes, compare_and_set_on_an_empty_key_beats_an_expired_entry_that_a_peer_still_has)
{
    struct msg_request old = make_request(VERB_REMEMBER, "red"), request;
    struct node third = {.core = new_core(3, 103)};

    old.for_ms = 1000;
    submit(&b, old);
    replicate(&b, &third);
    b.replicated = 0;
    advance_and_collect(&b, UINT64_C(2) * MINUTE_MS);
    replicate(&b, &a);
    cr_assert_eq(key_count(&a), 0);
    request = make_request(VERB_REMEMBER, "mine");
    request.compares = true;
    submit(&a, request);
    replicate(&a, &third);
    expect_note(&third, "mine");
    core_free(third.core);
    history_free(&third.log);
}

Test(notes, a_late_block_does_not_resurrect_a_forgotten_note)
{
    remember(&a, "red");
    replicate(&a, &b);
    now_ms += 5;
    submit(&b, make_request(VERB_FORGET, ""));
    remember(&a, "red");
    now_ms += 5;
    submit(&b, make_request(VERB_FORGET, ""));
    replicate(&b, &a);
    replicate(&a, &b);
    expect_note(&a, "");
    advance_and_collect(&a, DAY_MS + UINT64_C(2) * MINUTE_MS);
    advance_and_collect(&b, 0);
    replicate(&a, &b);
    replicate(&b, &a);
    advance_and_collect(&a, 0);
    advance_and_collect(&b, 0);
    cr_expect_eq(key_count(&a), 0);
}

static enum status remember_of(const char *name, unsigned of)
{
    char key[16];
    struct msg_request request = make_request(VERB_REMEMBER, "red");

    request.name_len = (uint8_t)strlen(name);
    memcpy(request.name, name, request.name_len);
    snprintf(key, sizeof key, "%u", of);
    request.of = text_of(key);
    submit(&a, request);
    return last_response.status;
}

Test(notes, a_unique_key_per_call_exhausts_only_its_own_name)
{
    const unsigned capacity = 2 * (unsigned)core_names_max(a.core);
    unsigned count = 0;
    size_t full_count;

    cr_expect_null(core_find_full_name(a.core, COMPONENT_NOTES, &full_count));
    while (count < capacity && remember_of("wrong", count) == STATUS_FINAL)
        count++;
    cr_expect_eq(count, capacity / 2);
    cr_expect_eq(last_response.status, STATUS_DENIED);
    cr_expect_str_eq(core_find_full_name(a.core, COMPONENT_NOTES, &full_count), "wrong");
    cr_expect_eq(full_count, count);
    cr_expect_eq(remember_of("wrong", 0), STATUS_FINAL, "what is there can be changed");
    for (unsigned i = 0; i < capacity / 4; i++)
        cr_assert_eq(remember_of("right", i), STATUS_FINAL);
    remember(&a, "red");
    cr_expect_eq(last_response.status, STATUS_FINAL);
}

Test(notes, a_tombstone_is_collected_early_only_while_all_members_are_in_sync)
{
    const struct public_key peer = history_key(2).public;

    remember(&a, "red");
    submit(&a, make_request(VERB_FORGET, ""));
    advance_and_collect(&a, UINT64_C(2) * MINUTE_MS);
    cr_expect_eq(key_count(&a), 0);
    cr_assert_eq(core_trust(a.core, &peer, 1), ERR_OK);
    core_open(a.core);
    core_set_members(a.core, 1, READS_ENTRIES);
    remember(&a, "red");
    submit(&a, make_request(VERB_FORGET, ""));
    advance_and_collect(&a, UINT64_C(2) * MINUTE_MS);
    cr_expect_eq(key_count(&a), 1);
    core_set_agreed(a.core, (struct own_position){0}, (struct own_position){0}, true);
    advance_and_collect(&a, 0);
    cr_expect_eq(key_count(&a), 0);
}

Test(notes, writes_are_unavailable_until_every_member_can_read_entries)
{
    const struct public_key peer = history_key(2).public;

    cr_assert_eq(core_trust(a.core, &peer, 1), ERR_OK);
    core_open(a.core);
    core_set_members(a.core, 1, READS_SPELLINGS);
    remember(&a, "red");
    cr_expect_eq(last_response.status, STATUS_UNAVAILABLE);
    core_set_members(a.core, 1, READS_ENTRIES);
    remember(&a, "red");
    cr_expect_eq(last_response.status, 0, "it waits for the member");
}
