/* replica/engine/core/held_requests.c: Holds the requests that a component cannot decide yet
 * (CORE_HOLD), and resubmits them in arrival order before each block is sealed,
 * ahead of the components' housekeeping. */
#include <assert.h>
#include <stdlib.h>

#include "common/base/minmax.h"
#include "replica/engine/core/parts.h"

static enum core_verdict hold(struct core *core, const struct msg_request *request,
                              uint64_t completion_id, struct msg_response *response)
{
    const struct wait wait = {.completion_id = completion_id,
                              .asked = request->id,
                              .request = msg_copy_request(request),
                              .due_ms = core->now_ms + CORE_HOLD_MS};

    if (wait.request != NULL && waits_add(&core->held.waits, &wait))
        return CORE_WAITS;
    free(wait.request);
    /* Out of memory. The request may be a retry of one that has taken effect. */
    *response = (struct msg_response){.id = request->id, .status = STATUS_UNKNOWN};
    return CORE_RESPONDED;
}

/* Returns true if the request could overtake held ones that did not fit the last block. */
static bool must_queue(const struct core *core, const struct msg_request *request)
{
    return core->held.stalled &&
           core_asked(core, request) ==
               core_asked(core, waits_first(&core->held.waits)->request);
}

enum core_verdict core_submit(struct core *core, const struct msg_request *request,
                              uint64_t completion_id, size_t space,
                              struct msg_response *response)
{
    const enum core_verdict verdict =
        must_queue(core, request)
            ? CORE_HOLD
            : core_dispatch(core, request, completion_id, space, response);

    return verdict == CORE_HOLD ? hold(core, request, completion_id, response) : verdict;
}

struct resubmission {
    struct core *core;
    size_t space;
};

/* Returns true if the request remains held. */
static bool resubmit(void *arg, const struct wait *wait)
{
    const struct resubmission *r = arg;
    struct core *core = r->core;
    struct msg_response response;
    enum core_verdict verdict;

    if (core->held.stalled)
        return true;
    core->held.expired = core->now_ms >= wait->due_ms;
    verdict =
        core_dispatch(core, wait->request, wait->completion_id, r->space, &response);
    assert(verdict != CORE_HOLD || !core->held.expired);
    core->held.stalled = verdict == CORE_SEAL_FIRST ||
                         (verdict == CORE_RESPONDED &&
                          !core_add_decided(core, wait->completion_id, &response));
    if (verdict == CORE_HOLD || core->held.stalled)
        return true;
    free(wait->request);
    return false;
}

static void resubmit_all(struct core *core, size_t space)
{
    const uint32_t ops = core->gathered_count;

    core->held.stalled = false;
    core->held.resubmitting = true;
    waits_filter(&core->held.waits, resubmit, &(struct resubmission){core, space});
    core->held.resubmitting = core->held.expired = false;
    core->held.recheck = core->held.stalled;
    if (core->gathered_count > ops)
        core->held.written = core_gathering_place(core);
}

static uint64_t resubmission_due(const struct core *core)
{
    const struct wait *first = waits_first(&core->held.waits);

    if (first == NULL)
        return UINT64_MAX;
    return core->held.recheck ? core->now_ms : first->due_ms;
}

void core_gather_unasked(struct core *core, size_t room)
{
    core_gather_lost_races(core, room);
    resubmit_all(core, room);
    for (size_t i = 1; i < COMPONENT_END; i++) {
        const struct component *component = components[i];

        if (component->gather != NULL && (room > 0 || component->due != NULL))
            component->gather(core,
                              core_may_write(core, component->read_level) ? room : 0);
    }
}

uint64_t core_gather_due(const struct core *core)
{
    uint64_t due = core->lost_races.count > 0 ? core->now_ms : resubmission_due(core);

    for (size_t i = 1; i < COMPONENT_END; i++)
        if (components[i]->due != NULL)
            due = min_u64(due, components[i]->due(core));
    return due;
}
