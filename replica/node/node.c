#include "replica/node/node.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "replica/block/forks.h"
#include "replica/block/mutant.h"
#include "replica/block/streams.h"
#include "replica/core/checkpoint.h"
#include "replica/core/final.h"
#include "replica/core/peers.h"
#include "replica/log/holes.h"
#include "replica/node/adoption.h"
#include "replica/node/compaction.h"
#include "replica/node/preallocation.h"
#include "replica/node/recovery.h"
#include "replica/node/rejected_checkpoints.h"
#include "replica/node/search.h"

struct node {
    struct node_config config; /* its disk is the keeper's */
    struct retention *keeper;
    struct core *core;
    struct wal *wal;
    /* In the log. */
    struct holes holes;
    /* Each of these says itself where it is. */
    struct compaction kept;
    struct preallocation making;
    struct adoption adoption;
    struct refusals refusals;
    struct search search;
    /* When the last checkpoint was made. If that was before this run: when the run began, with wall_ms 0. */
    struct node_time made;
    /* The last commit, and where the log ended then. */
    uint64_t synced_ms, synced_lsn;
    /* True if somebody waits for what was taken since. */
    bool hurry;
    /* True if one half of a fork's proof was taken since: the search is for the other one. */
    bool forked;
    uint64_t recovered_blocks, commits;
};

enum err node_open(const struct node_config *config, struct node_time now,
                   struct node **node)
{
    struct node *n = calloc(1, sizeof *n);
    struct core_figures figures;
    struct recovery found;
    struct hash digest;
    enum err err;

    if (n == NULL)
        return ERR_MEMORY;
    n->config = *config;
    err = retention_open(config->disk, &config->keep, now.wall_ms, &n->keeper);
    if (err == ERR_OK) {
        n->config.disk = retention_disk(n->keeper);
        err = recovery_run(&n->config, &found);
        if (err != ERR_OK)
            retention_close(n->keeper);
    }
    if (err != ERR_OK) {
        free(n);
        return err;
    }
    *n = (struct node){.config = n->config,
                       .keeper = n->keeper,
                       .core = found.core,
                       .wal = found.wal,
                       .kept = found.kept,
                       .making.disk = n->config.disk,
                       .recovered_blocks = found.blocks,
                       .made.mono_ms = now.mono_ms};
    core_digest(n->core, &digest); /* Of all counters, before anybody waits for it. */
    core_figures(n->core, &figures);
    if (figures.streams > 0 && !config->rejoin &&
        (!core_joins(n->core) || MUTANT(forget_joining)))
        core_open(n->core); /* It has been a member before. */
    search_forked(&n->search);
    *node = n;
    return ERR_OK;
}

void node_close(struct node *node)
{
    retention_end(node->keeper);
    preallocation_close(&node->making);
    search_clear(&node->search);
    adoption_close(&node->adoption);
    wal_close(node->wal);
    core_free(node->core);
    retention_close(node->keeper);
    free(node);
}

/* ---- joining ---- */

/* The log is to say whether the node joins before anything stands in it that goes by that. Where it has no room for as
 * much, nothing else is appended either. */
static enum err log_joins(struct node *node, bool joins)
{
    const uint8_t record[BLOCK_JOINS_BYTES] = {BLOCK_JOINS, joins};
    enum err err;

    if (core_joins(node->core) == joins || wal_room(node->wal) < sizeof record)
        return ERR_OK;
    err = wal_append(node->wal, record, sizeof record);
    if (err == ERR_OK)
        err = wal_sync(node->wal);
    return err == ERR_OK ? core_replay(node->core, record, sizeof record) : err;
}

/* Before its first own count: from then on the node is a member, also while it has no peers. Writing that down also makes durable
 * what peers gave back and was put off. It is applied at once, since the next count may be in there. */
static enum err log_member(struct node *node)
{
    enum err err;

    if (!core_is_open(node->core) || !core_joins(node->core))
        return ERR_OK;
    err = log_joins(node, false);
    if (err != ERR_OK || core_joins(node->core) || !core_unwritten(node->core))
        return err;
    return core_written(node->core, node->config.reply, node->config.reply_arg);
}

/* ---- requests ---- */

/* What a block may have, for core_count(). */
static size_t count_room(const struct node *node)
{
    return core_joins(node->core) ? 0 : wal_room(node->wal);
}

enum err node_count(struct node *node, const struct msg_request *request,
                    uint64_t completion_id, struct node_time now)
{
    struct msg_response response;
    enum core_verdict verdict;
    enum err err = log_member(node);

    if (err != ERR_OK)
        return err;
    core_time(node->core, now.mono_ms);
    core_set_wall(node->core, now.wall_ms);
    verdict =
        core_submit(node->core, request, completion_id, count_room(node), &response);
    if (verdict == CORE_SEAL_FIRST) {
        err = node_commit(node, now);
        if (err != ERR_OK)
            return err;
        verdict =
            core_submit(node->core, request, completion_id, count_room(node), &response);
        assert(verdict != CORE_SEAL_FIRST);
    }
    if (verdict == CORE_RESPONDED)
        node->config.reply(node->config.reply_arg, completion_id, &response);
    return ERR_OK;
}

void node_get(const struct node *node, const struct msg_request *request,
              struct msg_response *response)
{
    core_read(node->core, request, response);
}

/* Whether so many records of so many bytes in all can go into the log, and what is gathered still behind them: that was
 * admitted because there was room for it. */
static bool has_room(const struct node *node, unsigned records, size_t bytes)
{
    size_t gathered = core_gathered_bytes(node->core);

    records += gathered > 0;
    return wal_has_room(node->wal, records * WAL_FRAME_HEADER + bytes + gathered);
}

/* May the log take blocks of peers? The new core may hold them already, and the log must go on from that. */
static bool takes_blocks(const struct node *node)
{
    return !adoption_is_settled(&node->adoption) || MUTANT(take_settled);
}

enum err node_receive(struct node *node, const uint8_t *bytes, size_t len, bool covered,
                      enum core_taken *taken)
{
    struct core_record record;
    enum err err;

    *taken = CORE_GAP;
    if (!takes_blocks(node))
        return ERR_OK;
    if (!core_is_open(node->core)) {
        err = log_joins(node, true);
        if (err != ERR_OK || !core_joins(node->core))
            return err;
    }
    /* As proof it is a byte longer; no node makes one that large. */
    if (len >= BLOCK_MAX || !has_room(node, 1, len + 1))
        return ERR_OK;
    *taken = core_receive(node->core, bytes, len, covered, &record);
    if (*taken == CORE_FAILED)
        return ERR_MEMORY;
    node->forked = node->forked || *taken == CORE_FORKED;
    return *taken == CORE_TAKEN || *taken == CORE_FORKED
               ? wal_append(node->wal, record.bytes, record.len)
               : ERR_OK;
}

static enum err take_proof(struct node *node, const uint8_t *bytes, size_t len,
                           enum core_taken *taken)
{
    struct core_record record[2];
    enum err err = ERR_OK;

    if (!has_room(node, 2, len))
        return ERR_OK;
    *taken = core_take_proof(node->core, bytes, len, record);
    if (*taken == CORE_FAILED)
        return ERR_MEMORY;
    for (unsigned i = 0; i < 2 && err == ERR_OK && *taken == CORE_FORKED; i++)
        err = wal_append(node->wal, record[i].bytes, record[i].len);
    return err;
}

/* Has its node signed it? And what was taken of its stream has to be in the log, or the search would be in vain: a half is
 * said again. */
static bool is_worth_a_search(const struct node *node, const struct block *half)
{
    const struct stream *stream = streams_find(core_streams(node->core), &half->stream);

    return stream != NULL &&
           stream->taken.position.number == stream->end.position.number &&
           block_signed(half, node->config.core.crypto, &stream->key);
}

/* What was found for it is taken when it is said again. */
static enum err take_half(struct node *node, const struct fork_half *half,
                          uint64_t now_ms, enum core_taken *taken)
{
    const struct fork_proof *proof = search_found(&node->search, half);
    enum err err = node_receive(node, half->bytes, half->len, false, taken);

    if (err != ERR_OK || *taken != CORE_HELD)
        return err;
    if (proof != NULL)
        return take_proof(node, proof->bytes, proof->len, taken);
    return search_may_begin(&node->search, half, now_ms) &&
                   is_worth_a_search(node, &half->block)
               ? search_half(&node->search, half, node->config.core.crypto, node->wal,
                             now_ms)
               : ERR_OK;
}

enum err node_take_proof(struct node *node, const uint8_t *bytes, size_t len,
                         uint64_t now_ms, enum core_taken *taken)
{
    struct fork_half half[2];
    unsigned count;

    *taken = CORE_GAP;
    if (!takes_blocks(node))
        return ERR_OK;
    if (fork_read(bytes, len, node->config.core.crypto, half, &count) == ERR_OK &&
        count == 1)
        return take_half(node, &half[0], now_ms, taken);
    return take_proof(node, bytes, len, taken);
}

/* What the next start is to know of this run's stream. Where the log has no room, it goes with the next checkpoint. */
static enum err log_doubt(struct node *node)
{
    uint8_t bytes[BLOCK_DOUBT_BYTES];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct core_figures figures;
    enum err err;

    if (!core_stream_doubted(node->core) || wal_room(node->wal) < sizeof bytes)
        return ERR_OK;
    core_figures(node->core, &figures);
    write_u8(&w, BLOCK_DOUBT);
    write_bytes(&w, figures.stream.byte, ID_BYTES);
    err = wal_append(node->wal, bytes, w.len);
    return err == ERR_OK ? wal_sync(node->wal) : err;
}

/* Somebody else has written to this run's stream: it is his as much as ours, so neither goes on with it. */
static enum err renew_stream(struct node *node)
{
    struct id stream;
    enum err err = log_doubt(node);

    if (err != ERR_OK)
        return err;
    node->config.random(&stream, sizeof stream);
    core_new_stream(node->core, &stream);
    log_alarm(
        "this node's stream was written to by another process with its key: a copied machine or a "
        "resumed snapshot? Going on with a new stream");
    return ERR_OK;
}

/* A sync for each message of each peer's would keep callers waiting behind it, while the next count brings one anyway. But
 * what the log itself has synced, at a segment's end, is applied at once. */
static bool shares(const struct node *node, uint64_t now_ms)
{
    return !core_gathered(node->core) && !node->hurry && !node->forked &&
           !core_stream_lost(node->core) && core_is_open(node->core) &&
           wal_mark(node->wal).lsn == node->synced_lsn &&
           core_gather_due(node->core) > now_ms &&
           (now_ms - node->synced_ms < NODE_SHARE_MS || MUTANT(share_for_ever));
}

void node_hurry(struct node *node)
{
    node->hurry = true;
}

/* True if a block is due though nothing is gathered: it says which epoch the node is in. */
static bool must_seal(const struct node *node)
{
    return core_must_seal(node->core) && wal_room(node->wal) >= BLOCK_FIXED_MAX;
}

/* A node's first block makes it a member, which no longer waits to catch up with peers. Only a caller is reason enough for that. */
static bool writes_unasked(const struct node *node)
{
    return core_gathered(node->core) || core_has_joined(node->core) ||
           (core_is_open(node->core) && core_position(node->core).number > 0);
}

static enum err commit(struct node *node, struct node_time now)
{
    const uint8_t *bytes = NULL;
    size_t len;
    enum err err = ERR_OK;

    core_set_wall(node->core, now.wall_ms);
    core_gather_unasked(node->core, writes_unasked(node) ? count_room(node) : 0);
    if (!core_gathered(node->core) && !must_seal(node)) {
        /* Not where it merely has no peers for a moment: it joins on when they are back, also after a crash. */
        err = core_has_joined(node->core) ? log_joins(node, false) : ERR_OK;
    } else {
        core_unite_epochs(node->core);
        err = core_seal(node->core, now.wall_ms, &bytes, &len);
        if (err == ERR_OK)
            err = wal_append(node->wal, bytes, len);
    }
    if (err != ERR_OK || !core_unwritten(node->core))
        return err;
    if (MUTANT(answer_before_sync))
        err = core_written(node->core, node->config.reply, node->config.reply_arg);
    if (err == ERR_OK && (bytes != NULL || !MUTANT(hold_unsynced)))
        err = wal_sync(node->wal);
    if (err != ERR_OK || MUTANT(answer_before_sync))
        return err;
    node->commits++;
    node->synced_ms = now.mono_ms;
    node->synced_lsn = wal_mark(node->wal).lsn;
    node->hurry = false;
    return core_written(node->core, node->config.reply, node->config.reply_arg);
}

static void answer(struct node *node, struct node_time now)
{
    core_time(node->core, now.mono_ms);
    core_respond(node->core, node->config.reply, node->config.reply_arg);
}

enum err node_flush(struct node *node, struct node_time now)
{
    enum err err;

    core_time(node->core, now.mono_ms);
    err = commit(node, now);
    if (err != ERR_OK)
        return err;
    if (core_stream_lost(node->core) && !MUTANT(keep_stream))
        err = renew_stream(node);
    if (node->forked)
        search_forked(&node->search);
    node->forked = false;
    if (err != ERR_OK)
        return err;
    answer(node, now);
    return ERR_OK;
}

enum err node_commit(struct node *node, struct node_time now)
{
    if (!core_unwritten(node->core) || !shares(node, now.mono_ms))
        return node_flush(node, now);
    answer(node, now);
    return ERR_OK;
}

enum err node_end_vote(struct node *node, const struct core_closing *wanted,
                       struct node_time now, enum status *status, bool *changed)
{
    enum err err = node_flush(node, now);

    *status = STATUS_UNKNOWN;
    *changed = false;
    if (err == ERR_OK)
        err = log_member(node);
    if (err != ERR_OK ||
        core_close(node->core, wanted, wal_room(node->wal), status) == CORE_RESPONDED)
        return err;
    *changed = true;
    return node_commit(node, now);
}

enum err node_retire(struct node *node, const struct core_retirement *wanted,
                     struct node_time now, enum status *status)
{
    enum err err = node_flush(node, now);

    *status = STATUS_UNKNOWN;
    if (err == ERR_OK)
        err = log_member(node);
    if (err != ERR_OK ||
        core_retire(node->core, wanted, wal_room(node->wal), status) == CORE_RESPONDED)
        return err;
    return node_commit(node, now);
}

/* ---- FINAL numbers ---- */

bool node_submit(struct node *node, struct node_time now, struct kv_request *request)
{
    core_time(node->core, now.mono_ms);
    return core_etcd_request(node->core, request);
}

/* What the log has no room for is not taken down: the core reads it again later. */
enum err node_etcd_response(struct node *node, const struct kv_answer *answer,
                            struct node_time now)
{
    static const struct kv_answer unknown = {.outcome = KV_UNKNOWN};
    /* Blocks of others that wait for a sync share that of the notes. */
    enum err err = core_gathered(node->core) ? node_flush(node, now) : ERR_OK;

    if (err == ERR_OK)
        err = log_member(node);
    if (err != ERR_OK)
        return err;
    core_etcd_response(node->core,
                       wal_room(node->wal) >= CORE_NOTES_BYTES ? answer : &unknown);
    return node_flush(node, now);
}

/* ---- checkpoints ---- */

/* True if there is anything in the log that the last checkpoint has not. */
static bool changed(const struct node *node)
{
    struct wal_mark end = wal_mark(node->wal);

    /* A log that only just got its first segment holds nothing yet. */
    return end.check != node->kept.last.mark.check;
}

/* True if one of the two checkpoints that are kept needs a place of the log that cannot be read. */
static bool needs_hole(const struct node *node)
{
    return holes_above(&node->holes, node->kept.before.mark.lsn) && !MUTANT(rely_on_rot);
}

static bool checkpoint_due(const struct node *node, uint64_t now_ms)
{
    if (node->kept.alone || needs_hole(node))
        return true;
    return changed(node) && (node->making.wanted ||
                             now_ms - node->made.mono_ms >= node->config.checkpoint_ms ||
                             wal_mark(node->wal).lsn - node->kept.last.mark.lsn >=
                                 node->config.checkpoint_bytes);
}

static enum err checkpoint_made(struct node *node, struct node_time now)
{
    enum err err = compaction_add(&node->kept, &node->making.mark);

    node->made = now;
    node->making.wanted = node->making.wanted && changed(node);
    return err;
}

enum err node_source(const struct node *node, struct checkpoint_source *source)
{
    *source = (struct checkpoint_source){0};
    if (node->kept.last.number == 0)
        return ERR_NOT_FOUND;
    return checkpoint_source_open(node->config.disk, node->kept.last.number, source);
}

void node_source_failed(struct node *node, uint64_t number)
{
    if (number != 0 && number == node->kept.last.number)
        compaction_lose_last(&node->kept);
}

uint64_t node_checkpoint(const struct node *node)
{
    return node->kept.last.number;
}

/* ---- going over to another node's checkpoint ---- */

enum err node_offer(struct node *node, uint8_t *state, size_t len,
                    const struct checkpoint_seal *seal, const struct hash *hash)
{
    if (node->adoption.phase != ADOPTION_NONE)
        return ERR_AGAIN;
    if (!core_trusts(node->core, &seal->maker) ||
        !checkpoint_sealed(node->config.core.crypto, hash, seal)) {
        log_alarm("a peer's checkpoint is not signed by a node of this cluster: refused");
        node->refusals.count++;
        return ERR_REFUSED;
    }
    return adoption_begin(&node->adoption, &node->config.core, node->wal, &node->holes,
                          state, len, seal, hash);
}

uint64_t node_refusals(const struct node *node)
{
    return node->refusals.count;
}

void node_offered_again(struct node *node, uint64_t now_ms)
{
    node->refusals.last_ms = now_ms;
}

static size_t slice(const struct node *node)
{
    return node->config.slice != 0 ? node->config.slice : NODE_SLICE;
}

/* True if the new core is as of the present. */
static bool is_level(const struct node *node)
{
    return adoption_is_level(&node->adoption) && !core_unwritten(node->core);
}

static enum err take_over(struct node *node, struct node_time now)
{
    char name[DISK_NAME_MAX + 1];
    enum err err;

    node->core = adoption_take_over(&node->adoption, node->core);
    search_forked(&node->search);
    err = checkpoint_made(node, now);
    node->kept.alone = true; /* The log does not lead to it from the one before. */
    node->refusals.stuck = NODE_GOES_ON;
    checkpoint_name(node->kept.last.number, name);
    log_info("went over to a peer's checkpoint, %s; blocks follow", name);
    return err;
}

/* Do a slice of it, if it is under way. */
static enum err adopt(struct node *node, struct node_time now)
{
    struct adoption *a = &node->adoption;
    bool refusable = a->phase < ADOPTION_FOLLOWS;
    enum err err = adoption_step(a, node->core, slice(node));

    if (err == ERR_OK && adoption_is_under_way(a) && core_stream_lost(node->core))
        err = node_flush(node, now);
    if (err == ERR_OK && adoption_has_arrived(a) && !core_unwritten(node->core))
        err = adoption_settle(a, node->core);
    if (err == ERR_OK && a->phase == ADOPTION_STANDS && is_level(node))
        return take_over(node, now);
    if (err == ERR_OK || err == ERR_MEMORY || err == ERR_IO || !refusable)
        return err;
    refusals_add(&node->refusals, err, core_adopt_stopped(a->core), now.mono_ms);
    adoption_refuse(a);
    return ERR_OK;
}

/* ---- making files ahead of time ---- */

/* What a make leads to that has ended. */
static enum err end_make(struct node *node, struct node_time now)
{
    switch (preallocation_end(&node->making, node->wal, now.mono_ms)) {
    case PREALLOCATION_SEGMENT:
        return wal_segment_made(node->wal);
    case PREALLOCATION_CHECKPOINT:
    case PREALLOCATION_RELIEF:
        return checkpoint_made(node, now);
    case PREALLOCATION_ADOPTED:
        adoption_stand(&node->adoption);
        return ERR_OK;
    default:
        return ERR_OK;
    }
}

static bool has_needless(const struct node *node)
{
    return compaction_has_needless(&node->kept, node->wal,
                                   adoption_needs(&node->adoption));
}

static enum err release(struct node *node, uint64_t now_ms)
{
    uint64_t first = wal_first(node->wal);
    enum err err =
        compaction_release(&node->kept, node->wal, adoption_needs(&node->adoption));

    if (wal_first(node->wal) != first)
        preallocation_hurry(&node->making, now_ms);
    return err;
}

/* Soon counts will be refused, because there is room neither for a segment nor for the checkpoint that would let old log go. */
static enum err make_room(struct node *node, uint64_t now_ms)
{
    struct preallocation *making = &node->making;
    uint64_t bytes = making->missed;
    bool made_room;
    enum err err;

    if (bytes == 0 || preallocation_is_under_way(making) || !making->lacks_segment ||
        !wal_nears_end(node->wal) || node_wants_back(node) > 0)
        return ERR_OK;
    making->missed = 0; /* Until the next one fails. */
    err = compaction_make_room(&node->kept, node->wal, adoption_needs(&node->adoption),
                               node->config.core.crypto, bytes, &made_room);
    if (made_room)
        preallocation_repeat_relief(making, now_ms);
    else
        preallocation_waive_relief(making);
    return err;
}

static bool needs_relief(struct node *node)
{
    if (node->making.state != PREALLOCATION_LACKS_ROOM ||
        node->kept.log == COMPACTION_COPIES)
        return false;
    if (node->kept.alone)
        return true;
    if (!has_needless(node) &&
        compaction_wants_relief(&node->kept, node->wal, adoption_needs(&node->adoption)))
        return true;
    preallocation_waive_relief(&node->making);
    return false;
}

/* Begin a draft of this core, which is as of the log's end. */
static enum err draft(struct node *node, enum preallocation_state as, struct core *core)
{
    const struct wal_mark end = wal_mark(node->wal);

    return preallocation_draft(&node->making, as, core, &end, node->kept.newest + 1,
                               &node->config.core);
}

/* The log tells of the adoption first, behind the last checkpoint, and the new core follows that, too. */
static enum err draft_adopted(struct node *node)
{
    if (!is_level(node))
        return ERR_OK;
    return node->adoption.told_lsn > node->kept.last.mark.lsn
               ? draft(node, PREALLOCATION_ADOPTED, node->adoption.core)
               : adoption_tell(&node->adoption, node->wal);
}

/* Begin the next draft, if one is due. */
static enum err draft_next(struct node *node, uint64_t now_ms)
{
    bool relief;

    if (node->adoption.phase == ADOPTION_STANDS)
        return ERR_OK;
    relief = needs_relief(node);
    if (adoption_is_under_way(&node->adoption) && !relief)
        return draft_adopted(node);
    return (relief || checkpoint_due(node, now_ms)) &&
                   !preallocation_lacks_room(&node->making, now_ms)
               ? draft(node, PREALLOCATION_CHECKPOINT, node->core)
               : ERR_OK;
}

static enum err start_make(struct node *node, uint64_t now_ms)
{
    enum err err = ERR_OK;

    /* make_room() lets log go for the next checkpoint: that comes first. */
    if (node->making.state == PREALLOCATION_LACKS_ROOM && node->kept.alone &&
        has_needless(node))
        return ERR_OK;
    /* A draft is of what is durable. If blocks were put off, the next call flushes them first: flush_due(). */
    if (node->making.draft == NULL && !core_unwritten(node->core))
        err = draft_next(node, now_ms);
    return err == ERR_OK ? preallocation_start(&node->making, node->wal) : err;
}

/* ---- what is not on the way of a count ---- */

/* True if blocks that were put off have waited long enough, or if what comes next works on a state that has them. */
static bool flush_due(const struct node *node, uint64_t now_ms)
{
    if (must_seal(node))
        return true;
    return core_unwritten(node->core) &&
           (!shares(node, now_ms) || adoption_is_under_way(&node->adoption) ||
            (node->making.draft == NULL &&
             (node->making.state == PREALLOCATION_LACKS_ROOM ||
              checkpoint_due(node, now_ms))));
}

static enum err go_on_searching(struct node *node, uint64_t now_ms)
{
    enum err err = search_turn(&node->search, node->core, node->wal, now_ms);

    return err == ERR_OK && search_goes_on(&node->search)
               ? search_step(&node->search, node->core, node->config.core.crypto,
                             &node->holes, slice(node))
               : err;
}

/* Each step may use what the one before it has brought about: a checkpoint that stands lets a new core take over, and old
 * log go; and only if no log can go, a checkpoint is made to let some go. */
static enum err maintain(struct node *node, struct node_time now)
{
    enum err err = end_make(node, now);

    if (err == ERR_OK)
        err = retention_turn(node->keeper, now.wall_ms);
    if (err == ERR_OK)
        err = preallocation_encode(&node->making, slice(node));
    if (err == ERR_OK)
        err = go_on_searching(node, now.mono_ms);
    if (err == ERR_OK)
        err = adopt(node, now);
    if (err == ERR_OK)
        err = release(node, now.mono_ms);
    if (err == ERR_OK)
        err = make_room(node, now.mono_ms);
    if (err == ERR_OK && preallocation_may_start(&node->making, node->wal, now.mono_ms))
        err = start_make(node, now.mono_ms);
    return err;
}

bool node_has_slice(const struct node *node)
{
    return preallocation_encodes(&node->making) || adoption_has_slice(&node->adoption) ||
           has_needless(node) || search_goes_on(&node->search);
}

static uint64_t next_make(const struct node *node, uint64_t now_ms)
{
    if (node_has_slice(node))
        return now_ms;
    if (preallocation_is_under_way(&node->making))
        return UINT64_MAX; /* Its end calls. */
    if (node->making.state != PREALLOCATION_NOTHING)
        return preallocation_retry_ms(&node->making, node->wal);
    return changed(node) ? node->made.mono_ms + node->config.checkpoint_ms : UINT64_MAX;
}

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* When node_maintain() is to be called next. */
static uint64_t next_turn(const struct node *node, uint64_t now_ms)
{
    uint64_t next_ms = next_make(node, now_ms);

    next_ms = earlier(next_ms, core_due(node->core));
    next_ms = earlier(next_ms, core_gather_due(node->core));
    next_ms = earlier(next_ms, search_due(&node->search));
    next_ms = earlier(next_ms, holes_due(&node->holes));
    return core_unwritten(node->core) ? earlier(next_ms, node->synced_ms + NODE_SHARE_MS)
                                      : next_ms;
}

enum err node_maintain(struct node *node, struct node_time now, uint64_t *next_ms)
{
    bool flushes = flush_due(node, now.mono_ms);
    enum err err = ERR_OK;

    assert(!core_gathered(node->core));
    if (flushes)
        err = node_flush(node, now);
    if (err == ERR_OK)
        err = maintain(node, now);
    if (err == ERR_OK)
        answer(node, now);
    holes_turn(&node->holes, node->wal, now.mono_ms);
    refusals_turn(&node->refusals, now.mono_ms);
    /* After a flush peers are to hear of it at once. */
    *next_ms = flushes ? now.mono_ms : next_turn(node, now.mono_ms);
    return err;
}

void node_want_checkpoint(struct node *node)
{
    node->making.wanted = changed(node);
}

bool node_busy(const struct node *node)
{
    return preallocation_is_under_way(&node->making) || core_unwritten(node->core) ||
           (node->making.state == PREALLOCATION_NOTHING &&
            (node->making.wanted || node->making.draft != NULL ||
             adoption_is_under_way(&node->adoption)));
}

bool node_short(const struct node *node)
{
    return !node->making.full && wal_room(node->wal) < BLOCK_MAX;
}

/* ---- looking ---- */

struct position node_position(const struct node *node)
{
    return core_position(node->core);
}

const struct wal *node_wal(const struct node *node)
{
    return node->wal;
}

void node_keep(struct node *node, uint64_t lsn)
{
    compaction_need(&node->kept, lsn);
}

uint64_t node_wants_back(const struct node *node)
{
    return node->making.lacks_segment && wal_nears_end(node->wal)
               ? compaction_for_peers(&node->kept, node->wal,
                                      adoption_needs(&node->adoption))
               : 0;
}

enum err node_read(struct node *node, struct wal_reader *r, struct wal_frame *frame)
{
    return holes_next(&node->holes, r, frame);
}

void node_set_limits(struct node *node, size_t items_max, uint64_t checkpoint_bytes,
                     uint64_t checkpoint_ms)
{
    node->config.core.items_max =
        items_max; /* For a core that takes the place of this one. */
    node->config.checkpoint_bytes = checkpoint_bytes;
    node->config.checkpoint_ms = checkpoint_ms;
    core_set_items_max(node->core, items_max);
}

void node_set_format(struct node *node, uint8_t format)
{
    node->config.core.format = format;
    core_set_format(node->core, format);
}

void node_set_keep(struct node *node, const struct retention_limits *keep)
{
    retention_set_limits(node->keeper, keep);
}

struct core *node_core(struct node *node)
{
    return node->core;
}

void node_figures(const struct node *node, struct node_figures *figures)
{
    const struct hole *hole = holes_told(&node->holes);

    core_figures(node->core, &figures->core);
    figures->damaged = hole != NULL;
    if (hole != NULL)
        wal_place(node->wal, hole->from, figures->damaged_file, &figures->damaged_offset);
    figures->end = wal_mark(node->wal);
    figures->first = wal_first(node->wal);
    figures->checkpoint = node->kept.last.number;
    figures->checkpoint_lsn = node->kept.last.mark.lsn;
    figures->checkpoint_wall_ms = node->made.wall_ms;
    figures->recovered_blocks = node->recovered_blocks;
    figures->commits = node->commits;
    memcpy(figures->stays, node->kept.stays, sizeof figures->stays);
    figures->full = node->making.full;
    figures->stuck = node->refusals.stuck;
    figures->stuck_stream = node->refusals.stream;
}
