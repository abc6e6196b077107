#include <inttypes.h>
#include <stdio.h>

#include "replica/engine/core/quotas/quota_record.h"
#include "replica/history/call_corrections.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/calls/world.h"

#define MONTH (QUOTA_CALENDAR + CALENDAR_MONTH)

/* An added call has its true length, like the command that Asterisk logs for a lost report. */
enum correction { UNCHANGED, ADDED, WAIVED, CORRECTIONS };

struct corrected_bill {
    const struct world *world;
    struct call_corrections *set;
    enum correction correction[CALLS_MAX];
    struct call_key key[CALLS_MAX];
    unsigned records[CALLS_MAX];
};

static json_t *note_of(const struct corrected_bill *bill, size_t i)
{
    const struct sim_call *call = &bill->world->calls[i];
    const bool is_added = bill->correction[i] == ADDED;
    struct call_note note = {.key = bill->key[i],
                             .quota = "minutes",
                             .period = MONTH,
                             .time_ms = call->answered_ms,
                             .origin = is_added ? CALL_ADDED_BY_ID : CALL_COUNTED,
                             .counts_seconds = call->unit_s == 1,
                             .is_waived = !is_added,
                             .revision = 1,
                             .at_ms = bill->world->now.wall_ms,
                             .reason = "test"};
    char key[CALL_KEY_SIZE], value[PHONE_NOTE_SIZE];

    snprintf(note.phone, sizeof note.phone, "%s", phone_keys[call->phone]);
    if (is_added)
        snprintf(note.details, sizeof note.details, "%" PRIu32 "s id=1.1",
                 (call->length_ms + 999) / 1000);
    call_note_format(&note, value);
    return json_pack("{s:s, s:s}", "of", call_key_format(note.key, key), "value", value);
}

static bool check_record(void *arg, const struct event *event)
{
    struct corrected_bill *bill = arg;

    if (event->change != EVENT_COUNT || event->period != MONTH)
        return true;
    for (size_t i = 0; i < bill->world->count; i++) {
        if (bill->correction[i] == UNCHANGED ||
            call_key_of(event).hash != bill->key[i].hash)
            continue;
        bill->records[i]++;
        if (event->amount !=
            (bill->correction[i] == ADDED ? sim_call_units(&bill->world->calls[i]) : 0))
            broken("call %zu has %" PRId64 " units despite its correction", i,
                   event->amount);
    }
    return true;
}

static bool correct(void *arg, const struct event *event)
{
    const struct corrected_bill *bill = arg;

    return call_corrections_deliver(bill->set, event, check_record, arg);
}

void corrections_check(const struct machine *m)
{
    struct world *w = m->world;
    struct corrected_bill bill = {.world = w};
    json_t *notes = json_array();

    for (size_t i = 0; i < w->count; i++) {
        const struct id id = sim_call_id(w, &w->calls[i], MONTHLY);

        bill.key[i] = call_key_of_request(&id, w->calls[i].answered_ms);
        bill.correction[i] = (enum correction)rng_below(&w->rng, CORRECTIONS);
        if (bill.correction[i] == WAIVED && !m->logged[i].has_lease &&
            !m->logged[i].has_report)
            bill.correction[i] = ADDED;
        if (bill.correction[i] != UNCHANGED)
            json_array_append_new(notes, note_of(&bill, i));
    }
    bill.set = call_corrections_new(notes, &(struct note_filter){0});
    bills_read(m, correct, &bill);
    call_corrections_each_added(bill.set, check_record, &bill);
    for (size_t i = 0; i < w->count; i++)
        if (bill.correction[i] != UNCHANGED && bill.records[i] != 1)
            broken("the corrected call %zu has %u records", i, bill.records[i]);
    call_corrections_free(bill.set);
    json_decref(notes);
}
