#include "common/rules/refused_call.h"

#include <string.h>

#include "common/request/call_details.h"
#include "common/request/phone_lock.h"
#include "common/request/refusal.h"
#include "common/rules/quota_names.h"

static void (*current_handler)(const struct refused_call *call);

void refused_call_set_handler(void (*handler)(const struct refused_call *call))
{
    current_handler = handler;
}

void refused_call_report(const struct refused_call *call)
{
    if (current_handler != NULL && call->phone.len > 0)
        current_handler(call);
}

static bool has_name(const struct msg_request *request, const char *name)
{
    return request->name_len == strlen(name) &&
           memcmp(request->name, name, request->name_len) == 0;
}

/* Returns true if the request's own maximum denied it, and not a limit of the node. */
static bool is_over_max(const struct msg_request *request,
                        const struct msg_response *response)
{
    struct msg_response unpacked = *response;

    refusal_unpack(request->verb, &unpacked);
    return unpacked.status == STATUS_DENIED && unpacked.refusal == REFUSAL_NONE;
}

static enum refusal_cause cause_of_count(const struct msg_request *request,
                                         const struct msg_response *response)
{
    if (!is_over_max(request, response) || phone_lock_is_request(request))
        return CAUSE_NONE;
    if (has_name(request, PHONE_LOCK_QUOTA))
        return CAUSE_FRAUD_CAP;
    if (request->max <= 0 && request->per == PER_NONE && request->for_ms == 0)
        return CAUSE_NO_CREDIT;
    return request->amount == REFUSED_CALL_NO_TIME_AMOUNT ? CAUSE_NO_MINUTES
                                                          : CAUSE_NO_CALLS;
}

static enum refusal_cause cause_of(const struct msg_request *request,
                                   const struct msg_response *response)
{
    switch (request->verb) {
    case VERB_COUNT:
        return cause_of_count(request, response);
    case VERB_GET:
        return phone_lock_is_request(request) && phone_lock_is_set(response)
                   ? CAUSE_LOCKED
                   : CAUSE_NONE;
    case VERB_LIMIT:
        /* Prepaid fails closed. Other dialplans may let the call through. */
        if (response->status == STATUS_UNAVAILABLE &&
            has_name(request, PREPAID_QUOTA METER_LIMIT_SUFFIX))
            return CAUSE_UNAVAILABLE;
        return is_over_max(request, response) ? CAUSE_CALL_LIMIT : CAUSE_NONE;
    default:
        return CAUSE_NONE;
    }
}

void refused_call_observe(const struct msg_request *request,
                          const struct msg_response *response)
{
    const bool is_limit = request->verb == VERB_LIMIT;
    struct call_details details;
    struct refused_call call;

    if (request->of.len == 0)
        return;
    call = (struct refused_call){.cause = cause_of(request, response),
                                 .phone = request->of,
                                 .country = request->country,
                                 .name = {request->name, request->name_len},
                                 .after_read = request->verb == VERB_GET,
                                 .max = request->max > 0 ? request->max : 0,
                                 .per = request->per,
                                 .for_ms = request->for_ms};
    if (is_limit)
        call.channel = request->text;
    else if (call.cause != CAUSE_NONE &&
             call_details_parse(request->tag, request->tag_len, &details))
        call.number = (struct msg_text){details.number.at, (uint8_t)details.number.len};
    if (call.cause != CAUSE_NONE || (is_limit && status_has_number(response->status)))
        refused_call_report(&call);
}
