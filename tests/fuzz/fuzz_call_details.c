/* tests/fuzz/fuzz_call_details.c: Fuzzes the option call-details= and the tags of calls. Any
 * option must give a tag that a node accepts and a statement can read, or none. The tag must keep the
 * route and the end of the id. */
#include <assert.h>
#include <string.h>

#include "common/request/call_details.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Checks the tag of an option whose text after the second slash is `id`. */
static void check_kept(struct slice id, const struct call_details *call)
{
    const size_t end = slice_find(id, "]");
    bool has_route = slice_starts_with(id, "[") && end > 1 &&
                     end <= 1 + CALL_ROUTE_MAX_BYTES && end + 1 < id.len;

    for (size_t i = 1; has_route && i < end; i++)
        has_route = call_route_allows(id.at[i]);
    if (!has_route)
        return;
    assert(call->route.len == end - 1 && memcmp(call->route.at, id.at + 1, end - 1) == 0);
    id = slice_from(id, end + 1);
    for (size_t i = 1; i <= id.len && i <= CALL_ID_KEPT_BYTES; i++) {
        const char c = id.at[id.len - i];

        assert(i <= call->call_id.len && call->call_id.at[call->call_id.len - i] ==
                                             (c > ' ' && c <= '~' ? c : '_'));
    }
}

static struct slice after_slash(struct slice text)
{
    const char *slash = memchr(text.at, '/', text.len);

    return slice_from(text, slash != NULL ? (size_t)(slash - text.at) + 1 : text.len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char tag[TAG_MAX_BYTES];
    const uint8_t len = call_details_to_tag((const char *)data, size, tag);
    struct call_details call;

    assert(len == 0 || (tag_valid(tag, len) && call_details_parse(tag, len, &call)));
    if (len > 0)
        check_kept(after_slash(after_slash((struct slice){(const char *)data, size})),
                   &call);
    if (call_details_parse((const char *)data, size, &call))
        assert(call.call_id.len + call.number.len + call.route.len < size &&
               call.route.len <= CALL_ROUTE_MAX_BYTES &&
               memchr(call.call_id.at, ' ', call.call_id.len) == NULL);
    return 0;
}
