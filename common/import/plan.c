#include "common/import/plan.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/array.h"
#include "common/base/minmax.h"
#include "common/request/key.h"

/* A request carries a duration, so the stored expiry time is off by its latency. */
enum { EXPIRY_TOLERANCE_MS = 2000 };

struct plan_slot {
    uint32_t hash;
    uint32_t note; /* 1 + its index; 0 if the slot is free */
};

/* ---- the table of notes ---- */

struct slice plan_key(const struct plan *plan, const struct plan_note *note)
{
    return (struct slice){plan->text + note->text, note->key_len};
}

struct slice plan_old_value(const struct plan *plan, const struct plan_note *note)
{
    return (struct slice){plan->text + note->text + note->key_len, note->value_len};
}

static bool is_same(struct slice a, struct slice b)
{
    return a.len == b.len && memcmp(a.at, b.at, a.len) == 0;
}

static uint32_t hash_of(const struct plan *plan, uint32_t name, struct slice text)
{
    uint32_t hash[crypto_shorthash_BYTES / sizeof(uint32_t)];

    crypto_shorthash((uint8_t *)hash, (const uint8_t *)text.at, text.len, plan->seed);
    return hash[0] ^ (uint32_t)((uint64_t)name * (hash[1] | 1));
}

/* Returns the slot of the note, or the free slot for it. */
static struct plan_slot *find_slot(const struct plan *plan, uint32_t name,
                                   struct slice key, uint32_t hash)
{
    for (size_t at = hash;; at++) {
        struct plan_slot *slot = &plan->slots[at & (plan->slot_count - 1)];

        if (slot->note == 0 ||
            (slot->hash == hash && plan->notes[slot->note - 1].name == name &&
             is_same(plan_key(plan, &plan->notes[slot->note - 1]), key)))
            return slot;
    }
}

static struct plan_note *find_hashed(const struct plan *plan, uint32_t name,
                                     struct slice key, uint32_t hash)
{
    const uint32_t note = find_slot(plan, name, key, hash)->note;

    return note != 0 && !plan->notes[note - 1].merged ? &plan->notes[note - 1] : NULL;
}

struct plan_note *plan_find(const struct plan *plan, uint32_t name, struct slice key)
{
    return find_hashed(plan, name, key, hash_of(plan, name, key));
}

static bool grow_slots(struct plan *plan)
{
    const size_t count = max_u64(2 * plan->slot_count, 64);
    struct plan_slot *slots = calloc(count, sizeof *slots);

    if (slots == NULL)
        return false;
    for (size_t i = 0; i < plan->slot_count; i++) {
        size_t at = plan->slots[i].hash & (count - 1);

        if (plan->slots[i].note == 0)
            continue;
        while (slots[at].note != 0)
            at = (at + 1) & (count - 1);
        slots[at] = plan->slots[i];
    }
    free(plan->slots);
    plan->slots = slots;
    plan->slot_count = count;
    return true;
}

/* Allocates space for one more note, so that insert() cannot fail or move notes. */
static bool reserve(struct plan *plan)
{
    while (plan->text_capacity - plan->text_len < OF_MAX_BYTES + TEXT_MAX_BYTES)
        if (!ARRAY_RESERVE(plan->text, plan->text_capacity, plan->text_capacity))
            return false;
    return ARRAY_RESERVE(plan->notes, plan->count, plan->capacity) &&
           (plan->count < plan->slot_count / 4 * 3 || grow_slots(plan));
}

/* Returns the note with this key, and creates it with `value` if there is none. */
static struct plan_note *insert(struct plan *plan, uint32_t name, struct slice key,
                                struct slice value)
{
    const uint32_t hash = hash_of(plan, name, key);
    struct plan_slot *slot = find_slot(plan, name, key, hash);

    if (slot->note == 0) {
        plan->notes[plan->count++] = (struct plan_note){.text = plan->text_len,
                                                        .name = name,
                                                        .key_len = (uint8_t)key.len,
                                                        .value_len = (uint8_t)value.len};
        *slot = (struct plan_slot){hash, (uint32_t)plan->count};
        memcpy(plan->text + plan->text_len, key.at, key.len);
        memcpy(plan->text + plan->text_len + key.len, value.at, value.len);
        plan->text_len += key.len + value.len;
    }
    return &plan->notes[slot->note - 1];
}

static bool intern_name(struct plan *plan, const char *name, uint32_t *index)
{
    const json_t *known = json_object_get(plan->name_indexes, name);

    *index =
        known != NULL ? (uint32_t)json_integer_value(known) : (uint32_t)plan->name_count;
    if (known != NULL)
        return true;
    if (plan->name_indexes == NULL)
        plan->name_indexes = json_object();
    if (!ARRAY_RESERVE(plan->names, plan->name_count, plan->name_capacity) ||
        json_object_set_new(plan->name_indexes, name, json_integer(*index)) != 0)
        return false;
    plan->names[plan->name_count++] = (struct plan_name){.keys = 0};
    snprintf(plan->names[*index].text, sizeof plan->names->text, "%s", name);
    return true;
}

bool plan_add_stored(struct plan *plan, const char *name, struct slice key,
                     struct slice value, uint64_t ends_ms)
{
    uint32_t index;

    if (!reserve(plan) || !intern_name(plan, name, &index))
        return false;
    insert(plan, index, key, value)->ends_ms = ends_ms;
    return true;
}

void plan_free(struct plan *plan)
{
    free(plan->notes);
    free(plan->slots);
    free(plan->text);
    free(plan->names);
    free(plan->lines);
    json_decref(plan->name_indexes);
}

/* ---- lines ---- */

struct plan_note *plan_find_stored(struct plan *plan, const char *name,
                                   const struct msg_request *request)
{
    const json_t *known = json_object_get(plan->name_indexes, name);
    const uint32_t index = (uint32_t)json_integer_value(known);
    struct key_spellings s = {.count = 1};

    if (request->of.len > 0)
        key_spellings(request, &s);
    for (size_t i = 0; known != NULL && i < s.count; i++) {
        struct plan_note *note =
            plan_find(plan, index, (struct slice){s.key[i].bytes, s.key[i].len});

        if (note != NULL && note->value_len > 0)
            return note;
    }
    return NULL;
}

/* Returns the note that the request writes. It predicts the choice that the node makes in
 * request_key_resolve(). */
static struct plan_note *resolve(struct plan *plan, uint32_t name,
                                 const struct msg_request *request)
{
    static const struct slice none = {"", 0};
    struct plan_note *found[KEY_SPELLINGS_MAX] = {NULL}, *target = NULL;
    uint32_t hash[KEY_SPELLINGS_MAX];
    struct key_spellings s;

    if (request->of.len == 0)
        return insert(plan, name, none, none);
    key_spellings(request, &s);
    for (size_t i = 0; i < s.count; i++) {
        hash[i] = hash_of(plan, name, (struct slice){s.key[i].bytes, s.key[i].len});
        __builtin_prefetch(&plan->slots[hash[i] & (plan->slot_count - 1)]);
    }
    for (size_t i = 0; i < s.count; i++) {
        found[i] = find_hashed(plan, name, (struct slice){s.key[i].bytes, s.key[i].len},
                               hash[i]);
        if (i == 0 && s.given_is_exact && found[i] != NULL)
            return found[i];
        if (target == NULL && (i == 0 || i != s.raw_prefix) &&
            (!s.released_is_lossy || i == s.canonical))
            target = found[i];
    }
    if (target == NULL)
        target = insert(plan, name,
                        (struct slice){s.key[s.fresh].bytes, s.key[s.fresh].len}, none);
    target->merges |= target->merged;
    target->merged = false;
    for (size_t i = 0; i < s.count; i++) {
        if (found[i] == NULL || found[i] == target)
            continue;
        if (s.released_is_lossy)
            found[i]->lossy_of = (uint32_t)(target - plan->notes) + 1;
        else
            found[i]->merged = target->merges = true;
    }
    return target;
}

static enum plan_change compare(const struct plan *plan, const struct plan_note *note,
                                struct slice value, uint64_t ends_ms)
{
    const uint64_t shift_ms =
        max_u64(note->ends_ms, ends_ms) - min_u64(note->ends_ms, ends_ms);

    if (note->value_len == 0)
        return PLAN_ADDED;
    return !note->merges && shift_ms <= EXPIRY_TOLERANCE_MS &&
                   is_same(plan_old_value(plan, note), value)
               ? PLAN_UNCHANGED
               : PLAN_CHANGED;
}

bool plan_add_line(struct plan *plan, const struct import_line *line,
                   unsigned *overridden)
{
    const struct slice value = line->row.value;
    const uint32_t value_hash = hash_of(plan, 0, value);
    struct plan_note *note;
    uint32_t name;

    if (!reserve(plan) || !intern_name(plan, line->row.name.at, &name) ||
        !ARRAY_RESERVE(plan->lines, plan->line_count, plan->line_capacity))
        return false;
    note = resolve(plan, name, &line->request);
    plan->lines[plan->line_count++] =
        (struct plan_line){line->row.line & 0xfffffff, line->row.part & 0xfU,
                           (uint32_t)(note - plan->notes)};
    *overridden = 0;
    /* A spreadsheet's error value does not replace the value of an earlier line. */
    if (note->line != 0 && line->row.finding == FINDING_ERROR_VALUE) {
        plan->changes[PLAN_REPEATED]++;
        return true;
    }
    if (note->value_hash != value_hash)
        *overridden = note->line;
    if (note->line != 0) {
        plan->changes[note->change]--;
        plan->changes[PLAN_REPEATED]++;
    }
    note->line = line->row.line;
    note->part = (uint8_t)line->row.part;
    note->value_hash = value_hash;
    note->change = (uint8_t)compare(plan, note, value, line->ends_ms);
    plan->changes[note->change]++;
    return true;
}

/* ---- results ---- */

enum plan_change plan_change_of(const struct plan *plan, const struct plan_line *line)
{
    const struct plan_note *note = &plan->notes[line->note];

    return note->line == line->number && note->part == line->part
               ? (enum plan_change)note->change
               : PLAN_REPEATED;
}

bool plan_writes(const struct plan *plan, const struct plan_line *line)
{
    const enum plan_change change = plan_change_of(plan, line);

    return change == PLAN_ADDED || change == PLAN_CHANGED ||
           plan->notes[line->note].merges;
}

void plan_prefetch(const struct plan *plan, size_t index)
{
    enum { AHEAD = 4 };

    if (index + AHEAD >= plan->line_count)
        return;
    __builtin_prefetch(&plan->notes[plan->lines[index + AHEAD].note].line);
    __builtin_prefetch(plan->text + plan->notes[plan->lines[index].note].text);
}

bool plan_is_obsolete(const struct plan_note *note)
{
    return note->line == 0 && !note->merged && !note->kept;
}

/* The node accepts a new key while the notes of all names, plus those of the key's name,
 * are fewer than twice `counters`: see entries_is_full(). Notes without a key count as
 * having one name. */
uint64_t plan_counters_needed(struct plan *plan, uint64_t stored)
{
    uint64_t needed = 0;
    size_t keyless = 0;

    for (size_t i = 0; i < plan->name_count; i++)
        plan->names[i].keys = 0;
    for (size_t i = 0; i < plan->count; i++) {
        const struct plan_note *note = &plan->notes[i];

        *(note->key_len > 0 ? &plan->names[note->name].keys : &keyless) +=
            note->value_len > 0;
    }
    for (size_t i = 0; i < plan->line_count; i++) {
        const struct plan_note *note = &plan->notes[plan->lines[i].note];
        size_t *keys = note->key_len > 0 ? &plan->names[note->name].keys : &keyless;

        if (plan_change_of(plan, &plan->lines[i]) != PLAN_ADDED)
            continue;
        needed = max_u64(needed, (stored + *keys) / 2 + 1);
        ++*keys;
        stored++;
    }
    return needed;
}
