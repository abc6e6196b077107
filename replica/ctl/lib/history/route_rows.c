#include "replica/ctl/lib/history/route_rows.h"

#include <string.h>

#include "replica/output/json_get.h"

enum ctl_exit route_rows_check_option(const struct ctl *ctl)
{
    const char *by = ctl->cmdline->option[CTL_OPT_BY];

    return by == NULL || strcmp(by, "route") == 0
               ? CTL_OK
               : ctl_usage_error("--by %.64s: expected route", by);
}

/* Returns NULL if out of memory. */
static json_t *route_row(json_t *row, json_t *sums)
{
    const json_int_t prepaid =
        json_get_number(sums, "minutes") - json_get_number(sums, "to_bill");
    json_t *copy = json_copy(row);

    (void)json_object_del(copy, "charge_problem");
    if (json_object_update(copy, sums) != 0 ||
        json_object_set_new(copy, "prepaid", json_integer(prepaid)) != 0) {
        json_decref(copy);
        return NULL;
    }
    (void)json_object_del(copy, "routes");
    /* These are of the whole phone, so a sum over its routes would count them several times. */
    (void)json_object_del(copy, "former_users");
    (void)json_object_del(copy, "estimated");
    (void)json_object_del(copy, "not_collected");
    (void)json_object_del(copy, "billed");
    return copy;
}

void route_rows_add(struct table *table, json_t *row)
{
    const json_t *routes = json_object_get(row, "routes");

    if (routes == NULL)
        table_add_new(table, route_row(row, row));
    for (size_t i = 0; i < json_array_size(routes); i++)
        table_add_new(table, route_row(row, json_array_get(routes, i)));
    json_decref(row);
}
