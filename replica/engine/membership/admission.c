/* replica/engine/membership/admission.c: Decides whether a machine may join the cluster, and
 * under which name. Implements part of membership.h. */
#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "replica/engine/membership/founding.h"
#include "replica/engine/membership/membership.h"

/* Copies this node's roster into *roster. If the node has none yet, builds the initial
 * roster, which holds only this node. */
static void roster_with_self(const struct membership *m,
                             const struct invitation *invitation, struct roster *roster)
{
    struct roster_node self = {
        .key = m->config.own_key, .inviter = m->config.own_key, .order = 1};

    *roster = m->roster;
    if (roster->count > 0)
        return;
    memcpy(self.name, m->config.name, sizeof self.name);
    memcpy(self.address, invitation->address, sizeof self.address);
    roster_put(roster, &self);
}

bool membership_join_pending(const struct membership *m,
                             const struct invitation *invitation, uint64_t now_s)
{
    return invitation->used_s > 0 && !membership_is_removed(m) &&
           invitation_is_valid(invitation, now_s, INVITATION_GRACE_S) &&
           roster_find(&m->roster, &invitation->invitee.key) == NULL;
}

bool membership_has_open_invitation(const struct membership *m,
                                    const struct public_key *key, uint64_t now_s)
{
    for (size_t i = 0; i < m->invitations.count && !membership_is_removed(m); i++) {
        const struct invitation *each = &m->invitations.all[i];

        if ((key == NULL || roster_same_key(&each->key, key)) &&
            invitation_is_valid(each, now_s, 0) &&
            (each->used_s == 0 || membership_join_pending(m, each, now_s)))
            return true;
    }
    return false;
}

/* Adds the nodes whose join is pending to *roster. Skips a pending join from `address`,
 * which is an earlier attempt by the machine that is applying. */
static void add_pending_joins(const struct membership *m, const char *address,
                              uint64_t now_s, struct roster *roster)
{
    for (size_t i = 0; i < m->invitations.count; i++) {
        const struct invitation *other = &m->invitations.all[i];

        if (membership_join_pending(m, other, now_s) &&
            strcmp(other->invitee.address, address) != 0)
            roster_put(roster, &other->invitee);
    }
}

static const struct roster_node *find_live(const struct roster *roster, const char *name,
                                           const char *address)
{
    for (size_t i = 0; i < roster->count; i++) {
        const struct roster_node *node = &roster->node[i];

        if (!node->removed &&
            (strcmp(node->name, name) == 0 || strcmp(node->address, address) == 0))
            return node;
    }
    return NULL;
}

/* Appends "-2", "-3", ... if the requested name is taken. Freshly installed machines
 * often have the same host name. */
static void choose_name(const struct roster *roster, const char *requested,
                        char name[ROSTER_NAME_SIZE])
{
    memcpy(name, requested, ROSTER_NAME_SIZE);
    for (uint8_t number = 2; find_live(roster, name, "") != NULL; number++)
        snprintf(name, ROSTER_NAME_SIZE, "%.*s-%u", ROSTER_NAME_SIZE - 5, requested,
                 number);
}

static enum admission_verdict refuse_naming(const struct roster_node *node,
                                            enum admission_verdict verdict,
                                            struct join_response *response)
{
    memcpy(response->name, node->name, sizeof response->name);
    memcpy(response->address, node->address, sizeof response->address);
    return verdict;
}

static enum admission_verdict check_invitation(const struct membership *m,
                                               const struct invitation *invitation,
                                               const struct roster_node *node,
                                               uint64_t now_s,
                                               struct join_response *response)
{
    const bool same = roster_same_key(&invitation->invitee.key, &node->key) &&
                      strcmp(invitation->invitee.address, node->address) == 0;

    response->time_s = invitation->used_s;
    if (invitation->used_s > 0 && !same)
        return refuse_naming(&invitation->invitee, ADMISSION_USED, response);
    return invitation_is_valid(invitation, now_s, 0) && !membership_is_removed(m)
               ? ADMISSION_GRANTED
               : ADMISSION_EXPIRED;
}

/* Checks a joining node for a duplicate key or address, and the roster for capacity.
 * `all` is the roster plus the nodes whose join is pending. */
static enum admission_verdict check_node(const struct roster *all,
                                         const struct roster_node *node,
                                         struct join_response *response)
{
    const struct roster_node *same_key = roster_find(all, &node->key),
                             *same_address = find_live(all, "", node->address);

    if (same_key != NULL)
        return refuse_naming(same_key,
                             same_key->removed ? ADMISSION_REMOVED : ADMISSION_KEY_IN_USE,
                             response);
    if (same_address != NULL)
        return refuse_naming(same_address, ADMISSION_ADDRESS_IN_USE, response);
    return all->count == ROSTER_MAX || roster_live_count(all) >= ROSTER_LIVE_MAX
               ? ADMISSION_FULL
               : ADMISSION_GRANTED;
}

static enum err record_use(struct membership *m, size_t index,
                           const struct invitation *used)
{
    struct invitations next = m->invitations;
    enum err err;

    /* Revoke the invitation that the same machine used in an earlier, unfinished attempt
     * to join. */
    for (struct invitation *i = next.all; i < next.all + next.count; i++)
        if (membership_join_pending(m, i, used->used_s) &&
            strcmp(i->invitee.address, used->invitee.address) == 0)
            i->created_s = 0;
    next.all[index] = *used;
    err = m->config.save_invitations(m->config.arg, &next);
    if (err != ERR_OK)
        return err;
    m->invitations = next;
    log_info("%s at %s has used a join token", used->invitee.name, used->invitee.address);
    return ERR_OK;
}

/* Decides a join request that came with the invitation at `index`. `used` is that
 * invitation as it will be stored if the request is granted; this function fills in the
 * joining node's name and its rank in the join order. */
static enum admission_verdict decide_admission(struct membership *m, size_t index,
                                               struct invitation *used,
                                               const char *requested, bool foreign,
                                               struct join_response *response)
{
    struct roster_node *node = &used->invitee;
    const struct roster_node *known = roster_find(&m->roster, &node->key);
    enum admission_verdict verdict;
    struct roster all;
    uint32_t last;

    roster_with_self(m, used, &response->roster);
    /* A node that is already in the roster is only fetching the roster again, so its
     * invitation need not be valid or unused. */
    if (known != NULL && !known->removed && strcmp(known->address, node->address) == 0 &&
        !roster_same_key(&node->key, &m->config.own_key))
        return foreign ? ADMISSION_FOREIGN : ADMISSION_GRANTED;
    verdict =
        check_invitation(m, &m->invitations.all[index], node, used->used_s, response);
    if (verdict != ADMISSION_GRANTED)
        return verdict;
    all = response->roster;
    add_pending_joins(m, node->address, used->used_s, &all);
    verdict = check_node(&all, node, response);
    if (verdict != ADMISSION_GRANTED)
        return verdict;
    if (foreign)
        return ADMISSION_FOREIGN;
    choose_name(&all, requested, node->name);
    last = all.node[all.count - 1].order;
    node->order = all.count == 1 ? founding_first_order(&m->invitations, &used->key)
                                 : last + (last < INT32_MAX);
    roster_put(&response->roster, node);
    return record_use(m, index, used) == ERR_OK ? ADMISSION_GRANTED : ADMISSION_FAILED;
}

void membership_admit(struct membership *m, const struct public_key *invitation,
                      const struct join_request *request, const char *host,
                      const struct id *cluster, uint64_t now_s,
                      struct join_response *response)
{
    const bool foreign =
        !id_is_zero(&request->cluster) && !id_equal(&request->cluster, cluster);

    memset(response, 0, sizeof *response);
    response->verdict = ADMISSION_EXPIRED;
    for (size_t i = 0; i < m->invitations.count; i++) {
        struct invitation used = m->invitations.all[i];

        if (!roster_same_key(&used.key, invitation))
            continue;
        used.used_s = now_s;
        used.invitee =
            (struct roster_node){.key = request->key, .inviter = m->config.own_key};
        memcpy(used.address, request->inviter_address, sizeof used.address);
        response->verdict =
            roster_format_address(host, request->port, used.invitee.address)
                ? decide_admission(m, i, &used, request->name, foreign, response)
                : ADMISSION_FAILED;
        return;
    }
}

enum err membership_confirm(struct membership *m, const struct public_key *key,
                            struct membership_time now)
{
    for (size_t i = 0; i < m->invitations.count; i++) {
        const struct invitation *invitation = &m->invitations.all[i];
        struct roster next;

        if (!membership_join_pending(m, invitation, now.wall_s) ||
            !roster_same_key(&invitation->invitee.key, key))
            continue;
        roster_with_self(m, invitation, &next);
        roster_put(&next, &invitation->invitee);
        return membership_merge(m, &next, now.mono_ms);
    }
    return ERR_OK;
}

bool membership_must_notify(const struct membership *m, const struct roster_node *node)
{
    const struct roster *roster = &m->roster;

    if (!node->removed || strcmp(node->address, ROSTER_NO_ADDRESS) == 0 ||
        find_live(roster, "", node->address) != NULL || membership_is_removed(m) ||
        proofs_find(&m->proofs, &m->config.own_key) == NULL)
        return false;
    /* Even the oldest image of a node knows its inviter and the founding nodes. */
    for (size_t i = 0; i < roster->count && roster->node[i].order == 1; i++)
        if (!roster->node[i].removed)
            return false;
    return !roster_is_live(roster, &node->inviter);
}

size_t membership_introduce(const struct membership *m, const struct public_key *to,
                            uint8_t out[INTRODUCTION_MAX])
{
    struct introduction introduction;
    uint8_t nonce[BOX_NONCE_BYTES];

    proofs_chain(&m->proofs, &m->config.own_key, &introduction.chain);
    /* A removed node needs its own signature only if it has been reset to an earlier image.
     * It may have founded another cluster since, from which it must not be removed. */
    for (size_t i = 0; i < introduction.chain.count && !roster_is_live(&m->roster, to);
         i++)
        if (roster_same_key(&introduction.chain.all[i].inviter, to))
            introduction.chain.count = i;
    if (introduction.chain.count == 0 || membership_is_removed(m))
        return 0;
    introduction.sender = *roster_find(&m->roster, &m->config.own_key);
    m->config.random(nonce, sizeof nonce);
    return introduction_seal(&introduction, m->config.crypto, m->config.key, to, nonce,
                             out);
}

/* Returns true if `signer` signed the chain as a member of another cluster. A machine that
 * is reset to an earlier image keeps its key, but then has a different inviter. This also
 * separates clusters whose founding ids are both 0. */
static bool is_from_former_cluster(const struct membership *m,
                                   const struct roster_node *signer,
                                   const struct admission_proofs *chain)
{
    const struct admission_proof *proof = proofs_find(chain, &signer->key);
    const struct roster_node *inviter =
        proof != NULL ? roster_find(&m->roster, &proof->inviter) : NULL;

    if (inviter != NULL)
        return roster_is_former_key(inviter);
    return roster_same_key(&signer->key, &m->config.own_key) &&
           (proof != NULL || !roster_same_key(&signer->inviter, &signer->key));
}

enum err membership_accept_introduction(struct membership *m,
                                        const struct introduction *introduction,
                                        uint64_t now_ms)
{
    static struct log_limit limit;
    const struct roster only = {.count = 1, .node = {introduction->sender}};
    const struct roster_node *sender = &introduction->sender, *signer;
    uint64_t suppressed;

    if (roster_find(&m->roster, &sender->key) != NULL)
        return ERR_OK;
    /* Let the known peers speak first: they may report that the sender or its signer has
     * been removed. */
    if (m->started_ms == 0 || now_ms - m->started_ms < MEMBERSHIP_TIMEOUT_MS)
        return ERR_AGAIN;
    signer = proofs_find_signer(&introduction->chain, &sender->key, &m->roster,
                                m->config.crypto);
    if (signer == NULL || membership_is_removed(m) ||
        is_from_former_cluster(m, signer, &introduction->chain))
        return ERR_REFUSED;
    if (founding_id(&only) != founding_id(&m->roster)) {
        if (log_limit_pass(&limit, now_ms, &suppressed))
            log_warn(
                "ignoring %s at %s, which is in a cluster that %s was in before it was "
                "reset. Stop that node, or join it to this cluster",
                sender->name, sender->address, signer->name);
        return ERR_REFUSED;
    }
    if (!signer->removed)
        return membership_merge(m, &only, now_ms);
    if (log_limit_pass(&limit, now_ms, &suppressed))
        log_warn("ignoring %s at %s, which was admitted through the removed node %s. If "
                 "it belongs to this cluster, run there: tallyctl cluster join --add",
                 sender->name, sender->address, signer->name);
    return ERR_REFUSED;
}
