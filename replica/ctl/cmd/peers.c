/* replica/ctl/cmd/peers.c: The command tallyctl peers, which prints the connection and
 * replication state of each peer. */
#include <stdio.h>
#include <string.h>

#include "replica/ctl/lib/ctl.h"
#include "replica/health/verdict.h"

/* Writes a short description of the peer's connection state and replication lag to
 * `out`. */
static void format_peer_state(const json_t *peer, char *out, size_t size)
{
    const json_t *lag = json_object_get(peer, "behind");

    if (!json_get_true(peer, "reached"))
        snprintf(out, size, "not reachable");
    else if (!json_get_true(peer, "connected"))
        snprintf(out, size, "reachable, but not responding: are both keys correct?");
    else if (json_get_true(peer, "too_far"))
        snprintf(out, size, "connected, lacks blocks that this node's log no longer has");
    else if (!json_is_integer(lag))
        snprintf(out, size, "connected");
    else if (json_integer_value(lag) == 0)
        snprintf(out, size, "connected, holds all of this node's blocks");
    else
        snprintf(out, size, "connected, behind by %" JSON_INTEGER_FORMAT " blocks",
                 json_integer_value(lag));
}

static void print_peer(const json_t *peer, int name_width, int address_width)
{
    const json_t *heard = json_object_get(peer, "heard_ms");
    const char *rival_from = json_get_text(peer, "rival_from", "-");
    json_int_t refused = json_get_number(peer, "refused"),
               forged = json_get_number(peer, "forged");
    json_int_t fetch_bytes = json_get_number(peer, "fetch_bytes");
    char state[80], when[32] = "never";

    format_peer_state(peer, state, sizeof state);
    if (json_is_integer(heard))
        snprintf(when, sizeof when, "%.1f s ago",
                 (double)json_integer_value(heard) / 1000);
    printf("%-*s  %-*s  %10s  %s", name_width, json_get_text(peer, "name", "-"),
           address_width, json_get_text(peer, "address", "-"), when, state);
    if (fetch_bytes > 0)
        printf("; fetched %" JSON_INTEGER_FORMAT " of %" JSON_INTEGER_FORMAT
               " KiB of its checkpoint",
               json_get_number(peer, "fetched") / 1024, fetch_bytes / 1024);
    if (json_get_true(peer, "differs"))
        printf("; ITS COUNTERS DIFFER though it holds the same blocks");
    if (json_get_true(peer, "rivals"))
        printf("; COPIED: another process is running with its key%s%s",
               *rival_from != '\0' ? ", at " : "", rival_from);
    if (verdict_refuses(peer))
        printf("; %" JSON_INTEGER_FORMAT " of its blocks REFUSED", refused);
    if (json_is_false(json_object_get(peer, "reads_epochs")))
        printf(
            "; ITS VERSION IS TOO OLD for FINAL numbers: upgrade it to this node's version");
    if (forged > 0)
        printf("; %" JSON_INTEGER_FORMAT " FORGED messages in its name", forged);
    putchar('\n');
}

static void print_peers(const json_t *list)
{
    int name = json_get_width(list, "name"), address = json_get_width(list, "address");
    const json_t *peer;
    size_t i;

    if (json_array_size(list) == 0) {
        puts("this node has no peers");
        return;
    }
    printf("%-*s  %-*s  %10s  %s\n", name, "name", address, "address", "last heard",
           "state");
    json_array_foreach(list, i, peer) print_peer(peer, name, address);
}

static enum ctl_exit peers_run(struct ctl *ctl)
{
    json_t *response, *list;
    const json_t *peer;
    enum ctl_exit code;
    size_t i;

    if (!ctl->node.running) {
        ctl_complain("cannot list peers: the node is not running");
        return CTL_UNREACHABLE;
    }
    code = ctl_request(ctl, ctl_plain_request("peers"), &response);
    if (code != CTL_OK)
        return code;
    list = json_object_get(response, "peers");
    if (!ctl->json)
        print_peers(list);
    else
        json_array_foreach(list, i, peer) ctl_print_json(peer);
    json_decref(response);
    return CTL_OK;
}

const struct ctl_command ctl_peers_command = {
    .name = "peers",
    .summary = "show each peer's connection and replication lag",
    .description = "The node must be running.\n\n"
                   "Example: find a lagging peer\n"
                   "  tallyctl peers\n",
    .run = peers_run,
};
