/* replica/history/decoder_emit.c: Filters and delivers decoded events. */
#include "replica/history/decoder_internal.h"

bool decoder_selects(const struct decoder *d, const struct event *event)
{
    return (d->kinds == 0 || (d->kinds & 1U << event->kind) != 0) &&
           d->last_name_matches &&
           note_filter_matches_key(&d->filter.keys, event->of, &event->id);
}

void decoder_deliver(struct decoder *d, const struct event *event)
{
    if (d->err == ERR_OK && !d->fn(d->arg, event))
        d->err = ERR_AGAIN;
}

void decoder_emit(struct decoder *d, const struct event *event)
{
    if (decoder_selects(d, event))
        decoder_deliver(d, event);
}
