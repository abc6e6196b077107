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

struct final_numbers_config {
    uv_loop_t *loop;
    const char *conf_path; /* of tally.conf, for messages */
    struct node *node;
    struct times *answers; /* how long each answer of etcd took is added here */
    /* An answer was taken in, and what followed from it is durable; or err is not ERR_OK, and the process has to stop. */
    void (*taken)(void *arg, enum err err);
    void *arg;
};

struct final_numbers;

/* Nothing is asked until final_numbers_set(). NULL without memory. */
struct final_numbers *final_numbers_new(const struct final_numbers_config *config);

/* These settings from now on; without an endpoint etcd is no longer asked. What is wrong with them is logged, and shown by
 * final_numbers_health(). */
void final_numbers_set(struct final_numbers *f, const struct conf_etcd *settings);

/* After each commit, and at *next_ms: send what is due. UINT64_MAX: nothing will be. */
void final_numbers_turn(struct final_numbers *f, struct node_time now, uint64_t *next_ms);

/* False if no etcd is configured. */
bool final_numbers_health(const struct final_numbers *f, struct etcd_health *health);

/* How long answers took: what final_numbers_config has. */
const struct times *final_numbers_answers(const struct final_numbers *f);
/* Requests that etcd did not answer or refused, since the process began. */
uint64_t final_numbers_failed(const struct final_numbers *f);

#endif
