#include "replica/control/count_request.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>

#include "common/request/refusal.h"
#include "common/text/utf8.h"
#include "replica/control/request_handler.h"
#include "replica/control/verb_options.h"

/* ---- response ---- */

static const struct refusal_wording wording = {
    .unknown = "it is not yet known whether this was counted: retry with the same id, "
               "which counts at most once",
    .error = REFUSAL_ID_REUSED_TEXT,
    .unchanged = "nothing was counted: ",
    .suggests_retry = true};

/* Enough for a message in which every byte of the quoted key needs escaping. */
enum { ESCAPED_SIZE = 448 };

/* Escapes a message for a JSON string, without allocating. JSON must be UTF-8, so if the
 * quoted key is not, its bytes from 0x80 up are shown as \xNN, as in listings. */
static const char *escape_json(const char *message, char escaped[ESCAPED_SIZE])
{
    const bool is_utf8 = utf8_valid(message);
    size_t len = 0;

    for (const char *at = message; *at != '\0' && len + sizeof "\\u0000" <= ESCAPED_SIZE;
         at++) {
        if (*at == '"' || *at == '\\' || (unsigned char)*at < 0x20)
            len += (size_t)snprintf(escaped + len, ESCAPED_SIZE - len, "\\u%04x",
                                    (unsigned char)*at);
        else if (!is_utf8 && (unsigned char)*at >= 0x80)
            len += (size_t)snprintf(escaped + len, ESCAPED_SIZE - len, "\\\\x%02x",
                                    (unsigned char)*at);
        else
            escaped[len++] = *at;
    }
    escaped[len] = '\0';
    return escaped;
}

size_t control_count_format_response(const struct msg_request *request,
                                     const struct msg_response *response,
                                     char text[CONTROL_COUNT_RESPONSE_SIZE])
{
    const char *status = status_name(response->status);
    char cause[REFUSAL_TEXT_SIZE], escaped[ESCAPED_SIZE];
    int len;

    if (status_has_number(response->status))
        len =
            snprintf(text, CONTROL_COUNT_RESPONSE_SIZE,
                     "{\"number\":%" PRId64 ",\"total\":%" PRId64 ",\"status\":\"%s\"%s}",
                     response->number, response->total, status,
                     response->repeat ? ",\"repeat\":true" : "");
    else
        len = snprintf(
            text, CONTROL_COUNT_RESPONSE_SIZE,
            "{\"status\":\"%s\",%s\"error\":\"%s\",\"type\":\"%s\"}", status,
            response->status == STATUS_ERROR ? "\"code\":\"id_reused\"," : "",
            escape_json(refusal_format(&wording, request, response, cause), escaped),
            refusal_type(request, response));
    return (size_t)len;
}

/* ---- handler ---- */

static json_t *do_count(const struct control_view *view, const json_t *json)
{
    const struct control_ask *node = &view->about.ask;
    struct control_options options;
    struct msg_request request;
    char error[VERB_ERROR_SIZE];

    if (!control_options_parse(json, &verb_specs[VERB_COUNT], &options, &request, error))
        return control_invalid(error);
    if (options.given.option[VERB_OPTION_ID].at == NULL)
        return control_invalid(
            "\"id\" is missing: without one, a retry would count twice. Expected a "
            "string that is unique for this counter, such as an order number or a "
            "UUID; reuse it for retries. Over HTTP, send it as Idempotency-Key");
    if (node->run == NULL)
        return control_error("the node is not running: only a running node counts");
    control_options_warn(view, &options, &request);
    node->run(node->arg, &request, options.wait_ms);
    return NULL;
}

const struct control_request control_count_request = {.name = "count",
                                                      .handler = do_count,
                                                      .group_handler = do_count,
                                                      .verb = &verb_specs[VERB_COUNT],
                                                      .members = {"wait"}};
