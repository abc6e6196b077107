#include "replica/ctl/cmd/watch/notes.h"

/* uthash then sets hh.tbl to NULL if it cannot add an entry. */
#define HASH_NONFATAL_OOM 1

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uthash.h>

#include "common/base/clock.h"
#include "common/base/oom.h"
#include "common/text/time_text.h"
#include "replica/ctl/lib/client/live.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"
#include "replica/ctl/lib/exec_user_command.h"
#include "replica/ctl/lib/interrupt.h"

enum {
    POLL_MS = 200, /* base interval between polls of the notes */
    /* Polling takes the node's time away from calls, so the interval grows by 1 ms for
     * each NOTES_PER_MS notes. */
    NOTES_PER_MS = 10,
    TIMEOUT_MS = 3000, /* timeout for a response from the node */
    /* Exponential backoff before a failed command is run again: the first delay and the
     * maximum. */
    RETRY_FIRST_MS = 1000,
    RETRY_MAX_MS = 60000,
};

/* A note that exists, or whose deletion has not been reported yet. */
struct watched_note {
    /* The note's key ("" if it has none) and its value ("" if the note does not
     * exist). */
    char *of, *value;
    char *reported;     /* the value reported last; NULL if none has been */
    unsigned last_poll; /* number of the last poll that returned this note */
    /* After a failure, the earliest clock_mono_ms() at which the command may run
     * again. */
    uint64_t retry_at_ms;
    unsigned backoff_ms; /* current retry delay; 0 unless the command's last run failed */
    UT_hash_handle hh;
};

struct watch {
    struct ctl *ctl;
    const char *name, *command;
    struct live live;
    struct watched_note *notes;
    unsigned poll_count;
};

/* ---- polling ---- */

static void remove_note(struct watch *w, struct watched_note *entry)
{
    HASH_DEL(w->notes, entry);
    free(entry->of);
    free(entry->value);
    free(entry->reported);
    free(entry);
}

static void set_text(char **text, const char *to)
{
    free(*text);
    *text = oom_checked(strdup(to));
}

/* Returns the entry for the key `of`, creating it if necessary. */
static struct watched_note *find_or_add_note(struct watch *w, const char *of)
{
    struct watched_note *entry;

    HASH_FIND_STR(w->notes, of, entry);
    if (entry != NULL)
        return entry;
    entry = oom_checked(calloc(1, sizeof *entry));
    set_text(&entry->of, of);
    set_text(&entry->value, "");
    HASH_ADD_KEYPTR(hh, w->notes, entry->of, strlen(entry->of), entry);
    oom_check(entry->hh.tbl != NULL);
    return entry;
}

static void update_note(struct watch *w, const json_t *note)
{
    struct watched_note *entry = find_or_add_note(w, json_get_text(note, "of", ""));

    set_text(&entry->value, json_get_text(note, "value", ""));
    entry->last_poll = w->poll_count;
}

/* Fetches all watched notes, and clears the value of those that have disappeared. Returns
 * false if the listing is incomplete. */
static bool poll_notes(struct watch *w)
{
    json_t *page = NULL, *previous;
    const json_t *note;
    struct watched_note *entry, *next;
    size_t i;

    w->poll_count++;
    do {
        previous = page;
        page = live_ask(&w->live, listing_request("notes", w->name, previous));
        json_decref(previous);
        json_array_foreach(json_object_get(page, "notes"), i, note) update_note(w, note);
    } while (page != NULL && json_get_true(page, "more") && !interrupt_seen());
    json_decref(page);
    if (page == NULL || interrupt_seen())
        return false;
    HASH_ITER(hh, w->notes, entry, next)
    {
        if (entry->last_poll != w->poll_count)
            set_text(&entry->value, "");
    }
    return true;
}

/* ---- notification ---- */

static void print_change(const struct watch *w, const struct watched_note *entry)
{
    char when[TIME_TEXT_SIZE];

    if (w->ctl->json) {
        ctl_print_json_new(json_pack(
            "{s:I, s:s, s:s*, s:o}", "time_ms", (json_int_t)clock_wall_ms(), "name",
            w->name, "of", entry->of[0] != '\0' ? entry->of : NULL, "value",
            entry->value[0] != '\0' ? json_string(entry->value) : json_null()));
        return;
    }
    time_text_plain(clock_wall_ms(), when);
    printf("%s %s ", when, w->name);
    for (int at = ctl_print_key(entry->of); at < 20; at++)
        putchar(' ');
    ctl_print_line(" ", entry->value);
}

/* Runs the user's command for a changed note. If it fails, schedules a retry and returns
 * false. */
static bool run_command(const struct watch *w, struct watched_note *entry)
{
    char error[EXEC_ERROR_SIZE];
    const unsigned next_backoff_ms =
        entry->backoff_ms == 0 ? RETRY_FIRST_MS : 2 * entry->backoff_ms;
    bool ok;

    setenv("TALLY_NOTE", w->name, 1);
    setenv("TALLY_OF", entry->of, 1);
    setenv("TALLY_VALUE", entry->value, 1);
    ok = exec_shell_command(w->command, w->ctl->cwd, error);
    entry->backoff_ms = ok                               ? 0
                        : next_backoff_ms < RETRY_MAX_MS ? next_backoff_ms
                                                         : RETRY_MAX_MS;
    entry->retry_at_ms = clock_mono_ms() + entry->backoff_ms;
    if (!ok)
        ctl_complain("the command for %s%s%s %s: trying again in %u s", w->name,
                     entry->of[0] != '\0' ? " of " : "", entry->of, error,
                     entry->backoff_ms / 1000);
    return ok;
}

static void report_change(struct watch *w, struct watched_note *entry)
{
    if (w->command != NULL) {
        if (clock_mono_ms() < entry->retry_at_ms || !run_command(w, entry))
            return;
    } else if (entry->reported != NULL || entry->value[0] != '\0') {
        print_change(w, entry);
    }
    set_text(&entry->reported, entry->value);
}

static void report_changes(struct watch *w)
{
    struct watched_note *entry, *next;

    HASH_ITER(hh, w->notes, entry, next)
    {
        if (interrupt_seen() || ctl_out_broken())
            return;
        if (entry->reported == NULL || strcmp(entry->reported, entry->value) != 0)
            report_change(w, entry);
        if (entry->reported != NULL && entry->reported[0] == '\0' &&
            entry->value[0] == '\0' && entry->of[0] != '\0')
            remove_note(w, entry);
    }
}

/* ---- main loop ---- */

/* Polls once and reports the changes. Returns the delay until the next poll, in
 * milliseconds. */
static unsigned poll_and_report(struct watch *w)
{
    if (w->live.lost)
        json_decref(live_status(&w->live));
    if (!w->live.lost && poll_notes(w)) {
        report_changes(w);
        errno = 0;
        /* If the flush fails, ctl_out_broken() is called only to save errno. */
        if (fflush(stdout) != 0)
            (void)ctl_out_broken();
    }
    live_report_outage(&w->live);
    return w->live.lost ? w->live.pause_ms
                        : POLL_MS + HASH_COUNT(w->notes) / NOTES_PER_MS;
}

enum ctl_exit watch_notes(struct ctl *ctl, const char *name, const char *command)
{
    struct watch w = {.ctl = ctl,
                      .name = name,
                      .command = command,
                      .live = {.node = &ctl->node, .wait_ms = TIMEOUT_MS}};
    struct pollfd out = {.fd = STDOUT_FILENO};

    interrupt_catch();
    /* Always track the note whose key is empty, so that the user's command runs at
     * startup even if that note does not exist. The command may have stale state to
     * reset, such as a phone's lamp that is still on. */
    (void)find_or_add_note(&w, "");
    /* Besides an interrupt, the loop ends when standard output is closed. */
    while (!interrupt_seen() && !ctl_out_broken())
        if (poll(&out, 1, (int)poll_and_report(&w)) > 0 &&
            (out.revents & (POLLERR | POLLNVAL)) != 0)
            break;
    while (w.notes != NULL)
        remove_note(&w, w.notes);
    return CTL_OK;
}
