#include "replica/etcd/json.h"

#include <errno.h>
#include <jansson.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { HTTP_OK = 200, HTTP_NOT_FOUND = 404 };

/* ---- answers ---- */

/* What an answer's parts are read into, and whether all of it was understood. */
struct reading {
    struct kv_result *results;
    struct kv_pair *pairs;
    uint8_t *bytes;
    size_t room; /* for bytes */
    bool bad;
};

static uint64_t read_number(struct reading *r, const json_t *object, const char *name)
{
    const json_t *member = json_object_get(object, name);
    const char *text = json_string_value(member);
    uint64_t number;

    if (member == NULL)
        return 0;
    if (text == NULL || *text == '\0' || text[strspn(text, "0123456789")] != '\0') {
        r->bad = true;
        return 0;
    }
    errno = 0;
    number = strtoull(text, NULL, 10);
    r->bad |= errno != 0;
    return number;
}

static bool read_bool_member(struct reading *r, const json_t *object, const char *name)
{
    const json_t *member = json_object_get(object, name);

    r->bad |= member != NULL && !json_is_boolean(member);
    return json_is_true(member);
}

static struct kv_bytes read_bytes_member(struct reading *r, const json_t *object,
                                         const char *name)
{
    const json_t *member = json_object_get(object, name);
    struct kv_bytes bytes = {r->bytes, 0};

    if (member == NULL)
        return bytes;
    if (!json_is_string(member) ||
        sodium_base642bin(r->bytes, r->room, json_string_value(member),
                          json_string_length(member), NULL, &bytes.len, NULL,
                          sodium_base64_VARIANT_ORIGINAL) != 0) {
        r->bad = true;
        return (struct kv_bytes){r->bytes, 0};
    }
    r->bytes += bytes.len;
    r->room -= bytes.len;
    return bytes;
}

static void read_pair(struct reading *r, const json_t *object)
{
    struct kv_pair *pair = r->pairs++;

    r->bad |= !json_is_object(object);
    pair->key = read_bytes_member(r, object, "key");
    pair->value = read_bytes_member(r, object, "value");
    pair->created = read_number(r, object, "create_revision");
    pair->changed = read_number(r, object, "mod_revision");
    pair->version = read_number(r, object, "version");
}

static const json_t *found_in(const json_t *response)
{
    return json_object_get(json_object_get(response, "response_range"), "kvs");
}

static void read_result(struct reading *r, const json_t *response, enum kv_kind kind)
{
    static const char *const names[] = {
        [KV_PUT] = "response_put",
        [KV_GET] = "response_range",
        [KV_GET_ALL] = "response_range",
        [KV_DELETE_ALL] = "response_delete_range",
    };
    const json_t *object = json_object_get(response, names[kind]);
    struct kv_result *result = r->results++;

    *result = (struct kv_result){.pairs = r->pairs};
    if (!json_is_object(object)) {
        r->bad = true;
    } else if (kind == KV_GET || kind == KV_GET_ALL) {
        const json_t *found = found_in(response);

        r->bad |= found != NULL && !json_is_array(found);
        result->count = json_array_size(found);
        result->more = read_bool_member(r, object, "more");
        for (size_t i = 0; i < result->count; i++)
            read_pair(r, json_array_get(found, i));
    }
}

/* One block of memory: results, pairs, and their bytes, which are fewer than the body's. */
static bool make_room(struct reading *r, const json_t *responses, size_t body_len,
                      void **memory)
{
    size_t results = json_array_size(responses), pairs = 0;

    for (size_t i = 0; i < results; i++)
        pairs += json_array_size(found_in(json_array_get(responses, i)));
    *memory = malloc(results * sizeof *r->results + pairs * sizeof *r->pairs + body_len);
    if (*memory == NULL)
        return false;
    r->results = *memory;
    r->pairs = (struct kv_pair *)(r->results + results);
    r->bytes = (uint8_t *)(r->pairs + pairs);
    r->room = body_len;
    return true;
}

static bool read_txn(struct reading *r, const struct etcd_shape *shape,
                     const json_t *object, size_t body_len,
                     struct etcd_text_answer *answer)
{
    const json_t *responses = json_object_get(object, "responses");
    bool held = read_bool_member(r, object, "succeeded");
    const uint8_t *kinds = held ? shape->then : shape->otherwise;
    size_t count = held ? shape->then_count : shape->otherwise_count;

    if (json_array_size(responses) != count ||
        !make_room(r, responses, body_len, &answer->memory))
        return false;
    answer->answer.held = held;
    answer->answer.results = r->results;
    answer->answer.result_count = count;
    for (size_t i = 0; i < count; i++)
        read_result(r, json_array_get(responses, i), kinds[i]);
    return true;
}

static bool read_members(struct reading *r, const json_t *object,
                         struct etcd_text_answer *answer)
{
    const json_t *list = json_object_get(object, "members");
    size_t count = json_array_size(list);
    uint64_t *ids = count == 0 ? NULL : calloc(count, sizeof *ids);

    if (ids == NULL)
        return false;
    answer->memory = ids;
    for (size_t i = 0; i < count; i++) {
        ids[i] = read_number(r, json_array_get(list, i), "ID");
        r->bad |= ids[i] == 0;
    }
    answer->answer.members = ids;
    answer->answer.member_count = count;
    return true;
}

static bool read_answer(const struct etcd_shape *shape, const json_t *object,
                        size_t body_len, struct etcd_text_answer *answer)
{
    const json_t *header = json_object_get(object, "header");
    struct reading r = {.bad = false};
    struct kv_answer *kv = &answer->answer;

    kv->cluster = read_number(&r, header, "cluster_id");
    kv->revision = read_number(&r, header, "revision");
    kv->term = read_number(&r, header, "raft_term");
    if (shape->kind == KV_MEMBERS)
        return read_members(&r, object, answer) && !r.bad;
    if (shape->kind == KV_GRANT) {
        kv->lease = read_number(&r, object, "ID");
        r.bad |= kv->lease == 0;
    } else if (!read_txn(&r, shape, object, body_len, answer)) {
        return false;
    }
    return !r.bad && kv->revision > 0;
}

/* ---- errors ---- */

/* What is known of gRPC's codes and etcd's words. The first row that fits counts. etcd says "no space" after it has applied a
 * request as well as before. */
static const struct {
    json_int_t code;
    const char *words;
    enum kv_outcome outcome;
    enum trouble trouble;
    bool token; /* a new one may help */
} known[] = {
    {2, "deadline exceeded", KV_UNKNOWN, TROUBLE_LEADER, false},
    {3, "too many operations in txn request", KV_TOO_MANY, TROUBLE_NONE, false},
    {3, "request is too large", KV_TOO_MANY, TROUBLE_NONE, false},
    {3, "authentication failed", KV_REFUSED, TROUBLE_PASSWORD, false},
    {3, "user name is empty", KV_REFUSED, TROUBLE_NO_USER, true},
    {3, "revision of auth store is old", KV_REFUSED, TROUBLE_OTHER, true},
    {3, "", KV_REFUSED, TROUBLE_OTHER, false},
    {4, "", KV_UNKNOWN, TROUBLE_LEADER, false},
    {5, "lease not found", KV_LEASE_GONE, TROUBLE_NONE, false},
    {7, "", KV_REFUSED, TROUBLE_PERMISSION, false},
    {8, "database space exceeded", KV_UNKNOWN, TROUBLE_FULL, false},
    {9, "not supported for learner", KV_REFUSED, TROUBLE_LEARNER,
     false}, /* from 3.6 on */
    {11, "has been compacted", KV_COMPACTED, TROUBLE_NONE, false},
    {11, "", KV_REFUSED, TROUBLE_OTHER, false},
    {14, "not supported for learner", KV_REFUSED, TROUBLE_LEARNER, false},
    {14, "", KV_UNKNOWN, TROUBLE_LEADER, false},
    {16, "", KV_REFUSED, TROUBLE_OTHER, true},
};

static void read_error(const json_t *object, struct etcd_text_answer *answer)
{
    const json_t *code = json_object_get(object, "code");
    const char *message = json_string_value(json_object_get(object, "message"));

    if (!json_is_integer(code))
        return;
    message = message == NULL ? "" : message;
    snprintf(answer->error, sizeof answer->error, "%s", message);
    answer->trouble = TROUBLE_OTHER;
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (known[i].code == json_integer_value(code) &&
            strstr(message, known[i].words) != NULL) {
            answer->answer.outcome = known[i].outcome;
            answer->trouble = known[i].trouble;
            answer->token_refused = known[i].token;
            return;
        }
}

/* Not JSON: something before the gateway has answered. Where that is etcd itself, the request went no further. */
static void read_plain_error(unsigned status, const char *body, size_t len,
                             struct etcd_text_answer *answer)
{
    int shown = (int)(len < ETCD_ERROR_MAX ? len : ETCD_ERROR_MAX);

    snprintf(answer->error, sizeof answer->error, "HTTP status %u: %.*s", status, shown,
             len == 0 ? "" : body);
    answer->error[strcspn(answer->error, "\r\n")] = '\0';
    if (status == HTTP_NOT_FOUND)
        answer->trouble = TROUBLE_GATEWAY;
    else if (strstr(answer->error, "CommonName of client") != NULL)
        answer->trouble = TROUBLE_COMMON_NAME;
    else if (strstr(answer->error, "HTTP request to an HTTPS server") != NULL)
        answer->trouble = TROUBLE_NOT_TLS;
    else
        return;
    answer->answer.outcome = KV_REFUSED;
}

/* Begin with what is true if nothing is understood. */
static json_t *parse(const char *body, size_t len, struct etcd_text_answer *answer)
{
    *answer = (struct etcd_text_answer){
        .answer = {.outcome = KV_UNKNOWN, .by_store = true}, .trouble = TROUBLE_BROKEN};
    return len == 0 ? NULL : json_loadb(body, len, 0, NULL);
}

void etcd_text_read(const struct etcd_shape *shape, unsigned status, const char *body,
                    size_t len, struct etcd_text_answer *answer)
{
    json_t *json = parse(body, len, answer);

    if (status != HTTP_OK && !json_is_object(json)) {
        read_plain_error(status, body, len, answer);
    } else if (status != HTTP_OK) {
        read_error(json, answer);
    } else if (read_answer(shape, json, len, answer)) {
        answer->answer.outcome = KV_ANSWERED;
        answer->trouble = TROUBLE_NONE;
    } else {
        snprintf(answer->error, sizeof answer->error,
                 "an answer of %zu bytes is malformed", len);
    }
    json_decref(json);
}

void etcd_text_free(struct etcd_text_answer *answer)
{
    free(answer->memory);
    answer->memory = NULL;
}

/* ---- users ---- */

char *etcd_text_token(unsigned status, const char *body, size_t len,
                      struct etcd_text_answer *answer)
{
    json_t *json = parse(body, len, answer);
    const char *token = json_string_value(json_object_get(json, "token"));
    char *copy = NULL;

    if (status == HTTP_OK && token != NULL)
        copy = strdup(token);
    else if (status != HTTP_OK && json_is_object(json))
        read_error(json, answer);
    else if (status != HTTP_OK)
        read_plain_error(status, body, len, answer);
    if (strstr(answer->error, "authentication is not enabled") != NULL)
        copy = strdup("");
    json_decref(json);
    return copy;
}

bool etcd_text_version(const char *body, size_t len, char version[ETCD_VERSION_MAX])
{
    json_t *json = len == 0 ? NULL : json_loadb(body, len, 0, NULL);
    const char *text = json_string_value(json_object_get(json, "etcdserver"));
    bool good = text != NULL && *text != '\0' && strlen(text) < ETCD_VERSION_MAX;

    if (good)
        memcpy(version, text, strlen(text) + 1);
    json_decref(json);
    return good;
}

bool etcd_text_status(unsigned status, const char *body, size_t len,
                      struct etcd_text_status *said)
{
    json_t *json = len == 0 ? NULL : json_loadb(body, len, 0, NULL);
    const json_t *header = json_object_get(json, "header");
    struct reading r = {.bad = false};

    *said = (struct etcd_text_status){
        .cluster = read_number(&r, header, "cluster_id"),
        .revision = read_number(&r, header, "revision"),
        .index = read_number(&r, json, "raftAppliedIndex"),
        .serves = read_number(&r, json, "leader") != 0 &&
                  !read_bool_member(&r, json, "isLearner"),
    };
    json_decref(json);
    return status == HTTP_OK && !r.bad && said->revision > 0 && said->index > 0;
}
