#include "common/base/byte.h"

#include <endian.h>
#include <stdlib.h>
#include <string.h>

enum { VARINT_MAX_BYTES = 10 };

extern inline struct reader reader_of(const void *bytes, size_t len);
extern inline const uint8_t *read_bytes(struct reader *r, size_t len);
extern inline void read_copy(struct reader *r, void *to, size_t len);
extern inline uint8_t read_u8(struct reader *r);
extern inline uint64_t read_varint(struct reader *r);
extern inline int64_t read_svarint(struct reader *r);

uint64_t reader_remaining(const struct reader *r)
{
    return r->left + (r->source != NULL ? r->source->left : 0);
}

__attribute__((cold, noinline)) bool reader_refill(struct reader *r, size_t len)
{
    return r->source != NULL && len <= reader_remaining(r) && r->source->refill(r, len);
}

static inline uint64_t read_little(struct reader *r, size_t len)
{
    const uint8_t *from = read_bytes(r, len);
    uint64_t v = 0;

    if (from == NULL)
        return 0;
    memcpy(&v, from, len);
    return le64toh(v);
}

bool read_bool(struct reader *r)
{
    uint8_t byte = read_u8(r);

    if (byte > 1)
        r->bad = true;
    return byte == 1;
}

uint16_t read_u16(struct reader *r)
{
    return (uint16_t)read_little(r, 2);
}

uint32_t read_u32(struct reader *r)
{
    return (uint32_t)read_little(r, 4);
}

uint64_t read_u64(struct reader *r)
{
    return read_little(r, 8);
}

static uint64_t read_varint_bytewise(struct reader *r)
{
    uint64_t v = 0;

    for (unsigned i = 0; i < VARINT_MAX_BYTES; i++) {
        uint8_t byte = read_u8(r);

        if (r->bad)
            return 0;
        /* The tenth byte has room for one bit; a last byte of zero says nothing. */
        if ((i == VARINT_MAX_BYTES - 1 && byte > 1) || (i > 0 && byte == 0)) {
            r->bad = true;
            return 0;
        }
        v |= (uint64_t)(byte & 0x7f) << (7 * i);
        if ((byte & 0x80) == 0)
            return v;
    }
    r->bad = true;
    return 0;
}

/* Joins the low seven bits of each byte. */
static uint64_t join_septets(uint64_t word)
{
    word = (word & 0x007f007f007f007f) | (word & 0x7f007f007f007f00) >> 1;
    word = (word & 0x00003fff00003fff) | (word & 0x3fff00003fff0000) >> 2;
    return (word & 0x000000000fffffff) | (word & 0x0fffffff00000000) >> 4;
}

/* A well-formed number of up to nine bytes is decoded without a loop, if the buffer has as many. */
uint64_t read_long_varint(struct reader *r)
{
    uint64_t word, ends, v;
    size_t len;

    if (r->bad || r->left <= sizeof word)
        return read_varint_bytewise(r);
    memcpy(&word, r->at, sizeof word);
    word = le64toh(word);
    ends = ~word & 0x8080808080808080; /* a bit for each byte that ends a number */
    len = ends != 0 ? (size_t)__builtin_ctzll(ends) / 8 + 1 : sizeof word + 1;
    if (r->at[len - 1] == 0 || r->at[len - 1] >= 0x80)
        return read_varint_bytewise(r);
    v = ends != 0 ? join_septets(word & (ends ^ (ends - 1)))
                  : join_septets(word) | (uint64_t)r->at[sizeof word] << 56;
    r->at += len;
    r->left -= len;
    return v;
}

static uint64_t zigzag(int64_t v)
{
    return ((uint64_t)v << 1) ^ (v < 0 ? UINT64_MAX : 0);
}

bool reader_done(const struct reader *r)
{
    return !r->bad && reader_remaining(r) == 0;
}

struct writer writer_of(void *buf, size_t size)
{
    return (struct writer){.start = buf, .size = size};
}

bool writer_grow(struct writer *w, size_t len)
{
    const size_t size = w->len + w->len / 2 + len;
    uint8_t *start;

    if (len <= w->size - w->len)
        return true;
    start = realloc(w->start, size);
    if (start == NULL)
        return false;
    w->start = start;
    w->size = size;
    return true;
}

struct writer writer_growing(void)
{
    return (struct writer){.overflow = writer_grow};
}

__attribute__((cold, noinline)) static bool overflow(struct writer *w, size_t len)
{
    return w->overflow != NULL && w->overflow(w, len);
}

void write_bytes(struct writer *w, const void *bytes, size_t len)
{
    if (w->full || (len > w->size - w->len && !overflow(w, len))) {
        w->full = true;
        return;
    }
    if (len > 0)
        memcpy(w->start + w->len, bytes, len);
    w->len += len;
}

static void write_little(struct writer *w, uint64_t v, size_t len)
{
    const uint64_t little = htole64(v);

    write_bytes(w, &little, len);
}

void write_u8(struct writer *w, uint8_t v)
{
    if (!w->full && w->len < w->size)
        w->start[w->len++] = v;
    else
        write_little(w, v, 1);
}

void write_u16(struct writer *w, uint16_t v)
{
    write_little(w, v, 2);
}

void write_u32(struct writer *w, uint32_t v)
{
    write_little(w, v, 4);
}

void write_u64(struct writer *w, uint64_t v)
{
    write_little(w, v, 8);
}

void write_varint(struct writer *w, uint64_t v)
{
    uint8_t bytes[VARINT_MAX_BYTES];
    size_t len = 0;

    while (v >= 0x80) {
        bytes[len++] = (uint8_t)(v | 0x80);
        v >>= 7;
    }
    bytes[len++] = (uint8_t)v;
    write_bytes(w, bytes, len);
}

void write_svarint(struct writer *w, int64_t v)
{
    write_varint(w, zigzag(v));
}
