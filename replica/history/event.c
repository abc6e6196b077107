#include "replica/history/event.h"

#include "common/request/key.h"
#include "replica/core/quotas/quota_period.h"
#include "replica/core/quotas/quota_record.h"
#include "replica/output/json_text.h"

const char *const event_kind_names[] = {
    [EVENT_COUNTER] = "counter", [EVENT_QUOTA] = "quota", [EVENT_LIMIT] = "limit",
    [EVENT_NOTE] = "note",       [EVENT_VOTE] = "vote",
};

static const char *const change_names[] = {
    [EVENT_COUNT] = "count",       [EVENT_CORRECT] = "correct",
    [EVENT_WITHDRAW] = "withdraw", [EVENT_RESET] = "reset",
    [EVENT_RETIRE] = "retire",     [EVENT_SHOW] = "show",
    [EVENT_ACQUIRE] = "acquire",   [EVENT_RELEASE] = "release",
    [EVENT_REMEMBER] = "remember", [EVENT_FORGET] = "forget",
    [EVENT_CLOSE] = "close",
};

json_t *event_key_json(struct msg_text of)
{
    char text[KEY_ESCAPED_SIZE];

    if (of.len == 0)
        return NULL;
    key_escape(of.bytes, of.len, text);
    return json_string(text);
}

json_t *event_period_json(uint64_t period)
{
    char text[QUOTA_PERIOD_SIZE];

    quota_period_format(period, text);
    return json_string(text);
}

uint64_t event_period_per(enum calendar_unit unit)
{
    return QUOTA_CALENDAR + (uint64_t)unit;
}

uint64_t event_period_for(uint64_t duration_ms)
{
    return QUOTA_DURATION + duration_ms;
}

static json_t *unless_zero(int64_t number)
{
    return number != 0 ? json_integer(number) : NULL;
}

json_t *event_json(const struct event *event)
{
    const struct stream *stream = event->stream;
    const bool has_period = event->kind == EVENT_QUOTA && event->change != EVENT_RESET;
    char id[ID_HEX + 1];

    id_format(&event->id, id);
    return json_pack(
        "{s:I, s:o*, s:s, s:s, s:o, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:s}", "time_ms",
        (json_int_t)event->block->stamp_ms, "node",
        stream != NULL ? json_of_bytes(stream->name, stream->name_len) : NULL, "kind",
        event_kind_names[event->kind], "op", change_names[event->change], "name",
        json_of_bytes(event->name.bytes, event->name.len), "of",
        event_key_json(event->of), "period",
        has_period ? event_period_json(event->period) : NULL, "amount",
        unless_zero(event->amount), "max", unless_zero(event->max), "text",
        event->text.len > 0 ? json_of_bytes(event->text.bytes, event->text.len) : NULL,
        "ends_ms", unless_zero((int64_t)event->ends_ms), "id", id);
}
