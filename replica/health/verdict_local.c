/* replica/health/verdict_local.c: Health checks of the node itself: its settings, capacity, callers,
 * listeners, clock and files. */
#include <inttypes.h>
#include <stdio.h>

#include "common/base/advice.h"
#include "common/text/quantity.h"
#include "replica/engine/dir/fresh_start.h"
#include "replica/engine/log/clock_guard.h"
#include "replica/health/certificate_validity.h"
#include "replica/health/verdict_checks.h"
#include "replica/output/json_get.h"

enum { CALL_REFUSED_RECENT_MS = 5 * 60 * 1000, CLOCK_SET_BACK_RECENT_MS = 3600 * 1000 };

static void check_lost_state(struct verdict *v, const json_t *status)
{
    const char *backup =
        json_get_text(json_object_get(status, "lost_state"), "backup", NULL);

    if (backup != NULL)
        verdict_add(
            v, VERDICT_ATTENTION,
            "data may be lost: this node started empty, although an earlier node has "
            "left backups\n"
            "if the state directory's disk is not mounted, mount it and restart the node. "
            "In a cluster, join again. Otherwise stop the node, move its state directory "
            "aside, and run: tallyctl restore %.600s --skip 0. If you meant to start "
            "empty, run: " FRESH_START_DISMISSAL,
            backup);
}

static void check_disk(struct verdict *v, const json_t *status,
                       const struct verdict_around *around)
{
    char free_text[QUANTITY_TEXT_SIZE];
    bool low = around->free < 256 * MIB ||
               (around->free < around->size / 20 && around->free < 4096 * MIB);

    if (around->size == 0 || !low || json_get_true(status, "full"))
        return;
    quantity_bytes(around->free, free_text);
    verdict_add(v, VERDICT_ATTENTION,
                "the disk is nearly full: %s free\n"
                "free up space on the state directory's file system before new "
                "counts are refused",
                free_text);
}

static void check_reload(struct verdict *v, const json_t *status)
{
    if (json_get_true(json_object_get(status, "settings"), "refused"))
        verdict_add(
            v, VERDICT_ATTENTION,
            ADVICE("the last reload changed nothing: tallyd could not apply the current "
                   "tally.conf\n"
                   "run tallyctl config check, which reports errors and addresses that "
                   "this machine does not have. If it finds none, check tallyd's log for "
                   "the cause. Then run: ",
                   RELOAD, ""));
}

static void check_settings(struct verdict *v, const json_t *status)
{
    const json_t *settings = json_object_get(status, "settings");
    json_int_t max = json_get_number(settings, "counters"),
               counters = json_get_number(status, "counters");

    if (max > 0 && counters >= max)
        verdict_add(
            v, VERDICT_ATTENTION,
            ADVICE("cannot create more counters: the node has %" JSON_INTEGER_FORMAT
                   ", and its limit is %" JSON_INTEGER_FORMAT
                   ". Calls that count under a new name are refused\n"
                   "raise counters in section [log] of tally.conf, and run: ",
                   RELOAD, ""),
            counters, max);
    check_reload(v, status);
}

/* Warns if new notes or quota keys are refused for lack of capacity. */
static void check_capacity(struct verdict *v, const json_t *status)
{
    const json_t *capacity;
    size_t i;

    json_array_foreach(json_object_get(status, "capacity"), i, capacity)
    {
        const char *kind = json_get_text(capacity, "kind", "?"),
                   *name = json_get_text(capacity, "full_name", NULL);
        const json_int_t keys = json_get_number(capacity, "keys"),
                         max = json_get_number(capacity, "max");
        char refused[128];

        if (!json_get_true(capacity, "full"))
            continue;
        if (name != NULL)
            snprintf(refused, sizeof refused,
                     "\"%s\" has used up its share, so its new keys", name);
        else
            snprintf(refused, sizeof refused, "%s",
                     keys < max ? "new names without of=" : "all new keys");
        verdict_add(
            v, VERDICT_ATTENTION,
            ADVICE(
                "out of space for %s (%" JSON_INTEGER_FORMAT " of %" JSON_INTEGER_FORMAT
                " keys): %s are DENIED\n"
                "check that neither the name nor of= is unique to each call, and delete "
                "unneeded keys with: tallyctl forget %s --all. Or raise counters in "
                "section [log] of tally.conf, and run: ",
                RELOAD, ""),
            kind, keys, max, refused, name != NULL ? name : "NAME");
    }
}

static void check_catching_up(struct verdict *v, const json_t *status)
{
    if (json_get_true(status, "catching_up") && !json_get_true(status, "joining"))
        verdict_add(v, VERDICT_ATTENTION,
                    "this node is catching up after an outage: reads may be stale, and "
                    "conditional writes (vouchers) are refused\n"
                    "wait, and start any peer that is down; tallyctl peers there shows "
                    "the progress. If no peer can return, restart tallyd");
}

/* Warns before the keys that await garbage collection reach their limit. */
static void check_retained(struct verdict *v, const json_t *status)
{
    const json_t *retained = json_object_get(status, "retained");
    const json_int_t keys = json_get_number(retained, "keys"),
                     max = json_get_number(retained, "max");

    if (keys > max / 4 * 3)
        verdict_add(
            v, VERDICT_ATTENTION,
            ADVICE(
                "%" JSON_INTEGER_FORMAT " keys of deleted or expired notes await garbage "
                "collection, and the limit is %" JSON_INTEGER_FORMAT ": new notes %s\n"
                "garbage collection needs every node, so start or remove any that is "
                "down. Or set counters in section [log] of tally.conf to %" JSON_INTEGER_FORMAT
                ", and run: ",
                RELOAD, ""),
            keys, max, keys < max ? "will be refused at the limit" : "are UNAVAILABLE",
            keys);
}

/* Warns of calls recently refused by the allow list. This is only a warning, because they
 * may come from unrelated hosts. If no call was ever accepted, readiness_evaluate()
 * reports the refusals instead. */
static void check_refused_calls(struct verdict *v, const json_t *status)
{
    const json_t *calls = json_object_get(status, "calls");
    const char *from = json_get_text(calls, "refused_from", NULL);

    if (from == NULL || json_get_number(calls, "taken") == 0 ||
        json_get_number(calls, "refused_ms") > CALL_REFUSED_RECENT_MS)
        return;
    verdict_add(
        v, VERDICT_ATTENTION,
        ADVICE(
            "calls from %s are refused: allow in [fastagi] of tally.conf does not list "
            "that address\n"
            "if that is your Asterisk, add the line allow = %s there and run: ",
            RELOAD, ". Otherwise block it with a firewall"),
        from, from);
}

static void check_refused_user(struct verdict *v, const json_t *status)
{
    const json_t *calls = json_object_get(status, "calls");
    const char *user = json_get_text(calls, "refused_user", NULL);

    if (json_get_number(calls, "refused_ms") > CALL_REFUSED_RECENT_MS)
        return;
    if (json_get_true(calls, "refused_unknown_user"))
        verdict_add(
            v, VERDICT_ATTENTION,
            ADVICE(
                "local calls are refused because their user cannot be found, as "
                "when a firewall forwards them from a container\n"
                "if they are your Asterisk's, let it call an address other than "
                "loopback. Or set allow-user = any in [fastagi] of tally.conf, and run: ",
                RELOAD, ""));
    if (user != NULL)
        verdict_add(v, VERDICT_ATTENTION,
                    ADVICE("calls of this machine's user %s are refused\n"
                           "if that is your Asterisk or its proxy, add the line "
                           "allow-user = %s to [fastagi] of tally.conf and run: ",
                           RELOAD, ""),
                    user, user);
}

static void check_failing_lines(struct verdict *v, const json_t *status)
{
    const json_t *lines =
        json_object_get(json_object_get(status, "calls"), "failing_lines");
    const json_t *line;
    size_t i;

    json_array_foreach(lines, i, line)
    {
        verdict_add(
            v, VERDICT_ATTENTION,
            "a dialplan line keeps ending in ERROR: %s, %" JSON_INTEGER_FORMAT
            " times, most recently with: %s\n"
            "correct that AGI() line. This warning ends when it succeeds, when Tally is "
            "reloaded, or 15 minutes after its last error",
            json_get_text(line, "line", "?"), json_get_number(line, "errors"),
            json_get_text(line, "error", "?"));
    }
}

/* Warns if every worker is at its call limit, so that new callers wait until a call
 * ends. */
static void check_busy_workers(struct verdict *v, const json_t *status)
{
    const json_t *workers = json_object_get(json_object_get(status, "calls"), "workers");

    if (json_get_number(workers, "busy") > 0 && json_get_number(workers, "taking") == 0)
        verdict_add(v, VERDICT_ATTENTION,
                    ADVICE("new callers must wait: all workers are at their call limit\n"
                           "raise calls or workers in [fastagi] of tally.conf, and run: ",
                           RELOAD, ""));
}

/* Warns if API clients cannot be served. Calls are not affected. */
static void check_programs_socket(struct verdict *v, const json_t *status)
{
    if (json_get_true(status, "programs_failed"))
        verdict_add(
            v, VERDICT_ATTENTION,
            ADVICE("API clients of the group in [programs] of tally.conf cannot count: "
                   "their socket could not be opened\n"
                   "check tallyd's log for the cause, then run: ",
                   RELOAD, ""));
}

/* Warns of HTTP listeners that are not serving, and of certificates that need renewal. */
static void check_listeners(struct verdict *v, const json_t *status, uint64_t now_ms)
{
    const json_t *each;
    size_t i;

    json_array_foreach(json_object_get(status, "listener_errors"), i, each)
    {
        verdict_add(
            v, VERDICT_ATTENTION,
            "%s\ncheck tallyd's log, and that section of tally.conf. Calls are not "
            "affected, and tallyd keeps trying",
            json_is_string(each) ? json_string_value(each) : "?");
    }
    json_array_foreach(json_object_get(status, "certificates"), i, each)
    {
        const struct certificate_validity validity = {
            json_get_unsigned(each, "begins_ms"), json_get_unsigned(each, "ends_ms")};
        char text[CERTIFICATE_TEXT_SIZE];

        if (!certificate_validity_check(&validity, json_get_text(each, "section", "?"),
                                        now_ms, text))
            verdict_add(v, VERDICT_ATTENTION, "%s\n%s", text, CERTIFICATE_REMEDY);
    }
}

/* Warns of a wrong clock or an unknown time zone. Counting continues, but log timestamps,
 * dates in counter names and certificates need the correct time. */
static void check_time(struct verdict *v, const json_t *status, uint64_t now_ms)
{
    const char *zone = json_get_text(status, "lost_zone", NULL);

    if (now_ms < VERDICT_CLOCK_MIN_MS)
        verdict_add(
            v, VERDICT_ATTENTION,
            "the machine's clock is wrong by years, and so are log timestamps and "
            "dates in counter names\n"
            "set the clock, and run chrony or systemd-timesyncd; see timedatectl "
            "for details");
    if (zone != NULL)
        verdict_add(
            v, VERDICT_ATTENTION,
            ADVICE(
                "TZ = %s in tallyd's environment is not a known time zone, so dates in "
                "counter names use UTC\n"
                "correct it or install the tzdata package, then run: ",
                RESTART, ""),
            zone);
}

int64_t verdict_recent_clock_jump(const json_t *status)
{
    const int64_t by_ms = json_get_number(status, "clock_jump_ms");
    const uint64_t ago_ms = json_get_unsigned(status, "clock_jump_ago_ms");

    /* A jump ahead is reported for as long as correcting it saves data. */
    return ago_ms < (by_ms > 0 ? CLOCK_GUARD_HOLD_MS : CLOCK_SET_BACK_RECENT_MS) ? by_ms
                                                                                 : 0;
}

static void check_clock_jump(struct verdict *v, const json_t *status)
{
    const int64_t by_ms = verdict_recent_clock_jump(status);
    const uint64_t ago_ms = json_get_unsigned(status, "clock_jump_ago_ms");
    char by[QUANTITY_TEXT_SIZE], ago[QUANTITY_TEXT_SIZE], left[QUANTITY_TEXT_SIZE];

    if (imaxabs(by_ms) < VERDICT_CLOCK_JUMP_MS)
        return;
    quantity_duration(by_ms > 0 ? (uint64_t)by_ms : -(uint64_t)by_ms, by);
    quantity_duration(ago_ms, ago);
    quantity_duration(CLOCK_GUARD_HOLD_MS - ago_ms, left);
    if (by_ms > 0)
        verdict_add(
            v, VERDICT_ATTENTION,
            "the clock jumped ahead by %s, %s ago\n"
            "check the time with timedatectl. If it is wrong, correct it within %s, "
            "before notes, quotas and history that seem expired are deleted. If it is "
            "right, this warning ends by then",
            by, ago, left);
    else
        verdict_add(
            v, VERDICT_ATTENTION,
            "the clock jumped back by %s, %s ago\n"
            "check the time with timedatectl. Notes and counts that were written under "
            "a wrong clock keep their wrong dates. This warning ends after an hour",
            by, ago);
}

/* Warns of an unreadable part of the log. No data is lost: the state already includes
 * those blocks, and later checkpoints make the damaged file obsolete. */
static void check_log_damage(struct verdict *v, const json_t *status)
{
    const json_t *damaged = json_object_get(status, "damaged");

    if (json_is_object(damaged))
        verdict_add(
            v, VERDICT_ATTENTION,
            "the log is damaged: log/%s cannot be read at offset %" JSON_INTEGER_FORMAT
            ". No count is lost, and peers that need those blocks are sent a checkpoint\n"
            "check the machine's disk and memory; tallyctl fsck reports any other "
            "damage and what to do. The damaged file will be removed with the old log",
            json_get_text(damaged, "file", "?"), json_get_number(damaged, "offset"));
}

/* Warns if old log files cannot be archived. Counting continues until they fill the
 * disk. */
static void check_archive(struct verdict *v, const json_t *status)
{
    const json_t *archive = json_object_get(status, "archive");
    const char *error = json_get_text(archive, "trouble", NULL);

    if (error != NULL)
        verdict_add(
            v, VERDICT_ATTENTION,
            "old log segments are filling the state directory's disk: cannot move "
            "them to archive = %s in [log] of tally.conf: %s\n"
            "create or mount that directory, and check that it has free space, that "
            "its server responds and that the node's user can write to it (the "
            "systemd unit needs ReadWritePaths= for it). Archiving then resumes "
            "automatically",
            json_get_text(archive, "folder", "..."), error);
}

/* Warns if an obsolete log file cannot be deleted. Counting continues until old log files
 * fill the disk. */
static void check_undeletable_file(struct verdict *v, const json_t *status)
{
    const char *name = json_get_text(status, "stays", NULL);

    if (name != NULL)
        verdict_add(
            v, VERDICT_ATTENTION,
            "cannot remove the obsolete file log/%s in the state directory, so old "
            "log segments are filling the disk\n"
            "unmount anything mounted on it, and clear the i or a flag if lsattr "
            "shows one. The next checkpoint then removes it (tallyctl checkpoint)",
            name);
}

static void check_checkpoint(struct verdict *v, const json_t *status)
{
    if (json_get_true(status, "checkpoint_postponed"))
        verdict_add(v, VERDICT_ATTENTION,
                    "there is not enough memory to write a checkpoint, so the log grows "
                    "and the next start will take longer\n"
                    "raise tallyd's memory limit, or free memory on this machine");
}

void verdict_check_keys(struct verdict *v, const json_t *status)
{
    check_capacity(v, status);
    check_retained(v, status);
}

void verdict_check_local(struct verdict *v, const json_t *status,
                         const struct verdict_around *around)
{
    check_lost_state(v, status);
    check_catching_up(v, status);
    check_disk(v, status, around);
    check_settings(v, status);
    verdict_check_keys(v, status);
    check_refused_calls(v, status);
    check_refused_user(v, status);
    check_failing_lines(v, status);
    check_busy_workers(v, status);
    check_programs_socket(v, status);
    check_listeners(v, status, around->now_ms);
    check_time(v, status, around->now_ms);
    check_clock_jump(v, status);
    check_log_damage(v, status);
    check_archive(v, status);
    check_undeletable_file(v, status);
    check_checkpoint(v, status);
}

json_t *verdict_of_listeners(const json_t *status, uint64_t now_ms)
{
    struct verdict v = {.attention = json_array()};

    check_programs_socket(&v, status);
    check_listeners(&v, status, now_ms);
    check_refused_calls(&v, status);
    check_refused_user(&v, status);
    return v.attention;
}

json_t *verdict_of_lost_state(const json_t *status)
{
    struct verdict v = {.attention = json_array()};

    check_lost_state(&v, status);
    return v.attention;
}

json_t *verdict_of_reload(const json_t *status)
{
    struct verdict v = {.attention = json_array()};

    check_reload(&v, status);
    return v.attention;
}
