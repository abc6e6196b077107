#include "replica/peers/agreement.h"

#include "replica/block/mutant.h"
#include "replica/core/peers.h"
#include "replica/peers/copies.h"
#include "replica/peers/peer.h"

/* A HAVE waits so long for what this node lacks. It may never come: then a later HAVE takes its place. */
enum { LACKS_MS = 1000 };

static const struct own_position everything = {UINT64_MAX, UINT64_MAX};

/* How far the peer holds this node's own history. */
static struct own_position held_by(const struct streams *streams, struct peer *peer)
{
    const struct stream *last = streams_last_own(streams);

    if (last == NULL)
        return (struct own_position){0};
    for (const struct progress *progress = peer->open; progress != NULL;
         progress = progress->open_after) {
        const struct stream *stream =
            streams_find(streams, &progress->said.position.stream);

        if (stream != NULL && stream->own > 0 && stream != last && !stream->frozen &&
            copies_of(peer, stream) < stream->end.position.number)
            return (struct own_position){0};
    }
    return (struct own_position){last->own, copies_of(peer, last)};
}

/* What the peer's last HAVE comes to. */
static void take_last(const struct core *core, struct peer *peer, uint64_t now_ms)
{
    struct agreement *a = &peer->agreement;

    a->held = held_by(core_streams(core), peer);
    a->heard_ms = now_ms;
    a->newer = false;
    a->whole = true;
    a->count = 0;
    for (const struct progress *progress = peer->open; progress != NULL;
         progress = progress->open_after) {
        const struct position *said = &progress->said.position;

        if (core_held(core, &said->stream) >= said->number ||
            core_is_frozen(core, &said->stream) || MUTANT(agree_early))
            continue;
        if (a->count == AGREEMENT_LACKS) {
            a->held = a->agreed; /* This node still has much to catch up with. */
            a->count = 0;
            a->whole = false;
            return;
        }
        a->lacks[a->count++] = *said;
    }
}

/* Forget what is here by now. */
static void forget_held(const struct core *core, struct agreement *a)
{
    size_t count = 0;

    for (size_t i = 0; i < a->count; i++)
        if (core_held(core, &a->lacks[i].stream) < a->lacks[i].number)
            a->lacks[count++] = a->lacks[i];
    a->count = count;
    if (count == 0)
        a->agreed = a->held;
    a->met = a->met || (count == 0 && a->whole);
}

void agreement_heard(struct peer *peer, const struct core *core)
{
    const struct own_position held = held_by(core_streams(core), peer);

    peer->agreement.newer = true;
    if (own_position_before(held, peer->agreement.held)) /* It has lost its disk. */
        peer->agreement.held = held;
    if (own_position_before(held, peer->agreement.agreed))
        peer->agreement.agreed = held;
}

/* A later HAVE may name ever more that is not here yet, so an earlier one is seen through first. */
static void look(const struct core *core, struct peer *peer, uint64_t now_ms)
{
    struct agreement *a = &peer->agreement;

    forget_held(core, a);
    if (a->newer && (a->count == 0 || now_ms - a->heard_ms >= LACKS_MS)) {
        take_last(core, peer, now_ms);
        forget_held(core, a);
    }
}

static struct own_position earlier(struct own_position a, struct own_position b)
{
    return own_position_before(a, b) ? a : b;
}

uint64_t agreement_turn(const struct peers *p, uint64_t now_ms)
{
    struct core *core = node_core(p->config.node);
    struct own_position here = everything, all = everything;
    uint32_t silent = 0;
    bool alike = true, met = true;

    for (size_t i = 0; i < p->count; i++) {
        struct peer *peer = p->peer[i];

        look(core, peer, now_ms);
        if (peer->here || peer->agreement.here_ms == 0)
            peer->agreement.here_ms = now_ms;
        /* It is here for PEERS_SILENT_MS after its last word. */
        if (now_ms - peer->agreement.here_ms >= LEASE_TTL_MS - PEERS_SILENT_MS)
            silent |= UINT32_C(1) << i;
        met = met && peer->agreement.met;
        all = earlier(all, peer->agreement.agreed);
        alike = alike && peer->here && peer->heard_have && peer_lacks(p, peer) == 0;
        /* After a start it takes a moment until a peer is heard. */
        if (peer->here || now_ms - p->begun_ms < PEERS_SILENT_MS)
            here = earlier(here, peer->agreement.agreed);
    }
    core_set_presence(core, silent, met);
    return core_agreed(core, here, all, alike) ? now_ms : UINT64_MAX;
}
