/* replica/ctl/cmd/verify/verify.c: The command tallyctl verify, which checks every
 * checksum, hash and signature in the log, and that no counter issued a cluster-wide
 * unique (FINAL) number twice. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/text/quantity.h"
#include "replica/ctl/cmd/verify/duplicates.h"
#include "replica/ctl/cmd/verify/fetched.h"
#include "replica/ctl/lib/backup/backup_member_list.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/ctl/lib/history/progress.h"
#include "replica/ctl/lib/history/verify_report.h"
#include "replica/engine/log/read_with_archive.h"

enum { REASON_SIZE = 512 };

struct verify_result {
    enum err err; /* ERR_OK, or ERR_CORRUPT if verification failed */
    struct verify_report log;
    struct duplicates duplicates; /* valid only if the log passed verification */
    struct fetched_verdict fetched;
    enum history_archive_status past;
    bool outside_log; /* the corrupt file is the list of nodes or the manifest */
    /* The archive directory that holds the corrupt file; "" if the file is in the log
     * directory. */
    char dir[PATH_MAX];
    /* Names of the nodes that wrote the two blocks with a duplicate number; "?" if the
     * log does not have the name. */
    char node[2][NODE_NAME_MAX + 1];
};

static bool passed(const struct verify_result *v)
{
    return v->err == ERR_OK && !v->duplicates.found;
}

static const char *corrupt_file_dir(const struct verify_result *v)
{
    return v->outside_log ? "." : v->dir[0] != '\0' ? v->dir : "log";
}

static void format_reason(const struct verify_result *v, char out[REASON_SIZE])
{
    const struct duplicates *d = &v->duplicates;

    if (v->err != ERR_OK)
        snprintf(out, REASON_SIZE, "%s", v->log.reason);
    else
        snprintf(out, REASON_SIZE,
                 "%s issued FINAL number %" PRId64 " twice: in block %" PRIu64
                 " of %s and block %" PRIu64 " of %s",
                 d->counter, d->number, d->blocks[0].number, v->node[0],
                 d->blocks[1].number, v->node[1]);
}

/* ---- JSON output ---- */

static json_t *json_of_block(const struct verify_result *v, size_t i)
{
    char stream[ID_HEX + 1];

    id_format(&v->duplicates.blocks[i].stream, stream);
    return json_pack("{s:s, s:s, s:I}", "node", v->node[i], "stream", stream, "block",
                     (json_int_t)v->duplicates.blocks[i].number);
}

static json_t *json_of_duplicate(const struct verify_result *v)
{
    if (!v->duplicates.found)
        return json_null();
    return json_pack("{s:s, s:I, s:[o, o]}", "counter", v->duplicates.counter, "number",
                     (json_int_t)v->duplicates.number, "blocks", json_of_block(v, 0),
                     json_of_block(v, 1));
}

static void print_json(const struct verify_result *v)
{
    const struct verify_report *r = &v->log;
    char reason[REASON_SIZE];
    json_t *json =
        json_pack("{s:b, s:I, s:I, s:I, s:I, s:I, s:b, s:I, s:I, s:o}", "good", passed(v),
                  "blocks", (json_int_t)r->blocks, "counts", (json_int_t)r->counts,
                  "streams", (json_int_t)r->streams, "checkpoints",
                  (json_int_t)r->checkpoints, "forks", (json_int_t)r->forks, "torn",
                  r->end.torn, "finals", (json_int_t)v->duplicates.checked, "taken_back",
                  (json_int_t)v->duplicates.taken_back, "doubled", json_of_duplicate(v));

    json_object_set_new(json, "fetched_blocks",
                        json_integer((json_int_t)v->fetched.blocks));
    if (!passed(v) && json != NULL) {
        format_reason(v, reason);
        json_object_set_new(json, "reason", json_string(reason));
        json_object_set_new(json, "file", json_string(r->file));
        json_object_set_new(json, "offset", json_integer((json_int_t)r->offset));
        json_object_set_new(json, "folder", json_string(corrupt_file_dir(v)));
    }
    ctl_print_json_new(json);
}

/* ---- text output ---- */

static void print_verdict(const struct verify_result *v)
{
    const char *plain = ctl_color(CTL_PLAIN);
    char reason[VERIFY_REPORT_SIZE];

    if (passed(v)) {
        printf("%sOK%s: all checksums, hashes and signatures are valid\n",
               ctl_color(CTL_GOOD), plain);
        return;
    }
    if (v->err != ERR_OK && !v->outside_log)
        verify_report_format(&v->log, corrupt_file_dir(v), reason);
    else
        format_reason(v, reason);
    printf("%sBAD%s: %s\n", ctl_color(CTL_BAD), plain, reason);
}

/* Prints the result of the check for duplicate numbers, which runs only on a log that
 * passed verification. */
static void print_duplicates(const struct duplicates *d)
{
    if (d->taken_back > 0)
        printf("corrections took back %" PRIu64 " number%s, which may be issued again\n",
               d->taken_back, quantity_plural(d->taken_back));
    if (d->found)
        printf("tallyctl log --counter %s shows which calls got the number\n",
               d->counter);
    if (d->checked > 0)
        printf("FINAL numbers from etcd: %" PRIu64 " checked%s\n", d->checked,
               d->found ? "" : ", no duplicates");
}

static void print_report(const struct verify_result *v, double seconds)
{
    const struct verify_report *r = &v->log;

    print_verdict(v);
    printf("read: counts %" PRIu64 ", blocks %" PRIu64 ", streams %" PRIu64
           ", checkpoints %" PRIu64 ", in %.1f s\n",
           r->counts, r->blocks, r->streams, r->checkpoints, seconds);
    if (v->fetched.blocks > 0)
        printf("fetched history: blocks %" PRIu64 "\n", v->fetched.blocks);
    if (r->forks > 0)
        printf("forks: %" PRIu64 " blocks are kept as proof that another process signed "
               "with the same key\n",
               r->forks);
    if (v->fetched.file[0] != '\0') {
        puts(
            "all totals are correct. Delete the file and restart the node, which then fetches\n"
            "that history again if a peer has it");
        return;
    }
    if (v->err != ERR_OK) {
        puts(
            v->dir[0] != '\0'
                ? "recovery does not need this file: all totals are correct, but bills and reports\n"
                  "miss its counts. Replace it with the file of that name from a backup. If you\n"
                  "remove it, they also miss all older counts"
                : "run tallyctl fsck for an explanation and advice");
        return;
    }
    if (r->end.torn)
        puts("the last write was torn by a crash; the next start truncates it");
    print_duplicates(&v->duplicates);
}

/* ---- verification ---- */

static enum err check_duplicates(struct ctl *ctl, uint64_t limit,
                                 struct duplicates *duplicates)
{
    enum history_archive_status past;
    struct disk *disk;
    enum err err = progress_open_past(ctl, "compare numbers", true, &disk, &past);

    if (err != ERR_OK)
        return err;
    err = duplicates_find(disk, limit, duplicates);
    progress_close(disk);
    return err;
}

/* If the corrupt file is an archived segment, records its name and directory in *v.
 * Segments older than that one were not read. */
static void locate_archive_damage(struct verify_result *v, const struct disk *archive)
{
    const char *damaged = with_archive_damaged(archive), *dir, *name;
    char file[DISK_NAME_MAX + 1];

    if (v->err == ERR_OK && damaged != NULL) {
        name = strrchr(damaged, '/') + 1;
        snprintf(v->dir, sizeof v->dir, "%.*s", (int)(name - 1 - damaged), damaged);
        snprintf(v->log.file, sizeof v->log.file, "%s", name);
        snprintf(v->log.reason, sizeof v->log.reason,
                 "this file is damaged, or the next segment does not follow from it");
        v->err = ERR_CORRUPT;
        return;
    }
    dir = v->err != ERR_OK ? with_archive_find(archive, v->log.file, file) : NULL;
    if (dir == NULL)
        return;
    snprintf(v->dir, sizeof v->dir, "%s", dir);
    snprintf(v->log.file, sizeof v->log.file, "%s", file);
}

static void check_fetched(struct ctl *ctl, struct disk *disk, struct verify_result *v)
{
    const struct history_host host = history_host_of(ctl);
    char path[sizeof "log/" + DISK_NAME_MAX];

    v->err = fetched_verify(disk, &host, &v->fetched);
    if (v->err != ERR_CORRUPT)
        return;
    snprintf(path, sizeof path, "log/%s", v->fetched.file);
    if (access(path, F_OK) != 0)
        host.find_archive(host.arg, v->dir);
    v->log.offset = 0;
    snprintf(v->log.file, sizeof v->log.file, "%s", v->fetched.file);
    snprintf(v->log.reason, sizeof v->log.reason,
             "this file of fetched history is damaged");
}

/* Makes one verification pass over everything that is currently durable. v->err is
 * ERR_NOT_FOUND if a running node deleted a file before it could be read. */
static enum ctl_exit verify_once(struct ctl *ctl, bool quiet, struct verify_result *v)
{
    struct public_key own;
    struct disk *disk;
    struct history_range range;
    enum ctl_exit code;
    bool known = ctl_read_public_key(&own) == ERR_OK;

    v->err = progress_open_past(ctl, "verify", quiet, &disk, &v->past);
    if (v->err != ERR_OK)
        return CTL_FAILED;
    /* Get the log position at which to stop only after opening the files. A position read
     * earlier could precede the oldest file that still exists. */
    code = history_get_range(ctl, &range);
    if (code == CTL_OK && range.limit > 0)
        v->err =
            verify_log(disk, &crypto_real, known ? &own : NULL, range.limit, &v->log);
    locate_archive_damage(v, progress_past(disk));
    if (code == CTL_OK && v->err == ERR_OK)
        check_fetched(ctl, disk, v);
    progress_close(disk);
    if (code == CTL_OK && range.limit > 0 && v->err == ERR_OK)
        v->err = check_duplicates(ctl, range.limit, &v->duplicates);
    return code;
}

/* Looks up the names of the nodes that wrote the two log blocks that issued the same
 * number. The log and its checkpoint record which node wrote each chain of blocks. */
static void resolve_node_names(struct ctl *ctl, struct verify_result *v)
{
    const struct history_options options = {.host = history_host_of(ctl)};
    struct history_range range;
    struct history *history;

    if (history_open(&options, &history) != ERR_OK)
        ctl_must(CTL_FAILED);
    ctl_must(history_get_range(ctl, &range));
    if (history_read(history, &range, history_skip_block, NULL) != ERR_OK)
        ctl_must(CTL_FAILED);
    for (size_t i = 0; i < 2; i++) {
        const struct stream *stream =
            history_find_stream(history, &v->duplicates.blocks[i].stream);

        snprintf(v->node[i], sizeof v->node[i], "%.*s",
                 stream != NULL ? stream->name_len : 1,
                 stream != NULL ? stream->name : "?");
    }
    history_close(history);
}

static void check_roster(const struct ctl *ctl, struct verify_result *v)
{
    const char *file, *problem = backup_check_current_dir(ctl->node.is_backup, &file);

    if (problem == NULL)
        return;
    v->err = ERR_CORRUPT;
    v->outside_log = true;
    v->log.offset = 0;
    snprintf(v->log.file, sizeof v->log.file, "%s", file);
    snprintf(v->log.reason, sizeof v->log.reason, "the file %s %s", file, problem);
}

static enum ctl_exit verify_run(struct ctl *ctl)
{
    enum { TRIES = 3 };
    static struct verify_result v = {.err = ERR_NOT_FOUND};
    uint64_t start_us = clock_mono_us();

    for (int i = 0; i < TRIES && v.err == ERR_NOT_FOUND; i++)
        ctl_must(verify_once(ctl, i > 0, &v));
    if (v.duplicates.found)
        resolve_node_names(ctl, &v);
    if (v.err != ERR_OK && v.err != ERR_CORRUPT)
        ctl_die(CTL_FAILED, "the log cannot be read: %s", err_name(v.err));
    if (passed(&v))
        check_roster(ctl, &v);
    if (ctl->json)
        print_json(&v);
    else
        print_report(&v, (double)(clock_mono_us() - start_us) / 1e6);
    if (!passed(&v))
        return CTL_FAILED;
    return v.past == HISTORY_ARCHIVE_COMPLETE ? CTL_OK : CTL_INCOMPLETE;
}

const struct ctl_command ctl_verify_command = {
    .name = "verify",
    .summary = "check every checksum, hash and signature of the log",
    .description =
        "Checks the whole log, its checkpoints and the list of nodes, even while the node\n"
        "is running, and reports the first error with its file and offset. Shows progress\n"
        "on a terminal.\n\n"
        "Example:\n"
        "  tallyctl verify && echo untouched\n",
    .run = verify_run,
};
