/* replica/tables/digest.h: the digest of a set whose members come, go and change: the sum of their hashes. It does not
 * depend on their order, and a change costs no more than one hash. */
#ifndef REPLICA_TABLES_DIGEST_H
#define REPLICA_TABLES_DIGEST_H
#include <stdbool.h>
#include <stdint.h>

#include "replica/block/crypto.h"

/* A number of 256 bits, the lowest word first. Zero-initialised: no member. */
struct digest {
    uint64_t word[HASH_BYTES / 8];
};

/* Add a member's hash, or (minus) take it out. */
void digest_add(struct digest *digest, const struct hash *member, bool minus);
struct hash digest_bytes(const struct digest *digest);

#endif
