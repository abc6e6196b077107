#include "replica/state/workers.h"

#include <inttypes.h>
#include <stdlib.h>
#include <utlist.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/ipc/ipc.h"
#include "common/ipc/sp_framing.h"
#include "common/request/msg.h"
#include "replica/control/settings.h"
#include "replica/node/node_time.h"
#include "replica/state/completion.h"
#include "replica/state/doors.h"
#include "replica/state/pending.h"
#include "replica/state/state.h"

enum {
    TURN_MESSAGES = 256, /* taken at a time, at most: so that a commit is never far */
    /* Bytes of answers that a worker has not read yet: those to 90,000 calls, since all that wait for etcd may be answered at
     * once. */
    UNREAD = SP_OLD_MAX,
};

/* A count that waits until the node is ready for it. */
struct kept {
    uint64_t completion_id;
    struct msg_request *request;
    struct kept *prev, *next;
};

struct workers {
    struct node *node;
    struct door *door;
    struct pending *questions;
    struct kept *kept;
    bool ready; /* the node is, for counts */
    struct node_time now;
    enum err err; /* of the node: nothing may be asked of it any more */
    struct log_limit malformed, denied;
};

/* ---- the node ---- */

/* True if that is why, perhaps. */
static bool log_crowded(struct workers *w, uint8_t component, const char *what)
{
    char text[LOG_MORE_SIZE];
    size_t count;
    const char *name = core_crowded(node_core(w->node), component, &count);
    uint64_t more;

    if (name == NULL)
        return false;
    if (log_limit_pass(&w->denied, clock_mono_ms(), &more))
        log_warn(
            "a new %s was refused: there are %zu called \"%s\", and other names need room, "
            "too. Does \"of\" say a key that comes again, and not one of each call's own? "
            "tallyctl %s shows them%s",
            what, count, name, components[component]->name, log_more(more, text));
    return true;
}

/* The caller hears only that it was refused. */
static void log_denied(void *arg)
{
    struct workers *w = arg;
    struct control_settings settings;
    struct node_figures figures;
    char text[LOG_MORE_SIZE];
    uint64_t more;

    if (log_crowded(w, COMPONENT_NOTES, "note") ||
        log_crowded(w, COMPONENT_LIMITS, "count of a quota"))
        return;
    node_figures(w->node, &figures);
    if (!control_settings_look(&settings) || figures.core.items < settings.counters ||
        !log_limit_pass(&w->denied, clock_mono_ms(), &more))
        return;
    log_warn(
        "a count under a new name was refused: this node has %" PRIu64
        " counters, which is its limit. Raise counters in section [log] of tally.conf, "
        "and run: systemctl reload tally%s",
        figures.core.items, log_more(more, text));
}

static void count(struct workers *w, const struct msg_request *asked,
                  uint64_t completion_id)
{
    struct msg_request request = *asked;

    /* Nobody has counted what is asked for the first time. Its worker may have been idle for longer than the node
     * remembers requests. */
    if (!request.resent)
        request.heard = node_position(w->node);
    w->err = node_count(w->node, &request, completion_id, w->now);
}

static void keep(struct workers *w, const struct msg_request *request,
                 uint64_t completion_id)
{
    struct kept *kept = malloc(sizeof *kept);
    struct msg_request *copy = msg_copy_request(request);

    if (kept == NULL || copy == NULL) {
        const struct msg_response none = {.id = request->id,
                                          .status = request->resent ? STATUS_UNKNOWN
                                                                    : STATUS_UNAVAILABLE};

        completion_deliver(NULL, completion_id, &none);
        free(copy);
        free(kept);
        return;
    }
    *kept = (struct kept){.completion_id = completion_id, .request = copy};
    DL_APPEND(w->kept, kept);
}

static void get(struct workers *w, const struct msg_request *request,
                uint64_t completion_id)
{
    struct msg_response response;

    core_set_wall(node_core(w->node), w->now.wall_ms);
    node_get(w->node, request, &response);
    completion_deliver(NULL, completion_id, &response);
}

/* For pending.c. A get waits for nothing. */
static bool ask(void *arg, const struct msg_request *request, uint64_t completion_id)
{
    struct workers *w = arg;

    if (core_is_read_only(request->verb))
        get(w, request, completion_id);
    else if (w->ready && w->kept == NULL && !node_short(w->node))
        count(w, request, completion_id);
    else
        keep(w, request, completion_id);
    return w->err == ERR_OK;
}

enum err workers_ask(struct workers *w)
{
    w->now = node_time_now();
    while (w->kept != NULL && w->err == ERR_OK && !node_short(w->node)) {
        struct kept *kept = w->kept;

        DL_DELETE(w->kept, kept);
        count(w, kept->request, kept->completion_id);
        free(kept->request);
        free(kept);
    }
    return w->err;
}

bool workers_keep(const struct workers *w)
{
    return w->kept != NULL;
}

/* ---- messages ---- */

static_assert(
    MSG_OLDEST == MSG_VERSION,
    "with a second version, note each worker's, and have pending.c read and answer in it");

static void send_welcome(struct workers *to, uint64_t worker, unsigned version)
{
    struct position position = node_position(to->node);
    uint8_t bytes[MSG_HEADER_SIZE + MSG_WELCOME_SIZE];
    struct writer w = writer_of(bytes, sizeof bytes);

    msg_begin(&w, MSG_WELCOME);
    msg_put_welcome(&w, version, &position);
    msg_end(&w, 1);
    door_send(to->door, worker, w.start, w.len);
}

static enum err take_message(struct workers *w, uint64_t worker, const uint8_t *bytes,
                             size_t len)
{
    struct reader r = reader_of(bytes, len);
    enum msg_type type;
    unsigned items, version = MSG_VERSION;
    enum err err = msg_read_header(&r, &type, &items);

    if (err == ERR_OK && type == MSG_REQUEST)
        return pending_receive(w->questions, worker, &r, items);
    if (err == ERR_OK)
        err = type == MSG_HELLO ? msg_read_hello(&r, &version) : ERR_MALFORMED;
    /* A worker whose version is not spoken here learns that from the welcome, and asks nothing. */
    if (err == ERR_OK || err == ERR_VERSION)
        send_welcome(w, worker, version);
    return err;
}

/* False: no more of them for now. */
static bool take_one(void *arg, uint64_t worker, const uint8_t *bytes, size_t len)
{
    struct workers *w = arg;
    uint64_t more;
    enum err err;

    w->now = node_time_now();
    err = take_message(w, worker, bytes, len);
    if (err != ERR_OK && log_limit_pass(&w->malformed, clock_mono_ms(), &more))
        log_error("a worker's message is left out: %s", err_name(err));
    /* A new connection needs far more memory than a question. The next process has it, and is asked again. */
    if (err == ERR_MEMORY)
        w->err = err;
    return w->err == ERR_OK;
}

enum err workers_take(struct workers *w, bool ready)
{
    w->ready = ready;
    door_take(w->door, TURN_MESSAGES, take_one, w);
    workers_send(w);
    return w->err;
}

void workers_send(struct workers *w)
{
    pending_flush(w->questions);
}

/* ---- open ---- */

int workers_fd(const struct workers *w)
{
    return door_fd(w->door);
}

/* For pending.c. */
static struct position position(void *arg)
{
    const struct workers *w = arg;

    return node_position(w->node);
}

static void send_answers(void *arg, uint64_t worker, const void *message, size_t len)
{
    const struct workers *w = arg;

    door_send(w->door, worker, message, len);
}

enum err workers_open(struct node *node, struct workers **workers)
{
    static const struct door_config config = {.path = IPC_WORKERS_PATH,
                                              .mode = 0600,
                                              .guest = "a worker",
                                              .own = SP_PAIR0,
                                              .receive_max = MSG_MAX,
                                              .send_max = UNREAD,
                                              .guests =
                                                  STATE_WORKERS_MAX + WORKERS_ADDS_MAX};
    struct workers *w = calloc(1, sizeof *w);
    const struct pending_config asked = {ask, position, send_answers, log_denied, w};
    enum err err;

    if (w == NULL || (w->questions = pending_new(&asked)) == NULL) {
        free(w);
        return err_errno("open", config.path);
    }
    w->node = node;
    err = door_open(&config, &w->door);
    if (err == ERR_OK) {
        *workers = w;
        return ERR_OK;
    }
    pending_free(w->questions);
    free(w);
    return err;
}
