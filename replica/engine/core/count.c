/* replica/engine/core/count.c: The counters component. Deduplicates and admits counts,
 * and builds the pending block. */
#include "common/request/warning.h"
#include "replica/engine/core/closed_counters.h"
#include "replica/engine/core/core.h"

#include <assert.h>
#include <string.h>

#include "common/request/refusal.h"
#include "replica/engine/core/final_numbers.h"
#include "replica/engine/core/parts.h"

/* Converts `heard`, the last log block that the requesting worker knew of, to a position
 * in the order of all blocks that this node wrote. Returns false if this log does not
 * contain that block. */
static bool find_heard_position(const struct core *core, const struct position *heard,
                                struct own_position *position)
{
    const struct stream *stream;

    *position = (struct own_position){0};
    if (id_is_zero(&heard->stream))
        return true;
    stream = streams_find(&core->streams, &heard->stream);
    if (stream == NULL || stream->own == 0 || heard->number > stream->end.position.number)
        return false;
    *position = (struct own_position){stream->own, heard->number};
    return true;
}

/* Returns true if the request's absence from the deduplication table proves that it was
 * never counted. It does not if entries newer than request->heard (the last log block
 * that the sender knew of) have been evicted, or if this log lacks that block, because
 * the disk was wiped or restored. Voters are never evicted. */
static bool is_provably_new(const struct core *core, const struct msg_request *request)
{
    struct own_position position;

    return find_heard_position(core, &request->heard, &position) &&
           (request->votes ||
            !own_position_before(position, requests_reach(core->requests)));
}

/* Returns true if the deduplication entry `known` stems from an earlier request with the
 * same id, rather than from a first attempt at this one. In the latter case the request
 * is a resend, and the entry lies after the last log block that the worker knew of when
 * it first sent the request. */
static bool was_counted_earlier(const struct core *core, const struct request *known,
                                const struct msg_request *request)
{
    struct own_position heard;

    return !request->resent || (find_heard_position(core, &request->heard, &heard) &&
                                !own_position_before(heard, known->place));
}

/* Returns true if the request has the same counter and amount as `known`. A vote always
 * matches: a voter may choose another candidate, but stays counted for the first. */
static bool matches_request(const struct request *known,
                            const struct msg_request *request)
{
    return request->votes ||
           (known->value == request->amount &&
            known->item->key_len == request->name_len &&
            memcmp(known->item->key, request->name, request->name_len) == 0);
}

struct own_position core_gathering_place(const struct core *core)
{
    const struct stream *own = streams_find(&core->streams, &core->config.stream);

    return (struct own_position){own != NULL ? own->own : core->streams.own_count + 1,
                                 core->sealed_end.position.number + 1};
}

/* Sets the timeout for a FINAL number, and what happens when it expires, from the request
 * or else from this node's settings. A maximum holds only for FINAL numbers, so it implies
 * late=fail, unless the caller does not wait at all and so could never get one. */
static void set_number_wait(const struct core *core, const struct msg_request *request,
                            struct wait *wait)
{
    wait->number_ms = request->waits ? request->wait_ms : core_number_wait(core);
    wait->late_fails =
        request->late_fails || (!request->late_provisional &&
                                (core_late_fails(core) ||
                                 (request->max_kind == MAX_HARD && wait->number_ms > 0)));
}

static enum core_verdict respond_with(struct msg_response *response, enum status status)
{
    response->status = status;
    return CORE_RESPONDED;
}

static enum core_verdict refuse(struct msg_response *response, enum refusal cause)
{
    refusal_set(response, cause, 0);
    return CORE_RESPONDED;
}

static enum core_verdict respond_with_first(const struct core *core,
                                            const struct request *first,
                                            const struct wait *wait,
                                            struct msg_response *response)
{
    *response = core_known_answer(core, first, wait);
    return CORE_RESPONDED;
}

/* Several nodes may have counted the same request id. Returns the deduplication entry of
 * the one that was first, if this node has it, and otherwise `known`, this node's own
 * entry. */
static const struct request *first_count_of(const struct core *core,
                                            const struct request *known)
{
    const struct request *first =
        known->shared ? shared_requests_first(core->known, &known->id) : NULL;

    return first != NULL && !first->elsewhere ? first : known;
}

static enum core_verdict handle_retry(struct core *core, const struct request *known,
                                      const struct msg_request *request,
                                      uint64_t completion_id,
                                      struct msg_response *response)
{
    const struct request *first = first_count_of(core, known);
    struct wait wait = {.completion_id = completion_id,
                        .item = known->item,
                        .asked = request->id,
                        .id = known->id,
                        .number = known->number,
                        .max = request->max,
                        .place = known->place,
                        .again = true,
                        .repeat = was_counted_earlier(core, known, request),
                        .final = known->state == NUMBER_FINAL};

    set_number_wait(core, request, &wait);
    response->repeat = wait.repeat || known->elsewhere;
    /* Reject a request id that is reused for another counter or amount. If another node
     * counted the id first and its log block has not arrived, only known->other (set from
     * etcd) tells that its counter or amount differs from this node's. */
    if (first == known && known->other ? matches_request(known, request)
                                       : !matches_request(first, request))
        return respond_with(response, STATUS_ERROR);
    if (known->state == NUMBER_GONE && first != known)
        return respond_with_first(core, first, &wait, response);
    /* Respond immediately: the deduplication entry `known` could be evicted during a
     * wait. */
    if (known->state == NUMBER_GONE)
        return respond_with(response, STATUS_UNKNOWN);
    /* The original request is not durable yet but may still be counted, so the retry
     * waits for the same write. */
    if (own_position_before(core_last_position(core), known->place))
        return waits_add(&core->unwritten_waits, &wait)
                   ? CORE_WAITS
                   : respond_with(response, STATUS_UNKNOWN);
    if (!core_is_copied(core, known->place))
        return core_add_wait(core, &wait) ? CORE_WAITS
                                          : respond_with(response, STATUS_UNKNOWN);
    if (core_add_numbered(core, &wait))
        return CORE_WAITS;
    if (known->state != NUMBER_FINAL && core_takes_final_only(core, &wait) &&
        core_place_status(core, known->place) == STATUS_PROVISIONAL)
        return respond_with(response, STATUS_UNKNOWN);
    response->number = known->number;
    response->total = known->state == NUMBER_FINAL ? core_numbered_total(core, known)
                                                   : known->item->total;
    return respond_with(response, known->state == NUMBER_FINAL
                                      ? STATUS_FINAL
                                      : core_place_status(core, known->place));
}

/* Responds to a voter who was counted on another node, or too long ago to be in the
 * deduplication table. The vote's FINAL number may still be on its way to this node. */
static enum core_verdict handle_duplicate_vote(struct core *core, struct wait *wait,
                                               struct msg_response *response)
{
    wait->again = wait->repeat = wait->elsewhere = true;
    /* Saved because the vote's voters may be deleted during the wait. */
    wait->number = response->number;
    if (response->status == STATUS_PROVISIONAL && core_add_numbered(core, wait))
        return CORE_WAITS;
    if (response->status == STATUS_PROVISIONAL && core_takes_final_only(core, wait))
        *response = (struct msg_response){
            .id = response->id, .status = STATUS_UNKNOWN, .repeat = true};
    return CORE_RESPONDED;
}

/* Returns true if etcd has yet to decide which node counted the request first, and thus
 * its number. */
static bool awaits_etcd(const struct core *core, const struct request *first)
{
    return first->state == NUMBER_OPEN && first->place.number == core_epoch(core) &&
           core_callers_wait(core);
}

static struct group *add_group(struct core *core, const struct op *op, const char *key)
{
    struct group *group = &core->groups[core->group_count++];

    assert(core->group_count <= GATHER_MAX);
    *group = (struct group){.component = op->component,
                            .key = key,
                            .key_len = op->key_len,
                            .before = op->before};
    core->gathered_bytes += BLOCK_GROUP_MAX;
    if (op->key_len > NAME_MAX_BYTES)
        core->gathered_bytes += op->key_len - NAME_MAX_BYTES;
    return group;
}

/* Copies a string into storage that lasts until the pending block is sealed. */
static const char *keep_string(struct core *core, const char *bytes, size_t len)
{
    char *kept = core->strings + core->strings_len;

    assert(core->strings_len + len <= sizeof core->strings);
    memcpy(kept, bytes, len);
    core->strings_len += len;
    return kept;
}

static void add_op(struct core *core, struct group *group, const struct op *op)
{
    const uint32_t index = core->gathered_count++;
    struct gathered *new = &core->gathered[index];

    assert(index < GATHER_MAX);
    if (group->count++ > 0)
        core->gathered[group->last].next = index + 1;
    else
        group->first = index;
    group->last = index;
    if (op_format(op) > core->gathered_format)
        core->gathered_format = op_format(op);
    new->id = op->id;
    new->value = op->value;
    new->kind = op->kind;
    new->next = 0;
    new->text_len = op->text_len;
    new->text = keep_string(core, op->text, op->text_len);
    core->gathered_bytes += BLOCK_OP_MAX - TAG_MAX_BYTES + op->text_len;
}

void core_gather(struct core *core, const struct op *op, struct item *item)
{
    assert(op->component == COMPONENT_COUNTER);
    if (item->mark != core->group_mark) {
        item->mark = core->group_mark;
        item->group = core->group_count;
        add_group(core, op, item->key);
    }
    assert(item->group < core->group_count && core->groups[item->group].key == item->key);
    add_op(core, &core->groups[item->group], op);
}

void core_write(struct core *core, const struct op *op)
{
    uint32_t *bucket = &core->written_ids[written_id_bucket(&op->id)];

    /* Counter ops must go through core_gather(), which groups them by counter. */
    assert(op->component != COMPONENT_COUNTER && op_format(op) != 0);
    add_op(core, add_group(core, op, keep_string(core, op->key, op->key_len)), op);
    core->gathered[core->gathered_count - 1].same_bucket = *bucket;
    *bucket = core->gathered_count;
}

bool core_fits(const struct core *core, size_t ops, size_t space)
{
    return BLOCK_FIXED_MAX + core->gathered_bytes +
               ops * (BLOCK_GROUP_MAX + BLOCK_OP_MAX) <=
           (space < BLOCK_MAX ? space : BLOCK_MAX);
}

/* Returns true if the count would take the total above request->max. If there is a max,
 * also stores the current total in *response. */
static bool exceeds_max(const struct core *core, const struct msg_request *request,
                        struct msg_response *response)
{
    if (request->max_kind != MAX_HARD)
        return false;
    response->total =
        counters_admitted_total(core_counters(core), request->name, request->name_len);
    response->number = response->total;
    return response->total > request->max - request->amount;
}

/* Responds to a count that counters_admit() rejected with `status`. */
static enum core_verdict refuse_unadmitted(const struct core *core,
                                           const struct msg_request *request,
                                           enum status status,
                                           struct msg_response *response)
{
    const int64_t total =
        counters_admitted_total(core_counters(core), request->name, request->name_len);

    if (status == STATUS_UNAVAILABLE)
        return refuse(response, REFUSAL_NO_MEMORY);
    if (status != STATUS_DENIED)
        return respond_with(response, status);
    /* One increment cannot overflow a counter that is at 0, so a denial at 0 means that
     * the node has too many counters. */
    if (total != 0)
        refusal_set(response, REFUSAL_TOTAL_RANGE, total);
    else
        refusal_set(response, REFUSAL_COUNTER_LIMIT, (int64_t)core_names_max(core));
    return CORE_RESPONDED;
}

/* Admits a request that has not been counted before, and adds it to the pending block. */
static enum core_verdict count_new(struct core *core, const struct msg_request *request,
                                   struct wait *wait, size_t space,
                                   struct msg_response *response)
{
    const size_t ids = request->shared || request->votes;
    const bool shared = ids > 0 && core_epoch(core) > 0;
    struct op op = {.component = COMPONENT_COUNTER,
                    .kind = request->votes ? OP_VOTE
                            : shared       ? OP_ADD_SHARED
                                           : OP_ADD,
                    .key = request->name,
                    .key_len = request->name_len,
                    .text = request->tag,
                    .text_len = request->tag_len,
                    .id = wait->id,
                    .value = request->amount,
                    .epoch = core_epoch(core),
                    .format = BLOCK_FORMAT};
    struct item *item;
    enum status status;

    assert(core_is_open(core));
    if (exceeds_max(core, request, response))
        return respond_with(response, STATUS_DENIED);
    /* A count is never withdrawn, so one that cannot get its number would waste it. */
    if (request->max_kind == MAX_HARD && core_takes_final_only(core, wait) &&
        !core_callers_wait(core))
        return refuse(response, REFUSAL_NO_FINAL_NUMBERS);
    /* A vote reserves a second op, for this node's copy of the secret that pseudonymises
     * voters. */
    if (!core_fits(core, request->votes ? 2 : 1, space))
        return core->unwritten > 0 ? CORE_SEAL_FIRST
                                   : refuse(response, REFUSAL_DISK_FULL);
    if ((shared && core->gathered_shared + ids > FINAL_IDS_MAX) ||
        core->unwritten + core->fresh.count >= CORE_UNWRITTEN_MAX)
        return core->unwritten > 0 ? CORE_SEAL_FIRST
                                   : refuse(response, REFUSAL_OVERLOADED);
    if (!waits_add(&core->unwritten_waits, wait))
        return refuse(response, REFUSAL_NO_MEMORY);
    status = counters_admit(core_counters(core), &op, &item);
    if (status != STATUS_FINAL) {
        waits_drop_last(&core->unwritten_waits);
        return refuse_unadmitted(core, request, status, response);
    }
    op.before = item->total + (item->reserved - op.value);
    core_remember(core, &op, item, wait->place);
    core_gather(core, &op, item);
    waits_last(&core->unwritten_waits)->item = item;
    waits_last(&core->unwritten_waits)->number = op.before + op.value;
    core->unwritten++;
    core->gathered_shared += ids;
    return CORE_WAITS;
}

static enum core_verdict count(struct core *core, const struct msg_request *request,
                               uint64_t completion_id, size_t space,
                               struct msg_response *response)
{
    struct wait wait = {.completion_id = completion_id,
                        .asked = request->id,
                        .id = request->id,
                        .max = request->max,
                        .place = core_gathering_place(core)};
    const struct request *known, *first;

    *response = (struct msg_response){.id = request->id};
    set_number_wait(core, request, &wait);
    if (!core_resolve_request_id(core, request, &wait.id))
        return refuse(response, REFUSAL_NO_VOTER_SECRET);
    known = requests_find(core->requests, &wait.id);
    if (known != NULL)
        return handle_retry(core, known, request, completion_id, response);
    if (!core_is_open(core))
        return refuse(response, REFUSAL_NOT_READY);
    if (request->votes)
        wait.item = core_find_vote(core, &wait.id, response);
    if (wait.item != NULL)
        return handle_duplicate_vote(core, &wait, response);
    first = request->shared && !request->votes
                ? shared_requests_first(core->known, &wait.id)
                : NULL;
    if (first != NULL && !first->elsewhere && !matches_request(first, request))
        return respond_with(response, STATUS_ERROR);
    if (first != NULL && !awaits_etcd(core, first))
        return respond_with_first(core, first, &wait, response);
    response->closed = (request->votes && core_vote_is_closed(core, &wait.id)) ||
                       core_counter_denies(core, request);
    if (response->closed)
        return respond_with(response, STATUS_DENIED);
    if (!is_provably_new(core, request))
        return respond_with(response, STATUS_UNKNOWN);
    if (!core_copies_available(core)) {
        core_refuse_for_copies(core, response);
        return CORE_RESPONDED;
    }
    return count_new(core, request, &wait, space, response);
}

enum core_verdict core_count(struct core *core, const struct msg_request *request,
                             uint64_t completion_id, size_t space,
                             struct msg_response *response)
{
    const enum core_verdict verdict =
        count(core, request, completion_id, space, response);

    if (verdict == CORE_RESPONDED)
        core_keep_below(request->max, response);
    if ((request->late_fails || request->wait_ms > 0) && !request->correction &&
        core_status(core) == STATUS_PROVISIONAL &&
        !giver_row(core_giver(core))->uses_etcd)
        warning_report(
            WARNING_IGNORED, request->name, request->name_len,
            "wait and late have no effect, because a cluster without etcd has no "
            "FINAL numbers: set up etcd, or remove them");
    return verdict;
}

const struct component counters_component = {
    .name = "counters",
    .store = &counters_store,
    .verbs = {&verb_specs[VERB_COUNT], &verb_specs[VERB_GET]},
    .read = core_get,
    .submit = core_count,
    .check = counters_check,
    .apply = core_apply_to_counter};
