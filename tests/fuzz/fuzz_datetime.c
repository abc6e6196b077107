/* tests/fuzz/fuzz_datetime.c: Fuzzes the times and months that --since, --until and --month take. */
#include <assert.h>
#include <stdint.h>
#include <string.h>

#include "common/conf/datetime.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint64_t now_ms = UINT64_C(1800000000000), day_ms = UINT64_C(86400000);
    uint64_t ms = 0, start_ms, end_ms;
    char text[80] = "";
    bool is_time;

    if (size == 0 || size >= sizeof text)
        return 0;
    memcpy(text, data, size);
    is_time = datetime_parse(text, true, now_ms, &ms) == NULL;
    if (datetime_parse_month(text, true, now_ms, &start_ms, &end_ms)) {
        assert(end_ms - start_ms >= 28 * day_ms && end_ms - start_ms <= 31 * day_ms);
        assert(!is_time || ms == start_ms);
    }
    return 0;
}
