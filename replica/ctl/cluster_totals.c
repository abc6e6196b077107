/* replica/ctl/cluster_totals.c: the totals of a node that has counted alone, and their way into the cluster. */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "replica/cluster_entry.h"
#include "replica/ctl/ask_many.h"
#include "replica/ctl/cluster.h"
#include "replica/ctl/correct.h"

enum { TOGETHER = CONTROL_NAMES_MAX }; /* corrections that are asked for at once */

typedef enum ctl_exit page_fn(void *arg, const json_t *counters);

/* Give all counters of a node to fn, TOGETHER at a time, and sum them up. */
static enum ctl_exit each_page(struct ctl_node *node, struct cluster_totals *totals,
                               page_fn *fn, void *arg)
{
    char after[NAME_MAX_BYTES + 1] = "";
    enum ctl_exit code = CTL_FINE;

    for (bool more = true; more && code == CTL_FINE;) {
        const json_t *counters, *counter;
        json_t *page;
        size_t i;

        if (ctl_ask(node,
                    json_pack("{s:s, s:s, s:i, s:b}", "do", "counters", "after", after,
                              "limit", (int)TOGETHER, "all", 1),
                    &page) != ERR_OK)
            return CTL_NOT_FINE;
        counters = json_object_get(page, "counters");
        json_array_foreach(counters, i, counter)
        {
            snprintf(after, sizeof after, "%s", member_text(counter, "name", ""));
            totals->counters++;
            if (__builtin_add_overflow(totals->sum, member_number(counter, "total"),
                                       &totals->sum))
                totals->sum = INT64_MAX;
        }
        more = member_true(page, "more");
        if (fn != NULL)
            code = fn(arg, counters);
        json_decref(page);
    }
    return code;
}

enum ctl_exit cluster_sum_totals(struct ctl *ctl, struct cluster_totals *totals)
{
    return each_page(&ctl->node, totals, NULL, NULL);
}

/* ---- adding ---- */

struct adding {
    char cluster[ID_HEX + 1]; /* of what was set aside */
    struct asked asked[TOGETHER];
    size_t count;
};

static enum ctl_exit ask_gathered(struct adding *a)
{
    enum ctl_exit code = a->count > 0 ? ctl_ask_many(a->asked, a->count) : CTL_FINE;

    for (size_t i = 0; i < a->count && code == CTL_FINE; i++) {
        const struct asked *one = &a->asked[i];

        if (status_has_number(one->answer.status))
            continue;
        ctl_complain("%.*s: %s. Run this command again to go on", (int)one->ask.name_len,
                     one->ask.name, correct_refusal(one->answer.status));
        code = CTL_NOT_FINE;
    }
    a->count = 0;
    return code;
}

/* A correction's id is made of what it adds, so the node counts it once, however often it is asked for. */
static enum ctl_exit add_total(struct adding *a, const char *name, int64_t total)
{
    enum ctl_exit code = CTL_FINE;

    while (total != 0 && code == CTL_FINE) {
        const int64_t part = total > INT32_MAX    ? INT32_MAX
                             : total < -INT32_MAX ? -INT32_MAX
                                                  : total;
        struct msg_ask ask =
            correct_request(name, (int32_t)part, "counted before the node joined");
        char text[80];
        const int len =
            snprintf(text, sizeof text, "join\n%s\n%" PRId64, a->cluster, total);

        correct_need_no_number(&ask);
        ask.id = id_of_text(name, ask.name_len, text, (size_t)len);
        id_mark_correction(&ask.id);
        a->asked[a->count++] = (struct asked){.ask = ask};
        total -= part;
        if (a->count == TOGETHER)
            code = ask_gathered(a);
    }
    return code;
}

static enum ctl_exit add_page(void *arg, const json_t *counters)
{
    enum ctl_exit code = CTL_FINE;

    for (size_t i = 0; i < json_array_size(counters) && code == CTL_FINE; i++) {
        const json_t *counter = json_array_get(counters, i);

        code = add_total(arg, member_text(counter, "name", ""),
                         member_number(counter, "total"));
    }
    return code == CTL_FINE ? ask_gathered(arg) : code;
}

/* The first request reads the folder's files into memory. After it, the working directory is the running node's again. */
static enum ctl_exit add_folder(const char *folder, struct adding *a,
                                struct cluster_totals *added)
{
    const int here = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum ctl_exit code = CTL_NOT_FINE;
    struct ctl_node old;
    json_t *status = NULL;
    const bool read = ctl_node_open(&old, folder, "") == ERR_OK &&
                      ctl_ask(&old, ctl_plain_request("status"), &status) == ERR_OK;

    snprintf(a->cluster, sizeof a->cluster, "%s", member_text(status, "cluster", ""));
    if (fchdir(here) == 0 && read)
        code = each_page(&old, added, add_page, a);
    json_decref(status);
    ctl_node_close(&old);
    close(here);
    return code;
}

enum ctl_exit cluster_add_totals(struct cluster_totals *added)
{
    char folder[ENTRY_ASIDE_SIZE], mark[ENTRY_ASIDE_SIZE + sizeof ENTRY_TO_ADD];
    struct adding *a = calloc(1, sizeof *a);
    enum ctl_exit code = a != NULL ? CTL_FINE : CTL_NOT_FINE;

    for (unsigned i = 1; i < ENTRY_ASIDES_MAX && code == CTL_FINE; i++) {
        entry_aside_name(i, folder);
        snprintf(mark, sizeof mark, "%s/" ENTRY_TO_ADD, folder);
        if (access(mark, F_OK) != 0)
            continue;
        code = add_folder(folder, a, added);
        if (code == CTL_FINE && unlink(mark) != 0) {
            err_errno("remove", mark);
            code = CTL_NOT_FINE;
        }
        sync(); /* The mark must not come back once the node has forgotten the ids. */
    }
    free(a);
    return code;
}
