#include "replica/ctl/lib/history/note_record.h"

#include <sodium.h>
#include <stdio.h>

#include "replica/history/note_filter.h"
#include "replica/output/json_text.h"
#include "replica/output/out.h"

enum { KEY_COLUMNS = 20 };

static const char *verb_of(const struct op *op)
{
    return op->text_len > 0 ? "remember" : "forget";
}

/* Returns 0 if the value never expires. The expiry of a deletion is internal. */
static uint64_t expiry_ms(const struct op *op)
{
    return op->text_len > 0 ? (uint64_t)op->value : 0;
}

static void escape_key(const struct op *op, char text[KEY_ESCAPED_SIZE])
{
    const struct msg_text key = note_op_key(op);

    key_escape(key.bytes, key.len, text);
}

void note_record_print_header(void)
{
    printf("%s%-*s %-8s %-8s %-16s %-*s %s%s\n", ctl_color(CTL_BOLD), ctl_clock_width(),
           "time", "node", "change", "note", KEY_COLUMNS, "key", "value",
           ctl_color(CTL_PLAIN));
}

void note_record_print(const struct history_count *change)
{
    const struct op *op = change->op;
    const struct msg_text name = note_op_name(op);
    char when[CTL_TIME_SIZE], node[NODE_NAME_MAX + 1], key[KEY_ESCAPED_SIZE];
    int columns;

    ctl_format_clock(change->block->stamp_ms, when);
    escape_key(op, key);
    printf("%s %-8s %-8s %-16.*s ", when, history_node_name(change, node), verb_of(op),
           name.len, name.bytes);
    columns = ctl_print_key(key);
    if (op->text_len > 0) {
        printf("%*s ", columns < KEY_COLUMNS ? KEY_COLUMNS - columns : 0, "");
        ctl_print_text(op->text, op->text_len);
    }
    if (expiry_ms(op) > 0) {
        ctl_format_clock(expiry_ms(op), when);
        printf("  until %s", when);
    }
    putchar('\n');
}

json_t *note_record_json(const struct history_count *change)
{
    const struct op *op = change->op;
    const struct msg_text name = note_op_name(op);
    char stream[ID_HEX + 1], node[NODE_NAME_MAX + 1], key[KEY_ESCAPED_SIZE],
        hex[2 * UINT8_MAX + 1];
    json_t *value = json_of_bytes(op->text, op->text_len);
    /* A value that is not UTF-8 grows when it is decoded as Latin-1. */
    const bool is_utf8 = json_string_length(value) == op->text_len;

    id_format(&change->block->stream, stream);
    escape_key(op, key);
    sodium_bin2hex(hex, sizeof hex, (const uint8_t *)op->text, op->text_len);
    return json_pack(
        "{s:s, s:s*, s:I, s:I, s:s, s:s%, s:s*, s:o, s:s*, s:o*}", "stream", stream,
        "node", change->stream != NULL ? history_node_name(change, node) : NULL, "block",
        (json_int_t)change->block->number, "time_ms", (json_int_t)change->block->stamp_ms,
        "op", verb_of(op), "name", name.bytes, (size_t)name.len, "of",
        key[0] != '\0' ? key : NULL, "value", value, "value_hex", is_utf8 ? NULL : hex,
        "ends_ms", expiry_ms(op) > 0 ? json_integer((json_int_t)expiry_ms(op)) : NULL);
}
