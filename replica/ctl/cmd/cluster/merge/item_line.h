/* replica/ctl/cmd/cluster/merge/item_line.h: A comma-separated list for a message, which counts the items that do
 * not fit. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_ITEM_LINE_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_ITEM_LINE_H
#include <stddef.h>

enum { ITEM_LINE_MAX = 600 }; /* bytes */

/* Zero-initialize it. */
struct item_line {
    char text[ITEM_LINE_MAX + 1];
    size_t omitted;
};

void item_line_add(struct item_line *line, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Adds an item that must not be omitted. If it does not fit, the line is first printed and emptied. */
void item_line_add_wrapped(struct item_line *line, const char *label, const char *item);
/* Prints the items after `label`, unless there are none. */
void item_line_print(const struct item_line *line, const char *label);

#endif
