#include "replica/membership/non_members.h"

#include <assert.h>
#include <string.h>

#include "replica/block/mutant.h"

enum kind { STRANGER, INVITED, AWAITED, REMOVED };

static bool is_hint_of(const struct visit *visit, const struct public_key *key)
{
    return visit->len >= LINK_HINT_BYTES &&
           memcmp(visit->bytes, key->byte, LINK_HINT_BYTES) == 0;
}

/* Whose message it claims to be. */
static enum kind find_sender(const struct membership *c, const struct visit *visit,
                             struct public_key *key)
{
    for (size_t i = 0; i < c->invitations.count; i++) {
        const struct invitation *invitation = &c->invitations.all[i];

        *key = invitation->key;
        if (is_hint_of(visit, key))
            return INVITED;
        *key = invitation->user.key;
        if (is_hint_of(visit, key) && membership_awaits(c, invitation, visit->now.wall_s))
            return AWAITED;
    }
    for (size_t i = 0; i < c->roster.count; i++) {
        *key = c->roster.node[i].key;
        if (c->roster.node[i].removed && is_hint_of(visit, key) && !MUTANT(no_farewell))
            return REMOVED;
    }
    return STRANGER;
}

/* NULL without memory, or if the key is none. */
static struct link *link_to(struct non_members *g, const struct public_key *key)
{
    struct link **place = &g->link[g->next];
    struct id run, challenge;

    for (size_t i = 0; i < NON_MEMBERS_MAX; i++)
        if (g->link[i] != NULL && link_is_for(g->link[i], key->byte, sizeof key->byte))
            return g->link[i];
    g->next = (g->next + 1) % NON_MEMBERS_MAX;
    if (*place != NULL)
        link_free(*place);
    g->council->config.random(&run, sizeof run);
    g->council->config.random(&challenge, sizeof challenge);
    *place = link_new(g->crypto, g->key, key, &run, &challenge);
    return *place;
}

static void answer(struct link *link, const struct visit *visit, uint8_t type,
                   const struct writer *w)
{
    uint8_t sealed[ADMISSION_MAX + LINK_OVERHEAD];

    assert(!w->full && w->len <= ADMISSION_MAX);
    visit->answer(visit->arg, sealed, link_seal(link, type, w->start, w->len, sealed));
}

static void greet(struct link *link, const struct visit *visit)
{
    uint8_t sealed[LINK_OVERHEAD + LINK_HELLO_BYTES];

    if (link_wants_hello(link))
        visit->answer(visit->arg, sealed, link_seal_hello(link, sealed));
}

static bool take_application(struct non_members *g, struct link *link,
                             const struct public_key *invitation,
                             const struct link_message *message,
                             const struct visit *visit)
{
    uint8_t bytes[ADMISSION_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct application application;
    struct admission admission;

    if (message->type != LINK_JOIN ||
        application_read(message->payload, message->len, g->crypto, invitation,
                         &application) != ERR_OK)
        return false;
    membership_admit(g->council, invitation, &application, visit->host, &visit->cluster,
                     visit->now.wall_s, &admission);
    admission_write(&admission, &w);
    answer(link, visit, LINK_ANSWER, &w);
    return true;
}

static void say_farewell(const struct non_members *g, struct link *link,
                         const struct public_key *key, const struct visit *visit)
{
    uint8_t bytes[ADMISSION_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);

    membership_write_farewell(g->council, key, &w);
    answer(link, visit, LINK_NODES, &w);
}

bool non_members_take(struct non_members *g, const struct visit *visit)
{
    struct link_message message;
    enum link_verdict verdict;
    struct public_key key;
    struct id fresh;
    const enum kind kind = find_sender(g->council, visit, &key);
    struct link *link = kind != STRANGER ? link_to(g, &key) : NULL;

    if (link == NULL)
        return false;
    g->council->config.random(&fresh, sizeof fresh);
    verdict =
        link_open(link, visit->bytes, visit->len, &fresh, visit->now.mono_ms, &message);
    if (verdict == LINK_FORGED)
        return false;
    /* If the list cannot be saved, that was logged, and the node greets again. */
    if (kind == AWAITED)
        return membership_confirm(g->council, &key, visit->now) == ERR_OK;
    greet(link, visit);
    if (kind == REMOVED && verdict != LINK_STALE && link_up(link))
        say_farewell(g, link, &key, visit);
    if (kind == INVITED && verdict == LINK_TAKEN)
        return take_application(g, link, &key, &message, visit);
    return verdict != LINK_STALE;
}

void non_members_clear(struct non_members *g)
{
    for (size_t i = 0; i < NON_MEMBERS_MAX; i++) {
        if (g->link[i] != NULL)
            link_free(g->link[i]);
        g->link[i] = NULL;
    }
}
