#include "replica/engine/core/notes/call_notes.h"

#include <string.h>

#include "common/rules/phone_notes.h"
#include "replica/engine/core/internal.h"

static bool is_call(const char *key, size_t len)
{
    return phone_note_named(key, strnlen(key, len)) == PHONE_NOTE_CALL;
}

bool call_notes_is_erased(const struct core *core, const char *key, size_t len,
                          const struct entry *winner)
{
    return winner->requested_ms < note_index_of(core)->erased_ms &&
           winner->text_len > 0 && is_call(key, len);
}

void call_notes_schedule_erased(struct core *core)
{
    struct ordered_map *notes = core_component_state(core, COMPONENT_NOTES);
    const char *name = phone_note_names[PHONE_NOTE_CALL];
    struct ordered_map_cursor at = {.key = name, .key_len = (uint8_t)strlen(name)};
    struct entry winner;

    while (ordered_map_next(notes, at.key, at.key_len, &at) &&
           is_call(at.key, at.key_len))
        if (note_winner(entries_in(at.value), &winner) &&
            call_notes_is_erased(core, at.key, at.key_len, &winner))
            ordered_map_schedule(notes, at.key, at.key_len, 0, false);
}
