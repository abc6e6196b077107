#include "replica/ctl/cmd/notes/forget.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/ctl/lib/client/batch.h"
#include "replica/ctl/lib/client/listing.h"
#include "replica/ctl/lib/interrupt.h"

enum { TOGETHER = MSG_ITEMS_MAX };

struct forgetting {
    const char *name;
    bool dry;
    struct asked *asked; /* TOGETHER of them, of which `count` are to be asked */
    char (*of)[OF_MAX_BYTES];
    size_t count, all; /* all: forgotten, or found */
    enum ctl_exit code;
};

static void ask(struct forgetting *f)
{
    const size_t count = f->count;

    f->count = 0;
    if (count == 0 || f->code != CTL_FINE)
        return;
    f->code = ctl_ask_many(f->asked, count);
    for (size_t i = 0; i < count && f->code == CTL_FINE; i++) {
        if (!status_has_number(f->asked[i].response.status)) {
            ctl_complain("the node did not forget all: it takes no notes now; tallyctl "
                         "status tells why");
            f->code = CTL_NOT_FINE;
            return;
        }
        f->all++;
    }
}

static bool add(void *arg, const json_t *note)
{
    struct forgetting *f = arg;
    const char *of = json_get_text(note, "of", "");
    const size_t len = strlen(of);
    struct msg_request *request = &f->asked[f->count].request;

    if (f->dry) {
        f->all++;
        return !interrupt_seen();
    }
    *request = (struct msg_request){.verb = VERB_FORGET,
                                    .name_len = (uint8_t)strlen(f->name),
                                    .of = {f->of[f->count], (uint8_t)len}};
    memcpy(request->name, f->name, request->name_len);
    memcpy(f->of[f->count], of, len);
    randombytes_buf(&request->id, sizeof request->id);
    randombytes_buf(&request->correlation_id, sizeof request->correlation_id);
    if (++f->count == TOGETHER)
        ask(f);
    return f->code == CTL_FINE && !interrupt_seen();
}

static enum ctl_exit run(struct ctl *ctl, struct forgetting *f)
{
    enum ctl_exit code;

    interrupt_catch();
    code = listing_each(ctl, "notes", f->name, add, f);
    ask(f);
    if (code == CTL_FINE)
        code = f->code;
    if (code == CTL_FINE && f->all == 0) {
        ctl_complain("nothing is stored as %s", f->name);
        return CTL_NOT_FINE;
    }
    printf("%zu notes %s.\n", f->all, f->dry ? "to forget" : "forgotten");
    if (f->dry)
        puts("Nothing was changed yet: run the same command with --yes.");
    return code == CTL_FINE && interrupt_seen() ? CTL_NOT_FINE : code;
}

enum ctl_exit notes_forget(struct ctl *ctl, const char *name)
{
    struct forgetting f = {.name = name,
                           .dry = ctl->words->option[CTL_OPT_YES] == NULL,
                           .asked = calloc(TOGETHER, sizeof *f.asked),
                           .of = calloc(TOGETHER, sizeof *f.of)};
    enum ctl_exit code = CTL_NOT_FINE;

    if (f.asked == NULL || f.of == NULL)
        ctl_complain("out of memory");
    else
        code = run(ctl, &f);
    free(f.asked);
    free(f.of);
    return code;
}
