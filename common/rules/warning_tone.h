/* common/rules/warning_tone.h: Decides when a call's payer hears the tone that precedes the
 * cut-off. No I/O, no clock. As in cutoff.h, times are in milliseconds after the answer. */
#ifndef COMMON_RULES_WARNING_TONE_H
#define COMMON_RULES_WARNING_TONE_H
#include <stddef.h>

#include "common/rules/cutoff.h"

/* The global variable of the dialplan, and a description of its values for messages. */
#define WARNING_TONE_SETTING  "TALLY_WARNING_TONE"
#define WARNING_TONE_EXPECTED "a number of seconds from 3 to 600"

struct warning_tone {
    uint32_t lead_ms;   /* from the tone to the end of the call; 0 turns the tone off */
    uint32_t warned_ms; /* the end that the last tone announced; 0 before the first */
};

/* Parses the setting, ignoring spaces and quotes around it. An empty value is 0.
 * Returns false, with *lead_ms set to 0, if the value is invalid. */
bool warning_tone_parse(const char *text, size_t len, uint32_t *lead_ms);

/* Returns true if the tone is due now. If it is due before the guard's next request, this
 * moves that request to its time. The caller keeps tone->warned_ms for the next request. */
bool warning_tone_schedule(struct warning_tone *tone, struct cutoff *cutoff,
                           uint32_t elapsed_ms);

#endif
