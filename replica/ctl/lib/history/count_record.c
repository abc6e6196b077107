#include "replica/ctl/lib/history/count_record.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "common/text/time_text.h"
#include "replica/ctl/lib/history/author_text.h"
#include "replica/output/out.h"

/* Returns the status of the numbers that the event's node computed by itself. */
static const char *local_status(const struct event *event)
{
    if (event->stream == NULL)
        return "";
    return event->stream->provisional ? "PROVISIONAL" : "FINAL";
}

struct count_number count_record_number(const struct event *event)
{
    if (event->final == EVENT_FINAL_KNOWN)
        return (struct count_number){event->final_number, "FINAL"};
    return (struct count_number){event->number, local_status(event)};
}

static bool is_denial(const struct event *event)
{
    return event->change == EVENT_WITHDRAW && !event->reverses;
}

bool count_record_changes_total(const struct event *event)
{
    return event->change != EVENT_RETIRE && event->change != EVENT_SHOW &&
           !is_denial(event);
}

/* Returns "retire", "show" or "repeat", or NULL for a count or a correction. */
static const char *count_record_op(const struct event *event)
{
    if (event->reverses)
        return "repeat";
    if (is_denial(event))
        return "denied";
    if (event->change == EVENT_RETIRE)
        return "retire";
    return event->change == EVENT_SHOW ? "show" : NULL;
}

/* ---- text ---- */

void count_record_print_header(void)
{
    printf("%s%-*s %-8s %-16s %6s %9s %-5s %s%s\n", ctl_color(CTL_BOLD),
           time_text_plain_width(), "time", "node", "counter", "amount", "number", "",
           "tag", ctl_color(CTL_PLAIN));
}

void count_record_print(const struct event *event)
{
    const struct count_number number = count_record_number(event);
    const char *op = count_record_op(event);
    char when[TIME_TEXT_SIZE], node[NODE_NAME_MAX + 1], amount[24];

    time_text_plain(event->block->stamp_ms, when);
    snprintf(amount, sizeof amount, "%+" PRId64, event->amount);
    printf("%s %-8s %-16.*s %6s %9" PRId64 " %-5s ", when, event_node_name(event, node),
           event->name.len, event->name.bytes, op != NULL ? op : amount, number.value,
           strcmp(number.status, "PROVISIONAL") == 0 ? "PROV." : number.status);
    ctl_print_text(event->text.bytes, event->text.len);
    author_end_line(event->by.bytes, event->by.len);
}

/* ---- JSON ---- */

/* JSON strings must be UTF-8, so any other tag is written as "tag_hex". */
static void set_tag(json_t *json, struct msg_text text)
{
    char hex[2 * UINT8_MAX + 1];
    json_t *tag = json_stringn(text.bytes, text.len);

    if (tag != NULL) {
        json_object_set_new(json, "tag", tag);
        return;
    }
    sodium_bin2hex(hex, sizeof hex, (const uint8_t *)text.bytes, text.len);
    json_object_set_new(json, "tag_hex", json_string(hex));
}

json_t *count_record_json(const struct event *event)
{
    const struct block *block = event->block;
    const bool has_node = event->stream != NULL;
    char stream[ID_HEX + 1], id[ID_HEX + 1], node[NODE_NAME_MAX + 1];
    json_t *json;

    id_format(&block->stream, stream);
    id_format(&event->id, id);
    json = json_pack(
        "{s:s, s:s*, s:I, s:I, s:s%, s:I, s:I, s:s*, s:s, s:s*}", "stream", stream,
        "node", has_node ? event_node_name(event, node) : NULL, "block",
        (json_int_t)block->number, "time_ms", (json_int_t)block->stamp_ms, "counter",
        event->name.bytes, (size_t)event->name.len, "amount",
        (json_int_t)(is_denial(event) ? 0 : event->amount), "number",
        (json_int_t)event->number, "numbers", has_node ? local_status(event) : NULL, "id",
        id, "op", count_record_op(event));
    if (json == NULL)
        return NULL;
    set_tag(json, event->text);
    if (event->change == EVENT_CORRECT && !event->reverses)
        json_object_set_new(json, "correction", json_true());
    if (event->final != EVENT_FINAL_NONE)
        json_object_set_new(json, "final",
                            event->final == EVENT_FINAL_KNOWN
                                ? json_integer(event->final_number)
                                : json_null());
    return event_add_author(json, event);
}
