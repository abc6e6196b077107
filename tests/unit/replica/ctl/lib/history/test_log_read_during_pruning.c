/* tests/unit/replica/ctl/lib/history/test_log_read_during_pruning.c: Tests that tallyctl can read a log
 * while the node removes old segments. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <unistd.h>

#include "replica/ctl/lib/history/history.h"
#include "tests/unit/node_folder.h"

static struct node_folder folder;
static struct ctl ctl;
static struct history *history;
static const struct history_range whole_log = {.limit = UINT64_MAX};
static char work_dir[] = "/tmp/tally_history_XXXXXX";

static void commit_counts(int counts)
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

/* Writes a log of two segments and opens it for reading. */
static void set_up(void)
{
    node_folder_open(&folder);
    while (wal_mark(node_wal(folder.node)).lsn < folder.config.segment_bytes * 5 / 4)
        commit_counts(200);
    node_folder_stop(&folder);
    cr_assert_not_null(mkdtemp(work_dir));
    cr_assert_eq(chdir(work_dir), 0);
    cr_assert_eq(symlink(folder.path, "log"), 0);
    cr_assert_eq(
        history_open(&(struct history_options){.host = history_host_of(&ctl)}, &history),
        ERR_OK);
}

static void tear_down(void)
{
    history_close(history);
    unlink("log");
    rmdir(work_dir);
    node_folder_remove(&folder);
}

TestSuite(history, .init = set_up, .fini = tear_down);

struct seen {
    uint64_t blocks;
    struct wal_mark third_block; /* log position just before the third block */
};

static bool record_block(void *arg, const struct history_block *block)
{
    struct seen *seen = arg;

    if (seen->blocks++ == 2)
        seen->third_block = block->before;
    return true;
}

static void remove_first_segment(void)
{
    char path[128];

    snprintf(path, sizeof path, "%s/%016d.log", folder.path, 1);
    cr_assert_eq(unlink(path), 0);
}

Test(history, a_second_pass_still_reads_a_segment_removed_after_the_first)
{
    struct seen all = {0}, again = {0};

    cr_assert_eq(history_read(history, &whole_log, record_block, &all), ERR_OK);
    remove_first_segment();
    history_rewind(history, history_default_span(history));
    cr_assert_eq(history_read(history, &whole_log, record_block, &again), ERR_OK);
    cr_expect_eq(again.blocks, all.blocks);
}

Test(history, a_position_in_a_just_removed_segment_is_not_reported_as_corruption)
{
    struct seen all = {0};

    cr_assert_eq(history_read(history, &whole_log, record_block, &all), ERR_OK);
    history_resume(history, all.third_block, true);
    remove_first_segment();
    cr_expect_eq(history_check_position(history, &whole_log), HISTORY_RELEASED);
    cr_expect_eq(history_read(history, &whole_log, record_block, &all), ERR_NOT_FOUND);
}
