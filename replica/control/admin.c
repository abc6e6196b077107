/* replica/control/admin.c: The administrative requests: "close" a vote, report the
 * "kinds" of a name, write a "checkpoint", and start a new "epoch". */
#include <stdio.h>
#include <string.h>

#include "common/request/refusal.h"
#include "common/text/name.h"
#include "replica/control/request_handler.h"
#include "replica/core/closed_counters.h"
#include "replica/core/final_numbers.h"
#include "replica/core/name_kinds.h"

/* Closes one vote, and sets *changed unless it already was in that state. */
static enum status close_vote(const struct control_view *view, const char *name,
                              bool forget, bool *changed)
{
    struct core_closing closing = {
        .forget = forget, .name = name, .name_len = (uint8_t)strlen(name)};
    enum status status;
    bool wrote = false;

    if (view->about.close.run(view->about.close.arg, &closing, &status, &wrote) != ERR_OK)
        return STATUS_UNKNOWN;
    *changed |= wrote;
    return status;
}

static json_t *do_close(const struct control_view *view, const json_t *json)
{
    const char *name = json_string_value(json_object_get(json, "name"));
    const bool forget = json_is_true(json_object_get(json, "forget")),
               all = json_is_true(json_object_get(json, "all"));
    char marker[CLOSED_COUNTER_MARKER_SIZE];
    enum status status;
    bool changed = false, has_voters;

    if (name == NULL || !name_valid(name, strlen(name)))
        return control_error("expected a vote name: 1 to 64 letters, digits and ._-");
    if (view->about.close.run == NULL)
        return control_error("the node is not running: nothing was changed");
    if (control_node_is_leaving(view))
        return control_error("nothing was changed: " REFUSAL_REMOVED_TEXT);
    if (all && !core_may_close_counters(view->core))
        return control_error(
            "nothing was changed: a node with an older version or format "
            "would continue to count. Upgrade all nodes first");
    /* Check for voters before closing the vote, which may delete its list of voters. */
    has_voters = core_vote_has_voters(view->core, name, (uint8_t)strlen(name));
    status = close_vote(view, name, forget, &changed);
    if (all && status_has_number(status)) {
        closed_counter_marker(name, (uint8_t)strlen(name), marker);
        status = close_vote(view, marker, false, &changed);
    }
    if (!status_has_number(status))
        return control_refused(view, status);
    return json_pack("{s:s, s:b, s:b, s:b}", "name", name, "forgotten", forget, "changed",
                     changed, "has_voters", has_voters);
}

static json_t *do_kinds(const struct control_view *view, const json_t *json)
{
    const char *name = json_string_value(json_object_get(json, "name"));

    if (name == NULL || !name_valid(name, strlen(name)))
        return control_error("expected a name: 1 to 64 letters, digits and ._-");
    return json_pack("{s:i, s:i}", "kinds",
                     (int)core_name_kinds(view->core, name, (uint8_t)strlen(name)),
                     "periods",
                     (int)core_name_periods(view->core, name, (uint8_t)strlen(name)));
}

static json_t *do_checkpoint(const struct control_view *view, const json_t *json)
{
    (void)json;
    if (view->node == NULL)
        return control_error("the node is not running: nothing was changed");
    node_want_checkpoint(view->node);
    return json_pack("{s:o}", "last", control_json_u64(view->figures.checkpoint));
}

/* Returns true if a peer is not connected, and sets *peer to the first such peer. */
static bool find_unreachable(const struct network *network, struct network_peer *peer)
{
    for (size_t i = 0; network != NULL && i < network_count(network); i++) {
        network_peer(network, i, peer);
        if (!peer->figures.connected)
            return true;
    }
    return false;
}

static json_t *do_epoch(const struct control_view *view, const json_t *json)
{
    struct etcd_health health;
    struct network_peer peer;
    char error[320];

    (void)json;
    if (view->node == NULL)
        return control_error("the node is not running: nothing was changed");
    if (view->about.final_numbers == NULL ||
        !final_numbers_health(view->about.final_numbers, &health))
        return control_error("this node does not use etcd: see [etcd] in tally.conf");
    if (core_number_status(view->core) == STATUS_FINAL &&
        find_unreachable(view->about.network, &peer)) {
        snprintf(error, sizeof error,
                 "nothing was changed: a new epoch needs every node, and %.64s is "
                 "unreachable. Numbers are FINAL now, and would be PROVISIONAL until it "
                 "returns. Start or remove that node first",
                 peer.figures.name);
        return control_error(error);
    }
    core_new_epoch(view->core);
    return json_pack("{s:s}", "numbers", status_name(core_number_status(view->core)));
}

const struct control_request control_close_request = {
    .name = "close", .handler = do_close, .members = {"name", "forget", "all"}};
const struct control_request control_kinds_request = {
    .name = "kinds", .handler = do_kinds, .members = {"name"}};
const struct control_request control_checkpoint_request = {.name = "checkpoint",
                                                           .handler = do_checkpoint};
const struct control_request control_epoch_request = {.name = "epoch",
                                                      .handler = do_epoch};
