#include "replica/core/votes/internal.h"

#include <string.h>

#include "replica/block/mutant.h"

static bool has(const struct core *core, const struct id *secret)
{
    for (size_t i = 0; i < core_voting(core)->own_count; i++)
        if (id_equal(&core_voting(core)->own[i].id, secret))
            return true;
    return false;
}

/* In the order of their ids, so that all nodes begin with the same one. */
static void keep(struct core *core, const struct secret *secret)
{
    size_t at = core_voting(core)->own_count;

    if (at == SECRETS_MAX || has(core, &secret->id))
        return;
    for (; at > 0 &&
           memcmp(secret->id.byte, core_voting(core)->own[at - 1].id.byte, ID_BYTES) < 0;
         at--)
        core_voting(core)->own[at] = core_voting(core)->own[at - 1];
    core_voting(core)->own[at] = *secret;
    core_voting(core)->own_count++;
}

static void open_with(struct core *core, const struct key_pair *key)
{
    const struct secrets *s = &core_voting(core)->secrets;
    struct secret secret;

    for (size_t i = 0; i < s->count; i++)
        if (secret_open(core_crypto(core), &s->list[i], key, &secret))
            keep(core, &secret);
}

void core_open_secrets(struct core *core)
{
    const struct secrets *s = &core_voting(core)->secrets;

    if (s->count == core_voting(core)->copies_seen)
        return;
    core_voting(core)->copies_seen = s->count;
    open_with(core, core_keys(core));
}

void core_inherit_voters(struct core *core, const struct key_pair *former)
{
    if (!MUTANT(disinherit))
        open_with(core, former);
}

bool core_has_voters(const struct core *core)
{
    return voters_count(core_voters(core)) > 0;
}

/* A new one needs no random number: this node's key is known to nobody, and its stream's id is used once. */
void core_make_secret(struct core *core)
{
    uint8_t bytes[SECRET_KEY_BYTES + ID_BYTES];
    struct secret secret;
    struct hash hash;

    memcpy(bytes, core_keys(core)->secret, SECRET_KEY_BYTES);
    memcpy(bytes + SECRET_KEY_BYTES, core_run(core)->byte, ID_BYTES);
    core_crypto(core)->hash(&hash, bytes, sizeof bytes);
    secret = secret_of(core_crypto(core), hash.byte);
    keep(core, &secret);
}

static struct id voter_of(const struct core *core, const struct secret *secret,
                          const struct id *key)
{
    uint8_t bytes[SECRET_BYTES + ID_BYTES];
    struct hash hash;
    struct id voter;

    memcpy(bytes, secret->byte, SECRET_BYTES);
    memcpy(bytes + SECRET_BYTES, key->byte, ID_BYTES);
    core_crypto(core)->hash(&hash, bytes, sizeof bytes);
    memcpy(voter.byte, hash.byte, sizeof voter.byte);
    memcpy(voter.byte + ID_BYTES - ID_VOTE_BYTES, key->byte + ID_BYTES - ID_VOTE_BYTES,
           ID_VOTE_BYTES); /* Of which vote he is, is no secret. */
    return voter;
}

/* ---- under which id somebody is known ---- */

/* True if the voter with this key is known: under *id. */
static bool is_voter(const struct core *core, const struct id *key, struct id *id)
{
    struct vote vote;

    for (size_t i = core_voting(core)->own_count; i-- > 0;) {
        *id = voter_of(core, &core_voting(core)->own[i], key);
        if (requests_find(core_requests(core), id) != NULL ||
            voters_find(core_voters(core), id, &vote))
            return true;
    }
    return false;
}

static bool is_known(const struct core *core, const struct msg_request *request,
                     const struct id *key, struct id *id)
{
    if (request->votes)
        return is_voter(core, key, id);
    *id = *key;
    return requests_find(core_requests(core), id) != NULL;
}

/* Nodes of earlier versions know somebody by the text that was given. So he gets that id as long as there is one. */
static const struct id *key_of_new(const struct core *core,
                                   const struct msg_request *request)
{
    if (request->spellings > 0 && core_is_any_older(core))
        return &request->spelling[0];
    return request->votes ? &request->voter : &request->id;
}

/* Another node may count him by the first spelling. Etcd is told of that id, too, so that only one of both gives him a number. */
static void note_other(struct core *core, const struct msg_request *request,
                       const struct id *id)
{
    const struct id other =
        request->votes ? voter_of(core, &core_voting(core)->own[0], &request->spelling[0])
                       : request->spelling[0];

    core_note_other(core, id, &other);
}

bool core_find_asked(struct core *core, const struct msg_request *request, struct id *id)
{
    const struct id *key;

    if (request->votes) {
        core_open_secrets(core);
        if (core_voting(core)->own_count == 0 && core_trusted_count(core) > 0)
            return false;
        if (core_voting(core)->own_count == 0)
            core_make_secret(core);
    }
    for (size_t i = 0; i < request->spellings && !MUTANT(one_spelling); i++)
        if (is_known(core, request, &request->spelling[i], id))
            return true;
    if (is_known(core, request, request->votes ? &request->voter : &request->id, id))
        return true;
    key = key_of_new(core, request);
    *id = request->votes ? voter_of(core, &core_voting(core)->own[0], key) : *key;
    if (request->spellings > 0 && key != &request->spelling[0] && core_may_disagree(core))
        note_other(core, request, id);
    return true;
}
