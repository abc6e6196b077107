/* tests/fuzz/fuzz_call_details.c: Fuzzes the option call-details= and the tags of calls. Any
 * option must give a tag that a node accepts and a statement can read, or none. */
#include <assert.h>
#include <string.h>

#include "common/request/call_details.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char tag[TAG_MAX_BYTES];
    const uint8_t len = call_details_to_tag((const char *)data, size, tag);
    struct call_details call;

    assert(len == 0 || (tag_valid(tag, len) && call_details_parse(tag, len, &call)));
    if (call_details_parse((const char *)data, size, &call))
        assert(call.call_id.len + call.number.len < size &&
               memchr(call.call_id.at, ' ', call.call_id.len) == NULL);
    return 0;
}
