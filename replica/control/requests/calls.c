/* replica/control/requests/calls.c: The requests "add-call", "correct-call" and "undo-call", for
 * tallyctl and the HTTP API alike. server/api/openapi.json describes their members.
 *
 * A correction depends on the log, which the state process does not read. So each request comes twice.
 * The first response has "change", from which call_change_plan() makes a plan. The second request has
 * that as its member "plan", and stores its note unless another correction has come between. */
#include <inttypes.h>
#include <string.h>

#include "common/base/calendar.h"
#include "common/request/key.h"
#include "common/request/note_validation.h"
#include "common/request/refusal.h"
#include "replica/control/count_request.h"
#include "replica/control/phones/call_options.h"
#include "replica/control/phones/phone_request.h"
#include "replica/control/requests/history.h"
#include "replica/control/token_access.h"
#include "replica/engine/core/quota_corrections.h"
#include "replica/history/call_note.h"
#include "replica/output/json_get.h"
#include "replica/output/json_text.h"
#include "replica/phones/phone_verdict.h"

static struct phone_store store_of(const struct control_view *view, struct msg_text key)
{
    return (struct phone_store){view->core, key, phone_request_scope(view).country};
}

static struct msg_text stored_value(const struct control_view *view, const char *key)
{
    const struct phone_store store = store_of(view, phone_text(key));

    return phone_store_note(&store, PHONE_NOTE_CALL);
}

/* Returns a note with the revision 0 unless the value is valid. */
static struct call_note parse(const char *key, struct msg_text value)
{
    struct call_note note;

    return call_note_parse((struct slice){key, strlen(key)}, value, &note)
               ? note
               : (struct call_note){.revision = 0};
}

/* ---- the result ---- */

/* Returns the time of the phone's last check-out, or 0. */
static uint64_t check_out_ms(const struct control_view *view, struct msg_text phone)
{
    const struct phone_store store = store_of(view, phone);
    const struct stay_note stay =
        phone.len > 0 ? stay_note_parse(phone_store_note(&store, PHONE_NOTE_STAY))
                      : (struct stay_note){.state = STAY_NONE};

    return stay_note_open_ms(&stay);
}

/* A repeat offers the same refund, for as long as its id prevents a second one. After a check-out,
 * the credit is the next guest's. */
static json_t *refund_json(const struct control_view *view, const json_t *credit,
                           const struct call_note *note)
{
    char phone[OF_MAX_BYTES], key[CALL_KEY_SIZE];
    const uint64_t left_ms = check_out_ms(
        view, phone_request_parse_key(json_get_text(credit, "phone", ""), phone));

    if (credit == NULL || note->refund == 0 || left_ms > note->at_ms ||
        core_wall(view->core) >= note->at_ms + core_quota_receipts_ms(view->core))
        return NULL;
    return json_pack(
        "{s:O*, s:O, s:I, s:o, s:b}", "phone", json_object_get(credit, "phone"), "name",
        json_object_get(credit, "name"), "amount", (json_int_t)note->refund, "id",
        json_sprintf("%s-%" PRIu64, call_key_format(note->key, key), note->revision),
        "checked_out", left_ms >= note->time_ms);
}

static void warn(json_t *warnings, const char *type, json_t *message)
{
    json_array_append_new(warnings,
                          json_pack("{s:s, s:o}", "type", type, "message", message));
}

/* Returns NULL if there are none. */
static json_t *warnings_json(const struct control_view *view, const json_t *json,
                             const struct call_note *note)
{
    json_t *warnings = json_array(), *ignored = NULL;
    struct phone_request r;

    if (check_out_ms(view, phone_text(note->phone)) >= note->time_ms ||
        check_out_ms(view, phone_text(note->to)) >= note->time_ms)
        warn(warnings, "reprint",
             json_string("The call is in a stay that has been checked out. Reprint the "
                         "bill of that stay."));
    else if (note->time_ms < calendar_start_ms(CALENDAR_MONTH, core_wall(view->core)))
        warn(warnings, "reprint",
             json_string("The call is in a month that has ended. Reprint the bill of "
                         "that month."));
    if (note->origin == CALL_ADDED && json_object_get(json, "phone") != NULL &&
        phone_request_read(&r, view, json, &ignored)) {
        phone_request_read_all(&r);
        if (phone_is_unknown(&r.facts))
            warn(warnings, "unknown_phone",
                 json_string("The node knows no such phone. If its name is misspelled, "
                             "move the call."));
    }
    json_decref(ignored);
    if (json_array_size(warnings) > 0)
        return warnings;
    json_decref(warnings);
    return NULL;
}

static json_t *result_json(const struct control_view *view, const json_t *json,
                           const json_t *plan, const struct call_note *note)
{
    const bool has_changed = view->about.ask.steps->has_written;

    return json_pack(
        "{s:s, s:b, s:O, s:O?, s:o*, s:o*, s:o*}", "status",
        status_name(phone_request_status(view)), "changed", has_changed, "key",
        json_object_get(plan, "key"), "call", json_object_get(plan, "call"), "reason",
        *note->reason != '\0' ? json_of_bytes(note->reason, strlen(note->reason)) : NULL,
        "refund", refund_json(view, json_object_get(plan, "credit"), note), "warnings",
        has_changed ? warnings_json(view, json, note) : NULL);
}

/* ---- the two requests ---- */

static json_t *prepare(const struct control_view *view, const json_t *json,
                       call_options_fn *read_options)
{
    json_t *change = json_pack("{s:b}", "force", json_get_true(json, "force")),
           *response = control_begin_read(view);

    if (response == NULL && change != NULL &&
        read_options(view, json, change, &response)) {
        const struct msg_text stored =
            stored_value(view, json_get_text(change, "key", ""));

        json_object_set_new(change, "stored", json_of_bytes(stored.bytes, stored.len));
        response =
            view->token != NULL ? control_history_node_json(view, NULL) : json_object();
        json_object_set(response, "change", change);
    }
    json_decref(change);
    return response;
}

static json_t *write_note(const struct control_view *view, const char *key,
                          struct msg_text old, const char *value)
{
    const struct phone_store store = store_of(view, phone_text(key));
    struct phone_write write;

    memcpy(write.value, value, strlen(value) + 1);
    memcpy(write.old, old.bytes, old.len);
    phone_store_remember(&store, PHONE_NOTE_CALL, &write);
    write.request.old = (struct msg_text){write.old, old.len};
    write.request.compares = true;
    write.request.late_provisional = true; /* Billing must work while a node is down. */
    view->about.ask.run(view->about.ask.arg, &write.request, CONTROL_WAIT_MS);
    return NULL;
}

static json_t *carry_out(const struct control_view *view, const json_t *json,
                         const json_t *plan)
{
    const char *key = json_get_text(plan, "key", ""),
               *value = json_get_text(plan, "value", ""),
               *type = json_get_text(plan, "type", "");
    struct call_note stored, wanted;
    struct call_key parsed;
    json_t *response;

    if (strcmp(type, REFUSAL_TYPE_NOT_FOUND) == 0 ||
        strcmp(type, REFUSAL_TYPE_TOO_LARGE) == 0)
        return json_copy((json_t *)plan);
    if (*type != '\0') {
        response = phone_request_conflict(type, json_get_text(plan, "error", ""));
        (void)json_object_update_missing(response, (json_t *)plan);
        return response;
    }
    wanted = parse(key, phone_text(value));
    if (!call_key_parse((struct slice){key, strlen(key)}, &parsed) ||
        (*value != '\0' &&
         (wanted.revision == 0 || !note_text_valid(value, strlen(value)))))
        return control_invalid("\"plan\" is invalid");
    if (!phone_request_begin_steps(view, &response) ||
        (response = control_begin_read(view)) != NULL)
        return response;
    stored = parse(key, stored_value(view, key));
    if (*value == '\0' || view->about.ask.steps->has_written ||
        (stored.revision != 0 && call_note_has_same_effect(&stored, &wanted)))
        return result_json(view, json, plan,
                           view->about.ask.steps->has_written ? &wanted : &stored);
    if (view->about.ask.steps->runs > 0 ||
        stored.at_ms != json_get_unsigned(plan, "old_ms"))
        return phone_request_conflict(
            REFUSAL_TYPE_MISMATCH,
            "nothing was changed: the call was corrected at the same moment. Check it, and try again");
    return write_note(view, key, stored_value(view, key), value);
}

static json_t *handle(const struct control_view *view, const json_t *json,
                      call_options_fn *read_options)
{
    const json_t *plan = json_object_get(json, "plan");
    json_t *refusal;

    if (!token_may(view, CONF_RIGHT_WRITE, phone_note_names[PHONE_NOTE_CALL], &refusal))
        return refusal;
    return json_is_object(plan) ? carry_out(view, json, plan)
                                : prepare(view, json, read_options);
}

static json_t *do_add_call(const struct control_view *view, const json_t *json)
{
    return handle(view, json, call_options_of_add);
}

static json_t *do_correct_call(const struct control_view *view, const json_t *json)
{
    return handle(view, json, call_options_of_change);
}

static json_t *do_undo_call(const struct control_view *view, const json_t *json)
{
    return handle(view, json, call_options_of_undo);
}

const struct control_request control_add_call_request = {
    .name = "add-call",
    .handler = do_add_call,
    .for_tokens = true,
    .members = {"phone", "answered", "seconds", "route", "number", "cdr", "id", "quota",
                "per", "for", "unit", "force", "reason", "plan"}};

const struct control_request control_correct_call_request = {
    .name = "correct-call",
    .handler = do_correct_call,
    .for_tokens = true,
    .members = {"key", "seconds", "to", "waive", "force", "reason", "plan"}};

const struct control_request control_undo_call_request = {
    .name = "undo-call",
    .handler = do_undo_call,
    .for_tokens = true,
    .members = {"key", "reason", "plan"}};
