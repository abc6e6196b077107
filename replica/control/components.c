#include "replica/control/components.h"

#include <sodium.h>
#include <string.h>

#include "common/base/clock.h"
#include "replica/control/options.h"
#include "replica/control/request.h"

/* ---- texts ---- */

/* Null for an empty one, since that is no value. What a caller's name brought may be Latin-1 rather than UTF-8. */
static json_t *json_text(const struct msg_text *text)
{
    char utf8[2 * TEXT_MAX_BYTES];
    json_t *json = text->len > 0 ? json_stringn(text->bytes, text->len) : json_null();
    size_t len = 0;

    if (json != NULL)
        return json;
    for (size_t i = 0; i < text->len; i++) {
        const unsigned char c = (unsigned char)text->bytes[i];

        if (c >= 0x80)
            utf8[len++] = (char)(0xc0 | c >> 6);
        utf8[len++] = (char)(c >= 0x80 ? 0x80 | (c & 0x3f) : c);
    }
    return json_stringn(utf8, len);
}

static json_t *json_why(const struct verb_row *verb, enum status status)
{
    switch (status) {
    case STATUS_DENIED:
        return json_sprintf("nothing was written: %s", verb->denied);
    case STATUS_UNKNOWN:
        return json_string(
            "it cannot be told yet whether it was written: look, or ask again");
    case STATUS_UNAVAILABLE:
        return json_sprintf("nothing was written: the node takes no %s now, and tallyctl "
                            "status tells why; ask again",
                            component_by_verb(verb->number)->name);
    default:
        return json_string("nothing was written: the node does not know this request");
    }
}

static void set_result(json_t *reply, const struct verb_row *verb,
                       const struct msg_response *response)
{
    if (verb->counts)
        json_object_set_new(reply, "number", json_integer(response->number));
    else
        json_object_set_new(reply, "value", json_text(&response->text));
}

char *control_component_reply(uint8_t verb, const struct msg_response *response)
{
    const struct verb_row *row = component_verb(verb);
    const bool good = status_has_number(response->status);
    json_t *json = json_pack("{s:s}", "status", status_name(response->status));
    char *text;

    if (good || response->status == STATUS_DENIED)
        set_result(json, row, response);
    if (!good)
        json_object_set_new(json, "error", json_why(row, response->status));
    text = json != NULL ? json_dumps(json, JSON_COMPACT) : NULL;
    json_decref(json);
    return text;
}

/* ---- who may ---- */

static bool may(const struct control_view *view, enum conf_notes wanted)
{
    return !view->about.for_group || view->about.notes >= wanted;
}

static json_t *forbid(enum conf_notes wanted)
{
    return json_pack("{s:s, s:o}", "status", status_name(STATUS_ERROR), "error",
                     json_sprintf("this is not for programs of the group, unless "
                                  "tally.conf has notes = %s in [programs]",
                                  wanted == CONF_NOTES_WRITE ? "write" : "read"));
}

/* ---- one key ---- */

static const char *wanted_by(const json_t *request)
{
    return json_string_value(json_object_get(request, "do"));
}

static json_t *wrong(const char *why)
{
    return json_pack("{s:s, s:s}", "status", status_name(STATUS_ERROR), "error", why);
}

static json_t *do_look(const struct control_view *view, const json_t *request)
{
    const struct verb_row *verb = component_verb_named(wanted_by(request));
    struct control_given given;
    struct msg_response response;
    struct msg_request ask;
    char error[VERB_ERROR_SIZE];
    json_t *reply;

    if (!may(view, CONF_NOTES_READ))
        return forbid(CONF_NOTES_READ);
    if (!control_given_read(request, verb, &given, error) ||
        !verb_read(verb, IN_REQUEST, &given.given, &ask, error))
        return wrong(error);
    core_set_wall(view->core, clock_wall_ms());
    core_read(view->core, &ask, &response);
    reply = json_pack("{s:s%}", "name", ask.name, (size_t)ask.name_len);
    set_result(reply, verb, &response);
    return reply;
}

static json_t *do_write(const struct control_view *view, const json_t *request)
{
    const struct verb_row *verb = component_verb_named(wanted_by(request));
    const struct control_ask *node = &view->about.ask;
    struct control_given given;
    struct msg_request ask;
    char error[VERB_ERROR_SIZE];
    unsigned wait_ms;

    if (!may(view, CONF_NOTES_WRITE))
        return forbid(CONF_NOTES_WRITE);
    if (!control_given_read(request, verb, &given, error) ||
        !control_given_wait(request, &wait_ms, error) ||
        !verb_read(verb, IN_REQUEST, &given.given, &ask, error))
        return wrong(error);
    if (node->run == NULL)
        return control_error("the node is not running: its files are left as they are");
    node->run(node->arg, &ask, wait_ms);
    return NULL;
}

/* ---- all keys ---- */

/* NULL: no component with a list has this name. */
static const struct component *find_listing(const char *name)
{
    for (size_t i = 1; i < COMPONENT_END; i++)
        if (components[i]->next != NULL && strcmp(components[i]->name, name) == 0)
            return components[i];
    return NULL;
}

struct key {
    char bytes[UINT8_MAX];
    uint8_t len;
};

/* The place where the last page ended, in hexadecimal digits: a key may have bytes that no JSON text has. False: it is none. */
static bool read_after(const json_t *request, struct key *key)
{
    const json_t *after = json_object_get(request, "after");
    size_t len = 0;

    if (after != NULL &&
        (!json_is_string(after) ||
         sodium_hex2bin((unsigned char *)key->bytes, sizeof key->bytes,
                        json_string_value(after), json_string_length(after), NULL, &len,
                        NULL) != 0))
        return false;
    key->len = (uint8_t)len;
    return true;
}

/* Where the name ends. */
static size_t name_len(const struct listed *item)
{
    const char *end = memchr(item->key, '\0', item->key_len);

    return end != NULL ? (size_t)(end - item->key) : item->key_len;
}

static void set_number(json_t *json, const char *member, uint64_t number)
{
    if (number > 0)
        json_object_set_new(json, member, control_json_u64(number));
}

static void set_text(json_t *json, const char *member, const struct msg_text *text)
{
    if (text->len > 0)
        json_object_set_new(json, member, json_text(text));
}

static json_t *json_listed(const struct listed *item)
{
    const size_t len = name_len(item), rest = item->key_len - len;
    const char *of = item->key + len + (rest > 0);
    json_t *json = json_pack("{s:s%, s:o}", "name", item->key, len, "value",
                             json_text(&item->value));

    set_text(json, "of", &(struct msg_text){of, (uint8_t)strnlen(of, rest - (rest > 0))});
    set_number(json, "ends_ms", item->ends_ms);
    set_number(json, "since_ms", item->since_ms);
    set_number(json, "amount", (uint64_t)item->amount);
    set_number(json, "max", (uint64_t)item->max);
    set_text(json, "node", &item->node);
    return json;
}

/* Only keys of this name: they stand one after another. *key: what is before them. False: it is no name. */
static bool read_name(const json_t *request, const char **name, struct key *key)
{
    const json_t *given = json_object_get(request, "name");
    const size_t len = json_string_length(given);

    *name = json_string_value(given);
    if (given == NULL)
        return true;
    if (*name == NULL || !name_valid(*name, len))
        return false;
    if (key->len > 0)
        return true;
    /* No key has a byte 0xff, so all that begin with a lower byte are before this one. */
    memset(key->bytes, 0xff, sizeof key->bytes);
    memcpy(key->bytes, *name, len);
    key->bytes[len - 1]--;
    key->len = sizeof key->bytes;
    return true;
}

static bool is_named(const struct listed *item, const char *name)
{
    const size_t len = name_len(item);

    return name == NULL || (strlen(name) == len && memcmp(name, item->key, len) == 0);
}

static json_t *do_list(const struct control_view *view, const json_t *request)
{
    enum { LOOKED_AT = 16 * CONTROL_PAGE_MAX }; /* most: callers wait meanwhile */
    const struct component *component = find_listing(wanted_by(request));
    json_t *list, *reply;
    struct listed item;
    size_t looked_at = 0;
    bool more = false;
    struct key at;
    const char *name;
    char last[2 * sizeof at.bytes + 1];

    if (!may(view, CONF_NOTES_READ))
        return forbid(CONF_NOTES_READ);
    if (!read_after(request, &at))
        return control_error("expected the \"last\" of the page before as \"after\"");
    if (!read_name(request, &name, &at))
        return control_error("expected a name as \"name\"");
    core_set_wall(view->core, clock_wall_ms());
    list = json_array();
    while (component->next(view->core, at.bytes, at.len, &item) &&
           is_named(&item, name)) {
        more = json_array_size(list) == CONTROL_LISTED_MAX || looked_at++ == LOOKED_AT;
        if (more)
            break;
        memcpy(at.bytes, item.key, item.key_len);
        at.len = item.key_len;
        if (!item.hidden && json_array_append_new(list, json_listed(&item)) != 0) {
            json_decref(list);
            return NULL;
        }
    }
    reply = json_pack("{s:o, s:b}", component->name, list, "more", more);
    if (reply != NULL && more) {
        sodium_bin2hex(last, sizeof last, (const unsigned char *)at.bytes, at.len);
        json_object_set_new(reply, "last", json_string(last));
    }
    return reply;
}

/* ---- which request ---- */

bool control_component_request(const char *name, struct control_request *request)
{
    const struct verb_row *verb = component_verb_named(name);
    const struct component *component =
        verb != NULL ? component_by_verb(verb->number) : find_listing(name);

    if (component == NULL || (verb != NULL && verb->for_calls))
        return false;
    if (verb == NULL)
        *request =
            (struct control_request){.answer = do_list, .members = {"after", "name"}};
    else if (!verb->writes)
        *request = (struct control_request){.answer = do_look};
    else
        *request = (struct control_request){
            .answer = do_write, .members = {"wait", verb->has_value ? "value" : NULL}};
    request->name = name;
    request->verb = verb;
    /* Notes are the only ones that [programs] has a setting for. */
    request->for_group = component == &notes_component ? request->answer : NULL;
    return true;
}
