#include "replica/ctl/lib/history/route_rows.h"

#include "replica/output/json_get.h"

/* Returns NULL if out of memory. */
static json_t *route_row(json_t *row, json_t *sums)
{
    const json_int_t prepaid =
        json_get_number(sums, "minutes") - json_get_number(sums, "to_bill");
    json_auto_t *copy = json_copy(row);

    (void)json_object_del(copy, "charge_problem");
    if (json_object_update(copy, sums) != 0 ||
        json_object_set_new(copy, "prepaid", json_integer(prepaid)) != 0)
        return NULL;
    (void)json_object_del(copy, "routes");
    /* These are of the whole phone, so a sum over its routes would count them several times. */
    (void)json_object_del(copy, "former_users");
    (void)json_object_del(copy, "estimated");
    (void)json_object_del(copy, "not_collected");
    (void)json_object_del(copy, "billed");
    return json_incref(copy);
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
