/* replica/core/entries/limits.c: at most so many calls at the same time, and at most so many counts in some time.
 *
 * Write first, then look. A caller puts his share, and ranks it above all that his node has seen. The node answers once all nodes
 * agree. Then they all see the same shares below his, and he is refused if these leave no room for him.
 *
 * A place lasts while a worker names its call again and again. So nobody has to tell that a worker, or its Asterisk, has died.
 * A count of a quota lasts until a time, or for ever. */
#include <string.h>

#include "replica/block/mutant.h"
#include "replica/core/entries/limit_index.h"
#include "replica/core/internal.h"

enum {
    FOLD_MAX = 16,   /* counts that become one at a time */
    FOLD_REACH = 64, /* neighbours on each side that are looked at for that */
    DROPS_MAX = 3,   /* entries of one share that are dropped at a time */
    LOOK_MS = 1000,  /* from one look at the queues to the next */
    LOOKS_MAX = 512, /* shares in one look: callers wait meanwhile */
};

/* The first limit leaves an entry under this key for ever. It shows that all members can read limits, also after a restart during
 * which one of them is away. */
static const char used_key[] = "limits";

static struct ordered_map *state_of(const struct core *core)
{
    return core_held_by(core, COMPONENT_LIMITS);
}

static enum lease_kind kind_of(const struct msg_request *request)
{
    return request->verb == VERB_COUNT || request->verb == VERB_GET ? LEASE_QUOTA
                                                                    : LEASE_SLOT;
}

/* ---- what is taken ---- */

static bool has_ended(const struct core *core, uint64_t ends_ms)
{
    return ends_ms != 0 && ends_ms <= core_wall(core) && !MUTANT(count_for_ever);
}

/* True if the places of this stream do not count: its node has been silent for so long that its calls are taken to be over. */
static bool is_lost(const struct core *core, const struct limit_name *name,
                    const struct id *stream)
{
    return name->key[0] == LEASE_SLOT && core_is_silent(core, stream) &&
           !MUTANT(wait_for_the_dead);
}

struct taken {
    int64_t amount;
    bool sure; /* no place was left out as lost */
};

static struct taken add_up(const struct core *core, const struct limit_name *name,
                           const struct lease_sum *sum)
{
    uint64_t amount = 0;
    bool sure = true;

    for (; sum != NULL; sum = sum->next)
        if (is_lost(core, name, &sum->stream))
            sure = false;
        else if (!has_ended(core, sum->ends_ms))
            amount += sum->amount;
    return (struct taken){(int64_t)least(amount, TOTAL_MAX), sure};
}

static struct taken taken_of(const struct core *core, const struct limit *limit)
{
    return limit != NULL ? add_up(core, limit->name, limit->sums)
                         : (struct taken){0, true};
}

/* What the shares above this one take. Few came after a new one. */
static int64_t taken_above(const struct core *core, const struct lease *lease)
{
    uint64_t amount = 0;

    while ((lease = lease->above) != NULL)
        if (!is_lost(core, lease->limit->name, &lease->at.stream) &&
            !has_ended(core, lease->ends_ms))
            amount += (uint64_t)lease->amount;
    return (int64_t)least(amount, TOTAL_MAX);
}

/* A quota begins again at 0 when the time since its first count has passed. */
static uint64_t end_of(const struct core *core, const struct limit *limit,
                       const struct msg_request *request)
{
    uint64_t ends_ms = request->for_ms > 0 ? core_wall(core) + request->for_ms : 0;

    for (const struct lease_sum *sum = limit != NULL ? limit->sums : NULL; sum != NULL;
         sum = sum->next)
        if (sum->ends_ms != 0 && !has_ended(core, sum->ends_ms) && !MUTANT(slide_quota))
            ends_ms = ends_ms == 0 ? sum->ends_ms : least(ends_ms, sum->ends_ms);
    return ends_ms;
}

/* ---- questions ---- */

static void look(const struct core *core, const struct msg_request *request,
                 struct msg_response *response)
{
    const struct lease_key key = lease_key_of(request, kind_of(request));

    *response =
        (struct msg_response){.id = request->id, .status = entries_status(core, request)};
    response->number = response->total =
        taken_of(core, limit_index_limit(limit_index_of(state_of(core)), &key)).amount;
}

static bool is_leaving(const struct lease *lease)
{
    return lease->queue >= QUEUE_GIVEN_UP;
}

/* gather() drops it. Until then it is taken like any other: a crash would bring it back. */
static void give_up(const struct core *core, struct lease *lease)
{
    struct limit_index *s = limit_index_of(state_of(core));

    if (!is_leaving(lease))
        limit_index_queue(s, lease, QUEUE_GIVEN_UP);
    s->due_ms = 0;
}

static void deny(const struct core *core, const struct msg_request *request,
                 struct msg_response *response)
{
    struct limit_name *name =
        limit_index_add_name(limit_index_of(state_of(core)), kind_of(request),
                             request->name, request->name_len);

    response->status = STATUS_DENIED;
    if (name == NULL)
        return;
    name->refused++;
    name->refused_ms = core_wall(core);
    name->max = request->max > 0 ? request->max : 0;
    name->keyed = request->of.len > 0;
}

static void put(struct core *core, const char *key, uint8_t key_len, struct entry entry,
                const struct lease_text *text)
{
    char bytes[LEASE_TEXT_MAX];
    struct op op;

    entry.text = bytes;
    entry.text_len = lease_text_write(text, bytes);
    op = entries_put(COMPONENT_LIMITS, OP_PUT, key, key_len, &entry);
    core_write(core, &op);
}

static void drop(struct core *core, struct lease *lease)
{
    const struct lease_key key = lease_key(lease);

    entries_drop_seen(core, COMPONENT_LIMITS, key.bytes, key.len, DROPS_MAX);
    limit_index_queue(limit_index_of(state_of(core)), lease, QUEUE_DROPPED);
}

/* Only a faulty peer can bring the ranks to the highest that an op has room for. */
static uint64_t next_rank(struct limit_index *s)
{
    s->top_rank = least(s->top_rank + 1, INT64_MAX);
    return s->top_rank;
}

static void put_share(struct core *core, const struct msg_request *request,
                      const struct lease_key *key)
{
    struct limit_index *s = limit_index_of(state_of(core));
    const bool counts = kind_of(request) == LEASE_QUOTA;
    const struct lease_text text = {.amount = counts ? request->amount : 1,
                                    .max = request->max > 0 ? request->max : 0,
                                    .since_s = core_wall(core) / 1000,
                                    .call = request->text};
    const struct entry entry = {
        .id = request->id,
        .when_ms = MUTANT(rank_first) ? 1 : next_rank(s),
        .ends_ms = counts ? end_of(core, limit_index_limit(s, key), request) : 0};

    if (!s->marked &&
        ordered_map_get(state_of(core), used_key, sizeof used_key - 1).bytes == NULL)
        put(core, used_key, sizeof used_key - 1, (struct entry){.id = request->id},
            &(struct lease_text){.amount = 1});
    s->marked = true;
    if (s->sure_rank == 0 && core_has_met_all(core))
        s->sure_rank = entry.when_ms;
    put(core, key->bytes, key->len, entry, &text);
}

/* The same call or request has its share already. A question that is sent again is judged again. A new one keeps the share, even above max. */
static enum core_verdict ask_again(struct core *core, const struct msg_request *request,
                                   const struct lease *lease, uint64_t completion_id,
                                   struct msg_response *response)
{
    struct msg_request again = *request;

    again.held = !request->resent;
    return core_await_again(core, &again, completion_id, &lease->at, response);
}

static enum core_verdict take(struct core *core, const struct msg_request *request,
                              uint64_t completion_id, size_t room,
                              struct msg_response *response)
{
    const struct lease_key key = lease_key_of(request, kind_of(request));
    struct lease *mine = limit_index_find(limit_index_of(state_of(core)), &key);
    const int64_t amount = request->verb == VERB_COUNT ? request->amount : 1;
    const int64_t max = request->max > 0 ? request->max : TOTAL_MAX;
    enum core_verdict verdict = CORE_RESPONDED;

    if (mine != NULL && !is_leaving(mine) && !has_ended(core, mine->ends_ms) &&
        !MUTANT(take_twice))
        return ask_again(core, request, mine, completion_id, response);
    if (mine != NULL && !has_ended(core, mine->ends_ms))
        response->number = response->total -= mine->amount;
    if (response->total > max - amount)
        deny(core, request, response);
    else if (request->verb == VERB_COUNT &&
             !entries_have_room(core, COMPONENT_LIMITS, key.bytes, key.len))
        response->status = STATUS_DENIED;
    else if (!entries_lack_room(core, DROPS_MAX + 2, room, response, &verdict)) {
        if (mine != NULL && mine->queue != QUEUE_DROPPED)
            drop(core, mine);
        put_share(core, request, &key);
        verdict = core_await(core, request, completion_id, response);
    }
    return verdict;
}

/* Of all places of the call, or of the one that the question names. */
static void free_places(const struct core *core, const struct msg_request *request)
{
    const struct limit_index *s = limit_index_of(state_of(core));
    const struct lease_key key = lease_key_of(request, LEASE_SLOT);
    const struct limit *limit = limit_index_limit(s, &key);

    for (struct lease *lease = limit_index_of_call(s, &request->id); lease != NULL;
         lease = lease->same_id)
        if (request->name_len == 0 || lease->limit == limit)
            give_up(core, lease);
}

static enum core_verdict change(struct core *core, const struct msg_request *request,
                                uint64_t completion_id, size_t room,
                                struct msg_response *response)
{
    look(core, request, response);
    if (request->verb == VERB_FREE && request->name_len == 0)
        response->status = core_status(core);
    if (request->verb == VERB_COUNT && (request->amount <= 0 || request->votes))
        response->status = STATUS_ERROR;
    if (!status_has_number(response->status) ||
        (request->verb == VERB_LIMIT && request->max <= 0))
        return CORE_RESPONDED;
    /* What the call asked a moment ago is in the index once it is written. */
    if (core_gathers(core, &request->id) && !MUTANT(miss_gathered))
        return CORE_SEAL_FIRST;
    if (request->verb != VERB_FREE)
        return take(core, request, completion_id, room, response);
    free_places(core, request);
    return CORE_RESPONDED;
}

/* The call still lasts. */
static void keep_places(const struct core *core, const struct msg_request *request)
{
    struct limit_index *s = limit_index_of(state_of(core));

    for (struct lease *lease = limit_index_of_call(s, &request->id); lease != NULL;
         lease = lease->same_id)
        if (lease->queue == QUEUE_SLOTS && !MUTANT(forget_calls))
            limit_index_queue(s, lease, QUEUE_SLOTS);
}

static void look_or_keep(const struct core *core, const struct msg_request *request,
                         struct msg_response *response)
{
    if (request->verb != VERB_RENEW) {
        look(core, request, response);
        return;
    }
    keep_places(core, request);
    *response = (struct msg_response){.id = request->id, .status = core_status(core)};
}

/* A node that was restored from a backup has forgotten places, and ranks new ones below them until it has met its peers. So such a
 * share is only sure to fit if all of them fit. */
static bool may_have_jumped(const struct core *core, const struct lease *lease,
                            int64_t max, int64_t taken)
{
    const uint64_t sure_rank = limit_index_of(state_of(core))->sure_rank;

    return max > 0 && taken > max && core_trusted_count(core) > 0 &&
           (sure_rank == 0 || lease->rank < sure_rank) && !MUTANT(trust_rank);
}

static void settle(const struct core *core, const struct msg_request *request,
                   struct msg_response *response)
{
    const struct lease_key key = lease_key_of(request, kind_of(request));
    struct lease *mine = limit_index_find(limit_index_of(state_of(core)), &key);
    struct taken taken;
    bool fits;

    /* The call has ended, or this repeats a question that was refused. */
    if (mine == NULL || is_leaving(mine)) {
        response->status =
            mine != NULL && request->verb == VERB_COUNT ? STATUS_DENIED : STATUS_UNKNOWN;
        return;
    }
    taken = taken_of(core, mine->limit);
    response->total = taken.amount;
    response->number = taken.amount;
    /* A call that passes the line again is not told its rank, so thousands of younger places need not be looked at. */
    if (!request->held || request->verb != VERB_LIMIT || taken.amount > request->max)
        response->number -= taken_above(core, mine);
    response->repeat = request->held;
    fits = request->max <= 0 || response->number <= request->max || MUTANT(look_first);
    if (!fits && !request->held) {
        response->number = response->total -= mine->amount;
        deny(core, request, response);
        if (!MUTANT(keep_refused))
            give_up(core, mine);
    } else if (!fits || !taken.sure ||
               may_have_jumped(core, mine, request->max, taken.amount)) {
        response->status = STATUS_PROVISIONAL;
    }
    if (request->held && request->verb == VERB_LIMIT)
        response->number = response->total;
}

/* ---- what is over ---- */

static bool may_fold(const struct core *core, const struct lease *lease,
                     const struct lease *with)
{
    const struct stream *stream = streams_find(core_streams(core), &lease->at.stream);

    /* Only its own node folds a count: two nodes would each add the sum. */
    return lease->queue == QUEUE_COUNTS && lease->ends_ms == with->ends_ms &&
           lease->came_ms + core_quota_ids_ms(core) <=
               limit_index_of(state_of(core))->awake_ms &&
           stream != NULL && (core_own_key(core, &stream->key) || MUTANT(fold_any));
}

/* Make one count of this one and its old neighbours. The sum has the lowest rank of them, so it is below all that they were. */
static void fold(struct core *core, struct lease *lease)
{
    struct lease *parts[FOLD_MAX], *at = lease;
    struct lease_text sum = {.max = lease->limit->name->max};
    struct lease_key key;
    size_t count = 0;

    for (size_t i = 0; i < FOLD_REACH && at != lease->limit->leases; i++)
        at = at->below;
    for (size_t i = 0; i <= 2 * (size_t)FOLD_REACH && at != NULL && count < FOLD_MAX;
         i++, at = at->above)
        if (may_fold(core, at, lease) && at->amount <= TOTAL_MAX - sum.amount) {
            parts[count++] = at;
            sum.amount += at->amount;
        }
    if (count < 2)
        return;
    for (size_t i = 0; i < count; i++)
        drop(core, parts[i]);
    key = lease_key(parts[0]);
    put(core, key.bytes, key.len,
        (struct entry){.id = parts[0]->owner.id,
                       .when_ms = parts[0]->rank,
                       .ends_ms = lease->ends_ms},
        &sum);
}

/* The share has waited in its queue for long enough. It leaves the queue's head. */
static void look_at(struct core *core, struct lease *lease)
{
    const enum lease_queue queue = lease->queue;
    const bool ours = entries_is_ours(core, &lease->at) || MUTANT(free_others);

    if (queue >= QUEUE_GIVEN_UP ||
        (ours && (queue == QUEUE_SLOTS ? !MUTANT(keep_orphans)
                                       : has_ended(core, lease->ends_ms)))) {
        drop(core, lease);
        return;
    }
    limit_index_queue(limit_index_of(state_of(core)), lease, queue);
    if (ours && queue == QUEUE_COUNTS)
        fold(core, lease);
}

/* NULL: no share has waited for long enough. A dropped one is still here if its key had more entries than were dropped. */
static struct lease *find_due(const struct core *core, const struct limit_index *s)
{
    const uint64_t wait_ms[QUEUES] = {[QUEUE_SLOTS] = LEASE_TTL_MS,
                                      [QUEUE_COUNTS] = core_quota_ids_ms(core),
                                      [QUEUE_DROPPED] = LOOK_MS};

    for (size_t i = QUEUES; i-- > 0;)
        if (s->queue[i] != NULL && s->queue[i]->queued_ms + wait_ms[i] <= s->awake_ms)
            return s->queue[i];
    return NULL;
}

static void gather(struct core *core, size_t room)
{
    struct limit_index *s = limit_index_of(state_of(core));
    const uint64_t now_ms = core_now(core),
                   passed_ms = now_ms - least(s->looked_ms, now_ms);
    struct lease *lease;
    size_t looks = 0;

    /* A process that stood still has not heard its workers: their calls may go on. */
    if (room > 0)
        s->awake_ms +=
            MUTANT(expire_asleep) ? passed_ms : least(passed_ms, 2 * (uint64_t)LOOK_MS);
    s->looked_ms = now_ms;
    while ((lease = find_due(core, s)) != NULL && looks < LOOKS_MAX &&
           entries_fit(
               core, lease->queue == QUEUE_COUNTS ? FOLD_MAX * DROPS_MAX + 1 : DROPS_MAX,
               room)) {
        look_at(core, lease);
        looks++;
    }
    s->due_ms =
        lease != NULL && (looks > 0 || core_gathered(core)) ? now_ms : now_ms + LOOK_MS;
}

static uint64_t due(const struct core *core)
{
    const struct limit_index *s = limit_index_of(state_of(core));

    return s->limits != NULL ? s->due_ms : UINT64_MAX;
}

/* ---- for people ---- */

static bool next(const struct core *core, const char *key, uint8_t key_len,
                 struct listed *item)
{
    struct lease_key found;
    struct ordered_map_cursor at;
    const struct lease *lease;
    const struct stream *stream;
    struct entries_cursor c;
    struct lease_text text;
    struct entry entry;

    if (!ordered_map_next(state_of(core), key, key_len, &at))
        return false;
    *item = (struct listed){.key = at.key, .key_len = at.key_len, .hidden = true};
    if (at.key_len <= ID_BYTES || at.key_len > sizeof found.bytes)
        return true;
    found.len = at.key_len;
    memcpy(found.bytes, at.key, at.key_len);
    lease = limit_index_find(limit_index_of(state_of(core)), &found);
    c = entries_of(state_of(core), at.key, at.key_len);
    if (lease == NULL || has_ended(core, lease->ends_ms) ||
        is_lost(core, lease->limit->name, &lease->at.stream) ||
        !entries_next(&c, &entry) || !lease_text_read(entry.text, entry.text_len, &text))
        return true;
    stream = streams_find(core_streams(core), &lease->at.stream);
    item->hidden = false;
    item->value = text.call;
    item->ends_ms = lease->ends_ms;
    item->since_ms = text.since_s * 1000;
    item->max = text.max;
    item->amount = lease->limit->name->key[0] == LEASE_QUOTA ? lease->amount : 0;
    if (stream != NULL)
        item->node = (struct msg_text){stream->name, stream->name_len};
    return true;
}

static struct core_limit figures_of(const struct core *core,
                                    const struct limit_name *name)
{
    const bool is_quota = name->key[0] == LEASE_QUOTA;

    return (struct core_limit){.name = name->key + 1,
                               .is_quota = is_quota,
                               .keyed = name->keyed,
                               .slots_used =
                                   is_quota ? 0 : add_up(core, name, name->sums).amount,
                               .max = name->max,
                               .refused = name->refused,
                               .refused_ms = name->refused_ms};
}

size_t core_limits(const struct core *core, struct core_limit *limits, size_t size)
{
    const struct limit_name *name = limit_index_of(state_of(core))->names;
    size_t count = 0;

    /* The newest first: old ones may be those of days that are over. */
    if (name != NULL)
        name = ELMT_FROM_HH(name->hh.tbl, name->hh.tbl->tail);
    for (; name != NULL && count < size; name = name->hh.prev)
        limits[count++] = figures_of(core, name);
    return count;
}

int64_t core_slots_used(const struct core *core, const char *name, size_t len)
{
    const struct limit_name *found =
        limit_index_name(limit_index_of(state_of(core)), LEASE_SLOT, name, len);

    return found != NULL ? figures_of(core, found).slots_used : 0;
}

/* True if this count or get is one of a quota, and not of a counter. */
static bool is_quota(const struct core *core, const struct msg_request *request)
{
    if (request->of.len > 0 || request->for_ms > 0)
        return request->verb == VERB_COUNT || request->verb == VERB_GET;
    return request->verb == VERB_GET && limit_index_of(state_of(core))->limits != NULL &&
           limit_index_name(limit_index_of(state_of(core)), LEASE_QUOTA, request->name,
                            request->name_len) != NULL &&
           counters_find(core_counters(core), request->name, request->name_len) == NULL;
}

const struct component limits_component = {
    .name = "limits",
    .store = &limit_index_store,
    .verbs = {&verb_rows[VERB_LIMIT], &verb_rows[VERB_FREE], &verb_rows[VERB_RENEW]},
    .reads = READS_LIMITS,
    .takes = is_quota,
    .read = look_or_keep,
    .submit = change,
    .settle = settle,
    .next = next,
    .check = entries_check,
    .apply = entries_apply,
    .gather = gather,
    .due = due};
