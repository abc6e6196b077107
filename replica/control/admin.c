/* replica/control/admin.c: "close", "checkpoint" and "epoch": what the node is to do besides counting. */
#include <string.h>

#include "common/text/name.h"
#include "replica/control/request.h"
#include "replica/core/final.h"

static json_t *do_close(const struct control_view *view, const json_t *request)
{
    const char *name = json_string_value(json_object_get(request, "name"));
    struct core_closing wanted = {.forget =
                                      json_is_true(json_object_get(request, "forget"))};
    enum status status;
    bool changed;

    if (name == NULL || !name_valid(name, strlen(name)))
        return control_error("expected a vote's name: 1 to 64 letters, digits and ._-");
    if (view->about.close.run == NULL)
        return control_error("the node is not running: its files are left as they are");
    wanted.name = name;
    wanted.name_len = (uint8_t)strlen(name);
    if (view->about.close.run(view->about.close.arg, &wanted, &status, &changed) !=
        ERR_OK)
        status = STATUS_UNKNOWN;
    if (!status_has_number(status))
        return control_refused(view, status);
    return json_pack("{s:s, s:b, s:b}", "name", name, "forgotten", wanted.forget,
                     "changed", changed);
}

static json_t *do_checkpoint(const struct control_view *view, const json_t *request)
{
    (void)request;
    if (view->node == NULL)
        return control_error("the node is not running: its files are left as they are");
    node_want_checkpoint(view->node);
    return json_pack("{s:o}", "last", control_json_u64(view->figures.checkpoint));
}

static json_t *do_epoch(const struct control_view *view, const json_t *request)
{
    struct etcd_health health;

    (void)request;
    if (view->node == NULL)
        return control_error("the node is not running: its files are left as they are");
    if (view->about.finals == NULL || !final_numbers_health(view->about.finals, &health))
        return control_error("this node uses no etcd: see [etcd] in tally.conf");
    core_new_epoch(view->core);
    return json_pack("{s:s}", "numbers",
                     status_name(core_etcd_status_response(view->core)));
}

const struct control_request control_close_request = {
    .name = "close", .answer = do_close, .members = {"name", "forget"}};
const struct control_request control_checkpoint_request = {.name = "checkpoint",
                                                           .answer = do_checkpoint};
const struct control_request control_epoch_request = {.name = "epoch",
                                                      .answer = do_epoch};
