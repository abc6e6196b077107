/* replica/control/requests/phones.c: The requests "phone", "phones", "refusals" and "locks",
 * which explain why phones cannot call. server/api/openapi.json describes their members.
 * A client sees only what is under the names that its token may read. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/request/key.h"
#include "common/request/phone_lock.h"
#include "replica/control/phone_json.h"
#include "replica/control/settings_shm.h"
#include "replica/control/token_access.h"
#include "replica/output/json_get.h"
#include "replica/phones/locks.h"
#include "replica/phones/phone_verdict.h"

enum {
    SEARCH_DEFAULT = 20,
    SEARCH_MAX = 100,
    /* Calls wait during a search, so it scans only this many items under one name, and
     * under all. A key has an item for each period, and one more. */
    NAME_SCAN_MAX = 8000,
    SCAN_MAX = 4 * NAME_SCAN_MAX,
};

static bool may_read(const void *view, const char *name)
{
    const char *next;

    return token_may_list(view, name, strlen(name), &next);
}

/* Returns a scope without names. */
static struct phone_scope scope_of(const struct control_view *view)
{
    struct control_settings settings = {.country = 0};

    (void)control_settings_read(&settings);
    return (struct phone_scope){.core = view->core,
                                .country = settings.country,
                                .may_read = may_read,
                                .arg = view};
}

static struct msg_text text_of(const char *key)
{
    return (struct msg_text){key, (uint8_t)strlen(key)};
}

/* Reads a key as listings show it. The result is empty if the key is invalid. */
static struct msg_text parse_key(const char *text, char buffer[OF_MAX_BYTES])
{
    char key[OF_MAX_BYTES + 1];
    const struct voter_text given = {.at = key,
                                     .len = key_unescape(text, strlen(text), key)};
    struct msg_request request = {.verb = VERB_GET};

    (void)key_set(&request, &given, KEY_FROM_CLIENT, buffer);
    return request.of;
}

/* ---- one phone ---- */

static json_t *do_phone(const struct control_view *view, const json_t *json)
{
    char buffer[OF_MAX_BYTES];
    const struct msg_text phone = parse_key(json_get_text(json, "phone", ""), buffer);
    struct phone_scope scope = scope_of(view);
    struct phone_facts facts;
    json_t *unavailable;

    if (phone.len == 0)
        return control_error("expected a phone, such as 204: 1 to 128 bytes without "
                             "control characters");
    unavailable = control_begin_read(view);
    if (unavailable != NULL)
        return unavailable;
    phone_scope_fill(&scope);
    phone_facts_read(&scope, phone, &facts);
    return phone_json_details(view, &facts);
}

const struct control_request control_phone_request = {
    .name = "phone", .handler = do_phone, .for_tokens = true, .members = {"phone"}};

/* ---- searches ---- */

struct search {
    struct phone_scope scope;
    const char *text, *name; /* `name` is NULL for all */
    json_int_t limit;
    json_t *results;
    bool more, out_of_memory;
    uint64_t since_ms;
    size_t refusals;
    struct recent_refusal refusal[REFUSAL_TABLE_SIZE];
};

/* Adds a result, and takes its reference. Returns false if the search is over. */
static bool add_result(struct search *s, json_t *result)
{
    if (json_array_size(s->results) == (size_t)s->limit) {
        json_decref(result);
        s->more = true;
        return false;
    }
    s->out_of_memory = json_array_append_new(s->results, result) != 0;
    return !s->out_of_memory;
}

static bool refusal_matches(const struct search *s, const struct recent_refusal *refusal)
{
    return strcasestr(refusal->phone, s->text) != NULL &&
           (s->name == NULL || strcmp(s->name, refusal->name) == 0) &&
           may_read(s->scope.arg, refusal->name);
}

static bool has_phone(const struct search *s, struct msg_text phone)
{
    char key[OF_MAX_BYTES + 1], listed[KEY_ESCAPED_SIZE];
    const json_t *result;
    size_t i;

    refusal_table_key(phone, s->scope.country, key);
    key_escape(key, strlen(key), listed);
    json_array_foreach(s->results, i, result)
    {
        if (strcmp(json_get_text(result, "phone", ""), listed) == 0)
            return true;
    }
    return false;
}

/* Returns false if the search is over. */
static bool add_phone(struct search *s, struct msg_text phone)
{
    struct phone_facts facts;

    if (phone.len == 0 || has_phone(s, phone))
        return true;
    phone_facts_read(&s->scope, phone, &facts);
    return phone_is_unknown(&facts) ||
           add_result(s, phone_json_summary(s->scope.arg, &facts));
}

/* Returns false if the search is over. */
static bool search_quota(struct search *s, const char *name, size_t *scanned)
{
    struct key_scan scan = key_scan_begin(name, NULL);
    struct listed_key item;

    for (size_t i = 0; key_scan_next(s->scope.core, &scan, &item); i++) {
        const struct msg_text key = key_scan_key(&scan);

        if (i == NAME_SCAN_MAX || ++*scanned > SCAN_MAX) {
            s->more = true;
            break;
        }
        if (!item.hidden && control_contains(key.bytes, key.len, s->text) &&
            !add_phone(s, key))
            return false;
    }
    return true;
}

static json_t *find_phones(struct search *s)
{
    char buffer[OF_MAX_BYTES];
    size_t scanned = 0;
    bool continues;

    phone_scope_fill(&s->scope);
    continues = add_phone(s, parse_key(s->text, buffer));
    for (size_t i = 0; continues && i < s->scope.quotas; i++)
        continues = search_quota(s, s->scope.quota[i], &scanned);
    for (size_t i = 0; continues && i < s->refusals; i++)
        if (refusal_matches(s, &s->refusal[i]))
            continues = add_phone(s, text_of(s->refusal[i].phone));
    return json_pack("{s:O, s:b}", "phones", s->results, "more", s->more);
}

/* Returns true if the refusal is the latest one of a balance, or of the lock. */
static bool is_latest_of_total(const struct phone_facts *facts,
                               const struct recent_refusal *refusal)
{
    const struct phone_balance *balance = phone_facts_balance_of(facts, refusal);

    for (size_t i = 0; i < facts->refusals; i++) {
        const struct recent_refusal *other = &facts->refusal[i];

        if (other->serial > refusal->serial &&
            (balance != NULL ? phone_facts_balance_of(facts, other) == balance
                             : other->cause == refusal->cause))
            return false;
    }
    return balance != NULL || refusal->cause == CAUSE_LOCKED;
}

static json_t *find_refused_totals(struct search *s)
{
    struct phone_facts facts;

    for (const struct recent_refusal *r = s->refusal; r < s->refusal + s->refusals; r++) {
        if (!refusal_matches(s, r))
            continue;
        s->scope.quota[0] = r->name;
        s->scope.quotas = 1;
        phone_facts_read_totals(&s->scope, text_of(r->phone), &facts);
        if (is_latest_of_total(&facts, r) &&
            !add_result(s, phone_json_refused_total(&facts, r)))
            break;
    }
    return json_pack("{s:O, s:b, s:o}", "refusals", s->results, "more", s->more,
                     "since_ms", control_json_u64(s->since_ms));
}

static json_t *run_search(const struct control_view *view, const json_t *json,
                          json_int_t limit, json_t *(*find)(struct search *))
{
    const char *text = "", *name = NULL;
    json_t *response;
    struct search *s;

    if (json_unpack((json_t *)json, "{s?s, s?s}", "search", &text, "name", &name) != 0)
        return control_error("expected strings as \"search\" and \"name\"");
    response = control_begin_read(view);
    if (response != NULL || (s = calloc(1, sizeof *s)) == NULL)
        return response;
    s->scope = scope_of(view);
    s->text = text;
    s->name = name;
    s->limit = limit;
    s->results = json_array();
    s->refusals = refusal_table_list(s->refusal, &s->since_ms);
    response = find(s);
    if (s->out_of_memory) {
        json_decref(response);
        response = NULL;
    }
    json_decref(s->results);
    free(s);
    return response;
}

static json_t *do_phones(const struct control_view *view, const json_t *json)
{
    json_int_t limit = SEARCH_DEFAULT;

    if (json_unpack((json_t *)json, "{s?I}", "limit", &limit) != 0 || limit < 1 ||
        limit > SEARCH_MAX)
        return control_error("\"limit\": expected a number from 1 to 100");
    return run_search(view, json, limit, find_phones);
}

static json_t *do_refusals(const struct control_view *view, const json_t *json)
{
    return run_search(view, json, CONTROL_LISTED_MAX, find_refused_totals);
}

const struct control_request control_phones_request = {.name = "phones",
                                                       .handler = do_phones,
                                                       .for_tokens = true,
                                                       .members = {"search", "limit"}};
const struct control_request control_refusals_request = {.name = "refusals",
                                                         .handler = do_refusals,
                                                         .for_tokens = true,
                                                         .members = {"search", "name"}};

/* ---- locks ---- */

/* The cursor "after" omits the quota's name, so it cannot lead to another name. */
static bool resume_scan(const json_t *after, struct key_scan *scan)
{
    size_t len;

    if (!json_is_string(after) ||
        sodium_hex2bin((unsigned char *)scan->cursor + scan->len,
                       sizeof scan->cursor - scan->len, json_string_value(after),
                       json_string_length(after), NULL, &len, NULL) != 0)
        return false;
    scan->len = (uint8_t)(scan->len + len);
    return true;
}

static json_t *do_locks(const struct control_view *view, const json_t *json)
{
    const json_t *after = json_object_get(json, "after");
    struct key_scan scan = key_scan_begin(PHONE_LOCK_QUOTA, NULL);
    char last[2 * sizeof scan.cursor + 1];
    json_t *unavailable, *locks;
    bool more = false;

    if (after != NULL && !resume_scan(after, &scan))
        return control_error("\"after\": expected the previous page's \"last\"");
    unavailable = control_begin_read(view);
    if (unavailable != NULL)
        return unavailable;
    locks = may_read(view, PHONE_LOCK_QUOTA) ? locks_next_page(view->core, &scan, &more)
                                             : json_array();
    sodium_bin2hex(last, sizeof last,
                   (const unsigned char *)scan.cursor + scan.prefix_len,
                   (size_t)(scan.len - scan.prefix_len));
    return json_pack("{s:o, s:b, s:s*}", "locks", locks, "more", more, "last",
                     more ? last : NULL);
}

const struct control_request control_locks_request = {
    .name = "locks", .handler = do_locks, .for_tokens = true, .members = {"after"}};
