/* tests/fuzz/fuzz_msg.c: any bytes as a message between a worker and the state process. Items that
 * are taken have one encoding: written again they are the same bytes. Only a count's maximum has several, which must
 * keep their meaning. */
#include <stdlib.h>
#include <string.h>

#include "common/request/msg.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Offsets in a request. */
enum { FLAGS_HIGH_AT = 26, MAX_AT = 31, MAX_IS_ZERO_BIT = 0x10 };

static enum err copy_request(struct reader *r, struct writer *w)
{
    const uint8_t *from = r->at;
    uint8_t *to = w->start + w->len;
    struct msg_request request, copy;
    const enum err err = msg_read_request(r, &request);
    struct reader written = reader_of(to, (size_t)(r->at - from));

    if (err != ERR_OK)
        return err;
    msg_put_request(w, &request);
    if (msg_read_request(&written, &copy) != ERR_OK || copy.max != request.max ||
        (request.verb == VERB_COUNT && copy.max_kind != request.max_kind))
        abort();
    to[FLAGS_HIGH_AT] |= from[FLAGS_HIGH_AT] & MAX_IS_ZERO_BIT;
    if (request.verb == VERB_COUNT && request.max == 0)
        memcpy(to + MAX_AT, from + MAX_AT, sizeof request.max);
    return ERR_OK;
}

static enum err copy_item(struct reader *r, struct writer *w, enum msg_type type)
{
    struct position position;
    struct msg_response answer;
    enum err err = ERR_MALFORMED;
    unsigned version;

    switch (type) {
    case MSG_HELLO:
        if ((err = msg_read_hello(r, &version)) == ERR_OK)
            write_u16(w, (uint16_t)version);
        break;
    case MSG_WELCOME:
        if ((err = msg_read_welcome(r, &position)) == ERR_OK)
            msg_put_welcome(w, MSG_VERSION, &position);
        break;
    case MSG_REQUEST:
        err = copy_request(r, w);
        break;
    case MSG_RESPONSE:
        if ((err = msg_read_response(r, &answer)) == ERR_OK)
            msg_put_response(w, &answer);
        break;
    case MSG_POSITION:
        if ((err = msg_read_position(r, &position)) == ERR_OK)
            msg_put_position(w, &position);
        break;
    }
    return err;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t buf[MSG_MAX];
    struct reader r = reader_of(data, size);
    struct writer w = writer_of(buf, sizeof buf);
    enum msg_type type;
    unsigned items;

    if (msg_read_header(&r, &type, &items) != ERR_OK)
        return 0;
    msg_begin(&w, type);
    for (unsigned i = 0; i < items; i++)
        if (copy_item(&r, &w, type) != ERR_OK)
            return 0;
    msg_end(&w, items);
    if (reader_done(&r) && (w.full || w.len != size || memcmp(buf, data, size) != 0))
        abort();
    return 0;
}
