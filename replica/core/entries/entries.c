#include "replica/core/entries/entries.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replica/block/mutant.h"
#include "replica/core/entries/key_counts.h"
#include "replica/core/internal.h"

/* Bytes of an encoded one, at most. */
enum { ENTRY_MAX = 1 + ID_BYTES + 10 + ID_BYTES + 10 + 10 + 10 + 1 + UINT8_MAX };

/* ---- the entries of a key, as bytes ---- */

static void encode(struct writer *w, const struct entry *e)
{
    write_u8(w, e->kind);
    write_bytes(w, e->at.stream.byte, ID_BYTES);
    write_varint(w, e->at.number);
    write_bytes(w, e->id.byte, ID_BYTES);
    write_varint(w, e->when_ms);
    if (e->kind == OP_CLAIM)
        write_varint(w, e->asked_ms);
    write_varint(w, e->ends_ms);
    write_u8(w, e->text_len);
    write_bytes(w, e->text, e->text_len);
}

static bool decode(struct reader *r, struct entry *e)
{
    if (r->left == 0)
        return false;
    e->kind = read_u8(r);
    read_copy(r, e->at.stream.byte, ID_BYTES);
    e->at.number = read_varint(r);
    read_copy(r, e->id.byte, ID_BYTES);
    e->when_ms = read_varint(r);
    e->asked_ms = e->kind == OP_CLAIM ? read_varint(r) : e->when_ms;
    e->ends_ms = read_varint(r);
    e->text_len = read_u8(r);
    e->text = (const char *)read_bytes(r, e->text_len);
    return !r->bad;
}

/* Above 0 if a ranks above b. */
static int rank_order(const struct entry *a, const struct entry *b)
{
    int order = (a->when_ms > b->when_ms) - (a->when_ms < b->when_ms);

    if (order == 0)
        order = (a->kind == OP_PUT) - (b->kind == OP_PUT);
    if (order == 0 && a->kind == OP_CLAIM && b->kind == OP_CLAIM)
        order = (a->asked_ms < b->asked_ms) - (a->asked_ms > b->asked_ms);
    if (order == 0)
        order = memcmp(a->id.byte, b->id.byte, ID_BYTES);
    /* Two with one id are of different blocks. */
    if (order == 0)
        order = memcmp(a->at.stream.byte, b->at.stream.byte, ID_BYTES);
    return order != 0 ? order
                      : (a->at.number > b->at.number) - (a->at.number < b->at.number);
}

/* Only what this version would have written. */
static bool is_good(const uint8_t *bytes, uint32_t len)
{
    struct reader r = reader_of(bytes, len);
    struct entry e, last = {.kind = OP_PUT};

    for (bool first = true; decode(&r, &e); first = false) {
        if (e.kind < OP_PUT || e.kind > OP_CLAIM || e.at.number == 0 ||
            (!first && rank_order(&last, &e) <= 0))
            return false;
        last = e;
    }
    return reader_done(&r);
}

/* ---- looking ---- */

static struct reader all_of(const struct ordered_map *state, const char *key,
                            uint8_t key_len)
{
    struct ordered_map_value value = ordered_map_get(state, key, key_len);

    return reader_of(value.bytes, value.len);
}

struct entries_cursor entries_of(const struct ordered_map *state, const char *key,
                                 uint8_t key_len)
{
    return (struct entries_cursor){all_of(state, key, key_len)};
}

bool entries_next(struct entries_cursor *cursor, struct entry *entry)
{
    while (decode(&cursor->reader, entry))
        if (entry->kind != OP_DROP)
            return true;
    return false;
}

bool entries_find(const struct ordered_map *state, const char *key, uint8_t key_len,
                  const struct id *id, struct entry *entry)
{
    struct entries_cursor c = entries_of(state, key, key_len);

    while (entries_next(&c, entry))
        if (id_equal(&entry->id, id))
            return true;
    return false;
}

/* ---- changes ---- */

/* What a change of a key does: one entry goes, and one comes. */
struct change {
    const struct entry *less, *more; /* NULL: none */
    bool found;                      /* `less` was there */
};

/* They name the same entry: an entry and its drop do. */
static bool is_same(const struct entry *a, const struct entry *b)
{
    return (a->kind == OP_DROP) == (b->kind == OP_DROP) && id_equal(&a->id, &b->id) &&
           a->at.number == b->at.number && id_equal(&a->at.stream, &b->at.stream);
}

/* False without memory: nothing has changed. */
static bool change(struct ordered_map *state, const struct op *op, struct change *change)
{
    struct reader r = all_of(state, op->key, op->key_len);
    const size_t size = r.left + ENTRY_MAX;
    uint8_t *bytes = malloc(size);
    struct writer w = writer_of(bytes, size);
    const struct entry *more = change->more;
    struct entry e;
    bool done;

    if (bytes == NULL)
        return false;
    while (decode(&r, &e)) {
        if (more != NULL && rank_order(more, &e) > 0) {
            encode(&w, more);
            more = NULL;
        }
        if (change->less != NULL && is_same(&e, change->less))
            change->found = true;
        else
            encode(&w, &e);
    }
    if (more != NULL)
        encode(&w, more);
    assert(!w.full);
    done = ordered_map_set(state, op->key, op->key_len, bytes, (uint32_t)w.len);
    free(bytes);
    return done;
}

/* True if that block is applied here, or is being applied. */
static bool is_here(const struct core *core, const struct position *at,
                    const struct origin *from)
{
    return core_held(core, &at->stream) >= at->number ||
           (id_equal(&at->stream, &from->at.stream) && at->number <= from->at.number);
}

/* Another node may have dropped the entry, too; and two drops that wait are as good as one. */
static bool apply_drop(struct core *core, struct ordered_map *state, const struct op *op,
                       const struct origin *from)
{
    struct entry drop = {.kind = OP_DROP, .id = op->id, .at.number = (uint64_t)op->value},
                 entry;

    memcpy(drop.at.stream.byte, op->text, ID_BYTES);
    entry = drop;
    entry.kind = OP_PUT;
    if (is_here(core, &drop.at, from) || MUTANT(drop_early))
        return change(state, op, &(struct change){.less = &entry});
    return change(state, op, &(struct change){.less = &drop, .more = &drop});
}

bool entries_apply(struct core *core, const struct op *op, const struct origin *from)
{
    struct ordered_map *state = core_held_by(core, op->component);
    const struct entry new = {.at = from->at,
                              .id = op->id,
                              .when_ms = (uint64_t)op->before,
                              .asked_ms = op->kind == OP_CLAIM ? from->stamp_ms
                                                               : (uint64_t)op->before,
                              .ends_ms = (uint64_t)op->value,
                              .kind = op->kind,
                              .text_len = op->text_len,
                              .text = op->text},
                       drop = {.kind = OP_DROP, .at = from->at, .id = op->id};
    struct change waiting = {.less = &drop};

    if (op->kind == OP_DROP)
        return apply_drop(core, state, op, from);
    /* If its drop was here first, nothing is left of either. */
    return change(state, op, &waiting) &&
           (waiting.found || change(state, op, &(struct change){.more = &new}));
}

enum err entries_check(const struct op *op)
{
    const char *zero = memchr(op->key, '\0', op->key_len);

    if (op->format < FORMAT_ENTRIES || op->kind < OP_PUT || op->kind > OP_CLAIM)
        return ERR_VERSION;
    if (op->key_len > ENTRIES_KEY_MAX || op->value < 0 || op->before < 0 ||
        !name_valid(op->key, zero != NULL ? (size_t)(zero - op->key) : op->key_len))
        return ERR_MALFORMED;
    return op->kind != OP_DROP || (op->text_len == ID_BYTES && op->value > 0)
               ? ERR_OK
               : ERR_MALFORMED;
}

struct op entries_put(uint8_t component, enum op_kind kind, const char *key,
                      uint8_t key_len, const struct entry *entry)
{
    return (struct op){.component = component,
                       .kind = (uint8_t)kind,
                       .key = key,
                       .key_len = key_len,
                       .text = entry->text,
                       .text_len = entry->text_len,
                       .id = entry->id,
                       .value = (int64_t)entry->ends_ms,
                       .before = (int64_t)entry->when_ms};
}

struct op entries_drop(uint8_t component, const char *key, uint8_t key_len,
                       const struct entry *entry)
{
    return (struct op){.component = component,
                       .kind = OP_DROP,
                       .key = key,
                       .key_len = key_len,
                       .text = (const char *)entry->at.stream.byte,
                       .text_len = ID_BYTES,
                       .id = entry->id,
                       .value = (int64_t)entry->at.number};
}

/* ---- questions ---- */

uint8_t entries_key(const struct msg_request *request, char key[ENTRIES_KEY_MAX])
{
    memcpy(key, request->name, request->name_len);
    if (request->of.len == 0)
        return request->name_len;
    key[request->name_len] = '\0';
    memcpy(key + request->name_len + 1, request->of.bytes, request->of.len);
    return (uint8_t)(request->name_len + 1 + request->of.len);
}

enum status entries_status(const struct core *core, const struct msg_request *request)
{
    if (!name_valid(request->name, request->name_len))
        return STATUS_ERROR;
    return core_is_open(core) ? core_status(core) : STATUS_UNAVAILABLE;
}

bool entries_is_repeat(struct core *core, uint8_t component,
                       const struct msg_request *request, uint64_t completion_id,
                       struct msg_response *response, enum core_verdict *verdict)
{
    char key[ENTRIES_KEY_MAX];
    const uint8_t key_len = entries_key(request, key);
    struct entry e;

    if (entries_find(core_held_by(core, component), key, key_len, &request->id, &e) &&
        !MUTANT(write_twice))
        *verdict = core_await_again(core, request, completion_id, &e.at, response);
    else if (core_gathers(core, &request->id))
        *verdict = core_await(core, request, completion_id, response);
    else
        return false;
    return true;
}

/* There may be so many keys, if those of the name count twice. */
static bool is_full(const struct core *core, const struct ordered_map *state,
                    size_t with_name)
{
    return ordered_map_count(state) + with_name >= 2 * core_names_max(core);
}

bool entries_have_room(const struct core *core, uint8_t component, const char *key,
                       uint8_t key_len)
{
    const struct ordered_map *state = core_held_by(core, component);

    return ordered_map_get(state, key, key_len).bytes != NULL ||
           !is_full(core, state, key_counts_of(ordered_map_names(state), key, key_len));
}

const char *core_crowded(const struct core *core, uint8_t component, size_t *count)
{
    const struct ordered_map *state = core_held_by(core, component);
    const char *name;

    *count = 0;
    if (!is_full(core, state, ordered_map_count(state)))
        return NULL; /* Without a look at all names. */
    name = key_counts_most(ordered_map_names(state), count);
    return is_full(core, state, *count) ? name : NULL;
}

bool entries_is_ours(const struct core *core, const struct position *at)
{
    const struct stream *stream = streams_find(core_streams(core), &at->stream);

    return stream == NULL || core_own_key(core, &stream->key) ||
           core_has_left(core, &stream->key);
}

/* core_fits() measures in the ops of counters, whose keys and texts are shorter. */
bool entries_fit(const struct core *core, size_t ops, size_t room)
{
    enum {
        COUNTS = 3,
        LONGER = ENTRIES_KEY_MAX - NAME_MAX_BYTES + UINT8_MAX - TAG_MAX_BYTES
    };
    static_assert(LONGER <= (COUNTS - 1) * (BLOCK_GROUP_MAX + BLOCK_OP_MAX),
                  "an entry fits into the room of COUNTS counts");

    return core_fits(core, COUNTS * ops, room);
}

bool entries_lack_room(const struct core *core, size_t ops, size_t room,
                       struct msg_response *response, enum core_verdict *verdict)
{
    const bool copied = core_copies_to_be_had(core);

    if (copied && entries_fit(core, ops, room))
        return false;
    response->status = STATUS_UNAVAILABLE;
    *verdict = copied && core_gathered(core) ? CORE_SEAL_FIRST : CORE_RESPONDED;
    return true;
}

void entries_drop_seen(struct core *core, uint8_t component, const char *key,
                       uint8_t key_len, unsigned count)
{
    struct entries_cursor c = entries_of(core_held_by(core, component), key, key_len);
    struct entry e;

    for (unsigned i = 0; i < count && entries_next(&c, &e); i++) {
        const struct op op = entries_drop(component, key, key_len, &e);

        core_write(core, &op);
    }
}

/* ---- the store ---- */

static enum err decode_step(void *state, struct reader *r, size_t items)
{
    return ordered_map_decode_step(state, r, items, is_good);
}

const struct store entries_store = {
    .version = 1,
    .encodes = ordered_map_encodes,
    .create = ordered_map_create,
    .destroy = ordered_map_destroy,
    .clear = ordered_map_clear,
    .digest = ordered_map_digest,
    .encoded_max = ordered_map_encoded_max,
    .encode = ordered_map_encode,
    .snapshot_begin = ordered_map_snapshot_begin,
    .snapshot_step = ordered_map_snapshot_step,
    .decode_begin = ordered_map_decode_begin,
    .decode_step = decode_step,
};
