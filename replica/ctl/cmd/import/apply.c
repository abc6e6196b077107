/* replica/ctl/cmd/import/apply.c: Applies the totals of an import file to the node, in
 * batches.
 * Importing a line is idempotent, even while calls are being counted, for two reasons. A
 * counter that has already reached the line's total is left alone. And a correction's id
 * is derived from the counter's name and the resulting total, so the node counts it once
 * even if it is resubmitted before the first response. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/oom.h"
#include "replica/control/control.h"
#include "replica/ctl/cmd/import/import.h"
#include "replica/ctl/cmd/set.h"
#include "replica/ctl/lib/client/batch.h"
#include "replica/ctl/lib/client/total_correction.h"
#include "replica/ctl/lib/history/progress.h"
#include "replica/ctl/lib/interrupt.h"
#include "replica/ctl/lib/operation.h"

/* Lines per batch. A batch needs no more disk syncs than a single line, so it does not
 * slow down calls. */
enum { BATCH_SIZE = CONTROL_NAMES_MAX };

struct batch {
    struct import_entry *entry[BATCH_SIZE];
    struct ctl_batch_item correction[BATCH_SIZE];
    size_t count;
};

void import_reject(struct import_entry *entry, const char *error)
{
    entry->error = oom_checked(strdup(error));
}

/* ---- current totals ---- */

/* Reads the current total of each counter in the batch. The response lists the counters
 * in request order, omitting those that do not exist. */
static enum ctl_exit read_totals(struct ctl *ctl, const struct batch *b)
{
    json_auto_t *response = NULL;
    json_t *names = json_array();
    enum ctl_exit code;
    size_t found = 0;

    for (size_t i = 0; i < b->count; i++)
        json_array_append_new(names, json_string(b->entry[i]->name));
    code = correction_read_totals(ctl, names, &response);
    if (code != CTL_OK)
        return code;
    for (size_t i = 0; i < b->count; i++) {
        const json_t *counter =
            json_array_get(json_object_get(response, "counters"), found);
        bool exists = counter != NULL &&
                      strcmp(json_get_text(counter, "name", ""), b->entry[i]->name) == 0;

        b->entry[i]->old_total = exists ? json_get_number(counter, "total") : 0;
        found += exists;
    }
    return CTL_OK;
}

static void reject_too_large(struct import_entry *e)
{
    char error[128];

    snprintf(error, sizeof error,
             "one import can add at most %" PRId64
             " to a counter, and this one is at %" PRId64,
             (int64_t)SET_CORRECTIONS_MAX * INT32_MAX, e->old_total);
    import_reject(e, error);
}

/* Reduces the batch to the lines whose counters need a correction, and marks the others
 * as done. */
static void filter_batch(const struct import *import, struct batch *b)
{
    size_t count = 0;

    for (size_t i = 0; i < b->count; i++) {
        struct import_entry *e = b->entry[i];

        e->new_total = e->old_total;
        if (e->old_total < e->target && !set_is_within_reach(e->old_total, e->target))
            reject_too_large(e);
        else if (e->old_total < e->target && import->dry_run)
            e->new_total = e->target;
        if (e->error == NULL && e->new_total < e->target)
            b->entry[count++] = e;
        else
            e->done = true;
    }
    b->count = count;
}

/* ---- corrections ---- */

/* Returns the total that the next correction should reach. Intermediate totals lie a
 * multiple of INT32_MAX below the target, whatever the starting total, so every run
 * derives the same correction ids. */
static int64_t next_total(const struct import_entry *e)
{
    return e->target - (e->target - e->new_total - 1) / INT32_MAX * INT32_MAX;
}

static struct msg_request make_request(const struct import *import,
                                       const struct import_entry *e)
{
    const int64_t total = next_total(e);
    struct msg_request request =
        correction_request(e->name, (int32_t)(total - e->new_total), import->reason);
    char text[40];
    int len = snprintf(text, sizeof text, "import\n%" PRId64, total);

    correction_skip_final_wait(&request);
    request.id = id_of_text(e->name, request.name_len, text, (size_t)len);
    id_mark_correction(&request.id);
    return request;
}

/* Handles a correction that an earlier or concurrent import has already applied: rereads
 * the total, and rejects the line if the counter has been lowered since. */
static enum ctl_exit handle_already_applied(struct ctl *ctl, struct import_entry *e)
{
    const int64_t total = next_total(e);
    enum ctl_exit code = correction_read_total(ctl, e->name, &e->new_total);
    char error[NAME_MAX_BYTES + 128];

    if (code != CTL_OK || e->new_total >= total)
        return code;
    snprintf(
        error, sizeof error,
        "already imported, but the counter has been lowered since; run: tallyctl set %s "
        "%" PRId64,
        e->name, e->target);
    import_reject(e, error);
    return CTL_OK;
}

static enum ctl_exit handle_response(struct ctl *ctl, struct import_entry *e,
                                     const struct ctl_batch_item *item)
{
    const struct msg_response *response = &item->response;

    if (response->repeat && response->status != STATUS_UNKNOWN)
        return handle_already_applied(ctl, e);
    if (status_has_number(response->status)) {
        e->new_total = response->total;
        return CTL_OK;
    }
    if (response->status == STATUS_DENIED) {
        import_reject(e, correction_strerror(&item->request, response));
        return CTL_OK;
    }
    ctl_complain("line %u: %s", e->line, correction_strerror(&item->request, response));
    return CTL_FAILED;
}

/* Submits one correction per line. Lines that need further corrections stay in the batch.
 * Stops at the first failure that is not specific to one counter, since the remaining
 * lines would fail the same way. */
static enum ctl_exit submit_corrections(struct ctl *ctl, const struct import *import,
                                        struct batch *b)
{
    enum ctl_exit code;
    size_t left = 0;

    for (size_t i = 0; i < b->count; i++)
        b->correction[i].request = make_request(import, b->entry[i]);
    code = ctl_batch_submit(b->correction, b->count);
    for (size_t i = 0; i < b->count && code == CTL_OK; i++) {
        struct import_entry *e = b->entry[i];

        code = handle_response(ctl, e, &b->correction[i]);
        e->done = code == CTL_OK && (e->error != NULL || e->new_total >= e->target);
        if (!e->done)
            b->entry[left++] = e;
    }
    b->count = left;
    return code;
}

static enum ctl_exit apply_batch(struct ctl *ctl, const struct import *import,
                                 struct batch *b)
{
    enum ctl_exit code = b->count > 0 ? read_totals(ctl, b) : CTL_OK;

    if (code == CTL_OK)
        filter_batch(import, b);
    while (code == CTL_OK && b->count > 0)
        code = interrupt_seen() ? CTL_FAILED : submit_corrections(ctl, import, b);
    return code;
}

enum ctl_exit import_apply(struct ctl *ctl, struct import *import)
{
    struct progress progress = progress_begin("import", import->file.document.len);
    struct batch *b = oom_checked(malloc(sizeof *b));
    enum ctl_exit code = CTL_OK;
    size_t next = 0;

    ctl_operation_is_import();
    interrupt_catch();
    while (code == CTL_OK && next < import->count && !interrupt_seen()) {
        const size_t first = next;

        for (b->count = 0; next < import->count && b->count < BATCH_SIZE; next++) {
            struct import_entry *e = &import->entry[next];

            e->done = e->error != NULL || e->is_sum;
            if (!e->done)
                b->entry[b->count++] = e;
        }
        code = apply_batch(ctl, import, b);
        progress_advance(&progress,
                         (next - first) * (import->file.document.len / import->count));
    }
    progress_end(&progress);
    free(b);
    return next < import->count && code == CTL_OK ? CTL_FAILED : code;
}
