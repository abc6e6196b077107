/* replica/ctl/lib/history/event_list.h: Runs tallyctl log and export. Their forms differ only in
 * the events that they select, and in how they print them. */
#ifndef REPLICA_CTL_LIB_HISTORY_EVENT_LIST_H
#define REPLICA_CTL_LIB_HISTORY_EVENT_LIST_H
#include "replica/ctl/lib/ctl.h"
#include "replica/history/event.h"

struct event_list {
    unsigned kinds; /* a bit for each event_kind, or 0 for all or that of --kind */
    bool finals;    /* the events need their FINAL numbers */
    /* `begin` is called once the log is open, and `end` afterwards, even if reading fails. */
    void (*begin)(void *arg);
    void (*print)(void *arg, const struct event *event);
    void (*end)(void *arg, bool has_failed);
    void *arg;
};

/* Prints the events that the command line selects, and returns the command's exit code. */
enum ctl_exit event_list_run(struct ctl *ctl, const struct event_list *list);

#endif
