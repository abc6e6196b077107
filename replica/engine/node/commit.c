/* replica/engine/node/commit.c: Takes requests, peers' blocks and etcd's responses into the log.
 * A commit seals a block, appends it, syncs, and only then applies it and responds. */
#include "replica/engine/node/internal.h"

#include <assert.h>

#include "common/base/log.h"
#include "common/request/call_report.h"
#include "common/request/refusal.h"
#include "replica/engine/block/forks.h"
#include "replica/engine/block/stream_mark.h"
#include "replica/engine/block/streams.h"
#include "replica/engine/core/call_reports.h"
#include "replica/engine/core/final_numbers.h"
#include "replica/engine/core/peer_rules.h"

/* ---- joining ---- */

/* The log is to say whether the node joins before anything stands in it that goes by that. Where it has no room for as
 * much, nothing else is appended either. */
static enum err log_joins(struct node *node, bool joins)
{
    const uint8_t record[BLOCK_JOINS_BYTES] = {BLOCK_JOINS, joins};
    enum err err;

    if (core_was_joining(node->core) == joins || wal_room(node->wal) < sizeof record)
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

    if (!core_is_open(node->core) || !core_was_joining(node->core))
        return ERR_OK;
    err = log_joins(node, false);
    if (err != ERR_OK || core_was_joining(node->core) || !core_has_unwritten(node->core))
        return err;
    assert(node_is_synced(node));
    return core_written(node->core, node->config.reply, node->config.reply_arg);
}

/* ---- requests ---- */

/* What a block may have, for core_count(). */
static size_t count_room(const struct node *node)
{
    return core_was_joining(node->core) ? 0 : wal_room(node->wal);
}

static void set_calendar(struct node *node, uint64_t wall_ms)
{
    if (node->calendar_s != wall_ms / 1000 || node->calendar_s == 0)
        node->calendar = calendar_at(wall_ms);
    node->calendar_s = wall_ms / 1000;
    core_set_calendar(node->core, &node->calendar);
}

/* Submits all counts of a report to one block. Without space for all, none that is new is stored. */
static enum err count_report(struct node *node, const struct msg_request *report,
                             uint64_t completion_id, struct node_time now)
{
    size_t space = count_room(node);

    if (!core_report_fits(node->core, report, space)) {
        const enum err err = node_commit(node, now);

        if (err != ERR_OK)
            return err;
        space =
            core_report_fits(node->core, report, count_room(node)) ? count_room(node) : 0;
    }
    core_submit_report(node->core, report, completion_id, space, node->config.reply,
                       node->config.reply_arg);
    return ERR_OK;
}

/* Returns true if it has refused the report, which Asterisk then retries. The writes that the node lacks
 * may include the check-out of the call's guest. A call that has just ended does not wait for them,
 * because it holds its phone's credit until it is reported. */
static bool postpone_report(struct node *node, const struct msg_request *report,
                            uint64_t completion_id, struct node_time now)
{
    enum { LATE_MS = 10 * 1000 };

    if (!core_is_behind(node->core) ||
        call_report_count_ms(report, now.wall_ms) + LATE_MS > now.wall_ms)
        return false;
    for (; report != NULL; report = report->next_count) {
        struct msg_response response = {.id = report->id};

        refusal_set(&response, REFUSAL_NOT_READY, 0);
        node->config.reply(node->config.reply_arg, completion_id, &response);
    }
    return true;
}

enum err node_count(struct node *node, const struct msg_request *request,
                    uint64_t completion_id, struct node_time now)
{
    struct msg_response response;
    enum core_verdict verdict;
    enum err err = log_member(node);

    if (err != ERR_OK)
        return err;
    core_set_time(node->core, now.mono_ms);
    node_set_wall(node, now);
    if (request->verb == VERB_LIMIT || request->is_report ||
        (request->verb == VERB_COUNT && msg_names_quota(request)))
        set_calendar(node, call_report_count_ms(request, now.wall_ms));
    if (request->is_report && postpone_report(node, request, completion_id, now))
        return ERR_OK;
    if (request->next_count != NULL)
        return count_report(node, request, completion_id, now);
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
    return !adoption_is_frozen(&node->adoption);
}

enum err node_log_joining(struct node *node)
{
    return takes_blocks(node) ? log_joins(node, true) : ERR_OK;
}

enum err node_receive(struct node *node, const uint8_t *bytes, size_t len, bool covered,
                      enum core_receive_result *taken)
{
    struct core_record record;
    enum err err;

    *taken = CORE_GAP;
    if (!takes_blocks(node))
        return ERR_OK;
    if (!core_is_open(node->core)) {
        err = log_joins(node, true);
        if (err != ERR_OK || !core_was_joining(node->core))
            return err;
    }
    /* As proof it is a byte longer; no node makes one that large. */
    if (len >= BLOCK_MAX || !has_room(node, 1, len + 1))
        return ERR_OK;
    *taken = core_receive(node->core, bytes, len, covered, &record);
    if (*taken == CORE_FAILED)
        return ERR_MEMORY;
    node->forked = node->forked || *taken == CORE_FORKED;
    return *taken == CORE_ACCEPTED || *taken == CORE_FORKED
               ? wal_append(node->wal, record.bytes, record.len)
               : ERR_OK;
}

static enum err take_proof(struct node *node, const uint8_t *bytes, size_t len,
                           enum core_receive_result *taken)
{
    struct core_record record[2];
    enum err err = ERR_OK;

    assert(takes_blocks(node));
    if (!has_room(node, 2, len))
        return ERR_OK;
    *taken = core_receive_proof(node->core, bytes, len, record);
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
                          uint64_t now_ms, enum core_receive_result *taken)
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
                         uint64_t now_ms, enum core_receive_result *taken)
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
    struct core_stats figures;
    enum err err;

    assert(core_stream_lost(node->core) && node_is_flushed(node));
    if (!core_stream_doubted(node->core) || wal_room(node->wal) < sizeof bytes)
        return ERR_OK;
    core_stats(node->core, &figures);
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
    stream_mark(&stream);
    core_new_stream(node->core, &stream);
    log_alarm("this node's stream was written to by another process with its key (a "
              "cloned machine or a resumed snapshot?): starting a new stream");
    return ERR_OK;
}

/* A sync for each message of each peer's would keep callers waiting behind it, while the next count brings one anyway. But
 * what the log itself has synced, at a segment's end, is applied at once. */
bool node_defers_sync(const struct node *node, uint64_t now_ms)
{
    return !core_gathered(node->core) && !node->hurry && !node->forked &&
           !core_stream_lost(node->core) && core_is_open(node->core) &&
           wal_mark(node->wal).lsn == node->synced_lsn &&
           core_gather_due(node->core) > now_ms &&
           now_ms - node->synced_ms < NODE_SHARE_MS;
}

void node_hurry(struct node *node)
{
    node->hurry = true;
}

bool node_must_seal(const struct node *node)
{
    return core_must_seal(node->core) && wal_room(node->wal) >= BLOCK_FIXED_MAX;
}

/* A node's first block makes it a member, which no longer waits to catch up with peers. Only a caller is reason enough for that,
 * with a count or with a running call. */
static bool writes_unasked(const struct node *node)
{
    return core_gathered(node->core) || core_has_joined(node->core) ||
           (core_is_open(node->core) &&
            (core_position(node->core).number > 0 || core_expects_counts(node->core)));
}

static void log_eviction(struct node *node)
{
    const char *name = core_take_evicted_quota(node->core);

    if (name != NULL)
        log_warn(
            "deleting the totals of quota %s and of all quotas whose date is as old: past dates have more keys than counters in section [log] of tally.conf allows. Raise it to keep more dates",
            name);
}

static enum err commit(struct node *node, struct node_time now)
{
    const uint8_t *bytes = NULL;
    size_t len;
    enum err err = ERR_OK;

    node_set_wall(node, now);
    core_gather_unasked(node->core, writes_unasked(node) ? count_room(node) : 0);
    log_eviction(node);
    if (!core_gathered(node->core) && !node_must_seal(node)) {
        /* Not where it merely has no peers for a moment: it joins on when they are back, also after a crash. */
        err = core_has_joined(node->core) ? log_joins(node, false) : ERR_OK;
    } else {
        core_merge_epochs(node->core);
        err = core_seal(node->core, now.wall_ms, &bytes, &len);
        if (err == ERR_OK)
            err = wal_append(node->wal, bytes, len);
    }
    if (err != ERR_OK || !core_has_unwritten(node->core))
        return err;
    err = wal_sync(node->wal);
    if (err != ERR_OK)
        return err;
    /* Nothing is applied or answered before it is durable. */
    assert(node_is_synced(node) && !core_gathered(node->core));
    node->commits++;
    node->synced_ms = now.mono_ms;
    node->synced_lsn = wal_mark(node->wal).lsn;
    node->hurry = false;
    return core_written(node->core, node->config.reply, node->config.reply_arg);
}

void node_respond(struct node *node, struct node_time now)
{
    core_set_time(node->core, now.mono_ms);
    core_respond(node->core, node->config.reply, node->config.reply_arg);
}

enum err node_flush(struct node *node, struct node_time now)
{
    enum err err;

    core_set_time(node->core, now.mono_ms);
    err = commit(node, now);
    if (err != ERR_OK)
        return err;
    assert(node_is_flushed(node));
    if (core_stream_lost(node->core))
        err = renew_stream(node);
    if (node->forked)
        search_forked(&node->search);
    node->forked = false;
    if (err != ERR_OK)
        return err;
    node_respond(node, now);
    return ERR_OK;
}

enum err node_commit(struct node *node, struct node_time now)
{
    if (!core_has_unwritten(node->core) || !node_defers_sync(node, now.mono_ms))
        return node_flush(node, now);
    node_respond(node, now);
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

bool node_etcd_request(struct node *node, struct node_time now,
                       struct kv_request *request)
{
    core_set_time(node->core, now.mono_ms);
    return core_etcd_request(node->core, request);
}

/* What the log has no room for is not taken down: the core reads it again later. */
enum err node_etcd_response(struct node *node, const struct kv_response *answer,
                            struct node_time now)
{
    static const struct kv_response unknown = {.outcome = KV_UNKNOWN};
    /* Blocks of others that wait for a sync share that of the notes. */
    enum err err = core_gathered(node->core) ? node_flush(node, now) : ERR_OK;

    if (err == ERR_OK)
        err = log_member(node);
    if (err != ERR_OK)
        return err;
    assert(!core_gathered(node->core));
    core_etcd_response(node->core,
                       wal_room(node->wal) >= CORE_ASSIGNMENTS_BYTES ? answer : &unknown);
    return node_flush(node, now);
}
