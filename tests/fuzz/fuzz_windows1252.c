/* tests/fuzz/fuzz_windows1252.c: Compares the conversion of Windows-1252 with iconv(3), and
 * checks that converted text is not converted again. */
#include <assert.h>
#include <iconv.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/import/decode/windows1252.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* iconv() stops at the first unassigned byte. */
static void compare(char *from, size_t size, const struct text_buffer *converted)
{
    iconv_t converter = iconv_open("UTF-8", "WINDOWS-1252");
    size_t space = 3 * size + 1, len;
    char *expected = malloc(space), *to = expected;

    if (expected == NULL || (intptr_t)converter == -1)
        abort();
    (void)iconv(converter, &from, &size, &to, &space);
    len = (size_t)(to - expected);
    assert(size == 0 ? converted->len == len : converted->len > len);
    assert(memcmp(converted->text, expected, len) == 0);
    iconv_close(converter);
    free(expected);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct text_buffer input = {.max = INT32_MAX}, all = input, mixed = input;

    text_buffer_add(&input, (const char *)data, size);
    windows1252_to_utf8((struct slice){input.text, size}, false, &all);
    compare(input.text, size, &all);
    windows1252_to_utf8((struct slice){input.text, size}, true, &mixed);
    assert(!windows1252_is_likely((struct slice){mixed.text, mixed.len}));
    assert(!windows1252_is_likely((struct slice){input.text, size}) || mixed.len > size);
    free(input.text);
    free(all.text);
    free(mixed.text);
    return 0;
}
