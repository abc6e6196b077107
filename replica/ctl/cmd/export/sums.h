/* replica/ctl/cmd/export/sums.h: sums of counts by hour, day, counter or node. No I/O but for the time zone. */
#ifndef REPLICA_CTL_CMD_EXPORT_SUMS_H
#define REPLICA_CTL_CMD_EXPORT_SUMS_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/ctl/lib/history/record.h"

enum sums_by { SUMS_HOUR, SUMS_DAY, SUMS_COUNTER, SUMS_NODE, SUMS_WAYS };
extern const char *const sums_names[SUMS_WAYS]; /* "hour" */

struct sum {
    struct sum_key {
        uint64_t begin_ms; /* of the hour or day */
        char counter[NAME_MAX_BYTES + 1], node[NODE_NAME_MAX + 1]; /* "": all */
    } key;
    int64_t counts, amount; /* by callers and programs */
    int64_t corrections;    /* the sum of corrections and imports */
    UT_hash_handle hh;
};

/* Zero-initialised. */
struct sums {
    enum sums_by by[SUMS_WAYS]; /* in the order of the columns */
    size_t ways;
    struct sum *table; /* in order after sums_sort() */
    /* sums.c's: an hour, and when it or its day began. */
    uint64_t hour_ms, begin_ms;
};

/* Read "hour,counter": each word at most once, and not both hour and day. Returns false if the text is something else. */
bool sums_read(const char *text, struct sums *sums);
/* False without memory. */
bool sums_add(struct sums *sums, const struct history_count *count);
/* By the first column, then by the second one. Names go by their bytes. */
void sums_sort(struct sums *sums);
void sums_clear(struct sums *sums);

#endif
