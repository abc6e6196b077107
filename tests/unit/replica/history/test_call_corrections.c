/* tests/unit/replica/history/test_call_corrections.c: What a bill gets from each combination of
 * corrections and counts. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "common/request/call_report.h"
#include "replica/engine/core/quotas/quota_record.h"
#include "replica/history/call_corrections.h"

/* The table omits the members that a case does not need. */
#pragma GCC diagnostic ignored "-Wmissing-field-initializers"

#define START_MS UINT64_C(1798800000000)

/* Ids name calls, and a call's id is also its channel unless `channel` is set. Times are in seconds. */
struct count {
    const char *id, *phone;
    unsigned at, seconds;
    enum { REPORT, ESTIMATE, OLD, CREDIT, DAILY, TRUNK } kind;
    const char *channel;
};

struct note {
    const char *id, *phone;
    unsigned at;
    const char *fields, *leg;
};

#define ADDED(origin, seconds) "added=" origin " call=" #seconds "s%20id=cdr"

static const struct {
    const char *name;
    struct note note[2];
    struct count count[4];
    const char *expected;
    const char *only; /* the selected phone */
} cases[] = {
    {"a length covers all meters, but no redial",
     {{"a", "201", 0, "seconds=50 refunded=2"}},
     {{"a", "201", 0, 125},
      {"a", "201", 0, 125, CREDIT},
      {"a", "t1", 0, 125, TRUNK},
      {"b", "201", 130, 125, CREDIT, "a"}},
     "201 1 length; 201 credit 1 length; t1 1 length; 201 credit 3; "},
    {"credit does not pay for a longer call",
     {{"a", "201", 0, "seconds=300"}},
     {{"a", "201", 0, 125}, {"a", "201", 0, 125, CREDIT}},
     "201 5 length; 201 credit 3 length; "},
    {"a move takes a Local leg along, and leaves the credit and the trunk",
     {{"a", "201", 0, "to=202 refunded=3", "leg"}},
     {{"a", "201", 0, 125},
      {"leg", "201", 0, 125, DAILY},
      {"a", "201", 0, 125, CREDIT},
      {"a", "t1", 0, 125, TRUNK}},
     "202 3 moved; 202 3 moved; 201 credit 0 moved; t1 3; "},
    {"a bill for one phone gets a moved call",
     {{"a", "201", 0, "to=202"}},
     {{"a", "201", 0, 125}, {"b", "201", 0, 60}},
     "202 3 moved; ",
     "202"},
    {"a bill for one phone loses a moved call",
     {{"a", "201", 0, "to=202"}},
     {{"a", "201", 0, 125}, {"b", "201", 0, 60}},
     "201 1; ",
     "201"},
    {"a waiver spares a simultaneous call, and notices unrefunded credit",
     {{"a", "201", 0, "waived=1"}},
     {{"a", "201", 0, 125}, {"b", "201", 0, 125}, {"a", "201", 0, 125, CREDIT}},
     "201 0 waived; 201 3; 201 credit 0 waived refund_due; "},
    {"old counts that share an id are two calls",
     {{"a", "201", 60, "waived=1"}},
     {{"a", "201", 60, 60, OLD}, {"a", "201", 1000, 60, OLD}},
     "201 0 waived; 201 1; "},
    {"a moved estimate stays one",
     {{"a", "201", 0, "to=202"}},
     {{"a", "201", 0, 61, ESTIMATE}},
     "202 2 estimate moved; "},
    {"a call with an id replaces its estimate",
     {{"a", "201", 2, ADDED("id", 125)}},
     {{"a", "201", 0, 61, ESTIMATE}},
     "201 3 length; "},
    {"a call with an id beats its report",
     {{"a", "201", 0, ADDED("id", 125)}},
     {{"a", "201", 0, 200}},
     "201 3 length; "},
    {"a call with an id is not also on the bill of a phone's former name",
     {{"a", "201", 0, ADDED("id", 125)}},
     {{"a", "b-201", 0, 125}},
     "",
     "201"},
    {"another report does not replace a call with an id",
     {{"a", "201", 0, ADDED("id", 125)}},
     {{"b", "201", 0, 125}},
     "201 3; 201 3 added; "},
    {"a report replaces the added call that it overlaps most",
     {{"x", "201", 0, ADDED("plain", 60)}, {"y", "201", 60, ADDED("plain", 240)}},
     {{"a", "201", 50, 250}},
     "201 5; 201 1 added; "},
    {"a report of another phone or time replaces nothing",
     {{"x", "201", 0, ADDED("plain", 60)}},
     {{"a", "202", 0, 60}, {"b", "201", 59, 60}},
     "202 1; 201 1; 201 1 added; "},
    {"a forced call stays",
     {{"x", "201", 0, ADDED("forced", 60)}},
     {{"a", "201", 0, 60}},
     "201 1; 201 1 added; "},
    {"a report inherits a move, but keeps its length",
     {{"x", "201", 0, ADDED("plain", 60) " seconds=70 to=202"}},
     {{"a", "201", 1, 125}},
     "202 3 moved; "},
    {"a report's own note beats what it would inherit",
     {{"x", "201", 0, ADDED("plain", 60) " waived=1"}, {"a", "201", 1, ""}},
     {{"a", "201", 1, 125}},
     "201 3; "},
    {"an added call beats one estimate",
     {{"x", "201", 0, ADDED("plain", 125)}},
     {{"a", "201", 0, 61, ESTIMATE}, {"b", "201", 1, 30, ESTIMATE}},
     "201 1 estimate; 201 3 added; "},
    {"a call with an id replaces one without",
     {{"x", "201", 0, ADDED("plain", 60)}, {"a", "201", 1, ADDED("id", 125)}},
     {{NULL}},
     "201 3 added; "},
    {"an undone addition is gone", {{"x", "201", 0, ""}}, {{NULL}}, ""},
};

static uint32_t channel_of(const char *id)
{
    return call_leg_channel(
        call_details_id_hash(&(struct call_details){.call_id = {id, strlen(id)}}));
}

static struct id request_id(const char *quota, const char *id)
{
    return id_of_text(quota, (uint8_t)strlen(quota), id, strlen(id));
}

static json_t *note_json(const struct note *n)
{
    const uint64_t ms = START_MS + UINT64_C(1000) * n->at;
    const struct id id = request_id("minutes", n->id);
    char key[CALL_KEY_SIZE];

    return json_pack(
        "{s:s, s:o}", "of", call_key_format(call_key_of_request(&id, ms), key), "value",
        json_sprintf("t=%llu of=%s legs=%u+0,%u+0 %s n=1 at=1", (unsigned long long)ms,
                     n->phone, channel_of(n->id),
                     channel_of(n->leg != NULL ? n->leg : n->id), n->fields));
}

static bool describe(void *out, const struct event *e)
{
    json_t *marks = call_marks_json(e->correction != NULL ? e->correction->marks : 0);

    fprintf(out, "%.*s%s %d%s%s%s; ", e->of.len, e->of.bytes,
            e->period == QUOTA_ENDLESS ? " credit" : "", (int)e->amount,
            e->is_estimate ? " estimate" : "", marks != NULL ? " " : "",
            marks != NULL ? json_string_value(marks) : "");
    json_decref(marks);
    return true;
}

static void deliver(struct call_corrections *set, const struct count *c, FILE *out)
{
    const char *quota = c->kind == CREDIT  ? "prepaid"
                        : c->kind == TRUNK ? "trunks"
                                           : "minutes";
    const struct id id = request_id(quota, c->id);
    char tag[TAG_MAX_BYTES];
    struct event e = {.kind = EVENT_QUOTA,
                      .name = phone_text(quota),
                      .of = phone_text(c->phone),
                      .amount = (c->seconds + 59) / 60,
                      .period = c->kind == CREDIT  ? QUOTA_ENDLESS
                                : c->kind == DAILY ? QUOTA_CALENDAR + CALENDAR_DAY
                                                   : QUOTA_CALENDAR + CALENDAR_MONTH,
                      .ends_ms = c->kind == ESTIMATE ? CALL_REPORT_UNCOUNTED : 0,
                      .counted_ms = START_MS + UINT64_C(1000) * c->at,
                      .is_dated = c->kind != OLD,
                      .is_estimate = c->kind == ESTIMATE};

    snprintf(tag, sizeof tag, "%us id=%s", c->seconds,
             c->channel != NULL ? c->channel : c->id);
    e.text = phone_text(tag);
    e.id = quota_derive_id(&id, e.period);
    cr_assert(call_corrections_deliver(set, &e, describe, out));
}

Test(call_corrections, each_call_is_delivered_once_as_its_corrections_say)
{
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct note_filter filter = {.keys.count = cases[i].only != NULL};
        json_t *notes = json_array();
        struct call_corrections *set;
        char result[256] = "";
        FILE *out = fmemopen(result, sizeof result, "w");

        if (cases[i].only != NULL)
            memcpy(filter.keys.key[0].bytes, cases[i].only, filter.keys.key[0].len = 3);
        for (size_t k = 0; k < 2 && cases[i].note[k].id != NULL; k++)
            json_array_append_new(notes, note_json(&cases[i].note[k]));
        set = call_corrections_new(notes, &filter);
        cr_expect(cases[i].only == NULL || call_corrections_need_all_keys(set), "%s",
                  cases[i].name);
        for (size_t k = 0; k < 4 && cases[i].count[k].id != NULL; k++)
            deliver(set, &cases[i].count[k], out);
        cr_assert(call_corrections_each_added(set, describe, out));
        fclose(out);
        cr_expect_str_eq(result, cases[i].expected, "%s: %s", cases[i].name, result);
        call_corrections_free(set);
        json_decref(notes);
    }
}

/* Stored notes depend on both hashes. */
Test(call_corrections, keys_and_channels_never_change)
{
    const struct id id = request_id("minutes", "c1798800000-1-2");
    char key[CALL_KEY_SIZE];

    cr_expect_str_eq(call_key_format(call_key_of_request(&id, START_MS), key),
                     "2wkxd2nz46bfrmve");
    cr_expect_eq(channel_of("1798800000.42"), 8641079);
}

Test(call_corrections, a_reason_or_a_phone_cannot_add_a_field)
{
    struct call_note note = {.phone = "a to=9 \xe4%",
                             .quota = "minutes",
                             .period = QUOTA_ENDLESS,
                             .time_ms = START_MS,
                             .reason = "x waived=1 why=y"},
                     again;
    char value[PHONE_NOTE_SIZE];

    cr_assert_leq(call_note_format(&note, value), TEXT_MAX_BYTES);
    cr_assert(call_note_parse((struct slice){"2wkz4a7h3m9qp2xc", 16}, phone_text(value),
                              &again));
    cr_expect_str_eq(again.phone, note.phone);
    cr_expect_str_eq(again.reason, note.reason);
    cr_expect(!again.is_waived && *again.to == '\0');
}
