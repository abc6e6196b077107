#include "common/request/author.h"

#include <string.h>

/* Appends the separator and the name, in which no byte may look like a separator. */
static void append_name(struct author *author, char separator, struct slice name)
{
    char *to = author->text + author->len;

    *to++ = separator;
    for (size_t i = 0; i < name.len && i < AUTHOR_NAME_MAX; i++) {
        const char c = name.at[i];

        *to++ = (char)(c > ' ' && c <= '~' && c != ':' && c != '/' ? c : '_');
    }
    author->len = (uint8_t)(to - author->text);
}

void author_set(struct author *author, const char *scheme, const char *name,
                const struct author_claim *claim)
{
    const struct slice kind = {claim->key.at, slice_find(claim->key, " ")};

    *author = (struct author){.len = (uint8_t)strlen(scheme)};
    memcpy(author->text, scheme, author->len);
    append_name(author, ':', (struct slice){name, strlen(name)});
    if (claim->user.len > 0)
        append_name(author, '/', claim->user);
    if (claim->key.len == 0)
        return;
    author->operation =
        id_of_text(author->text, author->len, claim->key.at, claim->key.len);
    if (slice_equals(kind, "import"))
        append_name(author, ' ', (struct slice){"import", kind.len});
    else if (slice_equals(kind, "undo"))
        append_name(author, ' ', (struct slice){"undo", kind.len});
}

void author_claim_put(struct writer *w, const struct author_claim *claim)
{
    write_u16(w, 0);
    write_u8(w, (uint8_t)claim->user.len);
    write_bytes(w, claim->user.at, claim->user.len);
    write_u8(w, (uint8_t)claim->key.len);
    write_bytes(w, claim->key.at, claim->key.len);
}

bool author_claim_read(struct reader *r, struct author_claim *claim)
{
    read_u16(r);
    claim->user.len = read_u8(r);
    claim->user.at = (const char *)read_bytes(r, claim->user.len);
    claim->key.len = read_u8(r);
    claim->key.at = (const char *)read_bytes(r, claim->key.len);
    return !r->bad;
}
