#include "replica/engine/core/notes/label_notes.h"

#include <string.h>

#include "common/request/join_notes.h"
#include "common/request/msg_text.h"
#include "common/rules/phone_labels.h"
#include "common/rules/timeline.h"
#include "replica/engine/core/internal.h"

/* A call has the label of its answer, but is logged when it ends. */
enum { CALL_MAX_MS = 24 * 3600 * 1000 };

/* The name in a key ends with a zero byte. */
static bool has_name(const char *key, size_t len, const char *name)
{
    return len > strlen(name) && memcmp(key, name, strlen(name) + 1) == 0;
}

bool label_notes_is_label(const char *key, size_t len)
{
    return has_name(key, len, PHONE_LABELS_LIST);
}

/* ---- changes ---- */

/* Of several changes in one millisecond, the first end and the last start count. */
static void add_mark(const struct core *core, struct msg_text phone,
                     struct timeline_mark mark, struct label_marks *marks)
{
    char of[OF_MAX_BYTES], unused[OF_MAX_BYTES];
    const struct msg_request recall =
        phone_note_recall(PHONE_NOTE_USER, timeline_mark_key(phone, mark, of), 0, unused);
    struct label_mark *note = &marks->at[marks->count];

    note->key.len = entries_key(&recall, note->key.bytes);
    memcpy(note->text, mark.label.bytes, note->text_len = mark.label.len);
    marks->count +=
        recall.of.len > 0 &&
        (mark.is_start || note_value(core, note_latest(core, &note->key)).len == 0);
}

void label_notes_find_marks(const struct core *core, const struct msg_request *request,
                            struct msg_text former, struct msg_text next,
                            struct label_marks *marks)
{
    const uint64_t now_ms = core_wall(core);

    /* A correction edits the timeline itself, and a merge copies it. */
    if (request->correction || join_note_is_copy(&request->id) ||
        msg_text_equals(former, next))
        return;
    if (former.len > 0)
        add_mark(core, request->of, (struct timeline_mark){now_ms, false, former}, marks);
    add_mark(core, request->of,
             (struct timeline_mark){now_ms, true,
                                    next.len > 0 ? next : phone_text(TIMELINE_VACANT)},
             marks);
}

void label_notes_keep(struct core *core, const struct note_key *key,
                      const struct entry *winner)
{
    char text[TEXT_MAX_BYTES];

    memcpy(text, winner->text, winner->text_len);
    note_put(core, key,
             &(struct entry){.kind = OP_PUT,
                             .id = winner->id,
                             .rank = winner->rank + 1,
                             .text = text,
                             .text_len = winner->text_len});
}

/* ---- erasure ---- */

/* Sets *prefix_len to the length of the key's name and phone, with the @. */
static bool parse_mark(const char *key, uint8_t len, struct timeline_mark *mark,
                       uint8_t *prefix_len)
{
    const char *name = phone_note_names[PHONE_NOTE_USER];
    const uint8_t skip = (uint8_t)(strlen(name) + 1);
    struct msg_text phone;

    if (!has_name(key, len, name) ||
        !timeline_mark_parse((struct msg_text){key + skip, (uint8_t)(len - skip)}, &phone,
                             mark))
        return false;
    *prefix_len = (uint8_t)(skip + phone.len + 1);
    return true;
}

/* Advances *key to the next mark with the same prefix that has a value. Returns false if there is none. */
static bool next_mark(const struct core *core, struct note_key *key, uint8_t prefix_len,
                      struct timeline_mark *mark)
{
    struct ordered_map_cursor at;
    uint8_t len;

    while (ordered_map_next(core_component_state(core, COMPONENT_NOTES), key->bytes,
                            key->len, &at) &&
           at.key_len > prefix_len && at.key_len <= sizeof key->bytes &&
           memcmp(at.key, key->bytes, prefix_len) == 0) {
        memcpy(key->bytes, at.key, key->len = at.key_len);
        if (parse_mark(key->bytes, key->len, mark, &len) && len == prefix_len &&
            note_value(core, note_latest(core, key)).len > 0)
            return true;
    }
    return false;
}

/* A start lasts as long as its entry. That of a vacancy keeps the next label from being the first. */
bool label_notes_is_erased(const struct core *core, const struct note_key *key)
{
    const uint64_t erased_ms = note_index_of(core)->erased_ms;
    struct timeline_mark mark;
    struct note_key next;
    uint8_t prefix_len;

    if (erased_ms == 0 || !parse_mark(key->bytes, key->len, &mark, &prefix_len))
        return false;
    next = *key;
    return (!mark.is_start || next_mark(core, &next, prefix_len, &mark)) &&
           mark.ms + CALL_MAX_MS < erased_ms;
}

bool label_notes_is_oldest(const struct core *core, const struct note_key *key)
{
    struct note_key first = *key;
    struct timeline_mark mark;

    return parse_mark(key->bytes, key->len, &mark, &first.len) &&
           next_mark(core, &first, first.len, &mark) && first.len == key->len &&
           memcmp(first.bytes, key->bytes, key->len) == 0;
}

/* A mark is due at its own time, so garbage collection visits the oldest first. */
void core_expire_former_labels(struct core *core, uint64_t erased_ms)
{
    struct ordered_map *notes = core_component_state(core, COMPONENT_NOTES);
    const char *name = phone_note_names[PHONE_NOTE_USER];
    struct ordered_map_cursor at = {.key = name, .key_len = (uint8_t)strlen(name)};
    struct timeline_mark mark;
    struct entry winner;
    uint8_t prefix_len;

    if (note_index_of(core)->erased_ms == erased_ms)
        return;
    note_index_of(core)->erased_ms = erased_ms;
    note_store_erase(core, phone_note_names[PHONE_NOTE_CALL]);
    while (ordered_map_next(notes, at.key, at.key_len, &at) &&
           has_name(at.key, at.key_len, name))
        if (note_winner(entries_in(at.value), &winner) && winner.text_len > 0 &&
            parse_mark(at.key, at.key_len, &mark, &prefix_len) && mark.ms < erased_ms)
            ordered_map_schedule(notes, at.key, at.key_len, mark.ms + mark.is_start,
                                 false);
}
