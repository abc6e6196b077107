/* replica/cluster/final_numbers.h: the state process asks etcd for the FINAL numbers that its node wants (replica/core/core.h), and gives it
 * the answers. */
#ifndef REPLICA_CLUSTER_FINAL_NUMBERS_H
#define REPLICA_CLUSTER_FINAL_NUMBERS_H
#include <stdint.h>
#include <uv.h>

#include "common/base/err.h"
#include "common/base/times.h"
#include "common/conf/conf.h"
#include "replica/etcd/etcd.h"
#include "replica/node/node.h"

struct finals_config {
    uv_loop_t *loop;
    const char *conf_path; /* of tally.conf, for messages */
    struct node *node;
    struct times *answers; /* how long each answer of etcd took is added here */
    /* An answer was taken in, and what followed from it is durable; or err is not ERR_OK, and the process has to stop. */
    void (*taken)(void *arg, enum err err);
    void *arg;
};

struct finals;

/* Nothing is asked until finals_set(). NULL without memory. */
struct finals *finals_new(const struct finals_config *config);

/* These settings from now on; without an endpoint etcd is no longer asked. What is wrong with them is logged, and shown by
 * finals_health(). */
void finals_set(struct finals *f, const struct conf_etcd *settings);

/* After each commit, and at *next_ms: send what is due. UINT64_MAX: nothing will be. */
void finals_turn(struct finals *f, struct node_time now, uint64_t *next_ms);

/* False if no etcd is configured. */
bool finals_health(const struct finals *f, struct etcd_health *health);

/* How long answers took: what finals_config has. */
const struct times *finals_answers(const struct finals *f);
/* Requests that etcd did not answer or refused, since the process began. */
uint64_t finals_failed(const struct finals *f);

#endif
