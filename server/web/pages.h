/* server/web/pages.h: the pages of the sections [page NAME]: /NAME, and /NAME.json, which has their totals. That answer is made
 * when somebody asks and there is something new, so at most once every SHM_PAGES_MS, for all viewers together. */
#ifndef SERVER_WEB_PAGES_H
#define SERVER_WEB_PAGES_H
#include <microhttpd.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/conf/conf.h"
#include "replica/shm/pages.h"
#include "replica/shm/status.h"

struct web_pages;

/* All of it must live on. NULL without memory. */
struct web_pages *web_pages_new(const struct conf *conf, const struct shm_status *board,
                                const struct shm_pages *page_board);

/* Answer a request for one of the pages. url: its path. now_ms: clock_mono_ms(). Returns false if it is for no page; else *queued
 * is what libmicrohttpd wants to know. */
bool web_pages_answer(struct web_pages *pages, struct MHD_Connection *connection,
                      const char *url, uint64_t now_ms, enum MHD_Result *queued);

/* Lead the viewer to the first page. */
enum MHD_Result web_pages_lead(struct web_pages *pages,
                               struct MHD_Connection *connection);

#endif
