#include "replica/ctl/cmd/cluster/merge/item_line.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "replica/output/out.h"

void item_line_add(struct item_line *line, const char *format, ...)
{
    const size_t len = strlen(line->text);
    char item[ITEM_LINE_MAX];
    va_list args;

    va_start(args, format);
    vsnprintf(item, sizeof item, format, args);
    va_end(args);
    if (line->omitted > 0 ||
        (size_t)snprintf(line->text + len, sizeof line->text - len, "%s%s",
                         len > 0 ? ", " : "", item) >= sizeof line->text - len) {
        line->text[len] = '\0';
        line->omitted++;
    }
}

void item_line_add_wrapped(struct item_line *line, const char *label, const char *item)
{
    if (strlen(line->text) + strlen(", ") + strlen(item) > ITEM_LINE_MAX) {
        item_line_print(line, label);
        *line = (struct item_line){0};
    }
    item_line_add(line, "%s", item);
}

void item_line_print(const struct item_line *line, const char *label)
{
    if (line->omitted > 0)
        ctl_complain("%s %s and %zu more", label, line->text, line->omitted);
    else if (*line->text != '\0')
        ctl_complain("%s %s", label, line->text);
}
