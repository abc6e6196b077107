/* tests/unit/replica/ctl/lib/history/test_history_archive.c: Tests that tallyctl reads a
 * log together with its archived segments, and reports any that are missing. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "replica/ctl/lib/history/history.h"
#include "replica/engine/log/read_with_archive.h"
#include "replica/engine/node/verify.h"
#include "replica/history/reader/event_query.h"
#include "tests/lib/temp_dir.h"
#include "tests/unit/node_folder.h"

enum { SEGMENTS = 5, HOUR_MS = 3600 * 1000, SEGMENT_MS = 10 * HOUR_MS };

static char work_dir[TEMP_DIR_MAX];
static struct node_folder folder;
static struct ctl ctl;
static uint64_t counted;
static uint64_t start_ms[SEGMENTS + 2]; /* start time of each segment, by its number */

/* ---- fixture ---- */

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
    counted += (uint64_t)counts;
}

static void segment_path(int segment, const char *dir, char path[128])
{
    snprintf(path, 128, "%s/%016d.log", dir, segment);
}

static void link_segment(int segment, const char *from, const char *to)
{
    char old[128], new[128];

    segment_path(segment, from, old);
    segment_path(segment, to, new);
    cr_assert(link(old, new) == 0 || errno == EEXIST, "%s: %s", old, strerror(errno));
}

static void move_segment(int segment, const char *from, const char *to)
{
    char old[128], new[128];

    segment_path(segment, from, old);
    segment_path(segment, to, new);
    cr_assert_eq(rename(old, new), 0, "%s: %s", old, strerror(errno));
}

/* Writes SEGMENTS segments, each starting SEGMENT_MS after the previous one. Each is
 * hard-linked into the directory "all", because the node removes old segments. */
static void fill_log(void)
{
    for (uint64_t segment = 1; segment <= SEGMENTS; segment++) {
        start_ms[segment] = folder.now_ms;
        while (wal_mark(node_wal(folder.node)).lsn <
               segment * folder.config.segment_bytes)
            commit_counts(100);
        folder.now_ms += SEGMENT_MS;
        start_ms[segment + 1] = folder.now_ms;
        commit_counts(1);
        link_segment((int)segment, "log", "all");
        node_folder_checkpoint(&folder);
    }
}

static void write_key(void)
{
    char hex[2 * 32 + 1], text[96];

    sodium_bin2hex(hex, sizeof hex, folder.config.core.key.secret, 32);
    snprintf(text, sizeof text, "tally-key-1 %s\n", hex);
    temp_file_write("node.key", text, strlen(text), 0600);
}

/* Tests start with every segment in the log directory and an empty archive. */
static void set_up(void)
{
    temp_dir_enter(work_dir);
    cr_assert_eq(mkdir("archive", 0700), 0);
    cr_assert_eq(mkdir("all", 0700), 0);
    counted = 0;
    node_folder_open(&folder);
    cr_assert_eq(symlink(folder.path, "log"), 0);
    fill_log();
    node_folder_stop(&folder);
    for (int segment = 1; segment <= SEGMENTS; segment++)
        link_segment(segment, "all", "log");
    write_key();
    snprintf(ctl.archive, sizeof ctl.archive, "archive");
}

static void tear_down(void)
{
    node_folder_remove(&folder);
    while (umount2("archive", MNT_DETACH) == 0)
        ;
    temp_dir_remove(work_dir);
}

TestSuite(history_archive, .init = set_up, .fini = tear_down, .timeout = 60);

/* ---- reading ---- */

static bool add_one(void *arg, const struct event *event)
{
    (void)event;
    ++*(uint64_t *)arg;
    return true;
}

/* Returns the number of matching counts, and checks that the exit code is `expected`. */
static uint64_t read_counts(struct history_filter filter, enum ctl_exit expected)
{
    uint64_t seen = 0;
    struct event_query query = {.options = {.host = history_host_of(&ctl),
                                            .filter = filter,
                                            .use_archive = true,
                                            .subject = "counts"},
                                .fn = add_one,
                                .arg = &seen};
    struct history_range range;
    enum ctl_exit code;

    cr_assert_eq(event_query_open(&query), ERR_OK);
    cr_assert_eq(history_get_range(&ctl, &range), CTL_OK);
    cr_expect_eq(event_query_read(&query, &range), ERR_OK);
    code = event_query_lacks_blocks(&query) ? CTL_INCOMPLETE : CTL_OK;
    cr_expect_eq(code, expected, "%d, not %d", code, expected);
    event_query_close(&query);
    return seen;
}

static uint64_t read_until(uint64_t until_ms)
{
    return read_counts((struct history_filter){.has_until = true, .until_ms = until_ms},
                       CTL_OK);
}

/* Reads all counts if since_ms is 0. */
static uint64_t read_since(uint64_t since_ms, enum ctl_exit expected)
{
    return read_counts(
        (struct history_filter){.has_since = since_ms > 0, .since_ms = since_ms},
        expected);
}

Test(history_archive, archive_and_log_are_read_as_one_and_a_segment_in_both_is_read_once)
{
    uint64_t late = read_since(start_ms[4], CTL_OK),
             middle = read_since(start_ms[2], CTL_OK);

    cr_assert_eq(read_since(0, CTL_OK), counted);
    for (int segment = 1; segment <= SEGMENTS; segment++)
        cr_expect_eq(read_until(start_ms[segment]) +
                         read_since(start_ms[segment], CTL_OK),
                     counted, "%d", segment);
    cr_assert(0 < late && late < middle && middle < counted);
    for (int segment = 1; segment <= 3; segment++)
        move_segment(segment, "log", "archive");
    link_segment(4, "log", "archive");
    cr_expect_eq(read_since(0, CTL_OK), counted);
    cr_expect_eq(read_since(start_ms[2], CTL_OK), middle);
    cr_expect_eq(read_since(start_ms[4], CTL_OK), late);
}

Test(history_archive, segments_that_the_node_renamed_to_old_are_read_too)
{
    char name[128], renamed[128];

    for (int segment = 1; segment <= 3; segment++) {
        segment_path(segment, "log", name);
        snprintf(renamed, sizeof renamed, "log/%016d-%010d.old", segment, 1000 + segment);
        cr_assert_eq(rename(name, renamed), 0);
    }
    /* Segment 1 is then both in the archive and in the log directory. */
    move_segment(1, "all", "archive");
    cr_expect_eq(read_since(0, CTL_OK), counted);
    ctl.archive[0] = '\0';
    cr_expect_eq(read_since(0, CTL_OK), counted);
}

/* Segments 2 and 3 are in this log's own subdirectory of the archive, as after a name
 * conflict with another log. The symlink to that subdirectory is missing, as on a node
 * restored from a backup. */
Test(history_archive, segments_of_another_log_in_the_same_archive_are_ignored)
{
    struct node_folder first = folder;
    uint64_t expected = counted;

    cr_assert_eq(mkdir("archive/0123456789abcdef", 0700), 0);
    move_segment(1, "log", "archive");
    move_segment(2, "log", "archive/0123456789abcdef");
    move_segment(3, "log", "archive/0123456789abcdef");
    unlink("log");
    temp_dir_remove("all");
    cr_assert_eq(mkdir("all", 0700), 0);
    node_folder_open(&folder);
    cr_assert_eq(symlink(folder.path, "log"), 0);
    fill_log();
    node_folder_stop(&folder);
    for (int segment = 2; segment <= SEGMENTS; segment++)
        link_segment(segment, "all", "archive");
    node_folder_remove(&folder);
    folder = first;
    unlink("log");
    cr_assert_eq(symlink(folder.path, "log"), 0);
    cr_expect_eq(read_since(0, CTL_OK), expected);
}

static void corrupt_byte(const char *path, off_t offset)
{
    int fd = open(path, O_RDWR | O_CLOEXEC);
    unsigned char byte;

    cr_assert_eq(pread(fd, &byte, 1, offset), 1);
    byte ^= 0xff;
    cr_assert_eq(pwrite(fd, &byte, 1, offset), 1);
    close(fd);
}

Test(history_archive, a_corrupt_archived_segment_does_not_hide_newer_segments)
{
    char path[128];
    uint64_t seen;

    for (int segment = 1; segment <= 3; segment++)
        move_segment(segment, "log", "archive");
    segment_path(2, "archive", path);
    corrupt_byte(path, 500000);
    seen = read_since(0, CTL_INCOMPLETE);
    cr_expect(seen > counted * 4 / 5 && seen < counted, "%d of %d", (int)seen,
              (int)counted);
    corrupt_byte(path, 20);
    seen = read_since(0, CTL_INCOMPLETE);
    cr_expect(seen > counted / 2 && seen < counted * 4 / 5, "%d of %d", (int)seen,
              (int)counted);
}

/* Simulates a hung mount with a FUSE file system whose requests are never read. */
Test(history_archive, opening_a_hung_archive_times_out)
{
    char options[128];
    struct disk *disk;
    int fuse_fd;

    if (unshare(CLONE_NEWNS) != 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        cr_skip_test("only root can mount: %s", strerror(errno));
    fuse_fd = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    snprintf(options, sizeof options, "fd=%d,rootmode=40755,user_id=0,group_id=0",
             fuse_fd);
    if (fuse_fd < 0 || mount("test", "archive", "fuse", 0, options) != 0)
        cr_skip_test("there is no FUSE: %s", strerror(errno));
    move_segment(1, "log", "all");
    cr_assert_eq(with_archive_open("log", &disk), ERR_OK);
    cr_expect_eq(with_archive_add(disk, "archive", 1), ETIMEDOUT);
    with_archive_close(disk);
    close(fuse_fd);
}

/* A lease blocks open() until its holder closes the file. */
Test(history_archive, an_archive_that_hangs_after_its_listing_times_out)
{
    char path[128];
    struct disk *disk;
    int fd;

    move_segment(1, "log", "archive");
    segment_path(1, "archive", path);
    signal(SIGIO, SIG_IGN);
    fd = open(path, O_RDWR | O_CLOEXEC);
    if (fcntl(fd, F_SETLEASE, F_WRLCK) != 0)
        cr_skip_test("the file system has no leases: %s", strerror(errno));
    cr_assert_eq(with_archive_open("log", &disk), ERR_OK);
    cr_expect_eq(with_archive_add(disk, "archive", 1), ETIMEDOUT);
    with_archive_close(disk);
    close(fd);
}

Test(history_archive, requesting_a_period_that_is_no_longer_kept_exits_as_incomplete)
{
    uint64_t late = read_since(start_ms[4], CTL_OK);

    move_segment(1, "log", "archive");
    move_segment(2, "log", "archive");
    ctl.archive[0] = '\0';
    cr_expect_eq(read_since(start_ms[4], CTL_OK), late);
    cr_expect_gt(read_since(start_ms[2], CTL_INCOMPLETE), late);
    cr_expect_gt(read_since(0, CTL_OK), late, "all that the log has was asked for");
    cr_expect_gt(read_since(start_ms[3], CTL_OK), late);
}

Test(history_archive, a_missing_archive_is_reported_only_if_it_is_needed)
{
    move_segment(1, "log", "archive");
    cr_assert_eq(rename("archive", "elsewhere"), 0);
    read_since(start_ms[4], CTL_OK);
    read_since(start_ms[1], CTL_INCOMPLETE);
    read_since(0, CTL_INCOMPLETE);
}
