#include "common/request/watch.h"

#include <string.h>

static const uint8_t id_mark[] = {'w', 'a', 't', 8};
enum { MARK_OFFSET = WATCH_TAG_BYTES + WATCH_HASH_BYTES };
static_assert(MARK_OFFSET + sizeof id_mark == ID_BYTES, "the three parts fill an id");

void watch_put_holder(struct writer *w, const struct watch_holder *holder)
{
    write_bytes(w, holder->hash, WATCH_HASH_BYTES);
    write_u8(w, holder->name.len);
    write_bytes(w, holder->name.bytes, holder->name.len);
}

bool watch_read_holder(struct reader *r, struct watch_holder *holder)
{
    struct watch_name parts;

    holder->hash = read_bytes(r, WATCH_HASH_BYTES);
    holder->name.len = read_u8(r);
    holder->name.bytes = (const char *)read_bytes(r, holder->name.len);
    return !r->bad && watch_split_name(holder->name, &parts);
}

struct id watch_id(const uint8_t *tag, const uint8_t *hash)
{
    struct id id;

    memcpy(id.byte, tag, WATCH_TAG_BYTES);
    memcpy(id.byte + WATCH_TAG_BYTES, hash, WATCH_HASH_BYTES);
    memcpy(id.byte + MARK_OFFSET, id_mark, sizeof id_mark);
    return id;
}

struct id watch_id_of_call(const uint8_t *tag, struct msg_text name,
                           const char *unique_id, size_t len)
{
    const struct id salt =
        id_of_text((const char *)tag, WATCH_TAG_BYTES, name.bytes, name.len);
    const struct id hash =
        id_of_text((const char *)salt.byte, ID_BYTES, len > 0 ? unique_id : "", len);

    return watch_id(tag, hash.byte);
}

bool watch_id_is_watched(const struct id *id)
{
    return memcmp(id->byte + MARK_OFFSET, id_mark, sizeof id_mark) == 0;
}

bool watch_name_is_safe(const char *name, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const char c = name[i];

        if (!(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') &&
            !(c >= '0' && c <= '9') && (c == '\0' || strchr("/_.@;:+*#- ", c) == NULL))
            return false;
    }
    return len > 0 && len <= WATCH_NAME_MAX;
}

bool watch_split_name(struct msg_text name, struct watch_name *parts)
{
    uint8_t len = 0;

    while (len < name.len && name.bytes[len] != WATCH_GROUP_SEPARATOR)
        len++;
    *parts = (struct watch_name){.channel = {name.bytes, len}};
    if (len < name.len)
        parts->group =
            (struct msg_text){name.bytes + len + 1, (uint8_t)(name.len - len - 1)};
    return name.len <= WATCH_NAME_MAX && watch_name_is_safe(name.bytes, len) &&
           (len == name.len || watch_name_is_safe(parts->group.bytes, parts->group.len));
}
