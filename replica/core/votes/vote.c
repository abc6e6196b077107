#include "replica/core/votes/internal.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replica/block/mutant.h"

struct voting *core_voting(const struct core *core)
{
    return core_held_by(core, COMPONENT_VOTING);
}

struct voters *core_voters(const struct core *core)
{
    return core_voting(core)->voters;
}

/* A count that no longer holds leaves its counter's total; one that holds again comes back. */
static bool correct(struct core *core, const struct vote *vote, bool less)
{
    const struct op op = {.component = COMPONENT_COUNTER,
                          .kind = OP_REPEATED,
                          .key = vote->key,
                          .key_len = vote->key_len,
                          .text = "",
                          .value = less ? vote->value : -vote->value,
                          .epoch = vote->epoch};

    return vote->key == NULL || counters_apply(core_counters(core), &op, false) != NULL;
}

static bool change_vote(struct core *core, const struct op *op, const struct vote *vote,
                        struct vote_change *change)
{
    struct voters *v = core_voters(core);
    struct vote_text text = {0};

    if (op->kind == OP_VOTE)
        return voters_add(v, vote, change);
    (void)vote_text_read(op->text, op->text_len, &text); /* It was checked. */
    core_change_numbers(core); /* Callers at this node may wait for the number. */
    if (op->kind == OP_VOTED)
        return voters_number(v, &op->id, text.origin, op->value, change);
    if (op->value != 0)
        return voters_out(v, &op->id, text.origin, &text.first, change);
    *change = (struct vote_change){.less.key = NULL}; /* It is the same vote. */
    return true;
}

static bool apply_vote(struct core *core, const struct op *op, const struct origin *from)
{
    const struct vote vote = {.voter = op->id,
                              .origin = vote_origin(&from->at.stream),
                              .key = op->key,
                              .key_len = op->key_len,
                              .number =
                                  (int64_t)((uint64_t)op->before + (uint64_t)op->value),
                              .stamp_ms = from->stamp_ms,
                              .value = op->value,
                              .epoch = op->epoch};
    struct vote_change change;

    if (core_vote_is_forgotten(core, &op->id))
        return true; /* It counts. What was double is known already. */
    return change_vote(core, op, &vote, &change) &&
           (MUTANT(count_votes_twice) ||
            (correct(core, &change.less, true) && correct(core, &change.more, false)));
}

bool core_may_vote(const struct core *core)
{
    return core_trusted_count(core) == 0 || core_members_read(core) >= FORMAT_VOTES ||
           voters_count(core_voters(core)) > 0;
}

/* The counter is there, since the vote is. */
static const struct item *voted_for(const struct core *core, const struct vote *vote)
{
    return counters_find(core_counters(core), vote->key, vote->key_len);
}

const struct item *core_find_vote(const struct core *core, const struct id *voter,
                                  struct msg_response *response)
{
    const struct item *item;
    struct vote vote;

    if (!voters_find(core_voters(core), voter, &vote))
        return NULL;
    item = voted_for(core, &vote);
    response->number = vote.number;
    response->total = vote.out ? vote.number : item->total;
    response->repeat = true;
    response->status =
        vote.final || (vote.epoch == 0 && core_status(core) == STATUS_FINAL)
            ? STATUS_FINAL
            : STATUS_PROVISIONAL;
    return item;
}

bool core_awaits_vote(const struct core *core, const struct id *voter)
{
    struct vote vote;

    return voters_find(core_voters(core), voter, &vote) && !vote.final &&
           vote.epoch > 0 && vote.epoch == core_epoch(core);
}

int64_t core_numbered_total(const struct core *core, const struct request *request)
{
    struct vote vote;

    if (!request->shared || !voters_find(core_voters(core), &request->id, &vote))
        return request->item->total;
    return vote.out ? request->number : voted_for(core, &vote)->total;
}

/* ---- the end of a vote ---- */

static bool bring_back(void *arg, const struct vote *vote)
{
    return correct(arg, vote, false);
}

static bool correct_void(struct core *core, const struct poll_void *amount, bool less)
{
    const struct vote vote = {.key = amount->counter,
                              .key_len = amount->len,
                              .value = amount->amount,
                              .epoch = amount->epoch};

    return correct(core, &vote, less);
}

/* Of two requests that forget the same vote, the one with the smaller id holds. */
static bool forget(struct core *core, struct poll *poll, const struct id *request)
{
    bool memory = true;

    if (id_is_zero(&poll->forgotten))
        memory = voters_forget(core_voters(core), poll->vote, false, bring_back, core);
    else if (memcmp(request->byte, poll->forgotten.byte, sizeof request->byte) >= 0)
        return true;
    for (size_t i = 0; i < poll->void_count && memory; i++)
        memory = correct_void(core, &poll->voids[i], false);
    poll->void_count = 0;
    poll->forgotten = *request;
    core_forget_voters(core);
    return memory;
}

static bool apply_close(struct core *core, const struct op *op)
{
    struct voting *v = core_voting(core);
    struct poll *poll = polls_close(&v->polls, op->key, op->key_len);

    return poll != NULL && (op->value == 0 || forget(core, poll, &op->id)) &&
           voting_make_room(v);
}

/* It stands behind its OP_CLOSE. */
static bool apply_void(struct core *core, const struct op *op)
{
    struct poll_void amount = {.len = op->key_len, .amount = op->value};
    struct voting *v = core_voting(core);
    struct poll *poll;
    struct id voter;

    memcpy(amount.counter, op->key, op->key_len);
    if (poll_text_read(op->text, op->text_len, &voter, &amount.epoch) != ERR_OK)
        return true; /* It was checked. */
    poll = polls_of(&v->polls, &voter);
    if (poll == NULL || !id_equal(&poll->forgotten, &op->id))
        return true;
    return poll_add_void(poll, op->key, op->key_len, amount.epoch, op->value) &&
           correct_void(core, &amount, true) && voting_make_room(v);
}

bool core_apply_voting(struct core *core, const struct op *op, const struct origin *from)
{
    return op->kind == OP_SECRET ? voting_take_secret(core_voting(core), op, from->node)
                                 : apply_close(core, op);
}

bool core_apply_vote(struct core *core, const struct op *op, const struct origin *from)
{
    return op->kind == OP_VOID ? apply_void(core, op) : apply_vote(core, op, from);
}

bool core_vote_is_over(const struct core *core, const struct id *voter)
{
    return polls_of(&core_voting(core)->polls, voter) != NULL;
}

bool core_vote_is_forgotten(const struct core *core, const struct id *voter)
{
    const struct poll *poll = polls_of(&core_voting(core)->polls, voter);

    return poll != NULL && !id_is_zero(&poll->forgotten);
}

bool core_has_voted(const struct core *core, const struct id *voter)
{
    return voters_has(core_voters(core), voter);
}

bool core_has_number_elsewhere(const struct core *core, const struct id *voter,
                               uint64_t origin)
{
    struct vote vote;

    return voters_find(core_voters(core), voter, &vote) && vote.final &&
           vote.origin != origin;
}

struct id core_forgotten_votes(const struct core *core)
{
    return polls_forgotten(&core_voting(core)->polls);
}
