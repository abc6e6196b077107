/* tests/simulation/joins/admin_actions.c: The operator's actions in the membership
 * simulation (joins.h): invitations, joins and removals. */
#include <stdio.h>
#include <string.h>

#include "tests/simulation/broken.h"
#include "tests/simulation/fastcrypto.h"
#include "tests/simulation/joins/joins.h"
#include "tests/simulation/must_alloc.h"
#include "tests/simulation/trace.h"

/* rounds of message exchange per simulated connection; the handshake takes three */
enum { CONNECT_ROUNDS = 5 };

static const struct id own_cluster = {{1}}, other_cluster = {{2}};

/* ---- connections to the peer port ---- */

struct connection {
    struct joins *world;
    struct link *link;
    struct joins_reply reply;
};

static void on_response(void *arg, const uint8_t *bytes, size_t len)
{
    static uint8_t plaintext[JOIN_RESPONSE_MAX + LINK_OVERHEAD];
    struct connection *c = arg;
    struct link_message message;
    struct id fresh;

    c->reply.any = true;
    if (c->reply.message.type != 0)
        return;
    memcpy(plaintext, bytes, len);
    rng_bytes(&c->world->rng, &fresh, sizeof fresh);
    if (link_open(c->link, plaintext, len, &fresh, c->world->now_ms, &message) ==
        LINK_TAKEN)
        c->reply.message = message;
}

struct joins_reply joins_connect(struct machine *to, const struct key_pair *key,
                                 const char *host, const struct writer *request)
{
    uint8_t bytes[LINK_OVERHEAD + JOIN_REQUEST_MAX];
    struct connection c = {.world = to->world};
    struct non_member_message incoming = {.bytes = bytes,
                                          .host = host,
                                          .cluster = own_cluster,
                                          .now = joins_time(to),
                                          .respond = on_response,
                                          .arg = &c};
    struct id ids[2];

    trace_actor(to->actor);
    rng_bytes(&to->world->rng, ids, sizeof ids);
    c.link = must_alloc(link_new(&crypto_fast, key, &to->key.public, &ids[0], &ids[1]));
    for (int i = 0; i < CONNECT_ROUNDS && c.reply.message.type == 0; i++) {
        if (link_wants_hello(c.link))
            incoming.len = link_seal_hello(c.link, bytes);
        else if (link_up(c.link) && request != NULL)
            incoming.len =
                link_seal(c.link, LINK_JOIN, request->start, request->len, bytes);
        else
            break;
        non_members_receive(&to->non_members, &incoming);
    }
    link_free(c.link);
    joins_refresh(to);
    return c.reply;
}

static void ignore_response(void *arg, const uint8_t *bytes, size_t len)
{
    (void)arg;
    (void)bytes;
    (void)len;
}

static void send_introduction(struct machine *to, uint8_t *bytes, size_t len)
{
    struct non_member_message incoming = {
        .len = len, .now = joins_time(to), .respond = ignore_response};

    incoming.bytes = bytes;
    trace_actor(to->actor);
    non_members_receive(&to->non_members, &incoming);
    joins_refresh(to);
}

/* Returns the nearest of the inviters of `m`, and of theirs, that `to` lists. */
static const struct roster_node *known_inviter(const struct machine *m,
                                               const struct machine *to)
{
    const struct admission_proof *proof =
        proofs_find(&m->membership.proofs, &m->key.public);

    for (unsigned i = 0; proof != NULL && i < JOINS_MACHINES; i++) {
        if (roster_find(&to->membership.roster, &proof->inviter) != NULL)
            return roster_find(&to->membership.roster, &proof->inviter);
        proof = proofs_find(&m->membership.proofs, &proof->inviter);
    }
    return NULL;
}

void joins_introduce(struct machine *from, struct machine *to)
{
    const struct roster_node *inviter = known_inviter(from, to);
    const bool valid = inviter != NULL && !inviter->removed,
               ready = joins_is_node(to) && !membership_is_removed(&to->membership) &&
                       to->disk_fails_ms <= to->world->now_ms &&
                       to->membership.started_ms != 0 &&
                       joins_time(to).mono_ms >=
                           to->membership.started_ms + MEMBERSHIP_TIMEOUT_MS;
    uint8_t bytes[INTRODUCTION_MAX];
    const size_t len = membership_introduce(&from->membership, &to->key.public, bytes);

    if (len == 0 || ((to->live | to->removed) & from->bit) != 0)
        return;
    send_introduction(to, bytes, len);
    if ((to->live & from->bit) != 0 && !valid)
        broken("machine %u admits machine %u on the word of a removed node", to->number,
               from->number);
    if ((to->live & from->bit) == 0 && valid && ready)
        broken("machine %u ignores the proof of machine %u", to->number, from->number);
}

/* Has a stranger claim that `to` invited it. joins_check_next_roster() notices if that
 * succeeds. */
static void forge_introduction(struct machine *to)
{
    const struct roster *roster = &to->membership.roster;
    struct introduction forged = {
        .sender = {.order = 9, .name = "forged", .address = "192.0.2.99:4574"},
        .chain = {.count = 1}};
    uint8_t bytes[INTRODUCTION_MAX], nonce[BOX_NONCE_BYTES] = {0};
    struct key_pair key;

    rng_bytes(&to->world->rng, &key, sizeof key);
    forged.sender.key = forged.chain.all[0].key = key.public;
    forged.sender.inviter = forged.chain.all[0].inviter = to->key.public;
    /* With the cluster's founding id, only the signature is wrong. */
    if (roster->count > 0)
        forged.sender.order = roster->node[roster->count - 1].order + 1;
    send_introduction(
        to, bytes,
        introduction_seal(&forged, &crypto_fast, &key, &to->key.public, nonce, bytes));
}

/* ---- random choice of a machine ---- */

static bool may_invite(const struct machine *m)
{
    return joins_is_node(m) || (m->running && m->number == 0 && m->roster_len == 0);
}

static bool is_new(const struct machine *m)
{
    return m->running && m->number != 0 && m->roster_len == 0;
}

/* Returns a random machine among those that satisfy `fits`, or NULL if there is none. */
static struct machine *pick_machine(struct joins *w,
                                    bool (*fits)(const struct machine *m))
{
    struct machine *picked = NULL;
    uint64_t count = 0;

    for (struct machine *m = w->machine; m < joins_end(w); m++)
        if (fits(m) && rng_chance(&w->rng, 1, ++count))
            picked = m;
    return picked;
}

/* ---- joining ---- */

/* Has `m` create an invitation. Returns NULL if `m` is NULL or no invitation was
 * created. */
static struct joins_invitation *invite(struct joins *w, struct machine *m)
{
    struct joins_invitation *i = &w->invitation[w->invitation_count];
    enum err err;

    if (m == NULL || w->invitation_count == JOINS_INVITATIONS)
        return NULL;
    *i = (struct joins_invitation){.inviter = m, .created_s = joins_time(m).wall_s};
    rng_bytes(&w->rng, &i->key, sizeof i->key);
    err = membership_invite(&m->membership, &i->key.public, 1, m->address, i->created_s);
    trace_actor(m->actor);
    trace(TRACE_INVITES, w->invitation_count, err);
    joins_check_invitations(m);
    joins_refresh(m);
    w->invitation_count += err == ERR_OK;
    return err == ERR_OK ? i : NULL;
}

/* Sends a join request to the inviter and checks the response. Returns false if there was
 * no response. */
static bool send_join_request(const struct joins_attempt *attempt,
                              const struct key_pair *signer,
                              struct join_response *admission)
{
    struct machine *inviter = attempt->invitation->inviter;
    struct key_pair key = attempt->invitation->key;
    uint8_t bytes[JOIN_REQUEST_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct joins_reply reply;

    if (attempt->cheat == CHEAT_STRANGER)
        rng_bytes(&inviter->world->rng, &key, sizeof key);
    join_msg_write_request(&attempt->request, &crypto_fast, signer, &key.public, &w);
    reply = joins_connect(inviter, &key, attempt->from->host, &w);
    joins_check_invitations(inviter);
    if (attempt->cheat == CHEAT_STRANGER && reply.any)
        broken("machine %u answers a stranger", inviter->number);
    if (reply.message.type != LINK_ANSWER && attempt->cheat < CHEAT_FORGED)
        broken("machine %u does not answer an application", inviter->number);
    if (reply.message.type != LINK_ANSWER)
        return false;
    if (join_msg_read_response(reply.message.payload, reply.message.len, admission) !=
        ERR_OK)
        broken("the answer of machine %u cannot be read", inviter->number);
    joins_check_admission(attempt, admission);
    return true;
}

/* Returns the key with which `m` asks to join. With CHEAT_COPY it poses as a clone, using
 * the key of a machine that was already admitted. Such a clone never runs as a node. */
static const struct key_pair *draw_key(struct machine *m, enum joins_cheat cheat)
{
    const struct machine *other =
        &m->world->machine[rng_below(&m->world->rng, JOINS_MACHINES)];

    if (cheat != CHEAT_COPY)
        return &m->key;
    return other->roster_len > 0 ? &other->key : &m->world->machine[0].key;
}

static void request_join(struct machine *m, struct joins_invitation *invitation,
                         enum joins_cheat cheat)
{
    struct joins *w = m->world;
    struct machine *inviter = invitation->inviter;
    struct key_pair signer = *draw_key(m, cheat);
    struct joins_attempt attempt = {
        .invitation = invitation,
        .request = {.key = signer.public, .port = ROSTER_PORT},
        .cheat = cheat,
        .from = m};
    struct join_response admission;
    unsigned verdict;

    if (!joins_can_reach(m, inviter))
        return;
    snprintf(attempt.request.name, sizeof attempt.request.name, "%s", m->name);
    memcpy(attempt.request.inviter_address, inviter->address, sizeof inviter->address);
    if (cheat == CHEAT_FOREIGN || rng_chance(&w->rng, 1, 4))
        attempt.request.cluster = cheat == CHEAT_FOREIGN ? other_cluster : own_cluster;
    if (cheat == CHEAT_FORGED)
        rng_bytes(&w->rng, &signer, sizeof signer);
    trace_actor(m->actor);
    trace(TRACE_APPLIES, (uint64_t)(invitation - w->invitation), cheat);
    verdict = send_join_request(&attempt, &signer, &admission) ? admission.verdict : 0;
    trace(TRACE_JUDGES, verdict, 0);
    w->stats[JOINS_VERDICTS + verdict]++;
    if (verdict != ADMISSION_GRANTED || cheat != CHEAT_NONE)
        return;
    m->admitted = true;
    if (joins_inject(w, JOINS_break_off, 3))
        return;
    if (m->roster_len == 0) {
        joins_install_roster(m, &admission.roster);
    } else {
        (void)membership_merge(&m->membership, &admission.roster, joins_time(m).mono_ms);
        joins_refresh(m);
    }
}

/* Invites a new machine, which usually joins. Some invitations are left unused, for
 * reuse_invitation(). */
static void invite_and_join(struct joins *w, struct machine *inviter)
{
    struct machine *m = pick_machine(w, is_new);
    struct joins_invitation *invitation = m != NULL ? invite(w, inviter) : NULL;

    if (invitation == NULL)
        return;
    if (joins_inject(w, JOINS_cheat, 3))
        request_join(m, invitation,
                     (enum joins_cheat)rng_between(&w->rng, CHEAT_COPY, CHEAT_STRANGER));
    if (rng_chance(&w->rng, 4, 5))
        request_join(m, invitation, CHEAT_NONE);
}

/* Sends a join request with an earlier invitation, either from the machine that already
 * used it, as if the operator repeated the command, or from a new machine. */
static void reuse_invitation(struct joins *w)
{
    struct joins_invitation *i = &w->invitation[rng_below(&w->rng, w->invitation_count)];
    struct machine *m = i->used && rng_chance(&w->rng, 1, 2) ? joins_find(w, &i->user)
                                                             : pick_machine(w, is_new);

    if (m != NULL && m != i->inviter && (is_new(m) || joins_is_node(m)))
        request_join(m, i, CHEAT_NONE);
}

/* ---- removing ---- */

static void remove_set(struct machine *m, unsigned set)
{
    struct public_key keys[JOINS_MACHINES];
    size_t count = 0;
    enum err err;

    for (struct machine *other = m->world->machine; other < joins_end(m->world); other++)
        if ((set & other->bit) != 0 && other != m)
            keys[count++] = other->key.public;
    /* The command is refused on a node that knows of its own removal. */
    if (count == 0 || membership_is_removed(&m->membership))
        return;
    trace_actor(m->actor);
    trace(TRACE_REMOVES, set & ~m->bit, 0);
    err = membership_remove(&m->membership, keys, count, joins_time(m).mono_ms);
    joins_check_invitations(m);
    joins_refresh(m);
    if (err == ERR_OK && (m->live & set & ~m->bit) != 0)
        broken("machine %u has removed a node, and still lists it", m->number);
}

/* Has a random node remove a random machine, and sometimes all etcd members too. The
 * target may be a machine whose join is still pending, or that the node does not know. */
static void remove_some(struct joins *w)
{
    struct machine *m = pick_machine(w, joins_is_node);
    unsigned set = 1U << rng_below(&w->rng, JOINS_MACHINES);

    if (m == NULL)
        return;
    if (rng_chance(&w->rng, 1, 4))
        set |= m->wanted;
    remove_set(m, set);
}

static bool is_draining(const struct machine *by, const struct machine *target)
{
    for (size_t i = 0; i < by->membership.report_count; i++)
        if (roster_same_key(&by->membership.reports[i].key, &target->key.public))
            return by->membership.reports[i].drain_request != 0;
    return false;
}

/* Continues a removal that drains its node first, or starts one. The operator often
 * interrupts the command, and repeats it just after its request has ended. */
static void drain_and_remove(struct joins *w)
{
    struct joins_removal *r = &w->removal;
    const struct position *end;

    if (r->by == NULL && joins_inject(w, JOINS_drain, 20))
        *r = (struct joins_removal){pick_machine(w, joins_is_node),
                                    pick_machine(w, joins_is_node), w->now_ms};
    if (r->by == NULL || w->now_ms < r->started_ms)
        return;
    if (r->by == r->target || !joins_is_node(r->by) || rng_chance(&w->rng, 1, 60)) {
        r->by = NULL;
        return;
    }
    /* A command continues the request of one that has only just ended. */
    if (!is_draining(r->by, r->target))
        r->by->drain_requested_ms[r->target->number] = w->now_ms;
    end = membership_drain(&r->by->membership, &r->target->key.public,
                           joins_time(r->by).mono_ms);
    if (end == NULL)
        return;
    joins_check_drained(r, end);
    if (rng_chance(&w->rng, 1, 10)) {
        r->started_ms = w->now_ms + MEMBERSHIP_DRAIN_RENEW_MS + rng_below(&w->rng, 1500);
    } else if (joins_inject(w, JOINS_remove, 100)) {
        remove_set(r->by, r->target->bit);
        r->by = NULL;
    }
}

void joins_admin_tick(struct joins *w)
{
    drain_and_remove(w);
    if (joins_is_node(&w->machine[0]) && joins_inject(w, JOINS_cheat, 100))
        forge_introduction(&w->machine[0]);
    /* Add the first three nodes quickly, so that etcd has three members for most of the
     * history. */
    if (rng_chance(&w->rng, 1, w->stats[JOINS_COMPLETED] < 2 ? 6 : 70)) {
        struct machine *inviter = pick_machine(w, may_invite);

        invite_and_join(w, inviter);
        if (rng_chance(&w->rng, 1, 2))
            invite_and_join(w, rng_chance(&w->rng, 1, 3) ? inviter
                                                         : pick_machine(w, may_invite));
    }
    if (w->invitation_count > 0 && joins_inject(w, JOINS_reuse, 25))
        reuse_invitation(w);
    if (!joins_inject(w, JOINS_remove, 100))
        return;
    remove_some(w);
    if (rng_chance(&w->rng, 1, 2))
        remove_some(w);
    if (rng_chance(&w->rng, 1, 2))
        invite_and_join(w, pick_machine(w, may_invite));
}

/* Returns true if `m` lists `other` at the address of a clone that had applied before. */
static bool has_wrong_address(const struct machine *m, const struct machine *other)
{
    const struct roster_node *node =
        roster_find(&m->membership.roster, &other->key.public);

    return node != NULL && strcmp(node->address, other->address) != 0;
}

/* Has each node remove the peers that it will never reach again. A live peer that has
 * already removed the node is spared, because the protocol must tell the node of its
 * removal without the operator's help. */
void joins_admin_remove_silent(struct joins *w)
{
    for (struct machine *m = w->machine; m < joins_end(w); m++) {
        unsigned silent = 0;

        for (struct machine *other = w->machine; other < joins_end(w); other++)
            if (other->dead || has_wrong_address(m, other) ||
                ((other->removed & m->bit) == 0 &&
                 (!joins_is_node(other) || (other->live & m->bit) == 0)))
                silent |= other->bit;
        if (joins_is_node(m))
            remove_set(m, silent & m->live);
    }
}
