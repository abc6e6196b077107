/* replica/health/verdict_replication.c: Health checks of the node's part in its cluster: clones, etcd,
 * forks and catching up. */
#include <string.h>

#include "common/base/advice.h"
#include "replica/engine/core/number_giver.h"
#include "replica/health/verdict_checks.h"
#include "replica/health/verdict_nodes.h"
#include "replica/output/json_get.h"

static void check_cloned(struct verdict *v, const json_t *status)
{
    if (json_get_true(json_object_get(status, "peers"), "copied"))
        verdict_add(
            v, VERDICT_NOT_OK,
            "peers report that another process is running with this node's key: the "
            "machine was cloned\n"
            "find and stop the clone; to avoid losing counts, see "
            "/usr/share/doc/tally/troubleshooting.md");
}

/* Checks an etcd that Tally does not run itself. While etcd fails, callers get
 * PROVISIONAL numbers (not unique cluster-wide) or none; the `late` setting chooses
 * which. */
static void check_etcd(struct verdict *v, const json_t *status)
{
    const json_t *etcd = json_object_get(status, "etcd");
    const struct giver_row *giver = giver_find(json_get_text(status, "giver", ""));
    const char *message = json_get_text(etcd, "says", "");

    if (!json_is_object(etcd) || giver == NULL || !giver->uses_etcd ||
        json_get_true(json_object_get(status, "nodes"), "runs_etcd"))
        return;
    if (giver->needs_new_epoch)
        verdict_add(v, VERDICT_NOT_OK, "numbers are not FINAL: %s\n%s", giver->reason,
                    giver->remedy);
    else if (!json_get_true(etcd, "reached"))
        verdict_add(v, VERDICT_NOT_OK,
                    "numbers are not FINAL: etcd is not responding\n"
                    "%s",
                    message[0] != '\0'
                        ? message
                        : "wait: this node has only just sent its request");
    else if (json_get_true(etcd, "troubled"))
        verdict_add(v, VERDICT_NOT_OK,
                    "numbers are not FINAL: etcd rejects this node's requests\n"
                    "%s",
                    message);
    else if (giver->status != STATUS_FINAL)
        verdict_add(v, VERDICT_ATTENTION, "numbers are not FINAL yet: %s\n%s",
                    giver->reason, giver->remedy);
    else if (message[0] != '\0')
        verdict_add(v, VERDICT_ATTENTION,
                    "etcd is working, with a warning\n"
                    "%s",
                    message);
}

static void check_overdue(struct verdict *v, const json_t *status)
{
    const json_t *etcd = json_object_get(status, "etcd");

    if (json_get_true(etcd, "overdue"))
        verdict_add(v, VERDICT_ATTENTION,
                    "FINAL numbers are overdue although etcd works: %" JSON_INTEGER_FORMAT
                    " counters are waiting\n"
                    "wait if that count is falling, as after an import. Otherwise this "
                    "node has to catch up with a peer first: find it with tallyctl "
                    "peers, and start or remove it",
                    json_get_number(etcd, "waiting"));
}

/* Warns if the node cannot listen for peers. A node without peers gets no warning: its
 * peer-listen may have been set for later use. */
static void check_listening(struct verdict *v, const json_t *status)
{
    const json_t *peers = json_object_get(status, "peers");

    if (json_get_number(peers, "count") > 0 &&
        json_is_false(json_object_get(peers, "listening")))
        verdict_add(
            v, VERDICT_ATTENTION,
            "peers cannot connect to this node: it cannot listen on %s (peer-listen)\n"
            "check tallyd's log for the cause. Usually the port is in use, or the "
            "machine does not have that address. Tally retries every second",
            json_get_text(status, "peer_listen", "?"));
}

static void check_forks(struct verdict *v, const json_t *status)
{
    if (json_get_number(status, "forks") == 0)
        return;
    verdict_add(
        v, VERDICT_ATTENTION,
        "%" JSON_INTEGER_FORMAT
        " streams have forked: a cloned process also wrote to them, and totals may "
        "differ between nodes by its counts\n"
        "find and stop the clone; tallyctl verify checks the proof. See "
        "/usr/share/doc/tally/troubleshooting.md",
        json_get_number(status, "forks"));
}

/* Reports a node that cannot catch up by installing a peer's snapshot. The node keeps its
 * data, because only the operator can tell which part of it the peers lack. Comparing two
 * exports does not show that: after a snapshot install, a node's export lacks the counts
 * that came with the snapshot. */
static void check_stuck(struct verdict *v, const json_t *status)
{
    static const char rebuild_steps[] =
        "stop tallyd, save its counts with tallyctl export, move the log directory "
        "out of its state directory, start it, and wait until it has caught up";
    const char *stuck = json_get_text(status, "stuck", NULL),
               *stream = json_get_text(status, "stuck_stream", "?");

    if (stuck == NULL)
        return;
    if (strcmp(stuck, "version") == 0)
        verdict_add(v, VERDICT_NOT_OK,
                    "this node cannot catch up automatically: peers' checkpoints were "
                    "written by a newer version\n"
                    "upgrade this node to that version");
    else if (strcmp(stuck, "log") == 0)
        verdict_add(
            v, VERDICT_NOT_OK,
            ADVICE(
                "this node cannot catch up automatically: peers' checkpoints lack "
                "blocks of stream %s that it has applied, and its log no longer has them\n"
                "wait while any peer lags behind this node (see tallyctl peers). This "
                "node retries their checkpoints at growing intervals, or immediately "
                "after: ",
                RELOAD,
                ". If no peer is lagging, or none makes "
                "progress: %s; then use tallyctl add to restore the counts that only "
                "this node had, as far as the export and its log archive show them "
                "(/usr/share/doc/tally/troubleshooting.md)"),
            stream, rebuild_steps);
    else
        verdict_add(
            v, VERDICT_NOT_OK,
            "this node cannot catch up automatically: peers' checkpoints would "
            "overwrite its copy of stream %s, which %s\n"
            "%s; then use tallyctl add to restore the exported counts made in that "
            "stream since the machine was cloned (/usr/share/doc/tally/troubleshooting.md)",
            stream,
            strcmp(stuck, "fork") == 0
                ? "has forked"
                : "may have forked: another process also wrote to it",
            rebuild_steps);
}

static void on_cluster_problem(void *arg, enum verdict_word severity, const char *what,
                               const char *remedy)
{
    verdict_add(arg, severity, "%s\n%s", what, remedy);
}

void verdict_check_replication(struct verdict *v, const json_t *status)
{
    check_cloned(v, status);
    check_etcd(v, status);
    check_overdue(v, status);
    verdict_nodes_check(status, on_cluster_problem, v);
    check_listening(v, status);
    check_forks(v, status);
    check_stuck(v, status);
}
