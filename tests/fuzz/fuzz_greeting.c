/* tests/fuzz/fuzz_greeting.c: any bytes as what Asterisk writes to tally-agi, and as the words of AGI(). The greeting that the
 * node gets has the room that was asked for, ends once, and has those words' arguments and no others. */
#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "server/relay/greeting.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static size_t count_of(const char *text, size_t len, const char *name)
{
    size_t found = 0;

    for (const char *at = text;
         (at = memmem(at, len - (size_t)(at - text), name, strlen(name))) != NULL; at++)
        found++;
    return found;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum { WORDS_MAX = 8 };
    char *words[WORDS_MAX], *copy = malloc(size + 1), *rest = copy, *out;
    struct greeting_args call = {words, 0};
    size_t end, len;

    assert(copy != NULL);
    if (size > 0)
        memcpy(copy, data, size);
    copy[size] = '\0';
    /* The words come first, each ended by byte 1; then what Asterisk writes. */
    while (call.count < WORDS_MAX && strchr(rest, 1) != NULL)
        words[call.count++] = strsep(&rest, "\1");
    len = size - (size_t)(rest - copy);
    end = greeting_end(rest, len);
    if (end > 0) {
        size_t most = greeting_size(end, &call), got;

        out = malloc(most);
        assert(out != NULL);
        got = greeting_write(rest, end, &call, out);
        assert(got <= most && greeting_end(out, got) > 0);
        assert(count_of(out, got, "\nagi_arg_") == (call.count > 0 ? call.count - 1 : 0));
        free(out);
    }
    free(copy);
    return 0;
}
