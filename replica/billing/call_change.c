#include "replica/billing/call_change.h"

#include <stdio.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/request/key.h"
#include "common/request/msg_text.h"
#include "common/request/refusal.h"
#include "common/rules/quota_names.h"
#include "common/text/time_text.h"
#include "replica/billing/call_search.h"
#include "replica/output/json_get.h"

struct plan {
    const json_t *change;
    struct found_call found;
    struct call_note old, note; /* `old` has the revision 0 if nothing is stored */
    /* The call appears at a new time or phone, where it may double another. */
    bool is_placed;

    /* What the log says about `note`: */
    json_t *overlap, *credit;
};

static json_t *refuse(const char *type, json_t *message)
{
    return json_pack("{s:s, s:o}", "type", type, "error", message);
}

static const char *billed_phone(const struct call_note *note)
{
    return *note->to != '\0' ? note->to : note->phone;
}

/* ---- the new note ---- */

/* A report needs no note, unless the length differs. A repeat can give an added call another route. */
static void add_call(struct plan *p, const struct call_note *added)
{
    const struct found_call *found = &p->found;

    if (!found->exists) {
        p->note = *added;
        p->is_placed = true;
    } else if (added->origin == CALL_ADDED_BY_ID &&
               (p->note.origin == CALL_ADDED_BY_ID || found->is_estimate ||
                found->seconds != call_note_seconds(added))) {
        p->note.origin = CALL_ADDED_BY_ID;
        p->note.counts_seconds = added->counts_seconds;
        memcpy(p->note.details, added->details, sizeof added->details);
    } else if (!found->is_counted && p->note.key.hash == added->key.hash) {
        memcpy(p->note.details, added->details, sizeof added->details);
    }
}

static void undo(struct call_note *note)
{
    note->origin = CALL_COUNTED;
    note->details[0] = note->to[0] = '\0';
    note->seconds = 0;
    note->is_waived = false;
}

/* A value that restores the original is not stored. */
static void change_call(struct plan *p)
{
    const json_t *waive = json_object_get(p->change, "waive");
    const char *to = json_get_text(p->change, "to", "");
    const uint32_t seconds = (uint32_t)json_get_unsigned(p->change, "seconds");
    struct call_note *note = &p->note;

    if (seconds != 0) {
        note->seconds = 0;
        if (note->origin != CALL_COUNTED
                ? seconds != call_note_seconds(note)
                : seconds != p->found.seconds || p->found.is_estimate)
            note->seconds = seconds;
    }
    if (*to != '\0') {
        note->to[min_u64(key_unescape(to, strlen(to), note->to), OF_MAX_BYTES)] = '\0';
        if (strcmp(note->to, note->phone) == 0)
            note->to[0] = '\0';
    }
    if (waive != NULL)
        note->is_waived = json_is_true(waive);
    p->is_placed =
        strcmp(note->to, p->found.note.to) != 0 ||
        (note->origin != CALL_COUNTED && note->seconds != p->found.note.seconds);
}

/* ---- checking it against the log ---- */

static uint32_t length_of(const struct plan *p)
{
    return call_note_seconds(&p->note) != 0 ? call_note_seconds(&p->note)
                                            : p->found.seconds;
}

static struct call_interval interval_of(const struct plan *p)
{
    const uint64_t ms = p->found.exists ? p->found.start_ms : p->note.time_ms;

    return (struct call_interval){ms, ms + length_of(p) * UINT64_C(1000)};
}

/* A call that was moved away still shows that nothing is missing. */
static bool is_of_phone(const struct event *call, const char *phone)
{
    const struct event_correction *c = call->correction;

    return msg_text_is(call->of, phone) ||
           (c != NULL && c->note != NULL && strcmp(c->note->phone, phone) == 0) ||
           (c != NULL && c->original != NULL && msg_text_is(c->original->of, phone));
}

static bool lacks_id(const struct call_note *note)
{
    return note != NULL &&
           (note->origin == CALL_ADDED || note->origin == CALL_ADDED_FORCED);
}

static bool overlaps(const struct plan *p, const struct event *count)
{
    return call_overlap_ms(interval_of(p), call_interval_near(count, interval_of(p))) > 0;
}

/* Asterisk's own records are of different calls, even if they overlap. A report of either of its phones
 * would replace an added call. */
static bool may_be_same_call(const struct plan *p, const struct event *other)
{
    const struct event_correction *c = other->correction;
    const struct call_note *its = c != NULL ? c->note : NULL;
    struct event original = c != NULL && c->original != NULL ? *c->original : *other;

    if ((!lacks_id(&p->note) && !lacks_id(its)) ||
        !msg_text_is(other->name, p->note.quota) ||
        (its != NULL && its->key.hash == p->note.key.hash))
        return false;
    if (!is_of_phone(other, billed_phone(&p->note)) &&
        !(p->note.origin == CALL_ADDED && is_of_phone(other, p->note.phone)))
        return false;
    original.is_estimate &= its == NULL || call_note_seconds(its) == 0;
    return overlaps(p, other) || overlaps(p, &original);
}

static json_t *refuse_overlap(const struct event *other)
{
    const struct call_interval call = call_interval_of_count(other);
    const char *remedy = other->is_estimate
                             ? "If that is the same call, change its length"
                             : "If that is the same call, keep only that one";
    char key[CALL_KEY_SIZE], time[TIME_TEXT_SIZE], cause[CALL_KEY_SIZE + 128];

    time_text_plain(call.start_ms, time);
    snprintf(cause, sizeof cause,
             "it overlaps the phone's call %s, which was answered at %.19s and %s %u s",
             call_key_format(call_key_of(other), key), time,
             other->is_estimate ? "is estimated at" : "lasted",
             (unsigned)((call.end_ms - call.start_ms) / 1000));
    return json_pack(
        "{s:s, s:o, s:s, s:s}", "type", "overlaps", "error",
        json_sprintf("nothing was changed: %s. %s. Otherwise repeat this with force",
                     cause, remedy),
        "cause", cause, "remedy", remedy);
}

/* Asterisk's record of a call replaces one that was added from elsewhere, like a report. */
static void check_overlap(struct plan *p, const struct event *other)
{
    const struct call_note *its =
        other->correction != NULL ? other->correction->note : NULL;

    if (!p->found.exists && p->note.origin == CALL_ADDED_BY_ID && its != NULL &&
        its->origin == CALL_ADDED) {
        if (call_began_together(interval_of(p), call_interval_of_added(its))) {
            p->note.is_waived = its->is_waived;
            if (strcmp(its->to, p->note.phone) != 0)
                memcpy(p->note.to, its->to, sizeof its->to);
        }
    } else if (p->overlap == NULL) {
        p->overlap = refuse_overlap(other);
    }
}

/* A call can count in an account and in credit, of which only the credit has paid. */
static void check_credit(struct plan *p, const struct event *count)
{
    if (!call_count_took_credit(count) || !call_note_covers(&p->note, count) ||
        (p->credit != NULL && msg_text_is(count->name, MINUTES_QUOTA)))
        return;
    json_decref(p->credit);
    p->credit = json_pack("{s:o*, s:s%}", "phone", event_key_json(count->of), "name",
                          count->name.bytes, (size_t)count->name.len);
    p->note.refunded = call_note_refund(&p->note, count);
}

static bool check_event(void *arg, const struct event *event)
{
    const struct event_correction *c = event->correction;
    struct plan *p = arg;

    if (event->kind != EVENT_QUOTA || event->change != EVENT_COUNT)
        return true;
    if (p->is_placed && may_be_same_call(p, event))
        check_overlap(p, event);
    check_credit(p, c != NULL && c->original != NULL ? c->original : event);
    return true;
}

/* ---- the plan ---- */

/* Returns NULL if an undo removes the call. */
static json_t *call_json(const struct plan *p)
{
    const struct call_note *note = &p->note;
    const bool is_added = note->origin != CALL_COUNTED && !p->found.is_counted;
    const uint32_t seconds = length_of(p);
    const unsigned marks =
        (is_added ? CALL_MARK_ADDED : 0U) |
        ((is_added ? note->seconds != 0
                   : seconds != p->found.seconds ||
                         (p->found.is_estimate && call_note_seconds(note) != 0))
             ? CALL_MARK_LENGTH
             : 0U) |
        (*note->to != '\0' ? CALL_MARK_MOVED : 0U) |
        (note->is_waived ? CALL_MARK_WAIVED : 0U);

    if (!is_added && !p->found.is_counted)
        return NULL;
    return json_pack(
        "{s:o*, s:I, s:o*, s:o*}", "of", event_key_json(phone_text(billed_phone(note))),
        "time_ms", (json_int_t)note->time_ms, "seconds",
        seconds != 0 ? json_integer(seconds) : NULL, "corrected", call_marks_json(marks));
}

static bool is_change(const struct plan *p)
{
    return !call_note_has_same_effect(&p->note,
                                      p->old.revision != 0 ? &p->old : &p->found.note);
}

static json_t *plan_json(struct plan *p, uint64_t now_ms)
{
    char key[CALL_KEY_SIZE], value[PHONE_NOTE_SIZE] = "";
    size_t len;

    if (is_change(p)) {
        p->note.refund = p->note.refunded - p->old.refunded;
        p->note.revision = p->old.revision + 1;
        p->note.at_ms = max_u64(now_ms, p->old.at_ms + 1);
        if ((len = call_note_format(&p->note, value)) > TEXT_MAX_BYTES)
            return refuse(
                REFUSAL_TYPE_TOO_LARGE,
                json_sprintf(
                    "nothing was changed: the correction is %zu bytes too long to "
                    "store. Shorten the reason",
                    len - TEXT_MAX_BYTES));
    }
    return json_pack("{s:s, s:I, s:s, s:o*, s:O*}", "key",
                     call_key_format(p->note.key, key), "old_ms",
                     (json_int_t)p->old.at_ms, "value", value, "call", call_json(p),
                     "credit", p->credit);
}

static json_t *check_and_plan(struct plan *p, const struct call_search *search)
{
    const bool is_forced = json_get_true(p->change, "force");

    if (!call_search_read(search, check_event, p))
        return NULL;
    if (p->overlap != NULL && !is_forced)
        return json_incref(p->overlap);
    if (p->is_placed && is_forced && p->note.origin == CALL_ADDED &&
        (p->overlap != NULL || !p->found.exists))
        p->note.origin = CALL_ADDED_FORCED;
    return plan_json(p, search->node->now_ms);
}

json_t *call_change_plan(struct history_host host, const struct history_node *node,
                         const json_t *change)
{
    const char *text = json_get_text(change, "key", "");
    const struct slice key = {text, strlen(text)};
    struct call_search search = {host, node, {0}};
    struct plan p = {.change = change};
    struct call_note added;
    const bool adds =
        call_note_parse(key, phone_text(json_get_text(change, "add", "")), &added);
    json_t *plan;

    (void)call_key_parse(key, &search.key);
    if (!call_search_find(&search, adds && added.origin == CALL_ADDED_BY_ID, &p.found))
        return NULL;
    /* Force says that the report which has replaced this call was of another one. */
    if (adds && added.origin == CALL_ADDED && json_get_true(change, "force") &&
        p.found.note.key.hash != added.key.hash)
        p.found = (struct found_call){.exists = false};
    if (p.found.exists)
        p.old = p.found.stored;
    else if (!call_note_parse(key, phone_text(json_get_text(change, "stored", "")),
                              &p.old))
        p.old = (struct call_note){0};
    p.note = p.found.exists ? p.found.note : p.old;
    if (adds)
        add_call(&p, &added);
    else if (json_get_true(change, "undo") && (p.found.exists || p.old.revision != 0))
        undo(&p.note);
    else if (!p.found.exists)
        return refuse(REFUSAL_TYPE_NOT_FOUND,
                      json_sprintf("the history has no call with the key %s: bills and "
                                   "statements list the keys",
                                   text));
    else if (p.found.is_running && json_object_get(change, "seconds") != NULL)
        return refuse("call_in_progress",
                      json_string("nothing was changed: the call is still in progress"));
    else
        change_call(&p);
    /* A repeat that only finds a late leg or a refund keeps the reason. */
    if (!call_note_has_same_effect(&p.note, p.found.exists ? &p.found.note : &p.old))
        snprintf(p.note.reason, sizeof p.note.reason, "%s",
                 json_get_text(change, "reason", ""));
    plan = check_and_plan(&p, &search);
    json_decref(p.overlap);
    json_decref(p.credit);
    return plan;
}
