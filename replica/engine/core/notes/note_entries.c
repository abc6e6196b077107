/* replica/engine/core/notes/note_entries.c: Reads and writes the entries under a note's key (note_store.h). */
#include "replica/engine/core/notes/note_store.h"

#include <string.h>

#include "replica/engine/core/internal.h"

static struct ordered_map *state_of(const struct core *core)
{
    return core_component_state(core, COMPONENT_NOTES);
}

struct note_index *note_index_of(const struct core *core)
{
    return ordered_map_index(state_of(core));
}

struct entries_cursor note_durable(const struct core *core, const struct note_key *key)
{
    return entries_of(state_of(core), key->bytes, key->len);
}

struct entries_cursor note_latest(const struct core *core, const struct note_key *key)
{
    return entries_latest(core, COMPONENT_NOTES, key->bytes, key->len);
}

bool note_is_staged(const struct core *core, const struct note_key *key)
{
    return ordered_map_get(core_staged(core, COMPONENT_NOTES), key->bytes, key->len)
               .bytes != NULL;
}

bool note_winner(struct entries_cursor entries, struct entry *winner)
{
    return entries_next(&entries, winner);
}

bool note_find(struct entries_cursor entries, const struct id *id, struct entry *found)
{
    while (entries_next(&entries, found))
        if (id_equal(&found->id, id))
            return true;
    return false;
}

bool note_has_expired(const struct entry *entry, uint64_t now_ms)
{
    return entry->ends_ms != 0 && entry->ends_ms <= now_ms;
}

struct msg_text note_value_at(struct entries_cursor entries, uint64_t now_ms)
{
    struct entry e;

    return note_winner(entries, &e) && !note_has_expired(&e, now_ms)
               ? (struct msg_text){e.text, e.text_len}
               : (struct msg_text){.len = 0};
}

struct msg_text note_value(const struct core *core, struct entries_cursor entries)
{
    return note_value_at(entries, core_wall(core));
}

void note_put(struct core *core, const struct note_key *key, const struct entry *entry)
{
    const struct op op =
        entries_put_op(COMPONENT_NOTES, entry->kind, key->bytes, key->len, entry);

    entries_write(core, &op);
}

void note_drop(struct core *core, const struct note_key *key, const struct entry *entry)
{
    const struct op op = entries_drop_op(COMPONENT_NOTES, key->bytes, key->len, entry);

    entries_write(core, &op);
}

/* ---- keys ---- */

struct note_key note_lock_key(const struct note_key *key)
{
    struct note_key locks = *key;

    if (memchr(key->bytes, '\0', key->len) == NULL)
        locks.bytes[locks.len++] = '\0';
    locks.bytes[locks.len++] = '\0';
    return locks;
}

struct note_key note_receipt_key(const struct note_key *key, const struct id *id)
{
    struct note_key receipt = note_lock_key(key);

    memcpy(receipt.bytes + receipt.len, id->byte, ID_BYTES);
    receipt.len += ID_BYTES;
    return receipt;
}

/* ---- erasure ---- */

/* The name in a key ends with a zero byte. */
static bool has_erased_name(const struct core *core, const char *key, size_t len)
{
    const char *name = note_index_of(core)->erased_name;

    return name != NULL && len > strlen(name) && memcmp(key, name, strlen(name) + 1) == 0;
}

bool note_is_erased(const struct core *core, const char *key, size_t len,
                    const struct entry *winner)
{
    return winner->requested_ms < note_index_of(core)->erased_ms &&
           winner->text_len > 0 && has_erased_name(core, key, len);
}

void note_store_erase(struct core *core, const char *name)
{
    struct ordered_map_cursor at = {.key = name, .key_len = (uint8_t)strlen(name)};
    struct entry winner;

    note_index_of(core)->erased_name = name;
    while (ordered_map_next(state_of(core), at.key, at.key_len, &at) &&
           has_erased_name(core, at.key, at.key_len))
        if (note_winner(entries_in(at.value), &winner) &&
            note_is_erased(core, at.key, at.key_len, &winner))
            ordered_map_schedule(state_of(core), at.key, at.key_len, 0, false);
}
