#include "replica/engine/block/op_payload.h"

uint8_t assignment_write(const struct assignment *assignment,
                         char text[ASSIGNMENT_TEXT_MAX])
{
    struct writer w = writer_of((uint8_t *)text, ASSIGNMENT_TEXT_MAX);

    write_varint(&w, assignment->until.number);
    write_varint(&w, assignment->revision);
    write_svarint(&w, assignment->amount);
    return (uint8_t)w.len;
}

enum err assignment_read(const struct id *stream, int64_t value, const char *text,
                         uint8_t text_len, struct assignment *assignment)
{
    struct reader r = reader_of((const uint8_t *)text, text_len);

    assignment->until.stream = *stream;
    assignment->last = value;
    assignment->until.number = read_varint(&r);
    assignment->revision = read_varint(&r);
    assignment->amount = read_svarint(&r);
    return reader_done(&r) && assignment->until.number > 0 && assignment->revision > 0
               ? ERR_OK
               : ERR_MALFORMED;
}

uint8_t denial_write(const struct denial *denial, char text[ASSIGNMENT_TEXT_MAX])
{
    /* A revision is never 0. */
    return assignment_write(&(struct assignment){.until.number = UINT64_MAX,
                                                 .revision = denial->counted_ms + 1,
                                                 .amount = denial->amount},
                            text);
}

bool denial_read(const struct op *op, struct denial *denial)
{
    struct assignment read;

    if (op->kind != OP_UNNUMBERED ||
        assignment_read(&op->id, op->value, op->text, op->text_len, &read) != ERR_OK)
        return false;
    *denial = (struct denial){read.revision - 1, read.amount};
    return read.until.number == UINT64_MAX && read.amount > 0;
}

uint8_t first_number_write(const struct first_number *first,
                           char text[FIRST_NUMBER_TEXT_MAX])
{
    struct writer w = writer_of((uint8_t *)text, FIRST_NUMBER_TEXT_MAX);

    if (first->known)
        write_svarint(&w, first->number);
    return (uint8_t)w.len;
}

enum err first_number_read(const char *text, uint8_t text_len, struct first_number *first)
{
    struct reader r = reader_of((const uint8_t *)text, text_len);

    *first = (struct first_number){.known = text_len > 0};
    if (first->known)
        first->number = read_svarint(&r);
    return reader_done(&r) ? ERR_OK : ERR_MALFORMED;
}

uint64_t vote_origin(const struct id *stream)
{
    struct reader r = reader_of(stream->byte, sizeof stream->byte);

    return read_u64(&r);
}

uint8_t vote_text_write(const struct vote_text *vote, char text[VOTE_TEXT_MAX])
{
    struct writer w = writer_of(text, VOTE_TEXT_MAX);

    write_u64(&w, vote->origin);
    return (uint8_t)(w.len + first_number_write(&vote->first, text + w.len));
}

enum err vote_text_read(const char *text, uint8_t text_len, struct vote_text *vote)
{
    struct reader r = reader_of(text, text_len);

    vote->origin = read_u64(&r);
    return r.bad ? ERR_MALFORMED
                 : first_number_read((const char *)r.at, (uint8_t)r.left, &vote->first);
}

enum err op_first_number(const struct op *op, struct first_number *first)
{
    struct vote_text text = {0};
    enum err err;

    if (op->kind != OP_OUTVOTED)
        return first_number_read(op->text, op->text_len, first);
    err = vote_text_read(op->text, op->text_len, &text);
    *first = text.first;
    return err;
}

uint8_t void_text_write(const uint8_t vote[ID_VOTE_BYTES], uint64_t epoch,
                        char text[VOID_TEXT_MAX])
{
    struct writer w = writer_of(text, VOID_TEXT_MAX);

    write_bytes(&w, vote, ID_VOTE_BYTES);
    write_varint(&w, epoch);
    return (uint8_t)w.len;
}

enum err void_text_read(const char *text, uint8_t len, struct id *voter, uint64_t *epoch)
{
    struct reader r = reader_of(text, len);

    *voter = (struct id){{0}};
    read_copy(&r, voter->byte + ID_BYTES - ID_VOTE_BYTES, ID_VOTE_BYTES);
    *epoch = read_varint(&r);
    return reader_done(&r) ? ERR_OK : ERR_MALFORMED;
}
