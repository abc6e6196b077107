#include "common/text/slice.h"

#include <string.h>
#include <strings.h>

static bool is_in(char c, const char *set)
{
    while (*set != '\0' && *set != c)
        set++;
    return *set != '\0';
}

struct slice slice_from(struct slice text, size_t count)
{
    return (struct slice){text.at + count, text.len - count};
}

size_t slice_span(struct slice text, const char *set)
{
    /* Most sets start with the digits, and most of the text is digits. */
    const size_t skipped = *set == '0' && strncmp(set, SLICE_DIGITS, 10) == 0 ? 10 : 0;
    size_t at = 0;

    while (at < text.len &&
           ((size_t)(text.at[at] - '0') < skipped || is_in(text.at[at], set + skipped)))
        at++;
    return at;
}

size_t slice_find(struct slice text, const char *set)
{
    for (; *set != '\0' && text.len > 0; set++) {
        const char *found = memchr(text.at, *set, text.len);

        if (found != NULL)
            text.len = (size_t)(found - text.at);
    }
    return text.len;
}

bool slice_has_any(struct slice text, const char *set)
{
    return slice_find(text, set) < text.len;
}

struct slice slice_trim(struct slice text)
{
    text = slice_from(text, slice_span(text, " \t"));
    while (text.len > 0 && is_in(text.at[text.len - 1], " \t"))
        text.len--;
    return text;
}

bool slice_starts_with(struct slice text, const char *prefix)
{
    const size_t len = strlen(prefix);

    /* Most comparisons fail at the first byte. Bit 0x20 is the case of a letter. */
    return len == 0 || (text.len >= len && (*text.at | 0x20) == (*prefix | 0x20) &&
                        strncasecmp(text.at, prefix, len) == 0);
}

bool slice_equals(struct slice text, const char *other)
{
    return text.len == strlen(other) && slice_starts_with(text, other);
}
