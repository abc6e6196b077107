/* replica/engine/core/televotes/close_vote.c: Logs the ops that close a vote and optionally forget its
 * voters. */
#include "replica/engine/core/televotes/internal.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* Adds the op that closes a vote (OP_CLOSE) to the empty pending block, followed by an
 * OP_VOID for each sum of duplicate votes to subtract from a counter. The OP_CLOSE must
 * come first, because an OP_VOID applies only after the same request has deleted the
 * vote's voters. */
static void add_close_ops(struct core *core, const struct core_closing *wanted,
                          const struct closed_vote *sums)
{
    const struct op close = {.component = COMPONENT_VOTING,
                             .kind = OP_CLOSE,
                             .key = wanted->name,
                             .key_len = wanted->name_len,
                             .text = "",
                             .id = wanted->id,
                             .value = wanted->forget};

    assert(!core_gathered(core) && (wanted->forget || sums->void_count == 0));
    core_write(core, &close);
    for (size_t i = 0; i < sums->void_count; i++) {
        const struct void_amount *amount = &sums->voids[i];
        char text[VOID_TEXT_MAX];
        struct op op = {.component = COMPONENT_COUNTER,
                        .kind = OP_VOID,
                        .key = amount->counter,
                        .key_len = amount->len,
                        .text = text,
                        .text_len = void_text_write(sums->suffix, amount->epoch, text),
                        .id = wanted->id,
                        .value = amount->amount};
        /* The counter exists because it has votes. Cast away the const that
         * counters_find() adds for readers. */
        struct item *item = (struct item *)(uintptr_t)counters_find(
            core_counters(core), amount->counter, amount->len);

        op.before = item->total + item->reserved;
        core_gather(core, &op, item);
    }
}

static bool add_to_sums(void *arg, const struct vote *vote)
{
    return closed_votes_add_void(arg, vote->key, vote->key_len, vote->epoch, vote->value);
}

bool core_vote_in_sample(const struct core *core, const char *name, uint8_t len,
                         size_t voters)
{
    const struct id voter = id_of_voter(name, len, "", 0);

    return voters_any(core_voters(core), voter.byte + ID_BYTES - ID_VOTE_BYTES, voters);
}

bool core_vote_has_voters(const struct core *core, const char *name, uint8_t len)
{
    return core_vote_in_sample(core, name, len, SIZE_MAX);
}

enum core_verdict core_close(struct core *core, const struct core_closing *wanted,
                             size_t space, enum status *status)
{
    const struct id voter = id_of_voter(wanted->name, wanted->name_len, "", 0);
    const struct closed_vote *closed =
        closed_votes_find(&core_voting(core)->closed, &voter);
    const struct authored_ops ops = core_begin_authored(core, &wanted->author, &space);
    struct closed_vote sums = {.len = 0};
    bool ok;

    assert(!core_gathered(core));
    *status = core_status(core);
    /* The vote is already in the requested state. */
    if (closed != NULL && (!wanted->forget || !id_is_zero(&closed->forgotten_by)))
        return CORE_RESPONDED;
    memcpy(sums.suffix, voter.byte + ID_BYTES - ID_VOTE_BYTES, ID_VOTE_BYTES);
    ok = core_is_open(core) &&
         (!wanted->forget ||
          voters_forget(core_voters(core), sums.suffix, true, add_to_sums, &sums)) &&
         core_fits(core, sums.void_count + 1, space);
    if (ok)
        add_close_ops(core, wanted, &sums);
    else
        *status = STATUS_UNAVAILABLE;
    core_end_authored(core, &ops);
    free(sums.voids);
    return ok ? CORE_WAITS : CORE_RESPONDED;
}
