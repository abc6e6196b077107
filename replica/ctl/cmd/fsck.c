/* replica/ctl/cmd/fsck.c: tallyctl fsck: what is damaged in a state directory, what is safe, what the next start will do,
 * and what to do. It changes nothing. */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/array.h"
#include "common/base/log.h"
#include "common/base/oom.h"
#include "common/text/quantity.h"
#include "replica/ctl/lib/backup/backup_member_list.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/ctl/lib/history/progress.h"
#include "replica/ctl/lib/history/verify_report.h"
#include "replica/ctl/lib/move_aside_state_dir.h"
#include "replica/engine/dir/key.h"
#include "replica/engine/node/checkpoint.h"
#include "replica/engine/node/look.h"

/* What the next start will do; the worst of what was found. TRIES: it fails, and others follow until the disk gives what is
 * needed. */
enum next_start { GOES_ON, TRIES, REFUSES };

struct fsck {
    struct ctl *ctl;
    json_t *findings; /* {"what", "do"} */
    bool damaged;
    bool only_roster; /* the log and the key are intact */
    enum next_start next;
    bool key_known, has_log;
    struct public_key key;
    struct verify_report report;
    uint64_t *segments; /* their numbers, in no order; there may be any number of them */
    size_t segment_count, segment_room;
    bool gaps; /* between them: nothing behind one can be read in its place */
    uint64_t checkpoint_lsn; /* of the newest checkpoint that is whole; 0: none is */
    bool
        spared; /* what is damaged in the log stands below that, where no start reads it */
};

__attribute__((format(printf, 3, 4))) static void found(struct fsck *f, const char *what,
                                                        const char *format, ...)
{
    char text[1024];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    json_array_append_new(f->findings, json_pack("{s:s, s:s}", "what", what, "do", text));
}

static void damage(struct fsck *f, enum next_start next)
{
    f->damaged = true;
    if (next > f->next)
        f->next = next;
}

/* ---- the key ---- */

static void see_key(struct fsck *f)
{
    enum err err = ctl_read_public_key(&f->key);

    f->key_known = err == ERR_OK;
    if (err == ERR_OK || (err == ERR_NOT_FOUND && f->ctl->node.is_backup))
        return;
    if (err == ERR_NOT_FOUND && !f->has_log) {
        found(f, "there is no " KEY_FILE " and no log yet",
              "no action needed: the next start creates both");
        return;
    }
    damage(f, REFUSES);
    if (err == ERR_NOT_FOUND)
        found(f, KEY_FILE " is missing, but a log exists",
              "restore it from a backup, with mode 0600. If it is lost and the node "
              "has peers, see below, and give them the new key (tallyd -k). Without "
              "peers, move the counts to a new key: rename this directory, back it up "
              "(tallyctl -d RENAMED backup COPY), and restore that (tallyctl restore "
              "COPY --new-key --skip 0)");
    else
        found(f, KEY_FILE " cannot be used",
              "it must have mode 0600 and belong to the node's user; if it is "
              "damaged, restore it from a backup");
}

/* ---- the list of nodes ---- */

static void check_roster(struct fsck *f)
{
    const char *file, *problem = backup_check_current_dir(f->ctl->node.is_backup, &file);
    char what[128];

    if (problem == NULL)
        return;
    snprintf(what, sizeof what, "the file %s %s", file, problem);
    f->only_roster = !f->damaged;
    damage(f, REFUSES);
    found(f, what, "%s",
          f->ctl->node.is_backup
              ? "tallyctl restore refuses this backup: use another copy of that file, "
                "or another backup"
              : "it lists the cluster's nodes: copy it from another node or a backup, "
                "with the same owner as the other files. If this node has left the "
                "cluster for good, delete admissions and etcd/ as well");
}

/* ---- the log's folder ---- */

static void see_file(void *arg, const char *name)
{
    struct fsck *f = arg;
    size_t len = strlen(name);

    f->has_log = true;
    if (len == 20 && strcmp(name + 16, ".log") == 0) {
        oom_check(ARRAY_RESERVE(f->segments, f->segment_count, f->segment_room));
        f->segments[f->segment_count++] = strtoull(name, NULL, 10);
    }
    if (len > 4 && strcmp(name + len - 4, ".new") == 0 && !f->ctl->node.running) {
        char what[DISK_NAME_MAX + 64];

        snprintf(what, sizeof what, "log/%.63s was being created when the node stopped",
                 name);
        found(f, what, "no action needed: the next start removes and recreates it");
    }
}

static int by_number(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;

    return *x < *y ? -1 : *x > *y;
}

/* Segments follow one another without a gap. */
static void see_gaps(struct fsck *f)
{
    if (f->segment_count > 0)
        qsort(f->segments, f->segment_count, sizeof f->segments[0], by_number);
    for (size_t i = 1; i < f->segment_count; i++) {
        uint64_t missing = f->segments[i - 1] + 1;
        char what[96];

        if (f->segments[i] == missing)
            continue;
        snprintf(what, sizeof what, "log/%016" PRIu64 ".log is missing", missing);
        f->gaps = true;
        damage(f, GOES_ON); /* That it refuses is seen by trying. */
        found(f, what,
              "restore it from a backup, if you have one: a full segment never changes");
    }
}

static void see_checkpoint(struct fsck *f, struct disk *disk, uint64_t number,
                           bool newest)
{
    struct checkpoint checkpoint;
    char name[DISK_NAME_MAX + 1], what[128];
    enum err err = checkpoint_load(disk, number, &crypto_real, NULL, &checkpoint);

    checkpoint_name(number, name);
    if (err == ERR_OK && newest && f->key_known &&
        memcmp(checkpoint.maker.byte, f->key.byte, sizeof f->key.byte) != 0) {
        snprintf(what, sizeof what, KEY_FILE " is not the key that signed log/%s", name);
        damage(f, GOES_ON);
        found(f, what,
              "restore the correct key: this one identifies a different node from "
              "the one that wrote the log");
    }
    if (err == ERR_OK && f->checkpoint_lsn == 0)
        f->checkpoint_lsn = checkpoint.mark.lsn;
    if (err == ERR_OK || err == ERR_NOT_FOUND) /* a running node may have removed it */
        return;
    snprintf(what, sizeof what, "log/%s %s", name,
             err == ERR_VERSION   ? "was written by a newer version"
             : err == ERR_CORRUPT ? "is damaged"
                                  : "cannot be read: I/O error");
    damage(f, err == ERR_VERSION ? REFUSES : GOES_ON);
    found(
        f, what,
        err == ERR_VERSION
            ? "run that version of Tally"
            : "no repair needed: the other checkpoint and the log hold the same data "
              "if they are intact, and the next start replaces this one. Check the disk");
}

static enum err see_checkpoints(struct fsck *f, struct disk *disk)
{
    uint64_t numbers[CHECKPOINT_KEPT + 1];
    size_t count;
    enum err err = checkpoint_list(disk, numbers, CHECKPOINT_KEPT + 1, &count);

    for (size_t i = 0; i < count && i < CHECKPOINT_KEPT + 1 && err == ERR_OK; i++)
        see_checkpoint(f, disk, numbers[i], i == 0);
    return err;
}

/* ---- every byte ---- */

/* Was it said already that this checkpoint is damaged? */
static bool checkpoint_told(const struct fsck *f)
{
    size_t len = strlen(f->report.file);
    const json_t *finding;
    size_t i;

    if (len < 11 || strcmp(f->report.file + len - 11, ".checkpoint") != 0)
        return false;
    json_array_foreach(f->findings, i, finding)
    {
        const char *what = json_get_text(finding, "what", NULL);

        if (strstr(what, f->report.file) != NULL)
            return true;
    }
    return false;
}

static enum ctl_exit see_bytes(struct fsck *f, struct disk *disk)
{
    const struct verify_report *r = &f->report;
    struct history_range range;
    char misfit[VERIFY_REPORT_SIZE];
    enum ctl_exit code = history_get_range(f->ctl, &range);
    enum err err;

    if (code != CTL_OK || range.limit == 0)
        return code;
    err = verify_log(disk, &crypto_real, f->key_known ? &f->key : NULL, range.limit,
                     &f->report);
    if (err == ERR_OK)
        return CTL_OK;
    if (err != ERR_CORRUPT && err != ERR_VERSION) {
        ctl_complain("the log cannot be read: %s", err_name(err));
        return CTL_FAILED;
    }
    f->spared = !f->damaged && r->offset > 0 && r->end.mark.lsn < f->checkpoint_lsn;
    damage(f, GOES_ON);
    if (f->gaps || checkpoint_told(f))
        return CTL_OK;
    verify_report_format(r, "log", misfit);
    found(f, misfit[0] != '\0' ? misfit : err_name(err),
          "everything before it is intact: %" PRIu64 " count%s in %" PRIu64 " block%s",
          r->counts, quantity_plural(r->counts), r->blocks, quantity_plural(r->blocks));
    return CTL_OK;
}

/* ---- what a start would do ---- */

static void tell_start(struct fsck *f, const struct look *look, enum err err)
{
    char what[256];
    bool told;

    if (err == ERR_OK && look->end.torn)
        found(f, "the last write to the log was torn by a crash",
              "no action needed: the next start truncates it. All acknowledged "
              "counts precede it; if these bytes were corrupted later instead, "
              "peers have them");
    if (err == ERR_OK && look->end.unread[0] != '\0') {
        snprintf(what, sizeof what,
                 "log/%s, offset %" PRIu64 ": I/O error past the end of the log",
                 look->end.unread, look->end.unread_offset);
        found(f, what,
              "no repair needed: no count is lost, and the next start rewrites that "
              "area. Check the disk");
    }
    if (err == ERR_OK)
        return;
    snprintf(what, sizeof what,
             "cannot replay the log from the checkpoint: log/%s, offset %" PRIu64 ": %s",
             look->end.file, look->end.offset, err_name(err));
    told = f->damaged && (err == ERR_CORRUPT || err == ERR_IO);
    damage(f, err == ERR_IO ? TRIES : REFUSES);
    if (!told) /* by what looked at every byte */
        found(f, what, "%s",
              err == ERR_VERSION ? "run the version of Tally that wrote it"
                                 : "see below");
}

static void try_start(struct fsck *f, struct disk *disk)
{
    struct look look;
    enum err err = look_open(disk, &f->key, &look);

    tell_start(f, &look, err);
    if (err == ERR_OK)
        look_close(&look);
}

/* ---- what to do ---- */

static const char with_peers[] =
    "With peers: they have everything they acknowledged. Stop tallyd, move the log\n"
    "aside, and start it again; the node catches up before it counts:\n"
    "    %s\n"
    "Without peers: restore the files named above (a full segment never changes),\n"
    "or the whole directory, from a backup or disk image. Check the disk and\n"
    "memory first, and keep the damaged directory.\n";

static const char below_checkpoint[] =
    "The damage precedes the newest checkpoint, which includes all its counts: "
    "none is\n"
    "lost, recovery does not read it, and peers that need it get a checkpoint "
    "instead.\n"
    "Check the disk and memory first. To recover the full history, stop tallyd and\n"
    "restore the segment from a backup or disk image (a full segment never changes);\n"
    "otherwise it is removed with the rest of the old log.\n";

static const char *next_of(const struct fsck *f)
{
    if (f->ctl->node.running)
        return "it runs";
    return f->next != GOES_ON || f->ctl->node.is_backup ? "refuses" : "goes on";
}

static void print_advice(const struct fsck *f)
{
    static struct move_aside aside;
    char dir[PATH_MAX];

    if (f->spared && f->next == GOES_ON) {
        printf("\n%s", below_checkpoint);
        return;
    }
    move_aside_plan_log(getcwd(dir, sizeof dir) != NULL ? dir : ".", &aside);
    putchar('\n');
    printf(with_peers, aside.commands);
}

static void print_text(const struct fsck *f)
{
    const char *bad = ctl_color(CTL_BAD), *good = ctl_color(CTL_GOOD),
               *plain = ctl_color(CTL_PLAIN);
    const json_t *finding;
    size_t i;

    if (f->damaged)
        printf("%sDAMAGED%s\n", bad, plain);
    else
        printf("%sOK%s: %" PRIu64 " count%s in %" PRIu64 " block%s, %" PRIu64
               " checkpoint%s\n",
               good, plain, f->report.counts, quantity_plural(f->report.counts),
               f->report.blocks, quantity_plural(f->report.blocks), f->report.checkpoints,
               quantity_plural(f->report.checkpoints));
    json_array_foreach(f->findings, i, finding)
    {
        fputs("- ", stdout);
        ctl_print_wrapped(json_get_text(finding, "what", NULL), 2, 2);
        fputs("    ", stdout);
        ctl_print_wrapped(json_get_text(finding, "do", NULL), 4, 4);
    }
    if (f->ctl->node.running)
        puts("The node is running: writes in progress were not checked.");
    else if (f->ctl->node.is_backup)
        puts("This is a backup: tallyctl restore creates a state directory from it.");
    else if (f->next == REFUSES)
        puts("tallyd will refuse to start, and will change nothing.");
    else if (f->next == TRIES)
        puts(
            "The next start will fail, and tallyd will retry until the disk is readable.");
    else
        puts("The next start will continue from the end of the log.");
    if (f->damaged && !f->only_roster)
        print_advice(f);
}

static void print_json(const struct fsck *f)
{
    ctl_print_json_new(json_pack(
        "{s:b, s:s, s:O, s:I, s:I, s:I}", "good", !f->damaged, "next_start", next_of(f),
        "findings", f->findings, "counts", (json_int_t)f->report.counts, "blocks",
        (json_int_t)f->report.blocks, "checkpoints", (json_int_t)f->report.checkpoints));
}

static enum ctl_exit see_log(struct fsck *f, struct disk *disk)
{
    enum err err;
    enum ctl_exit code;

    see_key(f);
    see_gaps(f);
    log_set_level(LOG_LEVEL_NONE);
    err = see_checkpoints(f, disk);
    code = err == ERR_OK ? see_bytes(f, disk) : CTL_FAILED;
    if (code == CTL_OK && !f->ctl->node.running)
        try_start(f, disk);
    log_set_level(LOG_LEVEL_WARN);
    return code;
}

static enum ctl_exit see_all(struct fsck *f)
{
    struct disk *disk;
    enum ctl_exit code;

    if (access("log", F_OK) != 0 && errno == ENOENT) {
        see_key(f); /* not begun yet */
        return CTL_OK;
    }
    if (progress_open("log", "fsck", &disk) != ERR_OK)
        return CTL_FAILED;
    code = disk->ops->list(disk, see_file, f) == ERR_OK ? see_log(f, disk) : CTL_FAILED;
    progress_close(disk);
    return code;
}

static enum ctl_exit fsck_run(struct ctl *ctl)
{
    static struct fsck f;

    f.ctl = ctl;
    f.findings = json_array();
    ctl_must(see_all(&f));
    check_roster(&f);
    if (ctl->json)
        print_json(&f);
    else
        print_text(&f);
    free(f.segments);
    json_decref(f.findings);
    return f.damaged ? CTL_FAILED : CTL_OK;
}

const struct ctl_command ctl_fsck_command = {
    .name = "fsck",
    .summary = "diagnose a damaged state directory and suggest fixes",
    .description =
        "Use this when a node does not start. It changes nothing: it reads everything\n"
        "that verify does, simulates recovery, and reports what the next start will "
        "do.\n\n"
        "Example:\n"
        "  tallyctl fsck\n",
    .run = fsck_run,
};
