#include "replica/tables/set_digest.h"

#include "common/base/byte.h"

void digest_add(struct digest *digest, const struct hash *member, bool subtract)
{
    struct reader r = reader_of(member->byte, sizeof member->byte);
    uint64_t carry = subtract;

    for (size_t i = 0; i < HASH_BYTES / 8; i++) {
        uint64_t part = read_u64(&r), term = subtract ? ~part : part,
                 addend = term + carry;

        carry = addend < carry;
        digest->word[i] += addend;
        carry += digest->word[i] < addend;
    }
}

struct hash digest_bytes(const struct digest *digest)
{
    struct hash bytes;
    struct writer w = writer_of(bytes.byte, sizeof bytes.byte);

    for (size_t i = 0; i < HASH_BYTES / 8; i++)
        write_u64(&w, digest->word[i]);
    return bytes;
}
