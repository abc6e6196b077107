#include "common/base/id.h"

#include <assert.h>
#include <sodium.h>
#include <string.h>

bool id_equal(const struct id *a, const struct id *b)
{
    return memcmp(a->byte, b->byte, sizeof a->byte) == 0;
}

bool id_is_zero(const struct id *id)
{
    return sodium_is_zero(id->byte, sizeof id->byte) != 0;
}

struct id id_of_text(const char *counter, uint8_t counter_len, const char *text,
                     size_t len)
{
    crypto_generichash_state hash;
    struct id id;

    crypto_generichash_init(&hash, NULL, 0, sizeof id);
    crypto_generichash_update(&hash, &counter_len, sizeof counter_len);
    crypto_generichash_update(&hash, (const unsigned char *)counter, counter_len);
    crypto_generichash_update(&hash, (const unsigned char *)text, len);
    crypto_generichash_final(&hash, id.byte, sizeof id);
    return id;
}

struct id id_of_voter(const char *vote, uint8_t vote_len, const char *key, size_t len)
{
    const struct id all = id_of_text(vote, vote_len, "", 0);
    struct id voter = id_of_text(vote, vote_len, key, len);

    memcpy(voter.byte + ID_BYTES - ID_VOTE_BYTES, all.byte, ID_VOTE_BYTES);
    return voter;
}

enum { HALF = ID_BYTES / 2 };
static_assert((int)HALF == (int)crypto_shorthash_BYTES, "the hash is half an id");

void id_mark_correction(struct id *id)
{
    static const uint8_t key[crypto_shorthash_KEYBYTES] = {
        't', 'a', 'l', 'l', 'y', ' ', 'c', 'o', 'r', 'r', 'e', 'c', 't', 'i', 'o', 'n'};

    crypto_shorthash(id->byte + HALF, id->byte, HALF, key);
}

bool id_is_correction(const struct id *id)
{
    struct id marked = *id;

    id_mark_correction(&marked);
    return id_equal(&marked, id);
}

void id_format(const struct id *id, char out[ID_HEX + 1])
{
    sodium_bin2hex(out, ID_HEX + 1, id->byte, sizeof id->byte);
}
