/* tests/unit/replica/disk/test_archiver.c: old files reach an archive that rename() cannot reach, as one that systemd mounts. */
#include <criterion/criterion.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/file_exists.h"
#include "replica/disk/archiver.h"
#include "tests/lib/temp_dir.h"

enum { BIG = 8 * 1024 * 1024 + 1 };

static char folder[TEMP_DIR_MAX];
static struct archiver archiver;
static atomic_uint notified;

static void notify(void *arg)
{
    atomic_fetch_add((atomic_uint *)arg, 1);
}

static int open_folder(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    cr_assert_geq(fd, 0, "%s", path);
    return fd;
}

static void open_archiver(void)
{
    archiver = (struct archiver){
        .log = open_folder("log"), .dir = "archive", .notify = notify, .arg = &notified};
}

static void close_archiver(void)
{
    cr_expect(archiver_close(&archiver));
    close(archiver.log);
}

static void set_up(void)
{
    temp_dir_enter(folder);
    cr_assert_eq(mkdir("log", 0700), 0);
    cr_assert_eq(mkdir("archive", 0700), 0);
    open_archiver();
}

static void tear_down(void)
{
    close_archiver();
    while (umount2("archive", MNT_DETACH) == 0)
        ;
    temp_dir_remove(folder);
}

TestSuite(archiver, .init = set_up, .fini = tear_down, .timeout = 60);

/* As systemd does for ReadWritePaths=: the same file system, mounted once more, for this process alone. */
static void mount_archive(void)
{
    if (unshare(CLONE_NEWNS) != 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("archive", "archive", NULL, MS_BIND, NULL) != 0)
        cr_skip_test("only root can mount: %s", strerror(errno));
    close_archiver();
    open_archiver();
}

/* Until it has been taken, or refused. */
static enum err take(const char *name)
{
    cr_assert(archiver_start(&archiver, name));
    while (!archiver_is_done(&archiver))
        poll(NULL, 0, 1);
    return archiver_finish(&archiver);
}

static void expect_text(const char *path, const char *text)
{
    char now[64];
    ssize_t len = temp_file_read(path, now, sizeof now);

    cr_assert_eq(len, (ssize_t)strlen(text), "%s", path);
    cr_expect_arr_eq(now, text, (size_t)len, "%s", path);
}

static void put_text(const char *path, const char *text)
{
    temp_file_write(path, text, strlen(text), 0600);
}

static unsigned count_files(const char *path)
{
    DIR *stream = opendir(path);
    const struct dirent *entry;
    unsigned count = 0;

    cr_assert_not_null(stream);
    while ((entry = readdir(stream)) != NULL)
        count += strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
    closedir(stream);
    return count;
}

Test(archiver, without_a_mount_a_file_is_moved_and_not_copied)
{
    struct stat before, after;

    put_text("log/1", "old");
    cr_assert_eq(stat("log/1", &before), 0);
    cr_expect_eq(take("1"), ERR_OK);
    expect_text("archive/1", "old");
    cr_expect_not(temp_file_exists("log/1"));
    cr_assert_eq(stat("archive/1", &after), 0);
    cr_expect_eq(after.st_ino, before.st_ino);
}

Test(archiver, behind_a_mount_a_file_is_copied_and_then_removed)
{
    mount_archive();
    put_text("log/1", "old");
    cr_assert(archiver_start(&archiver, "1"));
    while (atomic_load(&notified) == 0)
        poll(NULL, 0, 1);
    expect_text("archive/1", "old");
    expect_text("log/1", "old");
    cr_expect_eq(archiver_finish(&archiver), ERR_OK);
    cr_expect_not(temp_file_exists("log/1"));
    cr_expect_eq(count_files("archive"), 1);
    cr_expect_eq(take("1"), ERR_NOT_FOUND);
}

/* The crash came after the copy and before the removal. */
Test(archiver, what_a_crash_left_in_both_places_is_in_the_archive_once)
{
    mount_archive();
    put_text("log/1", "old");
    put_text("archive/1", "old");
    cr_expect_eq(take("1"), ERR_OK);
    cr_expect_not(temp_file_exists("log/1"));
    cr_expect_eq(count_files("archive"), 1);
}

Test(archiver, half_a_copy_that_a_crash_left_is_removed_by_the_next_one)
{
    mount_archive();
    put_text("log/1", "old");
    put_text("archive/1.0123456789abcdef.new", "o");
    put_text("archive/1.note.new", "somebody else's");
    cr_expect_eq(take("1"), ERR_OK);
    expect_text("archive/1", "old");
    cr_expect_not(temp_file_exists("archive/1.0123456789abcdef.new"));
    expect_text("archive/1.note.new", "somebody else's");
}

Test(archiver, what_another_log_is_copying_under_the_same_name_stays)
{
    int other;

    mount_archive();
    put_text("log/1", "old");
    put_text("archive/1.0123456789abcdef.new", "o");
    other = open("archive/1.0123456789abcdef.new", O_RDWR | O_CLOEXEC);
    cr_assert_eq(flock(other, LOCK_EX), 0);
    cr_expect_eq(take("1"), ERR_OK);
    expect_text("archive/1.0123456789abcdef.new", "o");
    close(other);
}

Test(archiver, behind_a_mount_too_no_log_replaces_what_another_has)
{
    char own[17] = "", path[64];

    mount_archive();
    put_text("log/1", "one of this log");
    put_text("archive/1", "one of another log");
    cr_expect_eq(take("1"), ERR_OK);
    expect_text("archive/1", "one of another log");
    cr_assert_eq(readlink("log/.archive", own, 16), 16);
    snprintf(path, sizeof path, "archive/%s/1", own);
    expect_text(path, "one of this log");
}

Test(archiver, an_archive_without_room_leaves_the_file_in_the_log)
{
    static uint8_t bytes[BIG];

    mount_archive();
    cr_assert_eq(mount("none", "archive", "tmpfs", 0, "size=1m"), 0);
    close_archiver();
    open_archiver();
    temp_file_write("log/1", bytes, sizeof bytes, 0600);
    cr_expect_eq(take("1"), ERR_REFUSED);
    cr_expect(temp_file_exists("log/1"));
    cr_expect_eq(count_files("archive"), 0);
}

Test(archiver, a_stop_in_the_middle_of_a_copy_loses_nothing)
{
    static uint8_t bytes[BIG];

    mount_archive();
    temp_file_write("log/1", bytes, sizeof bytes, 0600);
    cr_assert(archiver_start(&archiver, "1"));
    close_archiver();
    cr_expect(temp_file_exists("log/1"));
    open_archiver();
    cr_expect_eq(take("1"), ERR_OK);
    cr_expect_not(temp_file_exists("log/1"));
    cr_expect_eq(count_files("archive"), 1);
}

/* A link or a mount can lead there, whatever tally.conf says. */
Test(archiver, the_log_s_own_folder_is_no_archive_and_loses_nothing)
{
    put_text("log/1", "old");
    archiver.dir = "log";
    cr_expect_eq(take("1"), ERR_REFUSED);
    expect_text("log/1", "old");
}

/* ---- a log whose archive may be away ---- */

static struct disk *disk;
static struct archiver_disk *archived;

static void open_archived(void)
{
    cr_assert_eq(disk_posix_open("log", notify, &notified, &disk), ERR_OK);
    cr_assert_eq(archiver_disk_open(disk, "log", "archive", notify, &notified, &archived),
                 ERR_OK);
}

static void close_archived(void)
{
    archiver_disk_close(archived);
    disk_posix_close(disk);
}

/* In turns, as the state process does it. Whatever a thread does has ended by the next call. */
static enum err remove_old(const char *name)
{
    struct disk *with = archiver_disk_get(archived);
    uint64_t next_ms;
    enum err err = ERR_AGAIN;

    for (int i = 0; i < 20 && err == ERR_AGAIN; i++) {
        err = with->ops->remove(with, name, true);
        poll(NULL, 0, 20);
        archiver_disk_poll(archived, 1001, &next_ms);
    }
    return err;
}

/* Until the look at the archive has ended. Returns what archiver_disk_poll() does. */
static bool turn(uint64_t now_ms)
{
    uint64_t next_ms;
    unsigned before = atomic_load(&notified);
    bool back = archiver_disk_poll(archived, now_ms, &next_ms);

    while (atomic_load(&notified) == before)
        poll(NULL, 0, 1);
    return archiver_disk_poll(archived, now_ms, &next_ms) || back;
}

static int trouble(void)
{
    const char *path;
    int error = -1;

    cr_expect(archiver_disk_status(&path, &error));
    return error;
}

Test(archiver, while_the_archive_is_away_old_files_stay_and_its_return_is_noticed)
{
    put_text("log/1", "old");
    put_text("log/2", "of no use");
    cr_assert_eq(rmdir("archive"), 0);
    open_archived();
    cr_expect_not(turn(1000));
    cr_expect_eq(trouble(), ENOENT);
    cr_expect_eq(remove_old("1"), ERR_REFUSED);
    cr_expect_eq(
        archiver_disk_get(archived)->ops->remove(archiver_disk_get(archived), "2", false),
        ERR_OK, "what is not for the archive goes all the same");
    expect_text("log/1", "old");
    cr_assert_eq(mkdir("archive", 0700), 0);
    cr_expect(turn(10000));
    cr_expect_eq(trouble(), 0);
    cr_expect_eq(remove_old("1"), ERR_OK);
    expect_text("archive/1", "old");
    close_archived();
}

Test(archiver, a_full_archive_is_in_trouble_until_it_has_taken_a_file)
{
    static uint8_t bytes[BIG];

    mount_archive();
    cr_assert_eq(mount("none", "archive", "tmpfs", 0, "size=1m"), 0);
    temp_file_write("log/1", bytes, sizeof bytes, 0600);
    open_archived();
    cr_expect_not(turn(1000));
    cr_expect_eq(trouble(), 0);
    cr_expect_eq(remove_old("1"), ERR_REFUSED);
    cr_expect_eq(trouble(), ENOSPC);
    cr_assert_eq(umount("archive"), 0, "nothing holds the mount: %s", strerror(errno));
    cr_expect_eq(remove_old("1"), ERR_OK);
    cr_expect_eq(trouble(), 0);
    close_archived();
}

/* ---- an archive that hangs ---- */

/* A folder on a mount whose server never answers: FUSE, and nobody reads its requests. The descriptor ends that when it is closed. */
static int mount_hanging(void)
{
    char options[128];
    int server;

    mount_archive();
    server = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    snprintf(options, sizeof options, "fd=%d,rootmode=40755,user_id=0,group_id=0",
             server);
    if (server < 0 || mount("test", "archive", "fuse", 0, options) != 0)
        cr_skip_test("there is no FUSE: %s", strerror(errno));
    return server;
}

Test(archiver, a_mount_that_hangs_is_named_within_seconds_and_keeps_nobody_from_ending)
{
    int server = mount_hanging();
    uint64_t next_ms;

    put_text("log/1", "old");
    /* This log has a folder of its own there. */
    cr_assert_eq(symlink("0123456789abcdef", "log/.archive"), 0);
    open_archived();
    cr_expect_eq(
        archiver_disk_get(archived)->ops->remove(archiver_disk_get(archived), "1", true),
        ERR_AGAIN);
    cr_expect_not(archiver_disk_poll(archived, 1000, &next_ms));
    cr_expect_eq(trouble(), 0);
    cr_expect_leq(next_ms, 11000);
    cr_expect_not(archiver_disk_poll(archived, next_ms, &next_ms));
    cr_expect_eq(trouble(), ETIMEDOUT);
    close_archived();
    expect_text("log/1", "old");
    close(server);
}

Test(archiver, a_look_at_an_archive_that_hangs_ends)
{
    int server;

    cr_expect_eq(archiver_probe("nowhere"), ENOENT);
    cr_expect_eq(archiver_probe("archive"), 0);
    server = mount_hanging();
    cr_expect_eq(archiver_probe("archive"), ETIMEDOUT);
    close(server);
}

/* Whoever reads tally.conf may have to look whether the archive's name is meant as it stands. */
Test(archiver, a_question_whether_a_file_exists_ends_on_a_mount_that_hangs)
{
    int server;

    cr_expect(file_exists_timed("archive"));
    cr_expect_not(file_exists_timed("archive/old # weekly"));
    server = mount_hanging();
    cr_expect_not(file_exists_timed("archive/old # weekly"));
    close(server);
}
