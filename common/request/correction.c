#include "common/request/correction.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "common/request/name_kind.h"

/* Maximum wait for etcd to confirm the counter's new value (a FINAL number). It is short
 * because a manual correction changes the total with or without that confirmation. */
enum { FINAL_WAIT_MS = 1000 };

struct msg_request correction_request(const char *name, int32_t amount,
                                      const char *reason)
{
    struct msg_request request = {.verb = VERB_COUNT,
                                  .correction = true,
                                  .amount = amount,
                                  .waits = true,
                                  .wait_ms = FINAL_WAIT_MS,
                                  /* If etcd does not confirm in time, accept the node's
                                   * locally computed (PROVISIONAL) number, whatever
                                   * tally.conf says for calls. */
                                  .late_provisional = true,
                                  .name_len = (uint8_t)strlen(name)};

    randombytes_buf(&request.id, sizeof request.id);
    id_mark_correction(&request.id);
    randombytes_buf(&request.correlation_id, sizeof request.correlation_id);
    memcpy(request.name, name, request.name_len);
    request.tag_len = tag_write(reason, strlen(reason), request.tag);
    return request;
}

/* Bills take a reason with one of these endings for the end of a stay, because that is all that the
 * earliest check-outs stored. A final period marks the reason as typed, for readers of any version. */
static void mark_as_typed(struct msg_request *correction)
{
    static const char *const endings[] = {": check-out", ": reset"};
    const size_t len = correction->tag_len;

    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
        const size_t end_len = strlen(endings[i]);

        if (len >= end_len &&
            memcmp(correction->tag + len - end_len, endings[i], end_len) == 0) {
            if (len < TAG_MAX_BYTES)
                correction->tag_len++;
            correction->tag[correction->tag_len - 1] = '.';
        }
    }
}

void correction_set_quota(struct msg_request *correction, const struct msg_request *get)
{
    if (get->of.len > 0)
        mark_as_typed(correction);
    correction->of = get->of;
    correction->key_form = get->key_form;
    correction->country = get->country;
    correction->for_ms = get->for_ms;
    correction->per = get->per == PER_LATEST ? PER_ANY : get->per;
}

const char *correction_period_warning(unsigned periods)
{
    /* Counts from 0.1.0 belong to every period. */
    if ((periods & NAME_PERIOD_NONE) == 0 || periods == NAME_PERIOD_NONE ||
        periods == NAME_PERIOD_ANY)
        return NULL;
    return "the quota has several periods, and this went to the one that was counted last, where it may expire: check the key's totals, and give the period, which is none for prepaid credit";
}

bool correction_detect(const struct id *id, int64_t amount, bool has_receipt)
{
    return has_receipt || amount < 0 || id_is_correction(id);
}

/* ---- idempotency keys ---- */

static struct id hash_key(const struct msg_request *correction, const char *key)
{
    return id_of_text(correction->name, correction->name_len, key, strlen(key));
}

static struct id http_id(const struct msg_request *correction, const char *key)
{
    struct id id = hash_key(correction, key);

    id_mark_correction(&id);
    return id;
}

/* The amount is part of the id, so that a different correction is no retry. */
static struct id hash_with_amount(const struct id *key, int32_t amount)
{
    char digits[sizeof "-2147483648"];
    struct id id;

    snprintf(digits, sizeof digits, "%" PRId32, amount);
    id = id_of_text((const char *)key->byte, sizeof *key, digits, strlen(digits));
    id_mark_correction(&id);
    return id;
}

/* A key of 32 hexadecimal digits is the id itself, which tallyctl prints for retries. */
static struct id tallyctl_id(const struct msg_request *correction, const char *key)
{
    struct id id;

    if (strlen(key) == ID_HEX &&
        sodium_hex2bin(id.byte, sizeof id, key, ID_HEX, NULL, NULL, NULL) == 0)
        return id;
    id = hash_key(correction, key);
    return hash_with_amount(&id, correction->amount);
}

struct id correction_id_for_amount(const struct id *id, int32_t amount)
{
    return id_is_correction(id) ? *id : hash_with_amount(id, amount);
}

void correction_set_counter(struct msg_request *correction)
{
    correction->id = correction_id_for_amount(&correction->id, correction->amount);
}

void correction_set_key(struct msg_request *correction, enum correction_interface from,
                        const char *key)
{
    const struct id http = http_id(correction, key),
                    tallyctl = tallyctl_id(correction, key);

    correction->id = from == CORRECTION_HTTP ? http : tallyctl;
    correction->other_id = from == CORRECTION_HTTP ? tallyctl : http;
}
