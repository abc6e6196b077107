#include "common/text/decimal.h"

bool decimal_parse(const char *text, size_t len, uint64_t max, uint64_t *number)
{
    uint64_t value = 0;

    for (size_t i = 0; i < len; i++)
        if (text[i] < '0' || text[i] > '9' || __builtin_mul_overflow(value, 10, &value) ||
            __builtin_add_overflow(value, (uint64_t)(text[i] - '0'), &value))
            return false;
    if (len == 0 || value > max)
        return false;
    *number = value;
    return true;
}
