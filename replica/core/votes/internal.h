/* replica/core/votes/internal.h: what the files of votes share. Only they include it. */
#ifndef REPLICA_CORE_VOTES_INTERNAL_H
#define REPLICA_CORE_VOTES_INTERNAL_H
#include "replica/core/final_hooks.h"
#include "replica/core/internal.h"
#include "replica/core/vote_hooks.h"
#include "replica/core/votes/store.h"

struct voting *core_voting(const struct core *core);
struct voters *core_voters(const struct core *core);
/* Take up those that there is a copy of for this node; and a new one. */
void core_open_secrets(struct core *core);
void core_make_secret(struct core *core);
/* An op of the component of votes, by this node. False without memory. */
bool core_apply_voting(struct core *core, const struct op *op, const struct origin *from);

#endif
