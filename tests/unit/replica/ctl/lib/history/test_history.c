/* tests/unit/replica/ctl/lib/history/test_history.c: the log is read by tallyctl while its node removes old files. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <unistd.h>

#include "replica/ctl/lib/history/history.h"
#include "tests/unit/node_folder.h"

static struct node_folder folder;
static struct ctl ctl;
static struct history history;
static char home[] = "/tmp/tally_history_XXXXXX";

/* The rest of tallyctl. The node does not run, so nobody asks it. */
enum ctl_exit ctl_request(struct ctl *c, json_t *request, json_t **answer)
{
    (void)c;
    (void)answer;
    json_decref(request);
    return CTL_UNREACHABLE;
}

json_t *ctl_plain_request(const char *what)
{
    return json_string(what);
}

enum ctl_exit ctl_usage_error(const char *format, ...)
{
    (void)format;
    return CTL_USAGE;
}

static void count_together(int counts)
{
    struct node_time now = {folder.now_ms, folder.now_ms};
    struct msg_request request = {.verb = VERB_COUNT,
                                  .amount = 1,
                                  .name_len = 4,
                                  .name = "hits",
                                  .tag_len = TAG_MAX_BYTES};

    memset(request.tag, 't', TAG_MAX_BYTES);
    for (int i = 0; i < counts; i++) {
        randombytes_buf(&request.id, sizeof request.id);
        cr_assert_eq(node_count(folder.node, &request, 1, now), ERR_OK);
    }
    cr_assert_eq(node_commit(folder.node, now), ERR_OK);
    node_folder_settle(&folder);
}

/* A log of two files. */
static void begin(void)
{
    node_folder_open(&folder);
    while (wal_mark(node_wal(folder.node)).lsn < folder.config.segment_bytes * 5 / 4)
        count_together(200);
    node_folder_stop(&folder);
    cr_assert_not_null(mkdtemp(home));
    cr_assert_eq(chdir(home), 0);
    cr_assert_eq(symlink(folder.path, "log"), 0);
    history = (struct history){.ctl = &ctl};
    cr_assert_eq(history_open(&history), CTL_OK);
}

static void end(void)
{
    history_close(&history);
    unlink("log");
    rmdir(home);
    node_folder_remove(&folder);
}

TestSuite(history, .init = begin, .fini = end);

struct seen {
    uint64_t counts;
    struct wal_mark third; /* the place before the third block */
};

static bool see(void *arg, const struct history_count *count)
{
    struct seen *seen = arg;

    if (seen->counts++ == 400)
        seen->third = count->before;
    return true;
}

static void remove_first_file(void)
{
    char path[128];

    snprintf(path, sizeof path, "%s/%016d.log", folder.path, 1);
    cr_assert_eq(unlink(path), 0);
}

Test(history, what_is_read_twice_is_there_though_the_node_has_removed_it_in_between)
{
    struct seen all = {0}, again = {0};

    history.reads_twice = true;
    cr_assert_eq(history_read(&history, see, &all), CTL_OK);
    remove_first_file();
    history.at = all.third;
    cr_assert_eq(history_read(&history, see, &again), CTL_OK);
    cr_expect_eq(again.counts, all.counts - 400);
}

Test(history, a_place_that_was_removed_a_moment_ago_is_no_damage)
{
    struct seen all = {0};

    cr_assert_eq(history_read(&history, see, &all), CTL_OK);
    history.at = all.third;
    remove_first_file();
    cr_expect_eq(history_where(&history, 0, UINT64_MAX), HISTORY_RELEASED);
    cr_expect_eq(history_read(&history, see, &all), CTL_FAILED);
}
