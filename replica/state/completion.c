#include "replica/state/completion.h"

uint64_t ticket_number(struct ticket *ticket)
{
    return (uint64_t)(uintptr_t)ticket;
}

void ticket_reply(void *arg, uint64_t number, const struct msg_answer *rep)
{
    struct ticket *ticket = (struct ticket *)(uintptr_t)number;

    (void)arg;
    ticket->answered(ticket, rep);
}
