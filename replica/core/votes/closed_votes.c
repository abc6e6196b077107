#include "replica/core/votes/closed_votes.h"

#include <stdlib.h>
#include <string.h>

enum { GROW = 8 };

/* False without memory. */
static bool make_room(void **list, size_t count, size_t *size, size_t each)
{
    void *larger;

    if (count < *size)
        return true;
    larger = realloc(*list, (count + GROW + count / 2) * each);
    if (larger == NULL)
        return false;
    *list = larger;
    *size = count + GROW + count / 2;
    return true;
}

static int name_order(const char *a, uint8_t a_len, const char *b, uint8_t b_len)
{
    int order = memcmp(a, b, a_len < b_len ? a_len : b_len);

    return order != 0 ? order : (int)a_len - (int)b_len;
}

void polls_clear(struct polls *p)
{
    for (size_t i = 0; i < p->count; i++)
        free(p->list[i].voids);
    free(p->list);
    *p = (struct polls){0};
}

/* Of the first vote that is not before the voter's. */
static size_t index_of(const struct polls *p, const struct id *voter)
{
    const uint8_t *vote = voter->byte + ID_BYTES - ID_VOTE_BYTES;
    size_t from = 0, to = p->count;

    while (from < to) {
        size_t middle = from + (to - from) / 2;

        if (memcmp(p->list[middle].vote, vote, ID_VOTE_BYTES) < 0)
            from = middle + 1;
        else
            to = middle;
    }
    return from;
}

struct poll *polls_of(const struct polls *p, const struct id *voter)
{
    size_t i = index_of(p, voter);

    return i < p->count && memcmp(p->list[i].vote, voter->byte + ID_BYTES - ID_VOTE_BYTES,
                                  ID_VOTE_BYTES) == 0
               ? &p->list[i]
               : NULL;
}

struct id polls_forgotten(const struct polls *p)
{
    struct id mark = {{0}};

    for (size_t i = 0; i < p->count; i++)
        for (size_t j = 0; j < ID_BYTES; j++)
            mark.byte[j] ^= p->list[i].forgotten.byte[j]; /* These ids are random. */
    return mark;
}

struct poll *polls_close(struct polls *p, const char *name, uint8_t len)
{
    const struct id voter = id_of_voter(name, len, "", 0);
    struct poll *closed = polls_of(p, &voter);
    size_t i = index_of(p, &voter);

    if (closed != NULL)
        return closed;
    if (!make_room((void **)&p->list, p->count, &p->size, sizeof *p->list))
        return NULL;
    memmove(&p->list[i + 1], &p->list[i], (p->count - i) * sizeof *p->list);
    p->list[i] = (struct poll){.len = len};
    memcpy(p->list[i].name, name, len);
    memcpy(p->list[i].vote, voter.byte + ID_BYTES - ID_VOTE_BYTES, ID_VOTE_BYTES);
    p->count++;
    return &p->list[i];
}

static int void_order(const struct poll_void *a, const char *counter, uint8_t len,
                      uint64_t epoch)
{
    int order = name_order(a->counter, a->len, counter, len);

    return order != 0 ? order : (a->epoch > epoch) - (a->epoch < epoch);
}

bool poll_add_void(struct poll *poll, const char *counter, uint8_t len, uint64_t epoch,
                   int64_t amount)
{
    size_t i = 0;

    while (i < poll->void_count && void_order(&poll->voids[i], counter, len, epoch) < 0)
        i++;
    if (i < poll->void_count && void_order(&poll->voids[i], counter, len, epoch) == 0) {
        poll->voids[i].amount =
            (int64_t)((uint64_t)poll->voids[i].amount + (uint64_t)amount);
        return true;
    }
    if (!make_room((void **)&poll->voids, poll->void_count, &poll->void_size,
                   sizeof *poll->voids))
        return false;
    memmove(&poll->voids[i + 1], &poll->voids[i],
            (poll->void_count - i) * sizeof *poll->voids);
    poll->voids[i] = (struct poll_void){.len = len, .epoch = epoch, .amount = amount};
    memcpy(poll->voids[i].counter, counter, len);
    poll->void_count++;
    return true;
}

/* ---- encoding ---- */

size_t polls_encoded_max(const struct polls *p)
{
    size_t bytes = 10;

    for (size_t i = 0; i < p->count; i++)
        bytes += 1 + NAME_MAX_BYTES + ID_BYTES + 10 +
                 p->list[i].void_count * (1 + NAME_MAX_BYTES + 2 * 10);
    return bytes;
}

static void encode_name(struct writer *w, const char *name, uint8_t len)
{
    write_u8(w, len);
    write_bytes(w, name, len);
}

void polls_encode(const struct polls *p, struct writer *w)
{
    write_varint(w, p->count);
    for (size_t i = 0; i < p->count; i++) {
        const struct poll *poll = &p->list[i];

        encode_name(w, poll->name, poll->len);
        write_bytes(w, poll->forgotten.byte, sizeof poll->forgotten.byte);
        write_varint(w, poll->void_count);
        for (size_t j = 0; j < poll->void_count; j++) {
            encode_name(w, poll->voids[j].counter, poll->voids[j].len);
            write_varint(w, poll->voids[j].epoch);
            write_svarint(w, poll->voids[j].amount);
        }
    }
}

/* NULL: it is no name. */
static const char *decode_name(struct reader *r, uint8_t *len)
{
    const char *name;

    *len = read_u8(r);
    name = (const char *)read_bytes(r, *len);
    if (r->bad || !name_valid(name, *len))
        r->bad = true;
    return r->bad ? NULL : name;
}

static enum err decode_voids(struct poll *poll, struct reader *r)
{
    uint64_t count = read_varint(r);

    for (uint64_t i = 0; i < count; i++) {
        uint8_t len;
        const char *name = decode_name(r, &len);
        uint64_t epoch = read_varint(r);
        int64_t amount = read_svarint(r);

        if (r->bad || (i > 0 && void_order(&poll->voids[i - 1], name, len, epoch) >= 0))
            return ERR_MALFORMED;
        if (!poll_add_void(poll, name, len, epoch, amount))
            return ERR_MEMORY;
    }
    return ERR_OK;
}

enum err polls_decode(struct polls *p, struct reader *r)
{
    uint64_t count = read_varint(r);
    enum err err = r->bad ? ERR_MALFORMED : ERR_OK;

    for (uint64_t i = 0; i < count && err == ERR_OK; i++) {
        uint8_t len;
        const char *name = decode_name(r, &len);
        struct poll *poll;

        if (r->bad)
            return ERR_MALFORMED;
        poll = polls_close(p, name, len);
        if (poll == NULL)
            return ERR_MEMORY;
        if (p->count != i + 1 || poll != &p->list[i])
            return ERR_MALFORMED; /* Not in their order, or twice. */
        read_copy(r, poll->forgotten.byte, sizeof poll->forgotten.byte);
        err = decode_voids(poll, r);
    }
    return err;
}
