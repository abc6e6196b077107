#include "replica/control/phones/phone_request.h"

#include <stdio.h>
#include <string.h>

#include "common/base/calendar.h"
#include "common/conf/datetime.h"
#include "common/request/key.h"
#include "common/request/note_validation.h"
#include "common/request/phone_lock.h"
#include "common/request/refusal.h"
#include "common/rules/phone_labels.h"
#include "replica/control/count_request.h"
#include "replica/control/request_author.h"
#include "replica/control/settings_shm.h"
#include "replica/control/token_access.h"
#include "replica/output/json_get.h"
#include "replica/output/json_text.h"
#include "replica/phones/phone_directory.h"

static bool may_read(const void *view, const char *name)
{
    return token_may(view, CONF_RIGHT_READ, name, NULL) ||
           (strcmp(name, PHONE_MANUAL_LOCK) == 0 &&
            token_may(view, CONF_RIGHT_READ, PHONE_LOCK_QUOTA, NULL));
}

struct phone_scope phone_request_scope(const struct control_view *view)
{
    struct control_settings settings = {.country = 0};

    (void)control_settings_read(&settings);
    return (struct phone_scope){.core = view->core,
                                .country = settings.country,
                                .may_read = may_read,
                                .arg = view};
}

struct msg_text phone_request_parse_key(const char *text, char buffer[OF_MAX_BYTES])
{
    char key[OF_MAX_BYTES + 1];
    const struct voter_text given = {.at = key,
                                     .len = key_unescape(text, strlen(text), key)};
    struct msg_request request = {.verb = VERB_GET};

    (void)key_set(&request, &given, KEY_FROM_CLIENT, buffer);
    return request.of;
}

json_t *phone_request_key_json(const char *key)
{
    char listed[KEY_ESCAPED_SIZE];

    key_escape(key, strlen(key), listed);
    return json_string(listed);
}

bool phone_request_read(struct phone_request *r, const struct control_view *view,
                        const json_t *json, json_t **response)
{
    const struct msg_text phone =
        phone_request_parse_key(json_get_text(json, "phone", ""), r->given);

    if (phone.len == 0) {
        *response = control_error(
            "expected a phone, such as 204: 1 to 128 bytes without control characters");
        return false;
    }
    *response = control_begin_read(view);
    if (*response != NULL)
        return false;
    r->view = view;
    r->json = json;
    r->scope = phone_request_scope(view);
    r->store = (struct phone_store){view->core, phone, r->scope.country};
    phone_scope_fill(&r->scope);
    phone_facts_read(&r->scope, phone, &r->facts);
    return true;
}

bool phone_request_begin_steps(const struct control_view *view, json_t **response)
{
    const struct control_ask *node = &view->about.ask;

    if (node->steps != NULL)
        return true;
    *response = NULL;
    if (node->begin_steps != NULL)
        node->begin_steps(node->arg);
    else
        *response = control_error("the node is not running: nothing was changed");
    return false;
}

bool phone_request_step(struct phone_request *r, const struct control_view *view,
                        const json_t *json, json_t **response)
{
    return phone_request_begin_steps(view, response) &&
           phone_request_read(r, view, json, response);
}

/* ---- for handlers that write ---- */

static bool may_read_for_write(const void *view, const char *name)
{
    return strcmp(name, PHONE_LABELS_LIST) != 0 ||
           token_may(view, CONF_RIGHT_READ, name, NULL);
}

void phone_request_read_all(struct phone_request *r)
{
    struct phone_scope all = r->scope;

    all.may_read = may_read_for_write;
    phone_scope_fill(&all);
    phone_facts_read(&all, r->store.phone, &r->facts);
}

void phone_request_author(const struct phone_request *r, char author[PHONE_AUTHOR_SIZE])
{
    char buffer[CONF_TOKEN_NAME_MAX + 1];
    const char *name = buffer;

    if (r->view->token != NULL)
        token_author(r->view, r->json, buffer);
    else
        name = request_unix_name(r->view->about.ask.uid);
    phone_note_copy_author(author, (struct slice){name, strlen(name)});
}

bool phone_request_may_lock(const struct control_view *view, json_t **refusal)
{
    return token_may(view, CONF_RIGHT_WRITE, PHONE_LOCK_QUOTA, NULL) ||
           token_may(view, CONF_RIGHT_WRITE, PHONE_MANUAL_LOCK, refusal);
}

void phone_request_setting(const struct phone_request *r, enum phone_note note,
                           struct phone_setting setting, struct phone_write *write)
{
    setting.at_ms = core_wall(r->store.core);
    phone_request_author(r, setting.by);
    phone_setting_format(&setting, write->value);
    phone_store_remember(&r->store, note, write);
    if (setting.state == SETTING_OFF)
        write->request.for_ms = PHONE_SETTING_OFF_MS;
}

json_t *phone_request_write(const struct phone_request *r,
                            const struct msg_request *write)
{
    r->view->about.ask.run(r->view->about.ask.arg, write, CONTROL_WAIT_MS);
    return NULL;
}

json_t *phone_request_write_edit(const struct phone_request *r,
                                 const struct msg_request *write)
{
    r->view->about.ask.steps->runs = 1;
    return phone_request_write(r, write);
}

static bool reject(const char *member, const char *expected, json_t **response)
{
    char message[256];

    snprintf(message, sizeof message, "\"%s\": %s", member, expected);
    *response = control_invalid(message);
    return false;
}

bool phone_request_label(const struct phone_request *r, const char *member,
                         struct msg_text *label, json_t **response)
{
    const json_t *given = json_object_get(r->json, member);
    const char *text = json_get_text(r->json, member, "");
    const struct slice trimmed = slice_trim((struct slice){text, strlen(text)});

    if (given == NULL)
        return true;
    *label = (struct msg_text){trimmed.at, (uint8_t)trimmed.len};
    return (json_is_string(given) && note_text_valid(trimmed.at, trimmed.len)) ||
           reject(member, NOTE_EXPECTED_TEXT, response);
}

bool phone_request_past_time(const struct phone_request *r, const char *member,
                             uint64_t *ms, json_t **response)
{
    const json_t *given = json_object_get(r->json, member);
    const uint64_t now_ms = core_wall(r->store.core);
    const char *expected = NULL;
    int64_t number;

    if (given == NULL)
        return true;
    /* A shorter number is rather a mistyped date, or in seconds. */
    if (phone_request_number(given, &number) && number >= INT64_C(100000000000))
        *ms = (uint64_t)number;
    else
        expected = datetime_parse(json_get_text(r->json, member, ""), false, now_ms, ms);
    if (expected == NULL && (*ms < 1000 || *ms > now_ms))
        expected = "expected a time that has passed";
    return expected == NULL || reject(member, expected, response);
}

bool phone_request_check_year(const struct phone_request *r, uint64_t ms,
                              json_t **response)
{
    if (ms + UINT64_C(365) * 24 * 3600 * 1000 > core_wall(r->store.core) ||
        json_get_true(r->json, "force"))
        return true;
    *response = phone_request_obstacle(
        "too_old", "nothing was changed", "that time is more than a year ago",
        "Check the year", r->view->token != NULL ? "force=true" : "--force");
    return false;
}

bool phone_request_may_backdate(const struct phone_request *r, const struct timeline *t,
                                uint64_t ms, struct msg_text label, json_t **response)
{
    const struct msg_text displaced = timeline_displaced(t, ms, label);
    char message[2 * TEXT_MAX_BYTES];
    const int len = snprintf(
        message, sizeof message,
        "not backdated: the label %.*s would lose all its calls. Check the time, or correct that label first",
        displaced.len, displaced.bytes);

    if (displaced.len > 0)
        *response =
            json_pack("{s:s, s:s, s:o}", "status", status_name(STATUS_DENIED), "type",
                      "displaces_label", "error", json_of_bytes(message, (size_t)len));
    return displaced.len == 0 && phone_request_check_year(r, ms, response);
}

enum status phone_request_status(const struct control_view *view)
{
    const struct control_steps *steps = view->about.ask.steps;
    const bool is_final = steps->has_written ? !steps->is_provisional
                                             : core_status(view->core) == STATUS_FINAL;

    return is_final ? STATUS_FINAL : STATUS_PROVISIONAL;
}

json_t *phone_request_done(const struct phone_request *r, const char *warning_type,
                           const char *message)
{
    const struct control_steps *steps = r->view->about.ask.steps;

    return json_pack("{s:s, s:o, s:b, s:o*}", "status",
                     status_name(phone_request_status(r->view)), "phone",
                     phone_request_key_json(r->facts.key), "changed", steps->has_written,
                     "warnings",
                     message != NULL ? json_pack("[{s:s, s:s}]", "type", warning_type,
                                                 "message", message)
                                     : NULL);
}

void phone_request_add_warning(json_t *response, const char *type, const char *message)
{
    if (json_object_get(response, "warnings") == NULL)
        json_object_set_new(response, "warnings", json_array());
    json_array_append_new(json_object_get(response, "warnings"),
                          json_pack("{s:s, s:s}", "type", type, "message", message));
}

void phone_request_warn_of_reprint(const struct phone_request *r, uint64_t ms,
                                   json_t *response)
{
    if (ms + 1 < calendar_start_ms(CALENDAR_MONTH, core_wall(r->store.core)))
        phone_request_add_warning(
            response, "reprint",
            "The phone's user has changed in a month that has ended. Reprint the bills from that month on.");
}

json_t *phone_request_conflict(const char *type, const char *message)
{
    return json_pack("{s:s, s:s, s:s}", "status", status_name(STATUS_DENIED), "type",
                     type, "error", message);
}

json_t *phone_request_obstacle(const char *type, const char *refused, const char *cause,
                               const char *remedy, const char *option)
{
    return json_pack("{s:s, s:s, s:o, s:s, s:s}", "status", status_name(STATUS_DENIED),
                     "type", type, "error",
                     json_sprintf("%s: %s. %s%s%s", refused, cause, remedy,
                                  option != NULL ? ", or add " : "",
                                  option != NULL ? option : ""),
                     "cause", cause, "remedy", remedy);
}

json_t *phone_request_unknown(const struct phone_request *r)
{
    char key[OF_MAX_BYTES + 1], phone[KEY_ESCAPED_SIZE], meant[KEY_ESCAPED_SIZE] = "";
    struct phone_directory directory;

    phone_directory_open(&directory, &r->scope, PHONES_OF_RULES);
    phone_directory_add_labels(&directory);
    if (phone_directory_suggest(&directory, r->facts.key, key))
        key_escape(key, strlen(key), meant);
    key_escape(r->facts.key, strlen(r->facts.key), phone);
    return json_pack(
        "{s:s, s:o}", "type", REFUSAL_TYPE_NOT_FOUND, "error",
        json_sprintf(
            "nothing was changed: the node knows no phone %s%s%s%s%s", phone,
            *meant != '\0' ? ". Did you mean " : "", meant, *meant != '\0' ? "?" : ".",
            r->view->token != NULL ? "" : " If it has not called yet, add --force"));
}

bool phone_request_number(const json_t *value, int64_t *number)
{
    json_t *parsed = json_is_string(value)
                         ? json_loads(json_string_value(value), JSON_DECODE_ANY, NULL)
                         : NULL;
    const bool is_valid = json_is_integer(parsed) || json_is_integer(value);

    *number = json_integer_value(parsed != NULL ? parsed : value);
    json_decref(parsed);
    return is_valid;
}
