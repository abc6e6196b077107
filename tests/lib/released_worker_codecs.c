#include "tests/lib/released_worker_codecs.h"

#include <stdlib.h>

/* ---- version 6 ---- */

static void put_text_6(struct writer *w, struct msg_text text)
{
    write_u8(w, text.len);
    write_bytes(w, text.bytes, text.len);
}

static void put_request_6(struct writer *w, const struct msg_request *request)
{
    const bool flags[] = {
        request->shared,     request->waits,   request->late_provisional,
        request->late_fails, request->resent,  request->votes,
        request->held,       request->compares};
    unsigned bits = 0;

    for (unsigned i = 0; i < sizeof flags / sizeof *flags; i++)
        bits |= (unsigned)flags[i] << i;
    write_u8(w, request->verb);
    write_bytes(w, &request->id, 16);
    write_u64(w, request->correlation_id);
    write_u16(w, (uint16_t)bits);
    write_u32(w, (uint32_t)request->amount);
    write_u64(w, (uint64_t)request->max);
    write_u64(w, request->for_ms);
    put_text_6(w, (struct msg_text){request->name, request->name_len});
    put_text_6(w, request->of);
    put_text_6(w, request->tag_len > 0 ? (struct msg_text){request->tag, request->tag_len}
                                       : request->text);
    put_text_6(w, request->old);
    write_bytes(w, &request->heard.stream, 16);
    write_u64(w, request->heard.number);
    write_u32(w, request->wait_ms);
    write_bytes(w, &request->voter, 16);
    write_u8(w, request->spellings);
    write_bytes(w, request->spelling, (size_t)16 * request->spellings);
}

static struct position read_position_6(struct reader *r)
{
    struct position position;

    read_copy(r, &position.stream, 16);
    position.number = read_u64(r);
    return position;
}

static bool read_response_6(struct reader *r, struct msg_response *response)
{
    static const enum status statuses[] = {STATUS_FINAL,       STATUS_PROVISIONAL,
                                           STATUS_UNAVAILABLE, STATUS_UNKNOWN,
                                           STATUS_DENIED,      STATUS_ERROR};
    uint8_t status, flags;

    read_copy(r, &response->id, 16);
    response->correlation_id = read_u64(r);
    status = read_u8(r);
    flags = read_u8(r);
    response->number = (int64_t)read_u64(r);
    response->total = (int64_t)read_u64(r);
    response->text.len = read_u8(r);
    response->text.bytes = (const char *)read_bytes(r, response->text.len);
    if (r->bad || status < 1 || status > 6 || flags > 7)
        return false;
    response->status = statuses[status - 1];
    response->repeat = (flags & 1) != 0;
    response->closed = (flags & 2) != 0;
    response->joined = (flags & 4) != 0;
    return true;
}

static void send_6(struct reader *r, struct writer *out)
{
    enum msg_type type;
    struct msg_request request;
    unsigned items;

    if (msg_read_header(r, &type, &items) != ERR_OK)
        abort();
    write_u16(out, type == MSG_HELLO ? 1 : 4);
    write_u16(out, (uint16_t)items);
    if (type == MSG_HELLO)
        write_u16(out, 6);
    for (unsigned i = 0; i < items && type != MSG_HELLO; i++) {
        if (msg_read_request(r, &request) != ERR_OK)
            abort();
        put_request_6(out, &request);
    }
}

static bool receive_item_6(enum msg_type type, struct reader *r, struct writer *out)
{
    struct msg_response response = {.correlation_id = 0};
    struct position position;

    if (type == MSG_RESPONSE) {
        if (!read_response_6(r, &response))
            return false;
        msg_put_response(out, &response);
        return true;
    }
    if (type == MSG_WELCOME && read_u16(r) != 6)
        return false;
    position = read_position_6(r);
    if (type == MSG_WELCOME)
        msg_put_welcome(out, MSG_VERSION, &position);
    else
        msg_put_position(out, &position);
    return !r->bad;
}

static bool receive_6(struct reader *r, struct writer *out)
{
    const unsigned wire_type = read_u16(r), items = read_u16(r);
    const enum msg_type type = wire_type == 2   ? MSG_WELCOME
                               : wire_type == 3 ? MSG_POSITION
                                                : MSG_RESPONSE;
    struct writer message = writer_of(out->start + out->len, out->size - out->len);

    if (r->bad || (wire_type != 2 && wire_type != 3 && wire_type != 5) || items > 1024)
        return false;
    msg_begin(&message, type);
    for (unsigned i = 0; i < items; i++)
        if (!receive_item_6(type, r, &message))
            return false;
    msg_end(&message, items);
    out->len += message.len;
    return !message.full;
}

/* ---- all versions ---- */

/* Translators, indexed by protocol version. Each call translates one message. */
static const struct {
    void (*send)(struct reader *r, struct writer *out);
    bool (*receive)(struct reader *r, struct writer *out);
} versions[WORKER_CODECS_NEWEST + 1] = {[6] = {send_6, receive_6}};

void worker_codecs_send(unsigned version, const void *bytes, size_t len,
                        struct writer *out)
{
    struct reader r = reader_of(bytes, len);

    versions[version].send(&r, out);
}

bool worker_codecs_receive(unsigned version, const void *bytes, size_t len,
                           struct writer *out)
{
    struct reader r = reader_of(bytes, len);

    do {
        if (!versions[version].receive(&r, out))
            return false;
    } while (r.left > 0);
    return true;
}
