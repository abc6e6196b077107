#include "common/request/refusal.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

enum { QUOTE_MAX = 40 }; /* most bytes of a note's value that an explanation quotes */

void refusal_set(struct msg_response *response, enum refusal cause, int64_t value)
{
    response->status = cause < REFUSAL_NOT_READY ? STATUS_DENIED : STATUS_UNAVAILABLE;
    response->refusal = (uint8_t)cause;
    response->refusal_value = value;
}

/* ---- explanations ---- */

__attribute__((format(printf, 2, 3))) static void explain(char text[REFUSAL_TEXT_SIZE],
                                                          const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(text, REFUSAL_TEXT_SIZE, format, args);
    va_end(args);
}

static const char *quote(const struct msg_text *value, char quoted[QUOTE_MAX + 6])
{
    const size_t len = text_cut(value->bytes, value->len, QUOTE_MAX);

    if (value->len == 0)
        return "unset";
    snprintf(quoted, QUOTE_MAX + 6, "'%.*s%s'", (int)len, value->bytes,
             len < value->len ? "..." : "");
    return quoted;
}

/* Explains a denial that follows from the request's own condition, for which the state
 * process sends no cause. */
static void explain_denial(const struct msg_request *request,
                           const struct msg_response *response,
                           char text[REFUSAL_TEXT_SIZE])
{
    char actual[QUOTE_MAX + 6], expected[QUOTE_MAX + 6];

    if (response->closed)
        explain(text, "the vote is closed");
    else if (request->verb == VERB_LIMIT)
        explain(text, "%.*s is full: %" PRId64 " of %" PRId64 " slots in use",
                request->name_len, request->name, response->total, request->max);
    else if (request->compares)
        explain(text, "%.*s is %s, not %s", request->name_len, request->name,
                quote(&response->text, actual), quote(&request->old, expected));
    else if (request->max > 0 && response->total > request->max - request->amount)
        explain(text,
                "%.*s is at %" PRId64 ": adding %" PRId32 " would exceed max %" PRId64,
                request->name_len, request->name, response->total, request->amount,
                request->max);
    else
        explain(text, "the node denied the request; see its log");
}

static const char *unavailable_text(uint8_t cause)
{
    switch (cause) {
    case REFUSAL_NOT_READY:
        return "the node has not yet caught up with its peers";
    case REFUSAL_DISK_FULL:
        return "the node's disk is full";
    case REFUSAL_PEERS_LAG:
        return "the peers that must hold a copy are lagging";
    case REFUSAL_PEER_VERSION:
        return "a peer has not been reached yet, or its version is too old for this request";
    case REFUSAL_NO_VOTER_SECRET:
        return "the node cannot count votes until it has synced with all its peers";
    case REFUSAL_OVERLOADED:
        return "the node has too many requests in progress";
    case REFUSAL_NO_MEMORY:
        return "the node is out of memory";
    case REFUSAL_TIMED_OUT:
        return "the state process did not accept the request in time";
    default:
        return "the node is unavailable; see tallyctl status";
    }
}

const char *refusal_format(const struct msg_request *request,
                           const struct msg_response *response,
                           char text[REFUSAL_TEXT_SIZE])
{
    const int64_t value = response->refusal_value;

    switch (response->refusal) {
    case REFUSAL_TOTAL_RANGE:
        explain(text,
                "%.*s is at %" PRId64 ": adding %" PRId32 " would take it beyond %s2^62",
                request->name_len, request->name, value, request->amount,
                request->amount < 0 ? "-" : "");
        break;
    case REFUSAL_COUNTER_LIMIT:
        explain(text,
                "cannot create %.*s: the node has reached its limit of %" PRId64
                " counters; raise counters in [log] of tally.conf",
                request->name_len, request->name, value);
        break;
    case REFUSAL_KEY_LIMIT:
        explain(text,
                "%.*s has no space for another key; raise counters in [log] of "
                "tally.conf, now %" PRId64,
                request->name_len, request->name, value);
        break;
    case REFUSAL_ABOVE_MAX:
        explain(text,
                "this count of %.*s got the number %" PRId64
                ", which exceeds max %" PRId64,
                request->name_len, request->name, response->number, request->max);
        break;
    case REFUSAL_LOST_RACE:
        explain(text, "a concurrent write to %.*s came first", request->name_len,
                request->name);
        break;
    case REFUSAL_DENIED_BEFORE:
        explain(text, "a request with this id was already denied");
        break;
    case REFUSAL_TOO_FEW_NODES:
        explain(text, "fewer nodes are connected than copies = %" PRId64 " requires",
                value);
        break;
    default:
        if (response->status == STATUS_DENIED)
            explain_denial(request, response, text);
        else
            explain(text, "%s", unavailable_text(response->refusal));
    }
    return text;
}

/* ---- worker protocol ---- */

static bool is_refused(const struct msg_response *response)
{
    return response->status == STATUS_DENIED || response->status == STATUS_UNAVAILABLE;
}

static bool ignores_numbers(uint8_t verb)
{
    return verb == VERB_RECALL || verb == VERB_REMEMBER || verb == VERB_FORGET;
}

static bool ignores_text(uint8_t verb)
{
    return verb < VERBS && !ignores_numbers(verb);
}

void refusal_pack(uint8_t verb, struct msg_response *response,
                  uint8_t bytes[REFUSAL_WIRE_SIZE])
{
    struct writer w = writer_of(bytes, REFUSAL_WIRE_SIZE);

    if (!is_refused(response) || response->refusal == REFUSAL_NONE)
        return;
    if (ignores_numbers(verb)) {
        response->number = response->refusal;
        response->total = response->refusal_value;
    } else if (ignores_text(verb)) {
        write_u8(&w, response->refusal);
        write_u64(&w, (uint64_t)response->refusal_value);
        response->text = (struct msg_text){(const char *)bytes, REFUSAL_WIRE_SIZE};
    }
}

void refusal_unpack(uint8_t verb, struct msg_response *response)
{
    if (!is_refused(response) || response->refusal != REFUSAL_NONE)
        return;
    if (ignores_numbers(verb)) {
        response->refusal = (uint8_t)response->number;
        response->refusal_value = response->total;
        response->number = response->total = 0;
    } else if (ignores_text(verb) && response->text.len >= REFUSAL_WIRE_SIZE) {
        struct reader r = reader_of(response->text.bytes, response->text.len);

        response->refusal = read_u8(&r);
        response->refusal_value = (int64_t)read_u64(&r);
        response->text.len = 0;
    }
}
