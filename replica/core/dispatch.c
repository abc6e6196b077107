#include "replica/core/core.h"

#include <stdlib.h>

#include "replica/core/parts.h"

bool core_is_read_only(uint8_t verb)
{
    const struct verb_row *row = component_verb(verb);

    return row != NULL && !row->writes;
}

void core_read(const struct core *core, const struct msg_request *ask,
               struct msg_response *answer)
{
    core_asked(core, ask)->read(core, ask, answer);
}

enum core_verdict core_submit(struct core *core, const struct msg_request *ask,
                              uint64_t ticket, size_t room, struct msg_response *answer)
{
    const struct component *component = core_asked(core, ask);

    if (component != NULL && (component->reads == 0 || core_may_write(core, component)))
        return component->submit(core, ask, ticket, room, answer);
    *answer = (struct msg_response){
        .id = ask->id, .status = component != NULL ? STATUS_UNAVAILABLE : STATUS_ERROR};
    return CORE_RESPONDED;
}

enum core_verdict core_await(struct core *core, const struct msg_request *ask,
                             uint64_t ticket, struct msg_response *answer)
{
    const struct wait wait = {.ticket = ticket,
                              .asked = ask->id,
                              .place = core_gathering_place(core),
                              .ask = msg_copy_request(ask)};

    if (wait.ask != NULL && waits_add(&core->unwritten_waits, &wait)) {
        core->unwritten++;
        return CORE_WAITS;
    }
    free(wait.ask);
    /* It will be written all the same. */
    *answer = (struct msg_response){.id = ask->id, .status = STATUS_UNKNOWN};
    return CORE_RESPONDED;
}

enum core_verdict core_await_again(struct core *core, const struct msg_request *ask,
                                   uint64_t ticket, const struct position *at,
                                   struct msg_response *answer)
{
    const struct stream *stream = streams_find(&core->streams, &at->stream);
    /* Of what was asked at another node, nobody says here who holds it. */
    const struct own_position place = {
        stream != NULL && stream->own > 0 ? stream->own : UINT64_MAX, at->number};
    struct wait wait = {.ticket = ticket, .asked = ask->id, .place = place};

    const bool here = place.stream != UINT64_MAX,
               copied = !here || core_is_copied(core, place);

    wait.ask = msg_copy_request(ask);
    wait.again = !copied;
    if (wait.ask != NULL && here &&
        (copied ? core_add_settling(core, &wait) : core_add_wait(core, &wait)))
        return CORE_WAITS;
    *answer = wait.ask != NULL && copied
                  ? core_settled(core, &wait)
                  : (struct msg_response){.id = ask->id, .status = STATUS_UNKNOWN};
    free(wait.ask);
    return CORE_RESPONDED;
}
