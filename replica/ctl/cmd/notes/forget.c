#include "replica/ctl/cmd/notes/forget.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/oom.h"
#include "common/request/key.h"
#include "common/request/refusal.h"
#include "common/text/quantity.h"
#include "replica/ctl/lib/client/batch.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"
#include "replica/ctl/lib/history/progress.h"
#include "replica/ctl/lib/interrupt.h"

enum { BATCH_SIZE = MSG_ITEMS_MAX };

struct forget_state {
    const char *name;
    bool dry_run, is_quota;
    char last_of[KEY_ESCAPED_SIZE + 1]; /* ":" and the last key of a quota */
    /* BATCH_SIZE elements, of which the first `count` await submission */
    struct ctl_batch_item *items;
    char (*of)[OF_MAX_BYTES];
    /* `total` is the number of notes deleted so far, or found in a dry run */
    size_t count, total;
    struct progress progress;
    enum ctl_exit code;
};

static void flush_batch(struct forget_state *f)
{
    static const struct refusal_wording wording = {.unknown = "the node did not respond"};
    const size_t count = f->count;

    f->count = 0;
    if (count == 0 || f->code != CTL_OK)
        return;
    f->code = ctl_batch_submit(f->items, count);
    for (size_t i = 0; i < count && f->code == CTL_OK; i++) {
        if (!status_has_number(f->items[i].response.status)) {
            const struct ctl_batch_item *item = &f->items[i];
            char cause[REFUSAL_TEXT_SIZE];

            progress_end(&f->progress);
            ctl_complain(
                "not all %s: %s",
                f->is_quota ? "keys were reset" : "notes were forgotten",
                refusal_format(&wording, &item->request, &item->response, cause));
            f->code = CTL_FAILED;
            return;
        }
        f->total++;
    }
}

static bool add_note(void *arg, const json_t *note)
{
    struct forget_state *f = arg;
    const char *of = json_get_text(note, "of", "");
    struct msg_request *request = &f->items[f->count].request;

    if (f->is_quota) {
        /* The listing also has slots, and an item for each period of a key. */
        if (json_object_get(note, "period") == NULL ||
            (f->last_of[0] != '\0' && strcmp(f->last_of + 1, of) == 0))
            return true;
        snprintf(f->last_of, sizeof f->last_of, ":%s", of);
    }
    progress_advance(&f->progress, 1);
    if (f->dry_run) {
        f->total++;
        return !interrupt_seen();
    }
    *request = (struct msg_request){.verb = VERB_FORGET,
                                    .per = f->is_quota ? PER_ANY : PER_NONE,
                                    .name_len = (uint8_t)strlen(f->name)};
    memcpy(request->name, f->name, request->name_len);
    key_set_listed(request, of, f->of[f->count]);
    randombytes_buf(&request->id, sizeof request->id);
    randombytes_buf(&request->correlation_id, sizeof request->correlation_id);
    if (++f->count == BATCH_SIZE)
        flush_batch(f);
    return f->code == CTL_OK && !interrupt_seen();
}

static enum ctl_exit forget_notes(struct ctl *ctl, struct forget_state *f)
{
    enum ctl_exit code;

    interrupt_catch();
    f->progress = progress_begin(f->dry_run ? "preview" : "delete", 0);
    f->progress.unit = f->is_quota ? "quota keys" : "notes";
    code = listing_each(ctl, f->is_quota ? "limits" : "notes", f->name, add_note, f);
    flush_batch(f);
    progress_end(&f->progress);
    if (code == CTL_OK)
        code = f->code;
    if (code == CTL_OK && interrupt_seen())
        code = CTL_FAILED;
    if (code == CTL_OK && f->total == 0)
        ctl_die(CTL_FAILED, "nothing is stored as %s", f->name);
    if (ctl->json)
        ctl_print_json_new(json_pack("{s:s, s:I, s:b}", "name", f->name, "keys",
                                     (json_int_t)f->total, "changed", !f->dry_run));
    else if (f->is_quota)
        printf("%zu quota key%s %s.\n", f->total, quantity_plural(f->total),
               f->dry_run ? "to reset" : "reset");
    else
        printf("%zu note%s %s.\n", f->total, quantity_plural(f->total),
               f->dry_run ? "to forget" : "forgotten");
    if (f->dry_run && !ctl->json)
        puts("Nothing was changed yet: run the same command with --yes.");
    if (code != CTL_OK)
        ctl_complain("%s",
                     f->dry_run
                         ? "the preview is incomplete"
                         : "stopped early: run the same command again to complete it");
    return code;
}

enum ctl_exit notes_forget_all(struct ctl *ctl, const char *name, bool is_quota)
{
    struct forget_state f = {.name = name,
                             .is_quota = is_quota,
                             .dry_run = ctl->cmdline->option[CTL_OPT_YES] == NULL,
                             .items = oom_checked(calloc(BATCH_SIZE, sizeof *f.items)),
                             .of = oom_checked(calloc(BATCH_SIZE, sizeof *f.of))};
    const enum ctl_exit code = forget_notes(ctl, &f);

    free(f.items);
    free(f.of);
    return code;
}
