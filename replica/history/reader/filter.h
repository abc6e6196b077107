/* replica/history/reader/filter.h: Selects events by their time, node and text. */
#ifndef REPLICA_HISTORY_READER_FILTER_H
#define REPLICA_HISTORY_READER_FILTER_H
#include <stdbool.h>
#include <stdint.h>

struct event;

/* A zero-initialized filter matches all events. */
struct history_filter {
    const char *node;            /* a shell pattern, or NULL */
    const char *tag;             /* a substring of the event's text, or NULL */
    bool has_since, has_until;   /* whether since_ms and until_ms are set */
    uint64_t since_ms, until_ms; /* range of block timestamps: [since, until) */
};

bool history_filter_matches(const struct history_filter *f, const struct event *event);

#endif
