#include "replica/ctl/lib/client/live.h"

#include "replica/output/json_get.h"
#include "replica/output/out.h"

enum {
    PAUSE_FIRST_MS = 100,
    PAUSE_MOST_MS = 2000,
};

static void lose(struct live *live)
{
    unsigned longer = 2 * live->pause_ms;

    /* What cannot be looked at is taken as it was. */
    (void)ctl_node_refresh(live->node);
    live->pause_ms = !live->lost              ? PAUSE_FIRST_MS
                     : longer < PAUSE_MOST_MS ? longer
                                              : PAUSE_MOST_MS;
    live->lost = true;
}

json_t *live_ask(struct live *live, json_t *request)
{
    json_t *reply;
    enum err err = ctl_node_try_request(live->node, request, live->wait_ms, &reply);

    if (err != ERR_OK && err != ERR_REFUSED)
        lose(live);
    return reply;
}

void live_note_process(struct live *live, const json_t *status)
{
    json_int_t pid = json_get_number(status, "pid"),
               started_ms = json_get_number(status, "started_ms");

    live->changed = live->pid != pid || live->started_ms != started_ms;
    live->pid = pid;
    live->started_ms = started_ms;
}

json_t *live_status(struct live *live)
{
    json_t *status = live_ask(live, ctl_plain_request("status"));

    if (status == NULL)
        return NULL;
    live_note_process(live, status);
    live->lost = false;
    live->node->running = true;
    return status;
}

const char *live_why(const struct live *live)
{
    return live->node->running ? "is running but not responding" : "is not running";
}

void live_report_outage(struct live *live)
{
    if (live->lost && !live->reported_lost)
        ctl_complain("the node %s; waiting for it", live_why(live));
    else if (!live->lost && live->reported_lost)
        ctl_complain("the node is responding again");
    live->reported_lost = live->lost;
}
