#include "common/request/msg.h"

#include <stdlib.h>
#include <string.h>

const char *status_name(enum status status)
{
    switch (status) {
    case STATUS_FINAL:
        return "FINAL";
    case STATUS_PROVISIONAL:
        return "PROVISIONAL";
    case STATUS_UNAVAILABLE:
        return "UNAVAILABLE";
    case STATUS_UNKNOWN:
        return "UNKNOWN";
    case STATUS_DENIED:
        return "DENIED";
    case STATUS_ERROR:
        break;
    }
    return "ERROR";
}

static void put_id(struct writer *w, const struct id *id)
{
    write_bytes(w, id->byte, sizeof id->byte);
}

static void put_position(struct writer *w, const struct position *position)
{
    put_id(w, &position->stream);
    write_u64(w, position->number);
}

void msg_begin(struct writer *w, enum msg_type type)
{
    write_u16(w, (uint16_t)type);
    write_u16(w, 0);
}

void msg_end(struct writer *w, unsigned items)
{
    struct writer count = writer_of(w->start + 2, 2);

    assert(items <= MSG_ITEMS_MAX && w->len >= MSG_HEADER_SIZE);
    write_u16(&count, (uint16_t)items);
}

void msg_put_hello(struct writer *w)
{
    write_u16(w, MSG_VERSION);
}

void msg_put_welcome(struct writer *w, unsigned version, const struct position *position)
{
    write_u16(w, (uint16_t)version);
    put_position(w, position);
}

void msg_put_position(struct writer *w, const struct position *position)
{
    put_position(w, position);
}

/* Of an ANSWER. */
enum { ANSWER_REPEAT = 1, ANSWER_CLOSED = 2, ANSWER_JOINED = 4, ANSWER_FLAGS = 7 };

/* Of an ASK. */
enum {
    ASK_SHARED = 1,
    ASK_WAITS = 2,
    ASK_PROVISIONAL = 4,
    ASK_FAILS = 8,
    ASK_RESENT = 16,
    ASK_VOTES = 32,
    ASK_HELD = 64,
    ASK_COMPARES = 128,
    ASK_FLAGS = 255
};

void msg_set_request_ids(struct msg_request *req, enum voter_use use,
                         const struct voter_names *names)
{
    if (use == VOTER_ONCE)
        req->voter = names->id;
    else
        req->id = names->id;
    req->spellings = names->count;
    memcpy(req->spelling, names->spelling, sizeof req->spelling);
}

static struct msg_text copy_text(char **to, const struct msg_text *text)
{
    const struct msg_text copy = {*to, text->len};

    if (text->len > 0)
        memcpy(*to, text->bytes, text->len);
    *to += text->len;
    return copy;
}

struct msg_request *msg_copy_request(const struct msg_request *ask)
{
    const size_t texts = (size_t)ask->of.len + ask->text.len + ask->old.len;
    struct msg_request *copy = malloc(sizeof *copy + texts);
    char *to = (char *)(copy + 1);

    if (copy == NULL)
        return NULL;
    *copy = *ask;
    copy->of = copy_text(&to, &ask->of);
    copy->text = copy_text(&to, &ask->text);
    copy->old = copy_text(&to, &ask->old);
    return copy;
}

static void put_text(struct writer *w, const char *bytes, uint8_t len)
{
    write_u8(w, len);
    write_bytes(w, bytes, len);
}

static uint16_t ask_flags(const struct msg_request *ask)
{
    return (uint16_t)((ask->shared ? ASK_SHARED : 0) | (ask->waits ? ASK_WAITS : 0) |
                      (ask->late_provisional ? ASK_PROVISIONAL : 0) |
                      (ask->late_fails ? ASK_FAILS : 0) | (ask->resent ? ASK_RESENT : 0) |
                      (ask->votes ? ASK_VOTES : 0) | (ask->held ? ASK_HELD : 0) |
                      (ask->compares ? ASK_COMPARES : 0));
}

void msg_put_request(struct writer *w, const struct msg_request *ask)
{
    assert(ask->name_len <= NAME_MAX_BYTES && ask->tag_len <= TAG_MAX_BYTES);
    assert(ask->of.len <= OF_MAX_BYTES && ask->spellings <= VOTER_SPELLINGS);
    write_u8(w, ask->verb);
    put_id(w, &ask->id);
    write_u64(w, ask->correlation_id);
    write_u16(w, ask_flags(ask));
    write_u32(w, (uint32_t)ask->amount);
    write_u64(w, (uint64_t)ask->max);
    write_u64(w, ask->for_ms);
    put_text(w, ask->name, ask->name_len);
    put_text(w, ask->of.bytes, ask->of.len);
    if (ask->tag_len > 0)
        put_text(w, ask->tag, ask->tag_len);
    else
        put_text(w, ask->text.bytes, ask->text.len);
    put_text(w, ask->old.bytes, ask->old.len);
    put_position(w, &ask->heard);
    write_u32(w, ask->wait_ms);
    put_id(w, &ask->voter);
    write_u8(w, ask->spellings);
    for (size_t i = 0; i < ask->spellings; i++)
        put_id(w, &ask->spelling[i]);
}

void msg_put_response(struct writer *w, const struct msg_response *answer)
{
    put_id(w, &answer->id);
    write_u64(w, answer->correlation_id);
    write_u8(w, (uint8_t)answer->status);
    write_u8(w, (uint8_t)((answer->repeat ? ANSWER_REPEAT : 0) |
                          (answer->closed ? ANSWER_CLOSED : 0) |
                          (answer->joined ? ANSWER_JOINED : 0)));
    write_u64(w, (uint64_t)answer->number);
    write_u64(w, (uint64_t)answer->total);
    put_text(w, answer->text.bytes, answer->text.len);
}

enum err msg_read_header(struct reader *r, enum msg_type *type, unsigned *items)
{
    unsigned number = read_u16(r);

    *items = read_u16(r);
    if (r->bad || *items > MSG_ITEMS_MAX)
        return ERR_MALFORMED;
    switch (number) {
#define MSG_KNOWN(name, known, size) case known:
        MSG_TYPES(MSG_KNOWN)
        *type = (enum msg_type)number;
        return ERR_OK;
    default:
        return ERR_MALFORMED;
    }
}

static void get_id(struct reader *r, struct id *id)
{
    read_copy(r, id->byte, sizeof id->byte);
}

static void get_position(struct reader *r, struct position *position)
{
    get_id(r, &position->stream);
    position->number = read_u64(r);
}

static enum err reader_err(const struct reader *r)
{
    return r->bad ? ERR_MALFORMED : ERR_OK;
}

static enum err get_version(struct reader *r)
{
    unsigned version = read_u16(r);

    if (r->bad)
        return ERR_MALFORMED;
    return version == MSG_VERSION ? ERR_OK : ERR_VERSION;
}

static enum status get_status(struct reader *r)
{
    uint8_t status = read_u8(r);

    if (status < STATUS_FINAL || status > STATUS_ERROR) {
        r->bad = true;
        return STATUS_ERROR;
    }
    return (enum status)status;
}

/* It stays in the message. */
static struct msg_text get_text(struct reader *r, uint8_t limit)
{
    uint8_t len = read_u8(r);
    const uint8_t *bytes;

    if (len > limit)
        r->bad = true;
    bytes = read_bytes(r, len);
    return r->bad ? (struct msg_text){NULL, 0}
                  : (struct msg_text){(const char *)bytes, len};
}

enum err msg_read_hello(struct reader *r, unsigned *version)
{
    unsigned named = read_u16(r);
    bool spoken = named >= MSG_OLDEST && named <= MSG_VERSION;

    *version = spoken ? named : MSG_VERSION;
    if (r->bad)
        return ERR_MALFORMED;
    return spoken ? ERR_OK : ERR_VERSION;
}

enum err msg_read_welcome(struct reader *r, struct position *position)
{
    enum err err = get_version(r);

    if (err != ERR_OK)
        return err;
    get_position(r, position);
    return reader_err(r);
}

enum err msg_read_position(struct reader *r, struct position *position)
{
    get_position(r, position);
    return reader_err(r);
}

static void get_flags(struct reader *r, struct msg_request *ask)
{
    uint16_t flags = read_u16(r);

    ask->shared = (flags & ASK_SHARED) != 0;
    ask->waits = (flags & ASK_WAITS) != 0;
    ask->late_provisional = (flags & ASK_PROVISIONAL) != 0;
    ask->late_fails = (flags & ASK_FAILS) != 0;
    ask->resent = (flags & ASK_RESENT) != 0;
    ask->votes = (flags & ASK_VOTES) != 0;
    ask->held = (flags & ASK_HELD) != 0;
    ask->compares = (flags & ASK_COMPARES) != 0;
    if (flags > ASK_FLAGS || (ask->late_provisional && ask->late_fails))
        r->bad = true;
}

/* A count's tag is kept with the question. A text that is too long for one is left where other verbs have theirs. */
static void get_tag(struct msg_request *ask)
{
    ask->tag_len = 0;
    if (ask->verb != VERB_COUNT || ask->text.len > TAG_MAX_BYTES)
        return;
    ask->tag_len = ask->text.len;
    memcpy(ask->tag, ask->text.bytes, ask->text.len);
    ask->text = (struct msg_text){NULL, 0};
}

enum err msg_read_request(struct reader *r, struct msg_request *ask)
{
    struct msg_text name;

    ask->verb = read_u8(r);
    get_id(r, &ask->id);
    ask->correlation_id = read_u64(r);
    get_flags(r, ask);
    ask->amount = (int32_t)read_u32(r);
    ask->max = (int64_t)read_u64(r);
    ask->for_ms = read_u64(r);
    name = get_text(r, NAME_MAX_BYTES);
    ask->of = get_text(r, OF_MAX_BYTES);
    ask->text = get_text(r, TEXT_MAX_BYTES);
    ask->old = get_text(r, TEXT_MAX_BYTES);
    get_position(r, &ask->heard);
    ask->wait_ms = read_u32(r);
    get_id(r, &ask->voter);
    ask->spellings = read_u8(r);
    if (ask->spellings > VOTER_SPELLINGS)
        return ERR_MALFORMED;
    for (size_t i = 0; i < ask->spellings; i++)
        get_id(r, &ask->spelling[i]);
    if (r->bad)
        return ERR_MALFORMED;
    ask->name_len = name.len;
    memcpy(ask->name, name.bytes, name.len);
    get_tag(ask);
    return ERR_OK;
}

enum err msg_read_response(struct reader *r, struct msg_response *answer)
{
    uint8_t flags;

    get_id(r, &answer->id);
    answer->correlation_id = read_u64(r);
    answer->status = get_status(r);
    flags = read_u8(r);
    answer->repeat = (flags & ANSWER_REPEAT) != 0;
    answer->closed = (flags & ANSWER_CLOSED) != 0;
    answer->joined = (flags & ANSWER_JOINED) != 0;
    if (flags > ANSWER_FLAGS)
        r->bad = true;
    answer->number = (int64_t)read_u64(r);
    answer->total = (int64_t)read_u64(r);
    answer->text = get_text(r, TEXT_MAX_BYTES);
    return reader_err(r);
}
