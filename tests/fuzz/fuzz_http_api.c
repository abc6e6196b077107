/* tests/fuzz/fuzz_http_api.c: The translation of HTTP requests and responses. The input has
 * one line for each member of struct api_http, where an empty header is absent and a
 * precondition takes two lines, name and value. Then come a line
 * with the state process's response, and the body. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "replica/output/json_get.h"
#include "server/api/response.h"
#include "server/history/query.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool condition)
{
    if (!condition)
        abort();
}

static const char *next_line(char **rest)
{
    char *line = *rest;

    *rest += strcspn(line, "\n");
    if (**rest == '\n')
        *(*rest)++ = '\0';
    return line;
}

static const char *next_header(char **rest)
{
    const char *line = next_line(rest);

    return *line != '\0' ? line : NULL;
}

/* No option may replace the request's type or token, and GET never writes. */
static void check_call(const struct api_http *http, const struct api_request *request,
                       const json_t *call)
{
    const char *name = json_get_text(call, "do", "");
    const bool writes = strcmp(name, "count") == 0 || strcmp(name, "remember") == 0 ||
                        strcmp(name, "forget") == 0 || strcmp(name, "reset") == 0 ||
                        strcmp(name, "correct") == 0 || strcmp(name, "close") == 0;

    require(writes == (request->kind == API_WRITE || request->kind == API_BATCH));
    require((writes || request->kind == API_IMPORT || strcmp(name, "keys") == 0) ==
            (strcmp(http->method, "GET") != 0 && strcmp(http->method, "HEAD") != 0));
    require(strcmp(json_get_text(call, "token", ""), request->secret) == 0);
}

/* The history process parses the options of a query itself. */
static void check_history_query(json_t *call)
{
    char error[HISTORY_ERROR_SIZE], cursor[HISTORY_CURSOR_SIZE];
    struct history_query query;

    json_object_del(call, "token");
    if (!history_query_parse(&query, call, 49, UINT64_C(1800000000000), error))
        return;
    require(query.since_ms <= query.until_ms && query.by != CALENDAR_WEEK);
    require(query.limit >= 1 && query.limit <= HISTORY_EVENTS_MAX);
    /* The state process has authorized this name, so it must be the one that is read. */
    require(query.name == json_get_text(call, "name", NULL));
    require(query.name != NULL ? strpbrk(query.name, "*?[\\") == NULL : !query.is_report);
    require(!query.is_operation || !id_is_zero(&query.operation));
    history_cursor_format(query.before, cursor);
}

static struct api_response respond(const struct api_http *http,
                                   const struct api_request *request, const char *result)
{
    const size_t count = json_array_size(request->calls);
    json_t *results = json_array();
    struct api_response response;

    require(count == 1 ||
            (request->kind == API_BATCH && count > 1 && count <= API_BATCH_MAX));
    for (size_t i = 0; i < count; i++) {
        json_t *parsed = json_loads(result, JSON_DECODE_ANY, NULL);

        check_call(http, request, json_array_get(request->calls, i));
        json_array_append_new(results, parsed != NULL ? parsed : json_null());
    }
    response = api_response_build(request, results);
    if (request->kind == API_HISTORY)
        check_history_query(json_array_get(request->calls, 0));
    json_decref(results);
    return response;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = calloc(1, size + 1), *rest = text;
    struct api_response response;
    struct api_request request;
    struct api_http http;
    const char *condition, *result;
    unsigned code;

    require(text != NULL);
    memcpy(text, data, size);
    http.method = next_line(&rest);
    http.target = next_line(&rest);
    http.authorization = next_header(&rest);
    http.idempotency_key = next_header(&rest);
    http.user = http.operation =
        http.idempotency_key; /* A line of its own would shift those of the corpus. */
    http.accept = next_header(&rest);
    http.host = next_header(&rest);
    http.origin = next_header(&rest);
    http.fetch_site = next_header(&rest);
    condition = next_line(&rest);
    http.preconditions = api_precondition_of(condition, next_line(&rest));
    result = next_line(&rest);
    http.body = rest;
    http.body_len = size - (size_t)(rest - text);
    code = api_request_parse(&http, &request);
    response = code != 0 ? api_problem(&request, code, request.error, NULL)
                         : respond(&http, &request, result);
    require(response.body != NULL);
    require(response.code == 200 || !request.plain_text || *response.body == '\0');
    free(response.body);
    json_decref(request.calls);
    free(text);
    return 0;
}
