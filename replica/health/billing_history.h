/* replica/health/billing_history.h: Judges from a node's status whether it keeps enough history to
 * bill a month at any time during the next one. No I/O. */
#ifndef REPLICA_HEALTH_BILLING_HISTORY_H
#define REPLICA_HEALTH_BILLING_HISTORY_H
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum { BILLING_HISTORY_DAYS = 62 };

struct billing_history {
    /* The node has a monthly or prepaid quota, and deletes history or will within a year. */
    bool applies;
    uint64_t bytes_per_day;
    char settings
        [80]; /* the lines that [log] needs, joined by "and"; "" if there are none */
};

struct billing_history billing_history_check(const json_t *status, uint64_t now_ms);

#endif
