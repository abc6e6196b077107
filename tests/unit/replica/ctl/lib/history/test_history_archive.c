/* tests/unit/replica/ctl/lib/history/test_history_archive.c: tallyctl reads a log together with its old files in an archive, and says what is missing. */
#include <criterion/criterion.h>
#include <errno.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "replica/ctl/lib/history/history.h"
#include "replica/log/with_archive.h"
#include "replica/node/verify.h"
#include "tests/lib/temp_dir.h"
#include "tests/unit/node_folder.h"

enum { FILES = 5, HOUR_MS = 3600 * 1000, FILE_MS = 10 * HOUR_MS };

static char home[TEMP_DIR_MAX];
static struct node_folder folder;
static struct ctl ctl;
static uint64_t counted,
    begun_ms[FILES + 2]; /* when a file of the log began, by its number */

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

/* ---- a log, and an archive ---- */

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
    counted += (uint64_t)counts;
}

static void name_file(int file, const char *in, char path[128])
{
    snprintf(path, 128, "%s/%016d.log", in, file);
}

static void link_file(int file, const char *from, const char *to)
{
    char old[128], new[128];

    name_file(file, from, old);
    name_file(file, to, new);
    cr_assert(link(old, new) == 0 || errno == EEXIST, "%s: %s", old, strerror(errno));
}

static void move(int file, const char *from, const char *to)
{
    char old[128], new[128];

    name_file(file, from, old);
    name_file(file, to, new);
    cr_assert_eq(rename(old, new), 0, "%s: %s", old, strerror(errno));
}

/* Each file begins FILE_MS after the one before it. The node removes old ones, so they are kept aside. */
static void fill(void)
{
    for (uint64_t file = 1; file <= FILES; file++) {
        begun_ms[file] = folder.now_ms;
        while (wal_mark(node_wal(folder.node)).lsn < file * folder.config.segment_bytes)
            count_together(100);
        folder.now_ms += FILE_MS;
        begun_ms[file + 1] = folder.now_ms;
        count_together(1);
        link_file((int)file, "log", "all");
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

/* All files are in the log. */
static void set_up(void)
{
    temp_dir_enter(home);
    cr_assert_eq(mkdir("archive", 0700), 0);
    cr_assert_eq(mkdir("all", 0700), 0);
    counted = 0;
    node_folder_open(&folder);
    cr_assert_eq(symlink(folder.path, "log"), 0);
    fill();
    node_folder_stop(&folder);
    for (int file = 1; file <= FILES; file++)
        link_file(file, "all", "log");
    write_key();
    snprintf(ctl.archive, sizeof ctl.archive, "archive");
}

static void tear_down(void)
{
    node_folder_remove(&folder);
    while (umount2("archive", MNT_DETACH) == 0)
        ;
    temp_dir_remove(home);
}

TestSuite(past, .init = set_up, .fini = tear_down, .timeout = 60);

/* ---- reading ---- */

static bool see(void *arg, const struct history_count *count)
{
    (void)count;
    ++*(uint64_t *)arg;
    return true;
}

static uint64_t read_until(uint64_t until_ms)
{
    struct history history = {
        .ctl = &ctl, .past = true, .filter = {.has_until = true, .until_ms = until_ms}};
    uint64_t seen = 0;

    cr_assert_eq(history_open(&history), CTL_OK);
    cr_expect_eq(history_read(&history, see, &seen), CTL_OK);
    history_close(&history);
    return seen;
}

/* Returns how many counts there are from then on; 0: all. */
static uint64_t read_since(uint64_t since_ms, enum ctl_exit wanted)
{
    struct history history = {
        .ctl = &ctl,
        .past = true,
        .filter = {.has_since = since_ms > 0, .since_ms = since_ms}};
    uint64_t seen = 0;
    enum ctl_exit code;

    cr_assert_eq(history_open(&history), CTL_OK);
    code = history_end(&history, history_read(&history, see, &seen));
    cr_expect_eq(code, wanted, "%d, not %d", code, wanted);
    history_close(&history);
    return seen;
}

Test(past,
     files_in_the_archive_and_in_the_log_are_one_list_and_what_is_in_both_comes_once)
{
    uint64_t late = read_since(begun_ms[4], CTL_OK),
             middle = read_since(begun_ms[2], CTL_OK);

    cr_assert_eq(read_since(0, CTL_OK), counted);
    for (int file = 1; file <= FILES; file++)
        cr_expect_eq(read_until(begun_ms[file]) + read_since(begun_ms[file], CTL_OK),
                     counted, "%d", file);
    cr_assert(0 < late && late < middle && middle < counted);
    for (int file = 1; file <= 3; file++)
        move(file, "log", "archive");
    link_file(4, "log", "archive");
    cr_expect_eq(read_since(0, CTL_OK), counted);
    cr_expect_eq(read_since(begun_ms[2], CTL_OK), middle);
    cr_expect_eq(read_since(begun_ms[4], CTL_OK), late);
}

Test(past, files_that_a_node_has_set_aside_are_read_too)
{
    char name[128], aside[128];

    for (int file = 1; file <= 3; file++) {
        name_file(file, "log", name);
        snprintf(aside, sizeof aside, "log/%016d-%010d.old", file, 1000 + file);
        cr_assert_eq(rename(name, aside), 0);
    }
    move(1, "all", "archive"); /* The archive has it, too. */
    cr_expect_eq(read_since(0, CTL_OK), counted);
    ctl.archive[0] = '\0';
    cr_expect_eq(read_since(0, CTL_OK), counted);
}

/* Files 2 and 3 are in this log's own folder, as after a conflict. The link to it was lost, as in a restored node. */
Test(past, another_log_s_files_in_the_same_archive_are_left_alone)
{
    struct node_folder first = folder;
    uint64_t wanted = counted;

    cr_assert_eq(mkdir("archive/0123456789abcdef", 0700), 0);
    move(1, "log", "archive");
    move(2, "log", "archive/0123456789abcdef");
    move(3, "log", "archive/0123456789abcdef");
    unlink("log");
    temp_dir_remove("all");
    cr_assert_eq(mkdir("all", 0700), 0);
    node_folder_open(&folder);
    cr_assert_eq(symlink(folder.path, "log"), 0);
    fill();
    node_folder_stop(&folder);
    for (int file = 2; file <= FILES; file++)
        link_file(file, "all", "archive");
    node_folder_remove(&folder);
    folder = first;
    unlink("log");
    cr_assert_eq(symlink(folder.path, "log"), 0);
    cr_expect_eq(read_since(0, CTL_OK), wanted);
}

static void damage(const char *path, off_t offset)
{
    int fd = open(path, O_RDWR | O_CLOEXEC);

    cr_assert_eq(pwrite(fd, "x", 1, offset), 1);
    close(fd);
}

Test(past, a_damaged_file_in_the_archive_costs_no_count_of_newer_files)
{
    char path[128];
    uint64_t seen;

    for (int file = 1; file <= 3; file++)
        move(file, "log", "archive");
    name_file(2, "archive", path);
    damage(path, 500000);
    seen = read_since(0, CTL_INCOMPLETE);
    cr_expect(seen > counted * 4 / 5 && seen < counted, "%d of %d", (int)seen,
              (int)counted);
    damage(path, 20);
    seen = read_since(0, CTL_INCOMPLETE);
    cr_expect(seen > counted / 2 && seen < counted * 4 / 5, "%d of %d", (int)seen,
              (int)counted);
}

/* A folder on a mount whose server never answers: FUSE, and nobody reads its requests. */
Test(past, an_archive_that_hangs_keeps_nobody_waiting_for_ever)
{
    char options[128];
    struct disk *disk;
    int server;

    if (unshare(CLONE_NEWNS) != 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        cr_skip_test("only root can mount: %s", strerror(errno));
    server = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    snprintf(options, sizeof options, "fd=%d,rootmode=40755,user_id=0,group_id=0",
             server);
    if (server < 0 || mount("test", "archive", "fuse", 0, options) != 0)
        cr_skip_test("there is no FUSE: %s", strerror(errno));
    move(1, "log", "all");
    cr_assert_eq(with_archive_open("log", &disk), ERR_OK);
    cr_expect_eq(with_archive_add(disk, "archive", 1), ETIMEDOUT);
    with_archive_close(disk);
    close(server);
}

Test(past, whoever_asks_for_what_is_gone_is_told_and_the_exit_code_says_so)
{
    uint64_t late = read_since(begun_ms[4], CTL_OK);

    move(1, "log", "archive");
    move(2, "log", "archive");
    ctl.archive[0] = '\0';
    cr_expect_eq(read_since(begun_ms[4], CTL_OK), late);
    cr_expect_gt(read_since(begun_ms[2], CTL_INCOMPLETE), late);
    cr_expect_gt(read_since(0, CTL_OK), late, "all that the log has was asked for");
    cr_expect_gt(read_since(begun_ms[3], CTL_OK), late);
}

Test(past, an_archive_that_is_away_is_told_only_if_it_is_needed)
{
    move(1, "log", "archive");
    cr_assert_eq(rename("archive", "elsewhere"), 0);
    read_since(begun_ms[4], CTL_OK);
    read_since(begun_ms[1], CTL_INCOMPLETE);
    read_since(0, CTL_INCOMPLETE);
}
