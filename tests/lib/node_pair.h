/* tests/lib/node_pair.h: two nodes that get FINAL numbers from a simulated etcd, for unit tests with Criterion. Nothing runs
 * by itself: the test says who asks etcd next, and when one gets the blocks of the other. */
#ifndef TESTS_LIB_NODE_PAIR_H
#define TESTS_LIB_NODE_PAIR_H
#include <stdbool.h>
#include <stdint.h>

#include "replica/core/checkpoint.h"
#include "replica/core/final.h"
#include "replica/core/peers.h"
#include "tests/lib/history.h"
#include "tests/simulation/etcd/store.h"

enum { CLUSTER = 7, STEP_MS = 50, WAIT_MS = 3000, CALLS = 200 };

struct node {
    uint8_t name;
    struct core *core;
    struct history log;
    size_t shared; /* blocks of the log that the other one was given */
};

extern struct store *store;
extern struct node a, b;
extern uint64_t now_ms;
extern struct msg_response heard[CALLS]; /* by caller; status 0: nothing yet */
/* A node remembers so many requests. Change it before begin(). */
extern size_t requests_kept;
extern uint8_t
    peer_reads; /* what a new core is told of its peer, as core_set_members() takes it */

/* For a suite: no epoch yet. Or: both give numbers, and know what etcd has of `hits`, of which ten were counted. */
void begin(void);
void begin_numbers(void);
/* The same, and etcd names no members. So nodes note none, and its revisions are those that golden files have. */
void begin_numbers_of_old(void);
void end(void);

/* ---- what a node does ---- */

/* Write what is gathered, and answer. */
void commit(struct node *node);
void share(struct node *from, struct node *to);
/* Ask etcd once. False: there is nothing to ask now. */
bool ask(struct node *node);
void ask_all(struct node *node);
/* The node's next request is a claim. etcd does it, and the answer gets lost. */
void claim_unheard(struct node *node);
void tell(struct node *node, const struct kv_response *answer);
void tell_nothing(struct node *node);
/* Both ask and share, again and again. */
void pass(uint64_t ms);
struct core_stats figures(const struct node *node);

struct core *new_core(const struct node *node, uint64_t stream);
/* From a checkpoint that is made now; or from its log. */
void restart_from_checkpoint(struct node *node, uint64_t stream);
void restart_from_log(struct node *node, uint64_t stream);
/* Another machine with the key of a, and an empty log. */
void copy_begin(struct node *copy, uint64_t stream);
void copy_end(struct node *copy);

/* ---- callers ---- */

void call_with(struct node *node, uint64_t caller, struct msg_request request);
void call(struct node *node, uint64_t caller, const char *counter, int32_t amount);
/* One who waits for a FINAL number for so long. */
void call_for(struct node *node, uint64_t caller, uint32_t wait_ms);
/* The same caller may ask both nodes, and is counted once. */
void call_anywhere(struct node *node, uint64_t caller, const char *counter,
                   int32_t amount);
/* The voter is counted once in the vote "final", however many callers he is. */
void call_to_vote(struct node *node, uint64_t caller, uint64_t voter,
                  const char *counter);
void expect_heard(uint64_t caller, enum status status, int64_t number);

#endif
