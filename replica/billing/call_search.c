#include "replica/billing/call_search.h"

#include <stdio.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/request/call_report.h"
#include "common/request/msg_text.h"
#include "common/rules/quota_names.h"
#include "replica/billing/stay_calls.h"
#include "replica/engine/core/quotas/quota_record.h"

#define DAY_MS (UINT64_C(24) * 3600 * 1000)

/* Reads from before_ms before the call to after_ms after it. */
static bool read_around(const struct call_search *search, uint64_t before_ms,
                        uint64_t after_ms, event_fn *fn, void *arg)
{
    const uint64_t ms = call_key_ms(search->key);
    struct event_query q = {
        .options = {.host = search->host,
                    .filter = {.has_since = true,
                               .since_ms = ms - min_u64(ms, before_ms),
                               .has_until = true,
                               .until_ms = ms + after_ms},
                    .use_archive = true,
                    .use_fetched = true,
                    .subject = "calls"},
        .kinds = 1U << EVENT_QUOTA | 1U << EVENT_NOTE,
        .unfiltered = true,
        .reads_calls = true,
        .calls_at_ms = history_node_calls_at_ms(search->node),
        .fn = fn,
        .arg = arg};
    bool ok;

    q.options.host.muted = HISTORY_PROBLEM_GAP;
    ok = event_query_open(&q) == ERR_OK &&
         event_query_read(&q, &search->node->range) == ERR_OK;
    if (q.stopped)
        history_host_error(&search->host, "out of memory");
    event_query_close(&q);
    return ok && !q.stopped;
}

static bool read_near(const struct call_search *search, event_fn *fn, void *arg)
{
    return read_around(search, DAY_MS, DAY_MS, fn, arg);
}

/* A count that is not dated has the time of its arrival. */
bool call_search_read(const struct call_search *search, event_fn *fn, void *arg)
{
    return read_around(search, DAY_MS, CALL_REPORT_KEPT_MS, fn, arg);
}

/* ---- the count that has the key ---- */

struct finder {
    struct call_key key;
    bool is_by_id;
    struct found_call *found;
    uint64_t rank; /* of the count that was found; see rank_of() */
};

static const struct event *uncorrected(const struct event *event)
{
    return event->correction != NULL && event->correction->original != NULL
               ? event->correction->original
               : event;
}

static bool has_key(const struct finder *f, const struct event *event)
{
    const struct event_correction *c = event->correction;

    return (c != NULL && c->note != NULL && c->note->key.hash == f->key.hash &&
            c->note->key.minute == f->key.minute) ||
           (c != NULL && c->replaced != NULL && c->replaced->key.hash == f->key.hash) ||
           (f->is_by_id ? call_key_of(uncorrected(event)).hash == f->key.hash
                        : call_key_matches(f->key, uncorrected(event)));
}

/* A note names the count that is on the bill. Of the reports that have replaced an added call, that is
 * the one whose time is closest. The highest rank wins. */
static uint64_t rank_of(const struct finder *f, const struct event *count)
{
    const uint64_t ms = call_key_ms(f->key),
                   distance_ms =
                       max_u64(ms, count->counted_ms) - min_u64(ms, count->counted_ms);
    const bool is_minutes = msg_text_is(count->name, MINUTES_QUOTA);

    return (uint64_t)is_minutes << 63 |
           (uint64_t)(count->period == QUOTA_CALENDAR + CALENDAR_MONTH) << 62 |
           ((UINT64_C(1) << 61) - distance_ms);
}

static struct call_note note_of_count(const struct event *count)
{
    struct call_note note = {
        .key = call_key_of(count), .period = count->period, .time_ms = count->counted_ms};
    struct call_details call;

    memcpy(note.phone, count->of.bytes, min_u64(count->of.len, OF_MAX_BYTES));
    memcpy(note.quota, count->name.bytes, min_u64(count->name.len, NAME_MAX_BYTES));
    if (call_details_parse(count->text.bytes, count->text.len, &call) &&
        call.call_id.len > 0)
        note.leg[note.legs++] = (struct call_leg){
            call_leg_channel(call_details_id_hash(&call)), count->counted_ms};
    return note;
}

static void take_count(struct finder *f, const struct event *event)
{
    const struct event_correction *c = event->correction;
    const struct event *count = uncorrected(event);
    const bool is_counted = c == NULL || c->original != NULL;
    const struct msg_text tag = is_counted ? count->text : phone_text(c->note->details);
    struct found_call *found = f->found;
    struct call_details call;

    if (rank_of(f, count) <= f->rank)
        return;
    f->rank = rank_of(f, count);
    *found = (struct found_call){
        .exists = true,
        .is_counted = is_counted,
        .is_estimate = count->is_estimate,
        .is_running = count->is_running,
        .start_ms = call_interval_of_count(count).start_ms,
        .seconds = call_details_parse(tag.bytes, tag.len, &call) ? call.seconds : 0,
        .note = c != NULL && c->note != NULL ? *c->note : note_of_count(count)};
    if (c != NULL && c->note != NULL) {
        found->stored = *c->note;
    } else if (c != NULL && c->changes != NULL) {
        found->note.is_waived = c->changes->is_waived;
        if (strcmp(c->changes->to, found->note.phone) != 0)
            memcpy(found->note.to, c->changes->to, sizeof found->note.to);
    }
}

static bool is_count(const struct event *event)
{
    return event->kind == EVENT_QUOTA && event->change == EVENT_COUNT;
}

static bool find_by_key(void *finder, const struct event *event)
{
    if (is_count(event) && has_key(finder, event))
        take_count(finder, event);
    return true;
}

/* ---- the other counts of its call ---- */

struct meters {
    struct finder finder;
    struct call_note note;
};

static bool find_by_meter(void *arg, const struct event *event)
{
    struct meters *m = arg;

    if (is_count(event) && call_note_covers(&m->note, uncorrected(event)))
        take_count(&m->finder, event);
    return true;
}

struct phone_log {
    const struct call_note *note;
    struct stay_log log;
};

static bool collect(void *arg, const struct event *event)
{
    struct phone_log *p = arg;
    const struct event *e = uncorrected(event);

    return !msg_text_is(e->of, p->note->phone) || stay_log_add(&p->log, e);
}

static const struct stay_event *find_event(const struct stay_log *log,
                                           const struct call_note *note)
{
    for (size_t i = 0; i < log->events; i++) {
        const struct stay_event *e = &log->event[i];

        if (e->is_call && e->key.hash == note->key.hash && e->period == note->period &&
            (e->is_dated || e->key.minute == note->key.minute))
            return e;
    }
    return NULL;
}

static const char *credit_quota(const struct stay_log *log)
{
    for (size_t i = 0; i < log->events; i++) {
        const struct stay_event *e = &log->event[i];

        if (e->is_call && e->had_credit && e->period == QUOTA_ENDLESS && !e->has_max &&
            !stay_event_is_of(e, MINUTES_QUOTA))
            return e->name;
    }
    return PREPAID_QUOTA;
}

static void add_leg(struct call_note *note, const struct stay_event *count)
{
    const struct call_leg leg = {call_leg_channel(count->call_id), count->time_ms};

    for (size_t i = 0; i < note->legs; i++)
        if (note->leg[i].channel == leg.channel &&
            note->leg[i].time_ms + CALL_LEG_TOLERANCE_MS >= leg.time_ms &&
            leg.time_ms + CALL_LEG_TOLERANCE_MS >= note->leg[i].time_ms)
            return;
    if (note->legs < CALL_LEGS_MAX)
        note->leg[note->legs++] = leg;
}

/* Gets the legs from the pairing that the bill uses, so that the two agree on what one call is. Counts
 * that are not dated can be days apart. If the note names a leg that is not on the bill, *billed is
 * set to the key of the one that is. */
static bool find_legs(const struct call_search *search, struct call_note *note,
                      struct call_key *billed)
{
    const struct stay_interval always = {0, UINT64_MAX};
    struct phone_log p = {.note = note};
    const bool ok = read_around(search, CALL_REPORT_KEPT_MS, DAY_MS, collect, &p) &&
                    stay_calls_prepare(&p.log);
    const struct stay_event *own = ok ? find_event(&p.log, note) : NULL, *call;

    if (own != NULL && own->call_id != 0) {
        const char *credit = credit_quota(&p.log);

        (void)stay_calls_add_up(
            &p.log, &(struct stay_calls_query){.usage = strcmp(note->quota, credit) == 0
                                                            ? MINUTES_QUOTA
                                                            : note->quota,
                                               .credit = credit,
                                               .stay = always,
                                               .range = always});
        call = own->paired_with != NULL ? own->paired_with : own;
        *billed = call->key;
        for (size_t i = 0; i < p.log.events; i++) {
            const struct stay_event *e = &p.log.event[i];

            if (e == call || e->paired_with == call)
                add_leg(note, e);
        }
    }
    stay_log_clear(&p.log);
    return ok;
}

bool call_search_find(const struct call_search *search, bool is_by_id,
                      struct found_call *found)
{
    struct meters m = {.finder = {search->key, is_by_id, found, 0}};
    struct call_key billed;

    *found = (struct found_call){.exists = false};
    if (!read_near(search, find_by_key, &m.finder))
        return false;
    m.note = found->note;
    if (!found->is_counted && m.note.origin != CALL_ADDED_BY_ID)
        return true;
    if (m.note.revision == 0 && strcmp(m.note.quota, MINUTES_QUOTA) != 0 &&
        !read_near(search, find_by_meter, &m))
        return false;
    billed = found->note.key;
    if (!find_legs(search, &found->note, &billed))
        return false;
    if (found->note.revision != 0 || billed.hash == found->note.key.hash)
        return true;
    m.finder = (struct finder){.key = billed, .found = found};
    return read_near(search, find_by_key, &m.finder) &&
           find_legs(search, &found->note, &billed);
}
