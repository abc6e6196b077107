#include "replica/ctl/lib/history/history.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/rules/phone_notes.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"
#include "replica/ctl/lib/manifest_file.h"
#include "replica/engine/dir/key.h"
#include "replica/health/history_fetch.h"

/* ---- the host ---- */

static void print_problem(void *arg, enum history_problem problem, const char *message)
{
    (void)arg, (void)problem;
    ctl_complain("%s", message);
}

/* Stores the archive path that the running node uses, or else the one in tally.conf. */
static void find_archive(void *arg, char dir[PATH_MAX])
{
    struct ctl *ctl = arg;
    json_auto_t *status = NULL;

    snprintf(dir, PATH_MAX, "%s", ctl->archive);
    if (!ctl->node.running || ctl_status(ctl, &status) != CTL_OK)
        return;
    snprintf(dir, PATH_MAX, "%s",
             json_get_text(json_object_get(status, "archive"), "folder", ""));
}

static bool find_key(void *arg, struct public_key *key)
{
    struct key_pair own = {0};
    const bool known = key_read(false, &own) == ERR_OK;

    (void)arg;
    sodium_memzero(own.secret, sizeof own.secret);
    *key = own.public;
    return known;
}

static json_t *corrections_request(uint64_t since_ms, uint64_t until_ms)
{
    return json_pack("{s:s, s:I, s:o*}", "do", "corrected-calls", "since",
                     (json_int_t)since_ms, "until",
                     until_ms != UINT64_MAX ? json_integer((json_int_t)until_ms) : NULL);
}

/* A node of version 0.12.0 lacks the request, but has the notes of its upgraded peers. */
static json_t *find_corrections(void *arg, uint64_t since_ms, uint64_t until_ms)
{
    struct ctl *ctl = arg;
    json_auto_t *notes = json_array(), *status = NULL;
    enum ctl_exit code = ctl->node.running ? ctl_status(ctl, &status) : CTL_OK;

    if (code == CTL_OK)
        code = strcmp(json_get_text(status, "version", ""), "0.12.0") == 0
                   ? listing_each(ctl, "notes", phone_note_names[PHONE_NOTE_CALL],
                                  listing_append, notes)
                   : listing_each_of(ctl, corrections_request(since_ms, until_ms),
                                     listing_append, notes);
    if (code == CTL_OK)
        return json_incref(notes);
    ctl_complain("any corrections of calls are missing, because they cannot be read");
    return NULL;
}

struct history_host history_host_of(struct ctl *ctl)
{
    return (struct history_host){ctl, print_problem,   find_archive, find_key,
                                 0,   find_corrections};
}

/* ---- reading ---- */

struct history_options history_whole_log(struct ctl *ctl, unsigned muted)
{
    return (struct history_options){
        .host = {ctl, print_problem, find_archive, find_key, muted, NULL},
        .filter.has_since = true,
        .use_archive = true,
        .use_fetched = true,
        .subject = "counts"};
}

bool history_skip_block(void *arg, const struct history_block *block)
{
    (void)arg, (void)block;
    return true;
}

enum ctl_exit history_scan(struct ctl *ctl, size_t max_segments, struct history **history)
{
    struct history_options options = history_whole_log(ctl, HISTORY_PROBLEM_GAP);
    struct history_range range;
    const enum ctl_exit code = history_get_range(ctl, &range);

    *history = NULL;
    options.checks_whole_range = true;
    if (code != CTL_OK || history_open(&options, history) != ERR_OK)
        return code != CTL_OK ? code : CTL_FAILED;
    history_rewind(*history, (struct history_span){.until_ms = UINT64_MAX,
                                                   .max_segments = max_segments});
    return history_read(*history, &range, history_skip_block, NULL) == ERR_OK
               ? CTL_OK
               : CTL_FAILED;
}

/* The range comes with the list of peers, so that it has all that they are known to have sent.
 * The caller frees *peers. */
static enum ctl_exit request_range(struct ctl *ctl, struct history_range *range,
                                   json_t **peers)
{
    enum ctl_exit code = ctl_request(ctl, ctl_plain_request("peers"), peers);
    json_auto_t *status = NULL;

    /* A node of 0.12.0 has the range only in its status. */
    if (code == CTL_OK && json_object_get(*peers, "log") == NULL)
        code = ctl_request(ctl, ctl_plain_request("status"), &status);
    if (code == CTL_OK)
        *range = history_range_of(status != NULL ? status : *peers);
    return code;
}

enum ctl_exit history_get_range(struct ctl *ctl, struct history_range *range)
{
    json_auto_t *peers = NULL;

    *range = (struct history_range){.limit = UINT64_MAX};
    return ctl->node.running ? request_range(ctl, range, &peers) : CTL_OK;
}

/* Returns 0 if the manifest cannot be read. The earliest manifests have only the time of the backup. */
static uint64_t read_backup_end_ms(void)
{
    json_auto_t *manifest = NULL;

    if (manifest_read(".", &manifest) != ERR_OK)
        return 0;
    return json_get_unsigned(manifest, json_object_get(manifest, "synced_ms") != NULL
                                           ? "synced_ms"
                                           : "made_ms");
}

enum ctl_exit history_get_node(struct ctl *ctl, struct history_node *node)
{
    json_auto_t *peers = NULL, *status = NULL;
    enum ctl_exit code;

    *node = (struct history_node){.now_ms = clock_wall_ms()};
    if (ctl->node.is_backup)
        node->backup_end_ms = read_backup_end_ms();
    if (!ctl->node.running)
        return history_get_range(ctl, &node->range);
    code = request_range(ctl, &node->range, &peers);
    if (code == CTL_OK)
        code = ctl_status(ctl, &status);
    if (code == CTL_OK) {
        node->peers = json_incref(json_object_get(peers, "peers"));
        node->catching_up = json_get_true(status, "catching_up");
        node->fetching = backfill_is_arriving(history_fetch_state(status));
    }
    return code;
}

/* ---- text form of log positions ---- */

void history_position_format(const struct wal_mark *mark, char out[HISTORY_POSITION_SIZE])
{
    snprintf(out, HISTORY_POSITION_SIZE, "%" PRIx64 "-%016" PRIx64, mark->lsn,
             mark->check);
}

bool history_position_parse(const char *text, struct wal_mark *mark)
{
    static const char digits[] = "0123456789abcdef";
    size_t lsn = strspn(text, digits);

    if (lsn == 0 || lsn > 16 || text[lsn] != '-' ||
        strspn(text + lsn + 1, digits) != 16 || text[lsn + 17] != '\0')
        return false;
    mark->lsn = strtoull(text, NULL, 16);
    mark->check = strtoull(text + lsn + 1, NULL, 16);
    return true;
}

void history_print_resume_hint(const struct wal_mark *mark)
{
    char text[HISTORY_POSITION_SIZE];

    history_position_format(mark, text);
    ctl_complain("to resume from here: --from %s", text);
}
