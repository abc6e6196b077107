/* tests/unit/replica/shm/test_shm_web_pages.c: Tests publishing, in shared memory, the totals
 * of the counters listed in [page NAME] sections. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "replica/shm/web_pages.h"
#include "tests/lib/cluster.h"

static const struct tm noon = {
    .tm_year = 126, .tm_mon = 11, .tm_mday = 24, .tm_hour = 12};

static struct conf_page_patterns make_patterns(size_t count, const char *const *names)
{
    struct conf_page_patterns result = {.id = 7, .count = count};

    for (size_t i = 0; i < count; i++)
        snprintf(result.pattern[i], sizeof result.pattern[i], "%s", names[i]);
    return result;
}

/* Formats each total as "PATTERN_INDEX:NAME TOTAL, ", for example "0:vote 0, 1:song-1 2,
 * ". */
static void format_totals(const struct shm_pages_totals *totals, char text[1024])
{
    size_t len = 0;

    text[0] = '\0';
    for (size_t i = 0; i < totals->count; i++)
        len += (size_t)snprintf(text + len, 1024 - len, "%u:%s %lld, ",
                                totals->total[i].pattern, totals->total[i].name,
                                (long long)totals->total[i].total);
}

Test(shm_pages, counters_are_ordered_by_pattern_then_naturally_by_name)
{
    static const char *const counted[] = {"song-10",         "song-2",          "song-2",
                                          "served-20261224", "served-20261223", "secret"};
    static const char *const listed[] = {"vote", "song-*", "served-%Y%m%d", "song-2"};
    static struct shm_pages_totals totals;
    struct conf_page_patterns patterns = make_patterns(4, listed);
    struct cluster *c = cluster_new(1, 1);
    struct shm_pages *shm = shm_pages_map();
    uint64_t version;
    char text[1024];

    cr_assert_not_null(shm);
    cr_expect_not(shm_pages_read(shm, &totals), "nothing was published");
    for (size_t i = 0; i < sizeof counted / sizeof *counted; i++)
        cluster_count(c, 0, counted[i]);
    shm_pages_publish(shm, cluster_node(c, 0), &patterns, &noon);
    cr_assert(shm_pages_read(shm, &totals));
    format_totals(&totals, text);
    cr_expect_str_eq(
        text, "0:vote 0, 1:song-2 2, 1:song-10 1, 2:served-20261224 1, 3:song-2 2, ");
    cr_expect_eq(totals.patterns_id, 7);
    version = shm_pages_version(shm);
    shm_pages_publish(shm, cluster_node(c, 0), &patterns, &noon);
    cr_expect_neq(shm_pages_version(shm), version);
    cluster_free(c);
}

Test(shm_pages, counters_beyond_the_maximum_are_omitted)
{
    static struct shm_pages_totals totals;
    struct conf_page_patterns patterns = {.count = 12};
    struct cluster *c = cluster_new(1, 1);
    struct shm_pages *shm = shm_pages_map();

    for (unsigned i = 0; i < 100; i++) {
        char name[16];

        snprintf(name, sizeof name, "c-%u", i);
        cluster_count(c, 0, name);
    }
    for (size_t i = 0; i < patterns.count; i++)
        strcpy(patterns.pattern[i], "c-*");
    shm_pages_publish(shm, cluster_node(c, 0), &patterns, &noon);
    cr_assert(shm_pages_read(shm, &totals));
    cr_expect_eq(totals.count, SHM_PAGES_TOTALS_MAX);
    cr_expect_eq(totals.total[SHM_PAGES_TOTALS_MAX - 1].pattern, 9);
    cluster_free(c);
}
