#include "replica/phones/key_scan.h"

#include <string.h>

#include "common/base/minmax.h"

struct key_scan key_scan_begin(const char *name, const struct msg_text *stored_key)
{
    struct key_scan scan = {.len = (uint8_t)(strlen(name) + 1)};

    memcpy(scan.cursor, name, scan.len);
    if (stored_key != NULL) {
        memcpy(scan.cursor + scan.len, stored_key->bytes, stored_key->len);
        scan.len = (uint8_t)(scan.len + stored_key->len + 1);
    }
    scan.prefix_len = scan.len;
    return scan;
}

bool key_scan_next(const struct core *core, struct key_scan *scan,
                   struct listed_key *item)
{
    if (!limits_component.next(core, scan->cursor, scan->len, item) ||
        item->key_len <= scan->prefix_len ||
        memcmp(item->key, scan->cursor, scan->prefix_len) != 0)
        return false;
    memcpy(scan->cursor, item->key, item->key_len);
    scan->len = item->key_len;
    return true;
}

struct msg_text key_scan_key(const struct key_scan *scan)
{
    const size_t start = strlen(scan->cursor) + 1;
    const char *key = scan->cursor + start;

    return (struct msg_text){
        key, (uint8_t)strnlen(key, min_u64(scan->len - start, OF_MAX_BYTES))};
}
