/* replica/engine/core/quotas/quota_ops.c: Adds the ops that put and drop a quota's records to the pending block. */
#include "replica/engine/core/quotas/quota_internal.h"

#include <limits.h>
#include <string.h>

#include "replica/engine/core/internal.h"
#include "replica/engine/core/quota_hooks.h"

void quota_put(struct core *core, const struct quota_key *key, struct entry entry,
               const struct quota_value *value, const struct msg_text *reason)
{
    char text[QUOTA_VALUE_MAX];
    struct op op;

    memcpy(entry.id.byte, key->bytes + key->prefix_len, ID_BYTES);
    /* The encoding gives every marker the expiry time 1. */
    if (quota_is_marker(value->type))
        entry.ends_ms = 1;
    entry.text = text;
    entry.text_len = quota_value_write(value, reason, text);
    op = entries_put_op(COMPONENT_LIMITS, OP_PUT, key->bytes,
                        (uint8_t)(key->prefix_len + ID_BYTES), &entry);
    core_write(core, &op);
}

unsigned quota_drop_ops(const struct core *core, const struct quota_record *record)
{
    struct entries_cursor c;
    struct quota_key key;
    struct entry entry;
    unsigned ops = 0;

    if (record == NULL)
        return 0;
    key = quota_record_key(record->quota, &record->id);
    c = entries_of(core_component_state(core, COMPONENT_LIMITS), key.bytes,
                   (uint8_t)(key.prefix_len + ID_BYTES));
    while (entries_next(&c, &entry))
        ops++;
    return ops;
}

void quota_drop(struct core *core, const struct quota_record *record)
{
    const struct quota_key key = quota_record_key(record->quota, &record->id);

    entries_drop_seen(core, COMPONENT_LIMITS, key.bytes,
                      (uint8_t)(key.prefix_len + ID_BYTES), UINT_MAX);
}

bool quotas_ops_fit(const struct core *core, size_t ops, size_t space)
{
    return entries_fit(core, ops, space);
}
