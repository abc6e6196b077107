#include "server/web/response.h"

#include <stdint.h>

void web_response_add_headers(struct MHD_Response *response, const char *policy,
                              const char *type, const char *caching)
{
    const char *const headers[][2] = {{MHD_HTTP_HEADER_CONTENT_TYPE, type},
                                      {MHD_HTTP_HEADER_CACHE_CONTROL, caching},
                                      {"Content-Security-Policy", policy},
                                      {"X-Content-Type-Options", "nosniff"},
                                      {"Referrer-Policy", "no-referrer"},
                                      {"Cross-Origin-Resource-Policy", "same-origin"}};

    for (size_t i = 0; i < sizeof headers / sizeof headers[0]; i++)
        (void)MHD_add_response_header(response, headers[i][0], headers[i][1]);
}

struct MHD_Response *web_response_new(const char *policy, const void *bytes, size_t len,
                                      const char *type, const char *caching)
{
    struct MHD_Response *response = MHD_create_response_from_buffer(
        len, (void *)(uintptr_t)bytes, MHD_RESPMEM_MUST_COPY);

    if (response != NULL)
        web_response_add_headers(response, policy, type, caching);
    return response;
}
