#include "replica/history/reader/filter.h"

#include <fnmatch.h>
#include <string.h>

#include "replica/history/event.h"

static bool contains(struct msg_text text, const char *part)
{
    return *part == '\0' ||
           (text.len > 0 && memmem(text.bytes, text.len, part, strlen(part)) != NULL);
}

bool history_filter_matches(const struct history_filter *f, const struct event *event)
{
    const uint64_t ms = event_time_ms(event);
    char node[NODE_NAME_MAX + 1];

    return (!f->has_since || ms >= f->since_ms) && (!f->has_until || ms < f->until_ms) &&
           (f->tag == NULL || contains(event->text, f->tag)) &&
           (f->node == NULL || fnmatch(f->node, event_node_name(event, node), 0) == 0);
}
