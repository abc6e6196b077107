/* replica/control/requests/corrected_calls.c: The request "corrected-calls", which lists the notes that
 * the readers of the log apply (replica/history/call_corrections.h).
 *
 * It returns {"corrected-calls": [{"of", "value"}], "more", "last"}.
 * "month", "since" and "until" may select a range, as in a bill; the times may also be numbers. These
 * only spare work: the response has more notes, and invalid values select all. A node responds even
 * while it catches up, because its log can be read then. */
#include <string.h>

#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/conf/datetime.h"
#include "common/request/call_report.h"
#include "replica/control/requests/history.h"
#include "replica/control/token_access.h"
#include "replica/history/call_note.h"
#include "replica/output/json_get.h"
#include "replica/output/json_text.h"
#include "replica/phones/former_labels.h"

static void read_time(const json_t *json, const char *member, uint64_t *ms)
{
    if (json_is_integer(json_object_get(json, member)))
        *ms = json_get_unsigned(json, member);
    else
        (void)datetime_parse(json_get_text(json, member, "-"), false, clock_wall_ms(),
                             ms);
}

/* Gets the keys between which the range's calls, and their legs, have their notes. */
static void read_range(const json_t *json, char first[CALL_KEY_SIZE],
                       char last[CALL_KEY_SIZE])
{
    const struct id no_id = {{0}};
    uint64_t since_ms = 0, until_ms = PHONE_NOTE_NUMBER_MAX;

    (void)datetime_parse_month(json_get_text(json, "month", ""), false, clock_wall_ms(),
                               &since_ms, &until_ms);
    read_time(json, "since", &since_ms);
    read_time(json, "until", &until_ms);
    call_key_format(
        call_key_of_request(&no_id, since_ms - min_u64(since_ms, CALL_REPORT_KEPT_MS)),
        first);
    call_key_format(call_key_of_request(&no_id, until_ms + CALL_REPORT_KEPT_MS), last);
}

static json_t *do_corrected_calls(const struct control_view *view, const json_t *json)
{
    struct note_scan scan =
        note_scan_begin(phone_note_names[PHONE_NOTE_CALL], phone_text(""));
    char first[CALL_KEY_SIZE], last[CALL_KEY_SIZE];
    const char *after = json_get_text(json, "after", first);
    struct msg_text key = {"", 0}, value;
    json_t *items;
    bool more = true;

    if (view->token != NULL && !control_history_is_allowed(view, NULL) &&
        !token_may(view, CONF_RIGHT_WRITE, phone_note_names[PHONE_NOTE_CALL], &items))
        return items;
    read_range(json, first, last);
    scan.key_len = (uint8_t)(scan.prefix_len + strnlen(after, OF_MAX_BYTES));
    memcpy(scan.key + scan.prefix_len, after, (size_t)(scan.key_len - scan.prefix_len));
    items = json_array();
    for (size_t scanned = 0; more && scanned < CONTROL_LISTED_MAX; scanned++) {
        more = note_scan_next(view->core, &scan, &key, &value) &&
               memcmp(key.bytes, last, min_u64(key.len, sizeof last - 1)) <= 0;
        if (more && value.len > 0 &&
            json_array_append_new(
                items, json_pack("{s:o, s:o}", "of", json_of_bytes(key.bytes, key.len),
                                 "value", json_of_bytes(value.bytes, value.len))) != 0) {
            json_decref(items);
            return NULL;
        }
    }
    return json_pack("{s:o, s:b, s:o}", "corrected-calls", items, "more", more, "last",
                     json_of_bytes(key.bytes, key.len));
}

const struct control_request control_corrected_calls_request = {
    .name = "corrected-calls",
    .handler = do_corrected_calls,
    .for_tokens = true,
    .members = {"after", "month", "since", "until"}};
