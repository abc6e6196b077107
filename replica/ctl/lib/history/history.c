#include "replica/ctl/lib/history/history.h"

#include <inttypes.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/import/datetime.h"
#include "replica/ctl/lib/interrupt.h"
#include "replica/dir/key.h"

enum {
    /* Interval between polls of the log while waiting for the numbers that etcd gives to
     * the newest counts. */
    FINAL_POLL_MS = 100,
};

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
    json_t *status = NULL;

    snprintf(dir, PATH_MAX, "%s", ctl->archive);
    if (!ctl->node.running ||
        ctl_request(ctl, ctl_plain_request("status"), &status) != CTL_OK)
        return;
    snprintf(dir, PATH_MAX, "%s",
             json_get_text(json_object_get(status, "archive"), "folder", ""));
    json_decref(status);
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

struct history_host history_host_of(struct ctl *ctl)
{
    return (struct history_host){ctl, print_problem, find_archive, find_key};
}

/* ---- options ---- */

static bool parse_time_option(const struct ctl *ctl, enum ctl_option option, bool *given,
                              uint64_t *ms)
{
    const char *text = ctl->cmdline->option[option], *error;

    *given = text != NULL;
    if (text == NULL)
        return true;
    error = datetime_parse(text, ctl->cmdline->option[CTL_OPT_UTC] != NULL,
                           clock_wall_ms(), ms);
    if (error != NULL)
        ctl_usage_error("--%s %.64s: %s, or 10m for ten minutes ago",
                        ctl_option_rows[option].name, text, error);
    return error == NULL;
}

bool history_filter_parse(const struct ctl *ctl, struct history_filter *f)
{
    const struct ctl_cmdline *args = ctl->cmdline;

    f->counter = args->option[CTL_OPT_COUNTER];
    f->node = args->option[CTL_OPT_NODE];
    f->tag = args->option[CTL_OPT_TAG];
    if (!parse_time_option(ctl, CTL_OPT_SINCE, &f->has_since, &f->since_ms) ||
        !parse_time_option(ctl, CTL_OPT_UNTIL, &f->has_until, &f->until_ms))
        return false;
    if (f->has_since && f->has_until && f->since_ms > f->until_ms)
        ctl_complain("--since is later than --until, so the time range is empty");
    return true;
}

/* ---- reading ---- */

enum ctl_exit history_open(struct history *h)
{
    return history_load(h) == ERR_OK ? CTL_OK : CTL_FAILED;
}

enum ctl_exit history_exit_code(const struct history *h, enum ctl_exit code)
{
    return code == CTL_OK && h->incomplete ? CTL_INCOMPLETE : code;
}

enum ctl_exit history_lsn_range(struct ctl *ctl, uint64_t *first, uint64_t *limit)
{
    json_t *status;
    enum ctl_exit code;

    *first = 0;
    *limit = UINT64_MAX;
    if (!ctl->node.running)
        return CTL_OK;
    code = ctl_request(ctl, ctl_plain_request("status"), &status);
    if (code != CTL_OK)
        return code;
    history_lsn_range_of(status, first, limit);
    json_decref(status);
    return CTL_OK;
}

enum ctl_exit history_read_to(struct history *h, uint64_t first, uint64_t limit,
                              history_fn *fn, void *arg)
{
    const struct history_range range = {.first = first, .limit = limit};

    return history_scan(h, &range, fn, arg) == ERR_OK ? CTL_OK : CTL_FAILED;
}

/* The numbers that etcd gives to the newest counts may be logged after the current end of
 * the log, so this polls for more log while they are missing. */
enum ctl_exit history_read(struct history *h, history_fn *fn, void *arg)
{
    struct ctl *ctl = h->host.arg;
    struct history_range range = {.wait_for_finals = ctl->node.running};
    enum ctl_exit code = history_lsn_range(ctl, &range.first, &range.limit);

    range.deliver_limit = range.limit;
    while (code == CTL_OK) {
        if (history_scan(h, &range, fn, arg) != ERR_OK)
            return CTL_FAILED;
        if (!h->finals_pending || interrupt_seen())
            return CTL_OK;
        poll(NULL, 0, FINAL_POLL_MS);
        code = history_lsn_range(ctl, &range.first, &range.limit);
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
