#include "server/api/response.h"

#include <microhttpd.h>
#include <stdio.h>
#include <string.h>

#include "common/request/refusal.h"
#include "replica/output/json_get.h"

#define TEXT_TYPE "text/plain; charset=utf-8"

static bool has_member(const json_t *json, const char *member, const char *value)
{
    return strcmp(json_get_text(json, member, ""), value) == 0;
}

static unsigned error_code(const json_t *result)
{
    static const struct {
        const char *member, *value;
        unsigned code;
    } codes[] = {{"type", REFUSAL_TYPE_UNAUTHORIZED, 401},
                 {"type", REFUSAL_TYPE_FORBIDDEN, 403},
                 {"type", REFUSAL_TYPE_NOT_FOUND, 404},
                 {"type", REFUSAL_TYPE_ID_REUSED, 422},
                 {"status", "DENIED", 409},
                 {"status", "UNAVAILABLE", 503},
                 {"status", "UNKNOWN", 504},
                 /* An administrative request, such as close, fails without a status. */
                 {"type", REFUSAL_TYPE_UNAVAILABLE, 503},
                 {"type", REFUSAL_TYPE_NO_SPACE, 503},
                 {"type", REFUSAL_TYPE_UNKNOWN, 504}};

    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
        if (has_member(result, codes[i].member, codes[i].value))
            return codes[i].code;
    return 400;
}

/* Returns the type of an error that the API process has found itself. */
static const char *type_of_code(unsigned code)
{
    static const struct {
        unsigned code;
        const char *type;
    } types[] = {{401, REFUSAL_TYPE_UNAUTHORIZED},
                 {403, REFUSAL_TYPE_FORBIDDEN},
                 {404, "no_route"},
                 {405, "no_route"},
                 {413, REFUSAL_TYPE_TOO_LARGE},
                 {429, "too_many_logins"},
                 {503, REFUSAL_TYPE_UNAVAILABLE}};

    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (types[i].code == code)
            return types[i].type;
    return REFUSAL_TYPE_INVALID;
}

/* Takes over `body`. */
static struct api_response with_json(struct api_response response, json_t *body)
{
    response.body = json_dumps(body, JSON_COMPACT);
    json_decref(body);
    return response;
}

struct api_response api_problem(const struct api_request *request, unsigned code,
                                const char *error, const json_t *more)
{
    const char *status = status_name(code == 409 || code == 412 ? STATUS_DENIED
                                     : code == 503              ? STATUS_UNAVAILABLE
                                     : code == 504              ? STATUS_UNKNOWN
                                                                : STATUS_ERROR);
    const char *type = json_get_text(more, "type", type_of_code(code));
    struct api_response response = {
        .code = code, .type = "application/problem+json", .status = status};

    snprintf(response.error_type, sizeof response.error_type, "%s", type);
    /* Asterisk's CURL() would return an error's body as the value. */
    if (request->plain_text) {
        response.type = TEXT_TYPE;
        response.body = strdup("");
        return response;
    }
    return with_json(response,
                     json_pack("{s:s, s:s, s:i, s:s, s:s, s:O*, s:O*, s:O*, s:O*, s:O*}",
                               "type", type, "title", MHD_get_reason_phrase_for(code),
                               "status", (int)code, "detail", error, "tally_status",
                               status, "cause", json_object_get(more, "cause"), "remedy",
                               json_object_get(more, "remedy"), "value",
                               json_object_get(more, "value"), "written",
                               json_object_get(more, "written"), "results",
                               json_object_get(more, "results")));
}

static struct api_response success(const struct api_request *request, json_t *result)
{
    static const char *const members[] = {"value", "number", "total", "written"};
    struct api_response response = {.code = 200, .type = "application/json"};

    if (request->kind == API_WRITE || request->kind == API_BATCH)
        response.status = status_name(
            has_member(result, "status", "FINAL") ? STATUS_FINAL : STATUS_PROVISIONAL);
    for (size_t i = 0; request->plain_text && i < sizeof members / sizeof *members; i++) {
        const json_t *value = json_object_get(result, members[i]);

        if (value == NULL)
            continue;
        response.type = TEXT_TYPE;
        response.body = json_is_integer(value)
                            ? json_dumps(value, JSON_ENCODE_ANY)
                            : strdup(json_get_text(result, members[i], ""));
        return response;
    }
    return with_json(response, json_incref(result));
}

/* Reports how much of a batch was written, and why the note at index `failed` was not. */
static struct api_response batch_problem(const struct api_request *request,
                                         json_t *results, size_t written, size_t failed)
{
    const json_t *failure = json_array_get(results, failed);
    const char *cause = json_get_text(failure, "error", "");
    const size_t prefix_len = strlen(REFUSAL_NOT_WRITTEN_TEXT);
    struct api_response response;
    json_t *problem;

    if (strncmp(cause, REFUSAL_NOT_WRITTEN_TEXT, prefix_len) == 0)
        cause += prefix_len;
    problem = json_pack(
        "{s:s*, s:o, s:I, s:O}", "type",
        written > 0 ? "partial_batch" : json_get_text(failure, "type", NULL), "detail",
        json_sprintf("wrote %s%zu of %zu notes; notes[%zu]: %s",
                     has_member(failure, "status", "UNKNOWN") ? "at least " : "", written,
                     json_array_size(results), failed, cause),
        "written", (json_int_t)written, "results", results);
    response = api_problem(request, error_code(failure),
                           json_get_text(problem, "detail", ""), problem);
    json_decref(problem);
    return response;
}

/* Returns the warnings of the first note that has any, or NULL. */
static json_t *first_warnings(const json_t *results)
{
    const json_t *result;
    size_t i;

    json_array_foreach(results, i, result)
    {
        if (json_object_get(result, "warnings") != NULL)
            return json_object_get(result, "warnings");
    }
    return NULL;
}

/* A batch succeeds only if all its notes do. An unknown outcome takes precedence over other
 * failures, because the client has to retry. */
static struct api_response batch_response(const struct api_request *request,
                                          json_t *results)
{
    json_t *result, *summary;
    enum status status = STATUS_FINAL;
    struct api_response response;
    size_t i, written = 0, failed = SIZE_MAX;

    json_array_foreach(results, i, result)
    {
        if (json_object_get(result, "error") == NULL)
            written++;
        else if (failed == SIZE_MAX || has_member(result, "status", "UNKNOWN"))
            failed = i;
        if (has_member(result, "status", "PROVISIONAL"))
            status = STATUS_PROVISIONAL;
    }
    if (failed != SIZE_MAX)
        return batch_problem(request, results, written, failed);
    summary = json_pack("{s:s, s:I, s:O*}", "status", status_name(status), "written",
                        (json_int_t)written, "warnings", first_warnings(results));
    response = success(request, summary);
    json_decref(summary);
    return response;
}

/* Returns the result that stands in for a response that the state process never sent. */
static json_t *substitute(bool may_have_written)
{
    return json_pack(
        "{s:s, s:s, s:s}", "status", may_have_written ? "UNKNOWN" : "UNAVAILABLE", "type",
        may_have_written ? REFUSAL_TYPE_UNKNOWN : REFUSAL_TYPE_UNAVAILABLE, "error",
        may_have_written
            ? "the state process did not respond, and may have done this: "
              "send the same request again"
            : "the state process is not serving or is overloaded: try again");
}

struct api_response api_response_build(const struct api_request *request, json_t *results)
{
    const bool writes = request->kind == API_WRITE || request->kind == API_BATCH;
    json_t *result;
    size_t i;

    json_array_foreach(results, i, result)
    {
        if (!json_is_object(result) &&
            json_array_set_new(results, i,
                               substitute(writes && !json_is_false(result))) != 0)
            return (struct api_response){.body = NULL};
    }
    if (request->kind == API_BATCH)
        return batch_response(request, results);
    result = json_array_get(results, 0);
    if (json_object_get(result, "error") != NULL)
        return api_problem(request,
                           request->if_absent &&
                                   has_member(result, "type", REFUSAL_TYPE_MISMATCH)
                               ? 412
                               : error_code(result),
                           json_get_text(result, "error", ""), result);
    if (!writes && json_is_null(json_object_get(result, "value"))) {
        json_object_clear(result);
        json_object_set_new(result, "type", json_string(REFUSAL_TYPE_NOT_FOUND));
        return api_problem(request, 404, "no note is stored under this name and key",
                           result);
    }
    if (!writes && request->if_absent)
        return (struct api_response){.code = 304, .type = TEXT_TYPE, .body = strdup("")};
    return success(request, result);
}
