/* replica/health/differing_settings.h: Compares the country and the time zone of a cluster's
 * nodes. Sites may differ on purpose, so this changes no verdict and is no notice. No I/O. */
#ifndef REPLICA_HEALTH_DIFFERING_SETTINGS_H
#define REPLICA_HEALTH_DIFFERING_SETTINGS_H
#include <jansson.h>
#include <stdbool.h>

struct setting_difference {
    const char *what;   /* each node's value */
    const char *advice; /* the consequence, and the remedy */
    /* A node that takes calls lacks a country that another has, which is hardly intended. */
    bool is_omission;
};
typedef void setting_difference_fn(void *arg,
                                   const struct setting_difference *difference);

/* Calls `fn` for each setting that differs among the nodes which report theirs in `status`. */
void differing_settings_find(const json_t *status, setting_difference_fn *fn, void *arg);

#endif
