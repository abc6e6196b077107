/* server/api/response.h: Translates the state process's responses into an HTTP response.
 * Errors are problem details (RFC 9457). No I/O. */
#ifndef SERVER_API_RESPONSE_H
#define SERVER_API_RESPONSE_H
#include "server/api/request.h"

struct api_response {
    unsigned code;
    const char *type;    /* Content-Type */
    const char *status;  /* the header Tally-Status, such as "FINAL"; NULL after a read */
    char *body;          /* the caller frees it; NULL if out of memory */
    char error_type[32]; /* the header Tally-Error, such as "vote_closed", or "" */
};

/* Builds the response from `results`, which has the state process's response to each of
 * request->calls, and which may be modified. Null stands for a lost response, and false for
 * a request that was not sent. */
struct api_response api_response_build(const struct api_request *request,
                                       json_t *results);
/* Builds an error response. Its type and extension members are copied from `more`, unless NULL. */
struct api_response api_problem(const struct api_request *request, unsigned code,
                                const char *error, const json_t *more);

#endif
