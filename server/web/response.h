/* server/web/response.h: answers for browsers, with the headers that all of them have. */
#ifndef SERVER_WEB_RESPONSE_H
#define SERVER_WEB_RESPONSE_H
#include <microhttpd.h>
#include <stddef.h>

/* policy: the Content-Security-Policy, from web_policy(). caching: the Cache-Control. */
void web_answer_headers(struct MHD_Response *response, const char *policy,
                        const char *type, const char *caching);

/* Returns an answer with these bytes, which are copied, or NULL without memory. The caller destroys it. */
struct MHD_Response *web_answer(const char *policy, const void *bytes, size_t len,
                                const char *type, const char *caching);

#endif
