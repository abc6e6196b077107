#include "server/web/display_pages.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/web/display_page_json.h"
#include "server/web/embedded_files.h"
#include "server/web/response.h"
#include "server/web/security.h"

enum {
    /* Maximum age of a page's cached JSON, whose "fresh" member tells viewers whether the
     * totals are current. */
    CACHE_MS = 1000,
};

struct page_cache {
    char policy[WEB_POLICY_MAX];
    struct MHD_Response *html;
    struct MHD_Response *json; /* cached NAME.json; NULL until it is first built */
    uint64_t version, built_ms;
};

struct web_pages {
    const struct conf_pages *conf;
    const struct shm_status *shm_status;
    const struct shm_pages *shm_pages;
    /* identifies the counter name patterns in this process's configuration, to detect
     * totals that were published for other patterns */
    uint64_t patterns_id;
    struct shm_pages_totals totals;
    uint64_t requests, since_ms;
    unsigned poll_ms;
    struct page_cache cache[CONF_PAGES_MAX]; /* indexed like conf->page */
};

/* ---- initialisation ---- */

static const struct web_file *find_page_html(void)
{
    for (size_t i = 0; i < web_files_count; i++)
        if (strcmp(web_files[i].path, WEB_FILES_PAGE) == 0)
            return &web_files[i];
    return NULL;
}

static bool open_page(struct page_cache *cache, const struct conf_page *page)
{
    const struct web_file *file = find_page_html();

    web_security_policy(conf_page_text(page, CONF_PAGE_EMBED), true, cache->policy);
    if (file != NULL)
        cache->html = web_response_new(cache->policy, file->bytes, file->len, file->type,
                                       "no-cache");
    return cache->html != NULL;
}

struct web_pages *web_pages_new(const struct conf *conf,
                                const struct shm_status *shm_status,
                                const struct shm_pages *shm_pages)
{
    static struct conf_page_patterns patterns;
    struct web_pages *pages = calloc(1, sizeof *pages);

    if (pages == NULL)
        return NULL;
    conf_pages_patterns(&conf->pages, &patterns);
    pages->patterns_id = patterns.id;
    pages->conf = &conf->pages;
    pages->shm_status = shm_status;
    pages->shm_pages = shm_pages;
    pages->poll_ms = PAGE_JSON_POLL_MS;
    /* No cleanup: the process is about to exit. */
    for (size_t i = 0; i < conf->pages.count; i++)
        if (!open_page(&pages->cache[i], &conf->pages.page[i]))
            return NULL;
    return pages;
}

/* ---- NAME.json ---- */

static void count_poll(struct web_pages *pages, uint64_t now_ms)
{
    uint64_t elapsed_ms = now_ms - pages->since_ms;

    pages->requests++;
    if (elapsed_ms < pages->poll_ms)
        return;
    pages->poll_ms = page_json_poll_ms(pages->requests, elapsed_ms, pages->poll_ms);
    pages->requests = 0;
    pages->since_ms = now_ms;
}

/* Returns true if this node's counter totals are current. That holds if the node is
 * ready, or is not ready for a reason (READINESS_WORKERS or higher) that only keeps
 * callers away: counts from other nodes then still arrive. */
static bool is_fresh(const struct web_pages *pages, uint64_t now_ms)
{
    struct readiness readiness;

    shm_status_readiness(pages->shm_status, now_ms, &readiness);
    return readiness.reason == READINESS_YES || readiness.reason >= READINESS_WORKERS;
}

/* Rebuilds the cached NAME.json of page i if it is out of date. Just after a reload, the
 * state process may publish totals for other counter name patterns than this process's
 * configuration has; the cached response is then kept. */
static void refresh_json(struct web_pages *pages, size_t i, uint64_t now_ms)
{
    struct page_cache *cache = &pages->cache[i];
    uint64_t version = shm_pages_version(pages->shm_pages);
    struct page_json_input input = {.totals = &pages->totals, .poll_ms = pages->poll_ms};
    struct MHD_Response *json = NULL;
    char *text;

    if (cache->json != NULL && version == cache->version &&
        now_ms - cache->built_ms < CACHE_MS)
        return;
    if (!shm_pages_read(pages->shm_pages, &pages->totals) ||
        pages->totals.patterns_id != pages->patterns_id)
        return;
    input.fresh = is_fresh(pages, now_ms);
    text = page_json_render(pages->conf, &pages->conf->page[i], &input);
    /* s-maxage lets a caching proxy serve any number of viewers with one request a
     * second. */
    if (text != NULL)
        json = web_response_new(cache->policy, text, strlen(text), "application/json",
                                "max-age=0, s-maxage=1");
    free(text);
    if (json == NULL)
        return;
    if (cache->json != NULL)
        MHD_destroy_response(cache->json);
    cache->json = json;
    cache->version = version;
    cache->built_ms = now_ms;
}

/* ---- requests ---- */

/* Redirects to `location`, which is relative so that it works under any proxy path
 * prefix. Preserves ?look=. */
static enum MHD_Result redirect(const struct web_pages *pages,
                                struct MHD_Connection *connection, const char *location)
{
    const char *look =
        MHD_lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, "look");
    struct MHD_Response *response =
        web_response_new(pages->cache[0].policy, "", 0, "text/plain", "no-cache");
    char to[CONF_PAGE_NAME_MAX + 32];
    enum MHD_Result queued;

    if (response == NULL)
        return MHD_NO; /* MHD_NO closes the connection. */
    if (look != NULL && strlen(look) > 0 &&
        strspn(look, "abcdefghijklmnopqrstuvwxyz") == strlen(look) && strlen(look) < 16)
        snprintf(to, sizeof to, "%s?look=%s", location, look);
    else
        snprintf(to, sizeof to, "%s", location);
    (void)MHD_add_response_header(response, MHD_HTTP_HEADER_LOCATION, to);
    queued = MHD_queue_response(connection, MHD_HTTP_FOUND, response);
    MHD_destroy_response(response);
    return queued;
}

enum MHD_Result web_pages_redirect(struct web_pages *pages,
                                   struct MHD_Connection *connection)
{
    return redirect(pages, connection, pages->conf->page[0].name);
}

static enum MHD_Result respond_unavailable(const struct web_pages *pages,
                                           struct MHD_Connection *connection)
{
    static const char body[] = "the node is starting: try again\n";
    struct MHD_Response *response = web_response_new(
        pages->cache[0].policy, body, sizeof body - 1, "text/plain", "no-store");
    enum MHD_Result queued;

    if (response == NULL)
        return MHD_NO;
    (void)MHD_add_response_header(response, MHD_HTTP_HEADER_RETRY_AFTER, "1");
    queued = MHD_queue_response(connection, MHD_HTTP_SERVICE_UNAVAILABLE, response);
    MHD_destroy_response(response);
    return queued;
}

bool web_pages_respond(struct web_pages *pages, struct MHD_Connection *connection,
                       const char *url, uint64_t now_ms, enum MHD_Result *queued)
{
    const char *name = url + (url[0] == '/' ? 1 : 0), *rest = name + strcspn(name, "./");
    const struct conf_page *page =
        conf_pages_find(pages->conf, name, (size_t)(rest - name));
    char location[sizeof "../" + CONF_PAGE_NAME_MAX];
    size_t i;

    if (page == NULL)
        return false;
    i = (size_t)(page - pages->conf->page);
    if (strcmp(rest, "") == 0) {
        *queued = MHD_queue_response(connection, MHD_HTTP_OK, pages->cache[i].html);
    } else if (strcmp(rest, "/") == 0) {
        snprintf(location, sizeof location, "../%s", page->name);
        *queued = redirect(pages, connection, location);
    } else if (strcmp(rest, ".json") == 0) {
        count_poll(pages, now_ms);
        refresh_json(pages, i, now_ms);
        *queued = pages->cache[i].json == NULL
                      ? respond_unavailable(pages, connection)
                      : MHD_queue_response(connection, MHD_HTTP_OK, pages->cache[i].json);
    } else {
        return false;
    }
    return true;
}
