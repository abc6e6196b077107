/* replica/history/carried_event.h: Encodes an event of a former log as a QUOTA_PAST record of the
 * cluster's log (replica/FORMAT.md), where reports find it under its original time. No I/O. */
#ifndef REPLICA_HISTORY_CARRIED_EVENT_H
#define REPLICA_HISTORY_CARRIED_EVENT_H
#include "replica/history/event.h"

/* Returns true for the events that bills are made of: those of quotas and of stays. */
bool carried_event_applies(const struct event *event);

/* Encodes such an event without its name and key, and returns the length of the record. */
uint8_t carried_event_write(const struct event *event, char record[TEXT_MAX_BYTES]);
/* If the op puts a valid record of this kind, completes *event from it and returns true. The
 * event's text then points into the op. */
bool carried_event_read(const struct op *op, struct event *event);

#endif
