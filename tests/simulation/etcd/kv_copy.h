/* tests/simulation/etcd/kv_copy.h: copies of requests and answers, with all that they point to in one piece of memory behind
 * them. */
#ifndef SIMULATION_ETCD_KV_COPY_H
#define SIMULATION_ETCD_KV_COPY_H
#include <stddef.h>

#include "replica/core/kv.h"

/* Bytes of what it points to. */
size_t kv_request_size(const struct kv_request *request);
size_t kv_answer_size(const struct kv_response *answer);

/* room: as many bytes, aligned as malloc() does; the copy is good as long as they are. */
void kv_request_copy(struct kv_request *to, const struct kv_request *from, void *room);
void kv_answer_copy(struct kv_response *to, const struct kv_response *from, void *room);

#endif
