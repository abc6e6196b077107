#include "replica/health/verdict.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/core/number_giver.h"
#include "replica/health/verdict_nodes.h"
#include "replica/output/json_get.h"
#include "replica/output/out.h"

enum {
    /* lag worth a warning; under load some blocks are always in flight */
    LAG_WARN_BLOCKS = 10000,
    RESTART_RECENT_MS = 15 * 60 * 1000,
    REFUSED_RECENT_MS = 30 * 1000,
    CALL_REFUSED_RECENT_MS = 5 * 60 * 1000,
    STALLED_MS = 30 * 1000,
};
#define MIB              (UINT64_C(1) << 20)
/* Minimum bytes of log retained for a disconnected peer to justify a warning. */
#define BACKLOG_WARN_MIN (64 * MIB)

struct verdict {
    enum verdict_word severity;
    json_t *not_ok, *attention; /* JSON arrays of the problems found, by severity */
    bool has_roster;            /* the cluster is managed by tallyctl cluster */
};

/* Adds a problem. The formatted text is the description, a newline, then the remedy. */
__attribute__((format(printf, 3, 4))) static void
add_problem(struct verdict *v, enum verdict_word severity, const char *format, ...)
{
    json_t *list = severity == VERDICT_NOT_OK ? v->not_ok : v->attention;
    char text[1536];
    char *newline;
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    newline = text;
    while (*newline != '\n' && *newline != '\0')
        newline++;
    if (*newline == '\n')
        *newline++ = '\0';
    json_array_append_new(list,
                          json_pack("{s:s, s:s, s:s}", "severity", verdict_name(severity),
                                    "what", text, "do", newline));
    if (severity > v->severity)
        v->severity = severity;
}

static void on_cluster_problem(void *arg, enum verdict_word severity, const char *what,
                               const char *remedy)
{
    add_problem(arg, severity, "%s\n%s", what, remedy);
}

/* ---- checks of this node ---- */

/* Reports why the node is not serving calls and API clients, if it is not. */
static void check_readiness(struct verdict *v, const struct readiness *readiness)
{
    if (readiness->reason != READINESS_YES)
        add_problem(v, VERDICT_NOT_OK, "%s\n%s", readiness->what, readiness->remedy);
}

static void check_disk(struct verdict *v, const json_t *status,
                       const struct verdict_around *around)
{
    char free_text[CTL_SIZE_SIZE];
    bool low = around->free < 256 * MIB ||
               (around->free < around->size / 20 && around->free < 4096 * MIB);

    if (around->size == 0 || !low || json_get_true(status, "full"))
        return;
    ctl_format_size(around->free, free_text);
    add_problem(v, VERDICT_ATTENTION,
                "the disk is nearly full: %s are free\n"
                "make room on the state directory's file system before new counts are "
                "refused",
                free_text);
}

static void check_settings(struct verdict *v, const json_t *status)
{
    const json_t *settings = json_object_get(status, "settings");
    json_int_t max = json_get_number(settings, "counters"),
               counters = json_get_number(status, "counters");

    if (max > 0 && counters >= max)
        add_problem(
            v, VERDICT_ATTENTION,
            "no new counter can be made: the node has %" JSON_INTEGER_FORMAT
            ", and its limit is %" JSON_INTEGER_FORMAT
            ". Calls that count under a new name are refused\n"
            "raise counters in section [log] of tally.conf, and run: systemctl reload tally",
            counters, max);
    if (json_get_true(settings, "refused"))
        add_problem(
            v, VERDICT_ATTENTION,
            "the last reload changed nothing: tallyd could not use what tally.conf says now\n"
            "run tallyctl config check, which names mistakes and addresses that this machine "
            "does not have. If it names none, tallyd's log says what hindered the reload. Then "
            "run: systemctl reload tally");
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
    add_problem(
        v, VERDICT_ATTENTION,
        "calls from %s are refused: allow in [fastagi] of tally.conf does not have that "
        "address\n"
        "if your Asterisk has it, add the line allow = %s there, and run: systemctl reload "
        "tally. If not, keep it out with a firewall",
        from, from);
}

/* Warns if every worker is at its call limit, so that new callers wait until a call
 * ends. */
static void check_busy_workers(struct verdict *v, const json_t *status)
{
    const json_t *workers = json_object_get(json_object_get(status, "calls"), "workers");

    if (json_get_number(workers, "busy") > 0 && json_get_number(workers, "taking") == 0)
        add_problem(
            v, VERDICT_ATTENTION,
            "new callers wait: all workers have as many calls as they may\n"
            "raise calls or workers in [fastagi] of tally.conf, and run: systemctl reload "
            "tally");
}

/* Warns if the socket for API clients could not be opened. Calls are not affected. */
static void check_programs_socket(struct verdict *v, const json_t *status)
{
    if (json_get_true(status, "programs_failed"))
        add_problem(
            v, VERDICT_ATTENTION,
            "programs of the group in [programs] of tally.conf cannot count: their socket could "
            "not be opened\n"
            "tallyd's log says why. Then run: systemctl reload tally");
}

/* Warns of a wrong clock or an unknown time zone. Counting continues, but log timestamps,
 * dates in counter names and certificates need the correct time. */
static void check_time(struct verdict *v, const json_t *status, uint64_t now_ms)
{
    const char *zone = json_get_text(status, "lost_zone", NULL);

    if (now_ms < VERDICT_CLOCK_MIN_MS)
        add_problem(
            v, VERDICT_ATTENTION,
            "the machine's clock is wrong by years, and so are times in the log and dates in "
            "the names of counters\n"
            "set the clock, and run chrony or systemd-timesyncd: timedatectl tells more");
    if (zone != NULL)
        add_problem(
            v, VERDICT_ATTENTION,
            "TZ = %s in tallyd's environment names no time zone, so dates in the names of "
            "counters are those of UTC\n"
            "correct it, or install the package tzdata, and run: systemctl restart tally",
            zone);
}

/* Warns of an unreadable part of the log. No data is lost: the state already includes
 * those blocks, and later checkpoints make the damaged file obsolete. */
static void check_log_damage(struct verdict *v, const json_t *status)
{
    const json_t *damaged = json_object_get(status, "damaged");

    if (json_is_object(damaged))
        add_problem(
            v, VERDICT_ATTENTION,
            "the log is damaged: log/%s cannot be read at offset %" JSON_INTEGER_FORMAT
            ". No count is lost, and peers that lack what stood there are given a checkpoint\n"
            "check the machine's disk and memory; tallyctl fsck tells what else is damaged, "
            "and what to do. The damaged file is released together with the old log",
            json_get_text(damaged, "file", "?"), json_get_number(damaged, "offset"));
}

/* Warns if old log files cannot be archived. Counting continues until they fill the
 * disk. */
static void check_archive(struct verdict *v, const json_t *status)
{
    const json_t *archive = json_object_get(status, "archive");
    const char *error = json_get_text(archive, "trouble", NULL);

    if (error != NULL)
        add_problem(
            v, VERDICT_ATTENTION,
            "old files of the log stay in the state directory and fill its disk: archive = %s "
            "in [log] of tally.conf does not take them: %s\n"
            "make that folder or mount it, with room, see whether its server answers, and let the "
            "node's user write to it (the systemd unit needs ReadWritePaths= for it). The old "
            "files then go there by themselves",
            json_get_text(archive, "folder", "..."), error);
}

/* Warns if an obsolete log file cannot be deleted. Counting continues until old log files
 * fill the disk. */
static void check_undeletable_file(struct verdict *v, const json_t *status)
{
    const char *name = json_get_text(status, "stays", NULL);

    if (name != NULL)
        add_problem(
            v, VERDICT_ATTENTION,
            "log/%s in the state directory is not needed any more and cannot be removed, so old files "
            "of the log stay and fill the disk\n"
            "see whether something is mounted on it, or lsattr shows the flag i or a: end that. The "
            "next checkpoint then removes it (tallyctl checkpoint)",
            name);
}

static void check_cloned(struct verdict *v, const json_t *status)
{
    if (json_get_true(json_object_get(status, "peers"), "copied"))
        add_problem(
            v, VERDICT_NOT_OK,
            "peers say that another process with this node's key is alive: it was copied\n"
            "find and stop the copy: /usr/share/doc/tally/RECOVERY.md tells how nothing is "
            "lost");
}

/* Returns the node's giver, that is, its source of numbers. A node that still runs an
 * older version has no "giver" in its status, so the giver is inferred from other
 * members. */
static const struct giver_row *giver_of(const json_t *status)
{
    const json_t *etcd = json_object_get(status, "etcd");
    const char *name = json_get_text(status, "giver", json_get_text(etcd, "doubt", NULL));
    const struct giver_row *row = name != NULL ? giver_find(name) : NULL;

    if (row != NULL)
        return row;
    if (json_get_number(json_object_get(status, "peers"), "count") == 0)
        return giver_row(GIVER_SELF);
    return giver_row(json_get_true(etcd, "numbers") ? GIVER_ETCD : GIVER_OPENING);
}

/* Checks an etcd that Tally does not run itself. While etcd fails, callers get
 * PROVISIONAL numbers or none, depending on the `late` setting. */
static void check_etcd(struct verdict *v, const json_t *status)
{
    const json_t *etcd = json_object_get(status, "etcd");
    const struct giver_row *giver = giver_of(status);
    const char *message = json_get_text(etcd, "says", "");

    if (!json_is_object(etcd) || !giver->uses_etcd ||
        json_get_true(json_object_get(status, "nodes"), "runs_etcd"))
        return;
    if (giver->needs_new_epoch)
        add_problem(v, VERDICT_NOT_OK, "numbers are not FINAL: %s\n%s", giver->reason,
                    giver->remedy);
    else if (!json_get_true(etcd, "reached"))
        add_problem(v, VERDICT_NOT_OK, "numbers are not FINAL: etcd does not answer\n%s",
                    message[0] != '\0' ? message
                                       : "wait: this node asked it a moment ago");
    else if (json_get_true(etcd, "troubled"))
        add_problem(v, VERDICT_NOT_OK,
                    "numbers are not FINAL: etcd refuses what this node asks\n%s",
                    message);
    else if (giver->status != STATUS_FINAL)
        add_problem(v, VERDICT_ATTENTION, "numbers are not FINAL yet: %s\n%s",
                    giver->reason, giver->remedy);
    else if (message[0] != '\0')
        add_problem(v, VERDICT_ATTENTION, "etcd works, but\n%s", message);
}

/* Warns if the node cannot listen for peers. A node without peers gets no warning: its
 * peer-listen may have been set for later use. */
static void check_listening(struct verdict *v, const json_t *status)
{
    const json_t *peers = json_object_get(status, "peers");

    if (json_get_number(peers, "count") > 0 &&
        json_is_false(json_object_get(peers, "listening")))
        add_problem(
            v, VERDICT_ATTENTION,
            "no peer reaches this node: it cannot listen on %s (peer-listen)\n"
            "tallyd's log says why. Usually another process has that port, or the machine does "
            "not have that address. Tally tries again every second",
            json_get_text(status, "peer_listen", "?"));
}

static void check_forks(struct verdict *v, const json_t *status)
{
    if (json_get_number(status, "forks") == 0)
        return;
    add_problem(
        v, VERDICT_ATTENTION,
        "%" JSON_INTEGER_FORMAT
        " streams fork: a copied process counted in them, too, and nodes may differ by "
        "what it counted\n"
        "find and stop the copy; tallyctl verify has the proof, "
        "/usr/share/doc/tally/RECOVERY.md what to do",
        json_get_number(status, "forks"));
}

/* Reports a node that cannot catch up by installing a peer's snapshot. The node keeps its
 * data, because only the operator can tell which part of it the peers lack. Comparing two
 * exports does not show that: after a snapshot install, a node's export lacks the counts
 * that came with the snapshot. */
static void check_stuck(struct verdict *v, const json_t *status)
{
    static const char rebuild_steps[] =
        "save what it has with tallyctl export; stop tallyd, move the folder log out of its "
        "state directory, start it, and wait until it has caught up";
    const char *stuck = json_get_text(status, "stuck", NULL),
               *stream = json_get_text(status, "stuck_stream", "?");

    if (stuck == NULL)
        return;
    if (strcmp(stuck, "version") == 0)
        add_problem(
            v, VERDICT_NOT_OK,
            "this node does not catch up by itself: peers' checkpoints are of a newer version\n"
            "run that version here, too");
    else if (strcmp(stuck, "log") == 0)
        add_problem(
            v, VERDICT_NOT_OK,
            "this node does not catch up by itself: peers' checkpoints lack blocks of stream %s "
            "that it has, and its log no longer has them\n"
            "wait while a peer is behind this node: see tallyctl peers. This node looks at their "
            "checkpoints more and more rarely, but at once after: systemctl reload tally. If no "
            "peer is behind, or none makes progress: %s; then put back by tallyctl add what only this node had counted, as "
            "far as that export and its log's archive tell "
            "(/usr/share/doc/tally/RECOVERY.md)",
            stream, rebuild_steps);
    else
        add_problem(
            v, VERDICT_NOT_OK,
            "this node does not catch up by itself: peers' checkpoints would take the place "
            "of what it holds of stream %s, which %s\n"
            "%s; then put back by tallyctl add what the export has of that stream since its "
            "machine was copied (/usr/share/doc/tally/RECOVERY.md)",
            stream,
            strcmp(stuck, "fork") == 0 ? "forks"
                                       : "may fork: it was counted in elsewhere, too",
            rebuild_steps);
}

/* Warns of a recent restart of the state process; every start after the first follows a
 * crash. Older restarts are left to tallyd's log. */
static void check_restarts(struct verdict *v, const json_t *status, uint64_t now_ms)
{
    json_int_t starts =
        json_get_number(json_object_get(status, "calls"), "states_started");

    if (starts > 1 &&
        now_ms - json_get_unsigned(status, "started_ms") < RESTART_RECENT_MS)
        add_problem(v, VERDICT_ATTENTION,
                    "the state process was started again, %" JSON_INTEGER_FORMAT
                    " time%s since tallyd began\n"
                    "no count was lost; tallyd's log says why it ended",
                    starts - 1, starts > 2 ? "s" : "");
}

/* ---- checks of peers ---- */

bool verdict_refuses(const json_t *peer)
{
    const json_t *last = json_object_get(peer, "refused_ms");

    return json_is_integer(last) && json_integer_value(last) < REFUSED_RECENT_MS;
}

static void check_peer_integrity(struct verdict *v, const json_t *peer, const char *name)
{
    if (json_get_true(peer, "differs"))
        add_problem(
            v, VERDICT_NOT_OK,
            "peer %s has other counters though it holds the same blocks\n"
            "run tallyctl verify on both; keep both state directories as they are",
            name);
    if (json_get_true(peer, "rivals"))
        add_problem(
            v, VERDICT_NOT_OK,
            "more than one process is alive with the key of peer %s: a copied machine\n"
            "find and stop the copy: /usr/share/doc/tally/RECOVERY.md tells how nothing is "
            "lost",
            name);
    if (json_get_number(peer, "newer") > 0)
        add_problem(v, VERDICT_ATTENTION,
                    "peer %s sends blocks of a newer version, and they wait\n"
                    "run that version here, too",
                    name);
    if (verdict_refuses(peer))
        add_problem(
            v, VERDICT_ATTENTION,
            "%" JSON_INTEGER_FORMAT " blocks of peer %s were refused\n"
            "tallyd's log says why. If it says \"of another cluster\", both nodes counted before "
            "they were joined, and only one can keep its counts: usually the one that callers "
            "used. On the other one, save the counts with tallyctl export, stop tallyd, move the "
            "folder log out of its state directory, and start it again",
            json_get_number(peer, "refused"), name);
    if (json_get_number(peer, "forged") > 0 && !json_get_true(peer, "connected"))
        add_problem(
            v, VERDICT_ATTENTION,
            "%" JSON_INTEGER_FORMAT
            " messages in the name of peer %s do not fit its key and this node's\n"
            "one of two keys is wrong: that of %s in tally.conf here, or this node's in "
            "tally.conf there. tallyctl key prints the right one on each node. If both are "
            "right, another machine sends these messages",
            json_get_number(peer, "forged"), name, name);
}

static void check_peer_connection(struct verdict *v, const json_t *peer, const char *name)
{
    const json_t *heard = json_object_get(peer, "heard_ms");
    char when[CTL_SPAN_SIZE + 16] = "never heard";

    if (json_is_integer(heard)) {
        char span[CTL_SPAN_SIZE];

        ctl_format_span((uint64_t)json_integer_value(heard), span);
        snprintf(when, sizeof when, "last heard %s ago", span);
    }
    if (!json_get_true(peer, "reached"))
        add_problem(
            v, VERDICT_ATTENTION,
            "peer %s at %s is not reachable, %s\n"
            "is its machine up, and does tallyd run there? Is the address right, and is a "
            "firewall in between?%s%s",
            name, json_get_text(peer, "address", "?"), when,
            v->has_roster ? " If it is lost for good, run:\n  tallyctl cluster remove "
                          : "",
            v->has_roster ? name : "");
    else if (!json_get_true(peer, "connected") && v->has_roster)
        add_problem(
            v, VERDICT_ATTENTION,
            "peer %s at %s is reached but does not answer, %s\n"
            "does tallyctl cluster there list this node? If that machine was set up anew, run:\n"
            "  tallyctl cluster remove %s",
            name, json_get_text(peer, "address", "?"), when, name);
    else if (!json_get_true(peer, "connected"))
        add_problem(
            v, VERDICT_ATTENTION,
            "peer %s at %s is reached but does not answer, %s\n"
            "is the way from there to peer-listen here free (does tallyctl peers there "
            "say that this node is reached?), and each one's key right in the other's "
            "tally.conf?",
            name, json_get_text(peer, "address", "?"), when);
}

static void add_stalled(struct verdict *v, const json_t *peer, const char *name)
{
    char span[CTL_SPAN_SIZE];

    ctl_format_span(json_get_unsigned(peer, "stalled_ms"), span);
    add_problem(
        v, VERDICT_ATTENTION,
        "peer %s lacks %" JSON_INTEGER_FORMAT " blocks, and has taken none for %s\n"
        "run tallyctl status there: its disk may be full. If all is well there, look at the "
        "network: it may drop large packets, as many VPNs do, and then needs a smaller MTU",
        name, json_get_number(peer, "behind"), span);
}

static void check_peer_lag(struct verdict *v, const json_t *peer, const char *name)
{
    if (!json_get_true(peer, "connected"))
        return;
    if (json_get_true(peer, "too_far"))
        add_problem(
            v, VERDICT_ATTENTION,
            "peer %s lacks blocks that this node's log no longer has\n"
            "wait: this node sends it a checkpoint; tallyctl peers there tells how far it is",
            name);
    else if (json_get_number(peer, "stalled_ms") > STALLED_MS)
        add_stalled(v, peer, name);
    else if (json_get_number(peer, "behind") > LAG_WARN_BLOCKS)
        add_problem(
            v, VERDICT_ATTENTION,
            "peer %s is behind by %" JSON_INTEGER_FORMAT " blocks\n"
            "wait if the number falls. If it grows, run tallyctl status there: its disk is full "
            "or too slow, or the network is too slow",
            name, json_get_number(peer, "behind"));
}

/* Warns if the log retained for a disconnected peer is large compared with the free
 * space. The warning comes well before the disk is full, at which point that log is
 * dropped. */
static void check_peer_backlog(struct verdict *v, const json_t *peer, const char *name,
                               const struct verdict_around *around)
{
    uint64_t bytes = json_get_unsigned(peer, "log_bytes");
    char kept[CTL_SIZE_SIZE], free_text[CTL_SIZE_SIZE];

    if (json_get_true(peer, "connected") || bytes < BACKLOG_WARN_MIN ||
        around->size == 0 || bytes < around->free / 4)
        return;
    ctl_format_size(bytes, kept);
    ctl_format_size(around->free, free_text);
    add_problem(
        v, VERDICT_ATTENTION,
        "%s of the log are kept for peer %s, which is away, and %s of the disk are free\n"
        "start that node again, or %s. Otherwise this log goes when the disk is full, and the "
        "node gets a checkpoint once it is back",
        kept, name, free_text,
        v->has_roster
            ? "remove it with tallyctl cluster remove if it is gone for good"
            : "set its address = none in tally.conf if it is gone for good, and run: "
              "systemctl reload tally");
}

static void check_peers(struct verdict *v, const json_t *peers,
                        const struct verdict_around *around)
{
    const json_t *list = json_object_get(peers, "peers"), *peer;
    size_t i;

    json_array_foreach(list, i, peer)
    {
        const char *name = json_get_text(peer, "name", "?");

        check_peer_integrity(v, peer, name);
        check_peer_connection(v, peer, name);
        check_peer_lag(v, peer, name);
        check_peer_backlog(v, peer, name, around);
    }
}

/* ---- overall verdict ---- */

enum verdict_word verdict_of(const json_t *status, const json_t *peers,
                             const struct verdict_around *around, json_t **problems)
{
    struct verdict v = {VERDICT_OK, json_array(), json_array(),
                        json_is_object(json_object_get(status, "nodes"))};
    struct readiness_facts facts;
    struct readiness readiness;

    readiness_read(status, &facts);
    readiness_evaluate(&facts, &readiness);
    check_readiness(&v, &readiness);
    check_disk(&v, status, around);
    check_settings(&v, status);
    check_refused_calls(&v, status);
    check_busy_workers(&v, status);
    check_programs_socket(&v, status);
    check_time(&v, status, around->now_ms);
    check_log_damage(&v, status);
    check_archive(&v, status);
    check_undeletable_file(&v, status);
    check_cloned(&v, status);
    check_etcd(&v, status);
    verdict_nodes_check(status, on_cluster_problem, &v);
    check_listening(&v, status);
    check_forks(&v, status);
    check_stuck(&v, status);
    check_restarts(&v, status, around->now_ms);
    check_peers(&v, peers, around);
    json_array_extend(v.not_ok, v.attention);
    json_decref(v.attention);
    *problems = v.not_ok;
    return v.severity;
}

enum verdict_word verdict_of_unserved(const struct readiness *readiness,
                                      json_t **problems)
{
    struct verdict v = {VERDICT_OK, json_array(), json_array(), false};

    check_readiness(&v, readiness);
    json_decref(v.attention);
    *problems = v.not_ok;
    return v.severity;
}

const char *verdict_name(enum verdict_word word)
{
    static const char *const names[] = {[VERDICT_OK] = "ok",
                                        [VERDICT_ATTENTION] = "attention",
                                        [VERDICT_NOT_OK] = "not ok"};

    return names[word];
}
