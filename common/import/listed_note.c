#include "common/import/listed_note.h"

#include <sodium.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/request/key.h"

static const char *text_of(const json_t *note, const char *member)
{
    const char *text = json_string_value(json_object_get(note, member));

    return text != NULL ? text : "";
}

struct slice listed_note_key(const json_t *note, char buffer[OF_MAX_BYTES + 1])
{
    const char *of = text_of(note, "of");

    return (struct slice){buffer,
                          min_u64(key_unescape(of, strlen(of), buffer), OF_MAX_BYTES)};
}

bool listed_note_add(struct plan *plan, const char *name, const json_t *note)
{
    const char *hex = text_of(note, "value_hex");
    struct slice value = {text_of(note, "value"), 0};
    char key[OF_MAX_BYTES + 1], bytes[TEXT_MAX_BYTES];

    if (*hex != '\0' && sodium_hex2bin((uint8_t *)bytes, sizeof bytes, hex, strlen(hex),
                                       NULL, &value.len, NULL) == 0)
        value.at = bytes;
    else
        value.len = strnlen(value.at, TEXT_MAX_BYTES);
    return plan_add_stored(
        plan, name, listed_note_key(note, key), value,
        (uint64_t)json_integer_value(json_object_get(note, "ends_ms")));
}
