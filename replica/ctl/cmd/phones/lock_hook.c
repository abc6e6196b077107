#include "replica/ctl/cmd/phones/lock_hook.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/base/oom.h"
#include "common/request/phone_lock.h"
#include "common/text/time_text.h"
#include "replica/ctl/lib/client/locked_phones.h"
#include "replica/ctl/lib/exec_user_command.h"
#include "replica/ctl/lib/interrupt.h"

/* For each phone, this note has the time of the last lock that was reported. */
#define REPORTED_NOTE "lock-reported"

enum { POLL_MS = 1000, TIMEOUT_MS = 3000, RETRY_MAX_S = 60 };

enum stage { UNCHECKED, UNREPORTED, UNRECORDED, DONE };

/* A lock remains here after it is lifted, so that a failed alert is still retried. */
struct tracked_lock {
    struct tracked_lock *next;
    uint64_t since_ms, retry_at_ms;
    unsigned backoff_s;
    enum stage stage;
    enum lock_bound bound;
    char phone[];
};

struct hook {
    struct ctl *ctl;
    const char *command;
    struct tracked_lock *locks; /* the latest lock of each phone */
    bool is_waiting;            /* for the node */
};

static void track(struct hook *h, const json_t *listed)
{
    const char *phone = json_get_text(listed, "phone", "");
    const uint64_t since_ms = json_get_unsigned(listed, "since_ms");
    struct tracked_lock **lock = &h->locks;

    while (*lock != NULL && strcmp((*lock)->phone, phone) != 0)
        lock = &(*lock)->next;
    if (*lock == NULL) {
        *lock = oom_checked(calloc(1, sizeof **lock + strlen(phone) + 1));
        memcpy((*lock)->phone, phone, strlen(phone) + 1);
    }
    if ((*lock)->since_ms != since_ms) {
        (*lock)->since_ms = since_ms;
        (*lock)->stage = UNCHECKED;
        (*lock)->bound = strcmp(json_get_text(listed, "bound", ""), "minutes") == 0
                             ? LOCK_BY_MINUTES
                             : LOCK_BY_CALLS;
    }
}

/* Reads or writes the lock's note. Returns false if the request failed. Otherwise sets
 * *is_reported to whether the note has the time of this lock. */
static bool access_note(struct hook *h, const struct tracked_lock *lock, bool writes,
                        bool *is_reported)
{
    json_auto_t *value = json_sprintf("%llu", (unsigned long long)lock->since_ms),
                *response = NULL;
    json_t *request =
        json_pack("{s:s, s:s, s:s, s:O*}", "do", writes ? "remember" : "recall", "name",
                  REPORTED_NOTE, "of", lock->phone, "value", writes ? value : NULL);
    const enum err err =
        ctl_node_try_request(&h->ctl->node, request, TIMEOUT_MS, &response);

    *is_reported = json_equal(json_object_get(response, "value"), value);
    return err == ERR_OK;
}

/* Returns false, after scheduling a retry, if the command fails. */
static bool run_command(const struct hook *h, struct tracked_lock *lock)
{
    char error[EXEC_ERROR_SIZE], since[TIME_TEXT_SIZE];

    time_text_iso(lock->since_ms, since);
    setenv("TALLY_PHONE", lock->phone, 1);
    setenv("TALLY_SINCE", since, 1);
    setenv("TALLY_BOUND", lock_bound_name(lock->bound), 1);
    if (exec_shell_command(h->command, h->ctl->cwd, error)) {
        lock->backoff_s = 0;
        return true;
    }
    lock->backoff_s = (unsigned)min_u64(max_u64(2ULL * lock->backoff_s, 1), RETRY_MAX_S);
    lock->retry_at_ms = clock_mono_ms() + 1000ULL * lock->backoff_s;
    ctl_complain("the command for phone %s %s: trying again in %u s", lock->phone, error,
                 lock->backoff_s);
    return false;
}

static void advance(struct hook *h, struct tracked_lock *lock)
{
    bool is_reported;

    if (lock->stage == UNCHECKED && !h->is_waiting &&
        access_note(h, lock, false, &is_reported))
        lock->stage = is_reported ? DONE : UNREPORTED;
    if (lock->stage == UNREPORTED && clock_mono_ms() >= lock->retry_at_ms &&
        run_command(h, lock))
        lock->stage = UNRECORDED;
    if (lock->stage == UNRECORDED && !h->is_waiting &&
        access_note(h, lock, true, &is_reported))
        lock->stage = DONE;
}

static void poll_locks(struct hook *h)
{
    json_auto_t *locks = NULL;

    (void)ctl_node_refresh(&h->ctl->node);
    locks = locked_phones_fetch(&h->ctl->node);
    if (locks == NULL && !h->is_waiting)
        ctl_complain("the node %s; waiting for it",
                     h->ctl->node.running ? "is not ready" : "is not running");
    else if (locks != NULL && h->is_waiting)
        ctl_complain("the node is responding again");
    h->is_waiting = locks == NULL;
    for (size_t i = 0; i < json_array_size(locks); i++)
        track(h, json_array_get(locks, i));
}

enum ctl_exit lock_hook_run(struct ctl *ctl, const char *command)
{
    struct hook h = {.ctl = ctl, .command = command};

    interrupt_catch();
    while (!interrupt_seen()) {
        poll_locks(&h);
        for (struct tracked_lock *l = h.locks; l != NULL && !interrupt_seen();
             l = l->next)
            advance(&h, l);
        (void)poll(NULL, 0, POLL_MS);
    }
    while (h.locks != NULL) {
        struct tracked_lock *next = h.locks->next;

        free(h.locks);
        h.locks = next;
    }
    return CTL_OK;
}
