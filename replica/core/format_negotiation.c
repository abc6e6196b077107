/* replica/core/format_negotiation.c: Decides which components this node may write, so that its
 * peers, or the release it is being downgraded to, can read them. */
#include "replica/core/parts.h"

void core_set_format(struct core *core, uint8_t format)
{
    core->config.format = format;
}

bool core_goes_back(const struct core *core)
{
    return core->config.format == FORMAT_VOTES;
}

uint8_t core_read_level(const struct core *core)
{
    return core_goes_back(core) ? READS_VOTES : component_read_level();
}

void core_set_min_read_level(struct core *core, uint8_t reads)
{
    core->least_read = reads;
}

unsigned core_encodes(const struct core *core, size_t number)
{
    const struct component *component = components[number];

    return core_goes_back(core) && component->read_level > READS_VOTES
               ? 0
               : component->store->encoding_version(core->state[number]);
}

bool core_digests_comparable(const struct core *core, uint8_t peer_reads)
{
    if (core_goes_back(core))
        return peer_reads <= READS_VOTES;
    for (size_t i = 1; i < COMPONENT_END; i++)
        if (components[i]->read_level > peer_reads && core_encodes(core, i) > 0)
            return false;
    return true;
}

/* An unreachable member may not have reported its read level (the newest data format that
 * it can read) since this node started. But if the component (notes, for example) already
 * holds data, every member must have reported a sufficient level earlier. */
bool core_may_write(const struct core *core, const struct component *component)
{
    size_t number = 1;

    if (core_read_level(core) < component->read_level)
        return false;
    if (core->trusted_count == 0 || core_members_format(core) >= component->read_level)
        return true;
    while (components[number] != component)
        number++;
    return core->least_read >= component->read_level && core_encodes(core, number) > 0;
}
