/* replica/core/entries/notes.c: values that all nodes share, and that may end by themselves. Who writes one drops what his node sees under the
 * key, and puts his own. Writes that did not see each other stand beside each other, and the one with the highest rank holds: the last
 * one, but of those that were to write over the same value the first. To forget is to write an empty value, for a day. */
#include <string.h>

#include "replica/block/mutant.h"
#include "replica/core/entries/entries.h"
#include "replica/core/internal.h"

enum {
    FORGOTTEN_MS = 24 * 3600 * 1000,
    SETTLED_MS = 10 * 1000, /* no write waits for its answer as long */
    ENDED_MS = 60 * 1000,   /* what has ended hides for so long what comes late */
    DROPS_MAX = 15,         /* in one write; the others go unasked */
    WALK = 16,              /* keys that are looked at before each block */
};

/* ---- what is stored ---- */

static const struct ordered_map *notes(const struct core *core)
{
    return core_held_by(core, COMPONENT_NOTES);
}

/* The entry that holds: all nodes that have the same agree on it. False: there is none. */
static bool find_holder(const struct core *core, const char *key, uint8_t key_len,
                        struct entry *holder)
{
    struct entries_cursor c = entries_of(notes(core), key, key_len);

    return entries_next(&c, holder);
}

static bool has_ended(const struct core *core, const struct entry *entry)
{
    return entry->ends_ms != 0 && entry->ends_ms <= core_wall(core);
}

/* What is forgotten stays for a day only if somebody is away, or behind, who may get an older value later. */
static bool is_over(const struct core *core, const struct entry *entry)
{
    const uint64_t now_ms = core_wall(core);

    return (has_ended(core, entry) && entry->ends_ms + ENDED_MS <= now_ms) ||
           (entry->text_len == 0 && entry->asked_ms + ENDED_MS <= now_ms &&
            core_all_alike(core));
}

static struct msg_text value_of(const struct core *core, const char *key, uint8_t key_len)
{
    struct entry e;

    return find_holder(core, key, key_len, &e) && !has_ended(core, &e)
               ? (struct msg_text){e.text, e.text_len}
               : (struct msg_text){.len = 0};
}

static bool next(const struct core *core, const char *key, uint8_t key_len,
                 struct listed *note)
{
    struct ordered_map_cursor at;
    struct entry e;

    if (!ordered_map_next(notes(core), key, key_len, &at))
        return false;
    *note = (struct listed){.key = at.key, .key_len = at.key_len};
    if (find_holder(core, at.key, at.key_len, &e) && !has_ended(core, &e)) {
        note->value = (struct msg_text){e.text, e.text_len};
        note->ends_ms = e.ends_ms;
    }
    note->hidden = note->value.len == 0;
    return true;
}

static bool is_same(const struct msg_text *a, const struct msg_text *b)
{
    return a->len == b->len && (a->len == 0 || memcmp(a->bytes, b->bytes, a->len) == 0);
}

/* ---- questions ---- */

static struct msg_response
answer_of(const struct core *core, const struct msg_request *request, enum status status)
{
    char key[ENTRIES_KEY_MAX];

    return (struct msg_response){.id = request->id,
                                 .status = status,
                                 .text = value_of(core, key, entries_key(request, key))};
}

static void look(const struct core *core, const struct msg_request *request,
                 struct msg_response *response)
{
    const enum status status = entries_status(core, request);

    *response = status != STATUS_ERROR
                    ? answer_of(core, request, status)
                    : (struct msg_response){.id = request->id, .status = status};
}

/* Where nothing is, others may still have what was there, until they hear that it is over. That is older than this; and what others
 * write now is newer. Those who write at almost the same moment get the same, so that the first one has it. */
static uint64_t rank_of_nothing(uint64_t now_ms)
{
    const uint64_t then_ms = now_ms > ENDED_MS / 2 ? now_ms - ENDED_MS / 2 : 1;

    return then_ms - then_ms % SETTLED_MS + 1;
}

/* Above all that are seen. */
static uint64_t next_rank(const struct core *core, const char *key, uint8_t key_len,
                          bool claims)
{
    const uint64_t now_ms = core_wall(core);
    struct entry first;
    uint64_t rank;

    if (MUTANT(rank_by_clock))
        return now_ms;
    if (find_holder(core, key, key_len, &first))
        rank = first.when_ms + 1;
    else
        rank = rank_of_nothing(now_ms);
    return claims && !MUTANT(claim_by_clock) ? rank : most(rank, now_ms);
}

static bool is_forgotten(const struct msg_request *request)
{
    return request->verb == VERB_FORGET || request->text.len == 0;
}

static void put(struct core *core, const struct msg_request *request, const char *key,
                uint8_t key_len)
{
    const bool forgets = is_forgotten(request);
    const uint64_t for_ms = forgets ? FORGOTTEN_MS : request->for_ms;
    const struct entry entry = {.id = request->id,
                                .when_ms =
                                    next_rank(core, key, key_len, request->compares),
                                .ends_ms = for_ms > 0 ? core_wall(core) + for_ms : 0,
                                .text = forgets ? "" : request->text.bytes,
                                .text_len = forgets ? 0 : request->text.len};
    const struct op op = entries_put(
        COMPONENT_NOTES, request->compares ? OP_CLAIM : OP_PUT, key, key_len, &entry);

    entries_drop_seen(core, COMPONENT_NOTES, key, key_len, DROPS_MAX);
    core_write(core, &op);
}

/* Of two that wrote over the same value, one has it. If it has been written over since, nobody can tell which. */
static void settle(const struct core *core, const struct msg_request *request,
                   struct msg_response *response)
{
    char key[ENTRIES_KEY_MAX];
    const uint8_t key_len = entries_key(request, key);
    struct entry e;

    *response = answer_of(core, request, response->status);
    if (!request->compares)
        return;
    if (!entries_find(notes(core), key, key_len, &request->id, &e))
        response->status = STATUS_UNKNOWN;
    else if (find_holder(core, key, key_len, &e) && !id_equal(&e.id, &request->id))
        response->status = STATUS_DENIED;
}

static enum core_verdict write_note(struct core *core, const struct msg_request *request,
                                    uint64_t completion_id, size_t room,
                                    struct msg_response *response)
{
    char key[ENTRIES_KEY_MAX];
    enum core_verdict verdict;
    struct entry e;
    uint8_t key_len;

    look(core, request, response);
    if (!status_has_number(response->status))
        return CORE_RESPONDED;
    key_len = entries_key(request, key);
    if (entries_is_repeat(core, COMPONENT_NOTES, request, completion_id, response,
                          &verdict))
        return verdict;
    if (request->compares && !is_same(&request->old, &response->text)) {
        response->status = STATUS_DENIED;
        return CORE_RESPONDED;
    }
    if (is_forgotten(request) && !request->compares &&
        !find_holder(core, key, key_len, &e))
        return CORE_RESPONDED;
    if (!entries_have_room(core, COMPONENT_NOTES, key, key_len)) {
        response->status = STATUS_DENIED;
        return CORE_RESPONDED;
    }
    if (entries_lack_room(core, DROPS_MAX + 1, room, response, &verdict))
        return verdict;
    put(core, request, key, key_len);
    return core_await(core, request, completion_id, response);
}

/* ---- what is over ---- */

/* What does not hold goes first, so that it cannot come back when the one that does has ended. */
static void drop_over(struct core *core, const struct ordered_map_cursor *at, size_t room)
{
    struct entries_cursor c = entries_of(notes(core), at->key, at->key_len);
    const uint64_t now_ms = core_wall(core);
    struct entry e, holder;
    unsigned count = 0;

    if (!find_holder(core, at->key, at->key_len, &holder))
        return;
    while (entries_next(&c, &e) && entries_fit(core, 1, room)) {
        const struct op op = entries_drop(COMPONENT_NOTES, at->key, at->key_len, &e);
        const bool holds = id_equal(&e.id, &holder.id) &&
                           e.at.number == holder.at.number &&
                           id_equal(&e.at.stream, &holder.at.stream);

        count++;
        if (!holds && (e.asked_ms + SETTLED_MS < now_ms || MUTANT(settle_at_once)) &&
            entries_is_ours(core, &e.at))
            core_write(core, &op);
    }
    if ((count == 1 || MUTANT(end_first)) && is_over(core, &holder) &&
        entries_is_ours(core, &holder.at) && entries_fit(core, 1, room)) {
        const struct op op = entries_drop(COMPONENT_NOTES, at->key, at->key_len, &holder);

        core_write(core, &op);
    }
}

static void gather(struct core *core, size_t room)
{
    struct ordered_map *state = core_held_by(core, COMPONENT_NOTES);
    const size_t keys = ordered_map_count(state);
    struct ordered_map_cursor at;

    for (size_t i = 0; i < least(keys, WALK) && ordered_map_walk(state, &at); i++)
        drop_over(core, &at, room);
}

const struct component notes_component = {.name = "notes",
                                          .store = &entries_store,
                                          .verbs = {&verb_rows[VERB_RECALL],
                                                    &verb_rows[VERB_REMEMBER],
                                                    &verb_rows[VERB_FORGET]},
                                          .reads = READS_ENTRIES,
                                          .read = look,
                                          .submit = write_note,
                                          .settle = settle,
                                          .next = next,
                                          .check = entries_check,
                                          .apply = entries_apply,
                                          .gather = gather};
