#include "server/api/history_queue.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/text/decimal.h"
#include "replica/dir/gap_files.h"
#include "server/history/job.h"

enum {
    JOB_SECONDS = 30,
    RESPONSE_MS = 55000, /* includes the wait for other jobs; nginx gives up after 60 s */
    JOB_MEMORY_BYTES = 256 * 1024 * 1024,
    RESPONSE_MAX = 12 * 1024 * 1024,
};

enum err history_queue_open(struct history_queue *queue, const struct conf *conf)
{
    queue->helper = (struct helper){
        .role = "history",
        .run = history_job_run,
        .arg = conf->archive_dir,
        .seconds = JOB_SECONDS,
        .memory_bytes = JOB_MEMORY_BYTES,
        .readable = {"log", GAPS_FILE,
                     conf->archive_dir[0] != '\0' ? conf->archive_dir : NULL}};
    return helper_open(&queue->helper);
}

void history_queue_release(struct history_request *request)
{
    if (request->slot == NULL)
        return;
    helper_job_free(&request->job);
    *request->slot = NULL;
    request->slot = NULL;
}

static void fail(struct history_request *request, const char *error)
{
    request->code = 503;
    request->text = error;
    history_queue_release(request);
}

json_t *history_queue_authorization(const json_t *call)
{
    return json_pack("{s:s, s:O, s:O*}", "do", "history", "token",
                     json_object_get(call, "token"), "name",
                     json_object_get(call, "name"));
}

/* The history process does not get the token's secret. */
static bool append_input(struct helper_job *job, json_t *call, json_t *node)
{
    json_t *input = json_pack("{s:o, s:O}", "options", json_copy(call), "node", node);
    char *text = json_object_del(json_object_get(input, "options"), "token") == 0
                     ? json_dumps(input, JSON_COMPACT)
                     : NULL;
    const bool appended = text != NULL && helper_job_append(job, text, strlen(text));

    free(text);
    json_decref(input);
    return appended;
}

void history_queue_start(struct history_queue *queue, struct history_request *request,
                         json_t *call, json_t *node, struct MHD_Connection *connection)
{
    for (size_t i = 0; i < HISTORY_QUEUE_MAX; i++)
        if (queue->slot[i] == NULL)
            request->slot = &queue->slot[i];
    if (request->slot == NULL) {
        fail(request, "32 other queries of the history are in progress: try again later");
        return;
    }
    *request->slot = request;
    request->job = (struct helper_job){.fd = -1, .max = RESPONSE_MAX};
    if (!append_input(&request->job, call, node) ||
        !helper_job_start(&request->job, &queue->helper)) {
        fail(request, "the history process could not be started: try again");
        return;
    }
    request->deadline_ms = clock_mono_ms() + RESPONSE_MS;
    request->suspended = connection;
    MHD_suspend_connection(connection);
}

static bool is_running(const struct history_request *request)
{
    return request != NULL && request->suspended != NULL && request->code == 0;
}

/* libmicrohttpd does not watch a suspended connection. */
static bool client_has_left(struct MHD_Connection *connection)
{
    struct pollfd client = {
        .fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)
                  ->connect_fd,
        .events = POLLRDHUP};

    return poll(&client, 1, 0) > 0;
}

static bool take_output(struct history_request *request)
{
    const struct helper_job *job = &request->job;
    uint64_t code;

    if (job->len <= HISTORY_JOB_CODE_LEN ||
        !decimal_parse(job->bytes, HISTORY_JOB_CODE_LEN, 599, &code) || code < 200)
        return false;
    request->code = (unsigned)code;
    request->text = job->bytes + HISTORY_JOB_CODE_LEN;
    return true;
}

static void advance(struct history_request *request, bool give_up)
{
    const enum err err = helper_job_continue(&request->job);

    if (err != ERR_AGAIN) {
        if (err != ERR_OK || !take_output(request))
            fail(
                request,
                "the history process has failed, or has exceeded its time or memory: try again with a shorter range, or use tallyctl report or log");
    } else if (give_up) {
        fail(request, "the node is reloading or stopping: try again");
    } else if (clock_mono_ms() >= request->deadline_ms) {
        fail(
            request,
            "the query has waited too long for other queries or for an idle CPU: try again later");
    } else if (client_has_left(request->suspended)) {
        fail(request,
             "the query was canceled because the client has closed its connection");
    }
    if (request->code != 0)
        MHD_resume_connection(request->suspended);
}

void history_queue_poll(struct history_queue *queue, bool give_up)
{
    for (size_t i = 0; i < HISTORY_QUEUE_MAX; i++)
        if (is_running(queue->slot[i]))
            advance(queue->slot[i], give_up);
}

void history_queue_pollfds(const struct history_queue *queue,
                           struct pollfd fds[HISTORY_QUEUE_MAX])
{
    for (size_t i = 0; i < HISTORY_QUEUE_MAX; i++)
        fds[i] = is_running(queue->slot[i]) ? helper_job_pollfd(&queue->slot[i]->job)
                                            : (struct pollfd){.fd = -1};
}
