#include "common/ipc/shared_text.h"

#include <stdatomic.h>
#include <string.h>

uint64_t shared_text_hash(const char *text)
{
    uint64_t sum = UINT64_C(0xcbf29ce484222325);

    for (; *text != '\0'; text++)
        sum = (sum ^ (unsigned char)*text) * UINT64_C(0x100000001b3);
    return sum | UINT64_C(1) << 63;
}

void shared_text_store(_Atomic char *to, size_t size, const char *text)
{
    const size_t len = strnlen(text, size - 1);

    for (size_t i = 0; i < len; i++)
        atomic_store_explicit(&to[i], text[i], memory_order_relaxed);
    to[len] = '\0';
}

const char *shared_text_load(const _Atomic char *from, size_t size, char *text)
{
    size_t len = 0;

    for (char c; len < size - 1 && (c = from[len]) != '\0'; len++)
        text[len] = (char)(c >= ' ' && c <= '~' ? c : '?');
    text[len] = '\0';
    return text;
}
