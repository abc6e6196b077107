#include "tests/simulation/cluster/node_key_replacement.h"

#include <string.h>

#include "common/base/id.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/models/televotes.h"

/* Returns true if the person's vote would be counted. Such a vote stays in the in-memory
 * log block, which is never written. If `respelled`, the person votes with their phone
 * number in a new format, and the voter id of the recorded format is passed as an
 * alternative. */
static bool may_vote(struct core *core, unsigned person, bool respelled)
{
    struct msg_request request = {
        .amount = 1, .votes = true, .name_len = 4, .name = "heir"};
    char key[TAG_MAX_BYTES];
    struct msg_response response;
    uint8_t len = sim_votes_tag(person, key);

    request.id.byte[0] = (uint8_t)person;
    request.id.byte[1] = (uint8_t)(person >> 8);
    request.id.byte[2] = 1;
    request.voter = id_of_voter(VOTE_NAME, sizeof VOTE_NAME - 1, key, len);
    if (respelled) {
        request.spelling[request.spellings++] = request.voter;
        key[len++] = '+';
        request.voter = id_of_voter(VOTE_NAME, sizeof VOTE_NAME - 1, key, len);
    }
    return core_count(core, &request, 0, BLOCK_MAX, &response) != CORE_RESPONDED;
}

void key_replacement_check(struct core *core, struct core *successor,
                           const struct key_pair *old_key)
{
    core_inherit_voters(successor, old_key);
    for (unsigned person = 0; person < PERSONS; person++) {
        if (may_vote(core, person, false))
            continue;
        if (may_vote(core, person, true))
            broken("person %u may vote again by another spelling of their number",
                   person);
        if (may_vote(successor, person, false))
            broken("person %u may vote again at a node that goes on for another one",
                   person);
    }
}
