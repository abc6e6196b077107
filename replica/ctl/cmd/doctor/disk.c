/* replica/ctl/cmd/doctor/disk.c: what tallyctl doctor checks of the state directory: its
 * rights, the key's, free room, and how long the disk takes to sync. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "common/base/advice.h"
#include "common/base/clock.h"
#include "replica/ctl/cmd/doctor/doctor.h"
#include "replica/ctl/lib/backup/backup_age.h"
#include "replica/ctl/lib/disk_space.h"
#include "replica/engine/dir/key.h"
#include "replica/health/verdict.h"
#include "replica/output/json_get.h"

enum {
    SYNCS = 100,
    SYNC_BYTES = 4096,
    SYNC_SLOW_US = 10000, /* each count waits for one */
    SYNC_FAST_US = 20,    /* no disk is as fast, nor a cache behind a cable */
};
#define MIB (UINT64_C(1) << 20)

void doctor_directory(struct doctor *d)
{
    struct stat st;

    if (d->state == DOCTOR_STATE_MISSING)
        return;
    if (stat(".", &st) != 0) {
        doctor_say(d, "directory", "run this as root or as the node's user",
                   "cannot be read: %s", strerror(errno));
        return;
    }
    if ((st.st_mode & 022) != 0)
        doctor_say(d, "directory", "chmod 700 the state directory",
                   "writable by other users: mode %03o", st.st_mode & 0777);
    else
        doctor_say(d, "directory", NULL, "mode %03o, user id %u", st.st_mode & 0777,
                   (unsigned)st.st_uid);
}

void doctor_key(struct doctor *d)
{
    struct stat key, folder;

    if (d->state == DOCTOR_STATE_MISSING)
        return;
    if (lstat(KEY_FILE, &key) != 0) {
        if (errno == ENOENT && access("log", F_OK) != 0)
            return; /* not made yet */
        doctor_say(d, "key", "restore node.key from a backup; see tallyctl fsck",
                   "cannot be read: %s", strerror(errno));
    } else if ((key.st_mode & 077) != 0 || !S_ISREG(key.st_mode)) {
        doctor_say(d, "key",
                   "chmod 600 node.key; anyone who has read it can sign as this node",
                   "accessible to other users: mode %03o", key.st_mode & 0777);
    } else if (stat(".", &folder) == 0 && folder.st_uid != key.st_uid) {
        doctor_say(d, "key", "chown it to the owner of the state directory",
                   "owned by user id %u, but the directory by %u", (unsigned)key.st_uid,
                   (unsigned)folder.st_uid);
    } else {
        doctor_say(d, "key", NULL, "mode %03o, same owner as the directory",
                   key.st_mode & 0777);
    }
}

void doctor_room(struct doctor *d)
{
    char text[DISK_SPACE_TEXT_SIZE];
    const struct free_space room = free_space_here();

    disk_space_format(&room, text);
    doctor_say(d, "room",
               free_space_usable(room) < 256 * MIB
                   ? "free up disk space: new counts are refused when the disk is full"
                   : NULL,
               "%s", text);
    if (room.inodes > 0 && room.inodes_free < 100)
        doctor_say(d, "room", "remove files on this file system",
                   "%" PRIu64 " inodes are free", room.inodes_free);
}

enum { BACKUP_ADVICE_SIZE = 2 * DOCTOR_UNIT_SIZE + 200 };

/* `unit` is the node's: tally.service, or tally@NAME.service. */
static void advise_backup_timer(const char *unit, char advice[BACKUP_ADVICE_SIZE])
{
    const char *instance = unit + strlen("tally");
    char name[DOCTOR_UNIT_SIZE + sizeof "-backup"], *output;

    snprintf(name, sizeof name, "tally-backup%.*s", (int)(strrchr(unit, '.') - instance),
             instance);
    if (doctor_capture("systemctl is-active \"$0.timer\" 2>&1", name, &output) == 0)
        snprintf(advice, BACKUP_ADVICE_SIZE,
                 "%s.timer has scheduled one. To make it now, run: systemctl start %s",
                 name, name);
    else
        snprintf(advice, BACKUP_ADVICE_SIZE,
                 "To schedule it, run: systemctl enable --now %s.timer", name);
    free(output);
}

/* Without bills, this is only a suggestion. */
static void report_missing_backup(struct doctor *d)
{
    char unit[DOCTOR_UNIT_SIZE], timer_advice[BACKUP_ADVICE_SIZE];
    const char *advice =
        "Enable tally-backup.timer, or schedule: tallyctl backup --with-key --keep 7 DIR";

    if (advice_in_container()) {
        advice =
            "Mount a directory at /var/backups/tally, and schedule on the host: podman exec CONTAINER tallyctl backup --with-key --keep 7 /var/backups/tally";
    } else if (doctor_find_unit(d->processes.master, unit) &&
               strrchr(unit, '.') != NULL) {
        advise_backup_timer(unit, timer_advice);
        advice = timer_advice;
    }
    if (json_get_true(json_object_get(d->status, "history"), "billed"))
        doctor_warn(d, "backup",
                    "this node has bills, but no nightly backup has run yet. %s", advice);
    else
        doctor_say(d, "backup", NULL, "no nightly backup has run yet. %s", advice);
}

void doctor_backup(struct doctor *d)
{
    const struct last_backup last = last_backup_read();
    char age[BACKUP_AGE_SIZE];

    if (d->state != DOCTOR_STATE_EXISTS || d->ctl->node.is_backup)
        return;
    doctor_say_problems(d, "backup", verdict_of_lost_state(d->status));
    if (!last.attempted)
        report_missing_backup(d);
    else if (backup_age_format(last, age))
        doctor_warn(d, "backup", "%s", age);
    else
        doctor_say(d, "backup", NULL, "%s", age);
}

/* ---- how long a sync takes ---- */

/* All of it; else false with errno. Less is written only if the disk is full. */
static bool write_at(int fd, const char *bytes, size_t len, off_t offset)
{
    ssize_t written = pwrite(fd, bytes, len, offset);

    if (written >= 0 && (size_t)written < len)
        errno = ENOSPC;
    return written == (ssize_t)len;
}

/* A file without a name: whatever happens, nothing of it stays. -1 with errno. */
static int scratch(void)
{
    static const char zeros[SYNCS * SYNC_BYTES];
    int error, fd = open(".", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);

    if (fd < 0 || (write_at(fd, zeros, sizeof zeros, 0) && fsync(fd) == 0))
        return fd;
    error = errno;
    close(fd);
    errno = error;
    return -1;
}

static int by_size(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;

    return *x < *y ? -1 : *x > *y;
}

static bool measure(int fd, uint64_t us[SYNCS])
{
    char block[SYNC_BYTES];

    memset(block, 0x5a, sizeof block);
    for (int i = 0; i < SYNCS; i++) {
        uint64_t begun = clock_mono_us();

        if (!write_at(fd, block, sizeof block, (off_t)i * SYNC_BYTES) ||
            fdatasync(fd) != 0)
            return false;
        us[i] = clock_mono_us() - begun;
    }
    qsort(us, SYNCS, sizeof us[0], by_size);
    return true;
}

static const char *sync_remedy(uint64_t median_us)
{
    struct statfs fs;

    if (statfs(".", &fs) == 0 && fs.f_type == TMPFS_MAGIC)
        return "this is a tmpfs, so a reboot loses all counts: put the state directory on a disk";
    if (median_us > SYNC_SLOW_US)
        return "every count waits for a sync: use an SSD, or a controller with a protected cache";
    if (median_us < SYNC_FAST_US)
        return "implausibly fast: make sure that the disk or hypervisor does not ignore syncs";
    return NULL;
}

/* What to do if a file in the state directory cannot be written. NULL: nothing, since a node can do without this one. */
static const char *write_remedy(int error)
{
    switch (error) {
    case ENOSPC:
    case EDQUOT:
        return "free up space on the state directory's file system: new counts are refused "
               "when it is full";
    case EACCES:
    case EPERM:
        return "run this as root or as the node's user";
    case EROFS:
        return "the file system is mounted read-only, often after a disk error: check the "
               "kernel log (dmesg)";
    case EOPNOTSUPP: /* This file system makes no files without a name. */
        return NULL;
    default:
        return "check the disk and the kernel log (dmesg)";
    }
}

void doctor_sync(struct doctor *d)
{
    uint64_t us[SYNCS];
    int fd = scratch();
    bool measured = fd >= 0 && measure(fd, us);
    int error = errno;

    if (fd >= 0)
        close(fd);
    if (measured)
        doctor_say(d, "disk sync", sync_remedy(us[SYNCS / 2]),
                   "median %.2f ms, max %.2f ms over %d syncs: about %" PRIu64
                   " commits/s",
                   (double)us[SYNCS / 2] / 1000, (double)us[SYNCS - 1] / 1000, SYNCS,
                   1000000 / (us[SYNCS / 2] + 1));
    else
        doctor_say(d, "disk sync", write_remedy(error), "cannot be measured: %s",
                   strerror(error));
}
