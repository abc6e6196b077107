#include "replica/phones/phone_activity.h"

#include <string.h>

#include "common/base/minmax.h"
#include "common/conf/value.h"
#include "common/request/phone_lock.h"
#include "common/rules/quota_names.h"
#include "replica/engine/core/entry_authors.h"
#include "replica/phones/check_out.h"

static struct msg_request get_of(const struct phone_store *store, const char *quota)
{
    struct msg_request get = {.verb = VERB_GET, .name_len = (uint8_t)strlen(quota)};

    memcpy(get.name, quota, get.name_len);
    return phone_store_keyed(store, get);
}

/* Enumerates the quotas of the rules, and at the index TERMS the billed one. */
static const char *quota_at(enum term term, const struct stay_quota *billed)
{
    return term < TERMS ? term_specs[term].quota : billed->name;
}

bool phone_may_be_ringing(const struct phone_store *store,
                          const struct phone_facts *facts)
{
    char key[OF_MAX_BYTES];
    const struct msg_request minutes = get_of(store, MINUTES_QUOTA),
                             dialed = phone_note_recall(PHONE_NOTE_DIALED, store->phone,
                                                        store->country, key);
    const uint64_t dialed_ms = core_note_written_ms(store->core, &dialed);

    return dialed_ms != 0 &&
           (facts->refusals == 0 || facts->refusal[0].time_ms < dialed_ms) &&
           !core_quota_changed_after(store->core, &minutes, &dialed);
}

void phone_count_ringing(const struct core *core, struct msg_request *write)
{
    static const char digits[] = "0123456789";
    const struct phone_store store = {core, write->of, write->country};
    const struct slice change = {write->text.bytes, write->text.len};
    char key[OF_MAX_BYTES];
    const struct msg_request minutes = get_of(&store, MINUTES_QUOTA),
                             dialed = phone_note_recall(PHONE_NOTE_DIALED, write->of,
                                                        write->country, key);
    uint64_t calls = phone_note_number(phone_store_note(&store, PHONE_NOTE_DIALED), "");

    /* An answered call stays in the number, so its count makes the number start again. */
    if (calls > 0 && core_quota_changed_after(core, &minutes, &dialed))
        calls = 0;
    /* After nine calls, the number is unknown, and only expires. */
    if (slice_equals(change, RINGING_ENDS))
        calls -= calls > 0 && calls < 9;
    else
        calls += calls == 0 || slice_equals(change, RINGING_BEGINS);
    write->text = (struct msg_text){digits + min_u64(calls, 9), calls > 0};
    write->for_ms *= calls > 0;
}

bool phone_stay_is_empty(const struct phone_store *store, const struct stay_note *note)
{
    char key[OF_MAX_BYTES];
    const struct msg_request stay =
        phone_note_recall(PHONE_NOTE_STAY, store->phone, store->country, key);

    for (enum stay_total total = 0; total < STAY_TOTALS; total++)
        if (phone_store_total(store, stay_total_quota(&note->quota, total)) != 0)
            return false;
    for (enum term term = 0; term <= TERMS; term++) {
        const struct msg_request get = get_of(store, quota_at(term, &note->quota));

        if (core_quota_used_after(store->core, &get, &stay))
            return false;
    }
    return true;
}

static bool is_fraud_quota(const void *arg, const char *name)
{
    (void)arg;
    return strcmp(name, PHONE_LOCK_QUOTA) == 0;
}

bool phone_has_only_fraud_count(const struct phone_store *store,
                                struct stay_other totals[STAY_FRAUD_TOTALS])
{
    const struct phone_scope scope = {.core = store->core,
                                      .country = store->country,
                                      .may_read = is_fraud_quota,
                                      .quota = {PHONE_LOCK_QUOTA},
                                      .quotas = 1};
    struct phone_facts facts;
    struct stay_other total;
    size_t count = 0;

    phone_facts_read_totals(&scope, store->phone, &facts);
    for (size_t i = 0;
         facts.locked_ms == 0 && i < facts.balances && count < STAY_FRAUD_TOTALS; i++)
        if (facts.balance[i].amount > 0 &&
            phone_balance_as_other(&facts.balance[i], &total))
            totals[count++] = total;
    return count > 0;
}

bool phone_balance_as_other(const struct phone_balance *b, struct stay_other *total)
{
    if (!check_out_can_clear(b->amount))
        return false;
    *total = (struct stay_other){.per = stay_quota_of(b->name, b->period).per,
                                 .amount = (int32_t)b->amount};
    return total->per != PER_NONE ||
           (strncmp(b->period, "for=", strlen("for=")) == 0 &&
            value_number_parse(b->period + strlen("for="), value_period,
                               &total->for_ms) == ERR_OK);
}

bool phone_is_used_at(const struct phone_store *store, const struct stay_quota *billed,
                      const struct public_key *node)
{
    char key[OF_MAX_BYTES];
    const struct msg_request terms =
        phone_note_recall(PHONE_NOTE_TERMS, store->phone, store->country, key);

    for (enum term term = 0; term <= TERMS; term++) {
        const struct msg_request get = get_of(store, quota_at(term, billed));

        if (core_is_written_by(store->core, &get, node))
            return true;
    }
    return core_is_written_by(store->core, &terms, node);
}
