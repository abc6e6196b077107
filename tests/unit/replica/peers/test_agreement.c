/* tests/unit/replica/peers/test_agreement.c: notes in a cluster. Who hears FINAL has written what all nodes read. If two write over the same value, only
 * one of them hears it. Several nodes in one process; time is the test's. */
#include <criterion/criterion.h>
#include <string.h>

#include "replica/core/core.h"
#include "tests/lib/cluster.h"
#include "tests/lib/history.h"

enum { NODES = 3, SEEDS = 40 };

static uint64_t asked;

static struct msg_request question(enum verb verb, const char *value, bool compares)
{
    return (struct msg_request){.verb = (uint8_t)verb,
                                .id = history_id(++asked),
                                .name_len = 4,
                                .name = "lock",
                                .compares = compares,
                                .text = {value, (uint8_t)strlen(value)}};
}

static uint64_t remember(struct cluster *c, size_t node, const char *value, bool compares)
{
    const struct msg_request request = question(VERB_REMEMBER, value, compares);

    return cluster_question(c, node, &request);
}

static enum status status(struct cluster *c, size_t node, uint64_t completion_id)
{
    struct msg_response response;

    cr_assert_leq(cluster_answers(c, node, completion_id, &response), 1);
    return response.status;
}

static bool reads(struct cluster *c, size_t node, const char *value)
{
    const struct msg_request request = question(VERB_RECALL, "", false);
    struct msg_response response;

    core_read(node_core(cluster_node(c, node)), &request, &response);
    return response.text.len == strlen(value) &&
           (response.text.len == 0 ||
            memcmp(response.text.bytes, value, response.text.len) == 0);
}

static struct cluster *cluster(uint64_t seed)
{
    struct cluster *c = cluster_new(NODES, seed);

    cluster_run(c, 200);
    return c;
}

static void cut(struct cluster *c, size_t node, bool cut)
{
    for (size_t i = 0; i < NODES; i++) {
        if (i == node)
            continue;
        cluster_cut(c, i, node, cut);
        cluster_cut(c, node, i, cut);
    }
}

Test(agreement, who_hears_FINAL_has_written_what_all_nodes_read)
{
    struct cluster *c = cluster(1);
    uint64_t completion_id = remember(c, 0, "mine", false);
    unsigned ms = 0;

    cr_expect_eq(status(c, 0, completion_id), 0);
    for (; status(c, 0, completion_id) == 0 && ms < 500; ms++)
        cluster_run(c, 1);
    cr_expect_eq(status(c, 0, completion_id), STATUS_FINAL);
    cr_expect_lt(ms, 30, "after %u ms", ms);
    for (size_t i = 0; i < NODES; i++)
        cr_expect(reads(c, i, "mine"), "node %zu", i);
    cluster_free(c);
}

/* Three write at almost the same moment. Returns how many hear FINAL. */
static unsigned winners(uint64_t seed, unsigned lost)
{
    struct cluster *c = cluster(seed);
    uint64_t completion_id[NODES];
    unsigned final = 0;

    cluster_set_loss(c, lost, lost);
    for (size_t i = 0; i < NODES; i++) {
        completion_id[i] = remember(c, i, "mine", true);
        cluster_run(c, seed % 7);
    }
    cluster_run(c, 600);
    for (size_t i = 0; i < NODES; i++) {
        cr_expect_neq(status(c, i, completion_id[i]), 0);
        final += status(c, i, completion_id[i]) == STATUS_FINAL;
    }
    cluster_free(c);
    return final;
}

Test(agreement, of_those_who_write_over_the_same_value_one_hears_FINAL)
{
    unsigned won = 0;

    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        unsigned final = winners(seed, seed % 2 == 0 ? 0 : 20);

        cr_expect_leq(final, 1, "seed %llu: %u", (unsigned long long)seed, final);
        won += final;
    }
    /* What is lost, or overtaken, takes longer than anybody waits. */
    cr_expect_gt(won, SEEDS / 2, "%u", won);
}

Test(agreement, a_node_out_of_reach_costs_half_a_second_and_later_nothing)
{
    struct cluster *c = cluster(1);
    uint64_t completion_id;

    cut(c, 2, true);
    completion_id = remember(c, 0, "one", false);
    cluster_run(c, 490);
    cr_expect_eq(status(c, 0, completion_id), 0);
    cluster_run(c, 20);
    cr_expect_eq(status(c, 0, completion_id), STATUS_PROVISIONAL);
    cluster_run(c, 6000);
    completion_id = remember(c, 0, "two", false);
    cluster_run(c, 30);
    cr_expect_eq(status(c, 0, completion_id), STATUS_PROVISIONAL);
    cut(c, 2, false);
    cluster_run(c, 6000);
    cr_expect(reads(c, 2, "two"));
    completion_id = remember(c, 2, "three", false);
    cluster_run(c, 30);
    cr_expect_eq(status(c, 2, completion_id), STATUS_FINAL);
    cluster_free(c);
}

Test(agreement, who_asks_again_hears_the_same_also_after_a_restart)
{
    struct cluster *c = cluster(1);
    const struct msg_request request = question(VERB_REMEMBER, "mine", true);
    uint64_t completion_id = cluster_question(c, 0, &request);

    cluster_run(c, 100);
    cr_expect_eq(status(c, 0, completion_id), STATUS_FINAL);
    completion_id = cluster_question(c, 0, &request);
    cr_expect_eq(status(c, 0, completion_id), STATUS_FINAL);
    cluster_crash(c, 0);
    cluster_start(c, 0);
    cluster_run(c, 100);
    completion_id = cluster_question(c, 0, &request);
    cluster_run(c, 100);
    cr_expect_eq(status(c, 0, completion_id), STATUS_FINAL);
    cluster_free(c);
}
