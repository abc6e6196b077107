#include "replica/history/count_record.h"

#include <sodium.h>
#include <string.h>

const char *history_node_name(const struct history_count *count,
                              char out[NODE_NAME_MAX + 1])
{
    if (count->stream == NULL)
        return "?";
    memcpy(out, count->stream->name, count->stream->name_len);
    out[count->stream->name_len] = '\0';
    return out;
}

/* Returns whether the numbers that the count's node computed by itself, during the run
 * that logged the count, are "FINAL" (unique cluster-wide) or "PROVISIONAL" (only that
 * node's view). Returns "" if that run is unknown. */
static const char *local_status(const struct history_count *count)
{
    if (count->stream == NULL)
        return "";
    return count->stream->provisional ? "PROVISIONAL" : "FINAL";
}

static int64_t local_number(const struct op *op)
{
    return op->before + op_amount(op);
}

struct history_number history_number(const struct history_count *count)
{
    if (count->final != NULL)
        return (struct history_number){*count->final, "FINAL"};
    return (struct history_number){local_number(count->op), local_status(count)};
}

const char *history_op_name(const struct op *op)
{
    switch (op->kind) {
    case OP_RETIRE:
        return "retire";
    case OP_SHOW:
        return "show";
    case OP_REPEATED:
        return "repeat";
    default:
        return NULL;
    }
}

bool history_is_correction(const struct op *op)
{
    return (op->kind == OP_ADD || op->kind == OP_ADD_SHARED) && id_is_correction(&op->id);
}

/* JSON strings must be UTF-8, so a tag that is not valid UTF-8 is emitted as
 * "tag_hex". */
static void set_tag(json_t *json, const struct op *op)
{
    char hex[2 * TAG_MAX_BYTES + 1];
    json_t *tag = json_stringn(op->text, op->text_len);

    if (tag != NULL) {
        json_object_set_new(json, "tag", tag);
        return;
    }
    sodium_bin2hex(hex, sizeof hex, (const uint8_t *)op->text, op->text_len);
    json_object_set_new(json, "tag_hex", json_string(hex));
}

json_t *history_json(const struct history_count *count)
{
    const struct block *block = count->block;
    const struct op *op = count->op;
    char stream[ID_HEX + 1], id[ID_HEX + 1], node[NODE_NAME_MAX + 1];
    json_t *json;

    id_format(&block->stream, stream);
    id_format(&op->id, id);
    json = json_pack(
        "{s:s, s:s*, s:I, s:I, s:s%, s:I, s:I, s:s*, s:s, s:s*}", "stream", stream,
        "node", count->stream != NULL ? history_node_name(count, node) : NULL, "block",
        (json_int_t)block->number, "time_ms", (json_int_t)block->stamp_ms, "counter",
        op->key, (size_t)op->key_len, "amount", (json_int_t)op_amount(op), "number",
        (json_int_t)local_number(op), "numbers",
        count->stream != NULL ? local_status(count) : NULL, "id", id, "op",
        history_op_name(op));
    if (json != NULL)
        set_tag(json, op);
    if (json != NULL && history_is_correction(op))
        json_object_set_new(json, "correction", json_true());
    if (json != NULL && block->epoch > 0 && op_is_count(op))
        json_object_set_new(json, "final",
                            count->final != NULL ? json_integer(*count->final)
                                                 : json_null());
    return json;
}
