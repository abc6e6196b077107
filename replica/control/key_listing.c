#include "replica/control/key_listing.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/request/key.h"
#include "replica/control/token_access.h"
#include "replica/output/json_text.h"

struct key {
    char bytes[UINT8_MAX];
    uint8_t len;
};

/* Parses the pagination cursor "after": the last key of the previous page. It is in
 * hexadecimal because a key may contain bytes that a JSON string cannot. Returns false if
 * it is malformed. */
static bool read_after(const json_t *json, struct key *key)
{
    const json_t *after = json_object_get(json, "after");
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

/* Returns the length of the name at the start of the item's key. */
static size_t name_len(const struct listed_key *item)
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
        json_object_set_new(json, member, json_of_bytes(text->bytes, text->len));
}

static json_t *json_listed(const struct listed_key *item)
{
    const size_t len = name_len(item), rest = item->key_len - len;
    const char *of = item->key + len + (rest > 0);
    char key[KEY_ESCAPED_SIZE];
    json_t *json = json_pack("{s:s%, s:o}", "name", item->key, len, "value",
                             json_of_bytes(item->value.bytes, item->value.len));

    key_escape(of, strnlen(of, min_u64(rest - (rest > 0), OF_MAX_BYTES)), key);
    if (*key != '\0')
        json_object_set_new(json, "of", json_string(key));
    if (json_string_length(json_object_get(json, "value")) > item->value.len) {
        /* The value was decoded as Latin-1, and an export needs the stored bytes. */
        char hex[2 * TEXT_MAX_BYTES + 1];

        sodium_bin2hex(hex, sizeof hex, (const uint8_t *)item->value.bytes,
                       item->value.len);
        json_object_set_new(json, "value_hex", json_string(hex));
    }
    set_number(json, "ends_ms", item->ends_ms);
    set_number(json, "since_ms", item->since_ms);
    set_number(json, "amount", (uint64_t)item->amount);
    set_number(json, "max", (uint64_t)item->max);
    set_text(json, "node", &item->node);
    set_text(json, "period", &item->period);
    if (item->period.len > 0) /* A quota's total may be 0 or negative. */
        json_object_set_new(json, "amount", json_integer(item->amount));
    return json;
}

/* Moves the cursor past all keys that start with its first `len` bytes. */
static void seek_past(struct key *cursor, size_t len)
{
    memset(cursor->bytes + len, 0xff, sizeof cursor->bytes - len);
    cursor->len = sizeof cursor->bytes;
}

/* Moves the cursor to just before the keys of `name`. No name contains 0xff. */
static void seek_before(struct key *cursor, const char *name)
{
    const size_t len = strlen(name);

    memcpy(cursor->bytes, name, len);
    cursor->bytes[len - 1]--;
    seek_past(cursor, len);
}

/* Parses the optional "name" filter. Keys with one name are contiguous, so an empty
 * cursor *key is moved to just before them. Returns false if the name is invalid. */
static bool read_name(const json_t *json, const char **name, struct key *key)
{
    const json_t *value = json_object_get(json, "name");
    const size_t len = json_string_length(value);

    *name = json_string_value(value);
    if (value == NULL)
        return true;
    if (*name == NULL || !name_valid(*name, len))
        return false;
    if (key->len == 0)
        seek_before(key, *name);
    return true;
}

static bool matches_name(const struct listed_key *item, const char *name)
{
    const size_t len = name_len(item);

    return name == NULL || (strlen(name) == len && memcmp(name, item->key, len) == 0);
}

struct filter {
    json_int_t limit;
    const char *search; /* a substring of the key or value, ignoring ASCII case */
    const char *only;   /* "slots", "quotas", or "" for both */
    int distinct;       /* list only the first key of each name */
};

static bool read_filter(const json_t *json, struct filter *f)
{
    *f = (struct filter){.limit = CONTROL_LISTED_MAX, .search = "", .only = ""};
    return json_unpack((json_t *)json, "{s?I, s?s, s?s, s?b}", "limit", &f->limit,
                       "search", &f->search, "only", &f->only, "distinct",
                       &f->distinct) == 0 &&
           f->limit >= 1 && f->limit <= CONTROL_LISTED_MAX;
}

static bool is_selected(const struct listed_key *item, const struct filter *filter)
{
    const size_t of = min_u64(name_len(item) + 1, item->key_len);

    return !item->hidden &&
           (*filter->only == '\0' ||
            strcmp(filter->only, item->period.len > 0 ? "quotas" : "slots") == 0) &&
           (*filter->search == '\0' ||
            control_contains(item->key + of, (uint8_t)(item->key_len - of),
                             filter->search) ||
            control_contains(item->value.bytes, item->value.len, filter->search));
}

/* The readable limits that have slots in use, sorted by name. Limits share their map with
 * quotas, and a listing of slots uses this to skip the keys of quotas. */
struct limits_in_use {
    struct core_limit *limit; /* NULL if the listing skips nothing */
    size_t count, next;
};

static int compare_limits(const void *a, const void *b)
{
    return strcmp(((const struct core_limit *)a)->name,
                  ((const struct core_limit *)b)->name);
}

/* Returns false if out of memory. Otherwise the caller frees found->limit. */
static bool find_limits_in_use(const struct control_view *view,
                               struct limits_in_use *found)
{
    bool complete = false;

    for (size_t size = 64; !complete; size *= 4) {
        const char *next;
        size_t count;

        free(found->limit);
        *found = (struct limits_in_use){.limit = calloc(size, sizeof *found->limit)};
        if (found->limit == NULL)
            return false;
        count = core_limits(view->core, found->limit, size);
        complete = count < size;
        for (const struct core_limit *l = found->limit; l < found->limit + count; l++) {
            complete |= l->is_quota; /* All limits in use precede the quotas. */
            if (l->slots_used > 0 &&
                token_may_list(view, l->name, strlen(l->name), &next))
                found->limit[found->count++] = *l;
        }
    }
    qsort(found->limit, found->count, sizeof *found->limit, compare_limits);
    return true;
}

/* Returns true if the item's name has slots in use. Otherwise *next is the next name that
 * has some, or NULL. Items must be passed in order. */
static bool has_slots(struct limits_in_use *limits, const struct listed_key *item,
                      const char **next)
{
    const size_t len = name_len(item);

    for (; limits->next < limits->count; limits->next++) {
        *next = limits->limit[limits->next].name;
        if (strncmp(*next, item->key, len) >= 0)
            return matches_name(item, *next);
    }
    *next = NULL;
    return false;
}

/* Finds the next key that the client may read. Returns false if there is none. */
static bool next_readable(const struct control_view *view,
                          const struct component *component, struct limits_in_use *limits,
                          struct key *cursor, struct listed_key *item)
{
    const char *from;

    while (component->next(view->core, cursor->bytes, cursor->len, item)) {
        if (limits->limit != NULL
                ? has_slots(limits, item, &from)
                : token_may_list(view, item->key, name_len(item), &from))
            return true;
        if (from == NULL)
            break;
        seek_before(cursor, from);
    }
    return false;
}

json_t *control_list_keys(const struct control_view *view,
                          const struct component *component, const json_t *json)
{
    /* Keys scanned per request, at most: calls are blocked during the scan. */
    enum { SCAN_MAX = 16 * CONTROL_PAGE_MAX };
    struct limits_in_use limits = {.limit = NULL};
    json_t *list, *json_response;
    struct listed_key item;
    size_t scanned = 0;
    bool more = false;
    struct filter filter;
    struct key cursor;
    const char *name;
    char last[2 * sizeof cursor.bytes + 1];

    if (!read_after(json, &cursor))
        return control_error("\"after\": expected the previous page's \"last\"");
    if (!read_name(json, &name, &cursor))
        return control_error("\"name\": expected a valid name");
    if (!read_filter(json, &filter))
        return control_error(
            "expected a \"limit\" from 1 to 500, a string as \"search\", "
            "and true or false as \"distinct\"");
    json_response = component == components[COMPONENT_NOTES]
                        ? control_begin_note_read(view, NULL)
                        : control_begin_read(view);
    if (json_response != NULL)
        return json_response;
    if (strcmp(filter.only, "slots") == 0 && !find_limits_in_use(view, &limits))
        return NULL;
    list = json_array();
    while (list != NULL && next_readable(view, component, &limits, &cursor, &item) &&
           matches_name(&item, name)) {
        more = json_array_size(list) == (size_t)filter.limit || scanned++ == SCAN_MAX;
        if (more)
            break;
        memcpy(cursor.bytes, item.key, item.key_len);
        cursor.len = item.key_len;
        if (!is_selected(&item, &filter))
            continue;
        if (json_array_append_new(list, json_listed(&item)) != 0) {
            json_decref(list);
            list = NULL;
        }
        if (filter.distinct) {
            cursor.bytes[name_len(&item)] = '\0';
            seek_past(&cursor, name_len(&item) + 1);
        }
    }
    free(limits.limit);
    json_response =
        json_pack("{s:o, s:b}", *filter.only != '\0' ? filter.only : component->name,
                  list, "more", more);
    if (json_response != NULL && more) {
        sodium_bin2hex(last, sizeof last, (const unsigned char *)cursor.bytes,
                       cursor.len);
        json_object_set_new(json_response, "last", json_string(last));
    }
    return json_response;
}
