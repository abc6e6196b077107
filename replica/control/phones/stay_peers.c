#include "replica/control/phones/stay_peers.h"

#include <stdio.h>

#include "replica/engine/cluster/cluster.h"
#include "replica/engine/core/entry_authors.h"
#include "replica/engine/core/peer_rules.h"
#include "replica/output/json_get.h"
#include "replica/phones/phone_activity.h"

/* Reports are not stored, and a static cluster has none. The log then shows who rules on calls. */
static bool takes_calls(const struct control_view *view, const struct public_key *node)
{
    const struct cluster *cluster = view->about.cluster;
    const struct received_report *last =
        cluster != NULL ? membership_last_report(&cluster->membership, node) : NULL;

    return last != NULL && last->report.settings.known
               ? last->report.settings.takes_calls
               : core_list_is_written_by(view->core, phone_note_names[PHONE_NOTE_TERMS],
                                         node);
}

static bool matters(const struct phone_request *r, const struct stay_quota *billed,
                    const struct public_key *node)
{
    return phone_is_used_at(&r->store, billed, node) ||
           (!phone_has_called(&r->facts) && takes_calls(r->view, node));
}

bool stay_peers_are_absent(const struct phone_request *r, const struct stay_quota *billed)
{
    const struct network *network = r->view->about.network;

    for (size_t i = 0; network != NULL && i < network_count(network); i++) {
        struct network_peer peer;

        network_peer(network, i, &peer);
        if (core_member_is_unresponsive(r->view->core, &peer.key) &&
            matters(r, billed, &peer.key))
            return true;
    }
    return false;
}

static json_t *refuse(const struct phone_request *r, const char *refused,
                      const char *node)
{
    char cause[512];

    snprintf(
        cause, sizeof cause,
        "the node %s is unreachable, and may have calls or payments of this phone. They would be missing from this bill, and change the next stay's totals",
        node);
    return phone_request_obstacle(
        "node_unreachable", refused, cause, "Wait until it returns",
        r->view->token != NULL ? "ignore_unreachable=true" : "--ignore-unreachable");
}

json_t *stay_peers_write(const struct phone_request *r, const struct stay_quota *billed,
                         struct msg_request write, const char *refused)
{
    const struct network *network = r->view->about.network;
    const size_t peers = network == NULL || json_get_true(r->json, "ignore_unreachable")
                             ? 0
                             : network_count(network);

    for (size_t i = 0; i < peers; i++) {
        struct network_peer peer;

        network_peer(network, i, &peer);
        if (!matters(r, billed, &peer.key))
            continue;
        if (!r->view->about.ask.steps->was_unconfirmed) {
            write.late_fails = true;
            write.late_provisional = false;
        } else if (core_member_is_unresponsive(r->view->core, &peer.key)) {
            return refuse(r, refused, peer.figures.name);
        }
    }
    return phone_request_write(r, &write);
}
