/* tests/fuzz/fuzz_fastagi_greeting.c: Fuzzes the FastAGI greeting that tally-agi builds from
 * Asterisk's environment and the arguments of AGI(). The greeting must fit in
 * greeting_size() bytes, be terminated, and contain exactly the given arguments. */
#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "server/agi_relay/greeting_from_agi_env.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static size_t count_occurrences(const char *text, size_t len, const char *name)
{
    size_t found = 0;

    for (const char *at = text;
         (at = memmem(at, len - (size_t)(at - text), name, strlen(name))) != NULL; at++)
        found++;
    return found;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum { ARGS_MAX = 8 };
    char *argv[ARGS_MAX], *copy = malloc(size + 1), *rest = copy, *out;
    struct greeting_args args = {argv, 0, "[2001:db8::7]:4573"};
    size_t end, len;

    assert(copy != NULL);
    if (size > 0)
        memcpy(copy, data, size);
    copy[size] = '\0';
    /* The input is the arguments of AGI(), each terminated by the byte 0x01, followed by
     * Asterisk's environment. */
    while (args.count < ARGS_MAX && strchr(rest, 1) != NULL)
        argv[args.count++] = strsep(&rest, "\1");
    len = size - (size_t)(rest - copy);
    end = greeting_end(rest, len);
    if (end > 0) {
        size_t max_len = greeting_size(end, &args), out_len;

        out = malloc(max_len);
        assert(out != NULL);
        out_len = greeting_write(rest, end, &args, out);
        assert(out_len <= max_len && memcmp(out + out_len - 2, "\n\n", 2) == 0);
        assert(count_occurrences(out, out_len, "\nagi_arg_") ==
               (args.count > 0 ? args.count - 1 : 0));
        free(out);
    }
    free(copy);
    return 0;
}
