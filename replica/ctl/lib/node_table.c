#include "replica/ctl/lib/node_table.h"

enum ctl_exit node_table_print(const struct ctl *ctl, const struct table_layout *layout,
                               const json_t *nodes, const char *pattern,
                               json_t *(*describe)(const json_t *node))
{
    struct table table;
    json_t *node;
    size_t i;

    /* Scripts expect the header of these lists in a pipe too. */
    table_begin(&table, layout, table_is_text(ctl->format) ? TABLE_ALIGNED : ctl->format);
    json_array_foreach(nodes, i, node)
    {
        if (ctl_name_matches(pattern, node))
            table_add_new(&table, ctl->json ? json_incref(node) : describe(node));
    }
    table_end(&table);
    if (table.rows > 0 || pattern == NULL)
        return CTL_OK;
    ctl_complain("no node matches %.100s", pattern);
    return CTL_FAILED;
}
