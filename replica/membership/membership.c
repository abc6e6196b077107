#include "replica/membership/membership.h"

#include <string.h>

#include "common/base/log.h"
#include "replica/block/mutant.h"

/* ---- looking ---- */

bool membership_is_out(const struct membership *c)
{
    return c->dismissed ||
           (c->roster.count > 0 && !roster_is_live(&c->roster, &c->config.own));
}

static const struct heard *find_heard(const struct membership *c,
                                      const struct public_key *key)
{
    for (size_t i = 0; i < c->heard_count; i++)
        if (roster_same_key(&c->heard[i].key, key))
            return &c->heard[i];
    return NULL;
}

const struct heard *membership_heard(const struct membership *c,
                                     const struct public_key *key, uint64_t now_ms)
{
    const struct heard *heard = find_heard(c, key);

    return heard != NULL && now_ms - heard->last_ms < MEMBERSHIP_HEARD_MS ? heard : NULL;
}

static bool takes_part(const struct membership *c, const struct public_key *key)
{
    const struct heard *heard = find_heard(c, key);

    return roster_is_live(&c->roster, key) || (heard != NULL && heard->linger_ms != 0);
}

/* Joins at two nodes at the same moment can bring more live nodes than a node has room for. The last ones are left out then. */
size_t membership_peers(const struct membership *c,
                        struct conf_peer peers[CONF_MEMBERS_MAX])
{
    size_t count = 0, live = 0;

    for (size_t i = 0; i < c->roster.count; i++) {
        const struct roster_node *node = &c->roster.node[i];
        struct conf_peer *peer = &peers[count];

        if (roster_same_key(&node->key, &c->config.own))
            continue;
        *peer = (struct conf_peer){.gone = !takes_part(c, &node->key) ||
                                           !takes_part(c, &c->config.own) ||
                                           live == CONF_PEERS_MAX};
        roster_name(&c->roster, node, peer->name);
        memcpy(peer->address, node->address, sizeof peer->address);
        memcpy(peer->key, node->key.byte, sizeof peer->key);
        live += !peer->gone;
        count++;
    }
    return count;
}

/* ---- changes ---- */

static bool is_removed(const struct roster *roster, const struct public_key *key)
{
    return roster_find(roster, key) != NULL && !roster_is_live(roster, key);
}

static void note_change(struct membership *c, const struct roster *next,
                        const struct roster_node *node, uint64_t now_ms)
{
    const struct roster_node *known = roster_find(&c->roster, &node->key),
                             *inviter = roster_find(next, &node->inviter);
    const struct heard *heard = membership_heard(c, &node->key, now_ms);

    if (known == NULL && !node->removed && inviter != NULL && inviter != node)
        log_info("node %s at %s has joined, invited by %s", node->name, node->address,
                 inviter->name);
    if (known == NULL || known->removed || !node->removed)
        return;
    log_info("node %s at %s was removed from the cluster", node->name, node->address);
    if (heard != NULL)
        c->heard[heard - c->heard].linger_ms = now_ms + MEMBERSHIP_LINGER_MS;
}

enum err membership_merge(struct membership *c, const struct roster *other,
                          uint64_t now_ms)
{
    struct roster next = c->roster;
    enum err err;

    if (!roster_merge(&next, other))
        return ERR_OK;
    err = c->config.save_roster(c->config.arg, &next);
    /* The others go on without it, whether or not its disk takes the news. They tell it again. */
    if (err != ERR_OK && !membership_is_out(c) && is_removed(&next, &c->config.own) &&
        !MUTANT(stay_unsaved)) {
        c->dismissed = true;
        c->changes++;
    }
    if (err != ERR_OK && !MUTANT(use_unsaved))
        return err;
    for (size_t i = 0; i < next.count; i++)
        note_change(c, &next, &next.node[i], now_ms);
    c->roster = next;
    c->changes++;
    c->tell_ms = 0;
    return ERR_OK;
}

static size_t open_invitations(const struct membership *c, uint64_t now_s)
{
    size_t count = 0;

    for (size_t i = 0; i < c->invitations.count; i++)
        count += invitation_lasts(&c->invitations.all[i], now_s, INVITATION_GRACE_S);
    return count;
}

/* The oldest invitation that has ended makes room. */
static void make_room(struct invitations *list, uint64_t now_s)
{
    size_t i = 0;

    if (list->count < INVITATIONS_MAX)
        return;
    while (invitation_lasts(&list->all[i], now_s, INVITATION_GRACE_S))
        i++;
    list->count--;
    memmove(&list->all[i], &list->all[i + 1], (list->count - i) * sizeof *list->all);
}

enum err membership_invite(struct membership *c, const struct public_key *keys,
                           size_t count, const char *address, uint64_t now_s)
{
    const size_t live = c->roster.count > 0 ? roster_live_count(&c->roster) : 1;
    struct invitations next = c->invitations;
    enum err err;

    if (membership_is_out(c))
        return ERR_REFUSED;
    if (live + count > ROSTER_LIVE_MAX || c->roster.count + count > ROSTER_MAX ||
        open_invitations(c, now_s) + count > INVITATIONS_MAX)
        return ERR_RANGE;
    for (size_t i = 0; i < count; i++) {
        make_room(&next, now_s);
        next.all[next.count] = (struct invitation){.key = keys[i], .made_s = now_s};
        memcpy(next.all[next.count++].address, address, strlen(address));
    }
    err = c->config.save_invitations(c->config.arg, &next);
    if (err != ERR_OK)
        return err;
    c->invitations = next;
    c->changes++;
    return ERR_OK;
}

static enum err withdraw(struct membership *c, const struct public_key *keys,
                         size_t count)
{
    struct invitations next = c->invitations;
    bool any = false;
    enum err err = ERR_OK;

    for (struct invitation *i = next.all; i < next.all + next.count; i++) {
        for (size_t k = 0; k < count; k++) {
            if (i->used_s == 0 || !roster_same_key(&i->user.key, &keys[k]) ||
                roster_find(&c->roster, &keys[k]) != NULL)
                continue;
            i->made_s = 0;
            any = true;
        }
    }
    if (any)
        err = c->config.save_invitations(c->config.arg, &next);
    if (err == ERR_OK)
        c->invitations = next;
    return err;
}

enum err membership_remove(struct membership *c, const struct public_key *keys,
                           size_t count, uint64_t now_ms)
{
    struct roster next = c->roster;
    enum err err = withdraw(c, keys, count);

    for (size_t i = 0; i < next.count; i++)
        for (size_t k = 0; k < count; k++)
            next.node[i].removed |= roster_same_key(&next.node[i].key, &keys[k]);
    return err == ERR_OK ? membership_merge(c, &next, now_ms) : err;
}

/* ---- peers ---- */

static void hear(struct membership *c, const struct public_key *key,
                 const struct report *report, uint64_t now_ms)
{
    const struct heard *known = find_heard(c, key);
    struct heard *heard;

    if (known == NULL && c->heard_count == ROSTER_MAX)
        return;
    heard = &c->heard[known != NULL ? (size_t)(known - c->heard) : c->heard_count++];
    if (known == NULL || now_ms - heard->last_ms >= MEMBERSHIP_HEARD_MS) {
        heard->since_ms = now_ms;
        c->tell_ms = 0; /* It may not have heard this node either. */
    }
    heard->key = *key;
    heard->report = *report;
    heard->last_ms = now_ms;
}

/* Two nodes have removed each other at the same moment. If neither listened, there would be two clusters. So the one with the
 * greater key takes its own removal, and nothing else. */
static enum err settle_quarrel(struct membership *c, const struct public_key *from,
                               const struct roster *theirs, uint64_t now_ms)
{
    if (!is_removed(theirs, &c->config.own) ||
        memcmp(&c->config.own, from, sizeof *from) < 0 || MUTANT(quarrel))
        return ERR_OK;
    return membership_remove(c, &c->config.own, 1, now_ms);
}

/* A node of a cluster that was set up by hand has no list, and takes none: nobody can add a node there from outside. */
enum err membership_take(struct membership *c, const struct public_key *from,
                         const uint8_t *bytes, size_t len, uint64_t now_ms)
{
    struct roster theirs;
    struct report report;
    enum err err;

    if (!takes_part(c, from) && !MUTANT(hear_removed))
        return ERR_OK;
    err = report_read(bytes, len, &report, &theirs);
    if (err != ERR_OK)
        return err;
    if (!roster_is_live(&c->roster, from) && !MUTANT(hear_removed))
        return settle_quarrel(c, from, &theirs, now_ms);
    hear(c, from, &report, now_ms);
    return membership_merge(c, &theirs, now_ms);
}

void membership_write_farewell(const struct membership *c, const struct public_key *to,
                               struct writer *w)
{
    const struct roster only = {.count = 1, .node = {*roster_find(&c->roster, to)}};

    report_write(&(struct report){.state = ETCD_UNKNOWN}, &only, w);
}

static bool same_report(const struct report *a, const struct report *b)
{
    uint8_t bytes[2][REPORT_MAX];
    struct writer first = writer_of(bytes[0], REPORT_MAX),
                  second = writer_of(bytes[1], REPORT_MAX);

    report_write(a, NULL, &first);
    report_write(b, NULL, &second);
    return first.len == second.len && memcmp(bytes[0], bytes[1], first.len) == 0;
}

static void tell(struct membership *c, const struct report *own, uint64_t now_ms)
{
    uint8_t bytes[NODES_MESSAGE_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);

    c->tell_ms = MUTANT(tell_once) ? UINT64_MAX : now_ms + MEMBERSHIP_TELL_MS;
    if (!takes_part(c, &c->config.own))
        return;
    report_write(own, &c->roster, &w);
    for (size_t i = 0; i < c->roster.count; i++) {
        const struct public_key *key = &c->roster.node[i].key;

        if (takes_part(c, key) && !roster_same_key(key, &c->config.own))
            c->config.send(c->config.arg, key, bytes, w.len);
    }
}

uint64_t membership_turn(struct membership *c, const struct report *own, uint64_t now_ms)
{
    const struct heard *before = find_heard(c, &c->config.own);

    if (c->roster.count == 0)
        return UINT64_MAX;
    if (before != NULL && !same_report(&before->report, own))
        c->tell_ms = 0;
    hear(c, &c->config.own, own, now_ms);
    for (struct heard *h = c->heard; h < c->heard + c->heard_count; h++) {
        if (h->linger_ms != 0 && now_ms >= h->linger_ms) {
            h->linger_ms = 0;
            c->changes++;
        }
    }
    if (now_ms >= c->tell_ms)
        tell(c, own, now_ms);
    return c->tell_ms;
}
