#include "replica/ctl/cmd/notes/stored_notes.h"

#include <sodium.h>
#include <string.h>

#include "common/base/oom.h"
#include "common/import/listed_note.h"
#include "common/request/key.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"
#include "replica/ctl/lib/history/progress.h"
#include "replica/ctl/lib/interrupt.h"

struct loader {
    struct plan *plan;
    struct progress progress;
    bool out_of_memory;
};

static bool add_note(void *arg, const json_t *note)
{
    struct loader *loader = arg;

    loader->out_of_memory |=
        !listed_note_add(loader->plan, json_get_text(note, "name", ""), note);
    progress_advance(&loader->progress, 1);
    return !loader->out_of_memory && !interrupt_seen();
}

static struct loader begin(struct plan *plan)
{
    struct loader loader = {.plan = plan, .progress = progress_begin("read", 0)};

    loader.progress.unit = "stored notes";
    return loader;
}

static enum ctl_exit finish(struct loader *loader, enum ctl_exit code)
{
    progress_end(&loader->progress);
    if (!loader->out_of_memory)
        return code;
    ctl_complain("out of memory");
    return CTL_FAILED;
}

enum ctl_exit stored_notes_load_all(struct ctl *ctl, const char *name, struct plan *plan)
{
    struct loader loader = begin(plan);

    return finish(&loader, listing_each(ctl, "notes", name, add_note, &loader));
}

void stored_notes_load_first(struct ctl *ctl, const char *name, struct plan *plan)
{
    enum { COUNT = 100 };
    json_auto_t *page = ctl_must_request(
        ctl, json_pack("{s:s, s:s, s:i}", "do", "notes", "name", name, "limit", COUNT));
    json_t *note;
    size_t i;

    json_array_foreach(json_object_get(page, "notes"), i, note)
    {
        oom_check(listed_note_add(plan, json_get_text(note, "name", ""), note));
    }
}

/* Uses a listing, because recall reports neither the stored spelling nor the expiry time.
 * The cursor is the greatest one that sorts before NAME "\0" KEY. */
static enum ctl_exit stored_notes_find(struct ctl *ctl, const char *name,
                                       struct slice key, json_t **note)
{
    const size_t name_len = strlen(name), len = name_len + (key.len > 0) + key.len;
    uint8_t cursor[UINT8_MAX];
    char after[2 * sizeof cursor + 1], buffer[OF_MAX_BYTES + 1];
    json_auto_t *page = NULL;
    json_t *first;
    struct slice found;
    enum ctl_exit code;

    memcpy(cursor, name, name_len + 1);
    memcpy(cursor + name_len + 1, key.at, key.len);
    cursor[len - 1]--;
    memset(cursor + len, 0xff, sizeof cursor - len);
    sodium_bin2hex(after, sizeof after, cursor, sizeof cursor);
    *note = NULL;
    code = ctl_request(ctl,
                       json_pack("{s:s, s:s, s:s, s:i}", "do", "notes", "name", name,
                                 "after", after, "limit", 1),
                       &page);
    if (code != CTL_OK)
        return code;
    first = json_array_get(json_object_get(page, "notes"), 0);
    found = listed_note_key(first, buffer);
    if (found.len == key.len && memcmp(found.at, key.at, key.len) == 0)
        *note = json_incref(first);
    return CTL_OK;
}

enum ctl_exit stored_notes_load_key(struct ctl *ctl, const char *name,
                                    const struct msg_request *request, struct plan *plan)
{
    struct loader loader = begin(plan);
    struct key_spellings s = {.count = 1};
    enum ctl_exit code = CTL_OK;

    if (request->of.len > 0)
        key_spellings(request, &s);
    for (size_t i = 0; i < s.count && code == CTL_OK; i++) {
        json_auto_t *note = NULL;

        code = stored_notes_find(ctl, name, (struct slice){s.key[i].bytes, s.key[i].len},
                                 &note);
        if (note != NULL)
            (void)add_note(&loader, note);
    }
    return finish(&loader, code);
}
