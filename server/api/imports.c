#include "server/api/imports.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/request/verb.h"
#include "replica/output/json_get.h"

enum {
    UPLOAD_MS = 10 * 60 * 1000,
    JOB_SECONDS = 45,
    RESPONSE_MS = 55000, /* includes the wait for other jobs; nginx gives up after 60 s */
    JOB_MEMORY_BYTES = 512 * 1024 * 1024,
    RESPONSE_MAX = 128 * 1024 * 1024,
};

static const char too_large[] =
    "the body is longer than 96 MiB: use tallyctl notes --import";

enum err imports_open(struct imports *imports)
{
    imports->helper = (struct helper){.role = "import",
                                      .run = import_job_run,
                                      .seconds = JOB_SECONDS,
                                      .memory_bytes = JOB_MEMORY_BYTES};
    return helper_open(&imports->helper);
}

void imports_release(struct import_upload *upload)
{
    if (upload->slot == NULL)
        return;
    helper_job_free(&upload->job);
    *upload->slot = NULL;
    upload->slot = NULL;
}

void imports_reject(struct import_upload *upload, unsigned code, const char *error)
{
    upload->code = code;
    snprintf(upload->error, sizeof upload->error, "%s", error);
    imports_release(upload);
}

/* Takes over `header`. */
static void take_slot(struct imports *imports, struct import_upload *upload, char *header)
{
    for (size_t i = 0; i < IMPORTS_MAX; i++)
        if (imports->slot[i] == NULL)
            upload->slot = &imports->slot[i];
    if (upload->slot == NULL) {
        imports_reject(upload, 503,
                       "too many other imports are being checked: try again");
    } else {
        *upload->slot = upload;
        upload->job = (struct helper_job){.fd = -1, .max = RESPONSE_MAX};
        upload->deadline_ms = clock_mono_ms() + UPLOAD_MS;
        if (header == NULL || !helper_job_append(&upload->job, header, strlen(header)) ||
            !helper_job_append(&upload->job, "\n", 1))
            imports_reject(upload, 503, "out of memory");
    }
    free(header);
}

void imports_admit(struct imports *imports, struct import_upload *upload,
                   const struct conf *conf, const struct api_request *request,
                   uint64_t content_length)
{
    const struct conf_token *token = conf_token_find(&conf->tokens, request->secret);
    const char *name_member = verb_specs[VERB_RECALL].name_member;
    json_t *call = json_array_get(request->calls, 0), *query = json_copy(call);
    const char *name = json_get_text(call, name_member, "");

    json_object_del(query, "do");
    json_object_del(query, "token");
    json_object_del(query, name_member);
    upload->authorized =
        token != NULL &&
        conf_token_allows(&conf->tokens, token, CONF_RIGHT_WRITE, name, strlen(name));
    if (token == NULL)
        imports_reject(upload, 401, "the token is wrong or has been revoked");
    else if (!name_valid(name, strlen(name)))
        imports_reject(
            upload, 400,
            "a name has 1 to 64 letters, digits, dots, hyphens or underscores");
    else if (!upload->authorized)
        imports_reject(upload, 403, "the token lacks the right write on this name");
    else if (content_length > IMPORTS_BODY_MAX)
        imports_reject(upload, 413, too_large);
    else if (!import_job_check(query, upload->error))
        upload->code = 400;
    else
        take_slot(imports, upload, import_job_header(name, conf->country, query));
    json_decref(query);
}

bool imports_receive(struct import_upload *upload, const char *bytes, size_t len)
{
    upload->received += len;
    if (upload->code != 0)
        return true;
    if (upload->received > IMPORTS_BODY_MAX)
        imports_reject(upload, 413, too_large);
    else if (!helper_job_append(&upload->job, bytes, len))
        imports_reject(upload, 503, "out of memory");
    return clock_mono_ms() < upload->deadline_ms;
}

void imports_start(struct imports *imports, struct import_upload *upload,
                   struct MHD_Connection *connection)
{
    if (!helper_job_start(&upload->job, &imports->helper)) {
        imports_reject(upload, 503, "the import process could not be started: try again");
        return;
    }
    upload->deadline_ms = clock_mono_ms() + RESPONSE_MS;
    upload->suspended = connection;
    MHD_suspend_connection(connection);
}

static bool is_running(const struct import_upload *upload)
{
    return upload != NULL && upload->suspended != NULL && upload->code == 0;
}

static void advance(struct import_upload *upload, bool give_up)
{
    const enum err err = helper_job_continue(&upload->job);

    if (err == ERR_OK)
        upload->code = 200;
    else if (give_up)
        imports_reject(upload, 503, "the node is reloading or stopping: try again");
    else if (err != ERR_AGAIN || clock_mono_ms() >= upload->deadline_ms)
        imports_reject(upload, 503,
                       "the import process has failed, or has run out of time or memory: "
                       "try again, or use tallyctl notes --import");
    if (upload->code != 0)
        MHD_resume_connection(upload->suspended);
}

void imports_poll(const struct imports *imports, bool give_up)
{
    for (size_t i = 0; i < IMPORTS_MAX; i++)
        if (is_running(imports->slot[i]))
            advance(imports->slot[i], give_up);
}

void imports_pollfds(const struct imports *imports, struct pollfd fds[IMPORTS_MAX])
{
    for (size_t i = 0; i < IMPORTS_MAX; i++)
        fds[i] = is_running(imports->slot[i]) ? helper_job_pollfd(&imports->slot[i]->job)
                                              : (struct pollfd){.fd = -1};
}
