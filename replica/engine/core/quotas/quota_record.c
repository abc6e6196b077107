#include "replica/engine/core/quotas/quota_record.h"

#include <assert.h>
#include <endian.h>
#include <string.h>

/* Version 0.12.0 must read a report as a count, and its encoding has no spare field. So a report has
 * milliseconds in place of seconds, which no time in seconds reaches, and a charge has this tag. */
#define REPORT_MIN_MS UINT64_C(100000000000)
static const char charge_tag[] = "check-out undone";
enum { CHARGE_TAG_LEN = sizeof charge_tag - 1 };

/* The encoding has no zero byte after since_s.
 * The number is therefore shifted to skip 0, as is the type. */
uint8_t quota_value_write(const struct quota_value *value, const struct msg_text *reason,
                          char bytes[QUOTA_VALUE_MAX])
{
    struct writer w = writer_of(bytes, QUOTA_VALUE_MAX);

    write_varint(&w, (uint64_t)value->amount);
    write_varint(&w, (uint64_t)value->max);
    write_varint(&w, quota_is_report(value) ? value->answered_ms : value->since_s);
    if (value->type != QUOTA_LEGACY || value->amount <= 0) {
        write_varint(&w, (value->stale_s != 0 ? QUOTA_DATED : value->type) + 1);
        if (value->stale_s != 0)
            write_varint(&w, value->stale_s);
        write_svarint(&w, value->number + (value->number >= 0));
        if (value->is_charge)
            write_bytes(&w, charge_tag, CHARGE_TAG_LEN);
        else if (reason != NULL && reason->len > 0)
            write_bytes(&w, reason->bytes, reason->len);
    }
    assert(!w.full);
    return (uint8_t)w.len;
}

static bool is_total(int64_t number)
{
    return number >= -TOTAL_MAX && number <= TOTAL_MAX;
}

struct quota_value quota_value_read_reason(const char *bytes, uint8_t len,
                                           struct msg_text *reason)
{
    struct reader r = reader_of(bytes, len);
    struct quota_value value = {.type = QUOTA_LEGACY};

    value.amount = (int64_t)read_varint(&r);
    value.max = (int64_t)read_varint(&r);
    value.since_s = read_varint(&r);
    value.number = value.amount;
    if (!r.bad && r.left > 0) {
        value.type = read_varint(&r) - 1;
        if (value.type == QUOTA_DATED) {
            value.type = QUOTA_ENDLESS;
            value.stale_s = read_varint(&r);
        }
        value.number = read_svarint(&r);
        value.number -= value.number > 0;
    } else if (value.amount <= 0) {
        r.bad = true;
    }
    *reason = (struct msg_text){"", 0};
    if (r.bad || !is_total(value.amount) || !is_total(value.number) || value.max < 0)
        return (struct quota_value){.type = QUOTA_LEGACY, .amount = 1, .number = 1};
    *reason = (struct msg_text){(const char *)r.at, (uint8_t)r.left};
    if (value.since_s >= REPORT_MIN_MS && !quota_is_marker(value.type)) {
        value.answered_ms = value.since_s;
        value.since_s /= 1000;
        value.is_charge =
            r.left == CHARGE_TAG_LEN && memcmp(r.at, charge_tag, CHARGE_TAG_LEN) == 0;
    }
    return value;
}

struct quota_value quota_value_read(const char *bytes, uint8_t len)
{
    struct msg_text reason;

    return quota_value_read_reason(bytes, len, &reason);
}

struct quota_key quota_key_of(const struct msg_request *request, const struct id *id)
{
    struct quota_key key;
    struct writer w = writer_of(key.bytes, sizeof key.bytes);

    write_bytes(&w, request->name, request->name_len);
    write_u8(&w, 0);
    write_bytes(&w, request->of.bytes, request->of.len);
    write_u8(&w, 0);
    write_u8(&w, QUOTA_KEY_KIND);
    key.prefix_len = (uint8_t)w.len;
    write_bytes(&w, id->byte, ID_BYTES);
    return key;
}

struct id quota_key_id(const struct quota_key *key)
{
    struct id id;

    memcpy(id.byte, key->bytes + key->prefix_len, ID_BYTES);
    return id;
}

void quota_key_set_id(struct quota_key *key, struct id id)
{
    memcpy(key->bytes + key->prefix_len, id.byte, ID_BYTES);
}

bool quota_is_key(const char *key, uint8_t len)
{
    enum { TAIL_BYTES = 2 + ID_BYTES };
    const char *tail = key + (len > TAIL_BYTES ? len - TAIL_BYTES : 0);

    return len > TAIL_BYTES && len <= ENTRIES_KEY_MAX && tail[0] == '\0' &&
           tail[1] == QUOTA_KEY_KIND && strlen(key) < (size_t)(tail - key) &&
           name_valid(key, strlen(key));
}

struct id quota_derive_id(const struct id *id, uint64_t salt)
{
    struct id derived;
    uint64_t half[2];

    memcpy(half, id->byte, sizeof half);
    /* The odd multiplier keeps related ids and salts from cancelling out. */
    half[0] ^= htole64(salt * UINT64_C(0x9e3779b97f4a7c15));
    half[1] ^= htole64(0x80);
    memcpy(derived.byte, half, sizeof half);
    return derived;
}
