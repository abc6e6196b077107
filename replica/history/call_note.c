#include "replica/history/call_note.h"

#include <ctype.h>
#include <endian.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/request/key.h"
#include "common/rules/quota_names.h"
#include "common/text/decimal.h"
#include "replica/engine/core/quotas/quota_record.h"

/* ---- keys ---- */

/* These are in ASCII order, and lack the characters that look alike. */
static const char key_digits[] = "23456789abcdefghijkmnpqrstuvwxyz";
enum { DIGIT_BITS = 5, MINUTE_DIGITS = 6, HASH_DIGITS = 10 };
static_assert(MINUTE_DIGITS + HASH_DIGITS + 1 == CALL_KEY_SIZE, "the sum of its parts");

static uint64_t largest_of(unsigned digits)
{
    return (UINT64_C(1) << DIGIT_BITS * digits) - 1;
}

struct call_key call_key_of_request(const struct id *id, uint64_t time_ms)
{
    uint64_t half[2], hash;

    memcpy(half, id->byte, sizeof half);
    hash = be64toh(half[0] ^ half[1]);
    return (struct call_key){
        (hash ^ hash >> DIGIT_BITS * HASH_DIGITS) & largest_of(HASH_DIGITS),
        (uint32_t)min_u64(time_ms / 60000, largest_of(MINUTE_DIGITS))};
}

struct call_key call_key_of(const struct event *count)
{
    struct id id;

    if (count->correction != NULL && count->correction->note != NULL)
        return count->correction->note->key;
    id = quota_derive_id(&count->id, count->period);
    return call_key_of_request(&id, count->counted_ms);
}

static void write_digits(char *text, unsigned digits, uint64_t number)
{
    for (; digits > 0; number >>= DIGIT_BITS)
        text[--digits] = key_digits[number & largest_of(1)];
}

const char *call_key_format(struct call_key key, char text[CALL_KEY_SIZE])
{
    write_digits(text, MINUTE_DIGITS, key.minute);
    write_digits(text + MINUTE_DIGITS, HASH_DIGITS, key.hash);
    text[CALL_KEY_SIZE - 1] = '\0';
    return text;
}

bool call_key_parse(struct slice text, struct call_key *key)
{
    *key = (struct call_key){0};
    if (text.len != CALL_KEY_SIZE - 1)
        return false;
    for (size_t i = 0; i < text.len; i++) {
        const char *digit =
            memchr(key_digits, tolower((uint8_t)text.at[i]), sizeof key_digits - 1);

        if (digit == NULL)
            return false;
        if (i < MINUTE_DIGITS)
            key->minute = key->minute << DIGIT_BITS | (uint32_t)(digit - key_digits);
        else
            key->hash = key->hash << DIGIT_BITS | (uint64_t)(digit - key_digits);
    }
    return true;
}

/* ---- writing ---- */

#define REASON_FIELD " why="
#define MONTHLY      (QUOTA_CALENDAR + CALENDAR_MONTH)

static const char *const origin_names[CALL_ORIGINS] = {[CALL_COUNTED] = "",
                                                       [CALL_ADDED] = "plain",
                                                       [CALL_ADDED_FORCED] = "forced",
                                                       [CALL_ADDED_BY_ID] = "id"};

/* `len` also counts what has not fit. */
struct value {
    char *text;
    size_t len;
};

__attribute__((format(printf, 3, 4))) static void append_if(struct value *v, bool wanted,
                                                            const char *format, ...)
{
    const size_t used = min_u64(v->len, TEXT_MAX_BYTES);
    va_list args;

    if (!wanted)
        return;
    va_start(args, format);
    v->len += (size_t)vsnprintf(v->text + used, PHONE_NOTE_SIZE - used, format, args);
    va_end(args);
}

/* A phone's name may have spaces, and need not be UTF-8. */
static void append_word(struct value *v, const char *field, const char *text)
{
    append_if(v, *text != '\0', "%s", field);
    for (; *text != '\0'; text++)
        append_if(v, true, *text > ' ' && *text <= '~' && *text != '%' ? "%c" : "%%%02x",
                  (uint8_t)*text);
}

/* NOLINTNEXTLINE(readability-non-const-parameter): It is written through `v`. */
size_t call_note_format(const struct call_note *note, char value[PHONE_NOTE_SIZE])
{
    struct value v = {value, 0};

    append_if(&v, true, "t=%" PRIu64, note->time_ms);
    append_word(&v, " of=", note->phone);
    append_if(&v, strcmp(note->quota, MINUTES_QUOTA) != 0, " quota=%s", note->quota);
    append_if(&v, note->period != MONTHLY, " period=%" PRIu64, note->period);
    for (size_t i = 0; i < note->legs; i++)
        append_if(&v, true, "%s%" PRIu32 "%+" PRId64, i == 0 ? " legs=" : ",",
                  note->leg[i].channel, (int64_t)(note->leg[i].time_ms - note->time_ms));
    append_word(&v, " added=", origin_names[note->origin]);
    append_word(&v, " call=", note->details);
    append_if(&v, note->counts_seconds, " unit=1");
    append_if(&v, note->seconds != 0, " seconds=%" PRIu32, note->seconds);
    append_word(&v, " to=", note->to);
    append_if(&v, note->is_waived, " waived=1");
    append_if(&v, note->refunded != 0, " refunded=%" PRId64, note->refunded);
    append_if(&v, note->refund != 0, " before=%" PRId64, note->refunded - note->refund);
    append_if(&v, true, " n=%" PRIu64 " at=%" PRIu64, note->revision, note->at_ms);
    append_if(&v, *note->reason != '\0', REASON_FIELD "%s", note->reason);
    return v.len;
}

/* ---- reading ---- */

/* Reverses append_word(). Returns false if the field is too long or malformed. */
static bool read_word(struct msg_text fields, const char *field, char *text, size_t size)
{
    const struct slice word = phone_note_field(fields, field);
    size_t len = 0;

    for (size_t i = 0; i < word.len; i++) {
        uint8_t byte = (uint8_t)word.at[i];

        if (byte == '%') {
            if (i + 2 >= word.len ||
                sodium_hex2bin(&byte, 1, word.at + i + 1, 2, NULL, NULL, NULL) != 0)
                return false;
            i += 2;
        }
        if (byte == '\0' || len + 1 == size)
            return false;
        text[len++] = (char)byte;
    }
    text[len] = '\0';
    return true;
}

static bool read_phone(struct msg_text fields, const char *field,
                       char phone[OF_MAX_BYTES + 1])
{
    return read_word(fields, field, phone, OF_MAX_BYTES + 1) &&
           (*phone == '\0' || key_check(phone, strlen(phone)) == NULL);
}

/* Each leg is CHANNEL+MS or CHANNEL-MS, relative to the call's time. */
static bool read_legs(struct slice rest, struct call_note *note)
{
    while (rest.len > 0) {
        const struct slice leg = {rest.at, slice_find(rest, ",")};
        const size_t sign = slice_find(leg, "+-");
        uint64_t channel, ms;

        if (note->legs == CALL_LEGS_MAX || sign == leg.len ||
            !decimal_parse(leg.at, sign, UINT32_MAX, &channel) ||
            !decimal_parse(leg.at + sign + 1, leg.len - sign - 1, note->time_ms, &ms))
            return false;
        note->leg[note->legs++] = (struct call_leg){
            (uint32_t)channel,
            leg.at[sign] == '+' ? note->time_ms + ms : note->time_ms - ms};
        rest = slice_from(rest, leg.len + (leg.len < rest.len));
    }
    return true;
}

static bool read_origin(struct msg_text fields, struct call_note *note)
{
    struct call_details call;

    while (!slice_equals(phone_note_field(fields, "added="), origin_names[note->origin]))
        if (++note->origin == CALL_ORIGINS)
            return false;
    return note->origin == CALL_COUNTED ||
           (read_word(fields, "call=", note->details, sizeof note->details) &&
            call_details_parse(note->details, strlen(note->details), &call) &&
            call.seconds > 0 && call.seconds <= CALL_SECONDS_MAX);
}

static int64_t read_units(struct msg_text fields, const char *field)
{
    return (int64_t)min_u64(phone_note_number(fields, field), INT32_MAX);
}

bool call_note_parse(struct slice key, struct msg_text value, struct call_note *note)
{
    const char *reason =
        memmem(value.bytes, value.len, REASON_FIELD, strlen(REASON_FIELD));
    const struct msg_text fields = {
        value.bytes, reason != NULL ? (uint8_t)(reason - value.bytes) : value.len};

    *note =
        (struct call_note){.period = phone_note_field(fields, "period=").len > 0
                                         ? phone_note_number(fields, "period=")
                                         : MONTHLY,
                           .time_ms = phone_note_number(fields, "t="),
                           .counts_seconds = phone_note_number(fields, "unit=") == 1,
                           .seconds = (uint32_t)min_u64(
                               phone_note_number(fields, "seconds="), CALL_SECONDS_MAX),
                           .is_waived = phone_note_number(fields, "waived=") == 1,
                           .refunded = read_units(fields, "refunded="),
                           .revision = phone_note_number(fields, "n="),
                           .at_ms = phone_note_number(fields, "at=")};
    if (phone_note_field(fields, "before=").len > 0)
        note->refund = note->refunded - read_units(fields, "before=");
    if (reason != NULL)
        memcpy(note->reason, reason + strlen(REASON_FIELD),
               value.len - fields.len - strlen(REASON_FIELD));
    if (!read_word(fields, "quota=", note->quota, sizeof note->quota))
        return false;
    if (*note->quota == '\0')
        memcpy(note->quota, MINUTES_QUOTA, sizeof MINUTES_QUOTA);
    return call_key_parse(key, &note->key) && note->time_ms != 0 &&
           name_valid(note->quota, strlen(note->quota)) &&
           !quota_is_marker(note->period) && read_phone(fields, "of=", note->phone) &&
           read_phone(fields, "to=", note->to) &&
           read_legs(phone_note_field(fields, "legs="), note) &&
           read_origin(fields, note);
}

/* ---- meaning ---- */

bool call_note_has_same_effect(const struct call_note *a, const struct call_note *b)
{
    bool is_same = a->origin == b->origin && strcmp(a->details, b->details) == 0 &&
                   a->seconds == b->seconds && strcmp(a->to, b->to) == 0 &&
                   a->is_waived == b->is_waived && a->refunded == b->refunded;

    if (a->seconds == 0 && *a->to == '\0' && !a->is_waived)
        return is_same;
    is_same = is_same && a->legs == b->legs;
    for (size_t i = 0; is_same && i < a->legs; i++)
        is_same = a->leg[i].channel == b->leg[i].channel &&
                  a->leg[i].time_ms == b->leg[i].time_ms;
    return is_same;
}

uint32_t call_note_seconds(const struct call_note *note)
{
    struct call_details call;

    return note->seconds == 0 &&
                   call_details_parse(note->details, strlen(note->details), &call)
               ? call.seconds
               : note->seconds;
}
