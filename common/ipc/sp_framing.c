#include "common/ipc/sp_framing.h"

#include <assert.h>
#include <byteswap.h>
#include <stdbool.h>
#include <string.h>

#include "common/base/byte.h"

enum { MESSAGE = 1 }; /* the only type there is */
#define ID_BIT (SP_ID_MAX + 1)

static const uint8_t mark[] = {0, 'S', 'P', 0};

static_assert(SP_OLD_MAX < (('P' << 16) | ('S' << 8)), "no frame begins like a greeting");

/* byte.h writes the lowest byte first, and this protocol the highest: hence bswap. */

/* ---- greetings ---- */

void sp_put_greeting(uint8_t to[SP_GREETING], enum sp_protocol own)
{
    struct writer w = writer_of(to, SP_GREETING);

    write_bytes(&w, mark, sizeof mark);
    write_u16(&w, bswap_16((uint16_t)own));
    write_u16(&w, 0);
}

static enum sp_protocol counterpart(enum sp_protocol own)
{
    switch (own) {
    case SP_REQ:
        return SP_REP;
    case SP_REP:
        return SP_REQ;
    default:
        return own;
    }
}

enum err sp_read_greeting(const uint8_t *bytes, size_t len, enum sp_protocol own,
                          enum sp_protocol *spoken)
{
    uint8_t expected[SP_GREETING];

    if (len < sizeof mark)
        return ERR_AGAIN;
    if (memcmp(bytes, mark, sizeof mark) != 0) {
        *spoken = SP_OLD;
        return ERR_OK;
    }
    if (len < SP_GREETING)
        return ERR_AGAIN;
    sp_put_greeting(expected, counterpart(own));
    if (memcmp(bytes, expected, sizeof expected) != 0)
        return ERR_MALFORMED;
    *spoken = own;
    return ERR_OK;
}

/* ---- messages ---- */

static size_t id_size(enum sp_protocol spoken)
{
    return spoken == SP_REQ || spoken == SP_REP ? sizeof(uint32_t) : 0;
}

size_t sp_put_head(uint8_t to[SP_HEAD_MAX], enum sp_protocol spoken, uint32_t id,
                   size_t len)
{
    struct writer w = writer_of(to, SP_HEAD_MAX);

    assert(spoken != SP_NONE);
    if (spoken == SP_OLD) {
        assert(len <= SP_OLD_MAX);
        write_u32(&w, (uint32_t)len);
        return w.len;
    }
    write_u8(&w, MESSAGE);
    write_u64(&w, bswap_64(id_size(spoken) + len));
    if (id_size(spoken) > 0)
        write_u32(&w, bswap_32(id | ID_BIT));
    return w.len;
}

static enum err read_message(struct reader *r, enum sp_protocol spoken,
                             struct sp_head *head)
{
    const size_t id_bytes = id_size(spoken);
    uint8_t type = read_u8(r);
    uint64_t len;
    uint32_t id;

    /* Each mistake is told as soon as its bytes are there, for more might never come. */
    if (!r->bad && type != MESSAGE)
        return ERR_MALFORMED;
    len = bswap_64(read_u64(r));
    if (!r->bad && len < id_bytes)
        return ERR_MALFORMED;
    id = id_bytes > 0 ? bswap_32(read_u32(r)) : ID_BIT;
    if (!r->bad && (id & ID_BIT) == 0)
        return ERR_MALFORMED;
    head->len = len - id_bytes;
    head->id = id & SP_ID_MAX;
    return r->bad ? ERR_AGAIN : ERR_OK;
}

enum err sp_read_head(const uint8_t *bytes, size_t len, enum sp_protocol spoken,
                      struct sp_head *head)
{
    struct reader r = reader_of(bytes, len);
    enum err err;

    assert(spoken != SP_NONE);
    if (spoken == SP_OLD) {
        *head = (struct sp_head){.len = read_u32(&r)};
        err = r.bad ? ERR_AGAIN : ERR_OK;
    } else {
        err = read_message(&r, spoken, head);
    }
    head->size = len - r.left;
    return err;
}
