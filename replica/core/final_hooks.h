/* replica/core/final_hooks.h: FINAL numbers, as the rest of the core uses them. core.h has what the node asks of them. */
#ifndef REPLICA_CORE_FINAL_HOOKS_H
#define REPLICA_CORE_FINAL_HOOKS_H
#include "replica/core/core.h"
#include "replica/tables/requests.h"

enum {
    /* Ids of requests that may reach several nodes; and a block counts at most so many of them, since a claim covers whole
     * blocks. */
    FINAL_IDS = 120,
};

struct final;
/* NULL without memory. */
struct final *final_new(void);
void final_free(struct final *f);
/* Forget what is to get numbers. */
void final_clear(struct final *f);
/* How many counters have durable counts that wait for theirs. */
size_t final_unnumbered(const struct final *f);
/* True from a request that has failed until one that needs etcd's majority is answered. */
bool final_fails(const struct final *f);

/* ---- what it hears ---- */

/* Something was heard of etcd: it may lead to another state of giver.h. */
void core_hear(struct core *core, enum giver_event event);
/* The node is in this epoch from now on, unless it is in a later one. */
void core_enter_epoch(struct core *core, uint64_t epoch);
/* The newest of what is held. */
void core_enter_epochs(struct core *core);
/* An op of any node: a note tells how far etcd had come. */
void core_hear_note(struct core *core, const struct op *op);
/* A block of this node's own is durable. */
void core_keep_block(struct core *core, const struct stream_end *end);
/* An op of this node's own, in a block of the present epoch that stands there. False without memory. */
bool core_claim_op(struct core *core, const struct op *op, struct item *item,
                   struct own_position place);
/* `leaving` is about to be forgotten; NULL: none is. */
void core_forget_claim(struct core *core, struct request *leaving);
/* The request was counted in that epoch; 0: in none, or no number is to come for it. */
void core_remember_claim(struct core *core, struct request *added, uint64_t epoch);
/* A vote was forgotten: etcd may know its voters. */
void core_forget_voters(struct core *core);
/* A number came, or none is to come: callers may wait for it. */
void core_change_numbers(struct core *core);

/* ---- what it tells ---- */

/* True if that was so since this was asked last. */
bool core_numbers_changed(struct core *core);
/* Whether a caller gets no number but a FINAL one, unless he says otherwise. */
bool core_late_fails(const struct core *core);
/* How many of the trusted keys are those of members, and the newest format of blocks that all of them read; 0: not known. */
size_t core_members(const struct core *core);
uint8_t core_members_read(const struct core *core);
/* True if no member has said what it reads. */
bool core_members_are_silent(const struct core *core);
/* True if a member is of an earlier version, as far as it has said. */
bool core_is_any_older(const struct core *core);
/* True if nodes may disagree on that at the moment. */
bool core_may_disagree(const struct core *core);
/* Another node may count the same request, or voter, by the other id. */
void core_note_other(struct core *core, const struct id *id, const struct id *other);
/* By how many ids etcd is told of this request: two of a caller whom another node may know by another one at the moment. */
size_t core_ids_of(const struct core *core, const struct id *id);

/* ---- checkpoints, and going over to another core ---- */

/* What the present epoch has brought this node so far. */
struct final_saved {
    bool opened;
    uint64_t seen;
    struct saved_claim *claims; /* the caller's, to be freed */
    size_t count;
};
enum { FINAL_SAVED_CLAIM_MAX = 4 * 10 }; /* bytes of each claim */
/* ERR_MEMORY */
enum err final_save(const struct core *core, struct final_saved *saved);
/* With the states of these requests. */
void final_encode(const struct final_saved *saved, const struct request *requests,
                  size_t count, struct writer *w);
/* list: all counters in their order. requests: how many there were. ERR_MALFORMED, ERR_MEMORY */
enum err final_decode(struct core *core, struct reader *r, struct item **list,
                      size_t items, uint64_t requests);
/* What waits for numbers in the old core, waits in the new one. ERR_NOT_FOUND: the new one lacks a counter; ERR_MEMORY */
enum err final_move_claims(struct core *core, const struct core *old);
void final_move_request(struct core *core, const struct core *old, struct request *added);
void final_take_over(struct core *core, const struct core *old);

#endif
