/* tests/fuzz/fuzz_author.c: Any bytes as the claim in tallyctl's HELLO. A claim has one encoding, and
 * cannot change the authenticated part of the author. */
#include <stdlib.h>
#include <string.h>

#include "common/request/author.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static size_t occurrences(const struct author *author, char c)
{
    size_t count = 0;

    for (size_t i = 0; i < author->len; i++)
        count += author->text[i] == c;
    return count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum { NAME_END = sizeof "token:desk" - 1 };
    uint8_t bytes[4 + 2 * UINT8_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct reader r = reader_of(data, size);
    struct author_claim claim;
    struct author desk, night;

    if (!author_claim_read(&r, &claim))
        return 0;
    author_claim_put(&w, &claim);
    if (w.len != size - r.left || memcmp(bytes + 2, data + 2, w.len - 2) != 0)
        abort();
    author_set(&desk, "token", "desk", &claim);
    author_set(&night, "token", "night", &claim);
    if (desk.len > AUTHOR_MAX_BYTES || memcmp(desk.text, "token:desk", NAME_END) != 0 ||
        (desk.len > NAME_END && desk.text[NAME_END] != '/' &&
         desk.text[NAME_END] != ' ') ||
        occurrences(&desk, ':') != 1 || occurrences(&desk, ' ') > 1 ||
        occurrences(&desk, '\0') > 0 ||
        id_equal(&desk.operation, &night.operation) != (claim.key.len == 0))
        abort();
    return 0;
}
