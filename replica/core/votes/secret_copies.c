#include "replica/core/votes/internal.h"

#include <string.h>

/* Copies of secrets in one block, at most. */
enum { COPIES_MAX = 32 };

static bool lacks(const struct core *core, const struct public_key *to,
                  const struct secret *secret)
{
    return secrets_find(&core_voting(core)->secrets, to, &secret->id) == NULL;
}

/* False if there is no room for it now. */
static bool gather_copy(struct core *core, const struct public_key *to,
                        const struct secret *secret, size_t room, size_t *copies)
{
    uint8_t box[SECRET_BOX_BYTES];
    const struct op op = {.component = COMPONENT_VOTING,
                          .kind = OP_SECRET,
                          .key = (const char *)to->byte,
                          .key_len = sizeof to->byte,
                          .text = (const char *)box,
                          .text_len = sizeof box,
                          .id = secret->id};

    if (*copies == COPIES_MAX || !core_fits(core, 1, room))
        return false;
    if (!secret_seal(core_crypto(core), secret, core_keys(core), to, box))
        return true;
    core_write(core, &op);
    ++*copies;
    return true;
}

static bool has_copy(const struct core *core, const struct public_key *node)
{
    const struct secrets *s = &core_voting(core)->secrets;

    for (size_t i = 0; i < s->count; i++)
        if (memcmp(s->list[i].to.byte, node->byte, sizeof node->byte) == 0)
            return true;
    return false;
}

/* In a cluster the node with the smallest key makes the first secret, as soon as all can read it: so there is one before anybody
 * votes. So it does where all copies are for keys that are lost. */
static bool makes_first(const struct core *core)
{
    const struct public_key *own = &core_keys(core)->public;
    bool first = core_voting(core)->own_count == 0 && core_trusted_count(core) > 0 &&
                 core_members(core) > 0 && core_members_read(core) >= FORMAT_VOTES &&
                 !has_copy(core, own);

    for (size_t i = 0; i < core_members(core) && i < core_trusted_count(core) && first;
         i++)
        first = memcmp(own->byte, core_trusted(core)[i].byte, sizeof own->byte) < 0 &&
                !has_copy(core, &core_trusted(core)[i]);
    return first;
}

static void share_secrets(struct core *core, size_t room)
{
    size_t copies = 0;

    core_open_secrets(core);
    if (makes_first(core))
        core_make_secret(core);
    for (size_t i = 0; i < core_voting(core)->own_count; i++) {
        const struct secret *secret = &core_voting(core)->own[i];

        if (lacks(core, &core_keys(core)->public, secret) &&
            !gather_copy(core, &core_keys(core)->public, secret, room, &copies))
            return;
        for (size_t m = 0; m < core_members(core) && m < core_trusted_count(core); m++)
            if (lacks(core, &core_trusted(core)[m], secret) &&
                !gather_copy(core, &core_trusted(core)[m], secret, room, &copies))
                return;
    }
}

const struct component voting_component = {.name = "voting",
                                           .store = &voting_store,
                                           .check = voting_check,
                                           .apply = core_apply_voting,
                                           .gather = share_secrets};
