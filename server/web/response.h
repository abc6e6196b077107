/* server/web/response.h: Creates HTTP responses with the security and caching headers
 * that all of them carry. */
#ifndef SERVER_WEB_RESPONSE_H
#define SERVER_WEB_RESPONSE_H
#include <microhttpd.h>
#include <stddef.h>

/* Adds the common headers. `policy` is the Content-Security-Policy from
 * web_security_policy(), `type` the Content-Type and `caching` the Cache-Control. */
void web_response_add_headers(struct MHD_Response *response, const char *policy,
                              const char *type, const char *caching);

/* Returns a response with a copy of `bytes` and the common headers, or NULL if out of
 * memory. The caller destroys it. */
struct MHD_Response *web_response_new(const char *policy, const void *bytes, size_t len,
                                      const char *type, const char *caching);

#endif
