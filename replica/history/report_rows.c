/* replica/history/report_rows.c: Finds the row of a report to which a time belongs. */
#include "replica/history/report_internal.h"

#include <assert.h>
#include <stdlib.h>

#include "common/base/minmax.h"

static_assert(OF_MAX_BYTES % sizeof(uint64_t) == 0, "struct report_key has no padding");

/* Uses the calendar of quotas, so that rows end exactly where their periods do. */
void report_find_period(struct report *r, uint64_t ms)
{
    static const uint64_t longest_hours[CALENDAR_UNITS] = {
        [CALENDAR_HOUR] = 2, [CALENDAR_DAY] = 27, [CALENDAR_MONTH] = 31 * 24 + 3};

    if (ms >= r->start_ms && ms < r->end_ms)
        return;
    if (ms != r->end_ms)
        r->end_ms = ms - min_u64(ms, longest_hours[r->by] * 3600000);
    while (r->end_ms <= ms) {
        r->start_ms = r->end_ms;
        r->end_ms = calendar_at(r->start_ms).ends_ms[r->by];
        if (r->end_ms <= r->start_ms) /* The time is beyond the calendar's range. */
            r->end_ms = UINT64_MAX;
    }
}

struct report_row *report_row_at(struct report *r, struct report_key *key, uint64_t ms)
{
    const unsigned size = report_key_size(key);
    struct report_row *row;

    report_find_period(r, ms);
    key->start_ms = r->start_ms;
    HASH_FIND(hh, r->rows, key, size, row);
    if (row != NULL)
        return row;
    row = malloc(sizeof *row);
    if (row == NULL)
        return NULL;
    *row = (struct report_row){.key = *key, .end_ms = r->end_ms};
    HASH_ADD(hh, r->rows, key, size, row);
    if (row->hh.tbl != NULL)
        return row;
    free(row);
    return NULL;
}
