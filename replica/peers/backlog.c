#include "replica/peers/backlog.h"

#include "common/base/log.h"
#include "replica/block/mutant.h"
#include "replica/peers/catchup.h"
#include "replica/peers/peer.h"

/* A peer that was away may hold what only its checkpoint has, and is about to offer it. When this node goes over to that, it takes
 * its own blocks from its log, which the others may just have got. So they stay for a moment. */
static bool may_offer(const struct peers *p, const struct peer *peer, uint64_t now_ms)
{
    return peer->here && now_ms - peer->met_ms < PEERS_SILENT_MS &&
           (!peer->heard_have || peer_is_ahead(p, peer) > 0);
}

/* True if this node may soon need all of its log itself. */
static bool needs_all(const struct peers *p, uint64_t now_ms)
{
    for (size_t i = 0; i < p->count; i++)
        if (may_offer(p, p->peer[i], now_ms))
            return true;
    return catchup_under_way(p, now_ms);
}

/* LSN from which on the peer needs the log. */
static uint64_t needed(const struct peer *peer)
{
    uint64_t lsn = sooner(peer->own.low, peer->relay.low);

    if (peer->without)
        return UINT64_MAX;
    return peer->sending.open ? sooner(lsn, peer->sending.low) : lsn;
}

/* NULL: there is no peer. */
static struct peer *furthest_behind(const struct peers *p)
{
    struct peer *last = NULL;

    for (size_t i = 0; i < p->count; i++)
        if (last == NULL || needed(p->peer[i]) < needed(last))
            last = p->peer[i];
    return last;
}

/* A peer that is away needs nothing more until it is back: without what goes now, the rest is of no use to it. */
static void lose_share(struct peer *peer, uint64_t lsn)
{
    log_warn(
        "peer %s: the disk has no room, so the log that was kept for this peer goes. It "
        "will be given a checkpoint",
        peer->config.name);
    feeds_pass(peer, lsn);
    peer->without = !peer->here;
    if (peer->without)
        catchup_leave(&peer->sending);
    else if (peer->sending.low < lsn)
        peer->sending.low = lsn;
}

void backlog_turn(struct peers *p, uint64_t now_ms)
{
    struct peer *last = furthest_behind(p);
    uint64_t lsn = node_wants_back(p->config.node);

    if (needs_all(p, now_ms)) {
        node_keep(p->config.node, 0);
        return;
    }
    if (last != NULL && needed(last) < lsn && !MUTANT(keep_shares)) {
        lose_share(last, lsn);
        last = furthest_behind(p);
    }
    node_keep(p->config.node, last != NULL ? needed(last) : UINT64_MAX);
}

uint64_t backlog_bytes(const struct peers *p, const struct peer *peer)
{
    const struct wal *wal = node_wal(p->config.node);
    uint64_t first = wal_first(wal), from = needed(peer), end = wal_mark(wal).lsn;

    from = from > first ? from : first;
    return from < end ? end - from : 0;
}
