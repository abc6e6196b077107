#include "server/api/job_queue.h"

#include <assert.h>

#include "common/base/clock.h"

/* This includes the wait for other jobs. nginx gives up after 60 seconds. */
enum { RESPONSE_MS = 55000 };

void job_queue_release(struct queued_job *request)
{
    if (request->slot == NULL)
        return;
    helper_job_free(&request->job);
    *request->slot = NULL;
    request->slot = NULL;
}

void job_queue_fail(struct queued_job *request, unsigned code, const char *error)
{
    request->code = code;
    request->error = error;
    job_queue_release(request);
}

bool job_queue_admit(struct job_queue *queue, struct queued_job *request)
{
    assert(request->slot == NULL && queue->capacity <= JOB_QUEUE_MAX);
    for (size_t i = 0; i < queue->capacity; i++)
        if (queue->slot[i] == NULL)
            request->slot = &queue->slot[i];
    if (request->slot == NULL) {
        job_queue_fail(request, 503, queue->full_error);
        return false;
    }
    *request->slot = request;
    request->job = (struct helper_job){.fd = -1, .max = queue->bytes_max};
    return true;
}

void job_queue_start(struct job_queue *queue, struct queued_job *request,
                     struct MHD_Connection *connection)
{
    if (!helper_job_start(&request->job, &queue->helper)) {
        job_queue_fail(request, 503,
                       "the helper process could not be started: try again");
        return;
    }
    request->deadline_ms = clock_mono_ms() + RESPONSE_MS;
    request->suspended = connection;
    MHD_suspend_connection(connection);
}

static bool is_running(const struct queued_job *request)
{
    return request != NULL && request->suspended != NULL;
}

static void resume(struct queued_job *request)
{
    MHD_resume_connection(request->suspended);
    request->suspended = NULL;
}

void job_queue_cancel_shared(struct job_queue *queue)
{
    for (size_t i = 0; i < queue->capacity; i++) {
        struct queued_job *request = queue->slot[i];

        if (is_running(request) && request->is_shared) {
            job_queue_release(request);
            resume(request);
        }
    }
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

/* Returns why an unfinished job must end, or NULL. */
static const char *find_cause_to_abort(const struct job_queue *queue,
                                       const struct queued_job *request, bool give_up)
{
    if (give_up)
        return "the node is reloading or stopping: try again";
    if (clock_mono_ms() >= request->deadline_ms)
        return "the request has waited too long for other requests or for an idle CPU: "
               "try again later";
    return queue->cancels_on_close && client_has_left(request->suspended)
               ? "the request was canceled because the client has closed its connection"
               : NULL;
}

static void advance(const struct job_queue *queue, struct queued_job *request,
                    bool give_up)
{
    const enum err err = helper_job_continue(&request->job);
    const char *error = err == ERR_AGAIN ? find_cause_to_abort(queue, request, give_up)
                        : err != ERR_OK  ? queue->failed_error
                                         : NULL;

    if (error != NULL)
        job_queue_fail(request, 503, error);
    else if (err == ERR_OK)
        request->code = 200;
    if (request->code != 0)
        resume(request);
}

void job_queue_poll(struct job_queue *queue, const struct pollfd fds[JOB_QUEUE_POLLFDS],
                    bool give_up)
{
    queue->helper.lost |= fds[0].revents != 0;
    for (size_t i = 0; i < queue->capacity; i++)
        if (is_running(queue->slot[i]))
            advance(queue, queue->slot[i], give_up);
}

void job_queue_pollfds(const struct job_queue *queue,
                       struct pollfd fds[JOB_QUEUE_POLLFDS])
{
    fds[0] = helper_pollfd(&queue->helper);
    for (size_t i = 0; i < JOB_QUEUE_MAX; i++)
        fds[1 + i] = is_running(queue->slot[i]) ? helper_job_pollfd(&queue->slot[i]->job)
                                                : (struct pollfd){.fd = -1};
}
