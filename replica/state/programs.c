#include "replica/state/programs.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "common/base/log.h"
#include "replica/control/components.h"
#include "replica/control/count.h"
#include "replica/core/final.h"
#include "replica/state/completion.h"
#include "replica/state/doors.h"

enum { TURN_COUNTS = 64 }; /* taken at a time, at most: so that a commit is never far */

/* A question without an answer. */
struct waiting {
    struct completion ticket;
    struct programs *programs;
    uint64_t
        guest; /* as doors.h numbers them; 0: told already that it cannot be known yet */
    uint64_t due_ms;
    bool asked; /* of the node */
    uint8_t verb;
    struct msg_request *request; /* NULL: the node has it */
    struct waiting *prev, *next;
};

struct programs {
    struct door *door; /* NULL: closed, and freed with the last answer */
    struct node *node;
    struct control_about about;
    const struct control_about *known; /* what about is made from with each request */
    struct waiting *asked, *kept;      /* of the node, and for programs_ask() */
    unsigned count;                    /* of both */
    uint64_t due_ms;                   /* no one has waited long enough before that */

    /* ---- of the request at hand ---- */
    uint64_t guest;
    struct node_time now;
    bool ready;   /* for what writes */
    bool taken;   /* it was such a question */
    enum err err; /* of the node: nothing may be asked of it any more */
};

/* ---- answers ---- */

static void tell_of_component(struct programs *p, uint64_t guest, uint8_t verb,
                              const struct msg_response *response)
{
    char *text = control_component_reply(verb, response);

    if (text != NULL)
        door_send(p->door, guest, text, strlen(text));
    else
        log_error("cannot answer a program: %s", err_name(ERR_MEMORY));
    free(text);
}

static void tell(struct programs *p, uint64_t guest, uint8_t verb,
                 const struct msg_response *response)
{
    char text[CONTROL_COUNT_REPLY_SIZE];

    if (p->door == NULL || guest == 0)
        return;
    if (verb == VERB_COUNT)
        door_send(p->door, guest, text, control_count_reply(response, text));
    else
        tell_of_component(p, guest, verb, response);
}

static void tell_status(struct programs *p, uint64_t guest, uint8_t verb,
                        enum status status)
{
    tell(p, guest, verb, &(struct msg_response){.status = status});
}

static void forget(struct waiting *w)
{
    struct programs *p = w->programs;

    if (w->asked)
        DL_DELETE(p->asked, w);
    else
        DL_DELETE(p->kept, w);
    p->count--;
    free(w->request);
    free(w);
    if (p->door == NULL && p->count == 0)
        free(p);
}

static void answered(struct completion *ticket, const struct msg_response *response)
{
    struct waiting *w = (struct waiting *)ticket;

    tell(w->programs, w->guest, w->verb, response);
    forget(w);
}

/* ---- what writes ---- */

/* A number that does not become FINAL in time is to be told as it is, before the program is told that nothing is known. */
static void limit_number_wait(const struct waiting *w, struct node_time now,
                              struct msg_request *request)
{
    uint64_t left = w->due_ms > now.mono_ms ? w->due_ms - now.mono_ms : 0,
             most = left / 4 * 3;

    if (core_number_wait(node_core(w->programs->node)) <= most)
        return;
    request->waits = true;
    request->wait_ms = (uint32_t)most;
}

/* It has heard of all that the node holds now: a program remembers nothing between two requests. */
static enum err ask(struct waiting *w, struct node_time now)
{
    struct programs *p = w->programs;
    struct msg_request *asked =
        w->request; /* w may be gone before node_count() returns */
    enum err err;

    DL_DELETE(p->kept, w);
    DL_APPEND(p->asked, w);
    w->asked = true;
    w->request = NULL;
    asked->heard = node_position(p->node);
    limit_number_wait(w, now, asked);
    err = node_count(p->node, asked, completion_to_id(&w->ticket), now);
    free(asked);
    return err;
}

/* For control_answer(). */
static void take_question(void *arg, const struct msg_request *asked, unsigned wait_ms)
{
    struct programs *p = arg;
    struct waiting *w = p->count < PROGRAMS_COUNTS_MAX ? malloc(sizeof *w) : NULL;
    struct msg_request *copy = w != NULL ? msg_copy_request(asked) : NULL;

    p->taken = true;
    if (copy == NULL) {
        free(w);
        tell_status(p, p->guest, asked->verb, STATUS_UNAVAILABLE);
        return;
    }
    if (id_is_zero(&copy->id))
        randombytes_buf(&copy->id, sizeof copy->id);
    *w = (struct waiting){.ticket = {answered},
                          .programs = p,
                          .guest = p->guest,
                          .due_ms = p->now.mono_ms + wait_ms,
                          .verb = asked->verb,
                          .request = copy};
    DL_APPEND(p->kept, w);
    p->count++;
    if (w->due_ms < p->due_ms)
        p->due_ms = w->due_ms;
    if (p->ready)
        p->err = ask(w, p->now);
}

enum err programs_ask(struct programs *p, struct node_time now)
{
    enum err err = ERR_OK;

    while (err == ERR_OK && p->kept != NULL)
        err = ask(p->kept, now);
    return err;
}

bool programs_keep(const struct programs *p)
{
    return p->kept != NULL;
}

/* What the node was asked for may yet be counted, and its answer is to come: only nobody hears it. */
uint64_t programs_expire(struct programs *p, uint64_t now_ms)
{
    struct waiting *w, *next;

    if (now_ms < p->due_ms)
        return p->due_ms;
    p->due_ms = UINT64_MAX;
    DL_FOREACH_SAFE(p->asked, w, next)
    {
        if (w->guest != 0 && w->due_ms <= now_ms) {
            tell_status(p, w->guest, w->verb, STATUS_UNKNOWN);
            w->guest = 0;
        }
        if (w->guest != 0 && w->due_ms < p->due_ms)
            p->due_ms = w->due_ms;
    }
    DL_FOREACH_SAFE(p->kept, w, next)
    {
        if (w->due_ms > now_ms) {
            p->due_ms = w->due_ms < p->due_ms ? w->due_ms : p->due_ms;
            continue;
        }
        tell_status(p, w->guest, w->verb, STATUS_UNAVAILABLE);
        forget(w);
    }
    return p->due_ms;
}

/* ---- requests ---- */

/* False: no more of them for now. */
static bool take_one(void *arg, uint64_t guest, const uint8_t *bytes, size_t len)
{
    struct programs *p = arg;
    char *reply;

    p->guest = guest;
    p->taken = false;
    reply = control_answer(p->node, &p->about, (const char *)bytes, len);
    if (reply != NULL)
        door_send(p->door, guest, reply, strlen(reply));
    else if (!p->taken)
        log_error("cannot answer a program: %s", err_name(ERR_MEMORY));
    free(reply);
    return p->taken && p->err == ERR_OK;
}

enum err programs_take(struct programs *p, bool ready, struct node_time now)
{
    const bool for_group = p->about.for_group;
    const enum conf_notes notes = p->about.notes;

    p->about = *p->known;
    p->about.for_group = for_group;
    p->about.notes = notes;
    p->about.ask = (struct control_ask){take_question, p};
    p->about.now_ms = now.mono_ms;
    p->ready = ready;
    p->now = now;
    door_take(p->door, TURN_COUNTS, take_one, p);
    return p->err;
}

/* ---- open and close ---- */

enum err programs_open(const struct programs_config *config, struct programs **programs)
{
    const struct door_config door = {.path = config->path,
                                     .mode = config->mode,
                                     .guest = config->guest,
                                     .own = SP_REP,
                                     .guests = config->guests,
                                     .yields = config->yields,
                                     .receive_max = CONTROL_REQUEST_MAX,
                                     .send_max = (size_t)2 * CONTROL_REPLY_MAX,
                                     .no_place = CONTROL_NO_PLACE,
                                     .too_long = CONTROL_TOO_LONG};
    struct programs *p = calloc(1, sizeof *p);
    enum err err;

    if (p == NULL)
        return err_errno("open", config->path);
    p->node = config->node;
    p->known = config->about;
    p->about.for_group = config->for_group;
    p->about.notes = config->notes;
    p->due_ms = UINT64_MAX;
    err = door_open(&door, &p->door);
    if (err != ERR_OK)
        free(p);
    else
        *programs = p;
    return err;
}

void programs_close(struct programs *p)
{
    struct door *door = p != NULL ? p->door : NULL;
    struct waiting *w, *next;

    if (p == NULL)
        return;
    DL_FOREACH_SAFE(p->kept, w, next)
    {
        forget(w);
    }
    p->door = NULL;
    door_close(door);
    if (p->count == 0)
        free(p);
}

void programs_set_notes(struct programs *p, enum conf_notes notes)
{
    p->about.notes = notes;
}

int programs_fd(const struct programs *p)
{
    return door_fd(p->door);
}
