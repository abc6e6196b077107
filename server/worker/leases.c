#include "server/worker/leases.h"

#include <utlist.h>

void holders_add(struct holders *holders, struct holder *holder, uint64_t now_ms)
{
    if (holder->due_ms != 0)
        return;
    holder->due_ms = now_ms + PLACE_KEEP_MS;
    DL_APPEND(holders->first, holder);
}

static void take_out(struct holders *holders, struct holder *holder)
{
    DL_DELETE(holders->first, holder);
    holder->due_ms = 0;
}

/* Nobody waits for the answer. If the question is lost, the next one or the time does its work. */
static void tell(struct asks *asks, const struct holder *holder, enum verb verb,
                 uint64_t now_ms)
{
    asks_ask(asks, &(struct msg_ask){.verb = (uint8_t)verb, .id = holder->id}, NULL,
             now_ms);
}

void holders_end(struct holders *holders, struct holder *holder, struct asks *asks,
                 uint64_t now_ms)
{
    if (holder->due_ms == 0)
        return;
    take_out(holders, holder);
    tell(asks, holder, VERB_FREE, now_ms);
}

/* A state process that has just started waits long enough for the next round. */
void holders_keep(struct holders *holders, struct asks *asks, uint64_t now_ms)
{
    while (holders_due_ms(holders) <= now_ms) {
        struct holder *holder = holders->first;

        take_out(holders, holder);
        holders_add(holders, holder, now_ms);
        if (asks_connected(asks))
            tell(asks, holder, VERB_KEEP, now_ms);
    }
}

uint64_t holders_due_ms(const struct holders *holders)
{
    return holders->first != NULL ? holders->first->due_ms : UINT64_MAX;
}
