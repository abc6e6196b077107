/* replica/ctl/cmd/restore/restore.c: tallyctl restore: a state directory made of a backup, all of which is verified before.
 * Until it is whole its file FORMAT says so, and neither tallyd nor tallyctl takes it for a node. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <pwd.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/text/decimal.h"
#include "common/text/quantity.h"
#include "common/text/time_text.h"
#include "replica/ctl/cmd/restore/candidates.h"
#include "replica/ctl/cmd/restore/restored_country.h"
#include "replica/ctl/cmd/restore/restored_log.h"
#include "replica/ctl/lib/backup/backup_gaps.h"
#include "replica/ctl/lib/backup/backup_history.h"
#include "replica/ctl/lib/backup/backup_member_list.h"
#include "replica/ctl/lib/backup/copy.h"
#include "replica/ctl/lib/backup/manifest.h"
#include "replica/ctl/lib/ctl.h"
#include "replica/ctl/lib/history/verify_report.h"
#include "replica/ctl/lib/interrupt.h"
#include "replica/ctl/lib/move_aside_state_dir.h"
#include "replica/engine/block/streams.h"
#include "replica/engine/dir/gap_rules.h"
#include "replica/engine/dir/key.h"
#include "replica/engine/dir/state_dir.h"
#include "replica/engine/disk/dir_snapshot.h"

struct restore {
    struct ctl *ctl;
    struct ctl_location where;
    char backup[PATH_MAX], key_path[PATH_MAX]; /* key_path "": a new one is made */
    json_t *manifest;
    struct wal_mark end;
    bool shared;    /* made in a cluster: others hold what was counted since */
    bool voted;     /* it knows of people who have voted */
    bool skip_said; /* skip is what was asked for */
    bool lossless;  /* the node has written nothing since the backup */
    int32_t skip;
    struct copy copy;
    struct backup_history history;
    struct place place;
    struct key_pair key;
    struct key_pair former; /* with a new key: the one before, if has_former */
    bool has_former;
    struct counter_selection counters; /* those that --skip advances */
};

/* ---- what is asked for ---- */

static bool read_skip(const char *text, int32_t *skip)
{
    size_t len = strlen(text);
    uint64_t value;

    if (len > 10 || !decimal_parse(text, len, INT32_MAX, &value))
        return false;
    *skip = (int32_t)value;
    return true;
}

static enum ctl_exit choose_key(struct restore *r)
{
    const char *word = r->ctl->cmdline->option[CTL_OPT_KEY];
    bool new = r->ctl->cmdline->option[CTL_OPT_NEW_KEY] != NULL;
    struct stat st;

    if (word != NULL && new)
        return ctl_usage_error("--key and --new-key are mutually exclusive");
    if (new)
        return CTL_OK;
    if (word != NULL)
        return ctl_resolve_path(r->ctl, word, r->key_path) ? CTL_OK : CTL_USAGE;
    snprintf(r->key_path, sizeof r->key_path, "%.*s/" KEY_FILE, PATH_MAX - 16, r->backup);
    if (lstat(r->key_path, &st) == 0)
        return CTL_OK;
    return ctl_usage_error(
        "the backup does not include the node's key: specify it with --key FILE. If "
        "the key is lost, --new-key restores the backup as a new node%s",
        r->voted ? ", which cannot recognize previous voters" : "");
}

static bool time_codes_are_valid(const char *pattern)
{
    for (const char *at = strchr(pattern, '%'); at != NULL; at = strchr(at + 1, '%'))
        if (!conf_page_pattern_valid((char[]){'%', at[1], '\0'}))
            return false;
    return true;
}

static void read_words(struct restore *r)
{
    const struct ctl_cmdline *words = r->ctl->cmdline;
    const char *skip = words->option[CTL_OPT_SKIP],
               *pattern = words->option[CTL_OPT_COUNTER];

    ctl_must(ctl_locate_node(r->ctl, &r->where));
    if (!ctl_resolve_path(r->ctl, words->arg[0], r->backup))
        ctl_must(CTL_USAGE);
    if (strlen(r->backup) > PATH_MAX - 64 || strlen(r->where.state_dir) > PATH_MAX - 64)
        ctl_die(CTL_USAGE, "the path is too long");
    r->skip_said = skip != NULL;
    if (skip != NULL && !read_skip(skip, &r->skip))
        ctl_die(CTL_USAGE, "--skip %.64s: expected a number from 0 to %d", skip,
                INT32_MAX);
    if (pattern != NULL && !time_codes_are_valid(pattern))
        ctl_die(CTL_USAGE,
                "--counter %.100s: the time codes are %%Y, %%m, %%d, %%H and %%M",
                pattern);
    if (skip == NULL && pattern != NULL)
        ctl_die(CTL_USAGE,
                "--counter requires --skip N: it selects the counters to advance");
}

/* ---- is the backup whole? ---- */

static enum ctl_exit tell_damage(const struct restore *r, const struct verify_report *v)
{
    bool placed = v->file[0] != '\0';
    char misfit[VERIFY_REPORT_SIZE];

    verify_report_format(v, "log", misfit);
    ctl_complain("the backup is damaged: %s%s%s", placed ? r->backup : "",
                 placed ? "/" : "", misfit);
    return CTL_FAILED;
}

static enum ctl_exit tell_end(const struct restore *r, const struct verify_report *v)
{
    ctl_complain(
        "the backup is damaged: its log ends at byte %" PRIu64
        " (%s/log/%s) and does not match the original, which ended at byte %" PRIu64,
        v->end.mark.lsn, r->backup, v->end.file, r->end.lsn);
    return CTL_FAILED;
}

static enum ctl_exit verify_backup(struct restore *r)
{
    struct verify_report report = {.reason = ""};
    enum err err = verify_report_run(r->backup, NULL, &report);

    if (interrupt_seen()) {
        ctl_complain("interrupted: nothing was restored");
        return CTL_FAILED;
    }
    if (err == ERR_CORRUPT)
        return tell_damage(r, &report);
    if (err != ERR_OK) {
        ctl_complain("the backup cannot be read: %s", err_name(err));
        return CTL_FAILED;
    }
    if (report.end.mark.lsn != r->end.lsn || report.end.mark.check != r->end.check)
        return tell_end(r, &report);
    return CTL_OK;
}

/* Returns true if the cluster has shrunk to the node that was backed up, so that no peer
 * knows the numbers issued since. */
static bool is_last_node(const struct restore *r)
{
    struct public_key self;
    struct roster roster;

    if (backup_read_roster(r->backup, &roster, &self) != ERR_OK)
        return r->where.peers_gone;
    return roster_live_count(&roster) == (roster_is_live(&roster, &self) ? 1 : 0);
}

/* Whether more than one node, or one with peers, has written it. */
static enum err see_shared(struct restore *r)
{
    static const struct public_key nobody;
    const char *pattern = r->ctl->cmdline->option[CTL_OPT_COUNTER];
    const time_t now = (time_t)(clock_wall_ms() / 1000);
    struct tm local = {.tm_mday = 1};
    char path[PATH_MAX + 8];
    struct disk *disk;
    struct look look;
    json_auto_t *candidates = NULL;
    enum err err;

    snprintf(path, sizeof path, "%s/log", r->backup);
    err = disk_snapshot_open(path, &disk);
    if (err != ERR_OK)
        return err;
    err = look_open(disk, &nobody, &look);
    disk_snapshot_close(disk);
    if (err != ERR_OK)
        return err;
    r->shared = core_streams(look.core)->provisional && !is_last_node(r);
    r->voted = core_has_voters(look.core);
    localtime_r(&now, &local);
    candidates = candidates_find(r->ctl, r->backup, look.core);
    if (candidates == NULL ||
        !counter_selection_make(look.core, pattern, &local, candidates, &r->counters)) {
        ctl_complain("nothing was restored: out of memory");
        err = ERR_MEMORY;
    }
    look_close(&look);
    return err;
}

static enum ctl_exit open_backup(struct restore *r)
{
    const char *problem;
    enum ctl_exit code;

    if (manifest_read(r->backup, &r->manifest) != ERR_OK ||
        manifest_end(r->manifest, &r->end) != ERR_OK)
        return CTL_FAILED;
    problem = backup_check_roster(r->backup, r->manifest);
    if (problem != NULL) {
        ctl_complain("the backup is damaged: %s/" ROSTER_FILE " %s. Use another copy of "
                     "that file, or another backup",
                     r->backup, problem);
        return CTL_FAILED;
    }
    code = verify_backup(r);
    if (code == CTL_OK && see_shared(r) != ERR_OK)
        code = CTL_FAILED;
    return code;
}

/* ---- who has voted ---- */

static bool key_matches(const struct key_pair *key, const char *expected_hex)
{
    char hex[KEY_HEX_SIZE], fingerprint[KEY_FINGERPRINT_SIZE];

    key_format(&key->public, hex, fingerprint);
    return strcmp(hex, expected_hex) == 0;
}

/* Reads node.key in `dir`. Returns true if its public key, in hexadecimal, equals
 * `expected_hex`. An unusable file is logged. The caller must wipe *key.
 * Temporarily changes into `dir`, because key_read() reads from the working directory. */
static bool read_former_key(const char *dir, const char *expected_hex,
                            struct key_pair *key)
{
    int saved_cwd = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    bool found = false;

    if (saved_cwd < 0)
        return false;
    if (chdir(dir) == 0) {
        found = key_read(false, key) == ERR_OK && key_matches(key, expected_hex);
        if (fchdir(saved_cwd) != 0) {
            (void)err_errno("return to", "the working directory");
            found = false;
        }
    }
    close(saved_cwd);
    return found;
}

/* Warns about the consequences of losing the previous key, and says what to do.
 * `in_cluster` is true if other nodes may still know the voters. */
static void warn_key_lost(const char *backup, bool in_cluster)
{
    if (in_cluster)
        ctl_complain(
            "previous voters cannot be recognized without the lost key, so this node "
            "accepts no votes until it reaches a node that recognizes them. If no other "
            "node has kept its key, everyone can vote again and be counted twice");
    else
        ctl_complain(
            "previous voters cannot be recognized without the lost key, so everyone "
            "can vote again and be counted twice");
    ctl_complain(
        "if you find that key, save it as %s/" KEY_FILE
        " and restore again. Otherwise, close any open votes as soon as the node is "
        "running: tallyctl close VOTE",
        backup);
}

/* Looks for the node's previous key if the restore gives it a new one. Voter identities
 * are hashed with a secret that only the nodes' keys can decrypt, so without the previous
 * key the node cannot tell who has already voted. */
static void find_former(struct restore *r)
{
    const char *wanted = json_get_text(r->manifest, "key", "");
    char old[PATH_MAX + 8];

    if (r->key_path[0] != '\0' || !r->voted)
        return;
    snprintf(old, sizeof old, "%s.old", r->where.state_dir);
    r->has_former = read_former_key(r->backup, wanted, &r->former) ||
                    read_former_key(old, wanted, &r->former);
    if (!r->has_former)
        warn_key_lost(r->backup, r->shared);
}

static bool knows_voters(const struct restore *r)
{
    return r->key_path[0] != '\0' || !r->voted || r->has_former;
}

/* ---- changes made after the backup ---- */

/* Warns even if the backup has no notes, quotas or votes, because they may have been
 * created since. It does not prompt, so that scripts keep working. */
static void warn_of_rollback(const struct restore *r)
{
    char when[TIME_TEXT_SIZE];

    time_text_iso(json_get_unsigned(r->manifest, "made_ms"), when);
    ctl_complain(
        "warning: notes, quotas and votes revert to their state of %s%s. Vouchers used "
        "since then become valid again, quotas are refilled, closed votes reopen, and "
        "later voters can vote again. Later prepaid payments, locks and unlocks are lost, "
        "as are check-outs, removals of phones, and changes of prices, labels and "
        "allowances. "
        "Repeat those changes before you admit callers",
        when, r->shared ? ", unless a peer still has the later changes" : "");
}

static void advise_replacing_member(void)
{
    ctl_complain(
        "this backup is of a member of a cluster. Restore it only if no node survives. "
        "Otherwise replace the lost member: see \"Restore a cluster\" in backup.md");
}

static bool has_time_codes(const struct restore *r)
{
    const char *pattern = r->ctl->cmdline->option[CTL_OPT_COUNTER];

    return pattern != NULL && strchr(pattern, '%') != NULL;
}

static enum ctl_exit check_counter_pattern(const struct restore *r)
{
    const char *pattern = r->ctl->cmdline->option[CTL_OPT_COUNTER];
    const struct counter_selection *counters = &r->counters;

    if (pattern == NULL || r->skip == 0 || counters->vote_count > 0)
        return CTL_OK;
    if (counters->count > 0) {
        if (!counters->in_backup)
            ctl_complain(
                "warning: the backup has no counter %.100s for any date, so check "
                "that name. %s is created",
                pattern, counters->names[0]);
        return CTL_OK;
    }
    if (counters->suggestion[0] != '\0')
        ctl_complain("nothing was restored: no counter in the backup matches --counter "
                     "%.100s. For a counter that is named by date, use --counter '%s'",
                     pattern, counters->suggestion);
    else
        ctl_complain(
            "nothing was restored: no counter in the backup matches --counter %.100s. "
            "Check the name. If the counter is newer than the backup, restore with "
            "--skip 0 and advance it with tallyctl add",
            pattern);
    return CTL_FAILED;
}

static void warn_of_selection(const struct restore *r)
{
    const struct counter_selection *counters = &r->counters;

    if (r->skip > 0 && counters->vote_count > 0)
        ctl_complain("warning: --skip does not advance %zu counter%s with votes, such as "
                     "%s. If callers hear its numbers, advance it with tallyctl add",
                     counters->vote_count, quantity_plural(counters->vote_count),
                     counters->vote_name);
    if (r->skip > 0 && counters->past_count > 0)
        ctl_complain(
            "warning: --skip also advances %zu counter%s of past dates, such as %s, "
            "but none that began after the backup. To advance only the current "
            "one, restore again with --counter '%s'",
            counters->past_count, quantity_plural(counters->past_count),
            counters->past_name, counters->past_pattern);
}

/* Only the operator knows how many numbers were issued, and whether a peer has survived. */
static enum ctl_exit ask_skip(struct restore *r)
{
    const char *zero =
        r->shared ? "0 if a peer survives" : "0 if callers hear no numbers";
    char line[32];

    if (r->skip_said || r->counters.count + r->counters.vote_count == 0)
        return CTL_OK;
    if (isatty(STDIN_FILENO) != 1 || isatty(STDERR_FILENO) != 1)
        return ctl_usage_error(
            "numbers issued after the backup would be issued again: use --skip N, "
            "where N is the most that any one counter may have issued, or %s",
            zero);
    fputs(
        "Numbers issued after the backup would be issued again. At most how many were\n"
        "issued on any one counter? Each counter without votes advances by that amount.\n",
        stderr);
    do {
        fprintf(stderr, "Numbers to skip (%s): ", zero);
        if (fgets(line, sizeof line, stdin) == NULL)
            return ctl_usage_error("no answer");
        line[strcspn(line, "\n")] = '\0';
    } while (line[0] == '\0');
    return read_skip(line, &r->skip)
               ? CTL_OK
               : ctl_usage_error("%s: expected a number from 0 to %d", line, INT32_MAX);
}

/* ---- making it ---- */

/* True if the state directory was set aside, with the key still in it. *st is then that of the old one. */
static bool find_aside(const struct restore *r, struct stat *st)
{
    char folder[PATH_MAX];
    int fd;
    bool found;

    snprintf(folder, sizeof folder, "%s", r->key_path);
    fd = folder[0] != '\0' ? open(dirname(folder), O_RDONLY | O_DIRECTORY | O_CLOEXEC)
                           : -1;
    found = fd >= 0 && place_has_format(fd, STATE_FORMAT) && fstat(fd, st) == 0;
    if (fd >= 0)
        close(fd);
    return found;
}

/* Whose the files are to be: where root restores, the node's user. */
static enum ctl_exit choose_owner(struct restore *r)
{
    struct passwd *user;
    struct stat st;

    r->place.owner = (uid_t)-1;
    r->place.group = (gid_t)-1;
    if (geteuid() != 0)
        return CTL_OK;
    if (r->where.user[0] != '\0') {
        user = getpwnam(r->where.user);
        if (user == NULL) {
            ctl_complain("user %s, named in tally.conf, does not exist", r->where.user);
            return CTL_FAILED;
        }
        r->place.owner = user->pw_uid;
        r->place.group = user->pw_gid;
    } else if (stat(r->where.state_dir, &st) == 0 || find_aside(r, &st)) {
        r->place.owner = st.st_uid;
        r->place.group = st.st_gid;
    }
    return CTL_OK;
}

/* In the new directory. A key that is not the node's own would make another node of it without a word. */
static enum err see_key(struct restore *r)
{
    const char *wanted = json_get_text(r->manifest, "key", NULL);
    char hex[KEY_HEX_SIZE], fingerprint[KEY_FINGERPRINT_SIZE];
    enum err err = key_read(r->key_path[0] == '\0', &r->key);

    if (err != ERR_OK)
        return err;
    key_format(&r->key.public, hex, fingerprint);
    if (r->key_path[0] == '\0' || wanted == NULL || strcmp(hex, wanted) == 0)
        return chown(KEY_FILE, r->place.owner, r->place.group) == 0
                   ? ERR_OK
                   : err_errno("chown", KEY_FILE);
    ctl_complain(
        "%s is not the key of the node that was backed up: its public key is %s, "
        "expected %s",
        r->key_path, hex, wanted);
    return ERR_REFUSED;
}

static uint64_t segment_bytes(const struct restore *r)
{
    uint64_t bytes = WAL_SEGMENT_MIN;

    for (size_t i = 0; i < r->copy.count; i++)
        if (r->copy.list[i].base != UINT64_MAX)
            bytes = r->copy.list[i].size;
    return bytes;
}

static enum err write_restored(struct restore *r)
{
    const struct restored restored = {
        .key = &r->key,
        .former_key = r->has_former ? &r->former : NULL,
        .name = r->where.node_name[0] != '\0' ? r->where.node_name
                                              : json_get_text(r->manifest, "node", ""),
        .segment_bytes = segment_bytes(r),
        .skip = r->skip,
        .counters = &r->counters};
    enum err err;

    if (r->skip == 0 && !r->has_former)
        return ERR_OK;
    err = restored_write(&restored);
    if (err == ERR_RANGE)
        ctl_complain("--skip %" PRId32 ": a counter's total would exceed 2^62", r->skip);
    return err;
}

/* The space that remains free suffices for the node's next segment and checkpoint. */
static void restore_history(struct restore *r, const char *log)
{
    const struct backup_history_source source = {
        .log = log, .reserve_bytes = 2 * copy_bytes(&r->copy, r->end.lsn)};
    const json_t *stored = json_object_get(r->manifest, "history");

    r->history = backup_history_copy(&source, &r->place);
    if (r->history.truncated || interrupt_seen())
        return;
    if (r->history.bytes < json_get_unsigned(stored, "bytes"))
        ctl_complain(
            "warning: older history was left out, because segments are missing from %s",
            log);
    else if (json_get_true(stored, "truncated"))
        ctl_complain(
            "warning: this backup had to omit older history. If an earlier backup "
            "has it, rename that one, so that the nightly backup keeps it");
    else
        return;
    r->history.truncated = true;
}

static bool omits_archive(const struct restore *r)
{
    return r->where.archive[0] != '\0' ||
           json_get_true(json_object_get(r->manifest, "history"), "omits_archive");
}

/* Returns the time from which the backup may lack usage, or UINT64_MAX if it lacks none. */
static uint64_t lost_since_ms(const struct restore *r)
{
    const uint64_t synced_ms = json_get_unsigned(r->manifest, "synced_ms"),
                   made_ms = json_get_unsigned(r->manifest, "made_ms");

    if (synced_ms != 0 && (!r->lossless || synced_ms + GAP_DOWNTIME_MIN_MS < made_ms))
        return synced_ms;
    return r->lossless ? UINT64_MAX : made_ms;
}

static enum err fill(struct restore *r)
{
    /* The blocks of write_restored() must be later, or they would suggest that the node ran. */
    const uint64_t restored_ms = clock_wall_ms();
    char path[PATH_MAX + 8];
    enum err err = ERR_OK;

    if (r->key_path[0] != '\0')
        err = place_copy_key(&r->place, r->key_path, 0);
    if (err == ERR_OK && fchdir(r->place.folder) != 0)
        err = err_errno("enter", r->where.state_dir);
    if (err == ERR_OK)
        err = see_key(r);
    if (err == ERR_OK)
        err = backup_copy_roster(r->backup, &r->key.public, &r->place);
    snprintf(path, sizeof path, "%s/log", r->backup);
    if (err == ERR_OK)
        err = copy_open(&r->copy, path);
    if (err == ERR_OK)
        err = copy_to(&r->copy, r->end.lsn, r->place.log, "copying");
    if (err == ERR_OK)
        err = write_restored(r);
    if (err == ERR_OK)
        restore_history(r, path);
    if (err == ERR_OK)
        err = backup_gaps_restore(r->backup, lost_since_ms(r), restored_ms, &r->place);
    if (err == ERR_OK)
        err = place_settle(&r->place);
    if (err == ERR_OK && interrupt_seen())
        err = ERR_REFUSED;
    if (err == ERR_OK)
        err = place_put(&r->place, STATE_RESTORED, "", 0);
    if (err == ERR_OK)
        err = place_put(&r->place, "FORMAT", STATE_FORMAT, sizeof STATE_FORMAT - 1);
    return err == ERR_OK ? place_sync_parent(r->place.path) : err;
}

static enum ctl_exit advise_moving_aside(const char *dir)
{
    static struct move_aside aside;

    move_aside_plan(dir, &aside);
    ctl_complain("to replace it with the backup, stop tallyd, run %s, and restore again. "
                 "The key for --key is then %s/" KEY_FILE,
                 aside.commands, aside.destination);
    return CTL_FAILED;
}

static enum ctl_exit make(struct restore *r)
{
    const char *dir = r->where.state_dir;
    enum err err = place_open(&r->place, dir, false);

    if (err == ERR_REFUSED)
        return advise_moving_aside(dir);
    if (err == ERR_OK) {
        r->lossless = backup_gaps_loses_nothing(
            r->place.path, &r->end, json_get_unsigned(r->manifest, "made_ms"));
        err = fill(r);
        if (err != ERR_OK)
            place_undo(&r->place);
        place_close(&r->place);
    }
    if (err == ERR_OK)
        return CTL_OK;
    if (interrupt_seen())
        ctl_complain("interrupted: the files written to %s were removed", dir);
    else if (err == ERR_FULL)
        ctl_complain("no space left for %s; the partial copy was removed", dir);
    else
        ctl_complain("nothing was restored: %s", err_name(err));
    return CTL_FAILED;
}

/* ---- the command ---- */

static void print_json(const struct restore *r)
{
    char hex[KEY_HEX_SIZE], fingerprint[KEY_FINGERPRINT_SIZE];
    json_t *json = json_object();

    key_format(&r->key.public, hex, fingerprint);
    json_object_set_new(json, "restored", json_string(r->where.state_dir));
    json_object_set_new(json, "key", json_string(hex));
    json_object_set_new(json, "new_key", json_boolean(r->key_path[0] == '\0'));
    json_object_set_new(json, "voters_known", json_boolean(knows_voters(r)));
    json_object_set_new(json, "skip", json_integer(r->skip));
    json_object_set_new(json, "skipped",
                        json_integer(r->skip > 0 ? (json_int_t)r->counters.count : 0));
    json_object_set(json, "made_ms", json_object_get(r->manifest, "made_ms"));
    json_object_set(json, "position", json_object_get(r->manifest, "position"));
    json_object_set(json, "counts", json_object_get(r->manifest, "counts"));
    json_object_set(json, "blocks", json_object_get(r->manifest, "blocks"));
    json_object_set_new(json, "history",
                        backup_history_json(&r->history, omits_archive(r)));
    ctl_print_json_new(json);
}

static void print_key(const struct restore *r)
{
    if (r->key_path[0] != '\0')
        return;
    puts("key          new: this is a different node from the one that was backed up");
    if (access(CONF_NODES_FILE, F_OK) == 0)
        puts("             if other nodes remain: remove the old node there, then "
             "join this one");
    else if (r->shared)
        puts("             add it to the peers' tally.conf: tallyctl key prints it");
    if (r->has_former)
        puts("             previous voters are still recognized: the old key was found");
}

/* With time codes, the names show which date and time zone applied. */
static void print_skipped(const struct restore *r)
{
    enum { NAMES_SHOWN = 5 };
    const size_t count = r->counters.count;

    printf("skipped      %" PRId32
           " number%s on %s%zu counter%s: tallyctl log --tag '" SKIP_REASON "'\n",
           r->skip, quantity_plural((uint64_t)r->skip), count == 1 ? "" : "each of ",
           count, quantity_plural(count));
    for (size_t i = 0; has_time_codes(r) && i < count && i <= NAMES_SHOWN; i++)
        printf("             %s\n", i < NAMES_SHOWN ? r->counters.names[i] : "...");
}

static void print_text(const struct restore *r)
{
    char when[TIME_TEXT_SIZE];

    time_text_iso(json_get_unsigned(r->manifest, "made_ms"), when);
    if (r->history.truncated)
        printf("%sATTENTION%s: all totals and notes are restored, but older history is "
               "missing\n",
               ctl_color(CTL_WARN), ctl_color(CTL_PLAIN));
    else
        printf("%sOK%s: all checksums, hashes and signatures in the backup are valid\n",
               ctl_color(CTL_GOOD), ctl_color(CTL_PLAIN));
    ctl_print_line("restored     ", r->where.state_dir);
    printf("as of        %s: counts %" JSON_INTEGER_FORMAT
           ", blocks %" JSON_INTEGER_FORMAT "\n",
           when, json_get_number(r->manifest, "counts"),
           json_get_number(r->manifest, "blocks"));
    puts("             also all quotas and notes, which \"counts\" leaves out");
    backup_history_print(&r->history, omits_archive(r));
    print_key(r);
    if (r->skip > 0)
        print_skipped(r);
    if (lost_since_ms(r) != UINT64_MAX)
        printf("reports      lack the usage from %s to now (exit status 4)%s\n",
               lost_since_ms(r) < json_get_unsigned(r->manifest, "made_ms")
                   ? "its last sync with all peers"
                   : "the backup",
               r->shared ? ", unless a peer returns it" : "");
    puts(r->shared
             ? "next         start tallyd: it catches up with its peers before issuing "
               "numbers"
             : "next         start tallyd: it continues from the end of the backup, in "
               "a new stream");
}

static enum ctl_exit run(struct restore *r)
{
    enum ctl_exit code = open_backup(r);

    if (code == CTL_OK)
        code = choose_key(r);
    if (code == CTL_OK)
        code = check_counter_pattern(r);
    if (code == CTL_OK && place_is_occupied(r->where.state_dir))
        code = advise_moving_aside(r->where.state_dir);
    if (code == CTL_OK && r->shared)
        advise_replacing_member();
    if (code == CTL_OK)
        find_former(r);
    if (code == CTL_OK)
        warn_of_rollback(r);
    if (code == CTL_OK)
        code = ask_skip(r);
    if (code == CTL_OK)
        warn_of_selection(r);
    if (code == CTL_OK)
        code = choose_owner(r);
    if (code == CTL_OK)
        code = restored_country_settle(r->ctl, r->where.country, r->manifest);
    return code == CTL_OK ? make(r) : code;
}

static enum ctl_exit restore_run(struct ctl *ctl)
{
    static struct restore r;
    enum ctl_exit code;

    r.ctl = ctl;
    interrupt_catch();
    read_words(&r);
    code = run(&r);
    if (code == CTL_OK && ctl->json)
        print_json(&r);
    else if (code == CTL_OK)
        print_text(&r);
    copy_close(&r.copy);
    json_decref(r.manifest);
    counter_selection_free(&r.counters);
    sodium_memzero(&r.key, sizeof r.key);
    sodium_memzero(&r.former, sizeof r.former);
    return code;
}

const struct ctl_command ctl_restore_command = {
    .name = "restore",
    .args = "BACKUP",
    .min_args = 1,
    .max_args = 1,
    .summary = "restore the state directory from a backup",
    .description =
        "The state directory (from -d or the configuration) must be empty or missing.\n"
        "The whole backup is verified first. --key gives the node's original key;\n"
        "--new-key makes it a new node. If that node could not recognize previous\n"
        "voters, restore warns before changing anything. A backup with counters requires\n"
        "--skip N, so that no number is issued twice. It advances each counter without\n"
        "votes, or those matching --counter, by N. Use --skip 0 if a peer survives: the\n"
        "node recovers the later counts from it. Otherwise notes, prices, quotas and\n"
        "votes also revert: used vouchers become valid again, and closed votes reopen.\n"
        "In a cluster, replace a lost member, and restore only if no node survives.\n\n"
        "Example: a single node that took at most 500 calls after the backup\n"
        "  tallyctl restore /backup/tally-2026-11-23 --key node.key --skip 500\n",
    .option = {{CTL_OPT_KEY, "the node's private key"},
               {CTL_OPT_NEW_KEY, "generate a new key if the original is lost"},
               {CTL_OPT_SKIP, "advance counters by N to avoid reissuing numbers"},
               {CTL_OPT_COUNTER, "with --skip: only these, e.g., 'tickets-%Y%m%d'"}},
    .without_node = true,
    .run = restore_run,
};
