/* server/web/call_rates.h: The number of calls accepted in each minute of the last 24
 * hours. The master maps this memory before forking, so the history survives a restart of
 * the web process. Only one process uses it at a time. */
#ifndef SERVER_WEB_CALL_RATES_H
#define SERVER_WEB_CALL_RATES_H
#include <stdint.h>

enum { CALL_RATES_MINUTES = 24 * 60 };
/* The value of a minute in which no sample was taken. */
#define CALL_RATES_UNKNOWN UINT32_MAX

struct call_rates {
    uint64_t minute;      /* minute of the last sample; 0 if there has been none */
    uint64_t total_calls; /* total number of calls at the last sample */
    /* ring buffer: minute m is at m % CALL_RATES_MINUTES */
    uint32_t calls[CALL_RATES_MINUTES];
};

/* Maps the history and takes a first sample of 0, so call it before the node accepts any
 * call. Returns NULL if out of memory. */
struct call_rates *call_rates_map(void);
/* Records a sample; call it several times a minute. total_calls counts from the node's
 * start, and now_ms is from clock_mono_ms(). */
void call_rates_sample(struct call_rates *rates, uint64_t now_ms, uint64_t total_calls);
/* Returns the number of calls `ago` minutes before the last sample, or
 * CALL_RATES_UNKNOWN. Minute 0 is still in progress. */
uint32_t call_rates_get(const struct call_rates *rates, unsigned ago);

#endif
