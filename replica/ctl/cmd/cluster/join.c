/* replica/ctl/cmd/cluster/join.c: tallyctl cluster join: applies at the inviting node, lets this node enter, and waits until all is
 * well. It may be broken off at any moment, and typed again. */
#include <inttypes.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "replica/cluster/join.h"
#include "replica/ctl/cmd/cluster/cluster.h"
#include "replica/dir/key.h"
#include "replica/health/verdict_nodes.h"

enum {
    LOOK_MS = 100,
    MEET_MS = 15000,   /* for the node to be connected */
    SETTLE_MS = 45000, /* for FINAL numbers and etcd's members, after it has caught up */
    /* What needs a person is told once it has lasted so long. */
    LASTING_MS = 2000,
    SIGHT_OF_PORTS_MS = 8000, /* etcd_bootstrap_is_closed() knows all after so long */
};

struct join {
    struct ctl *ctl;
    const json_t *status; /* before */
    struct invitation_word word;
    bool add, drop;
    bool holds;          /* the node's log has blocks */
    bool listed;         /* it has a list of nodes */
    bool knows_inviter;  /* that list has the inviting node */
    bool new_key, empty; /* how it applies */
    char own_host[ROSTER_ADDRESS_SIZE];
    char key[KEY_HEX_SIZE]; /* with which it has applied */
    struct admission admission;
};

/* ---- what is typed ---- */

static enum ctl_exit read_word(struct join *j)
{
    const struct ctl_words *words = j->ctl->words;
    char line[1024] = "";

    for (int i = 1; i < words->args; i++)
        snprintf(line + strlen(line), sizeof line - strlen(line), " %s", words->arg[i]);
    if (words->args == 1 && isatty(STDIN_FILENO))
        fputs("The line that tallyctl cluster invite printed: ", stderr);
    /* All that invite prints may be piped in: the first line with a word counts. */
    while (words->args == 1 && strchr(line, '/') == NULL &&
           fgets(line, sizeof line, stdin) != NULL && !isatty(STDIN_FILENO))
        ;
    if (invitation_read_word(line, &j->word) == ERR_OK)
        return CTL_FINE;
    ctl_complain(
        line[strspn(line, " \r\n")] == '\0'
            ? "join needs the line that tallyctl cluster invite prints on a node of the "
              "cluster"
            : "the line is not whole: copy all of it, from the address to its end");
    return CTL_USAGE;
}

/* ---- what the node is now ---- */

static const json_t *list_of(const json_t *status)
{
    return json_object_get(json_object_get(status, "nodes"), "list");
}

/* Returns the name of another live node of its list, or NULL. */
static const char *see_list(struct join *j)
{
    const char *other = NULL;
    const json_t *node;
    size_t i;

    j->listed = list_of(j->status) != NULL;
    json_array_foreach(list_of(j->status), i, node)
    {
        struct public_key key;

        if (row_key(json_get_text(node, "key", ""), &key) &&
            roster_same_key(&key, &j->word.inviter))
            j->knows_inviter = true;
        if (!json_get_true(node, "self") && other == NULL)
            other = json_get_text(node, "name", "?");
    }
    return json_get_true(json_object_get(j->status, "nodes"), "removed") ? NULL : other;
}

static enum ctl_exit ask_about_counts(struct join *j)
{
    struct cluster_totals totals = {0};

    if (cluster_sum_totals(j->ctl, &totals) != CTL_FINE)
        return CTL_NOT_FINE;
    ctl_complain(
        "this node has counted %" PRId64 " by itself, in %" PRIu64 " counter%s. With "
        "--add, that is added to the cluster's totals; with --drop, it is not. Both move "
        "its log, with its notes and votes, to the folder old in its state directory",
        totals.sum, totals.counters, totals.counters == 1 ? "" : "s");
    return CTL_NOT_FINE;
}

/* A node that changes to another cluster takes a new key, so that its old one does not take it for a member. */
static enum ctl_exit see_node(struct join *j)
{
    const char *other = see_list(j);

    j->holds = json_get_number(j->status, "streams") > 0;
    j->new_key = j->empty = j->listed && !j->knows_inviter;
    if (!j->new_key || j->add || j->drop)
        return CTL_FINE;
    if (other == NULL)
        return j->holds ? ask_about_counts(j) : CTL_FINE;
    ctl_complain(
        "this node is in a cluster with %s: run tallyctl cluster remove %s there first. "
        "If that cluster is gone, or this machine is a copy, use --drop",
        other, json_get_text(j->status, "node", "NAME"));
    return CTL_NOT_FINE;
}

/* ---- the inviting node ---- */

static enum ctl_exit make_application(struct join *j, const char *reached,
                                      uint8_t bytes[APPLICATION_MAX], size_t *len)
{
    char invitation[KEY_HEX_SIZE], fingerprint[KEY_FINGERPRINT_SIZE];
    struct key_pair pair;
    enum ctl_exit code;
    const char *hex;
    json_t *reply;

    invitation_key_pair(&j->word, &pair);
    key_format(&pair.public, invitation, fingerprint);
    code = ctl_request(j->ctl,
                       json_pack("{s:s, s:s, s:s, s:b, s:b}", "do", "apply", "invitation",
                                 invitation, "reached", reached, "new_key", j->new_key,
                                 "empty", j->empty),
                       &reply);
    if (code != CTL_FINE)
        return code;
    hex = json_get_text(reply, "application", "");
    snprintf(j->key, sizeof j->key, "%s", json_get_text(reply, "key", ""));
    if (sodium_hex2bin(bytes, APPLICATION_MAX, hex, strlen(hex), NULL, len, NULL) != 0)
        code = CTL_NOT_FINE;
    json_decref(reply);
    return code;
}

static enum ctl_exit apply(struct join *j)
{
    char from[ROSTER_ADDRESS_SIZE], reached[ROSTER_ADDRESS_SIZE];
    uint8_t application[APPLICATION_MAX];
    enum ctl_exit code;
    size_t len;
    int fd;

    cluster_bound_host(j->status, from);
    fd = cluster_connect(j->word.address, from, reached, j->own_host);
    if (fd < 0)
        return CTL_NOT_FINE;
    code = make_application(j, reached, application, &len);
    if (code == CTL_FINE && !cluster_apply(fd, &j->word, application, len, &j->admission))
        code = CTL_NOT_FINE;
    close(fd);
    return code;
}

static void tell_refusal(const struct admission *a)
{
    char host[ROSTER_ADDRESS_SIZE] = "?", when[CTL_TIME_SIZE];

    if (roster_address_valid(a->address))
        roster_host(a->address, host);
    ctl_format_clock(a->time_s * 1000, when);
    switch (a->verdict) {
    case ADMISSION_USED:
        ctl_complain(
            "this invitation was used by %s (%s) at %.5s. If that was not you, run on the "
            "inviting node: tallyctl cluster remove %s",
            a->name, host, strchr(when, ' ') + 1, a->name);
        break;
    case ADMISSION_ENDED:
        ctl_complain(
            "this invitation has ended. Make another one: tallyctl cluster invite");
        break;
    case ADMISSION_COPY:
        ctl_complain(
            "this machine has the key of %s (%s): it is that node, or a copy of it. With "
            "--drop it joins with a new key, and without its counts",
            a->name, host);
        break;
    case ADMISSION_REMOVED:
        ctl_complain(
            "this machine has the key of %s, which was removed. With --drop it joins with "
            "a new key, and gets the counts from the cluster",
            a->name);
        break;
    case ADMISSION_ADDRESS:
        ctl_complain(
            "%s has this machine's address, %s. If this machine replaces it, run on "
            "another node: tallyctl cluster remove %s. Then type this line again",
            a->name, a->address, a->name);
        break;
    case ADMISSION_FULL:
        ctl_complain(
            "the cluster has no room: it has at most %d nodes, and %d with the removed ones",
            ROSTER_LIVE_MAX, ROSTER_MAX);
        break;
    default:
        ctl_complain(
            "the inviting node cannot take this one in: tallyctl status there says why");
        break;
    }
}

/* True if another key would do. An earlier try with a new key may have used the invitation. */
static bool needs_new_key(const struct join *j)
{
    const enum admission_verdict verdict = j->admission.verdict;

    return !j->new_key &&
           (verdict == ADMISSION_COPY || verdict == ADMISSION_REMOVED ||
            (verdict == ADMISSION_USED && access(ENTRY_NEXT_KEY, F_OK) == 0));
}

/* It applies as it is at first. The answer tells what it has to give up. */
static enum ctl_exit get_admitted(struct join *j)
{
    for (;;) {
        const enum ctl_exit code = apply(j);

        if (code != CTL_FINE || j->admission.verdict == ADMISSION_GRANTED)
            return code;
        if (j->admission.verdict == ADMISSION_FOREIGN && !j->empty) {
            if (!j->add && !j->drop)
                return ask_about_counts(j);
            j->new_key = j->listed;
        } else if (needs_new_key(j) && (!j->holds || j->drop)) {
            /* Not with --add: the cluster has such a machine's counts already. */
            j->new_key = true;
        } else {
            tell_refusal(&j->admission);
            return CTL_NOT_FINE;
        }
        j->empty = true;
    }
}

/* ---- this node ---- */

static void warn_of_nat(const struct join *j)
{
    const struct roster_node *self;
    char host[ROSTER_ADDRESS_SIZE];
    struct public_key key;

    self = row_key(j->key, &key) ? roster_find(&j->admission.roster, &key) : NULL;
    if (self == NULL)
        return;
    roster_host(self->address, host);
    if (strcmp(host, j->own_host) != 0)
        ctl_complain(
            "there is NAT in between: this machine has %s, and the cluster sees it as %s. "
            "Forward the ports %u, %u and %u from there to here, and write this machine's "
            "address into peer-listen of its tally.conf",
            j->own_host, host, roster_port(self->address, PORT_PEERS),
            roster_port(self->address, PORT_ETCD_CLIENTS),
            roster_port(self->address, PORT_ETCD_MEMBERS));
}

/* A node that has counted nothing may count a call just now. That one is added, unless it is to be dropped. */
static enum ctl_exit enter(struct join *j)
{
    const bool keeps = !j->empty && (j->holds || j->listed);
    char text[ROSTER_TEXT_MAX];
    struct writer w = writer_of(text, sizeof text);
    json_t *reply;
    enum ctl_exit code;

    roster_write(&j->admission.roster, NULL, &w);
    code = ctl_request(j->ctl,
                       json_pack("{s:s, s:s%, s:s, s:s}", "do", "enter", "nodes", text,
                                 w.len, "key", j->key, "log",
                                 keeps     ? "keep"
                                 : j->drop ? "drop"
                                           : "add"),
                       &reply);
    if (code == CTL_FINE)
        json_decref(reply);
    return code;
}

/* Replace *status by the node's present one. It stays as it is while the node is between two processes. */
static void look_again(struct join *j, json_t **status)
{
    json_t *now;

    poll(NULL, 0, LOOK_MS);
    if (ctl_try(&j->ctl->node, ctl_plain_request("status"), CTL_REPLY_MS, &now) != ERR_OK)
        return;
    json_decref(*status);
    *status = now;
}

static bool is_connected(const struct join *j, const json_t *status)
{
    return list_of(status) != NULL &&
           strcmp(json_get_text(status, "key", ""), j->key) == 0 &&
           json_get_number(json_object_get(status, "peers"), "connected") > 0;
}

/* A large cluster takes its time to catch up with. The node gives up on that after join-wait. */
static enum ctl_exit wait_until_in(struct join *j, json_t **status)
{
    uint64_t end_ms = clock_mono_ms() + MEET_MS;

    do {
        look_again(j, status);
        if (is_connected(j, *status) && !json_get_true(*status, "joining"))
            return CTL_FINE;
        if (is_connected(j, *status) && json_get_true(*status, "joining"))
            end_ms = clock_mono_ms() + MEET_MS;
        if (ctl_node_look(&j->ctl->node) != ERR_OK || !j->ctl->node.running)
            break;
    } while (clock_mono_ms() < end_ms);
    ctl_complain(
        "this node was admitted, but it has not met the cluster: tallyctl status says "
        "why. Then type this line again");
    return CTL_NOT_FINE;
}

static void note_problem(void *arg, enum verdict_word word, const char *what,
                         const char *todo)
{
    json_array_append_new(arg, json_pack("{s:s, s:s, s:s}", "severity",
                                         verdict_name(word), "what", what, "do", todo));
}

/* True if waiting will not help. */
static bool needs_person(const json_t *status)
{
    const json_t *node;
    size_t i;

    json_array_foreach(list_of(status), i, node)
    {
        const char *state = json_get_text(node, "etcd", "");

        if (strcmp(state, "missing") == 0 || strcmp(state, "blocked") == 0 ||
            strcmp(state, "fails") == 0)
            return true;
    }
    return json_array_size(json_object_get(json_object_get(status, "nodes"), "closed")) >
           0;
}

/* True if all nodes that are heard give FINAL numbers, or are not to. *all: each node is connected. */
static bool are_final(const json_t *status, bool *all)
{
    const bool uses_etcd = json_is_object(json_object_get(status, "etcd"));
    const json_t *node;
    bool final = true;
    size_t i;

    *all = true;
    json_array_foreach(list_of(status), i, node)
    {
        const bool there =
            json_get_true(node, "self") || json_get_true(node, "connected");

        *all = *all && there;
        final = final && (!there || !uses_etcd ||
                          strcmp(json_get_text(node, "numbers", ""), "FINAL") == 0);
    }
    return final;
}

/* Returns the problems that are left. */
static json_t *wait_until_well(struct join *j, json_t **status)
{
    const uint64_t begun_ms = clock_mono_ms();
    json_t *problems = json_array();

    for (uint64_t hopeful_ms = begun_ms;; look_again(j, status)) {
        const uint64_t now_ms = clock_mono_ms();
        bool all;
        const bool final = are_final(*status, &all);

        json_array_clear(problems);
        verdict_nodes(*status, note_problem, problems);
        if (!needs_person(*status))
            hopeful_ms = now_ms;
        if (final && json_array_size(problems) == 0 &&
            (all || now_ms - begun_ms >= SIGHT_OF_PORTS_MS))
            return problems;
        if (now_ms - hopeful_ms >= LASTING_MS || now_ms - begun_ms >= SETTLE_MS)
            return problems;
    }
}

/* ---- what is said ---- */

static void print_joined(const struct join *j, const json_t *status,
                         const struct cluster_totals *added)
{
    const char *between = " ";
    const json_t *node;
    size_t i;

    if (j->new_key)
        puts("This node has a new key.");
    printf("%s has joined", json_get_text(status, "node", "?"));
    json_array_foreach(list_of(status), i, node)
    {
        if (json_get_true(node, "self"))
            continue;
        printf("%s%s", between, json_get_text(node, "name", "?"));
        between = ", ";
    }
    puts(".");
    if (added->counters > 0)
        printf("It had counted %" PRId64 " in %" PRIu64 " counter%s: that was added.\n",
               added->sum, added->counters, added->counters == 1 ? "" : "s");
    fflush(stdout);
}

static void print_outcome(const json_t *status, const json_t *problems)
{
    const json_t *problem;
    size_t i;

    printf("Numbers are %s.\n", json_get_text(status, "numbers", "?"));
    json_array_foreach(problems, i, problem) ctl_print_problem(problem);
}

static enum ctl_exit settle(struct join *j, json_t **status)
{
    struct cluster_totals added = {0};
    enum ctl_exit code = wait_until_in(j, status);
    json_t *problems;

    if (code == CTL_FINE)
        code = cluster_add_totals(*status, &added);
    if (code != CTL_FINE)
        return code;
    look_again(j, status);
    if (!j->ctl->json)
        print_joined(j, *status, &added);
    problems = wait_until_well(j, status);
    if (j->ctl->json)
        ctl_print_json_new(json_pack(
            "{s:O, s:O, s:b, s:I, s:O}", "node", json_object_get(*status, "node"),
            "numbers", json_object_get(*status, "numbers"), "new_key", j->new_key,
            "added", (json_int_t)added.sum, "problems", problems));
    else
        print_outcome(*status, problems);
    code = json_array_size(problems) == 0 ? CTL_FINE : CTL_NOT_FINE;
    json_decref(problems);
    return code;
}

enum ctl_exit cluster_join(struct ctl *ctl, const json_t *status)
{
    static struct join j;
    json_t *now = NULL;
    enum ctl_exit code;

    j.ctl = ctl;
    j.status = status;
    j.add = ctl->words->option[CTL_OPT_ADD] != NULL;
    j.drop = ctl->words->option[CTL_OPT_DROP] != NULL;
    if (j.add && j.drop)
        return ctl_usage("--add and --drop contradict each other: give one");
    code = read_word(&j);
    if (code == CTL_FINE)
        code = see_node(&j);
    if (code == CTL_FINE)
        code = get_admitted(&j);
    if (code != CTL_FINE)
        return code;
    warn_of_nat(&j);
    cluster_install_etcd(ctl);
    code = enter(&j);
    if (code == CTL_FINE)
        code = settle(&j, &now);
    json_decref(now);
    return code;
}
