#include "common/request/phone_lock.h"

#include <string.h>

#define LOCK_MS (UINT64_C(3650) * 24 * 60 * 60 * 1000)

static bool equals(struct msg_text text, const char *word)
{
    return text.len == strlen(word) && memcmp(text.bytes, word, text.len) == 0;
}

bool phone_lock_applies(struct msg_text phone)
{
    return phone.len > 0 && !equals(phone, PHONE_NONE);
}

struct msg_request phone_lock_read(struct msg_text phone, unsigned country)
{
    return (struct msg_request){.verb = VERB_GET,
                                .name = PHONE_LOCK_QUOTA,
                                .name_len = sizeof PHONE_LOCK_QUOTA - 1,
                                .of = phone,
                                .key_form = KEY_FROM_CALL,
                                .country = (uint16_t)country,
                                .for_ms = LOCK_MS};
}

struct msg_request phone_lock_set(struct msg_text phone, unsigned country,
                                  enum lock_bound bound)
{
    struct msg_request request = phone_lock_read(phone, country);

    request.verb = VERB_COUNT;
    request.amount = (int32_t)bound;
    request.max_kind = MAX_HARD;
    request.max = bound;
    return request;
}

bool phone_lock_is_set(const struct msg_response *response)
{
    return status_has_number(response->status) && response->total > 0;
}

bool phone_lock_is_request(const struct msg_request *request)
{
    return request->for_ms == LOCK_MS && phone_lock_applies(request->of) &&
           equals((struct msg_text){request->name, request->name_len}, PHONE_LOCK_QUOTA);
}

uint64_t phone_lock_since_ms(struct msg_text phone, struct msg_text period,
                             int64_t amount, uint64_t ends_ms)
{
    if (amount < (phone_lock_applies(phone) ? LOCK_BY_CALLS : LOCK_BY_MINUTES) ||
        phone.len == 0 || !equals(period, PHONE_LOCK_PERIOD))
        return 0;
    return ends_ms > LOCK_MS ? ends_ms - LOCK_MS : 1;
}
