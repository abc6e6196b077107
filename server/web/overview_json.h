/* server/web/overview_json.h: what the page in the browser and other programs are told, as one JSON text:
 *   {"node", "version", "running": counts are taken now, or soon,
 *    "verdict": "ok", "attention" or "not ok", "problems": [{"severity", "what", "do"}]: as tallyctl status has them,
 *    "numbers": "FINAL" or "PROVISIONAL", "peers": {"count", "connected"},
 *    "counters": [{"name", "total"}], "more": there are others that do not fit,
 *    "calls": {"open", "hour": calls in each of the last 60 minutes, "day": calls a minute in each of the last 144 times
 *    ten minutes}: of this node. Both begin with the oldest; null: not known}
 * No I/O. */
#ifndef SERVER_WEB_OVERVIEW_JSON_H
#define SERVER_WEB_OVERVIEW_JSON_H
#include <stdbool.h>
#include <stdint.h>

#include "replica/health/readiness.h"
#include "server/web/call_rates.h"

struct web_facts {
    const char *board; /* the last text of replica/shm/status.h; "": there was none yet */
    bool running;      /* it is of a state process that runs */
    const struct readiness *served;
    uint64_t open; /* calls now */
    const struct rates *rates;
    uint64_t now_ms; /* wall clock */
};

/* From malloc(), the caller's; NULL without memory. */
char *web_text(const struct web_facts *facts);

/* True if a request with this Host header may be answered. NULL: it has none. A listener on loopback is reached by
 * an address, as localhost, or through a proxy under one of `names`, which have a blank between them. Any other name may
 * come from a site that had its own name lead here, so that its script could read the answers (DNS rebinding). */
bool web_host_allowed(const char *host, bool on_loopback, const char *names);

enum { WEB_REFUSAL_MAX = 1024, WEB_POLICY_MAX = 512 };

/* What a viewer reads if web_host_allowed() is false: the setting that would allow it. */
void web_host_refusal(const char *host, char text[WEB_REFUSAL_MAX]);

/* The Content-Security-Policy. embed: who may show the page in a frame, as in struct conf; "": nobody. own: pages from the
 * same address may in any case. */
void web_policy(const char *embed, bool own, char text[WEB_POLICY_MAX]);

#endif
