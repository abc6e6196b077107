#include "replica/ctl/cmd/watch/notes.h"

/* Without memory, an entry is not there, and its table is NULL. */
#define HASH_NONFATAL_OOM 1

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uthash.h>

#include "common/base/clock.h"
#include "replica/ctl/lib/client/listing.h"
#include "replica/ctl/lib/client/live.h"
#include "replica/ctl/lib/exec.h"
#include "replica/ctl/lib/interrupt.h"

enum {
    LOOK_MS = 200, /* between two looks at the notes */
    /* A look takes the node some time, which callers need: for so many notes, the next one comes a millisecond later. */
    NOTES_A_MS = 10,
    WAIT_MS = 3000, /* for an answer */
    /* After a command that failed, the next one waits for so long. That doubles each time. */
    AGAIN_FIRST_MS = 1000,
    AGAIN_MOST_MS = 60000,
};

/* A note that is there, or that somebody still has to be told of. */
struct seen {
    char *of, *value; /* ""; value: nothing is stored */
    char *told;       /* the value that was told last; NULL: none */
    unsigned look;    /* the last one that found it */
    uint64_t
        again_ms; /* the command has failed: when it may run again, by clock_mono_ms() */
    unsigned pause_ms; /* how long it waited after the last failure; 0: there was none */
    UT_hash_handle hh;
};

struct watch {
    struct ctl *ctl;
    const char *name, *command;
    struct live live;
    struct seen *seen;
    unsigned look;
    bool told_lost, memory;
    uint64_t
        again_ms; /* the command has failed: when it may run again, by clock_mono_ms() */
    unsigned pause_ms; /* how long it waits after the next failure */
};

/* ---- what is there ---- */

static void forget(struct watch *w, struct seen *seen)
{
    HASH_DEL(w->seen, seen);
    free(seen->of);
    free(seen->value);
    free(seen->told);
    free(seen);
}

static bool set_text(char **text, const char *to)
{
    char *copy = strdup(to);

    if (copy == NULL)
        return false;
    free(*text);
    *text = copy;
    return true;
}

/* Returns NULL without memory. */
static struct seen *seen_of(struct watch *w, const char *of)
{
    struct seen *seen;

    HASH_FIND_STR(w->seen, of, seen);
    if (seen != NULL)
        return seen;
    seen = calloc(1, sizeof *seen);
    if (seen != NULL && set_text(&seen->of, of) && set_text(&seen->value, "")) {
        HASH_ADD_KEYPTR(hh, w->seen, seen->of, strlen(seen->of), seen);
        if (seen->hh.tbl != NULL)
            return seen;
    }
    if (seen != NULL) {
        free(seen->of);
        free(seen->value);
    }
    free(seen);
    return NULL;
}

static void take_note(struct watch *w, const json_t *note)
{
    struct seen *seen = seen_of(w, json_get_text(note, "of", ""));

    w->memory = w->memory && seen != NULL &&
                set_text(&seen->value, json_get_text(note, "value", ""));
    if (seen != NULL)
        seen->look = w->look;
}

/* False: the node has not told all of them. */
static bool look(struct watch *w)
{
    json_t *page = NULL, *before;
    const json_t *note;
    struct seen *seen, *next;
    size_t i;

    w->look++;
    do {
        before = page;
        page = live_ask(&w->live, listing_request("notes", w->name, before));
        json_decref(before);
        json_array_foreach(json_object_get(page, "notes"), i, note) take_note(w, note);
    } while (page != NULL && json_get_true(page, "more") && !interrupt_seen());
    json_decref(page);
    if (page == NULL || interrupt_seen())
        return false;
    HASH_ITER(hh, w->seen, seen, next)
    {
        if (seen->look != w->look)
            w->memory = w->memory && set_text(&seen->value, "");
    }
    return true;
}

/* ---- who is told ---- */

static void print_change(const struct watch *w, const struct seen *seen)
{
    char when[CTL_TIME_SIZE];

    if (w->ctl->json) {
        ctl_print_json_new(json_pack(
            "{s:I, s:s, s:s*, s:o}", "time_ms", (json_int_t)clock_wall_ms(), "name",
            w->name, "of", seen->of[0] != '\0' ? seen->of : NULL, "value",
            seen->value[0] != '\0' ? json_string(seen->value) : json_null()));
        return;
    }
    ctl_format_clock(clock_wall_ms(), when);
    printf("%s %s ", when, w->name);
    for (int at = ctl_print_text(seen->of, strlen(seen->of)); at < 20; at++)
        putchar(' ');
    putchar(' ');
    ctl_print_text(seen->value, strlen(seen->value));
    putchar('\n');
}

/* False: it failed, and is to run again. */
static bool run_command(const struct watch *w, struct seen *seen)
{
    char shell[] = "/bin/sh", option[] = "-c", why[COMMAND_WHY_SIZE] = "has no memory";
    char *command = strdup(w->command);
    char *const words[] = {shell, option, command, NULL};
    const unsigned longer = seen->pause_ms == 0 ? AGAIN_FIRST_MS : 2 * seen->pause_ms;
    bool good;

    setenv("TALLY_NOTE", w->name, 1);
    setenv("TALLY_OF", seen->of, 1);
    setenv("TALLY_VALUE", seen->value, 1);
    good = command != NULL && command_run(words, w->ctl->here, why);
    free(command);
    seen->pause_ms = good ? 0 : longer < AGAIN_MOST_MS ? longer : AGAIN_MOST_MS;
    seen->again_ms = clock_mono_ms() + seen->pause_ms;
    if (!good)
        ctl_complain("the command for %s%s%s %s: trying again in %u s", w->name,
                     seen->of[0] != '\0' ? " of " : "", seen->of, why,
                     seen->pause_ms / 1000);
    return good;
}

static void tell(struct watch *w, struct seen *seen)
{
    if (w->command != NULL) {
        if (clock_mono_ms() < seen->again_ms || !run_command(w, seen))
            return;
    } else if (seen->told != NULL || seen->value[0] != '\0') {
        print_change(w, seen);
    }
    w->memory = w->memory && set_text(&seen->told, seen->value);
}

static void tell_all(struct watch *w)
{
    struct seen *seen, *next;

    HASH_ITER(hh, w->seen, seen, next)
    {
        if (interrupt_seen() || ctl_out_broken())
            return;
        if (seen->told == NULL || strcmp(seen->told, seen->value) != 0)
            tell(w, seen);
        if (seen->told != NULL && seen->told[0] == '\0' && seen->value[0] == '\0' &&
            seen->of[0] != '\0')
            forget(w, seen);
    }
}

/* ---- both ---- */

static void tell_lost(struct watch *w)
{
    if (w->live.lost && !w->told_lost)
        ctl_complain("the node %s; waiting for it", live_why(&w->live));
    w->told_lost = w->live.lost;
}

/* Returns for how long to rest. */
static unsigned turn(struct watch *w)
{
    json_t *status = w->live.lost ? live_status(&w->live) : NULL;

    json_decref(status);
    if (!w->live.lost && look(w)) {
        tell_all(w);
        errno = 0;
        if (fflush(stdout) != 0)
            (void)ctl_out_broken(); /* It notes why. */
    }
    tell_lost(w);
    return w->live.lost ? w->live.pause_ms : LOOK_MS + HASH_COUNT(w->seen) / NOTES_A_MS;
}

enum ctl_exit watch_notes(struct ctl *ctl, const char *name, const char *command)
{
    struct watch w = {.ctl = ctl,
                      .name = name,
                      .command = command,
                      .live = {.node = &ctl->node, .wait_ms = WAIT_MS},
                      .memory = true};
    struct pollfd out = {.fd = STDOUT_FILENO};

    interrupt_catch();
    /* Whether it is there or not: a lamp may be on that is to be off. */
    w.memory = seen_of(&w, "") != NULL;
    while (w.memory && !interrupt_seen() && !ctl_out_broken())
        if (poll(&out, 1, (int)turn(&w)) > 0 && (out.revents & (POLLERR | POLLNVAL)) != 0)
            break; /* The output was closed. */
    if (!w.memory)
        ctl_complain("out of memory");
    while (w.seen != NULL)
        forget(&w, w.seen);
    return w.memory ? CTL_FINE : CTL_NOT_FINE;
}
