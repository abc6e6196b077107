#include "server/history/route_response.h"

#include <stdlib.h>

#include "replica/billing/used_routes.h"
#include "server/history/rights.h"

json_t *history_route_response(struct history_context *c)
{
    const struct history_node node = history_context_node(c);
    struct conf_tokens *rights = calloc(1, sizeof *rights);
    json_t *warning;
    enum err err;

    if (rights == NULL)
        return history_context_read_failed(c, ERR_MEMORY);
    history_rights_load(rights, c->node);
    err = used_routes_check(history_context_selection(c).options, &node,
                            (struct stay_viewer){history_rights_see, rights},
                            &c->query.price, &warning);
    free(rights);
    return err == ERR_OK ? json_pack("{s:o?}", "warning", warning)
                         : history_context_read_failed(c, err);
}
