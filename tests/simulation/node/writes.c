/* tests/simulation/node/writes.c: Passes counts through the real write queue, and checks
 * its order, priorities and deadlines. With every third seed, the node pauses at random,
 * and some counts get the priority and deadline of an API client. During a pause, it also
 * awaits a backlog, for which reads must be deferred. */
#include <stdlib.h>
#include <utlist.h>

#include "replica/state/request_completion.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/node/sim.h"

enum { PAUSE_MAX_MS = 200, WRITES_PER_PAUSE = 30 };

/* A count that the queue has neither submitted nor refused yet. */
struct sim_write {
    struct completion completion;
    struct sim *sim;
    uint64_t worker_completion_id, deadline_ms;
    enum write_priority priority;
    struct sim_write *prev, *next;
};

static bool has_pauses(const struct sim *s)
{
    return s->options->seed % 3 == 0 && !s->calm;
}

static bool is_ready(const void *arg, uint64_t now_ms)
{
    const struct sim *s = arg;

    return now_ms >= s->writes.paused_until_ms && !simdisk_dead(s->disk);
}

static bool awaits_backlog(const void *arg, uint64_t now_ms)
{
    const struct sim *s = arg;

    return now_ms < s->writes.paused_until_ms;
}

static enum err submit_read(struct node *node, struct msg_request *request,
                            uint64_t completion_id, struct node_time now)
{
    struct sim *s = (struct sim *)(uintptr_t)completion_id;

    (void)node;
    (void)request;
    if (awaits_backlog(s, now.mono_ms))
        broken("a read does not wait for the backlog");
    s->writes.read_is_deferred = false;
    return ERR_OK;
}

static void add_read(struct sim *s)
{
    const struct write read = {.completion_id = (uintptr_t)s,
                               .deadline_ms = UINT64_MAX,
                               .submit = submit_read,
                               .needs_backlog = true,
                               .unordered = true};

    s->writes.read_is_deferred = true;
    if (write_queue_add(&s->writes.queue, &read, process_time(s)) != ERR_OK)
        broken("a read fails");
}

static void free_write(struct sim_write *w)
{
    DL_DELETE(w->sim->writes.expected[w->priority], w);
    free(w);
}

static void on_refused(struct completion *completion, const struct msg_response *response)
{
    struct sim_write *w = (struct sim_write *)completion;

    if (response->status != STATUS_UNAVAILABLE ||
        process_time(w->sim).mono_ms < w->deadline_ms)
        broken("a queued write is refused early, or with the wrong status");
    completion_deliver(NULL, w->worker_completion_id, response);
    free_write(w);
}

static enum err submit(struct node *node, struct msg_request *request,
                       uint64_t completion_id, struct node_time now)
{
    struct sim_write *w = (struct sim_write *)completion_from_id(completion_id);
    const uint64_t worker_completion_id = w->worker_completion_id;
    struct sim *s = w->sim;

    (void)node;
    if (!is_ready(s, now.mono_ms))
        broken("a write is submitted while the node is not ready");
    if (w != s->writes.expected[w->priority])
        broken("a write overtakes an earlier one");
    if (w->priority == WRITE_FROM_API && s->writes.expected[WRITE_FROM_WORKER] != NULL)
        broken("an API write overtakes that of a worker");
    if (now.mono_ms >= w->deadline_ms)
        broken("a write is submitted after its deadline");
    free_write(w);
    if (has_pauses(s) && rng_chance(&s->writes.rng, 1, WRITES_PER_PAUSE)) {
        const uint64_t pause_ms = rng_wide(&s->writes.rng, 1, PAUSE_MAX_MS);

        s->writes.paused_until_ms = now.mono_ms + pause_ms;
        event_add(s, pause_ms, EVENT_TURN, s->process.run, NULL);
    }
    return process_count(s, request, worker_completion_id);
}

enum err writes_add(struct sim *s, const struct msg_request *request,
                    uint64_t completion_id)
{
    const struct node_time now = process_time(s);
    struct sim_write *w = malloc(sizeof *w);

    if (w == NULL)
        abort();
    *w = (struct sim_write){.completion = {on_refused, request->verb},
                            .sim = s,
                            .worker_completion_id = completion_id,
                            .deadline_ms = UINT64_MAX,
                            .priority = WRITE_FROM_WORKER};
    if (has_pauses(s) && !request->resent && rng_chance(&s->writes.rng, 1, 4)) {
        w->priority = WRITE_FROM_API;
        w->deadline_ms = now.mono_ms + rng_between(&s->writes.rng, 1, PAUSE_MAX_MS);
    }
    if (!s->writes.read_is_deferred)
        add_read(s);
    DL_APPEND(s->writes.expected[w->priority], w);
    return write_queue_add(
        &s->writes.queue,
        &(struct write){.request = request,
                        .completion_id = completion_to_id(&w->completion),
                        .deadline_ms = w->deadline_ms,
                        .priority = w->priority,
                        .submit = submit},
        now);
}

void writes_begin(struct sim *s)
{
    s->writes.queue = (struct write_queue){.node = s->process.node,
                                           .is_ready = is_ready,
                                           .awaits_backlog = awaits_backlog,
                                           .arg = s};
    s->writes.paused_until_ms = 0;
}

void writes_end(struct sim *s)
{
    struct sim_write *w, *next;

    if (s->writes.read_is_deferred)
        write_queue_cancel(&s->writes.queue, WRITE_FROM_WORKER, (uintptr_t)s);
    s->writes.read_is_deferred = false;
    for (unsigned i = 0; i < WRITE_PRIORITIES; i++) {
        DL_FOREACH_SAFE(s->writes.expected[i], w, next)
        {
            write_queue_cancel(&s->writes.queue, w->priority,
                               completion_to_id(&w->completion));
            free(w);
        }
        s->writes.expected[i] = NULL;
    }
}
