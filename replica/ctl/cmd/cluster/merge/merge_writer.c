#include "replica/ctl/cmd/cluster/merge/merge_writer.h"

#include <assert.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/request/carry_msg.h"
#include "common/request/refusal.h"

enum {
    /* A node that has just joined refuses some writes until it has heard from every member. */
    RETRIES = 15,
    RETRY_MS = 200,
    PROGRESS_MS = 2000,
};

/* ---- requests ---- */

static struct msg_text copy_text(char *to, struct msg_text text)
{
    if (text.len > 0)
        memcpy(to, text.bytes, text.len);
    return (struct msg_text){to, text.len};
}

struct msg_request *merge_writer_queue(struct merge_writer *w, uint8_t verb,
                                       struct msg_text name, struct msg_text of,
                                       struct msg_text text)
{
    struct msg_request *request;

    assert(name.len <= NAME_MAX_BYTES && of.len <= OF_MAX_BYTES);
    if (w->count == MERGE_BATCH_MAX)
        merge_writer_flush(w);
    request = &w->batch[w->count].request;
    *request = (struct msg_request){.verb = verb,
                                    .of = copy_text(w->storage[w->count].of, of),
                                    .text = copy_text(w->storage[w->count].text, text)};
    request->name_len = copy_text(request->name, name).len;
    randombytes_buf(&request->id, sizeof request->id);
    w->count++;
    return request;
}

void merge_writer_match_spellings(const struct merge_writer *w,
                                  struct msg_request *request)
{
    request->key_form = KEY_FROM_EXPORT;
    request->country = (uint16_t)ctl_status_country(w->status);
}

static void print_refusal(const struct ctl_batch_item *item)
{
    static const struct refusal_wording wording = {
        .unknown = "the node did not respond", .error = "the node rejected the request"};
    char text[REFUSAL_TEXT_SIZE];

    ctl_complain("cannot store %.*s in the cluster: %s", item->request.name_len,
                 item->request.name,
                 refusal_format(&wording, &item->request, &item->response, text));
}

/* Every request is idempotent, so a retry can repeat all that follow a refused one. */
static bool submit(struct merge_writer *w)
{
    for (size_t done = 0, retries = 0;; retries++, poll(NULL, 0, RETRY_MS)) {
        if (ctl_batch_submit(w->batch + done, w->count - done) != CTL_OK)
            return false;
        while (done < w->count && status_has_number(w->batch[done].response.status))
            done++;
        if (done == w->count)
            return true;
        if (retries == RETRIES || w->batch[done].response.status != STATUS_UNAVAILABLE) {
            print_refusal(&w->batch[done]);
            return false;
        }
    }
}

static void show_progress(struct merge_writer *w)
{
    if (w->cursor <= w->stage.first)
        fprintf(stderr, "Merging %s...\n", w->stage.what);
    else
        fprintf(stderr, "Merging %s: %" PRIu64 " of %" PRIu64 "\n", w->stage.what,
                w->cursor - w->stage.first, w->stage.items);
    w->stage.shown_ms = clock_mono_ms();
}

/* The node's socket has a relative path, and the caller may be inside former_log_read(). */
static bool submit_in_state_dir(struct merge_writer *w)
{
    const int cwd = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool ok;

    if (cwd < 0)
        return err_errno("open", "the state directory") == ERR_OK;
    ok = fchdir(w->log->state_fd) == 0 && submit(w);
    ok = fchdir(cwd) == 0 && ok;
    close(cwd);
    return ok;
}

bool merge_writer_flush(struct merge_writer *w)
{
    w->failed = w->failed || (w->count > 0 && !submit_in_state_dir(w));
    w->count = 0;
    if (!w->failed && w->cursor < w->stage.first + w->stage.items &&
        clock_mono_ms() >= w->stage.shown_ms + PROGRESS_MS)
        show_progress(w);
    return !w->failed;
}

/* Returns the response, which is empty after a failure. */
static struct msg_response request_now(struct merge_writer *w, uint8_t verb,
                                       const char *name, const char *of, const char *text)
{
    merge_writer_flush(w);
    merge_writer_queue(w, verb, phone_text(name), phone_text(of), phone_text(text));
    return merge_writer_flush(w) ? w->batch[0].response : (struct msg_response){0};
}

void merge_writer_recall(struct merge_writer *w, const char *name, const char *of,
                         char value[PHONE_NOTE_SIZE])
{
    const struct msg_text text = request_now(w, VERB_RECALL, name, of, "").text;

    copy_text(value, text);
    value[text.len] = '\0';
}

void merge_writer_remember(struct merge_writer *w, const char *name, const char *of,
                           const char *value)
{
    request_now(w, *value != '\0' ? VERB_REMEMBER : VERB_FORGET, name, of, value);
}

/* ---- numbered items ---- */

void merge_writer_read_cursor(struct merge_writer *w)
{
    w->cursor =
        (uint64_t)request_now(w, VERB_GET, CARRY_CURSOR_QUOTA, w->log->id, "").total;
}

void merge_writer_begin_stage(struct merge_writer *w, const char *what, uint64_t items)
{
    if (w->failed || items == 0 || w->cursor >= w->item + items)
        return;
    w->stage.what = what;
    w->stage.first = w->item;
    w->stage.items = items;
    show_progress(w);
}

bool merge_writer_next_is_due(struct merge_writer *w)
{
    return ++w->item > w->cursor && !w->failed;
}

struct msg_request *merge_writer_carry(struct merge_writer *w, struct msg_text name,
                                       struct msg_text of, struct msg_text record)
{
    struct msg_request *request = merge_writer_queue(w, VERB_CARRY, name, of, record);

    request->old = phone_text(w->log->id);
    request->max = (int64_t)w->item;
    request->amount = (int32_t)(w->item - w->cursor);
    w->cursor = w->item;
    return request;
}

static void move_cursor(struct merge_writer *w)
{
    merge_writer_carry(w, phone_text(CARRY_CURSOR_QUOTA), phone_text(""), phone_text(""));
    merge_writer_flush(w);
}

void merge_writer_commit(struct merge_writer *w)
{
    if (merge_writer_flush(w) && w->cursor < w->item)
        move_cursor(w);
}

void merge_writer_delete_cursor(struct merge_writer *w)
{
    w->item = w->cursor = w->stage.first = w->stage.items = 0;
    move_cursor(w);
}
