#include "replica/phones/unbilled.h"

#include "common/request/prices_list.h"
#include "common/rules/phone_terms.h"
#include "common/rules/quota_names.h"
#include "replica/output/json_get.h"
#include "replica/phones/former_labels.h"
#include "replica/phones/key_scan.h"

static bool has_price(const struct core *core)
{
    struct note_scan scan = note_scan_begin(PRICES_LIST, phone_text(""));
    struct msg_text of, value;

    while (note_scan_next(core, &scan, &of, &value))
        if (value.len > 0)
            return true;
    return false;
}

/* A prepaid phone pays with its credit. Where the setting never had a value, the site's own
 * dialplan may count the minutes. */
static bool is_unbilled(const struct core *core, struct msg_text note)
{
    const struct phone_terms terms = phone_terms_parse(note);
    struct key_scan minutes = key_scan_begin(MINUTES_QUOTA, NULL);
    struct listed_key total;

    return terms.at_ms != 0 && terms.value[TERM_PREPAID] != TERM_YES &&
           (terms.value[TERM_MINUTES] == TERM_NO ||
            (terms.value[TERM_MINUTES] == TERM_UNSET &&
             !key_scan_next(core, &minutes, &total)));
}

bool unbilled_phone(const struct phone_store *store)
{
    return has_price(store->core) &&
           is_unbilled(store->core, phone_store_note(store, PHONE_NOTE_TERMS));
}

bool unbilled_site(const struct core *core)
{
    struct note_scan scan =
        note_scan_begin(phone_note_names[PHONE_NOTE_TERMS], phone_text(""));
    struct msg_text of, value;
    uint64_t latest_ms = 0;
    bool result = false;

    if (!has_price(core))
        return false;
    while (note_scan_next(core, &scan, &of, &value)) {
        const uint64_t at_ms = phone_note_number(value, "at=");

        /* Terms are dated to the second, so several phones can be the latest. */
        if (at_ms >= latest_ms && at_ms > 0) {
            result = (result && at_ms == latest_ms) || is_unbilled(core, value);
            latest_ms = at_ms;
        }
    }
    return result;
}

json_t *unbilled_notice(const json_t *status)
{
    if (!json_get_true(status, "not_billed"))
        return NULL;
    return json_pack("{s:s, s:s}", "what", UNBILLED_WHAT " was empty at a recent call",
                     "do",
                     UNBILLED_REMEDY ". This warning ends when that phone calls again");
}
