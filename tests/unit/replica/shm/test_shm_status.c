/* tests/unit/replica/shm/test_shm_status.c: Tests publishing, in shared memory, the
 * node's readiness and the counters listed in [web]. */
#include <criterion/criterion.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "replica/shm/status.h"
#include "tests/lib/cluster.h"

/* Publishes the status for the patterns in `web`, reads it back, and formats the
 * counters' names and totals as "a 1 b 2 ". Sets *more if counters were omitted. */
static void publish_and_read(struct cluster *c, const struct conf_web *web,
                             char text[4096], bool *more)
{
    static char document[SHM_STATUS_MAX];
    const struct control_about about = {.node_name = "n"};
    struct shm_status *shm = shm_status_map();
    json_t *json, *counter;
    size_t i;

    cr_assert_not_null(shm);
    cr_expect_not(shm_status_read(shm, document));
    shm_status_publish(shm, cluster_node(c, 0), &about, web);
    cr_assert(shm_status_read(shm, document));
    json = json_loads(document, 0, NULL);
    cr_assert_not_null(json, "%s", document);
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
    shm_status_clear(shm);
    cr_expect_not(shm_status_read(shm, document));
}

Test(shm_status, only_listed_counters_are_published_and_in_natural_order)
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
    publish_and_read(c, &web, text, &more);
    cr_expect_str_eq(text, "vote 0 song-2 1 song-1 1 song-10 1 ");
    cr_expect_not(more);
    web.count = 0;
    publish_and_read(c, &web, text, &more);
    cr_expect_str_eq(text, "");
    cluster_free(c);
}

Test(shm_status, the_state_process_is_down_until_it_publishes_and_hung_without_heartbeats)
{
    const struct control_about about = {.node_name = "n"};
    struct cluster *c = cluster_new(1, 1);
    struct shm_status *shm = shm_status_map();
    struct readiness readiness;

    shm_status_readiness(shm, 1000, &readiness);
    cr_expect_eq(readiness.reason, READINESS_DOWN);
    shm_status_heartbeat(shm, 1000);
    cr_expect(shm_status_publish(shm, cluster_node(c, 0), &about, NULL));
    shm_status_readiness(shm, 999 + SHM_STATUS_HUNG_MS, &readiness);
    cr_expect_eq(readiness.reason, READINESS_YES, "%s", readiness.what);
    shm_status_readiness(shm, 1000 + SHM_STATUS_HUNG_MS, &readiness);
    cr_expect_eq(readiness.reason, READINESS_HUNG);
    shm_status_clear(shm);
    shm_status_readiness(shm, 1000, &readiness);
    cr_expect_eq(readiness.reason, READINESS_DOWN);
    cluster_free(c);
}

Test(shm_status, counters_beyond_the_maximum_are_omitted_and_flagged)
{
    struct cluster *c = cluster_new(1, 1);
    struct conf_web web = {.counters = {{"*", 1}, {"zebra", 1}}, .count = 2};
    char text[4096], name[16];
    size_t spaces = 0;
    bool more;

    for (unsigned i = 0; i < SHM_STATUS_COUNTERS_MAX + 5; i++) {
        snprintf(name, sizeof name, "c-%u", i);
        cluster_count(c, 0, name);
    }
    publish_and_read(c, &web, text, &more);
    for (const char *at = text; (at = strchr(at, ' ')) != NULL; at++)
        spaces++;
    cr_expect_eq(spaces / 2, SHM_STATUS_COUNTERS_MAX);
    cr_expect(more);
    cluster_free(c);
}
