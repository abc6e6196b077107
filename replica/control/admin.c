/* replica/control/admin.c: The administrative requests: "close" a vote, write a
 * "checkpoint", and start a new "epoch". */
#include <string.h>

#include "common/request/refusal.h"
#include "common/text/name.h"
#include "replica/control/request_handler.h"
#include "replica/core/final_numbers.h"

static json_t *do_close(const struct control_view *view, const json_t *json)
{
    const char *name = json_string_value(json_object_get(json, "name"));
    struct core_closing closing = {.forget =
                                       json_is_true(json_object_get(json, "forget"))};
    enum status status;
    bool changed, has_voters;

    if (name == NULL || !name_valid(name, strlen(name)))
        return control_error("expected a vote name: 1 to 64 letters, digits and ._-");
    if (view->about.close.run == NULL)
        return control_error("the node is not running: nothing was changed");
    if (control_node_is_leaving(view))
        return control_error("nothing was changed: " REFUSAL_REMOVED_TEXT);
    closing.name = name;
    closing.name_len = (uint8_t)strlen(name);
    /* Check for voters before closing the vote, which may delete its list of voters. */
    has_voters = core_vote_has_voters(view->core, name, closing.name_len);
    if (view->about.close.run(view->about.close.arg, &closing, &status, &changed) !=
        ERR_OK)
        status = STATUS_UNKNOWN;
    if (!status_has_number(status))
        return control_refused(view, status);
    return json_pack("{s:s, s:b, s:b, s:b}", "name", name, "forgotten", closing.forget,
                     "changed", changed, "has_voters", has_voters);
}

static json_t *do_checkpoint(const struct control_view *view, const json_t *json)
{
    (void)json;
    if (view->node == NULL)
        return control_error("the node is not running: nothing was changed");
    node_want_checkpoint(view->node);
    return json_pack("{s:o}", "last", control_json_u64(view->figures.checkpoint));
}

static json_t *do_epoch(const struct control_view *view, const json_t *json)
{
    struct etcd_health health;

    (void)json;
    if (view->node == NULL)
        return control_error("the node is not running: nothing was changed");
    if (view->about.final_numbers == NULL ||
        !final_numbers_health(view->about.final_numbers, &health))
        return control_error("this node does not use etcd: see [etcd] in tally.conf");
    core_new_epoch(view->core);
    return json_pack("{s:s}", "numbers", status_name(core_number_status(view->core)));
}

const struct control_request control_close_request = {
    .name = "close", .handler = do_close, .members = {"name", "forget"}};
const struct control_request control_checkpoint_request = {.name = "checkpoint",
                                                           .handler = do_checkpoint};
const struct control_request control_epoch_request = {.name = "epoch",
                                                      .handler = do_epoch};
