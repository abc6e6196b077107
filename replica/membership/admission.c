/* replica/membership/admission.c: whether a machine may join, and under which name (membership.h). */
#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "replica/block/mutant.h"
#include "replica/membership/membership.h"

/* The node's list. If it has none yet, the one that it begins. */
static void list_with_self(const struct membership *c,
                           const struct invitation *invitation, struct roster *roster)
{
    struct roster_node self = {
        .key = c->config.own, .inviter = c->config.own, .order = 1};

    *roster = c->roster;
    if (roster->count > 0)
        return;
    memcpy(self.name, c->config.name, sizeof self.name);
    memcpy(self.address, invitation->address, sizeof self.address);
    roster_put(roster, &self);
}

bool membership_awaits(const struct membership *c, const struct invitation *invitation,
                       uint64_t now_s)
{
    return invitation->used_s > 0 && !membership_is_out(c) &&
           invitation_lasts(invitation, now_s, INVITATION_GRACE_S) &&
           roster_find(&c->roster, &invitation->user.key) == NULL;
}

/* Add the nodes that are awaited. An earlier try of the machine at this address does not count. */
static void add_awaited(const struct membership *c, const char *address, uint64_t now_s,
                        struct roster *roster)
{
    for (size_t i = 0; i < c->invitations.count; i++) {
        const struct invitation *other = &c->invitations.all[i];

        if (membership_awaits(c, other, now_s) &&
            strcmp(other->user.address, address) != 0)
            roster_put(roster, &other->user);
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

/* Fresh machines often have the same name. */
static void choose_name(const struct roster *roster, const char *wish,
                        char name[ROSTER_NAME_SIZE])
{
    memcpy(name, wish, ROSTER_NAME_SIZE);
    for (uint8_t number = 2; find_live(roster, name, "") != NULL; number++)
        snprintf(name, ROSTER_NAME_SIZE, "%.*s-%u", ROSTER_NAME_SIZE - 5, wish, number);
}

static enum admission_verdict refuse_for(const struct roster_node *node,
                                         enum admission_verdict verdict,
                                         struct admission *admission)
{
    memcpy(admission->name, node->name, sizeof admission->name);
    memcpy(admission->address, node->address, sizeof admission->address);
    return verdict;
}

static enum admission_verdict judge_invitation(const struct membership *c,
                                               const struct invitation *invitation,
                                               const struct roster_node *node,
                                               uint64_t now_s,
                                               struct admission *admission)
{
    const bool same = roster_same_key(&invitation->user.key, &node->key) &&
                      strcmp(invitation->user.address, node->address) == 0;

    admission->time_s = invitation->used_s;
    if (invitation->used_s > 0 && !same && !MUTANT(invite_twice))
        return refuse_for(&invitation->user, ADMISSION_USED, admission);
    return invitation_lasts(invitation, now_s, 0) && !membership_is_out(c)
               ? ADMISSION_GRANTED
               : ADMISSION_ENDED;
}

/* all: with the nodes that are awaited. */
static enum admission_verdict judge_node(const struct roster *all,
                                         const struct roster_node *node,
                                         struct admission *admission)
{
    const struct roster_node *same_key = roster_find(all, &node->key),
                             *same_address = find_live(all, "", node->address);

    if (same_key != NULL && !MUTANT(admit_copy))
        return refuse_for(
            same_key, same_key->removed ? ADMISSION_REMOVED : ADMISSION_COPY, admission);
    if (same_address != NULL)
        return refuse_for(same_address, ADMISSION_ADDRESS, admission);
    return all->count == ROSTER_MAX || roster_live_count(all) >= ROSTER_LIVE_MAX
               ? ADMISSION_FULL
               : ADMISSION_GRANTED;
}

static enum err use(struct membership *c, size_t place, const struct invitation *used)
{
    struct invitations next = c->invitations;
    enum err err;

    for (struct invitation *i = next.all; i < next.all + next.count; i++)
        if (membership_awaits(c, i, used->used_s) &&
            strcmp(i->user.address, used->user.address) == 0)
            i->made_s = 0; /* An earlier try of the same machine. */
    next.all[place] = *used;
    err = MUTANT(forget_use) ? ERR_OK : c->config.save_invitations(c->config.arg, &next);
    if (err != ERR_OK)
        return err;
    c->invitations = next;
    log_info("%s at %s has used an invitation", used->user.name, used->user.address);
    return ERR_OK;
}

/* `used` is the invitation as it is to be afterwards. The user's name and order are chosen here. */
static enum admission_verdict judge(struct membership *c, size_t place,
                                    struct invitation *used, const char *wish,
                                    bool foreign, struct admission *admission)
{
    struct roster_node *node = &used->user;
    const struct roster_node *known = roster_find(&c->roster, &node->key);
    enum admission_verdict verdict;
    struct roster all;

    list_with_self(c, used, &admission->roster);
    /* A node that is in the list already only asks for the list again, and needs no invitation for that. */
    if (known != NULL && !known->removed && strcmp(known->address, node->address) == 0 &&
        !roster_same_key(&node->key, &c->config.own))
        return foreign ? ADMISSION_FOREIGN : ADMISSION_GRANTED;
    verdict =
        judge_invitation(c, &c->invitations.all[place], node, used->used_s, admission);
    if (verdict != ADMISSION_GRANTED)
        return verdict;
    all = admission->roster;
    add_awaited(c, node->address, used->used_s, &all);
    verdict = judge_node(&all, node, admission);
    if (verdict != ADMISSION_GRANTED)
        return verdict;
    if (foreign && !MUTANT(admit_foreign))
        return ADMISSION_FOREIGN;
    choose_name(&all, wish, node->name);
    node->order =
        all.node[all.count - 1].order + (all.node[all.count - 1].order < INT32_MAX);
    roster_put(&admission->roster, node);
    return use(c, place, used) == ERR_OK ? ADMISSION_GRANTED : ADMISSION_FAILED;
}

void membership_admit(struct membership *c, const struct public_key *invitation,
                      const struct application *application, const char *host,
                      const struct id *cluster, uint64_t now_s,
                      struct admission *admission)
{
    const bool foreign =
        !id_is_zero(&application->cluster) && !id_equal(&application->cluster, cluster);

    memset(admission, 0, sizeof *admission);
    admission->verdict = ADMISSION_ENDED;
    for (size_t i = 0; i < c->invitations.count; i++) {
        struct invitation used = c->invitations.all[i];

        if (!roster_same_key(&used.key, invitation))
            continue;
        used.used_s = now_s;
        used.user =
            (struct roster_node){.key = application->key, .inviter = c->config.own};
        memcpy(used.address, application->reached, sizeof used.address);
        admission->verdict =
            roster_address(host, application->port, used.user.address)
                ? judge(c, i, &used, application->name, foreign, admission)
                : ADMISSION_FAILED;
        return;
    }
}

enum err membership_confirm(struct membership *c, const struct public_key *key,
                            struct membership_time now)
{
    for (size_t i = 0; i < c->invitations.count; i++) {
        const struct invitation *invitation = &c->invitations.all[i];
        struct roster next;

        if (!membership_awaits(c, invitation, now.wall_s) ||
            !roster_same_key(&invitation->user.key, key))
            continue;
        list_with_self(c, invitation, &next);
        roster_put(&next, &invitation->user);
        return membership_merge(c, &next, now.mono_ms);
    }
    return ERR_OK;
}
