#include "replica/health/verdict_nodes.h"

#include <stdio.h>
#include <string.h>

#include "common/base/advice.h"
#include "replica/engine/cluster/join.h"
#include "replica/engine/membership/roster.h"
#include "replica/health/firewall_hints.h"
#include "replica/output/json_get.h"

enum {
    NAMES_SIZE = ROSTER_LIVE_MAX * (ROSTER_NAME_SIZE + 1),
    TEXT_SIZE = 2 * NAMES_SIZE + 400
};

struct checker {
    const json_t *status, *nodes, *list;
    verdict_report_fn *report;
    void *arg;
    /* this node gives callers cluster-wide unique (FINAL) numbers, or its etcd is not run
     * by Tally */
    bool final;
    bool reported; /* a problem has already been reported */
};

static bool member_equals(const json_t *json, const char *member, const char *text)
{
    return strcmp(json_get_text(json, member, ""), text) == 0;
}

static void append(char *buf, size_t size, const char *separator, const char *item)
{
    const size_t len = strlen(buf);

    snprintf(buf + len, size - len, "%s%s", len > 0 ? separator : "", item);
}

/* Reports a problem. If callers are not getting cluster-wide unique (FINAL) numbers, the
 * first problem is presented as the cause, with severity "not ok"; all others are
 * warnings. */
static void report_problem(struct checker *c, const char *what, const char *remedy)
{
    char text[TEXT_SIZE + 32];
    const bool is_cause = !c->final && !c->reported;

    snprintf(text, sizeof text, "%s%s", is_cause ? "numbers are not FINAL: " : "", what);
    c->report(c->arg, is_cause ? VERDICT_NOT_OK : VERDICT_ATTENTION, text, remedy);
    c->reported = true;
}

static bool has_closed_port(const struct checker *c, const char *name)
{
    const json_t *closed;
    size_t i;

    json_array_foreach(json_object_get(c->nodes, "closed"), i, closed)
    {
        if (member_equals(closed, "to", name))
            return true;
    }
    return false;
}

static bool is_isolated(const struct checker *c)
{
    for (size_t i = 0; i < json_array_size(c->list); i++)
        if (json_get_true(json_array_get(c->list, i), "connected"))
            return false;
    return json_array_size(c->list) > 1;
}

/* A node that lacks its address is healthy behind NAT, so this is reported only as the
 * cause of failed connections. */
static void check_address(struct checker *c, const json_t *node)
{
    const char *name = json_get_text(node, "name", "?");
    char what[TEXT_SIZE], remedy[TEXT_SIZE];

    if (!json_get_true(node, "address_missing") ||
        !(has_closed_port(c, name) || (json_get_true(node, "self") && is_isolated(c))))
        return;
    snprintf(
        what, sizeof what,
        "%s no longer has its address, %s: the address has changed, or the machine is "
        "a clone or behind NAT",
        name, json_get_text(node, "address", "?"));
    snprintf(
        remedy, sizeof remedy,
        "give the machine that address back. To keep a new one, run tallyctl cluster "
        "remove %s on another node, and join again with --add; if no other node is left, "
        "see /usr/share/doc/tally/troubleshooting.md. A clone must join with --drop "
        "instead. Behind NAT, check that the peers are up and the ports are forwarded",
        name);
    report_problem(c, what, remedy);
}

/* If callers are not getting cluster-wide unique (FINAL) numbers, reports the unreachable
 * nodes: without those nodes etcd may have lost quorum, or FINAL numbering cannot
 * start. A node that is catching up with a peer reports none, because the transfer can
 * fill a slow link and make healthy nodes look silent. */
static void check_unreachable(struct checker *c)
{
    char names[NAMES_SIZE] = "", what[TEXT_SIZE], remedy[TEXT_SIZE];
    const json_t *node;
    size_t i;

    json_array_foreach(c->list, i, node)
    {
        if (!json_get_true(node, "self") && !json_get_true(node, "connected") &&
            !json_get_true(node, "too_old") && member_equals(node, "etcd", ""))
            append(names, sizeof names, " ", json_get_text(node, "name", "?"));
    }
    if (c->final || names[0] == '\0' ||
        (json_get_true(c->status, "joining") && !is_isolated(c)))
        return;
    snprintf(
        what, sizeof what, "no contact with %s%s", names,
        json_get_true(c->nodes, "unverified") && json_array_size(c->list) == 2
            ? ", which this node must reach once after a start, to rule out that its disk is an old image"
            : "");
    snprintf(remedy, sizeof remedy,
             "start the nodes that are down, and numbers become FINAL again "
             "automatically. Only if they are permanently down, not just partitioned "
             "from this node, run:\n"
             "  tallyctl cluster remove %s",
             names);
    report_problem(c, what, remedy);
}

static void check_firewall(struct checker *c, const json_t *node)
{
    const char *name = json_get_text(node, "name", "?"),
               *address = json_get_text(node, "address", "");
    char ports[NAMES_SIZE] = "", port[ROSTER_NAME_SIZE + 32], what[TEXT_SIZE],
         hints[FIREWALL_HINTS_SIZE], remedy[TEXT_SIZE];
    const json_t *closed;
    size_t i;

    json_array_foreach(json_object_get(c->nodes, "closed"), i, closed)
    {
        snprintf(port, sizeof port, "port %" JSON_INTEGER_FORMAT " from %.32s",
                 json_get_number(closed, "port"), json_get_text(closed, "from", "?"));
        if (member_equals(closed, "to", name))
            append(ports, sizeof ports, ", ", port);
    }
    /* The last report of a node that has just died still says that it is running. */
    if (!json_get_true(node, "self") && !json_get_true(node, "connected"))
        return;
    if (ports[0] == '\0' || !roster_address_valid(address) ||
        json_get_true(node, "address_missing"))
        return;
    snprintf(what, sizeof what, "%s is running, but connections fail to its %s", name,
             ports);
    firewall_hints_format(name, address, hints);
    snprintf(remedy, sizeof remedy,
             "check the routes to %s, and that peer-listen there, if set, accepts "
             "connections to that address. If it is a firewall: %s",
             address, hints);
    report_problem(c, what, remedy);
}

/* Reports etcd problems on a node that only the operator can fix. */
static void check_etcd_failure(struct checker *c, const json_t *node)
{
    const char *name = json_get_text(node, "name", "?");
    char what[TEXT_SIZE], remedy[TEXT_SIZE];

    if (member_equals(node, "etcd", "missing")) {
        snprintf(what, sizeof what, "etcd is not installed on %s", name);
        if (advice_in_container())
            snprintf(remedy, sizeof remedy,
                     "Tally starts etcd automatically once it is installed on %s. %s",
                     name, VERDICT_MOUNT_ETCD);
        else
            snprintf(
                remedy, sizeof remedy,
                "Tally starts etcd automatically once it is installed on %s. Outside Debian, "
                "and before Debian 12, %s. Otherwise, run:\n  %s",
                name, VERDICT_DOWNLOAD_ETCD, VERDICT_INSTALL_ETCD);
    } else if ((member_equals(node, "etcd", "blocked") ||
                member_equals(node, "etcd", "fails")) &&
               json_get_true(node, "self")) {
        const char *reason = json_get_text(c->nodes, "says", "");

        snprintf(what, sizeof what, "etcd does not start on this node: %s", reason);
        snprintf(remedy, sizeof remedy, "%s",
                 strstr(reason, VERDICT_ETCD_UNSUPPORTED) != NULL
                     ? VERDICT_DOWNLOAD_ETCD ". Tally then starts it automatically"
                     : "fix the cause, and Tally starts etcd automatically. Its full "
                       "output is in etcd/log in the state directory");
    } else if (member_equals(node, "etcd", "blocked") ||
               member_equals(node, "etcd", "fails")) {
        snprintf(what, sizeof what, "etcd does not start on %s", name);
        snprintf(remedy, sizeof remedy, "run tallyctl status there for the cause");
    } else if (member_equals(node, "etcd", "other")) {
        snprintf(what, sizeof what, "%s does not use the etcd that Tally runs", name);
        snprintf(
            remedy, sizeof remedy,
            ADVICE("remove endpoint from [etcd] in that node's tally.conf, and run: ",
                   RELOAD, ". Or configure the same etcd on all nodes"));
    } else {
        return;
    }
    report_problem(c, what, remedy);
}

/* Returns true if the node was invited, or has invited another. */
static bool has_used_invitation(const struct checker *c, const json_t *node)
{
    for (size_t i = 0; i < json_array_size(c->list); i++)
        if (member_equals(json_array_get(c->list, i), "invited_by",
                          json_get_text(node, "name", "?")))
            return true;
    return !json_is_null(json_object_get(node, "invited_by"));
}

/* Reports a connected node that sends no membership reports, and may still be configured
 * by hand in tally.conf. While this node catches up, the transfer delays those reports. */
static void check_not_adopted(struct checker *c, const json_t *node)
{
    char what[TEXT_SIZE];

    if (!json_get_true(node, "connected") || !member_equals(node, "etcd", "") ||
        has_used_invitation(c, node) || json_get_true(c->status, "catching_up"))
        return;
    snprintf(what, sizeof what, "%s has not switched to tallyctl cluster",
             json_get_text(node, "name", "?"));
    report_problem(c, what,
                   "on that node, run:\n"
                   "  tallyctl cluster adopt");
}

const char *verdict_etcd_state_label(const char *state)
{
    static const struct {
        const char *state, *label;
    } labels[] = {
        {"works", "healthy"},  {"waits", "pending"},       {"starts", "starting"},
        {"learns", "learner"}, {"restarts", "restarting"}, {"fails", "failing"},
        {"other", "external"},
    };

    for (size_t i = 0; i < sizeof labels / sizeof *labels; i++)
        if (strcmp(state, labels[i].state) == 0)
            return labels[i].label;
    return state;
}

/* Returns what happens next to a member in this state. The deadlines are those of
 * etcd_warden/plan_limits.h and membership/etcd_bootstrap_decision.h. */
static const char *next_step(const char *state)
{
    static const struct {
        const char *state, *text;
    } steps[] = {
        {"waits", "wait: it is added as soon as etcd has a leader and no other member is "
                  "catching up. If etcd has no leader while all nodes run, Tally "
                  "reinitializes it after 1 to 10 minutes, depending on its size"},
        {"starts", "wait: if it does not find the leader within 30 s, plus a minute per "
                   "GiB of data, Tally replaces it. A new member gets up to 15 minutes. "
                   "If etcd has no leader while all nodes run, Tally reinitializes it "
                   "after 1 to 10 minutes, depending on its size"},
        {"learns", "wait: it is copying etcd's data. If that takes more than a minute, "
                   "Tally starts the copy again, and then allows it 15 minutes"},
        {"restarts", "wait: it restarts within 40 s, to load new certificates or a new "
                     "etcd version"},
        {"full", "wait: Tally reinitializes etcd a few seconds after all nodes are "
                 "running. Free disk space on that node, because etcd's quota is a "
                 "quarter of it"},
        {"stalled",
         "wait: it leads etcd, but has committed no write for 90 s. Tally "
         "reinitializes etcd a few seconds after all nodes are running. If that does "
         "not help, check that node's disk, and that full-size packets (MTU) pass "
         "between the nodes"},
    };

    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
        if (strcmp(state, steps[i].state) == 0)
            return steps[i].text;
    return ADVICE_WITH_LOG(
        "wait: that node has not checked its member recently. If this lasts more than "
        "a minute, check its disk, its free space, its DNS and ",
        ", and then run there: ", RESTART);
}

/* Returns the state of the node's etcd member, or "" if the node is unreachable. */
static const char *etcd_state(const json_t *node)
{
    return json_get_text(node, "etcd", json_get_true(node, "connected") ? "unknown" : "");
}

/* Reports an etcd member that is not ready yet, so that the operator does not restart the
 * next node in the meantime. An unknown state matters on any node: the node may still have
 * a vote, and etcd's repairs wait for its report. */
static void check_etcd_ready(struct checker *c, const json_t *node)
{
    const char *name = json_get_text(node, "name", "?"), *state = etcd_state(node);
    char what[TEXT_SIZE];

    if (state[0] == '\0' || strcmp(state, "works") == 0)
        return;
    if (json_get_true(node, "member"))
        snprintf(what, sizeof what, "the etcd member on %s is not ready (%s)", name,
                 verdict_etcd_state_label(state));
    else if (strcmp(state, "unknown") == 0)
        snprintf(what, sizeof what, "%s has not reported whether it runs an etcd member",
                 name);
    else
        return;
    report_problem(c, what, next_step(state));
}

/* Reports a node whose member the cluster no longer needs, until it is known to have
 * none. A voter counts towards the quorum until etcd has dropped it, so its node must not
 * be stopped yet. */
static void check_surplus_voter(struct checker *c, const json_t *node)
{
    const char *name = json_get_text(node, "name", "?"), *state = etcd_state(node);
    char what[TEXT_SIZE];

    if (json_get_true(node, "member") || state[0] == '\0' || strcmp(state, "none") == 0)
        return;
    snprintf(what, sizeof what, "the etcd member on %s has not left yet", name);
    report_problem(
        c, what,
        ADVICE("wait before you stop a node: etcd needs this member's vote until it "
               "has dropped it, normally within seconds. If this lasts more than a "
               "minute, check ",
               LOG, " on each node"));
}

static void for_each_node(struct checker *c,
                          void (*check)(struct checker *c, const json_t *node))
{
    for (size_t i = 0; i < json_array_size(c->list); i++)
        check(c, json_array_get(c->list, i));
}

static void check_etcd(struct checker *c)
{
    const char *message = json_get_text(json_object_get(c->status, "etcd"), "says", "");

    for_each_node(c, check_etcd_failure);
    if (!c->reported)
        for_each_node(c, check_etcd_ready);
    if (c->final && !c->reported)
        for_each_node(c, check_surplus_voter);
    if (!c->final && !c->reported)
        report_problem(
            c,
            message[0] != '\0' ? message : "the nodes have yet to agree on their numbers",
            ADVICE(
                "wait: once etcd responds and every node is connected, numbers become FINAL "
                "within 15 s. If this lasts more than a minute, check ",
                LOG, ", and run: tallyctl epoch"));
}

void verdict_nodes_check(const json_t *status, verdict_report_fn *report, void *arg)
{
    const json_t *nodes = json_object_get(status, "nodes");
    const bool runs_etcd = json_get_true(nodes, "runs_etcd");
    struct checker c = {
        .status = status,
        .nodes = nodes,
        .list = json_object_get(nodes, "list"),
        .report = report,
        .arg = arg,
        .final = !runs_etcd || json_get_true(json_object_get(status, "etcd"), "numbers")};
    char what[TEXT_SIZE];

    if (!json_is_object(nodes) || json_get_true(nodes, "removed"))
        return;
    for_each_node(&c, check_address);
    check_unreachable(&c);
    for_each_node(&c, check_not_adopted);
    for_each_node(&c, check_firewall);
    if (runs_etcd)
        check_etcd(&c);
    if (json_get_true(nodes, "to_merge"))
        report(
            arg, VERDICT_ATTENTION,
            "this node's merge is unfinished: its earlier lists, allowances and credit may not be in force",
            "unless it is still running, complete it with:\n" CLUSTER_JOIN_MERGE_COMMAND);
    else if (json_get_true(nodes, "to_add"))
        report(arg, VERDICT_ATTENTION,
               "this node's counts from before it joined have not been added yet",
               "rerun its tallyctl cluster join --add command, with a new join token "
               "if necessary");
    if (member_equals(nodes, "unlisted", ""))
        return;
    snprintf(what, sizeof what,
             "[peer %s] in tally.conf has no effect: this node uses the cluster's "
             "member list",
             json_get_text(nodes, "unlisted", ""));
    report(arg, VERDICT_ATTENTION, what,
           "remove that section, and add the node with: tallyctl cluster invite");
}
