#include "server/agicall/fake_asterisk/agi_arguments.h"

#include <stdbool.h>
#include <string.h>

/* Updates the nesting depth for one kind of bracket. An unmatched closing bracket is
 * treated as an ordinary byte. */
static void track_depth(char byte, const char pair[2], unsigned *depth)
{
    if (byte == pair[0])
        ++*depth;
    else if (byte == pair[1] && *depth > 0)
        --*depth;
}

size_t fake_arguments_split(char *text, const char *words[], size_t max_words)
{
    unsigned parentheses = 0, brackets = 0;
    bool quoted = false;
    char *to = text;
    size_t count = 1;

    words[0] = text;
    for (const char *at = text; *at != '\0'; at++) {
        if (count == max_words) {
            memmove(to, at, strlen(at) + 1);
            return count;
        }
        track_depth(*at, "()", &parentheses);
        track_depth(*at, "[]", &brackets);
        if (*at == '"') {
            quoted = !quoted;
        } else if (*at == '\\' && at[1] != '\0') {
            *to++ = *++at;
        } else if (*at == ',' && !quoted && parentheses == 0 && brackets == 0) {
            *to++ = '\0';
            words[count++] = to;
        } else if (*at != '\\') {
            *to++ = *at;
        }
    }
    *to = '\0';
    return count;
}
