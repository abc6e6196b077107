/* replica/core/await_peer_agreement.c: Holds back the responses of limits, notes and similar
 * components until all nodes agree on the write (see peer_rules.h). */
#include "replica/core/core.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replica/block/mutant.h"
#include "replica/core/parts.h"

/* Several nodes may write the same key concurrently, so a response
 * waits until every node has this write and this node has all their earlier writes. From
 * then on, all nodes and all later requests see the same writes. */

enum {
    /* Longest time for which a member's report of its blocks counts as current. Idle
     * members report every two seconds. */
    CURRENT_MS = 5000,
};

bool core_awaits_agreement(const struct core *core)
{
    return core->settling.count > 0;
}

/* Returns true if the position is in a chain of log blocks that has forked (two blocks
 * have one number), so that it is unknown which peers hold which blocks. */
static bool is_frozen(const struct core *core, struct own_position position)
{
    return position.stream > 0 && position.stream <= core->streams.own_count &&
           core->streams.own[position.stream - 1]->frozen;
}

/* Returns true if every node has this node's log blocks up to `position`, and this node
 * has their earlier writes. Always true for a node without peers. */
static bool is_agreed(const struct core *core, struct own_position position,
                      struct own_position agreed)
{
    return core->trusted_count == 0 || MUTANT(agree_alone) ||
           (!own_position_before(agreed, position) && !is_frozen(core, position));
}

bool core_has_left(const struct core *core, const struct public_key *key)
{
    const size_t members = core_member_count(core);

    for (size_t i = 0; i < members; i++)
        if (i < core->trusted_count && memcmp(&core->trusted[i], key, sizeof *key) == 0)
            return false;
    return core->trusted_count == 0 || core->told;
}

void core_set_presence(struct core *core, uint32_t silent, bool caught_up)
{
    core->silent = silent;
    core->met_all = caught_up;
}

bool core_has_caught_up(const struct core *core)
{
    return core->met_all && core->trusted_count > 0;
}

bool core_is_silent(const struct core *core, const struct id *stream)
{
    const struct stream *held =
        core->silent != 0 ? streams_find(&core->streams, stream) : NULL;

    for (size_t i = 0; held != NULL && i < core_member_count(core); i++)
        if (i < core->trusted_count &&
            memcmp(&core->trusted[i], &held->key, sizeof held->key) == 0)
            return (core->silent >> i & 1) != 0;
    return false;
}

bool core_all_in_sync(const struct core *core)
{
    return core->trusted_count == 0 || core->alike;
}

bool core_all_agree_on(const struct core *core, const struct position *at)
{
    const struct stream *stream = streams_find(&core->streams, &at->stream);

    return stream != NULL && stream->own > 0 &&
           is_agreed(core, (struct own_position){stream->own, at->number}, core->agreed);
}

void core_set_current(struct core *core, uint64_t current_ms)
{
    core->current_ms = current_ms;
}

bool core_is_current(const struct core *core)
{
    return core_member_count(core) == 0 ||
           (core->current_ms != 0 && core->now_ms < core->current_ms + CURRENT_MS);
}

bool core_set_agreed(struct core *core, struct own_position reachable,
                     struct own_position all, bool in_sync)
{
    const struct wait *first = waits_first(&core->settling);

    core->agreed_here = reachable;
    core->agreed = all;
    core->alike = in_sync;
    core->told = true;
    return first != NULL && is_agreed(core, first->place, reachable);
}

bool core_add_settling(struct core *core, struct wait *wait)
{
    /* Only counter increments lack wait->request, and they never wait for all nodes to
     * agree. */
    assert(wait->request != NULL);
    if (is_agreed(core, wait->place, core->agreed_here))
        return false;
    wait->due_ms = core->now_ms + AGREE_MS;
    return waits_add(&core->settling, wait);
}

struct msg_response core_settled(const struct core *core, const struct wait *wait)
{
    struct msg_response response = {.id = wait->asked,
                                    .status = is_agreed(core, wait->place, core->agreed)
                                                  ? STATUS_FINAL
                                                  : STATUS_PROVISIONAL};

    core_asked(core, wait->request)->settle(core, wait->request, &response);
    return response;
}

void core_settle(struct core *core, const struct wait *wait, bool known,
                 core_respond_fn *reply, void *arg)
{
    struct msg_response response = {.id = wait->asked, .status = STATUS_UNKNOWN};

    /* Only counter increments lack wait->request, and they are answered elsewhere. */
    assert(wait->request != NULL);
    if (core_add_undecided(core, wait, known))
        return;
    if (known)
        response = core_settled(core, wait);
    reply(arg, wait->completion_id, &response);
    free(wait->request);
}

/* ---- writes that take a second step ---- */

bool core_add_undecided(struct core *core, const struct wait *wait, bool copied)
{
    const struct component *component = core_asked(core, wait->request);
    struct wait queued = *wait;

    queued.uncopied = !copied;
    return component->is_undecided != NULL &&
           component->is_undecided(core, wait->request) &&
           waits_add(&core->undecided, &queued);
}

bool core_add_decided(struct core *core, uint64_t completion_id,
                      const struct msg_response *response)
{
    const struct wait wait = {.completion_id = completion_id,
                              .decided = malloc(sizeof *response + response->text.len)};

    if (wait.decided == NULL)
        return false;
    *wait.decided = *response;
    if (response->text.len > 0)
        wait.decided->text.bytes =
            memcpy(wait.decided + 1, response->text.bytes, response->text.len);
    if (waits_add(&core->unwritten_waits, &wait))
        return true;
    free(wait.decided);
    return false;
}

void core_decide(struct core *core, size_t space)
{
    for (; core->undecided.count > 0; waits_drop_first(&core->undecided)) {
        const struct wait *wait = waits_first(&core->undecided);
        struct msg_response response = {
            .id = wait->asked,
            .status = !wait->uncopied && is_agreed(core, wait->place, core->agreed)
                          ? STATUS_FINAL
                          : STATUS_PROVISIONAL};
        const enum core_verdict verdict =
            core_asked(core, wait->request)
                ->decide(core, wait->request, wait->completion_id, space, &response);

        if (verdict == CORE_SEAL_FIRST ||
            (verdict == CORE_RESPONDED &&
             !core_add_decided(core, wait->completion_id, &response)))
            return;
        free(wait->request);
    }
}

/* Responds in arrival order, which is also log order except for retries. */
void core_answer_settling(struct core *core, core_respond_fn *reply, void *arg)
{
    for (; core->settling.count > 0; waits_drop_first(&core->settling)) {
        const struct wait *first = waits_first(&core->settling);

        if (!is_agreed(core, first->place, core->agreed_here) &&
            core->now_ms < first->due_ms)
            break;
        core_settle(core, first, true, reply, arg);
    }
}
