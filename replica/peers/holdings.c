#include "replica/peers/holdings.h"

#include <string.h>

#include "common/base/log.h"
#include "replica/block/mutant.h"
#include "replica/block/streams.h"
#include "replica/core/final.h"
#include "replica/core/peers.h"
#include "replica/peers/agreement.h"
#include "replica/peers/copies.h"
#include "replica/peers/peer.h"

/* Each start of a node that counts leaves a stream for ever, so there may be many thousands. A HAVE leaves out most of them:
 * those that have ended where the one after them says. Nor is each message a reason to look at them all:
 *   1. What the last HAVE said of a stream is kept (progress->said). What was concluded follows from the first block of the
 *      stream after it, which never changes. So it stands for as long as each HAVE says something of every stream that the
 *      last one named. Where one does not, the peer has lost something, and all is concluded anew.
 *   2. A progress is closed where the peer holds just what is held here, nothing is under way, and all before it was
 *      concluded. It is opened when the stream changes here or the peer says something else. Only open ones are looked at. */

/* What a HAVE comes to. */
struct compared {
    uint64_t now_ms;
    bool less;   /* the peer holds less of something than before */
    bool more;   /* or more */
    bool other;  /* or something else than is held here */
    bool untold; /* it does not know that a stream forks */
};

/* The peer's last block is another than ours of that number: the stream forks. Ours is the proof that it lacks. */
static void contradict(const struct peer *peer, struct progress *progress,
                       struct compared *compared)
{
    if (peer_takes_no_more(peer, progress) ||
        (progress->proof_ms != 0 &&
         compared->now_ms - progress->proof_ms < PEERS_PROOF_MS))
        return;
    progress->proof_ms = compared->now_ms;
    progress->have--;
    compared->less = true;
}

/* A peer says that a stream forks, or that there is more of it than is held here, or (other) that it ends otherwise. If it is
 * this run's, somebody else writes it, too. Few are begun on such a word alone; but all that is said of one that is given up
 * counts. */
static void heard_lost(struct peers *p, const struct id *stream, bool other,
                       uint64_t now_ms)
{
    struct core *core = node_core(p->config.node);

    if (!core_stream_lost(core) && p->renewed_ms != 0 &&
        now_ms - p->renewed_ms < PEERS_RENEW_MS)
        return;
    core_heard_lost(core, stream, other);
    if (core_stream_lost(core))
        p->renewed_ms = now_ms;
}

/* What follows from what the peer says of one stream. */
static void compare_stream(struct peers *p, struct peer *peer, struct progress *progress,
                           struct compared *compared)
{
    struct core *core = node_core(p->config.node);
    const struct id *stream = &progress->said.position.stream;
    const uint64_t number = progress->said.position.number;
    uint64_t held = core_held(core, stream);
    bool contradicts = core_heard(core, &progress->said);
    bool frozen = core_is_frozen(core, stream);

    compared->less = compared->less || number < progress->have;
    compared->more = compared->more || number > progress->have;
    if (number > progress->have)
        progress->gone = false;
    if (progress->passed != 0 && number + 1 >= progress->passed) {
        progress->passed = 0;
        compared->less = true; /* What was passed over can be sent now. */
    }
    compared->untold =
        compared->untold || (frozen && number > 0 && !peer_takes_no_more(peer, progress));
    compared->other = compared->other || number != held || contradicts;
    if (number > progress->have && progress->losses > 0) {
        progress->losses = 0;
        peer->own.retry_ms = peer->relay.retry_ms = 0; /* It goes on. */
    }
    if (number > progress->have || !MUTANT(grow_only))
        progress->have = number;
    if (number > held || contradicts)
        heard_lost(p, stream, contradicts, compared->now_ms);
    if (contradicts)
        contradict(peer, progress, compared);
    else
        progress->proof_ms = 0;
    if (progress->sent < progress->have)
        progress->sent = progress->have;
}

/* Among the ids of streams that fork stand two that are no stream's: one says up to which format the sender reads blocks, the
 * other which epoch it is in, so that a node that has just lost its disk begins no other one. A node of an earlier version
 * takes them for streams that it does not know. */
static struct id reads_id(uint8_t format)
{
    struct id id = {"tally reads"};

    id.byte[ID_BYTES - 1] = format;
    return id;
}

static bool tells_format(struct peer *peer, const struct id *id)
{
    struct id blank = reads_id(id->byte[ID_BYTES - 1]);

    if (!id_equal(&blank, id))
        return false;
    peer->reads = id->byte[ID_BYTES - 1];
    return true;
}

enum { EPOCH_WORD = ID_BYTES - sizeof(uint64_t) };
static const char epoch_word[EPOCH_WORD + 1] = "tally at";

static struct id epoch_id(uint64_t epoch)
{
    struct id id;
    struct writer w = writer_of(id.byte, sizeof id.byte);

    write_bytes(&w, epoch_word, EPOCH_WORD);
    write_u64(&w, epoch);
    return id;
}

static bool tells_epoch(struct core *core, struct peer *peer, const struct id *id)
{
    struct reader r = reader_of(id->byte + EPOCH_WORD, sizeof(uint64_t));

    if (memcmp(id->byte, epoch_word, EPOCH_WORD) != 0)
        return false;
    peer->epoch = read_u64(&r);
    core_heard_epoch(core, peer->epoch);
    return true;
}

static bool next_item(struct reader *r, struct stream_end *end)
{
    if (r->left == 0)
        return false;
    read_copy(r, end->position.stream.byte, ID_BYTES);
    end->position.number = read_u64(r);
    read_copy(r, end->hash.byte, HASH_BYTES);
    return true;
}

/* Take down what the HAVE names. *anew: it says that the peer has nothing of a stream of which it had something. */
static enum err take_named(struct peer *peer, struct reader items, bool *anew)
{
    struct progress *progress;
    struct stream_end end;

    while (next_item(&items, &end)) {
        progress = peer_progress(peer, &end.position.stream);
        if (progress == NULL)
            return ERR_MEMORY;
        *anew = *anew || (end.position.number == 0 && progress->said.position.number > 0);
        progress->said = end;
        progress->concluded = false;
        progress->round = peer->round;
    }
    return ERR_OK;
}

static bool is_said(const struct peer *peer, const struct progress *progress)
{
    return progress->concluded || progress->round == peer->round;
}

/* The streams before this one that the HAVE leaves out: each ends where the one after it says. */
static enum err conclude_before(const struct core *core, struct peer *peer,
                                const struct id *stream)
{
    const struct stream_end *before = core_before(core, stream);

    while (before != NULL) {
        const struct progress *known = peer_find_progress(peer, &before->position.stream);
        struct progress *progress;

        if (known != NULL && is_said(peer, known))
            break; /* And so is what is before it. */
        progress = peer_progress(peer, &before->position.stream);
        if (progress == NULL)
            return ERR_MEMORY;
        progress->said = *before;
        progress->concluded = true;
        before = core_before(core, &before->position.stream);
    }
    return ERR_OK;
}

/* Also from streams that were not yet held here when the peer named them. */
static enum err conclude(const struct core *core, struct peer *peer)
{
    enum err err = ERR_OK;

    for (const struct progress *progress = peer->open; progress != NULL && err == ERR_OK;
         progress = progress->open_after)
        if (is_said(peer, progress) && progress->said.position.number > 0)
            err = conclude_before(core, peer, &progress->said.position.stream);
    return err;
}

/* True if the HAVE says nothing of a stream that the last one named. */
static bool is_any_missing(const struct peer *peer)
{
    for (const struct progress *progress = peer->open; progress != NULL;
         progress = progress->open_after)
        if (!is_said(peer, progress) && progress->said.position.number > 0)
            return true;
    return false;
}

static void forget_said(struct peer *peer)
{
    peer_open_all(peer);
    for (struct progress *progress = peer->open; progress != NULL;
         progress = progress->open_after) {
        progress->said.position.number = 0;
        progress->concluded = false;
    }
}

/* First all that is named, for it goes before what is concluded. */
static enum err take_items(struct peers *p, struct peer *peer, struct reader items)
{
    const struct core *core = node_core(p->config.node);
    bool anew = !peer->heard_have;
    enum err err = take_named(peer, items, &anew);

    if (err == ERR_OK && !anew)
        err = conclude(core, peer);
    if (err != ERR_OK || (!anew && !is_any_missing(peer)))
        return err;
    forget_said(peer);
    err = take_named(peer, items, &anew);
    return err == ERR_OK ? conclude(core, peer) : err;
}

/* The streams that the peer has frozen; if this run's is one of them, it counts on in another. */
static enum err have_frozen(struct peers *p, struct peer *peer, struct reader ids,
                            uint64_t now_ms)
{
    struct progress *progress;
    struct id stream;

    while (ids.left > 0) {
        read_copy(&ids, stream.byte, sizeof stream.byte);
        if (tells_format(peer, &stream) ||
            tells_epoch(node_core(p->config.node), peer, &stream))
            continue;
        progress = peer_progress(peer, &stream);
        if (progress == NULL)
            return ERR_MEMORY;
        progress->frozen_round = peer->round;
        heard_lost(p, &stream, false, now_ms);
    }
    return ERR_OK;
}

/* Both hold the same blocks: then they have the same state, or one of them is wrong. */
static void compare(struct peers *p, struct peer *peer, const uint8_t *theirs)
{
    struct hash ours;
    bool differs;

    core_digest(node_core(p->config.node), &ours);
    differs = memcmp(ours.byte, theirs, HASH_BYTES) != 0 &&
              core_digests_compare(node_core(p->config.node), peer->reads);
    if (differs && !peer->figures.differs)
        log_alarm(
            "peer %s holds the same blocks, and has another state: compare `tallyctl counters` of both, "
            "and run `tallyctl verify` on both",
            peer->config.name);
    peer->figures.differs = differs;
}

/* The stream's next block for the peer: is it in the log? Only a feed that reads up to where the log ended when
 * it was found lacking can tell. */
static bool is_gone(const struct peers *p, const struct peer *peer,
                    const struct stream *stream, struct progress *progress)
{
    const struct core *core = node_core(p->config.node);
    const struct feed *feed = core_bears_own_key(core, &stream->end.position.stream)
                                  ? &peer->own
                                  : &peer->relay;
    uint64_t read = feed_read(feed);

    if (progress->proof_ms != 0 || peer_takes_no_more(peer, progress) ||
        progress->losses > 1)
        return false;
    if (progress->gone)
        return true;
    if (progress->sent >= stream->end.position.number) {
        progress->missing_lsn = 0;
    } else if (progress->missing_lsn == 0 || progress->missed != progress->sent) {
        progress->missing_lsn = wal_mark(node_wal(p->config.node)).lsn;
        progress->missed = progress->sent;
    } else {
        progress->gone = read >= progress->missing_lsn;
    }
    return progress->gone;
}

static void look_for_gone(struct peers *p, struct peer *peer)
{
    const struct streams *streams = core_streams(node_core(p->config.node));
    bool too_far = false;

    for (struct progress *progress = peer->open; progress != NULL;
         progress = progress->open_after) {
        const struct stream *stream =
            streams_find(streams, &progress->said.position.stream);

        too_far = (stream != NULL && is_gone(p, peer, stream, progress)) || too_far;
    }
    if (too_far && !peer->figures.too_far)
        log_info("peer %s lacks blocks that the log no longer has: offering a checkpoint",
                 peer->config.name);
    peer->figures.too_far = too_far;
}

/* What the HAVE does not name any more. */
static void forget_unnamed(const struct peers *p, struct peer *peer,
                           struct progress *progress, struct compared *compared)
{
    if (MUTANT(grow_only))
        return;
    if (progress->have > 0) {
        progress->have = 0; /* It was wiped: it must be believed. */
        compared->less = true;
    }
    if (core_held(node_core(p->config.node), &progress->said.position.stream) == 0)
        peer_remove_progress(peer, progress);
}

static void compare_streams(struct peers *p, struct peer *peer, struct compared *compared)
{
    struct progress *progress, *next;

    for (progress = peer->open; progress != NULL; progress = next) {
        next = progress->open_after;
        if (is_said(peer, progress))
            compare_stream(p, peer, progress, compared);
        else
            forget_unnamed(p, peer, progress, compared);
    }
}

/* True if the stream before this one is concluded, too. One that the HAVE names is concluded from here later, when that no
 * longer names it. */
static bool concludes_before(const struct core *core, struct peer *peer,
                             const struct id *stream)
{
    const struct stream_end *before = core_before(core, stream);
    const struct progress *progress =
        before != NULL ? peer_find_progress(peer, &before->position.stream) : NULL;

    return before == NULL || (progress != NULL && progress->concluded);
}

/* True if there is nothing to do for the stream until it changes here or the peer says something else of it. */
static bool is_settled(const struct core *core, struct peer *peer,
                       const struct progress *progress)
{
    const struct id *id = &progress->said.position.stream;

    return progress->concluded && progress->have == core_held(core, id) &&
           progress->sent == progress->have && progress->passed == 0 &&
           progress->losses == 0 && progress->proof_ms == 0 &&
           progress->missing_lsn == 0 && !progress->gone &&
           !peer_takes_no_more(peer, progress) && !core_is_frozen(core, id) &&
           concludes_before(core, peer, id);
}

static void close_settled(const struct core *core, struct peer *peer)
{
    struct progress *progress, *next;

    for (progress = peer->open; progress != NULL; progress = next) {
        next = progress->open_after;
        if (is_settled(core, peer, progress))
            peer_close(peer, progress);
    }
}

/* It may have been restarted because of them. */
static void forget_losses(struct peer *peer)
{
    for (struct progress *progress = peer->open; progress != NULL;
         progress = progress->open_after)
        progress->losses = 0;
}

static void tell_copies(struct peers *p, const struct peer *peer)
{
    const struct streams *streams = core_streams(node_core(p->config.node));

    for (const struct progress *progress = peer->open; progress != NULL;
         progress = progress->open_after) {
        const struct stream *stream =
            streams_find(streams, &progress->said.position.stream);

        if (stream != NULL)
            copies_tell_of(p, stream);
    }
}

enum err holdings_heard(struct peers *p, struct peer *peer,
                        const struct link_message *message, uint64_t now_ms)
{
    struct reader r = reader_of(message->payload, message->len);
    const uint8_t *digest = read_bytes(&r, HASH_BYTES);
    bool joins = read_bool(&r);
    uint32_t count = read_u32(&r);
    size_t items = (size_t)count * CORE_HAVE_ITEM;
    struct compared compared = {.now_ms = now_ms};
    bool first, cut;
    enum err err;

    if (r.bad || r.left < items || (r.left - items) % ID_BYTES != 0)
        return ERR_MALFORMED;
    /* HAVE comes every PEERS_REST_MS at least: what was sent while none came is lost, too. */
    cut = now_ms - peer->vector_ms >= PEERS_REST_MS + 2 * PEERS_IDLE_MS;
    peer->round++;
    peer->vector_ms = now_ms;
    peer->joins = joins;
    err = have_frozen(p, peer, reader_of(r.at + items, r.left - items), now_ms);
    if (err == ERR_OK && !peer_open_changed(p, peer))
        err = ERR_MEMORY;
    if (err == ERR_OK)
        err = take_items(p, peer, reader_of(r.at, items));
    if (err != ERR_OK)
        return err;
    compare_streams(p, peer, &compared);
    if (compared.more || peer_lacks(p, peer) == 0)
        peer->took_ms = now_ms;
    peer->alike = !compared.other && peer_lacks(p, peer) == 0;
    if (peer->alike)
        compare(p, peer, digest);
    if (compared.less || !peer->heard_have || cut)
        feeds_rewind(peer, compared.less);
    peer->untold = compared.untold;
    first = !peer->heard_have;
    peer->heard_have = true;
    if (first)
        forget_losses(peer);
    tell_copies(p, peer);
    agreement_heard(peer, node_core(p->config.node));
    feeds_acknowledge(peer, now_ms);
    look_for_gone(p, peer);
    close_settled(node_core(p->config.node), peer);
    return ERR_OK;
}

/* Name the streams that have ended, if the peer has nothing of the one after them: it cannot conclude where they end. held:
 * those of which it has something, for it concludes all before them from that. Otherwise those of which it has nothing, as
 * many as fit: it only sees from them how much it lacks. */
static void put_ended(const struct core *core, struct peer *peer, bool held,
                      struct writer *w)
{
    for (const struct progress *progress = peer->open; progress != NULL;
         progress = progress->open_after) {
        const struct stream_end *end = NULL;

        if (progress->have == 0 && !peer_takes_no_more(peer, progress))
            end = core_ended_before(core, &progress->said.position.stream);
        if (end == NULL || (peer_has(peer, &end->position.stream) > 0) != held)
            continue;
        if (!held && w->size - w->len < CORE_HAVE_ITEM)
            return;
        core_put_have(w, end);
    }
}

static void put_items(const struct peers *p, struct peer *peer, struct writer *w)
{
    const struct core *core = node_core(p->config.node);

    core_have(core, w);
    if (peer->heard_have && peer_open_changed(p, peer)) {
        put_ended(core, peer, true, w);
        put_ended(core, peer, false, w);
    } else {
        core_have_ended(core, w);
    }
}

void holdings_tell(struct peers *p, size_t i, uint64_t now_ms)
{
    const size_t head = HASH_BYTES + 1 + sizeof(uint32_t);
    uint8_t *at = p->payload + head;
    size_t room = sizeof p->payload - head, frozen;
    struct writer w = writer_of(p->payload, head), items;
    struct core *core = node_core(p->config.node);
    const struct id words[] = {reads_id(core_reads(core)), epoch_id(core_epoch(core))};
    struct hash digest;
    bool more;
    uint64_t unsaid;

    room -= sizeof words;
    frozen = core_frozen(core, at, room, &more); /* So much room do they need. */
    items = writer_of(at, room - frozen);
    put_items(p, p->peer[i], &items);
    core_frozen(core, at + items.len, frozen, &more);
    memcpy(at + items.len + frozen, words, sizeof words);
    if ((items.full || more) && log_limit_pass(&p->too_many, now_ms, &unsaid))
        log_alarm(
            "peers cannot be told of all streams: a node has begun thousands of which none goes on from the "
            "other; is it started from the same copy of its disk each time?");
    core_digest(core, &digest);
    write_bytes(&w, digest.byte, HASH_BYTES);
    write_u8(&w, !core_is_open(core));
    write_u32(&w, (uint32_t)(items.len / CORE_HAVE_ITEM));
    peer_send(p, i, LINK_HAVE, head + items.len + frozen + sizeof words);
    p->peer[i]->have_ms = now_ms;
    p->peer[i]->said_epoch = core_must_seal(core) ? 0 : core_epoch(core);
    p->peer[i]->said_lsn = wal_mark(node_wal(p->config.node)).lsn;
    p->peer[i]->wants_have = p->peer[i]->wants_have_now = false;
    p->peer[i]->unsaid_bytes = 0;
}
