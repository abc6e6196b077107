/* replica/ctl/cmd/cluster/cluster.c: tallyctl cluster: lists the nodes, removes some, and takes over a cluster of tally.conf. */
#include "replica/ctl/cmd/cluster/cluster.h"

#include <stdio.h>
#include <string.h>

#include "common/text/nearest.h"

static const json_t *list_of(const json_t *status)
{
    return json_object_get(json_object_get(status, "nodes"), "list");
}

/* ---- the list ---- */

static void print_node(const json_t *node, int name_width, int address_width)
{
    const char *etcd = json_get_text(node, "etcd", "-");

    printf("%-*s  %-*s  %-9s  %-11s  %-8s  %s\n", name_width,
           json_get_text(node, "name", "-"), address_width,
           json_get_text(node, "address", "-"),
           json_get_true(node, "self")        ? "this node"
           : json_get_true(node, "connected") ? "connected"
                                              : "AWAY",
           json_get_text(node, "numbers", "-"), strcmp(etcd, "none") == 0 ? "-" : etcd,
           json_get_text(node, "invited_by", "-"));
}

static enum ctl_exit list(struct ctl *ctl, const json_t *status)
{
    const json_t *nodes = list_of(status), *node;
    const int name = json_get_width(nodes, "name"),
              address = json_get_width(nodes, "address");
    size_t i;

    if (ctl->json) {
        json_array_foreach(nodes, i, node) ctl_print_json(node);
    } else if (nodes == NULL &&
               json_get_number(json_object_get(status, "peers"), "count") > 0) {
        puts(
            "this node's cluster is set up by hand in tally.conf: tallyctl peers lists it");
    } else if (nodes == NULL) {
        puts("this node is in no cluster. To begin one, run: tallyctl cluster invite");
    } else {
        printf("%-*s  %-*s  %-9s  %-11s  %-8s  %s\n", name, "name", address, "address",
               "state", "numbers", "etcd", "invited by");
        json_array_foreach(nodes, i, node) print_node(node, name, address);
    }
    if (!json_get_true(json_object_get(status, "nodes"), "removed"))
        return CTL_FINE;
    ctl_complain("this node was removed from its cluster: that list is out of date");
    return CTL_NOT_FINE;
}

/* ---- remove ---- */

static bool is_named(const struct ctl *ctl, const char *name)
{
    for (int i = 1; i < ctl->words->args; i++)
        if (strcmp(ctl->words->arg[i], name) == 0)
            return true;
    return false;
}

/* If a machine was stolen, its thief may have let others in. */
static void print_removed(const struct ctl *ctl, const json_t *before)
{
    const json_t *node;
    size_t i;

    for (int k = 1; k < ctl->words->args; k++)
        printf("%s is no longer in the cluster.\n", ctl->words->arg[k]);
    json_array_foreach(list_of(before), i, node)
    {
        const char *name = json_get_text(node, "name", "?"),
                   *inviter = json_get_text(node, "invited_by", "");

        if (is_named(ctl, name) && !json_get_true(node, "connected"))
            printf(
                "%s has not heard of it. Keep it off: until it meets another node, its counts are lost, and it may say numbers that others say, too.\n",
                name);
        if (!is_named(ctl, name) && is_named(ctl, inviter))
            printf("%s had invited %s, which stays.\n", inviter, name);
    }
}

static enum ctl_exit remove_nodes(struct ctl *ctl, const json_t *status)
{
    json_t *names, *reply;
    enum ctl_exit code;

    if (ctl->words->args < 2)
        return ctl_usage(
            "remove needs the names of nodes, as tallyctl cluster lists them");
    if (!ctl_check_names(ctl->words->arg + 1, ctl->words->args - 1))
        return CTL_USAGE;
    names = json_array();
    for (int i = 1; i < ctl->words->args; i++)
        json_array_append_new(names, json_string(ctl->words->arg[i]));
    code =
        ctl_request(ctl, json_pack("{s:s, s:O}", "do", "remove", "names", names), &reply);
    if (code == CTL_FINE && ctl->json)
        ctl_print_json_new(json_pack("{s:O}", "removed", names));
    else if (code == CTL_FINE)
        print_removed(ctl, status);
    if (code == CTL_FINE)
        json_decref(reply);
    json_decref(names);
    return code;
}

/* ---- adopt ---- */

static enum ctl_exit adopt(struct ctl *ctl, const json_t *status)
{
    char address[ROSTER_ADDRESS_SIZE];
    enum ctl_exit code;
    json_t *reply;

    if (ctl->words->args > 1)
        return ctl_usage("%.64s is one word too many", ctl->words->arg[1]);
    if (!cluster_own_address(ctl, status, address))
        return CTL_NOT_FINE;
    code = ctl_request(ctl, json_pack("{s:s, s:s}", "do", "adopt", "address", address),
                       &reply);
    if (code != CTL_FINE)
        return code;
    json_decref(reply);
    cluster_install_etcd(ctl);
    if (ctl->json)
        ctl_print_json_new(json_pack("{s:O}", "node", json_object_get(status, "node")));
    else
        printf(
            "%s keeps the list of nodes from now on, and no longer reads [peer] in tally.conf. "
            "Run this on each node.\n",
            json_get_text(status, "node", "?"));
    return CTL_FINE;
}

/* ---- the command ---- */

#define TAKES(option) (UINT64_C(1) << CTL_OPT_##option)

static const struct task {
    const char *word;
    enum ctl_exit (*run)(struct ctl *ctl, const json_t *status);
    uint64_t options;
} tasks[] = {
    {"list", list, 0},
    {"invite", cluster_invite, TAKES(ADDRESS) | TAKES(NO_INSTALL)},
    {"join", cluster_join, TAKES(ADD) | TAKES(DROP) | TAKES(NO_INSTALL)},
    {"remove", remove_nodes, 0},
    {"adopt", adopt, TAKES(ADDRESS) | TAKES(NO_INSTALL)},
};

static const struct task *find_task(const char *word)
{
    struct nearest near = nearest_to(word);

    for (size_t i = 0; i < sizeof tasks / sizeof *tasks; i++) {
        if (strcmp(tasks[i].word, word) == 0)
            return &tasks[i];
        nearest_try(&near, tasks[i].word);
    }
    if (near.best != NULL)
        ctl_complain("cluster has no word %.64s: did you mean %s?", word, near.best);
    else
        ctl_usage("cluster takes invite, join, remove or adopt, and not %.64s", word);
    return NULL;
}

static enum ctl_exit cluster_run(struct ctl *ctl)
{
    const struct task *task =
        find_task(ctl->words->args > 0 ? ctl->words->arg[0] : "list");
    enum ctl_exit code;
    json_t *status;

    if (task == NULL)
        return CTL_USAGE;
    for (enum ctl_option o = CTL_OPT_ADDRESS; o <= CTL_OPT_NO_INSTALL; o++)
        if (ctl->words->option[o] != NULL && (task->options & UINT64_C(1) << o) == 0)
            return ctl_usage("cluster %s does not take --%s", task->word,
                             ctl_option_rows[o].name);
    if (!ctl->node.running) {
        ctl_complain("the node does not run. To start it, run: systemctl start tally");
        return CTL_UNREACHABLE;
    }
    code = ctl_request(ctl, ctl_plain_request("status"), &status);
    if (code != CTL_FINE)
        return code;
    code = task->run(ctl, status);
    json_decref(status);
    return code;
}

const struct ctl_command ctl_cluster_command = {
    .name = "cluster",
    .args = "[WORD]...",
    .most = CTL_MANY,
    .line = "make a cluster, add and remove nodes, or list them",
    .text =
        "  cluster                 list the nodes\n"
        "  cluster invite [N]      print a line for each of N new machines\n"
        "  cluster join [LINE]     on a new machine; without LINE it asks for it\n"
        "  cluster remove NAME...  take nodes out: those that are lost must stay off\n"
        "  cluster adopt           on each node: take over the nodes of tally.conf\n"
        "Tally runs etcd by itself, so numbers are FINAL. No file is edited.\n"
        "\n"
        "Example: on the first machine, and then one of its lines on each other\n"
        "  tallyctl cluster invite 2\n",
    .option = {{CTL_OPT_ADDRESS, "invite, adopt: where others reach this machine"},
               {CTL_OPT_ADD, "join: add this node's totals to the cluster's"},
               {CTL_OPT_DROP, "join: leave out what this node has counted"},
               {CTL_OPT_NO_INSTALL, "do not install etcd if it is missing"}},
    .run = cluster_run,
};
