#include "server/api/imports.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/import/decode/encoding.h"
#include "common/request/verb.h"
#include "common/rules/phone_labels.h"
#include "replica/output/json_get.h"

enum {
    UPLOAD_MS = 10 * 60 * 1000,
    JOB_SECONDS = 45,
    REQUESTS_MAX = 3,
    JOB_MEMORY_BYTES = 512 * 1024 * 1024,
    RESPONSE_MAX = 128 * 1024 * 1024,
};

static const char too_large[] =
    "the body is longer than 96 MiB: use tallyctl notes --import";

enum err imports_open(struct job_queue *queue)
{
    *queue = (struct job_queue){
        .helper = {.role = "import",
                   .run = import_job_run,
                   .seconds = JOB_SECONDS,
                   .memory_bytes = JOB_MEMORY_BYTES},
        .capacity = REQUESTS_MAX,
        .bytes_max = RESPONSE_MAX,
        .full_error =
            "too many other imports are being checked (the limit is 3): try again",
        .failed_error =
            "the import process has failed, or has run out of time or memory "
            "(the limits are 45 seconds, 512 MiB, and a response of 128 MiB): "
            "try again, or use tallyctl notes --import"};
    /* Each job inherits the converters, which it could not open in its sandbox. */
    encoding_open_all();
    return helper_open(&queue->helper);
}

/* Takes over `header`. */
static void begin_input(struct queued_job *queued, char *header)
{
    if (header == NULL || !helper_job_append(&queued->job, header, strlen(header)) ||
        !helper_job_append(&queued->job, "\n", 1))
        job_queue_fail(queued, 503, "out of memory");
    free(header);
}

void imports_admit(struct job_queue *queue, struct import_upload *upload,
                   const struct conf *conf, const struct api_request *request,
                   uint64_t content_length)
{
    const struct conf_token *token = conf_token_find(&conf->tokens, request->secret);
    const char *name_member = verb_specs[VERB_RECALL].name_member;
    json_t *call = json_array_get(request->calls, 0), *query = json_copy(call);
    const char *name = json_get_text(call, name_member, "");
    struct queued_job *queued = &upload->queued;

    upload->deadline_ms = clock_mono_ms() + UPLOAD_MS;
    json_object_del(query, "do");
    json_object_del(query, "token");
    json_object_del(query, name_member);
    upload->authorized =
        token != NULL &&
        conf_token_allows(&conf->tokens, token, CONF_RIGHT_WRITE, name, strlen(name));
    if (token == NULL)
        job_queue_fail(queued, 401, "the token is wrong or has been revoked");
    else if (!name_valid(name, strlen(name)))
        job_queue_fail(
            queued, 400,
            "a name has 1 to 64 letters, digits, dots, hyphens or underscores");
    else if (!upload->authorized)
        job_queue_fail(queued, 403, "the token lacks the right write on this name");
    else if (content_length > IMPORTS_BODY_MAX)
        job_queue_fail(queued, 413, too_large);
    else if (!import_job_check(query, upload->error))
        job_queue_fail(queued, 400, upload->error);
    else if (job_queue_admit(queue, queued))
        begin_input(queued, import_job_header(name, conf->country, query));
    json_decref(query);
    upload->removed_labels = json_object();
    if (queued->code == 0 && strcmp(name, PHONE_LABELS_LIST) == 0 &&
        (upload->state_request = json_pack("{s:s, s:O}", "do", "removed-labels", "token",
                                           json_object_get(call, "token"))) == NULL)
        job_queue_fail(queued, 503, "out of memory");
}

bool imports_receive(struct import_upload *upload, const char *bytes, size_t len)
{
    struct queued_job *queued = &upload->queued;

    upload->received += len;
    if (queued->code != 0)
        return true;
    if (upload->received > IMPORTS_BODY_MAX)
        job_queue_fail(queued, 413, too_large);
    else if (!helper_job_append(&queued->job, bytes, len))
        job_queue_fail(queued, 503, "out of memory");
    return clock_mono_ms() < upload->deadline_ms;
}

void imports_add_page(struct import_upload *upload, json_t *response)
{
    if (json_object_update(upload->removed_labels, json_object_get(response, "labels")) !=
            0 ||
        json_object_set(upload->state_request, "after",
                        json_object_get(response, "last")) != 0)
        job_queue_fail(&upload->queued, 503,
                       "the phones' removals could not be read: try again");
    if (!json_get_true(response, "more"))
        json_decrefp(&upload->state_request);
}

void imports_start(struct job_queue *queue, struct import_upload *upload,
                   struct MHD_Connection *connection)
{
    struct queued_job *queued = &upload->queued;
    char *trailer = json_dumps(upload->removed_labels, JSON_COMPACT);

    if (trailer != NULL && helper_job_append(&queued->job, "\n", 1) &&
        helper_job_append(&queued->job, trailer, strlen(trailer)))
        job_queue_start(queue, queued, connection);
    else
        job_queue_fail(queued, 503, "out of memory");
    free(trailer);
}

void imports_release(struct import_upload *upload)
{
    job_queue_release(&upload->queued);
    json_decrefp(&upload->removed_labels);
    json_decrefp(&upload->state_request);
}
