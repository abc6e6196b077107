#include "common/rules/warning_tone.h"

#include "common/base/minmax.h"
#include "common/text/decimal.h"

enum {
    LEAD_MAX_S = 600,
    /* A guard sends its first request before Asterisk has bridged the call. */
    EARLIEST_MS = 2000,
    /* A share of a cap in seconds varies this much through rounding and delays. */
    JITTER_MS = 2000,
};

static bool is_padding(char c)
{
    return c == ' ' || c == '\t' || c == '"';
}

bool warning_tone_parse(const char *text, size_t len, uint32_t *lead_ms)
{
    uint64_t seconds = 0;

    *lead_ms = 0;
    for (; len > 0 && is_padding(*text); len--)
        text++;
    while (len > 0 && is_padding(text[len - 1]))
        len--;
    if (len > 0 && !decimal_parse(text, len, LEAD_MAX_S, &seconds))
        return false;
    if (seconds > 0 && seconds * 1000 < CUTOFF_LEAD_MS)
        return false;
    *lead_ms = (uint32_t)seconds * 1000;
    return true;
}

bool warning_tone_schedule(struct warning_tone *tone, struct cutoff *cutoff,
                           uint32_t elapsed_ms)
{
    const uint32_t end_ms = cutoff->allowed_ms;
    const uint64_t due_ms = max_u64(end_ms - min_u64(end_ms, tone->lead_ms), EARLIEST_MS);

    if (tone->lead_ms == 0 || elapsed_ms >= cutoff_deadline_ms(cutoff))
        return false;
    /* If other calls have shortened this one, a top-up counts from the earlier end. */
    tone->warned_ms = (uint32_t)min_u64(tone->warned_ms, end_ms);
    if (tone->warned_ms > 0 && end_ms - tone->warned_ms <= JITTER_MS)
        return false;
    if (elapsed_ms >= due_ms) {
        tone->warned_ms = end_ms;
        return true;
    }
    /* A request closer to the end could delay the cut-off, if the node is unreachable. */
    if (due_ms + CUTOFF_LEAD_MS <= end_ms)
        cutoff->next_ms = (uint32_t)min_u64(cutoff->next_ms, due_ms);
    return false;
}
