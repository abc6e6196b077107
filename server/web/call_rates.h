/* server/web/call_rates.h: how many calls came in each minute of the last day. It is in memory that the master maps before it
 * forks, so a new process that serves the page goes on with it. One process uses it at a time. */
#ifndef SERVER_WEB_CALL_RATES_H
#define SERVER_WEB_CALL_RATES_H
#include <stdint.h>

enum { RATES_MINUTES = 24 * 60 };
/* Nobody looked in that minute. */
#define RATES_UNKNOWN UINT32_MAX

struct rates {
    uint64_t minute;               /* the last one that was noted, from 1; 0: none was */
    uint64_t taken;                /* calls until then */
    uint32_t calls[RATES_MINUTES]; /* of minute m at m % RATES_MINUTES */
};

/* Call this before the node takes its first call: it counts calls from now on. NULL without memory. */
struct rates *rates_map(void);
/* taken: calls since the node began. Call it several times a minute. now_ms: clock_mono_ms(). */
void rates_note(struct rates *rates, uint64_t now_ms, uint64_t taken);
/* Calls in the minute that was `ago` minutes before the last one noted; 0 is that one, which still goes on. */
uint32_t rates_ago(const struct rates *rates, unsigned ago);

#endif
