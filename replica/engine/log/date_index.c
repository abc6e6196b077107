#include "replica/engine/log/date_index.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/array.h"
#include "common/base/minmax.h"
#include "replica/engine/log/segment_frames.h"
#include "replica/engine/log/wal_internal.h"

enum {
    /* A longer number is taken for a caller's, of which a log can have millions. */
    EXTENSION_DIGITS_MAX = 6,
    PHONES_MAX = 32768,
};

/* ---- decoding ---- */

static struct wal_mark read_mark(struct reader *r)
{
    const uint64_t lsn = read_varint(r);

    return (struct wal_mark){lsn, read_u64(r)};
}

static struct date_range read_dates(struct reader *r)
{
    struct date_range dates = {.oldest_ms = read_u64(r)};

    dates.newest_ms = read_u64(r);
    dates.flags = read_u8(r);
    return dates;
}

static bool read_stream(struct date_index *index, struct reader *r)
{
    struct dated_stream s = {0};

    read_copy(r, s.first.position.stream.byte, ID_BYTES);
    s.last.position.stream = s.first.position.stream;
    s.first.position.number = read_varint(r);
    s.first.stamp_ms = read_u64(r);
    s.last.position.number = read_varint(r);
    s.last.stamp_ms = read_u64(r);
    if (!ARRAY_RESERVE(index->stream, index->streams, index->stream_capacity))
        return false;
    index->stream[index->streams++] = s;
    return true;
}

static bool read_segment(struct date_index *index, struct reader *r)
{
    struct dated_segment s = {.begin = read_mark(r), .first_stream = index->streams};
    const uint64_t earlier_lsn =
        index->segments > 0 ? index->segment[index->segments - 1].end.lsn : 0;

    s.end = read_mark(r);
    s.dates = read_dates(r);
    r->bad |= s.begin.lsn < WAL_SEGMENT_HEADER ||
              s.begin.lsn - WAL_SEGMENT_HEADER < earlier_lsn || s.end.lsn <= s.begin.lsn;
    for (uint64_t left = read_varint(r); left > 0 && !r->bad; left--, s.streams++)
        if (!read_stream(index, r))
            return false;
    if (!ARRAY_RESERVE(index->segment, index->segments, index->segment_capacity))
        return false;
    index->segment[index->segments++] = s;
    return true;
}

static bool read_chunk(struct date_index *index, struct reader *r)
{
    struct dated_chunk chunk = {.check = read_u64(r)};

    chunk.dates = read_dates(r);
    r->bad |= index->chunks > 0 && chunk.check <= index->chunk[index->chunks - 1].check;
    return date_index_add_chunk(index, chunk);
}

static bool read_phone(struct date_index *index, struct reader *r)
{
    struct dated_phone phone = {.hash = read_u32(r)};

    phone.segment = read_varint(r);
    r->bad |= index->phones > 0 && phone.hash <= index->phone[index->phones - 1].hash;
    if (!ARRAY_RESERVE(index->phone, index->phones, index->phone_capacity))
        return false;
    index->phone[index->phones++] = phone;
    return true;
}

/* Returns false if out of memory, as read_item() does. */
static bool read_list(struct date_index *index, struct reader *r,
                      bool (*read_item)(struct date_index *index, struct reader *r))
{
    for (uint64_t left = read_varint(r); left > 0 && !r->bad; left--)
        if (!read_item(index, r))
            return false;
    return true;
}

enum err date_index_decode(struct date_index *index, struct reader payload)
{
    enum err err = ERR_OK;

    index->first_number = read_varint(&payload);
    index->last_frame_lsn = read_varint(&payload);
    index->lacks_phones = read_bool(&payload);
    if (!read_list(index, &payload, read_segment) ||
        !read_list(index, &payload, read_chunk) ||
        !read_list(index, &payload, read_phone))
        err = ERR_MEMORY;
    else if (!reader_done(&payload) || index->segments == 0 || index->first_number == 0 ||
             index->first_number > UINT64_MAX - index->segments)
        err = ERR_CORRUPT;
    if (err != ERR_OK)
        date_index_clear(index);
    return err;
}

enum err date_index_load(struct date_index *index, struct disk *disk)
{
    struct record record;
    enum err err = record_load(disk, DATE_INDEX_FILE, RECORD_DATES, 0, &record);

    if (err == ERR_OK)
        err = date_index_decode(index, record.payload);
    free(record.buffer);
    return err;
}

static enum err accept_frame(void *arg, const struct wal_frame *frame)
{
    (void)arg, (void)frame;
    return ERR_OK;
}

bool date_index_matches(const struct date_index *index, struct disk *log)
{
    struct segment_frames frames = {.number = index->first_number + index->segments - 1,
                                    .from_lsn = index->last_frame_lsn};
    struct wal_mark end;

    if (index->segments == 0)
        return false;
    end = index->segment[index->segments - 1].end;
    frames.limit_lsn = end.lsn;
    return segment_frames_read(log, &frames, accept_frame, NULL) == ERR_OK &&
           frames.end.lsn == end.lsn && frames.end.check == end.check;
}

void date_index_clear(struct date_index *index)
{
    free(index->segment);
    free(index->stream);
    free(index->chunk);
    free(index->phone);
    *index = (struct date_index){0};
}

/* ---- encoding ---- */

static void write_mark(struct writer *w, struct wal_mark mark)
{
    write_varint(w, mark.lsn);
    write_u64(w, mark.check);
}

static void write_dates(struct writer *w, const struct date_range *dates)
{
    write_u64(w, dates->oldest_ms);
    write_u64(w, dates->newest_ms);
    write_u8(w, dates->flags);
}

static void write_segment(struct writer *w, const struct date_index *index,
                          const struct dated_segment *segment)
{
    write_mark(w, segment->begin);
    write_mark(w, segment->end);
    write_dates(w, &segment->dates);
    write_varint(w, segment->streams);
    for (size_t i = 0; i < segment->streams; i++) {
        const struct dated_stream *s = &index->stream[segment->first_stream + i];

        write_bytes(w, s->first.position.stream.byte, ID_BYTES);
        write_varint(w, s->first.position.number);
        write_u64(w, s->first.stamp_ms);
        write_varint(w, s->last.position.number);
        write_u64(w, s->last.stamp_ms);
    }
}

struct writer date_index_encode(const struct date_index *index)
{
    struct writer w = record_begin();

    write_varint(&w, index->first_number);
    write_varint(&w, index->last_frame_lsn);
    write_u8(&w, index->lacks_phones);
    write_varint(&w, index->segments);
    for (size_t i = 0; i < index->segments; i++)
        write_segment(&w, index, &index->segment[i]);
    write_varint(&w, index->chunks);
    for (size_t i = 0; i < index->chunks; i++) {
        write_u64(&w, index->chunk[i].check);
        write_dates(&w, &index->chunk[i].dates);
    }
    write_varint(&w, index->phones);
    for (size_t i = 0; i < index->phones; i++) {
        write_u32(&w, index->phone[i].hash);
        write_varint(&w, index->phone[i].segment);
    }
    record_end(&w, RECORD_DATES);
    return w;
}

/* ---- fetched files ---- */

static int compare_chunks(const void *a, const void *b)
{
    const struct dated_chunk *left = a, *right = b;

    return (left->check > right->check) - (left->check < right->check);
}

const struct dated_chunk *date_index_find_chunk(const struct date_index *index,
                                                uint64_t check)
{
    return index->chunks > 0
               ? bsearch(&(struct dated_chunk){.check = check}, index->chunk,
                         index->chunks, sizeof *index->chunk, compare_chunks)
               : NULL;
}

bool date_index_add_chunk(struct date_index *index, struct dated_chunk chunk)
{
    size_t i;

    if (!ARRAY_RESERVE(index->chunk, index->chunks, index->chunk_capacity))
        return false;
    for (i = index->chunks++; i > 0 && index->chunk[i - 1].check > chunk.check; i--)
        index->chunk[i] = index->chunk[i - 1];
    index->chunk[i] = chunk;
    return true;
}

/* ---- phones ---- */

static bool is_indexed(const struct date_index *index, struct msg_text key)
{
    size_t digits = 0;

    for (size_t i = 0; i < key.len; i++)
        digits += key.bytes[i] >= '0' && key.bytes[i] <= '9';
    return !index->lacks_phones && key.len > 0 &&
           (digits <= EXTENSION_DIGITS_MAX || digits + (key.bytes[0] == '+') < key.len);
}

/* Gets the key's hash, and its position in the table. Returns false if the table lacks it. */
static bool locate_phone(const struct date_index *index, struct msg_text key,
                         uint32_t *hash, size_t *at)
{
    size_t high = index->phones;

    *hash = (uint32_t)wal_checksum(0, key.bytes, key.len);
    for (*at = 0; *at < high;) {
        const size_t middle = *at + (high - *at) / 2;

        if (index->phone[middle].hash < *hash)
            *at = middle + 1;
        else
            high = middle;
    }
    return *at < index->phones && index->phone[*at].hash == *hash;
}

uint64_t date_index_find_phone(const struct date_index *index, struct msg_text key)
{
    uint32_t hash;
    size_t at;

    if (!is_indexed(index, key))
        return 0;
    return locate_phone(index, key, &hash, &at) ? index->phone[at].segment : UINT64_MAX;
}

void date_index_add_phone(struct date_index *index, struct msg_text key, uint64_t segment)
{
    uint32_t hash;
    size_t at;

    if (!is_indexed(index, key))
        return;
    if (locate_phone(index, key, &hash, &at)) {
        index->phone[at].segment = min_u64(index->phone[at].segment, segment);
    } else if (index->phones >= PHONES_MAX ||
               !ARRAY_RESERVE(index->phone, index->phones, index->phone_capacity)) {
        date_index_drop_phones(index);
    } else {
        memmove(&index->phone[at + 1], &index->phone[at],
                (index->phones++ - at) * sizeof *index->phone);
        index->phone[at] = (struct dated_phone){hash, segment};
    }
}

void date_index_drop_phones(struct date_index *index)
{
    index->phones = 0;
    index->lacks_phones = true;
}
