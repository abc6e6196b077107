/* replica/ctl/cmd/when.c: tallyctl when: waits until a counter has a total, and then runs a command until that succeeds. */
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/ctl/lib/client/live.h"
#include "replica/ctl/lib/client/unknown_name.h"
#include "replica/ctl/lib/ctl.h"
#include "replica/ctl/lib/exec.h"
#include "replica/ctl/lib/interrupt.h"

enum {
    LOOK_MS = 1000, /* between two looks at the counter */
    WAIT_MS = 3000, /* for an answer */
    /* After a command that failed, the next one waits for so long. That doubles each time. */
    AGAIN_FIRST_S = 1,
    AGAIN_MOST_S = 60,
};

struct when {
    const char *name;
    int64_t total;        /* that is waited for */
    char *const *command; /* its words, NULL behind them */
    const char *here;     /* the folder that it runs in; "": not known */
    struct live live;
    bool told_lost;
};

/* Also ends with a signal. */
static void rest(unsigned ms)
{
    (void)poll(NULL, 0, (int)ms);
}

/* ---- the counter ---- */

static void tell_unknown(struct when *w)
{
    const struct unknown_name newcomer = unknown_name_look(w->live.node, w->name);
    const bool meant = newcomer.meant[0] != '\0';

    if (newcomer.is_new)
        ctl_complain("nothing was counted on %s yet: waiting for it%s%s%s", w->name,
                     meant ? ". Did you mean " : "", newcomer.meant, meant ? "?" : "");
}

static void tell_lost(struct when *w)
{
    if (!w->told_lost)
        ctl_complain("the node %s; waiting for it", live_why(&w->live));
    w->told_lost = true;
}

/* The counter's total now. 0: there is no such counter yet, or no answer. */
static int64_t look(struct when *w)
{
    json_t *status = w->live.lost ? live_status(&w->live) : NULL, *counter = NULL;
    int64_t total = 0;

    json_decref(status);
    if (!w->live.lost)
        counter =
            live_ask(&w->live, json_pack("{s:s, s:s}", "do", "get", "name", w->name));
    if (counter != NULL)
        total = json_get_number(counter, "total");
    json_decref(counter);
    if (w->live.lost)
        tell_lost(w);
    else
        w->told_lost = false;
    return total;
}

/* ---- the command ---- */

static void set_number(const char *name, int64_t number)
{
    char text[24];

    snprintf(text, sizeof text, "%" PRId64, number);
    setenv(name, text, 1);
}

static enum ctl_exit tell(const struct when *w, int64_t total)
{
    unsigned again_s = AGAIN_FIRST_S;
    char why[COMMAND_WHY_SIZE];

    setenv("TALLY_COUNTER", w->name, 1);
    set_number("TALLY_TOTAL", total);
    while (!command_run(w->command, w->here, why)) {
        if (interrupt_seen())
            return CTL_NOT_FINE;
        ctl_complain("%.64s %s: trying again in %u s", w->command[0], why, again_s);
        for (unsigned s = 0; s < again_s && !interrupt_seen(); s++)
            rest(1000);
        if (interrupt_seen())
            return CTL_NOT_FINE;
        again_s = 2 * again_s < AGAIN_MOST_S ? 2 * again_s : AGAIN_MOST_S;
    }
    return CTL_FINE;
}

/* ---- both ---- */

static enum ctl_exit run(struct when *w)
{
    int64_t total = look(w);

    if (total == 0 && !w->live.lost)
        tell_unknown(w);
    while (total < w->total) {
        rest(w->live.lost ? w->live.pause_ms : LOOK_MS);
        if (interrupt_seen())
            return CTL_NOT_FINE;
        total = look(w);
    }
    return tell(w, total);
}

static enum ctl_exit when_run(struct ctl *ctl)
{
    char *const *arg = ctl->words->arg;
    unsigned long long total;
    struct when w = {.name = arg[0],
                     .command = arg + 2,
                     .here = ctl->here,
                     .live = {.node = &ctl->node, .wait_ms = WAIT_MS}};

    if (!ctl_check_names(arg, 1))
        return CTL_USAGE;
    if (!ctl_words_number(arg[1], &total))
        return ctl_usage("%.64s: expected a total from 1 on, such as 1000", arg[1]);
    w.total = (int64_t)total;
    interrupt_catch();
    return run(&w);
}

const struct ctl_command ctl_when_command = {
    .name = "when",
    .args = "NAME N -- COMMAND...",
    .least = 3,
    .most = CTL_MANY,
    .line = "run a command once a counter has reached a total",
    .text =
        "It waits until the counter NAME has N or more, also while the node restarts. If\n"
        "the command fails, as where a server is away, it is run again until it ends with\n"
        "0. It finds the counter in $TALLY_COUNTER, and its total in $TALLY_TOTAL.\n"
        "\n"
        "Example: tell somebody that there were 1000 calls\n"
        "  tallyctl when hits 1000 -- curl -f https://radio.example.org/full\n",
    .for_group = true,
    .run = when_run,
};
