/* server/api/today_cache.h: Keeps the latest result of GET /v1/today for all clients, so that the
 * cost of reading the log does not grow with the number of open consoles. No I/O.
 *
 * `node` is the state process's response to "history", which has the client's rights and the
 * node's time. */
#ifndef SERVER_API_TODAY_CACHE_H
#define SERVER_API_TODAY_CACHE_H
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* Zero-initialize it. */
struct today_cache {
    json_t *summary;             /* with all names; NULL if there is none */
    uint64_t since_ms, until_ms; /* when it is current, by the node's clock */
};

bool today_cache_is_current(const struct today_cache *cache, const json_t *node);
/* Stores the response of a history process, for which the client has waited took_ms. Returns
 * false if it is malformed, or if out of memory. */
bool today_cache_store(struct today_cache *cache, const char *response, uint64_t took_ms);
/* Returns the part of the summary that the client may see, or NULL if out of memory. */
json_t *today_cache_response(const struct today_cache *cache, const json_t *node);

#endif
