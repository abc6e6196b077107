#include "replica/health/verdict_nodes.h"

#include <stdio.h>
#include <string.h>

#include "replica/health/firewall_hints.h"
#include "replica/membership/roster.h"
#include "replica/output/json_get.h"

enum {
    NAMES_SIZE = ROSTER_LIVE_MAX * (ROSTER_NAME_SIZE + 1),
    TEXT_SIZE = 2 * NAMES_SIZE + 400
};

struct judge {
    const json_t *status, *nodes, *list;
    verdict_found *found;
    void *arg;
    bool final;     /* callers get FINAL numbers here */
    bool explained; /* a cause was told why they do not */
};

static bool is(const json_t *json, const char *member, const char *text)
{
    return strcmp(json_get_text(json, member, ""), text) == 0;
}

static void append(char *to, size_t size, const char *between, const char *word)
{
    const size_t len = strlen(to);

    snprintf(to + len, size - len, "%s%s", len > 0 ? between : "", word);
}

/* The first cause is why numbers are not FINAL, if they are not. */
static void tell(struct judge *j, const char *what, const char *todo)
{
    char text[TEXT_SIZE + 32];
    const bool costs = !j->final && !j->explained;

    snprintf(text, sizeof text, "%s%s", costs ? "numbers are not FINAL: " : "", what);
    j->found(j->arg, costs ? VERDICT_NOT_OK : VERDICT_ATTENTION, text, todo);
    j->explained = true;
}

/* Without them etcd has no majority, or the numbers cannot begin. */
static void see_away(struct judge *j)
{
    char names[NAMES_SIZE] = "", what[TEXT_SIZE], todo[TEXT_SIZE];
    const json_t *node;
    size_t i;

    json_array_foreach(j->list, i, node)
    {
        if (!json_get_true(node, "self") && !json_get_true(node, "connected") &&
            is(node, "etcd", ""))
            append(names, sizeof names, " ", json_get_text(node, "name", "?"));
    }
    if (j->final || names[0] == '\0')
        return;
    snprintf(what, sizeof what, "nothing is heard of %s", names);
    snprintf(
        todo, sizeof todo,
        "start what is down, and numbers are FINAL again by themselves. Only if it is off "
        "for good, and not just cut off from here, run:\n  tallyctl cluster remove %s",
        names);
    tell(j, what, todo);
}

static void see_closed(struct judge *j, const json_t *node)
{
    const char *name = json_get_text(node, "name", "?"),
               *address = json_get_text(node, "address", "");
    char ways[NAMES_SIZE] = "", way[ROSTER_NAME_SIZE + 32], what[TEXT_SIZE],
         todo[FIREWALL_TEXT_SIZE];
    const json_t *closed;
    size_t i;

    json_array_foreach(json_object_get(j->nodes, "closed"), i, closed)
    {
        snprintf(way, sizeof way, "port %" JSON_INTEGER_FORMAT " for %.32s",
                 json_get_number(closed, "port"), json_get_text(closed, "from", "?"));
        if (is(closed, "to", name))
            append(ways, sizeof ways, ", ", way);
    }
    if (ways[0] == '\0' || !roster_address_valid(address))
        return;
    snprintf(what, sizeof what, "%s runs, but a firewall closes its %s", name, ways);
    firewall_advice(name, address, todo);
    tell(j, what, todo);
}

/* What needs a person. */
static void see_hindered(struct judge *j, const json_t *node)
{
    const char *name = json_get_text(node, "name", "?");
    char what[TEXT_SIZE], todo[TEXT_SIZE];

    if (is(node, "etcd", "missing")) {
        snprintf(what, sizeof what, "etcd is not installed on %s", name);
        snprintf(todo, sizeof todo, "Tally starts it by itself. Run on %s:\n  %s", name,
                 VERDICT_INSTALL_ETCD);
    } else if ((is(node, "etcd", "blocked") || is(node, "etcd", "fails")) &&
               json_get_true(node, "self")) {
        snprintf(what, sizeof what, "etcd does not start on this node: %s",
                 json_get_text(j->nodes, "says", ""));
        snprintf(
            todo, sizeof todo,
            "mend that, and Tally starts it by itself. etcd/log in the state directory has "
            "all that it said");
    } else if (is(node, "etcd", "blocked") || is(node, "etcd", "fails")) {
        snprintf(what, sizeof what, "etcd does not start on %s", name);
        snprintf(todo, sizeof todo, "tallyctl status there says why");
    } else if (is(node, "etcd", "other")) {
        snprintf(what, sizeof what, "%s does not use the etcd that Tally runs", name);
        snprintf(
            todo, sizeof todo,
            "take endpoint out of [etcd] in tally.conf there, and run: systemctl reload "
            "tally. Or name one etcd on all nodes");
    } else {
        return;
    }
    tell(j, what, todo);
}

/* A node that has just connected reports in a moment. One that was not invited may still be set up by hand. */
static void see_unheard(struct judge *j, const json_t *node)
{
    char what[TEXT_SIZE];

    if (!json_get_true(node, "connected") || !is(node, "etcd", ""))
        return;
    snprintf(what, sizeof what, "%s has not changed over to tallyctl cluster",
             json_get_text(node, "name", "?"));
    if (json_is_null(json_object_get(node, "invited_by")))
        tell(j, what, "upgrade Tally there, and run there:\n  tallyctl cluster adopt");
}

/* Nobody is to restart the next node meanwhile. */
static void see_on_its_way(struct judge *j, const json_t *node)
{
    const char *state =
        json_get_text(node, "etcd", json_get_true(node, "connected") ? "unknown" : "");
    char what[TEXT_SIZE];

    if (!json_get_true(node, "member") || state[0] == '\0' || strcmp(state, "works") == 0)
        return;
    snprintf(what, sizeof what, "the member of etcd on %s is not ready (%s)",
             json_get_text(node, "name", "?"), state);
    tell(j, what, "wait: Tally sees to it. tallyctl cluster tells how far it is");
}

static void each_node(struct judge *j, void (*see)(struct judge *j, const json_t *node))
{
    for (size_t i = 0; i < json_array_size(j->list); i++)
        see(j, json_array_get(j->list, i));
}

static void see_etcd(struct judge *j)
{
    const char *says = json_get_text(json_object_get(j->status, "etcd"), "says", "");

    each_node(j, see_hindered);
    if (!j->explained)
        each_node(j, see_on_its_way);
    if (!j->final && !j->explained)
        tell(
            j, says[0] != '\0' ? says : "the nodes have yet to agree on their numbers",
            "wait: Tally sees to it. If that takes more than a minute, look at: journalctl -u "
            "tally");
}

void verdict_nodes(const json_t *status, verdict_found *found, void *arg)
{
    const json_t *nodes = json_object_get(status, "nodes");
    const bool runs_etcd = json_get_true(nodes, "runs_etcd");
    struct judge j = {.status = status,
                      .nodes = nodes,
                      .list = json_object_get(nodes, "list"),
                      .found = found,
                      .arg = arg,
                      .final = !runs_etcd ||
                               json_get_true(json_object_get(status, "etcd"), "numbers")};
    char what[TEXT_SIZE];

    if (!json_is_object(nodes) || json_get_true(nodes, "removed"))
        return;
    see_away(&j);
    each_node(&j, see_unheard);
    each_node(&j, see_closed);
    if (runs_etcd)
        see_etcd(&j);
    if (json_get_true(nodes, "to_add"))
        found(
            arg, VERDICT_ATTENTION,
            "what this node counted before it joined is not added yet",
            "type its line tallyctl cluster join --add again, or one of a new invitation");
    if (is(nodes, "unlisted", ""))
        return;
    snprintf(what, sizeof what,
             "[peer %s] in tally.conf has no effect: this node keeps a list of nodes",
             json_get_text(nodes, "unlisted", ""));
    found(arg, VERDICT_ATTENTION, what,
          "take that section out, and add the node with: tallyctl cluster invite");
}
