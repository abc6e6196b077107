#include "replica/membership/join_msg.h"

#include <string.h>

#include "common/text/name.h"
#include "replica/block/mutant.h"

static void write_text(struct writer *w, const char *text)
{
    write_u8(w, (uint8_t)strlen(text));
    write_bytes(w, text, strlen(text));
}

static void read_text(struct reader *r, char *text, size_t size)
{
    const size_t len = read_u8(r);

    memset(text, 0, size);
    if (len >= size)
        r->bad = true;
    else
        read_copy(r, text, len);
    for (size_t i = 0; i < len && !r->bad; i++)
        r->bad = text[i] <= ' ' || text[i] > '~';
}

/* What is signed. No block begins with these words. */
static struct hash hash_of(const struct crypto *crypto, const uint8_t *bytes, size_t len,
                           const struct public_key *invitation)
{
    static const char purpose[] = "tally application 1";
    struct hashing hashing;
    struct hash hash;

    crypto->hash_begin(&hashing);
    crypto->hash_more(&hashing, purpose, sizeof purpose - 1);
    crypto->hash_more(&hashing, invitation->byte, sizeof invitation->byte);
    crypto->hash_more(&hashing, bytes, len);
    crypto->hash_end(&hashing, &hash);
    return hash;
}

void application_write(const struct application *a, const struct crypto *crypto,
                       const struct key_pair *key, const struct public_key *invitation,
                       struct writer *w)
{
    const size_t from = w->len;
    uint8_t signature[SIGNATURE_BYTES];
    struct hash hash;

    write_bytes(w, a->key.byte, sizeof a->key.byte);
    write_bytes(w, a->cluster.byte, sizeof a->cluster.byte);
    write_u16(w, a->port);
    write_text(w, a->name);
    write_text(w, a->reached);
    hash = hash_of(crypto, w->start + from, w->len - from, invitation);
    crypto->sign(signature, &hash, key);
    write_bytes(w, signature, sizeof signature);
}

enum err application_read(const uint8_t *bytes, size_t len, const struct crypto *crypto,
                          const struct public_key *invitation, struct application *a)
{
    struct reader r = reader_of(bytes, len);
    const uint8_t *signature;
    struct hash hash;

    read_copy(&r, a->key.byte, sizeof a->key.byte);
    read_copy(&r, a->cluster.byte, sizeof a->cluster.byte);
    a->port = read_u16(&r);
    read_text(&r, a->name, sizeof a->name);
    read_text(&r, a->reached, sizeof a->reached);
    signature = read_bytes(&r, SIGNATURE_BYTES);
    if (!reader_done(&r) || !name_valid(a->name, strlen(a->name)) ||
        !roster_address_valid(a->reached))
        return ERR_MALFORMED;
    hash = hash_of(crypto, bytes, len - SIGNATURE_BYTES, invitation);
    return crypto->verify(signature, &hash, &a->key) || MUTANT(trust_applicant)
               ? ERR_OK
               : ERR_REFUSED;
}

void admission_write(const struct admission *a, struct writer *w)
{
    write_u8(w, (uint8_t)a->verdict);
    write_u64(w, a->time_s);
    write_text(w, a->name);
    write_text(w, a->address);
    if (a->verdict == ADMISSION_GRANTED)
        roster_write(&a->roster, NULL, w);
}

enum err admission_read(const uint8_t *bytes, size_t len, struct admission *a)
{
    struct reader r = reader_of(bytes, len);
    const uint8_t verdict = read_u8(&r);

    a->time_s = read_u64(&r);
    read_text(&r, a->name, sizeof a->name);
    read_text(&r, a->address, sizeof a->address);
    if (r.bad || verdict < ADMISSION_GRANTED)
        return ERR_MALFORMED;
    if (verdict > ADMISSION_FAILED)
        return ERR_VERSION;
    a->verdict = (enum admission_verdict)verdict;
    if (a->verdict == ADMISSION_GRANTED)
        return roster_read(r.at, r.left, &a->roster, NULL);
    return reader_done(&r) ? ERR_OK : ERR_MALFORMED;
}
