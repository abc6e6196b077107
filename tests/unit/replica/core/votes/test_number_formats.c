/* tests/unit/replica/core/votes/test_number_formats.c: a voter is one, however his telephone number is written, and whichever version of Tally counted him.
 * Earlier versions knew him by the text that was given. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "common/request/voter.h"
#include "replica/core/peers.h"
#include "tests/lib/node_pair.h"

enum { GERMANY = 49 };
static const char *const spellings[] = {"+49301234567", "0049301234567", "49301234567",
                                        "0301234567", "+49 30 1234567"};
enum { SPELLINGS = sizeof spellings / sizeof *spellings };
static char vote_name[] = "vote0";

static void share_all(void)
{
    share(&a, &b);
    share(&b, &a);
    commit(&a);
    commit(&b);
}

static void set_reads(uint8_t reads)
{
    core_set_members(a.core, 1, reads);
    core_set_members(b.core, 1, reads);
}

static void begin_votes(void)
{
    begin();
    commit(&a);
    commit(&b);
    share_all();
    set_reads(READS_ENTRIES);
}

TestSuite(spellings, .init = begin_votes, .fini = end);
TestSuite(final_spellings, .init = begin_numbers, .fini = end);

/* As a node of an earlier version takes it. */
static void vote_before(struct node *node, uint64_t caller, const char *number)
{
    struct msg_request request = history_req(caller, "song-1", 1);

    request.votes = true;
    request.voter = id_of_voter(vote_name, 5, number, strlen(number));
    call_with(node, caller, request);
}

static struct msg_request request_of(uint64_t caller, const char *number)
{
    const struct voter_text text = {
        .at = number, .len = strlen(number), .country = GERMANY};
    struct msg_request request = history_req(caller, "song-1", 1);
    struct voter_ids names;

    cr_assert_eq(voter_parse(VOTER_ONCE, vote_name, 5, &text, &names), VOTER_KNOWN);
    msg_set_request_ids(&request, VOTER_ONCE, &names);
    request.votes = true;
    return request;
}

static void vote(struct node *node, uint64_t caller, const char *number)
{
    call_with(node, caller, request_of(caller, number));
}

static int64_t votes_at(const struct node *node)
{
    const struct msg_request request = {.name_len = 6, .name = "song-1"};
    struct msg_response response;

    core_get(node->core, &request, &response);
    return response.total;
}

Test(spellings, who_was_counted_by_an_earlier_version_is_known_by_each_of_them)
{
    for (size_t i = 0; i + 1 < SPELLINGS; i++) {
        vote_name[4] = (char)('0' + i);
        vote_before(&a, 10 * i, spellings[i]);
        share_all();
        for (size_t j = 0; j < SPELLINGS; j++) {
            vote(&b, 10 * i + j + 1, spellings[j]);
            cr_expect(heard[10 * i + j + 1].repeat, "%s, then %s", spellings[i],
                      spellings[j]);
        }
        cr_expect_eq(votes_at(&b), (int64_t)i + 1);
    }
}

Test(spellings, at_two_nodes_at_once_are_one_vote_when_the_nodes_meet)
{
    vote(&a, 1, spellings[0]);
    vote(&b, 2, spellings[1]);
    share_all();
    cr_expect_eq(votes_at(&a), 1);
    cr_expect_eq(votes_at(&b), 1);
}

/* The cluster is upgraded node by node, and the vote goes on. */
Test(spellings, a_new_voter_is_also_known_to_nodes_of_an_earlier_version)
{
    set_reads(READS_VOTES);
    vote(&a, 1, spellings[1]);
    vote_before(&b, 2, spellings[1]);
    share_all();
    cr_expect_eq(votes_at(&a), 1, "both nodes count him under one id");
    vote_before(&b, 3, spellings[1]);
    cr_expect(heard[3].repeat);
    set_reads(READS_ENTRIES);
    vote(&a, 4, spellings[0]);
    cr_expect(heard[4].repeat, "and he is known when all nodes are new");
}

/* It has not heard of the other one since, but knows who has voted. */
static void restart(struct node *node, uint64_t stream)
{
    restart_from_log(node, stream);
    core_set_members(node->core, 1, 0);
}

Test(spellings, at_two_nodes_at_once_are_one_vote_though_one_node_was_just_started)
{
    vote(&a, 1, spellings[0]);
    share_all();
    restart(&b, 21);
    vote_name[4] = '1';
    vote(&b, 2, spellings[1]);
    vote(&a, 3, spellings[1]);
    share_all();
    cr_expect_eq(votes_at(&a), 2);
    cr_expect_eq(votes_at(&b), 2);
}

Test(spellings, and_also_if_it_has_heard_one_of_an_earlier_version)
{
    vote(&a, 1, spellings[0]);
    share_all();
    restart(&b, 21);
    core_set_any_older(b.core, true);
    vote_name[4] = '1';
    vote(&b, 2, spellings[1]);
    vote_before(&a, 3, spellings[1]);
    share_all();
    cr_expect_eq(votes_at(&a), 2, "both nodes count him under one id");
}

Test(final_spellings, who_calls_a_started_node_and_another_hears_one_final_number)
{
    vote(&a, 3, spellings[0]);
    pass(STEP_MS);
    restart(&b, 21);
    ask_all(&b);
    vote_name[4] = '1';
    vote(&b, 4, spellings[1]);
    vote(&a, 5, spellings[1]);
    ask_all(&a);
    expect_heard(5, STATUS_FINAL, 2);
    pass(1000);
    expect_heard(4, STATUS_FINAL, 2);
    vote(&a, 6, spellings[1]);
    expect_heard(6, STATUS_FINAL, 2);
    cr_expect_eq(votes_at(&a), 2);
}

/* The last member was upgraded a moment ago, and one node has not heard of it yet. */
Test(final_spellings, who_calls_two_nodes_that_disagree_on_the_versions_hears_one_number)
{
    struct node *const first[] = {&a, &b}, *const second[] = {&b, &a};

    vote(&a, 3, spellings[0]);
    pass(STEP_MS);
    set_reads(READS_VOTES);
    core_set_members(b.core, 1, READS_ENTRIES);
    for (int i = 0; i < 2; i++) {
        const uint64_t caller = 4 + 2 * (uint64_t)i;

        vote_name[4] = (char)('1' + i);
        vote(first[i], caller, spellings[1]);
        vote(second[i], caller + 1, spellings[1]);
        ask_all(first[i]);
        ask_all(second[i]);
        pass(1000);
        expect_heard(caller, STATUS_FINAL, 2 + i);
        expect_heard(caller + 1, STATUS_FINAL, 2 + i);
        cr_expect_eq(votes_at(&a), 2 + i);
        cr_expect_eq(votes_at(&b), 2 + i);
    }
}

/* A text may be its own first spelling, and etcd refuses a request that has a key twice. */
Test(final_spellings, who_has_one_spelling_gets_his_number_while_nodes_may_disagree)
{
    vote(&a, 3, spellings[0]);
    pass(STEP_MS);
    set_reads(READS_VOTES);
    set_reads(READS_ENTRIES);
    for (uint64_t i = 0; i < SPELLINGS; i++) {
        vote_name[4] = (char)('1' + i);
        vote(&a, 4 + i, spellings[i]);
        ask_all(&a);
        expect_heard(4 + i, STATUS_FINAL, (int64_t)(2 + i));
    }
}

/* So many vote at once that one block is full of them. */
Test(final_spellings, a_crowd_that_calls_two_such_nodes_is_counted_once)
{
    enum { CROWD = 90 };
    char number[24];

    vote(&a, 3, spellings[0]);
    pass(STEP_MS);
    set_reads(READS_VOTES);
    set_reads(READS_ENTRIES);
    vote_name[4] = '1';
    for (uint64_t i = 0; i < CROWD; i++) {
        struct msg_response response;
        struct msg_request request;

        snprintf(number, sizeof number, "0049 30 %u", 1000 + (unsigned)i);
        request = request_of(10 + i, number);
        if (core_count(b.core, &request, 10 + i, BLOCK_MAX, &response) == CORE_WAITS)
            continue;
        commit(&b);
        cr_assert_eq(core_count(b.core, &request, 10 + i, BLOCK_MAX, &response),
                     CORE_WAITS);
    }
    commit(&b);
    ask_all(&b);
    for (uint64_t i = 0; i < CROWD; i++) {
        snprintf(number, sizeof number, "0049 30 %u", 1000 + (unsigned)i);
        vote(&a, 100 + i, number);
    }
    ask_all(&a);
    for (uint64_t i = 0; i < CROWD; i++)
        expect_heard(100 + i, STATUS_FINAL, heard[10 + i].number);
}

/* id=agi_callerid, and the trunk changes between two tries. */
Test(spellings, a_repeat_gets_its_number_by_each_of_them)
{
    for (size_t i = 0; i < SPELLINGS; i++) {
        const struct voter_text text = {.at = spellings[i],
                                        .len = strlen(spellings[i]),
                                        .from = VOTER_FROM_CALLER,
                                        .country = GERMANY};
        struct msg_request request = history_req(1 + i, "tickets", 1);
        struct voter_ids names;

        cr_assert_eq(voter_parse(VOTER_ID, "tickets", 7, &text, &names), VOTER_KNOWN);
        if (i > 0)
            msg_set_request_ids(&request, VOTER_ID, &names);
        else
            request.id =
                id_of_text("tickets", 7, text.at, text.len); /* an earlier version */
        call_with(&a, 1 + i, request);
        cr_expect_eq(heard[1 + i].number, 1, "%s", spellings[i]);
        cr_expect_eq(heard[1 + i].repeat, i > 0, "%s", spellings[i]);
    }
}
