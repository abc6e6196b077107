/* tests/fuzz/fuzz_watcher.c: Feeds the watcher's state machine arbitrary AGI responses and
 * pages of holders. Each command must be one line that an old Asterisk accepts, and must
 * expand nothing but Tally's own expressions. Nothing may be released unless Asterisk
 * has twice given a complete result. */
#include <assert.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "server/watcher/watcher.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_command(const struct agi_text *command)
{
    static const char *const known[] = {"${IMPORT(",
                                        "${GROUP_COUNT(",
                                        "${ISNULL(",
                                        "${SET(",
                                        "${IF(",
                                        "${TALLY_PBX_",
                                        "${ORIGINATE_STATUS}",
                                        "${CHANNELS(castRTP/",
                                        "${TALLY_STRAY_WATCHER}"};
    enum { KNOWN = sizeof known / sizeof *known };

    assert(command->len > 0 && command->len <= AGI_COMMAND_OLD_MAX);
    assert(strlen(command->at) == command->len &&
           strchr(command->at, '\n') == command->at + command->len - 1);
    for (const char *at = command->at; (at = strchr(at, '$')) != NULL; at++) {
        const char *rest;
        size_t i = 0;

        while (i < KNOWN && strncmp(at, known[i], strlen(known[i])) != 0)
            i++;
        assert(i < KNOWN);
        at += strlen(known[i]) - 1;
        rest = at + 1 + strcspn(at + 1, ",(){}$|\"\\");
        assert(i != 0 || strncmp(rest, ",UNIQUEID)}|", 12) == 0 ||
               strncmp(rest, ",TALLY_DIALING)}", 16) == 0 ||
               strncmp(rest, ",DIALSTATUS)}=", 14) == 0 ||
               strncmp(rest, ",TALLY_TAG_0a0b0c0d)}", 21) == 0);
        assert(i != 1 || strncmp(rest, ")}|", 3) == 0);
    }
}

/* Returns an exact-size copy of the next part of the input, which starts with its length. */
static char *read_part(struct reader *r, size_t *len)
{
    char *copy;

    *len = read_u16(r) % MSG_PAGE_MAX;
    *len = *len < r->left ? *len : r->left;
    if ((copy = malloc(*len + 1)) == NULL)
        abort();
    read_copy(r, copy, *len);
    return copy;
}

static void begin_task(struct watcher *w, uint8_t which)
{
    if (which % 4 == 0)
        watcher_begin_watching(w);
    else if (which % 4 == 1)
        watcher_begin_check(w, &(struct msg_request){.name = "t", .name_len = 1});
    else if (which % 4 == 2)
        watcher_begin_open(w, which & 4);
    else
        watcher_begin_tagging(w);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct watcher_link link = {.host = "[::1]:4573"};
    struct watcher *w = sodium_init() >= 0 ? watcher_new(&link, "0a0b0c0d") : NULL;
    struct reader r = reader_of(data, size);
    unsigned complete = 0; /* well-formed results since the last page */

    if (w == NULL || !watcher_set_tag(w, &(struct agi_text){"0123456789ab", 12}))
        abort();
    while (r.left > 0 && !r.bad) {
        const struct watcher_todo todo = watcher_next(w);
        const uint8_t how = read_u8(&r);
        size_t len;
        char *part = read_part(&r, &len);

        if (todo.what == WATCHER_IDLE) {
            begin_task(w, how);
        } else if (todo.what == WATCHER_WAIT) {
            assert(todo.ms > 0);
            watcher_on_wait_over(w);
        } else if (todo.what == WATCHER_COMMAND) {
            check_command(&todo.command);
            complete += how == 0 && len > 1 && part[len - 2] == '|';
            watcher_on_agi_response(w,
                                    &(struct agi_response){.code = how == 0 ? 200 : 510,
                                                           .value = {part, len}});
        } else {
            if (todo.request->amount == WATCH_RELEASE)
                assert(complete >= 2 && todo.request->text.len % WATCH_HASH_BYTES == 0);
            else
                complete = 0;
            watcher_on_response(w, &(struct msg_response){
                                       .status = (enum status)(1 + how % STATUS_ERROR),
                                       .number = how / STATUS_ERROR,
                                       .page = {(const uint8_t *)part, (uint16_t)len}});
        }
        free(part);
    }
    (void)watcher_on_close(w);
    watcher_free(w);
    return 0;
}
