/* tests/fuzz/fuzz_date_index.c: Fuzzes the payload of the file `dates`. An index that decodes must
 * encode to the same bytes, and be searchable. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replica/engine/log/date_index.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct msg_text phone = {"201", 3};
    struct date_index index = {0};
    struct writer w;

    if (date_index_decode(&index, reader_of(data, size)) != ERR_OK) {
        assert(index.segments == 0);
        return 0;
    }
    w = date_index_encode(&index);
    assert(w.len == RECORD_HEADER + size &&
           memcmp(w.start + RECORD_HEADER, data, size) == 0);
    for (size_t i = 0; i < index.chunks; i++)
        assert(date_index_find_chunk(&index, index.chunk[i].check) == &index.chunk[i]);
    date_index_add_phone(&index, phone, 7);
    assert(date_index_find_phone(&index, phone) <= 7);
    free(w.start);
    date_index_clear(&index);
    return 0;
}
