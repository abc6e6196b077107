/* What the state process shows of the counters that [web] names. */
#include <criterion/criterion.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "replica/shm/status.h"
#include "tests/lib/cluster.h"

/* The names on the board and their totals, "a 1 b 2 ", for the patterns. */
static void shown(struct cluster *c, const struct conf_web *web, char text[4096],
                  bool *more)
{
    static char all[SHM_STATUS_MAX];
    const struct control_about about = {.node_name = "n"};
    struct shm_status *board = shm_status_map();
    json_t *json, *counter;
    size_t i;

    cr_assert_not_null(board);
    cr_expect_not(shm_status_read(board, all));
    shm_status_publish(board, cluster_node(c, 0), &about, web);
    cr_assert(shm_status_read(board, all));
    json = json_loads(all, 0, NULL);
    cr_assert_not_null(json, "%s", all);
    cr_expect(json_is_object(json_object_get(json, "status")));
    text[0] = '\0';
    json_array_foreach(json_object_get(json, "counters"), i, counter)
    {
        snprintf(text + strlen(text), 4096 - strlen(text), "%s %lld ",
                 json_string_value(json_object_get(counter, "name")),
                 json_integer_value(json_object_get(counter, "total")));
    }
    *more = json_is_true(json_object_get(json, "more"));
    json_decref(json);
    shm_status_clear(board);
    cr_expect_not(shm_status_read(board, all));
}

Test(board, only_counters_that_are_named_are_shown_in_the_order_that_people_expect)
{
    static const char *const names[] = {"song-10", "song-2", "song-1", "secret", "song"};
    struct cluster *c = cluster_new(1, 1);
    struct conf_web web = {
        .counters = {{"vote", 1}, {"song-2", 1}, {"song-*", 1}, {"song-2", 1}},
        .count = 4};
    char text[4096];
    bool more;

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        cluster_count(c, 0, names[i]);
    shown(c, &web, text, &more);
    cr_expect_str_eq(text, "vote 0 song-2 1 song-1 1 song-10 1 ");
    cr_expect_not(more);
    web.count = 0;
    shown(c, &web, text, &more);
    cr_expect_str_eq(text, "");
    cluster_free(c);
}

Test(
    board,
    a_state_process_is_away_before_it_has_shown_something_and_hangs_without_a_sign_of_life)
{
    const struct control_about about = {.node_name = "n"};
    struct cluster *c = cluster_new(1, 1);
    struct shm_status *board = shm_status_map();
    struct readiness served;

    shm_status_readiness(board, 1000, &served);
    cr_expect_eq(served.reason, READINESS_DOWN);
    shm_status_heartbeat(board, 1000);
    cr_expect(shm_status_publish(board, cluster_node(c, 0), &about, NULL));
    shm_status_readiness(board, 999 + SHM_STATUS_HUNG_MS, &served);
    cr_expect_eq(served.reason, READINESS_YES, "%s", served.what);
    shm_status_readiness(board, 1000 + SHM_STATUS_HUNG_MS, &served);
    cr_expect_eq(served.reason, READINESS_HUNG);
    shm_status_clear(board);
    shm_status_readiness(board, 1000, &served);
    cr_expect_eq(served.reason, READINESS_DOWN);
    cluster_free(c);
}

Test(board, of_many_counters_as_many_are_shown_as_fit)
{
    struct cluster *c = cluster_new(1, 1);
    struct conf_web web = {.counters = {{"*", 1}, {"zebra", 1}}, .count = 2};
    char text[4096], name[16];
    size_t words = 0;
    bool more;

    for (unsigned i = 0; i < SHM_STATUS_COUNTERS_MAX + 5; i++) {
        snprintf(name, sizeof name, "c-%u", i);
        cluster_count(c, 0, name);
    }
    shown(c, &web, text, &more);
    for (const char *at = text; (at = strchr(at, ' ')) != NULL; at++)
        words++;
    cr_expect_eq(words / 2, SHM_STATUS_COUNTERS_MAX);
    cr_expect(more);
    cluster_free(c);
}
