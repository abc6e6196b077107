/* replica/ctl/cmd/import/apply.c: gives the totals of a file to the node, many lines at a time.
 * A line can be imported again at any time, also while callers count. First, a counter that is at the line's total or above is
 * left as it is. Second, a correction's id is made of the counter's name and the total that it leads to, so a node counts it
 * once, even if it is asked again before the first answer. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/control/control.h"
#include "replica/ctl/cmd/import/import.h"
#include "replica/ctl/cmd/set.h"
#include "replica/ctl/lib/client/batch.h"
#include "replica/ctl/lib/client/correction.h"
#include "replica/ctl/lib/history/progress.h"
#include "replica/ctl/lib/interrupt.h"

/* Lines that are taken at once. Callers do not notice: the node syncs its disk as often as for one. */
enum { TOGETHER = CONTROL_NAMES_MAX };

struct batch {
    struct entry *entry[TOGETHER];
    struct asked correction[TOGETHER];
    size_t count;
};

bool import_refuse(struct entry *entry, const char *wrong)
{
    entry->wrong = strdup(wrong);
    return entry->wrong != NULL;
}

/* ---- what the node has ---- */

/* The answer has the counters that there are, in the order of the names. */
static enum ctl_exit read_totals(struct ctl *ctl, const struct batch *b)
{
    json_t *names = json_array(), *reply;
    enum ctl_exit code;
    size_t found = 0;

    for (size_t i = 0; i < b->count; i++)
        json_array_append_new(names, json_string(b->entry[i]->name));
    code = ctl_request(
        ctl, json_pack("{s:s, s:o, s:b}", "do", "counters", "names", names, "all", 1),
        &reply);
    if (code != CTL_FINE)
        return code;
    for (size_t i = 0; i < b->count; i++) {
        const json_t *counter = json_array_get(json_object_get(reply, "counters"), found);
        bool is_it = counter != NULL &&
                     strcmp(json_get_text(counter, "name", ""), b->entry[i]->name) == 0;

        b->entry[i]->was = is_it ? json_get_number(counter, "total") : 0;
        found += is_it;
    }
    json_decref(reply);
    return CTL_FINE;
}

static bool refuse_far(struct entry *e)
{
    char wrong[128];

    snprintf(wrong, sizeof wrong,
             "one import adds at most %" PRId64 " to a counter, which is at %" PRId64,
             (int64_t)SET_CORRECTIONS_MAX * INT32_MAX, e->was);
    return import_refuse(e, wrong);
}

/* Leave only the lines whose counters are to be corrected. False without memory. */
static bool keep_lower(const struct import *import, struct batch *b)
{
    size_t count = 0;
    bool memory = true;

    for (size_t i = 0; i < b->count && memory; i++) {
        struct entry *e = b->entry[i];

        e->now = e->was;
        if (e->was < e->total && !set_reaches(e->was, e->total))
            memory = refuse_far(e);
        else if (e->was < e->total && import->dry)
            e->now = e->total;
        if (e->wrong == NULL && e->now < e->total)
            b->entry[count++] = e;
        else
            e->done = memory;
    }
    b->count = count;
    return memory;
}

/* ---- corrections ---- */

/* Returns the total to which the next correction leads. On the way to the line's total all runs stop at the same ones,
 * wherever they begin, so that they ask for the same corrections. */
static int64_t next_total(const struct entry *e)
{
    return e->total - (e->total - e->now - 1) / INT32_MAX * INT32_MAX;
}

static struct msg_request request_of(const struct import *import, const struct entry *e)
{
    const int64_t total = next_total(e);
    struct msg_request request =
        correct_request(e->name, (int32_t)(total - e->now), import->reason);
    char text[40];
    int len = snprintf(text, sizeof text, "import\n%" PRId64, total);

    correct_need_no_number(&request);
    request.id = id_of_text(e->name, request.name_len, text, (size_t)len);
    id_mark_correction(&request.id);
    return request;
}

/* The correction was counted before: in an earlier run, or in one at the same time. */
static enum ctl_exit look_again(struct ctl *ctl, struct entry *e)
{
    const int64_t total = next_total(e);
    enum ctl_exit code = correct_read_total(ctl, e->name, &e->now);
    char wrong[NAME_MAX_BYTES + 128];

    if (code != CTL_FINE || e->now >= total)
        return code;
    snprintf(wrong, sizeof wrong,
             "it was imported before, and the counter was lowered since: tallyctl set %s "
             "%" PRId64,
             e->name, e->total);
    return import_refuse(e, wrong) ? CTL_FINE : CTL_NOT_FINE;
}

static enum ctl_exit take_answer(struct ctl *ctl, struct entry *e,
                                 const struct msg_response *response)
{
    if (response->repeat && response->status != STATUS_UNKNOWN)
        return look_again(ctl, e);
    if (status_has_number(response->status)) {
        e->now = response->total;
        return CTL_FINE;
    }
    if (response->status == STATUS_DENIED)
        return import_refuse(e, correct_refusal(response->status)) ? CTL_FINE
                                                                   : CTL_NOT_FINE;
    ctl_complain("line %u: %s", e->line, correct_refusal(response->status));
    return CTL_NOT_FINE;
}

/* One correction for each line. Those that need more stay in the batch. The first trouble ends it, since the next lines would have
 * the same. */
static enum ctl_exit correct(struct ctl *ctl, const struct import *import,
                             struct batch *b)
{
    enum ctl_exit code;
    size_t left = 0;

    for (size_t i = 0; i < b->count; i++)
        b->correction[i].request = request_of(import, b->entry[i]);
    code = ctl_ask_many(b->correction, b->count);
    for (size_t i = 0; i < b->count && code == CTL_FINE; i++) {
        struct entry *e = b->entry[i];

        code = take_answer(ctl, e, &b->correction[i].response);
        e->done = code == CTL_FINE && (e->wrong != NULL || e->now >= e->total);
        if (!e->done)
            b->entry[left++] = e;
    }
    b->count = left;
    return code;
}

static enum ctl_exit take_batch(struct ctl *ctl, const struct import *import,
                                struct batch *b)
{
    enum ctl_exit code = b->count > 0 ? read_totals(ctl, b) : CTL_FINE;

    if (code == CTL_FINE && !keep_lower(import, b))
        code = CTL_NOT_FINE;
    while (code == CTL_FINE && b->count > 0)
        code = interrupt_seen() ? CTL_NOT_FINE : correct(ctl, import, b);
    return code;
}

enum ctl_exit import_take(struct ctl *ctl, struct import *import)
{
    struct progress progress = progress_begin("import", import->len);
    struct batch *b = malloc(sizeof *b);
    enum ctl_exit code = b != NULL ? CTL_FINE : CTL_NOT_FINE;
    size_t next = 0;

    interrupt_catch();
    while (code == CTL_FINE && next < import->count && !interrupt_seen()) {
        const size_t first = next;

        for (b->count = 0; next < import->count && b->count < TOGETHER; next++) {
            struct entry *e = &import->entry[next];

            e->done = e->wrong != NULL || e->sum;
            if (!e->done)
                b->entry[b->count++] = e;
        }
        code = take_batch(ctl, import, b);
        progress_advance(&progress, (next - first) * (import->len / import->count));
    }
    progress_end(&progress);
    free(b);
    return next < import->count && code == CTL_FINE ? CTL_NOT_FINE : code;
}
