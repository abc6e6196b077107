/* replica/core/vote_hooks.h: votes, as the rest of the core uses them. core.h has what the node asks of them. */
#ifndef REPLICA_CORE_VOTE_HOOKS_H
#define REPLICA_CORE_VOTE_HOOKS_H
#include "replica/core/core.h"
#include "replica/tables/requests.h"

/* Write the id under which the request, or its voter, is known here, whichever of its spellings had been given; or under
 * which it is to be known, if it is new. False: it votes, but this node has no secret yet, and another one is to give it one. */
bool core_find_asked(struct core *core, const struct msg_request *request, struct id *id);
/* An op of a block that is about votes was applied to its counter. False without memory. */
bool core_apply_vote(struct core *core, const struct op *op, const struct origin *from);
/* True if the vote of this voter is closed. */
bool core_vote_is_over(const struct core *core, const struct id *voter);
/* True if also its voters are forgotten. */
bool core_vote_is_forgotten(const struct core *core, const struct id *voter);
/* True if all nodes can read blocks with votes. */
bool core_may_vote(const struct core *core);
/* The answer to a voter who was counted before this node began to remember, or at another node; and the counter. NULL: he was
 * not. */
const struct item *core_find_vote(const struct core *core, const struct id *voter,
                                  struct msg_response *response);
/* True if the node that counted him may still get a number for him. */
bool core_awaits_vote(const struct core *core, const struct id *voter);
/* The total that goes with the request's FINAL number. A voter may have been counted on another counter first; if its vote is not
 * here yet, that is the number itself. */
int64_t core_numbered_total(const struct core *core, const struct request *request);
/* Whether he has voted, though none of his votes may hold as far as this node knows. */
bool core_has_voted(const struct core *core, const struct id *voter);
/* True if he got a FINAL number for a vote of another origin (vote_origin()). */
bool core_has_number_elsewhere(const struct core *core, const struct id *voter,
                               uint64_t origin);
/* Tells apart which votes are forgotten. All zero: none is. */
struct id core_forgotten_votes(const struct core *core);

#endif
