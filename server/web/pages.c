#include "server/web/pages.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/web/files.h"
#include "server/web/overview_json.h"
#include "server/web/page_json.h"
#include "server/web/response.h"

enum {
    FRESH_MS = 1000, /* Whether the node counts is looked at so often. */
};

struct shown {
    char policy[WEB_POLICY_MAX];
    struct MHD_Response *page;
    struct MHD_Response *now; /* NULL: there was none yet */
    uint64_t version, made_ms;
};

struct web_pages {
    const struct conf_pages *conf;
    const struct shm_status *board;
    const struct shm_pages *page_board;
    uint64_t id; /* of the counters' patterns */
    struct page_totals totals;
    uint64_t asked, since_ms;
    unsigned again_ms;
    struct shown shown[CONF_PAGES_MAX]; /* as in conf */
};

/* ---- the start ---- */

static const struct web_file *find_file(void)
{
    for (size_t i = 0; i < web_files_count; i++)
        if (strcmp(web_files[i].path, WEB_FILES_PAGE) == 0)
            return &web_files[i];
    return NULL;
}

static bool open_page(struct shown *shown, const struct conf_page *page)
{
    const struct web_file *file = find_file();

    web_policy(conf_page_text(page, CONF_PAGE_EMBED), true, shown->policy);
    if (file != NULL)
        shown->page =
            web_answer(shown->policy, file->bytes, file->len, file->type, "no-cache");
    return shown->page != NULL;
}

struct web_pages *web_pages_new(const struct conf *conf, const struct shm_status *board,
                                const struct shm_pages *page_board)
{
    static struct conf_page_patterns patterns;
    struct web_pages *pages = calloc(1, sizeof *pages);

    if (pages == NULL)
        return NULL;
    conf_pages_patterns(&conf->pages, &patterns);
    pages->id = patterns.id;
    pages->conf = &conf->pages;
    pages->board = board;
    pages->page_board = page_board;
    pages->again_ms = PAGE_AGAIN_MS;
    for (size_t i = 0; i < conf->pages.count; i++)
        if (!open_page(&pages->shown[i], &conf->pages.page[i]))
            return NULL; /* The process ends. */
    return pages;
}

/* ---- what a page is told ---- */

static void note_question(struct web_pages *pages, uint64_t now_ms)
{
    uint64_t during_ms = now_ms - pages->since_ms;

    pages->asked++;
    if (during_ms < pages->again_ms)
        return;
    pages->again_ms = page_again_ms(pages->asked, during_ms, pages->again_ms);
    pages->asked = 0;
    pages->since_ms = now_ms;
}

/* True if the totals are of now. What is listed last in health/readiness.h keeps callers away, and not the counts of other nodes. */
static bool is_fresh(const struct web_pages *pages, uint64_t now_ms)
{
    struct readiness served;

    shm_status_served(pages->board, now_ms, &served);
    return served.reason == READINESS_YES || served.reason >= READINESS_WORKERS;
}

/* After a reload, the state process may not yet know the counters of this process. Then what was shown last stays. */
static void renew(struct web_pages *pages, size_t i, uint64_t now_ms)
{
    struct shown *shown = &pages->shown[i];
    uint64_t version = shm_pages_version(pages->page_board);
    struct page_facts facts = {.totals = &pages->totals, .again_ms = pages->again_ms};
    struct MHD_Response *now = NULL;
    char *text;

    if (shown->now != NULL && version == shown->version &&
        now_ms - shown->made_ms < FRESH_MS)
        return;
    if (!shm_pages_read(pages->page_board, &pages->totals) ||
        pages->totals.id != pages->id)
        return;
    facts.fresh = is_fresh(pages, now_ms);
    text = page_text(pages->conf, &pages->conf->page[i], &facts);
    /* A proxy that keeps it for a second can serve any number of viewers. */
    if (text != NULL)
        now = web_answer(shown->policy, text, strlen(text), "application/json",
                         "max-age=0, s-maxage=1");
    free(text);
    if (now == NULL)
        return;
    if (shown->now != NULL)
        MHD_destroy_response(shown->now);
    shown->now = now;
    shown->version = version;
    shown->made_ms = now_ms;
}

/* ---- requests ---- */

/* Lead to `where`, which is relative, so that it is right below any path of a proxy. ?look= stays. */
static enum MHD_Result lead(const struct web_pages *pages,
                            struct MHD_Connection *connection, const char *where)
{
    const char *look =
        MHD_lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, "look");
    struct MHD_Response *response =
        web_answer(pages->shown[0].policy, "", 0, "text/plain", "no-cache");
    char to[CONF_PAGE_NAME_MAX + 32];
    enum MHD_Result queued;

    if (response == NULL)
        return MHD_NO; /* The connection is closed. */
    if (look != NULL && strlen(look) > 0 &&
        strspn(look, "abcdefghijklmnopqrstuvwxyz") == strlen(look) && strlen(look) < 16)
        snprintf(to, sizeof to, "%s?look=%s", where, look);
    else
        snprintf(to, sizeof to, "%s", where);
    (void)MHD_add_response_header(response, MHD_HTTP_HEADER_LOCATION, to);
    queued = MHD_queue_response(connection, MHD_HTTP_FOUND, response);
    MHD_destroy_response(response);
    return queued;
}

enum MHD_Result web_pages_lead(struct web_pages *pages, struct MHD_Connection *connection)
{
    return lead(pages, connection, pages->conf->page[0].name);
}

static enum MHD_Result say_later(const struct web_pages *pages,
                                 struct MHD_Connection *connection)
{
    static const char why[] = "the node starts: ask again\n";
    struct MHD_Response *response =
        web_answer(pages->shown[0].policy, why, sizeof why - 1, "text/plain", "no-store");
    enum MHD_Result queued;

    if (response == NULL)
        return MHD_NO;
    (void)MHD_add_response_header(response, MHD_HTTP_HEADER_RETRY_AFTER, "1");
    queued = MHD_queue_response(connection, MHD_HTTP_SERVICE_UNAVAILABLE, response);
    MHD_destroy_response(response);
    return queued;
}

bool web_pages_answer(struct web_pages *pages, struct MHD_Connection *connection,
                      const char *url, uint64_t now_ms, enum MHD_Result *queued)
{
    const char *name = url + (url[0] == '/' ? 1 : 0), *rest = name + strcspn(name, "./");
    const struct conf_page *page =
        conf_pages_find(pages->conf, name, (size_t)(rest - name));
    char where[sizeof "../" + CONF_PAGE_NAME_MAX];
    size_t i;

    if (page == NULL)
        return false;
    i = (size_t)(page - pages->conf->page);
    if (strcmp(rest, "") == 0) {
        *queued = MHD_queue_response(connection, MHD_HTTP_OK, pages->shown[i].page);
    } else if (strcmp(rest, "/") == 0) {
        snprintf(where, sizeof where, "../%s", page->name);
        *queued = lead(pages, connection, where);
    } else if (strcmp(rest, ".json") == 0) {
        note_question(pages, now_ms);
        renew(pages, i, now_ms);
        *queued = pages->shown[i].now == NULL
                      ? say_later(pages, connection)
                      : MHD_queue_response(connection, MHD_HTTP_OK, pages->shown[i].now);
    } else {
        return false;
    }
    return true;
}
