/* replica/health/verdict_peers.c: Health checks of each peer, as this node sees it. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/advice.h"
#include "common/text/quantity.h"
#include "replica/engine/core/peer_rules.h"
#include "replica/health/verdict_checks.h"
#include "replica/output/json_get.h"

enum {
    /* lag worth a warning; under load some blocks are always in flight */
    LAG_WARN_BLOCKS = 10000,
    REFUSED_RECENT_MS = 30 * 1000,
    STALLED_MS = 30 * 1000,
    CLOCK_SKEW_WARN_MS = 10 * 1000,
};
/* Minimum bytes of log retained for a disconnected peer to justify a warning. */
#define BACKLOG_WARN_MIN (64 * MIB)

bool verdict_refuses(const json_t *peer)
{
    const json_t *last = json_object_get(peer, "refused_ms");

    return json_is_integer(last) && json_integer_value(last) < REFUSED_RECENT_MS;
}

static void check_peer_integrity(struct verdict *v, const json_t *peer, const char *name)
{
    if (json_get_true(peer, "differs"))
        verdict_add(
            v, VERDICT_NOT_OK,
            "peer %s has the same blocks but different counters\n"
            "run tallyctl verify on both nodes, and preserve both state directories",
            name);
    if (json_get_true(peer, "rivals"))
        verdict_add(
            v, VERDICT_NOT_OK,
            "more than one process is running with the key of peer %s: the machine "
            "was cloned\n"
            "find and stop the clone; to avoid losing counts, see "
            "/usr/share/doc/tally/troubleshooting.md",
            name);
    if (json_get_number(peer, "newer") > 0)
        verdict_add(v, VERDICT_ATTENTION,
                    "peer %s sends blocks from a newer version, which cannot be "
                    "applied yet\n"
                    "upgrade this node to that version",
                    name);
    if (verdict_refuses(peer))
        verdict_add(
            v, VERDICT_ATTENTION,
            "%" JSON_INTEGER_FORMAT " blocks from peer %s were refused\n"
            "check tallyd's log for the cause. If it says \"of another cluster\", "
            "both nodes counted before they were joined, and only one can keep its "
            "counts: usually the one that callers used. On the other, stop tallyd, "
            "save the counts with tallyctl export, move the log directory out "
            "of its state directory, and start it again",
            json_get_number(peer, "refused"), name);
    if (json_get_number(peer, "forged") > 0 && !json_get_true(peer, "connected"))
        verdict_add(
            v, VERDICT_ATTENTION,
            "%" JSON_INTEGER_FORMAT
            " messages claiming to be from peer %s failed authentication\n"
            "either the key of %s in this node's tally.conf or this node's key in "
            "the peer's is wrong. tallyctl key prints each node's correct key. If "
            "both are correct, another machine is sending these messages",
            json_get_number(peer, "forged"), name, name);
}

static void add_too_old(struct verdict *v, const char *name)
{
    verdict_add(
        v, VERDICT_NOT_OK,
        "peer %s is refused, because its version is too old\n"
        "upgrade it, and delete any format = 4 from its tally.conf: see "
        "/usr/share/doc/tally/upgrades.md. Until then, the two nodes count separately",
        name);
}

static void check_peer_connection(struct verdict *v, const json_t *peer, const char *name)
{
    const json_t *heard = json_object_get(peer, "heard_ms");
    char when[QUANTITY_TEXT_SIZE + 16] = "never seen";

    if (json_is_integer(heard)) {
        char span[QUANTITY_TEXT_SIZE];

        quantity_duration((uint64_t)json_integer_value(heard), span);
        snprintf(when, sizeof when, "last seen %s ago", span);
    }
    if (!json_get_true(peer, "reached"))
        verdict_add(
            v, VERDICT_ATTENTION,
            "peer %s at %s is not reachable, %s\n"
            "check that its machine is up, that tallyd is running there, that the "
            "address is correct and that no firewall blocks it.%s%s",
            name, json_get_text(peer, "address", "?"), when,
            v->has_roster ? " If it is permanently lost, run:\n"
                            "  tallyctl cluster remove "
                          : "",
            v->has_roster ? name : "");
    else if (json_get_true(peer, "too_old"))
        add_too_old(v, name);
    else if (!json_get_true(peer, "connected") && v->has_roster)
        verdict_add(
            v, VERDICT_ATTENTION,
            "peer %s at %s is reachable but does not respond, %s\n"
            "if tallyctl cluster there does not list this node for over a minute, that "
            "machine has returned to an earlier state: get a join token there, and run "
            "tallyctl cluster join TOKEN here. If that machine was reinstalled, run:\n"
            "  tallyctl cluster remove %s",
            name, json_get_text(peer, "address", "?"), when, name);
    else if (!json_get_true(peer, "connected"))
        verdict_add(v, VERDICT_ATTENTION,
                    "peer %s at %s is reachable but does not respond, %s\n"
                    "check that it can connect to this node's peer-listen address (see "
                    "tallyctl peers there), and that each node's key is correct in the "
                    "other's tally.conf",
                    name, json_get_text(peer, "address", "?"), when);
}

static void add_stalled(struct verdict *v, const json_t *peer, const char *name)
{
    char span[QUANTITY_TEXT_SIZE];

    quantity_duration(json_get_unsigned(peer, "stalled_ms"), span);
    verdict_add(
        v, VERDICT_ATTENTION,
        "peer %s lacks %" JSON_INTEGER_FORMAT " blocks and has accepted none for %s\n"
        "run tallyctl status there: its disk may be full. If that node is healthy, "
        "check the network: if it drops large packets, as many VPNs do, lower the MTU",
        name, json_get_number(peer, "behind"), span);
}

static void check_peer_lag(struct verdict *v, const json_t *peer, const char *name)
{
    if (!json_get_true(peer, "connected"))
        return;
    if (json_get_true(peer, "too_far"))
        verdict_add(
            v, VERDICT_ATTENTION,
            "peer %s lacks blocks that this node's log no longer has\n"
            "wait: this node is sending it a checkpoint; tallyctl peers there shows "
            "the progress",
            name);
    else if (json_get_number(peer, "stalled_ms") > STALLED_MS)
        add_stalled(v, peer, name);
    else if (json_get_number(peer, "behind") > LAG_WARN_BLOCKS)
        verdict_add(
            v, VERDICT_ATTENTION,
            "peer %s is behind by %" JSON_INTEGER_FORMAT " blocks\n"
            "wait if the lag is shrinking. If it grows, run tallyctl status there: "
            "its disk is full or too slow, or the network is too slow",
            name, json_get_number(peer, "behind"));
}

/* Warns if the log retained for a disconnected peer is large compared with the free
 * space. The warning comes well before the disk is full, at which point that log is
 * dropped. */
static void check_peer_backlog(struct verdict *v, const json_t *peer, const char *name,
                               const struct verdict_around *around)
{
    uint64_t bytes = json_get_unsigned(peer, "log_bytes");
    char kept[QUANTITY_TEXT_SIZE], free_text[QUANTITY_TEXT_SIZE];

    if (json_get_true(peer, "connected") || bytes < BACKLOG_WARN_MIN ||
        around->size == 0 || bytes < around->free / 4)
        return;
    quantity_bytes(bytes, kept);
    quantity_bytes(around->free, free_text);
    verdict_add(
        v, VERDICT_ATTENTION,
        "%s of log is retained for disconnected peer %s, and the disk has %s free\n"
        "start that node again, or %s. Otherwise the retained log is dropped when "
        "the disk fills, and the node is sent a checkpoint when it returns",
        kept, name, free_text,
        v->has_roster
            ? "remove it with tallyctl cluster remove if it is permanently gone"
            : ADVICE(
                  "set its address = none in tally.conf if it is permanently gone, and "
                  "run: ",
                  RELOAD, ""));
}

void verdict_check_peer_clock(struct verdict *v, const json_t *peer, const char *name)
{
    const json_int_t skew_ms = json_get_number(peer, "clock_skew_ms");
    char span[QUANTITY_TEXT_SIZE];

    if (llabs(skew_ms) <= CLOCK_SKEW_WARN_MS)
        return;
    quantity_duration((uint64_t)llabs(skew_ms), span);
    verdict_add(
        v, VERDICT_ATTENTION,
        "the clock of peer %s is %s %s this node's, so notes and quotas expire at "
        "the wrong time\n"
        "compare timedatectl on both machines, set the wrong clock, and run chrony "
        "or systemd-timesyncd",
        name, span, skew_ms > 0 ? "ahead of" : "behind");
}

/* Deleted keys are collected, and segments released, only once every peer has them. */
static void check_erasure(struct verdict *v, const json_t *status, const json_t *peers)
{
    const json_t *peer;
    size_t i;

    json_array_foreach(json_object_get(peers, "peers"), i, peer)
    {
        if (json_get_true(status, "erase_history") && !json_get_true(peer, "connected"))
            verdict_add(
                v, VERDICT_ATTENTION,
                "erasure of history is delayed while peer %s is disconnected\n"
                "bring that peer back, or remove it if it is permanently lost. Until "
                "then, deleted keys stay in this node's log and in new backups",
                json_get_text(peer, "name", "?"));
    }
}

/* Reports what callers lose while a peer does not acknowledge writes in time. Slots, quotas
 * and notes are FINAL only once every peer has acknowledged them. */
static void check_agreement(struct verdict *v, const json_t *peers)
{
    static const char effect[] =
        "limits, quotas and notes are not FINAL, so fail-closed limits and conditional "
        "writes with late=fail (vouchers) refuse callers";
    /* Conditional writes wait longer than other requests. */
    static const char lesser_effect[] =
        "limits, quotas and plain writes of notes are not FINAL, so fail-closed limits "
        "refuse callers. Writes with late=fail (vouchers) are slow, and fail beyond 1 s";
    const json_t *peer;
    bool disconnected = false;
    size_t i;

    json_array_foreach(peers, i, peer)
    {
        const json_int_t ack_ms = json_get_number(peer, "ack_ms");

        if (!json_get_true(peer, "connected"))
            disconnected = true;
        else if (ack_ms >= AGREE_MS)
            verdict_add(v, VERDICT_ATTENTION,
                        "peer %s takes %" JSON_INTEGER_FORMAT
                        " ms to acknowledge writes: %s\n"
                        "check the network latency between all nodes, and that peer's "
                        "disk and load",
                        json_get_text(peer, "name", "?"), ack_ms,
                        ack_ms < CORE_UNRESPONSIVE_MS ? lesser_effect : effect);
    }
    if (disconnected)
        verdict_add(v, VERDICT_ATTENTION,
                    "while a peer is disconnected, %s\n"
                    "bring that peer back, or remove it if it is permanently lost. Until "
                    "then, other limits and quotas can be exceeded",
                    effect);
}

void verdict_check_peers(struct verdict *v, const json_t *status, const json_t *peers,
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
        verdict_check_peer_clock(v, peer, name);
        check_peer_backlog(v, peer, name, around);
    }
    check_agreement(v, list);
    check_erasure(v, status, peers);
}

json_t *verdict_of_versions(const json_t *peers)
{
    struct verdict v = {.not_ok = json_array()};
    const json_t *peer;
    size_t i;

    json_array_foreach(json_object_get(peers, "peers"), i, peer)
    {
        if (json_get_true(peer, "too_old"))
            add_too_old(&v, json_get_text(peer, "name", "?"));
    }
    return v.not_ok;
}
