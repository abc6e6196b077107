/* server/api/imports.h: The requests to POST /v1/imports/NAME that are in progress. The API
 * process only relays their bytes to and from a helper process (import_job.h). The route
 * neither reads nor changes stored data, so the state process is not involved. */
#ifndef SERVER_API_IMPORTS_H
#define SERVER_API_IMPORTS_H
#include "common/conf/conf.h"
#include "server/api/import_job.h"
#include "server/api/request.h"
#include "server/process/helper.h"
#include "server/process/mhd.h"

enum { IMPORTS_MAX = 3, IMPORTS_BODY_MAX = 96 * 1024 * 1024 };

struct imports {
    struct helper helper;
    struct import_upload *slot[IMPORTS_MAX];
};

/* One request. Zero-initialize it. */
struct import_upload {
    unsigned code; /* the HTTP status, or 0 while it is undecided */
    char error[IMPORT_JOB_ERROR_SIZE];
    struct helper_job job; /* has the response's body if `code` is 200 */
    bool authorized;
    size_t received;
    uint64_t deadline_ms; /* for the upload, and then for the job */
    struct import_upload **slot;
    struct MHD_Connection *suspended;
};

/* As for helper_open(). */
enum err imports_open(struct imports *imports);
/* Advances the jobs, and resumes the connections of those that end. With `give_up`, all fail. */
void imports_poll(const struct imports *imports, bool give_up);
void imports_pollfds(const struct imports *imports, struct pollfd fds[IMPORTS_MAX]);

/* Checks a request before its body arrives, and takes a slot or rejects it. */
void imports_admit(struct imports *imports, struct import_upload *upload,
                   const struct conf *conf, const struct api_request *request,
                   uint64_t content_length);
void imports_reject(struct import_upload *upload, unsigned code, const char *error);
/* Keeps a part of the body, unless the request is rejected. Returns false if it is overdue. */
bool imports_receive(struct import_upload *upload, const char *bytes, size_t len);
/* Starts the job and suspends the connection, or rejects the request. */
void imports_start(struct imports *imports, struct import_upload *upload,
                   struct MHD_Connection *connection);
/* Frees the request's slot and job, if it has them. */
void imports_release(struct import_upload *upload);

#endif
