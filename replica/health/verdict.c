#include "replica/health/verdict.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/core/giver.h"
#include "replica/health/verdict_nodes.h"
#include "replica/output/json_get.h"
#include "replica/output/out.h"

enum {
    BEHIND_MANY = 10000, /* blocks; under load some are always on their way */
    RESTART_RECENT_MS = 15 * 60 * 1000,
    REFUSED_RECENT_MS = 30 * 1000,
    CALL_REFUSED_RECENT_MS = 5 * 60 * 1000,
    STALLED_MS = 30 * 1000,
};
#define MIB (UINT64_C(1) << 20)
#define SHARE_MIN \
    (64 * MIB) /* of log that is kept for a peer, before it is worth a word */

struct verdict {
    enum verdict_word word;
    json_t *not_ok, *attention; /* problems */
    bool listed;                /* the node has a list of nodes */
};

/* text: what is wrong, a newline, what to do. */
__attribute__((format(printf, 3, 4))) static void
add(struct verdict *v, enum verdict_word word, const char *format, ...)
{
    json_t *list = word == VERDICT_NOT_OK ? v->not_ok : v->attention;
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
                          json_pack("{s:s, s:s, s:s}", "severity", verdict_name(word),
                                    "what", text, "do", newline));
    if (word > v->word)
        v->word = word;
}

static void add_found(void *arg, enum verdict_word word, const char *what,
                      const char *todo)
{
    add(arg, word, "%s\n%s", what, todo);
}

/* ---- the node itself ---- */

/* What callers and programs notice. */
static void see_served(struct verdict *v, const struct readiness *served)
{
    if (served->reason != READINESS_YES)
        add(v, VERDICT_NOT_OK, "%s\n%s", served->what, served->todo);
}

static void see_disk(struct verdict *v, const json_t *status,
                     const struct verdict_around *around)
{
    char free_text[CTL_SIZE_SIZE];
    bool little = around->free < 256 * MIB ||
                  (around->free < around->size / 20 && around->free < 4096 * MIB);

    if (around->size == 0 || !little || json_get_true(status, "full"))
        return;
    ctl_format_size(around->free, free_text);
    add(v, VERDICT_ATTENTION,
        "the disk is nearly full: %s are free\n"
        "make room on the state directory's file system before new counts are "
        "refused",
        free_text);
}

static void see_settings(struct verdict *v, const json_t *status)
{
    const json_t *settings = json_object_get(status, "settings");
    json_int_t most = json_get_number(settings, "counters"),
               counters = json_get_number(status, "counters");

    if (most > 0 && counters >= most)
        add(v, VERDICT_ATTENTION,
            "no new counter can be made: the node has %" JSON_INTEGER_FORMAT
            ", and its limit is %" JSON_INTEGER_FORMAT
            ". Calls that count under a new name are refused\n"
            "raise counters in section [log] of tally.conf, and run: systemctl reload tally",
            counters, most);
    if (json_get_true(settings, "refused"))
        add(v, VERDICT_ATTENTION,
            "the last reload changed nothing: tallyd could not use what tally.conf says now\n"
            "run tallyctl config check, which names mistakes and addresses that this machine "
            "does not have. If it names none, tallyd's log says what hindered the reload. Then "
            "run: systemctl reload tally");
}

/* These may be strangers. If nobody else ever called, readiness_judge() has told it. */
static void see_refused(struct verdict *v, const json_t *status)
{
    const json_t *calls = json_object_get(status, "calls");
    const char *from = json_get_text(calls, "refused_from", NULL);

    if (from == NULL || json_get_number(calls, "taken") == 0 ||
        json_get_number(calls, "refused_ms") > CALL_REFUSED_RECENT_MS)
        return;
    add(v, VERDICT_ATTENTION,
        "calls from %s are refused: allow in [fastagi] of tally.conf does not have that "
        "address\n"
        "if your Asterisk has it, add the line allow = %s there, and run: systemctl reload "
        "tally. If not, keep it out with a firewall",
        from, from);
}

/* New callers wait until a call ends. */
static void see_busy(struct verdict *v, const json_t *status)
{
    const json_t *workers = json_object_get(json_object_get(status, "calls"), "workers");

    if (json_get_number(workers, "busy") > 0 && json_get_number(workers, "taking") == 0)
        add(v, VERDICT_ATTENTION,
            "new callers wait: all workers have as many calls as they may\n"
            "raise calls or workers in [fastagi] of tally.conf, and run: systemctl reload "
            "tally");
}

/* Calls go on. */
static void see_programs(struct verdict *v, const json_t *status)
{
    if (json_get_true(status, "programs_failed"))
        add(v, VERDICT_ATTENTION,
            "programs of the group in [programs] of tally.conf cannot count: their socket could "
            "not be opened\n"
            "tallyd's log says why. Then run: systemctl reload tally");
}

/* Counting goes on with both. The log, dates in names of counters, and certificates need the right time. */
static void see_time(struct verdict *v, const json_t *status, uint64_t now_ms)
{
    const char *zone = json_get_text(status, "lost_zone", NULL);

    if (now_ms < VERDICT_CLOCK_MIN_MS)
        add(v, VERDICT_ATTENTION,
            "the machine's clock is wrong by years, and so are times in the log and dates in "
            "the names of counters\n"
            "set the clock, and run chrony or systemd-timesyncd: timedatectl tells more");
    if (zone != NULL)
        add(v, VERDICT_ATTENTION,
            "TZ = %s in tallyd's environment names no time zone, so dates in the names of "
            "counters are those of UTC\n"
            "correct it, or install the package tzdata, and run: systemctl restart tally",
            zone);
}

/* The state has what stood there, and the next checkpoints leave it behind. */
static void see_damage(struct verdict *v, const json_t *status)
{
    const json_t *damaged = json_object_get(status, "damaged");

    if (json_is_object(damaged))
        add(v, VERDICT_ATTENTION,
            "the log is damaged: log/%s cannot be read at offset %" JSON_INTEGER_FORMAT
            ". No count is lost, and peers that lack what stood there are given a checkpoint\n"
            "check the machine's disk and memory; tallyctl fsck tells what else is damaged, "
            "and what to do. The damaged file is released together with the old log",
            json_get_text(damaged, "file", "?"), json_get_number(damaged, "offset"));
}

/* Counting goes on until the old files have filled the disk. */
static void see_archive(struct verdict *v, const json_t *status)
{
    const json_t *archive = json_object_get(status, "archive");
    const char *trouble = json_get_text(archive, "trouble", NULL);

    if (trouble != NULL)
        add(v, VERDICT_ATTENTION,
            "old files of the log stay in the state directory and fill its disk: archive = %s "
            "in [log] of tally.conf does not take them: %s\n"
            "make that folder or mount it, with room, see whether its server answers, and let the "
            "node's user write to it (the systemd unit needs ReadWritePaths= for it). The old "
            "files then go there by themselves",
            json_get_text(archive, "folder", "..."), trouble);
}

/* Likewise. */
static void see_old_file(struct verdict *v, const json_t *status)
{
    const char *name = json_get_text(status, "stays", NULL);

    if (name != NULL)
        add(v, VERDICT_ATTENTION,
            "log/%s in the state directory is not needed any more and cannot be removed, so old files "
            "of the log stay and fill the disk\n"
            "see whether something is mounted on it, or lsattr shows the flag i or a: end that. The "
            "next checkpoint then removes it (tallyctl checkpoint)",
            name);
}

static void see_copied(struct verdict *v, const json_t *status)
{
    if (json_get_true(json_object_get(status, "peers"), "copied"))
        add(v, VERDICT_NOT_OK,
            "peers say that another process with this node's key is alive: it was copied\n"
            "find and stop the copy: /usr/share/doc/tally/RECOVERY.md tells how nothing is "
            "lost");
}

/* Who gives the numbers. A node that was started before an upgrade does not say it in one word. */
static const struct giver_row *giver_of(const json_t *status)
{
    const json_t *etcd = json_object_get(status, "etcd");
    const char *said = json_get_text(status, "giver", json_get_text(etcd, "doubt", NULL));
    const struct giver_row *row = said != NULL ? giver_find(said) : NULL;

    if (row != NULL)
        return row;
    if (json_get_number(json_object_get(status, "peers"), "count") == 0)
        return giver_row(GIVER_SELF);
    return giver_row(json_get_true(etcd, "numbers") ? GIVER_ETCD : GIVER_BEGINS);
}

/* Callers hear PROVISIONAL numbers meanwhile, or none, as `late` says. */
static void see_etcd(struct verdict *v, const json_t *status)
{
    const json_t *etcd = json_object_get(status, "etcd");
    const struct giver_row *giver = giver_of(status);
    const char *says = json_get_text(etcd, "says", "");

    if (!json_is_object(etcd) || !giver->etcd ||
        json_get_true(json_object_get(status, "nodes"), "runs_etcd"))
        return;
    if (giver->doubts)
        add(v, VERDICT_NOT_OK, "numbers are not FINAL: %s\n%s", giver->why, giver->cure);
    else if (!json_get_true(etcd, "reached"))
        add(v, VERDICT_NOT_OK, "numbers are not FINAL: etcd does not answer\n%s",
            says[0] != '\0' ? says : "wait: this node asked it a moment ago");
    else if (json_get_true(etcd, "troubled"))
        add(v, VERDICT_NOT_OK,
            "numbers are not FINAL: etcd refuses what this node asks\n%s", says);
    else if (giver->told != STATUS_FINAL)
        add(v, VERDICT_ATTENTION, "numbers are not FINAL yet: %s\n%s", giver->why,
            giver->cure);
    else if (says[0] != '\0')
        add(v, VERDICT_ATTENTION, "etcd works, but\n%s", says);
}

/* It need not hinder anybody: a node without peers may have been given a peer-listen for later. */
static void see_listening(struct verdict *v, const json_t *status)
{
    const json_t *peers = json_object_get(status, "peers");

    if (json_get_number(peers, "count") > 0 &&
        json_is_false(json_object_get(peers, "listening")))
        add(v, VERDICT_ATTENTION,
            "no peer reaches this node: it cannot listen on %s (peer-listen)\n"
            "tallyd's log says why. Usually another process has that port, or the machine does "
            "not have that address. Tally tries again every second",
            json_get_text(status, "peer_listen", "?"));
}

static void see_forks(struct verdict *v, const json_t *status)
{
    if (json_get_number(status, "forks") == 0)
        return;
    add(v, VERDICT_ATTENTION,
        "%" JSON_INTEGER_FORMAT
        " streams fork: a copied process counted in them, too, and nodes may differ by "
        "what it counted\n"
        "find and stop the copy; tallyctl verify has the proof, "
        "/usr/share/doc/tally/RECOVERY.md what to do",
        json_get_number(status, "forks"));
}

/* Whatever it holds stays: only people can tell what of it the others lack. An export of a node that has taken a checkpoint over
 * lacks what that brought, so two exports do not tell. */
static void see_stuck(struct verdict *v, const json_t *status)
{
    static const char anew[] =
        "save what it has with tallyctl export; stop tallyd, move the folder log out of its "
        "state directory, start it, and wait until it has caught up";
    const char *stuck = json_get_text(status, "stuck", NULL),
               *stream = json_get_text(status, "stuck_stream", "?");

    if (stuck == NULL)
        return;
    if (strcmp(stuck, "version") == 0)
        add(v, VERDICT_NOT_OK,
            "this node does not catch up by itself: peers' checkpoints are of a newer version\n"
            "run that version here, too");
    else if (strcmp(stuck, "log") == 0)
        add(v, VERDICT_NOT_OK,
            "this node does not catch up by itself: peers' checkpoints lack blocks of stream %s "
            "that it has, and its log no longer has them\n"
            "wait while a peer is behind this node: see tallyctl peers. This node looks at their "
            "checkpoints more and more rarely, but at once after: systemctl reload tally. If no "
            "peer is behind, or none makes progress: %s; then put back by tallyctl add what only this node had counted, as "
            "far as that export and its log's archive tell "
            "(/usr/share/doc/tally/RECOVERY.md)",
            stream, anew);
    else
        add(v, VERDICT_NOT_OK,
            "this node does not catch up by itself: peers' checkpoints would take the place "
            "of what it holds of stream %s, which %s\n"
            "%s; then put back by tallyctl add what the export has of that stream since its "
            "machine was copied (/usr/share/doc/tally/RECOVERY.md)",
            stream,
            strcmp(stuck, "fork") == 0 ? "forks"
                                       : "may fork: it was counted in elsewhere, too",
            anew);
}

/* A start of the state process beside the first one follows a crash. What was long ago is in the log. */
static void see_restarts(struct verdict *v, const json_t *status, uint64_t now_ms)
{
    json_int_t starts =
        json_get_number(json_object_get(status, "calls"), "states_started");

    if (starts > 1 &&
        now_ms - json_get_unsigned(status, "started_ms") < RESTART_RECENT_MS)
        add(v, VERDICT_ATTENTION,
            "the state process was started again, %" JSON_INTEGER_FORMAT
            " time%s since tallyd began\n"
            "no count was lost; tallyd's log says why it ended",
            starts - 1, starts > 2 ? "s" : "");
}

/* ---- its peers ---- */

bool verdict_refuses(const json_t *peer)
{
    const json_t *last = json_object_get(peer, "refused_ms");

    return json_is_integer(last) && json_integer_value(last) < REFUSED_RECENT_MS;
}

static void see_trust(struct verdict *v, const json_t *peer, const char *name)
{
    if (json_get_true(peer, "differs"))
        add(v, VERDICT_NOT_OK,
            "peer %s has other counters though it holds the same blocks\n"
            "run tallyctl verify on both; keep both state directories as they are",
            name);
    if (json_get_true(peer, "rivals"))
        add(v, VERDICT_NOT_OK,
            "more than one process is alive with the key of peer %s: a copied machine\n"
            "find and stop the copy: /usr/share/doc/tally/RECOVERY.md tells how nothing is "
            "lost",
            name);
    if (json_get_number(peer, "newer") > 0)
        add(v, VERDICT_ATTENTION,
            "peer %s sends blocks of a newer version, and they wait\n"
            "run that version here, too",
            name);
    if (verdict_refuses(peer))
        add(v, VERDICT_ATTENTION,
            "%" JSON_INTEGER_FORMAT " blocks of peer %s were refused\n"
            "tallyd's log says why. If it says \"of another cluster\", both nodes counted before "
            "they were joined, and only one can keep its counts: usually the one that callers "
            "used. On the other one, save the counts with tallyctl export, stop tallyd, move the "
            "folder log out of its state directory, and start it again",
            json_get_number(peer, "refused"), name);
    if (json_get_number(peer, "forged") > 0 && !json_get_true(peer, "connected"))
        add(v, VERDICT_ATTENTION,
            "%" JSON_INTEGER_FORMAT
            " messages in the name of peer %s do not fit its key and this node's\n"
            "one of two keys is wrong: that of %s in tally.conf here, or this node's in "
            "tally.conf there. tallyctl key prints the right one on each node. If both are "
            "right, another machine sends these messages",
            json_get_number(peer, "forged"), name, name);
}

static void see_way(struct verdict *v, const json_t *peer, const char *name)
{
    const json_t *heard = json_object_get(peer, "heard_ms");
    char when[CTL_SPAN_SIZE + 16] = "never heard";

    if (json_is_integer(heard)) {
        char span[CTL_SPAN_SIZE];

        ctl_format_span((uint64_t)json_integer_value(heard), span);
        snprintf(when, sizeof when, "last heard %s ago", span);
    }
    if (!json_get_true(peer, "reached"))
        add(v, VERDICT_ATTENTION,
            "peer %s at %s is not reachable, %s\n"
            "is its machine up, and does tallyd run there? Is the address right, and is a "
            "firewall in between?%s%s",
            name, json_get_text(peer, "address", "?"), when,
            v->listed ? " If it is lost for good, run:\n  tallyctl cluster remove " : "",
            v->listed ? name : "");
    else if (!json_get_true(peer, "connected") && v->listed)
        add(v, VERDICT_ATTENTION,
            "peer %s at %s is reached but does not answer, %s\n"
            "does tallyctl cluster there list this node? If that machine was set up anew, run:\n"
            "  tallyctl cluster remove %s",
            name, json_get_text(peer, "address", "?"), when, name);
    else if (!json_get_true(peer, "connected"))
        add(v, VERDICT_ATTENTION,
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
    add(v, VERDICT_ATTENTION,
        "peer %s lacks %" JSON_INTEGER_FORMAT " blocks, and has taken none for %s\n"
        "run tallyctl status there: its disk may be full. If all is well there, look at the "
        "network: it may drop large packets, as many VPNs do, and then needs a smaller MTU",
        name, json_get_number(peer, "behind"), span);
}

static void see_lag(struct verdict *v, const json_t *peer, const char *name)
{
    if (!json_get_true(peer, "connected"))
        return;
    if (json_get_true(peer, "too_far"))
        add(v, VERDICT_ATTENTION,
            "peer %s lacks blocks that this node's log no longer has\n"
            "wait: this node sends it a checkpoint; tallyctl peers there tells how far it is",
            name);
    else if (json_get_number(peer, "stalled_ms") > STALLED_MS)
        add_stalled(v, peer, name);
    else if (json_get_number(peer, "behind") > BEHIND_MANY)
        add(v, VERDICT_ATTENTION,
            "peer %s is behind by %" JSON_INTEGER_FORMAT " blocks\n"
            "wait if the number falls. If it grows, run tallyctl status there: its disk is full "
            "or too slow, or the network is too slow",
            name, json_get_number(peer, "behind"));
}

/* Long before the disk is full: then that log goes. */
static void see_share(struct verdict *v, const json_t *peer, const char *name,
                      const struct verdict_around *around)
{
    uint64_t bytes = json_get_unsigned(peer, "log_bytes");
    char kept[CTL_SIZE_SIZE], free_text[CTL_SIZE_SIZE];

    if (json_get_true(peer, "connected") || bytes < SHARE_MIN || around->size == 0 ||
        bytes < around->free / 4)
        return;
    ctl_format_size(bytes, kept);
    ctl_format_size(around->free, free_text);
    add(v, VERDICT_ATTENTION,
        "%s of the log are kept for peer %s, which is away, and %s of the disk are free\n"
        "start that node again, or %s. Otherwise this log goes when the disk is full, and the "
        "node gets a checkpoint once it is back",
        kept, name, free_text,
        v->listed
            ? "remove it with tallyctl cluster remove if it is gone for good"
            : "set its address = none in tally.conf if it is gone for good, and run: "
              "systemctl reload tally");
}

static void see_peers(struct verdict *v, const json_t *peers,
                      const struct verdict_around *around)
{
    const json_t *list = json_object_get(peers, "peers"), *peer;
    size_t i;

    json_array_foreach(list, i, peer)
    {
        const char *name = json_get_text(peer, "name", "?");

        see_trust(v, peer, name);
        see_way(v, peer, name);
        see_lag(v, peer, name);
        see_share(v, peer, name, around);
    }
}

/* ---- all of it ---- */

enum verdict_word verdict_of(const json_t *status, const json_t *peers,
                             const struct verdict_around *around, json_t **problems)
{
    struct verdict v = {VERDICT_OK, json_array(), json_array(),
                        json_is_object(json_object_get(status, "nodes"))};
    struct readiness_facts facts;
    struct readiness served;

    readiness_read(status, &facts);
    readiness_judge(&facts, &served);
    see_served(&v, &served);
    see_disk(&v, status, around);
    see_settings(&v, status);
    see_refused(&v, status);
    see_busy(&v, status);
    see_programs(&v, status);
    see_time(&v, status, around->now_ms);
    see_damage(&v, status);
    see_archive(&v, status);
    see_old_file(&v, status);
    see_copied(&v, status);
    see_etcd(&v, status);
    verdict_nodes(status, add_found, &v);
    see_listening(&v, status);
    see_forks(&v, status);
    see_stuck(&v, status);
    see_restarts(&v, status, around->now_ms);
    see_peers(&v, peers, around);
    json_array_extend(v.not_ok, v.attention);
    json_decref(v.attention);
    *problems = v.not_ok;
    return v.word;
}

enum verdict_word verdict_of_unserved(const struct readiness *served, json_t **problems)
{
    struct verdict v = {VERDICT_OK, json_array(), json_array(), false};

    see_served(&v, served);
    json_decref(v.attention);
    *problems = v.not_ok;
    return v.word;
}

const char *verdict_name(enum verdict_word word)
{
    static const char *const names[] = {[VERDICT_OK] = "ok",
                                        [VERDICT_ATTENTION] = "attention",
                                        [VERDICT_NOT_OK] = "not ok"};

    return names[word];
}
