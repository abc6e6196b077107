/* tests/fuzz/fuzz_utf16.c: Compares the conversion of UTF-16 import files with iconv(3). */
#include <assert.h>
#include <iconv.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/import/decode/utf16.h"
#include "common/text/lenient_conf_lexer.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *from = (char *)data, *expected, *to, *utf8;
    size_t len, space = 2 * size;
    iconv_t converter;
    bool valid;

    if (!lenient_is_utf16(from, size))
        return 0;
    utf8 = utf16_to_utf8(from, size, &len);
    converter = iconv_open("UTF-8", data[0] == 0   ? "UTF-16BE"
                                    : data[1] == 0 ? "UTF-16LE"
                                                   : "UTF-16");
    to = expected = malloc(space);
    if (expected == NULL || (intptr_t)converter == -1)
        abort();
    valid = iconv(converter, &from, &size, &to, &space) != (size_t)-1;
    assert(valid == (utf8 != NULL));
    assert(!valid ||
           (len == (size_t)(to - expected) && memcmp(utf8, expected, len) == 0));
    iconv_close(converter);
    free(expected);
    free(utf8);
    return 0;
}
