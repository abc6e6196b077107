#include "replica/engine/membership/founding.h"

#include <assert.h>

/* The lower bits of an order count the joins. */
enum { JOIN_BITS = 10, FOUNDING_ID_MAX = INT32_MAX >> JOIN_BITS };

uint32_t founding_id(const struct roster *roster)
{
    assert(roster->count > 0);
    return roster->node[roster->count - 1].order >> JOIN_BITS;
}

uint32_t founding_first_order(const struct invitations *list,
                              const struct public_key *key)
{
    /* An invitation's key is random. */
    struct reader r = reader_of(key->byte, sizeof key->byte);
    uint32_t id = 1 + read_u32(&r) % FOUNDING_ID_MAX;

    /* A machine whose join was never completed may already have saved a roster with an id. */
    for (size_t i = 0; i < list->count; i++)
        if (list->all[i].used_s > 0)
            id = list->all[i].invitee.order >> JOIN_BITS;
    return id << JOIN_BITS | 2;
}
