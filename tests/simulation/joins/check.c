/* tests/simulation/joins/check.c: Invariants of joins, rosters (member lists) and eras
 * (one per bootstrap of etcd) in the membership simulation (joins.h). */
#include <string.h>

#include "replica/engine/membership/founding.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/joins/joins.h"

/* ---- rosters ---- */

void joins_check_next_roster(struct machine *m, const struct roster *next)
{
    const struct roster *current = &m->membership.roster;

    if (next->era < current->era)
        broken("machine %u goes back to an earlier era", m->number);
    for (const struct roster_node *n = current->node; n < current->node + current->count;
         n++) {
        if (roster_find(next, &n->key) == NULL)
            broken("machine %u forgets the node %s", m->number, n->name);
        if (n->removed && roster_is_live(next, &n->key))
            broken("machine %u takes the removed node %s back", m->number, n->name);
    }
    for (const struct roster_node *n = next->node; n < next->node + next->count; n++) {
        const struct machine *listed = joins_find(m->world, &n->key);

        if (listed == NULL || !listed->admitted)
            broken("machine %u lists %s, which nobody has let in", m->number, n->name);
    }
}

static void check_names(const struct machine *m)
{
    const struct roster *roster = &m->membership.roster;
    char names[JOINS_MACHINES][ROSTER_NAME_SIZE];
    size_t count = 0;

    for (size_t i = 0; i < roster->count; i++) {
        if (roster->node[i].removed)
            continue;
        roster_display_name(roster, &roster->node[i], names[count]);
        for (size_t k = 0; k < count; k++)
            if (strcmp(names[k], names[count]) == 0)
                broken("machine %u shows two nodes as %s", m->number, names[k]);
        count++;
    }
}

static bool is_saved(const struct writer *w, const char *text, size_t len)
{
    return w->len == len && memcmp(w->start, text, len) == 0;
}

void joins_check_roster(const struct machine *m)
{
    char text[ROSTER_TEXT_MAX];
    struct writer w = writer_of(text, sizeof text);

    if (m->membership.roster.count > 0)
        roster_write(&m->membership.roster, &m->key.public, &w);
    if (!is_saved(&w, m->roster_text, m->roster_len))
        broken("machine %u uses another list of nodes than its disk has", m->number);
    check_names(m);
}

void joins_check_invitations(const struct machine *m)
{
    char text[INVITATIONS_TEXT_MAX];
    struct writer w = writer_of(text, sizeof text);

    if (m->membership.invitations.count > 0)
        invitations_write(&m->membership.invitations, &w);
    if (!is_saved(&w, m->invitations_text, m->invitations_len))
        broken("machine %u uses other invitations than its disk has", m->number);
}

/* ---- join requests ---- */

static bool is_expired(const struct joins_invitation *i)
{
    return joins_time(i->inviter).wall_s >= i->created_s + INVITATION_LIFETIME_S;
}

static void check_granted(const struct joins_attempt *attempt,
                          const struct roster *roster)
{
    struct joins_invitation *i = attempt->invitation;
    const struct public_key *key = &attempt->request.key;
    const struct roster_node *known = roster_find(&i->inviter->membership.roster, key);
    const unsigned number = i->inviter->number;
    struct joins *w = i->inviter->world;

    if (w->founding_id == 0)
        w->founding_id = founding_id(roster);
    if (w->founding_id == 0 || founding_id(roster) != w->founding_id)
        broken("machine %u grants a list without the cluster's founding id", number);
    if (attempt->cheat == CHEAT_FOREIGN)
        broken("machine %u lets in the log of another cluster", number);
    if (!roster_is_live(roster, key))
        broken("machine %u grants a list that lacks the new node", number);
    /* A node that has already joined may request the roster again from its own
     * address. */
    if (known != NULL && strcmp(known->address, attempt->from->address) == 0)
        return;
    if (known != NULL)
        broken("machine %u lets in a copy of %s", number, known->name);
    if (is_expired(i))
        broken("machine %u takes an invitation after its hour", number);
    if (i->used && !roster_same_key(&i->user, key))
        broken("machine %u lets in two machines with one invitation", number);
    i->used = true;
    i->user = *key;
}

void joins_check_admission(const struct joins_attempt *attempt,
                           const struct join_response *admission)
{
    const struct joins_invitation *i = attempt->invitation;
    const enum admission_verdict verdict = admission->verdict;

    if (attempt->cheat == CHEAT_FORGED)
        broken("machine %u believes a forged proof", i->inviter->number);
    if (verdict == ADMISSION_GRANTED)
        check_granted(attempt, &admission->roster);
    if ((verdict == ADMISSION_USED && !i->used) ||
        (verdict == ADMISSION_EXPIRED && !i->used && !is_expired(i) &&
         !membership_is_removed(&i->inviter->membership)) ||
        (verdict == ADMISSION_FOREIGN && attempt->cheat != CHEAT_FOREIGN) ||
        (verdict == ADMISSION_FAILED &&
         i->inviter->disk_fails_ms <= i->inviter->world->now_ms) ||
        verdict == ADMISSION_FULL)
        broken("machine %u refuses with verdict %d, which is not true",
               i->inviter->number, (int)verdict);
}

/* ---- removals ---- */

/* A node that restarts forgets that it was drained, and so does one that learns of the
 * requester's removal. */
void joins_check_drained(const struct joins_removal *removal, const struct position *end)
{
    const struct machine *target = removal->target;

    if (target->written != end->number &&
        target->boot_ms < removal->by->drain_requested_ms[target->number] &&
        (target->live & removal->by->bit) != 0)
        broken(
            "machine %u would remove machine %u, which has counted since it was drained",
            removal->by->number, target->number);
}

/* ---- eras ---- */

/* An old image can work by itself while the real etcd of its era is stalled. */
static bool is_stalled(const struct joins *w, uint64_t era)
{
    for (size_t i = 0; i < w->etcd_count; i++)
        if (w->etcd[i].era == era && w->etcd[i].stalled)
            return true;
    return false;
}

/* Returns true if `m` must know that the etcd on `other` works: it has had quorum for so
 * long that every unexpired status report says so, and `m` is eligible to be a member of
 * it. */
static bool is_known_to_work(const struct machine *m, const struct machine *other)
{
    return other->quorum_since_ms != 0 && other->data != NULL &&
           m->world->now_ms - other->quorum_since_ms >
               JOINS_LATE_MS + MEMBERSHIP_TIMEOUT_MS &&
           other->data->era == m->membership.roster.era && !other->data->full &&
           !is_stalled(m->world, other->data->era) && other->data->version <= m->version;
}

void joins_check_era(const struct machine *m)
{
    if (!joins_is_node(m))
        broken("machine %u is removed, and begins an era", m->number);
    for (struct machine *other = m->world->machine; other < joins_end(m->world);
         other++) {
        const uint64_t received_ms = m->received_ms[other->number];

        if ((m->live & other->bit) == 0)
            continue;
        if (other != m &&
            (received_ms == 0 || m->world->now_ms - received_ms >= MEMBERSHIP_TIMEOUT_MS))
            broken("machine %u begins an era, and does not hear machine %u", m->number,
                   other->number);
        if (is_known_to_work(m, other))
            broken("machine %u begins an era, though etcd works at machine %u", m->number,
                   other->number);
    }
}

/* ---- convergence after the fault phase ---- */

/* Returns true if both machines have the same roster (member list) and era (generation of
 * the etcd cluster). Compares the saved roster files after the "self" line, which names
 * the file's owner. */
static bool have_same_roster(const struct machine *a, const struct machine *b)
{
    const char *self = strstr(a->roster_text, "self ");
    const size_t from = (size_t)(strchr(self, '\n') - a->roster_text);

    return a->membership.roster.era == b->membership.roster.era &&
           a->roster_len == b->roster_len &&
           memcmp(a->roster_text + from, b->roster_text + from, a->roster_len - from) ==
               0;
}

static const char *find_problem(const struct machine *m, const struct machine *other)
{
    if (other->running && (other->removed & m->bit) != 0)
        return "does not know that it is removed";
    if (!joins_is_node(other))
        return "lists a node that is gone";
    if (!have_same_roster(m, other))
        return "has another list than one of its nodes";
    if (m->membership.draining)
        return "still refuses counts for a removal that was abandoned";
    if (m != other &&
        roster_same_key(&roster_find(&m->membership.roster, &m->key.public)->inviter,
                        &other->key.public) &&
        proofs_find(&m->saved_proofs, &m->key.public) == NULL)
        return "has no proof of its admission";
    if ((m->wanted & other->bit) != 0 &&
        (other->quorum_since_ms == 0 || other->data->full || other->data->stalled ||
         other->member.diverged))
        return "wants a member of etcd that does not work";
    if ((m->wanted & other->bit) != 0 && other->data->voters != m->wanted)
        return "wants other voters than etcd has";
    if ((m->wanted & other->bit) != 0 && m->wanted != other->bit &&
        other->data->leader == other && joins_is_remote(other))
        return "has a remote leader of etcd";
    return NULL;
}

/* Nodes that remove each other during a partition can split the cluster permanently. So
 * each node is compared only with the nodes that its own roster lists as live. */
const char *joins_find_problem(const struct joins *w, unsigned *number)
{
    for (*number = 0; *number < JOINS_MACHINES; ++*number) {
        const struct machine *m = &w->machine[*number];

        for (unsigned i = 0; i < JOINS_MACHINES && joins_is_node(m); i++) {
            const char *problem =
                (m->live & 1U << i) != 0 ? find_problem(m, &w->machine[i]) : NULL;

            if (problem != NULL)
                return problem;
        }
    }
    return NULL;
}
