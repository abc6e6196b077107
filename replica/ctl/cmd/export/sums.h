/* replica/ctl/cmd/export/sums.h: Aggregates counts by hour, day, counter or node, like
 * SQL's GROUP BY. No I/O except for loading the time zone. */
#ifndef REPLICA_CTL_CMD_EXPORT_SUMS_H
#define REPLICA_CTL_CMD_EXPORT_SUMS_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/history/event.h"

enum sums_dimension { SUMS_HOUR, SUMS_DAY, SUMS_COUNTER, SUMS_NODE, SUMS_DIMENSIONS };
/* each dimension's name in --by, such as "hour" */
extern const char *const sums_names[SUMS_DIMENSIONS];

struct sum {
    struct sum_key {
        uint64_t begin_ms; /* start of the hour or day, in milliseconds since 1970 */
        /* "" unless grouped by that dimension */
        char counter[NAME_MAX_BYTES + 1], node[NODE_NAME_MAX + 1];
    } key;
    /* number and sum of the counts made by calls and API clients */
    int64_t counts, amount;
    int64_t corrections; /* sum of the amounts of corrections and imports */
    UT_hash_handle hh;
};

/* Must be zero-initialized. */
struct sums {
    /* the dimensions to group by, in column order */
    enum sums_dimension by[SUMS_DIMENSIONS];
    size_t dimensions;
    struct sum *table; /* hash table of the groups; sums_sort() orders it */
    /* Private cache: the start of the hour seen last, and the start of the period (hour
     * or day) that it is grouped into. */
    uint64_t hour_ms, begin_ms;
};

/* Parses the value of --by, such as "hour,counter". Returns false if a dimension is
 * unknown or repeated, or if both hour and day are given. */
bool sums_parse_by(const char *text, struct sums *sums);
/* Adds a count, a correction or a reversal to its group. */
void sums_add(struct sums *sums, const struct event *event);
/* Sorts the groups by their columns, from left to right. Names compare bytewise. */
void sums_sort(struct sums *sums);
void sums_clear(struct sums *sums);

#endif
