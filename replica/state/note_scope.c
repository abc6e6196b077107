#include "replica/state/note_scope.h"

#include <uthash.h>

#include "common/request/key.h"

static unsigned hash_of(const char *bytes, size_t len)
{
    unsigned hash;

    HASH_FNV(bytes, len, hash);
    return hash;
}

struct note_scope note_scope_of(const struct msg_request *request)
{
    struct key_spellings spellings;
    unsigned hash;

    if (request == NULL || request->match_prefix)
        return (struct note_scope){.kind = NOTE_SCOPE_ALL};
    if (request->verb == VERB_COUNT || request->per == PER_ANY)
        return (struct note_scope){.kind = NOTE_SCOPE_NONE};
    hash = hash_of(request->name, request->name_len);
    if (request->of.len > 0) {
        key_spellings(request, &spellings);
        hash ^= hash_of(spellings.key[spellings.canonical].bytes,
                        spellings.key[spellings.canonical].len);
    }
    return (struct note_scope){NOTE_SCOPE_KEY, hash};
}

bool note_scopes_overlap(struct note_scope a, struct note_scope b)
{
    if (a.kind == NOTE_SCOPE_NONE || b.kind == NOTE_SCOPE_NONE)
        return false;
    return a.kind == NOTE_SCOPE_ALL || b.kind == NOTE_SCOPE_ALL || a.hash == b.hash;
}
