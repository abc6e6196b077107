#include "server/worker/leases.h"

#include <utlist.h>

void leases_add(struct leases *leases, struct call_leases *call, uint64_t now_ms)
{
    if (call->due_ms != 0)
        return;
    call->due_ms = now_ms + LEASE_RENEW_MS;
    DL_APPEND(leases->first, call);
}

static void take_out(struct leases *leases, struct call_leases *call)
{
    DL_DELETE(leases->first, call);
    call->due_ms = 0;
}

/* Nobody waits for the answer. If the question is lost, the next one or the time does its work. */
static void tell(struct asks *asks, const struct call_leases *call, enum verb verb,
                 uint64_t now_ms)
{
    asks_ask(asks, &(struct msg_request){.verb = (uint8_t)verb, .id = call->id}, NULL,
             now_ms);
}

void leases_end(struct leases *leases, struct call_leases *call, struct asks *asks,
                uint64_t now_ms)
{
    if (call->due_ms == 0)
        return;
    take_out(leases, call);
    tell(asks, call, VERB_FREE, now_ms);
}

/* A state process that has just started waits long enough for the next round. */
void leases_renew(struct leases *leases, struct asks *asks, uint64_t now_ms)
{
    while (leases_due_ms(leases) <= now_ms) {
        struct call_leases *call = leases->first;

        take_out(leases, call);
        leases_add(leases, call, now_ms);
        if (asks_connected(asks))
            tell(asks, call, VERB_RENEW, now_ms);
    }
}

uint64_t leases_due_ms(const struct leases *leases)
{
    return leases->first != NULL ? leases->first->due_ms : UINT64_MAX;
}
