/* replica/control/requests/gaps.c: The requests about the peers' gaps.
 *
 *   {"do": "gap-sources"}
 *       "announced": a peer has said which gaps it has, which versions up to 0.8.0 do not.
 *   {"do": "dismiss-gaps", "gaps": TEXT}
 *       Dismisses these lines of the file `gaps`. "peers" lists the nodes that may need the same,
 *       each as {"name": NAME, "is_certain": whether it is known to have one of the gaps}. */
#include <string.h>

#include "replica/cluster/gap_exchange.h"
#include "replica/control/request_handler.h"
#include "replica/dir/gap_files.h"
#include "replica/output/json_get.h"

/* Each node dates a removal by its own last contact. */
static bool has_gap(const struct gap_list *list, const struct gap *gap)
{
    for (size_t i = 0; i < list->count && gap->cause == GAP_DOWN; i++)
        if (list->gap[i].cause == GAP_DOWN && list->gap[i].since_ms < gap->until_ms &&
            list->gap[i].until_ms > gap->since_ms)
            return true;
    return gap_list_has(list, gap);
}

static bool may_have_any(const struct gap_partner *partner, const struct gap_list *gaps)
{
    for (size_t i = 0; i < gaps->count; i++)
        if (gap_is_shared(&gaps->gap[i]) &&
            (!gap_partner_is_current(partner) || has_gap(&partner->gaps, &gaps->gap[i])))
            return true;
    return false;
}

static json_t *list_peers(const struct gap_exchange *x, const struct gap_list *gaps)
{
    json_t *peers = json_array();

    for (const struct gap_partner *p = x->partner; p < x->partner + x->partners; p++)
        if (may_have_any(p, gaps))
            json_array_append_new(peers,
                                  json_pack("{s:s, s:b}", "name", p->config.name,
                                            "is_certain", gap_partner_is_current(p)));
    return json_pack("{s:o}", "peers", peers);
}

static json_t *do_dismiss_gaps(const struct control_view *view, const json_t *json)
{
    const char *text = json_get_text(json, "gaps", NULL);
    struct gap_list gaps = {0};
    json_t *response;
    enum err err;

    if (view->about.gaps == NULL || text == NULL)
        return control_error("expected a running node, and a string as \"gaps\"");
    err = gap_list_parse(&gaps, text, strlen(text));
    if (err == ERR_OK)
        err = gap_files_dismiss(&gaps);
    gap_exchange_reload(view->about.gaps);
    response = err == ERR_OK
                   ? list_peers(view->about.gaps, &gaps)
                   : json_pack("{s:s+}", "error",
                               "cannot update the file " GAPS_DISMISSED_FILE
                               " in the state directory: ",
                               err == ERR_FULL ? "the disk is full" : err_name(err));
    gap_list_clear(&gaps);
    return response;
}

static json_t *do_gap_sources(const struct control_view *view, const json_t *json)
{
    const struct gap_exchange *x = view->about.gaps;
    bool announced = false;

    (void)json;
    for (size_t i = 0; x != NULL && i < x->partners; i++)
        announced |= x->partner[i].has_announced;
    return json_pack("{s:b}", "announced", announced);
}

const struct control_request control_gap_sources_request = {.name = "gap-sources",
                                                            .handler = do_gap_sources};
const struct control_request control_dismiss_gaps_request = {
    .name = "dismiss-gaps", .handler = do_dismiss_gaps, .members = {"gaps"}};
