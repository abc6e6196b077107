/* replica/ctl/lib/history/author_text.h: Ends a line of tallyctl log with the author of its change. */
#ifndef REPLICA_CTL_LIB_HISTORY_AUTHOR_TEXT_H
#define REPLICA_CTL_LIB_HISTORY_AUTHOR_TEXT_H
#include <stdio.h>

#include "replica/output/out.h"

/* Keys, values and tags are printed without tabs, so none of them can imitate an author. */
static inline void author_end_line(const char *by, size_t len)
{
    if (len > 0) {
        fputs("\tby ", stdout);
        ctl_print_text(by, len);
    }
    putchar('\n');
}

#endif
