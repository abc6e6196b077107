/* server/api/imports.h: The requests to POST /v1/imports/NAME that are in progress. The API
 * process only relays their bytes to and from a helper process (import_job.h). The route
 * changes no stored data, and involves the state process only for the removed users of phones. */
#ifndef SERVER_API_IMPORTS_H
#define SERVER_API_IMPORTS_H
#include "common/conf/conf.h"
#include "server/api/import_job.h"
#include "server/api/job_queue.h"
#include "server/api/request.h"

enum { IMPORTS_BODY_MAX = 96 * 1024 * 1024 };

/* One request. Zero-initialize it, and call imports_release() when it ends. */
struct import_upload {
    struct queued_job queued;          /* its output is the response's body */
    char error[IMPORT_JOB_ERROR_SIZE]; /* storage for queued.error */
    bool authorized;
    size_t received;
    uint64_t deadline_ms; /* for the upload */
    json_t *removed_labels;
    json_t *state_request; /* for their next page, or NULL if none remains */
};

/* As for helper_open(). */
enum err imports_open(struct job_queue *queue);
/* Checks a request before its body arrives, and admits it to the queue or fails it. */
void imports_admit(struct job_queue *queue, struct import_upload *upload,
                   const struct conf *conf, const struct api_request *request,
                   uint64_t content_length);
/* Keeps a part of the body, unless the request has failed. Returns false if it is overdue. */
bool imports_receive(struct import_upload *upload, const char *bytes, size_t len);
/* Takes in the response to upload->state_request. */
void imports_add_page(struct import_upload *upload, json_t *response);
/* Starts the job of a complete request, as job_queue_start() does. */
void imports_start(struct job_queue *queue, struct import_upload *upload,
                   struct MHD_Connection *connection);
void imports_release(struct import_upload *upload);

#endif
