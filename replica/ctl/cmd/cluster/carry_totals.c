/* replica/ctl/cmd/cluster/carry_totals.c: the totals of a node that has counted alone, and their way into the cluster. */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "replica/cluster/files.h"
#include "replica/cluster/join.h"
#include "replica/ctl/cmd/cluster/cluster.h"
#include "replica/ctl/lib/client/batch.h"
#include "replica/ctl/lib/client/correction.h"
#include "replica/dir/dir.h"

enum { TOGETHER = CONTROL_NAMES_MAX }; /* corrections that are asked for at once */

/* last: the name of the last one. */
typedef enum ctl_exit page_fn(void *arg, const json_t *counters, const char *last);

/* Give the counters of a node to fn, TOGETHER at a time, and sum them up. after: it begins behind this name, and moves it on. */
static enum ctl_exit each_page(struct ctl_node *node, char after[NAME_MAX_BYTES + 1],
                               struct cluster_totals *totals, page_fn *fn, void *arg)
{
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
            snprintf(after, NAME_MAX_BYTES + 1, "%s", json_get_text(counter, "name", ""));
            totals->counters++;
            if (__builtin_add_overflow(totals->sum, json_get_number(counter, "total"),
                                       &totals->sum))
                totals->sum = INT64_MAX;
        }
        more = json_get_true(page, "more");
        if (fn != NULL)
            code = fn(arg, counters, after);
        json_decref(page);
    }
    return code;
}

enum ctl_exit cluster_sum_totals(struct ctl *ctl, struct cluster_totals *totals)
{
    char after[NAME_MAX_BYTES + 1] = "";

    return each_page(&ctl->node, after, totals, NULL, NULL);
}

/* ---- adding ---- */

struct adding {
    char cluster[ID_HEX + 1]; /* of what was set aside */
    const char *joined;       /* the id of the cluster that the node is in now */
    char mark
        [ENTRY_MARK_SIZE]; /* the file ENTRY_TO_ADD, with the last name that was added */
    struct asked asked[TOGETHER];
    size_t count;
};

static enum ctl_exit ask_gathered(struct adding *a)
{
    enum ctl_exit code = a->count > 0 ? ctl_ask_many(a->asked, a->count) : CTL_FINE;

    for (size_t i = 0; i < a->count && code == CTL_FINE; i++) {
        const struct asked *one = &a->asked[i];

        if (status_has_number(one->response.status))
            continue;
        ctl_complain("%.*s: %s. Run this command again to go on",
                     (int)one->request.name_len, one->request.name,
                     correct_refusal(one->response.status));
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
        struct msg_request request =
            correct_request(name, (int32_t)part, "counted before the node joined");
        char text[80];
        const int len =
            snprintf(text, sizeof text, "join\n%s\n%" PRId64, a->cluster, total);

        correct_need_no_number(&request);
        request.id = id_of_text(name, request.name_len, text, (size_t)len);
        id_mark_correction(&request.id);
        a->asked[a->count++] = (struct asked){.request = request};
        total -= part;
        if (a->count == TOGETHER)
            code = ask_gathered(a);
    }
    return code;
}

/* The node remembers ids only for a while. So a repeat goes on behind the last page that was done. */
static enum ctl_exit add_page(void *arg, const json_t *counters, const char *last)
{
    struct adding *a = arg;
    enum ctl_exit code = CTL_FINE;

    for (size_t i = 0; i < json_array_size(counters) && code == CTL_FINE; i++) {
        const json_t *counter = json_array_get(counters, i);

        code = add_total(arg, json_get_text(counter, "name", ""),
                         json_get_number(counter, "total"));
    }
    if (code == CTL_FINE)
        code = ask_gathered(a);
    if (code == CTL_FINE && state_dir_put(a->mark, last, strlen(last)) != ERR_OK) {
        ctl_complain(
            "%s cannot be written: is the disk full? Run this command again to go on",
            a->mark);
        code = CTL_NOT_FINE;
    }
    return code;
}

/* The first request reads the folder's files into memory. After it, the working directory is the running node's again. */
static enum ctl_exit add_folder(const char *folder, struct adding *a,
                                struct cluster_totals *added)
{
    const int here = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum ctl_exit code = CTL_NOT_FINE;
    struct ctl_node old = {.running = false};
    json_t *status = NULL;
    char after[NAME_MAX_BYTES + 1] = "";
    size_t len;
    const bool read = files_read(a->mark, after, NAME_MAX_BYTES, &len) == ERR_OK &&
                      ctl_node_open(&old, folder, "") == ERR_OK &&
                      ctl_ask(&old, ctl_plain_request("status"), &status) == ERR_OK;

    snprintf(a->cluster, sizeof a->cluster, "%s", json_get_text(status, "cluster", ""));
    /* A node that was removed from this very cluster brings nothing that the cluster has not counted. */
    if (fchdir(here) == 0 && read)
        code = strcmp(a->cluster, a->joined) == 0
                   ? CTL_FINE
                   : each_page(&old, after, added, add_page, a);
    json_decref(status);
    ctl_node_close(&old);
    close(here);
    return code;
}

enum ctl_exit cluster_add_totals(const json_t *status, struct cluster_totals *added)
{
    static struct adding a;
    char folder[ENTRY_ASIDE_SIZE];
    enum ctl_exit code = CTL_FINE;

    a.joined = json_get_text(status, "cluster", "none");
    while (code == CTL_FINE && entry_find_to_add(folder, a.mark)) {
        code = add_folder(folder, &a, added);
        if (code == CTL_FINE && unlink(a.mark) != 0) {
            err_errno("remove", a.mark);
            code = CTL_NOT_FINE;
        }
        sync(); /* The mark must not come back after a power cut. */
    }
    return code;
}
