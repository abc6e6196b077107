/* tests/simulation/etcd/kv_validate.h: which requests etcd refuses whatever it holds. */
#ifndef SIMULATION_ETCD_KV_VALIDATE_H
#define SIMULATION_ETCD_KV_VALIDATE_H
#include <stdbool.h>

#include "replica/core/kv.h"

bool kv_begins_with(struct kv_bytes bytes, struct kv_bytes prefix);
/* KV_OK if both lists of the transaction may be done. */
enum kv_outcome kv_check_form(const struct kv_txn *txn);

#endif
