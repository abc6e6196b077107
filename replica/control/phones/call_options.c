#include "replica/control/phones/call_options.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/conf/datetime.h"
#include "common/request/call_report.h"
#include "common/request/note_validation.h"
#include "common/rules/quota_names.h"
#include "replica/control/phones/phone_request.h"
#include "replica/control/phones/price_list.h"
#include "replica/history/call_note.h"
#include "replica/output/json_get.h"
#include "replica/phones/phone_verdict.h"

/* An added call may end this far ahead of the node's clock. */
enum { FUTURE_MS = 60 * 1000 };
/* This is in 2001. A time in seconds would be far below it. */
#define EARLIEST_MS UINT64_C(1000000000000)

/* Each parser returns NULL, or else a static message that says what was expected. */

static bool is_valid(const char *expected, json_t **response)
{
    if (expected != NULL)
        *response = control_invalid(expected);
    return expected == NULL;
}

static const char *parse_seconds(const json_t *json, uint32_t *seconds)
{
    int64_t number;

    if (!phone_request_number(json_object_get(json, "seconds"), &number) || number < 1 ||
        number > CALL_SECONDS_MAX)
        return "\"seconds\": expected the call's length, as a whole number from 1 to 604800";
    *seconds = (uint32_t)number;
    return NULL;
}

static const char *parse_reason(const json_t *json, json_t *change)
{
    json_t *reason = json_object_get(json, "reason");

    if (reason == NULL)
        return NULL;
    if (!json_is_string(reason) ||
        !note_text_valid(json_string_value(reason), json_string_length(reason)))
        return "\"reason\": " NOTE_EXPECTED_TEXT;
    return json_object_set(change, "reason", reason) == 0 ? NULL : "out of memory";
}

/* Any other value would pass for an absent one. */
static const char *check_texts(const json_t *json)
{
    static const char *const members[] = {"phone",  "to",    "id",  "route", "cdr",
                                          "number", "quota", "per", "for"};

    for (size_t i = 0; i < sizeof members / sizeof *members; i++)
        if (json_object_get(json, members[i]) != NULL &&
            !json_is_string(json_object_get(json, members[i])))
            return "expected text in each option but \"answered\", \"seconds\", \"unit\" and the flags";
    return NULL;
}

/* ---- a missing call ---- */

static const char *parse_answer(const json_t *json, uint64_t now_ms, uint64_t *ms)
{
    const json_t *answered = json_object_get(json, "answered");
    int64_t number;

    if (phone_request_number(answered, &number))
        *ms = (uint64_t)number;
    else
        (void)datetime_parse_absolute(json_get_text(json, "answered", ""),
                                      DATE_NO_SLASHES, false, now_ms, ms);
    return *ms >= EARLIEST_MS && *ms < 10 * EARLIEST_MS
               ? NULL
               : "\"answered\": expected a time such as 2026-11-23T18:04:05, or milliseconds since 1970";
}

static const char *parse_meter(const json_t *json, struct call_note *note)
{
    const char *quota = json_get_text(json, "quota", MINUTES_QUOTA),
               *unit = json_get_text(json, "unit", ""),
               *duration = json_get_text(json, "for", NULL);
    int64_t unit_s = strcmp(unit, "second") == 0 ? 1 : 60;

    if (!name_valid(quota, strlen(quota)))
        return "\"quota\": expected the name of a quota";
    snprintf(note->quota, sizeof note->quota, "%s", quota);
    note->period = duration != NULL
                       ? event_period_for(duration)
                       : event_period_per(json_get_text(json, "per", "month"));
    if (note->period == 0 || note->period > PHONE_NOTE_NUMBER_MAX ||
        (duration != NULL && json_object_get(json, "per") != NULL))
        return "expected either \"per\" with hour, day, week, month or none, or \"for\" with a duration";
    if (json_object_get(json, "unit") != NULL && strcmp(unit, "second") != 0 &&
        strcmp(unit, "minute") != 0 &&
        (!phone_request_number(json_object_get(json, "unit"), &unit_s) ||
         (unit_s != 1 && unit_s != 60)))
        return "\"unit\": expected minute or second, or 60 or 1";
    note->counts_seconds = unit_s == 1;
    return NULL;
}

/* The dialplan also stores a route's name in lower case. */
static const char *parse_route(const json_t *json, char route[CALL_ROUTE_MAX_BYTES + 1])
{
    const char *given = json_get_text(json, "route", "");
    size_t len = 0;

    for (; len < CALL_ROUTE_MAX_BYTES &&
           call_route_allows((char)tolower((uint8_t)given[len]));
         len++)
        route[len] = (char)tolower((uint8_t)given[len]);
    route[len] = '\0';
    return given[len] == '\0'
               ? NULL
               : "\"route\": expected at most 16 letters, digits or characters of #-._";
}

/* A call without a unique id gets its key in that place, because a tag needs one. */
static const char *parse_details(const json_t *json, uint32_t seconds, const char *key,
                                 char details[TAG_MAX_BYTES + 1])
{
    const char *number = json_get_text(json, "number", ""),
               *cdr = json_get_text(json, "cdr", "");
    char route[CALL_ROUTE_MAX_BYTES + 1], option[CALL_DETAILS_OPTION_MAX];
    const char *expected = parse_route(json, route);
    int len;

    if (expected != NULL)
        return expected;
    if (strchr(number, '/') != NULL || *cdr == '[')
        return "expected a \"number\" without a slash, and Asterisk's unique id in \"cdr\"";
    len = snprintf(option, sizeof option, "%" PRIu32 "/%s/%s%s%s%s", seconds, number,
                   *route != '\0' ? "[" : "", route, *route != '\0' ? "]" : "",
                   *cdr != '\0' ? cdr : key);
    if (len >= (int)sizeof option)
        return "\"number\" or \"cdr\" is too long";
    details[call_details_to_tag(option, (size_t)len, details)] = '\0';
    return NULL;
}

/* With Asterisk's id, the key is that of the call's report. Otherwise a repeat has the same facts. */
static const char *make_key(const json_t *json, uint32_t seconds, struct call_note *note)
{
    const char *id = json_get_text(json, "id", "");
    char facts[2 * CALL_DETAILS_OPTION_MAX];
    struct id hash;

    if (*id != '\0' && *id != CALL_REPORT_ID_PREFIX)
        return "\"id\": expected the id that Asterisk has logged, which begins with c. A unique id belongs in \"cdr\"";
    note->origin = *id != '\0' ? CALL_ADDED_BY_ID : CALL_ADDED;
    snprintf(facts, sizeof facts, "%s\n%" PRIu64 "\n%" PRIu32 "\n%s\n%s", note->phone,
             note->time_ms, seconds, json_get_text(json, "cdr", ""),
             json_get_text(json, "number", ""));
    id = *id != '\0' ? id : facts;
    hash = id_of_text(note->quota, (uint8_t)strlen(note->quota), id, strlen(id));
    note->key = call_key_of_request(&hash, note->time_ms);
    return NULL;
}

static const char *parse_added(const json_t *json, uint64_t now_ms,
                               struct call_note *note, char key[CALL_KEY_SIZE])
{
    struct call_details call;
    uint32_t seconds = 0;
    const char *expected = parse_answer(json, now_ms, &note->time_ms);

    if (expected != NULL || (expected = parse_seconds(json, &seconds)) != NULL ||
        (expected = parse_meter(json, note)) != NULL ||
        (expected = make_key(json, seconds, note)) != NULL ||
        (expected = parse_details(json, seconds, call_key_format(note->key, key),
                                  note->details)) != NULL)
        return expected;
    if (note->origin == CALL_ADDED)
        return note->time_ms + seconds * UINT64_C(1000) > now_ms + FUTURE_MS
                   ? "that call would end in the future: check the time of its answer and its length"
                   : NULL;
    (void)call_details_parse(note->details, strlen(note->details), &call);
    note->leg[note->legs++] =
        (struct call_leg){call_leg_channel(call_details_id_hash(&call)), note->time_ms};
    return NULL;
}

/* One call without a price would leave the phone's whole bill without a charge. */
static bool check_price(const struct control_view *view, const struct call_note *note,
                        json_t **response)
{
    char site[SITE_PREFIX_SIZE], route[PRICE_ROUTE_SIZE] = PRICE_NO_ROUTE, cause[64];
    struct call_details call;
    struct prices prices;
    bool ok = price_list_read(view->core, &prices, response);

    (void)call_details_parse(note->details, strlen(note->details), &call);
    (void)site_prefix_of_name((struct slice){note->phone, strlen(note->phone)}, site);
    if (call.route.len > 0)
        (void)price_parse_route(call.route, route);
    if (ok && prices_apply_at(&prices, site) &&
        prices_find(&prices, site, route, UINT64_MAX) == NULL) {
        snprintf(cause, sizeof cause, "the route %s has no price", route);
        *response = phone_request_obstacle(
            "no_price", "nothing was changed",
            call.route.len > 0 ? cause : "the call has no route, and so no price",
            "Name a route that has a price, or set the missing price first", NULL);
        ok = false;
    }
    prices_clear(&prices);
    return ok;
}

/* Refuses what is probably a typing error. Asterisk's own command for a lost report has none. */
static bool is_plausible(const struct phone_request *r, const struct call_note *note,
                         json_t **response)
{
    return note->origin == CALL_ADDED_BY_ID ||
           (phone_request_check_year(r, note->time_ms, response) &&
            (strcmp(note->quota, MINUTES_QUOTA) != 0 ||
             check_price(r->view, note, response)));
}

bool call_options_of_add(const struct control_view *view, const json_t *json,
                         json_t *change, json_t **response)
{
    char key[CALL_KEY_SIZE], value[PHONE_NOTE_SIZE];
    struct call_note note = {.legs = 0};
    struct phone_request r;

    if (!is_valid(check_texts(json), response) ||
        !phone_request_read(&r, view, json, response))
        return false;
    phone_request_read_all(&r);
    memcpy(note.phone, r.facts.key, sizeof note.phone);
    if (!is_valid(parse_added(json, core_wall(view->core), &note, key), response) ||
        !is_valid(parse_reason(json, change), response) ||
        !is_valid(call_note_format(&note, value) > TEXT_MAX_BYTES
                      ? "the phone's name is too long to store the call"
                      : NULL,
                  response) ||
        !is_plausible(&r, &note, response))
        return false;
    *response = NULL;
    return json_object_update_new(change,
                                  json_pack("{s:s, s:s}", "key", key, "add", value)) == 0;
}

/* ---- a call that has a key ---- */

static const char *parse_key(const json_t *json, json_t *change)
{
    const char *given = json_get_text(json, "key", "");
    char text[CALL_KEY_SIZE];
    struct call_key key;

    if (!call_key_parse((struct slice){given, strlen(given)}, &key))
        return "expected the key of a call: the 16 letters and digits that a bill or statement lists";
    return json_object_set_new(change, "key", json_string(call_key_format(key, text))) ==
                   0
               ? parse_reason(json, change)
               : "out of memory";
}

bool call_options_of_undo(const struct control_view *view, const json_t *json,
                          json_t *change, json_t **response)
{
    (void)view;
    *response = NULL;
    return is_valid(parse_key(json, change), response) &&
           json_object_set_new(change, "undo", json_true()) == 0;
}

/* A phone that the node does not know is probably misspelled. */
static bool read_new_phone(const struct control_view *view, const json_t *json,
                           json_t *change, json_t **response)
{
    json_t *named = json_pack("{s:O}", "phone", json_object_get(json, "to"));
    struct phone_request r;
    bool ok = phone_request_read(&r, view, named, response);

    if (ok) {
        phone_request_read_all(&r);
        ok = !phone_is_unknown(&r.facts) || json_get_true(json, "force");
        *response = ok ? NULL : phone_request_unknown(&r);
    }
    json_decref(named);
    return ok &&
           json_object_set_new(change, "to", phone_request_key_json(r.facts.key)) == 0;
}

bool call_options_of_change(const struct control_view *view, const json_t *json,
                            json_t *change, json_t **response)
{
    json_t *waive = json_object_get(json, "waive");
    uint32_t seconds = 0;

    *response = NULL;
    return is_valid(parse_key(json, change), response) &&
           is_valid(check_texts(json), response) &&
           is_valid(waive != NULL && !json_is_boolean(waive)
                        ? "\"waive\": expected true or false"
                        : NULL,
                    response) &&
           (json_object_get(json, "seconds") == NULL ||
            is_valid(parse_seconds(json, &seconds), response)) &&
           (json_object_get(json, "to") == NULL ||
            read_new_phone(view, json, change, response)) &&
           json_object_update_new(change,
                                  json_pack("{s:o*, s:O*}", "seconds",
                                            seconds != 0 ? json_integer(seconds) : NULL,
                                            "waive", waive)) == 0;
}
