#include "replica/cluster/current_prefixes.h"

#include <jansson.h>
#include <string.h>

#include "common/rules/phone_terms.h"
#include "replica/block/component.h"

enum {
    PHONES_MAX = 100000, /* The scan delays the node's callers. */
    ENVELOPE_BYTES = sizeof "{\"prefix\":{},\"partial\":false}",
    PREFIX_BYTES = SITE_PREFIX_SIZE + sizeof "\"\":true,",
};

/* Returns false if a limit has ended the scan. */
static bool collect(const struct core *core, json_t *prefixes, size_t prefixes_max)
{
    const char *name = phone_note_names[PHONE_NOTE_TERMS];
    const size_t name_size = strlen(name) + 1;
    char start[NAME_MAX_BYTES + 2];
    struct listed_key note = {.key = start, .key_len = (uint8_t)(name_size + 1)};

    /* A prefix begins with a letter, so the extension numbers are skipped. */
    memcpy(start, name, name_size);
    start[name_size] = 'A';
    for (size_t phones = 0;
         notes_component.next(core, note.key, note.key_len, &note) &&
         note.key_len > name_size && memcmp(note.key, name, name_size) == 0;
         phones++) {
        const struct phone_terms terms = phone_terms_parse(note.value);
        const char *site = terms.site;

        if (phones == PHONES_MAX)
            return false;
        if (*site != '\0' && json_object_get(prefixes, site) == NULL &&
            (json_object_size(prefixes) == prefixes_max ||
             json_object_set_new(prefixes, site, json_true()) != 0))
            return false;
    }
    return true;
}

size_t current_prefixes_write(const struct core *core, char *text, size_t size)
{
    json_t *prefixes = json_object();
    const bool is_complete =
        collect(core, prefixes,
                size > ENVELOPE_BYTES ? (size - ENVELOPE_BYTES) / PREFIX_BYTES : 0);
    json_t *list = json_pack("{s:o, s:b}", "prefix", prefixes, "partial", !is_complete);
    const size_t len = json_dumpb(list, text, size, JSON_COMPACT);

    json_decref(list);
    return len <= size ? len : 0;
}
