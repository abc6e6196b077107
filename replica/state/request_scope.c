#include "replica/state/request_scope.h"

#include <uthash.h>

#include "common/request/key.h"

static unsigned hash_of(const char *bytes, size_t len)
{
    unsigned hash;

    HASH_FNV(bytes, len, hash);
    return hash;
}

struct request_scope request_scope_of(const struct msg_request *request)
{
    struct key_spellings spellings;
    unsigned hash;

    if (request == NULL || request->match_prefix)
        return (struct request_scope){.kind = SCOPE_ALL_NOTES};
    if (request->verb == VERB_COUNT || request->per == PER_ANY)
        return (struct request_scope){.kind = SCOPE_TOTALS};
    hash = hash_of(request->name, request->name_len);
    if (request->of.len > 0) {
        key_spellings(request, &spellings);
        hash ^= hash_of(spellings.key[spellings.canonical].bytes,
                        spellings.key[spellings.canonical].len);
    }
    return (struct request_scope){SCOPE_NOTE, hash};
}

bool request_scopes_overlap(struct request_scope a, struct request_scope b)
{
    if (a.kind == SCOPE_TOTALS || b.kind == SCOPE_TOTALS)
        return a.kind == b.kind;
    return a.kind == SCOPE_ALL_NOTES || b.kind == SCOPE_ALL_NOTES || a.hash == b.hash;
}
