/* tests/fuzz/fuzz_dated_name.c: Fuzzes the recognition of dates in counters' names. The input
 * is a name, a space and a pattern. */
#include <assert.h>
#include <stdio.h>

#include "replica/ctl/cmd/restore/dated_name.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct tm now = {.tm_year = 126, .tm_mon = 11, .tm_mday = 24};
    const uint8_t *space = size > 0 ? memchr(data, ' ', size) : NULL;
    const size_t len = space != NULL ? (size_t)(space - data) : 0;
    char name[DATED_NAME_SIZE] = "", current[DATED_NAME_SIZE],
         with_codes[DATED_NAME_SIZE];
    char pattern[24] = ""; /* Long runs of wildcards only make the search slow. */

    if (space == NULL || !name_valid((const char *)data, len) ||
        size - len > sizeof pattern)
        return 0;
    memcpy(name, data, len);
    memcpy(pattern, space + 1, size - len - 1);
    if (dated_name_match(pattern, name, &now, current))
        assert(strlen(current) == len && name_valid(current, len));
    if (dated_name_age(name, &now, with_codes) != DATED_NONE)
        assert(dated_name_match(with_codes, name, &now, current));
    return 0;
}
