#include "replica/ctl/cmd/notes/import.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/request/key.h"
#include "common/request/note_validation.h"
#include "common/request/refusal.h"
#include "replica/ctl/cmd/notes/forget.h"
#include "replica/ctl/cmd/notes/notes_file.h"
#include "replica/ctl/cmd/notes/replace.h"
#include "replica/ctl/lib/client/batch.h"
#include "replica/ctl/lib/history/progress.h"
#include "replica/ctl/lib/input/datetime.h"
#include "replica/ctl/lib/input/read_file.h"
#include "replica/ctl/lib/interrupt.h"
#include "replica/output/json_text.h"

enum {
    BATCH_SIZE = MSG_ITEMS_MAX, /* lines per batch */
    WARNINGS_MAX = 10,
};

/* One line of the import file. The line's request points into this struct. */
struct line {
    struct notes_file_row row;
    struct verb_args given;
    char error[VERB_ERROR_SIZE]; /* why the line is rejected; "" if it is accepted */
    bool expired;
    /* the line's request and response; NULL if the line is rejected or skipped */
    struct ctl_batch_item *item;
    char old_value[TEXT_MAX_BYTES + 1];
};

struct import {
    struct ctl *ctl;
    bool dry_run;
    /* the node's country calling code, for phone_parse(); 0 if unknown */
    unsigned country;
    struct notes_file rows;
    /* the current batch: BATCH_SIZE elements, `count` of them in use */
    struct line *lines;
    /* one request to the node for each valid line of the batch; `accepted` is their
     * number */
    struct ctl_batch_item *items;
    size_t count, accepted;
    size_t written, rejected;       /* line counts over all batches */
    size_t expired;                 /* the rejected lines whose expiry time has passed */
    struct replacement replacement; /* its name is NULL without --replace */
    size_t deleted, warnings;
};

/* ---- input ---- */

static struct voter_text text_of(const struct import *import, struct slice text)
{
    return (struct voter_text){.at = text.len > 0 ? text.at : NULL,
                               .len = text.len,
                               .from = VOTER_FROM_USER,
                               .country = import->country};
}

static bool parse_expiry(const struct import *import, struct line *l,
                         struct msg_request *request)
{
    const uint64_t now_ms = clock_wall_ms();
    const bool utc = import->ctl->cmdline->option[CTL_OPT_UTC] != NULL;
    uint64_t ends_ms = 0;
    const char *error = datetime_parse(l->row.until.at, utc, now_ms, &ends_ms);

    if (error != NULL)
        snprintf(l->error, sizeof l->error, "invalid expiry time %.64s: %s",
                 l->row.until.at, error);
    else if (ends_ms <= now_ms)
        snprintf(l->error, sizeof l->error,
                 "it has already expired: column %zu says %.64s",
                 import->rows.columns.until + 1, l->row.until.at);
    else /* A date such as 9999-12-31 means "never". */
        request->for_ms = ends_ms - now_ms <= NOTE_FOR_MAX_MS ? ends_ms - now_ms : 0;
    l->expired = error == NULL && ends_ms <= now_ms;
    return l->error[0] == '\0';
}

/* Builds the request that writes the line's note. Returns false if the line is
 * rejected or skipped. */
static bool make_request(const struct import *import, struct line *l,
                         struct msg_request *request)
{
    l->error[0] = l->old_value[0] = '\0';
    l->expired = false;
    if (l->row.skipped != NULL)
        return false;
    if (l->row.error != NULL) {
        snprintf(l->error, sizeof l->error, "%s", l->row.error);
        return false;
    }
    l->given = (struct verb_args){.name = text_of(import, l->row.name),
                                  .value = text_of(import, l->row.value)};
    l->given.option[VERB_OPTION_OF] = text_of(import, l->row.of);
    if (import->rows.format == NOTES_FILE_EXPORT)
        l->given.option[VERB_OPTION_OF].from = VOTER_FROM_LISTING;
    if (!verb_parse_request(&verb_specs[VERB_REMEMBER], VERB_IN_CTL, &l->given, request,
                            l->error))
        return false;
    randombytes_buf(&request->id, sizeof request->id);
    key_mark_id(request);
    return l->row.until.len == 0 || parse_expiry(import, l, request);
}

static void read_batch(struct import *import)
{
    import->count = import->accepted = 0;
    while (import->count < BATCH_SIZE &&
           notes_file_next(&import->rows, &import->lines[import->count].row)) {
        struct line *l = &import->lines[import->count++];

        l->item = &import->items[import->accepted];
        if (make_request(import, l, &l->item->request))
            import->accepted++;
        else
            l->item = NULL;
    }
}

/* ---- requests ---- */

static void report_failure(const struct line *l)
{
    const struct ctl_batch_item *item = l->item;
    static const struct refusal_wording wording = {
        .unknown = "the node did not say whether it wrote this",
        .unchanged = "nothing was written: "};
    char text[REFUSAL_TEXT_SIZE];

    ctl_complain("line %u: %s", l->row.line,
                 refusal_format(&wording, &item->request, &item->response, text));
}

/* Sends the node a `verb` request (read or write a note) for every valid line of the
 * batch. Reports only the first failure, since the remaining lines would fail the same
 * way. */
static enum ctl_exit submit_batch(struct import *import, enum verb verb)
{
    enum ctl_exit code = CTL_OK;

    if (import->accepted == 0)
        return CTL_OK;
    for (size_t i = 0; i < import->accepted; i++)
        import->items[i].request.verb = (uint8_t)verb;
    randombytes_buf(&import->items[0].request.correlation_id,
                    sizeof import->items[0].request.correlation_id);
    code = ctl_batch_submit(import->items, import->accepted);
    for (size_t i = 0; i < import->accepted && code == CTL_OK && verb == VERB_REMEMBER;
         i++)
        import->written += status_has_number(import->items[i].response.status);
    for (size_t i = 0; i < import->count && code == CTL_OK; i++) {
        const struct line *l = &import->lines[i];

        if (l->item == NULL || status_has_number(l->item->response.status))
            continue;
        report_failure(l);
        code = CTL_FAILED;
    }
    return code;
}

/* Reads each note's current value, so that the output can show what the import
 * replaces. */
static enum ctl_exit read_old_values(struct import *import)
{
    enum ctl_exit code = submit_batch(import, VERB_RECALL);

    for (size_t i = 0; i < import->count && code == CTL_OK; i++) {
        struct line *l = &import->lines[i];

        if (l->item != NULL)
            snprintf(l->old_value, sizeof l->old_value, "%.*s",
                     l->item->response.text.len,
                     l->item->response.text.len > 0 ? l->item->response.text.bytes : "");
    }
    return code;
}

/* ---- output ---- */

static json_t *json_of_text(const char *text)
{
    return json_of_bytes(text, strlen(text));
}

static void print_json(const struct line *l)
{
    json_t *json = json_pack("{s:I}", "line", (json_int_t)l->row.line);

    if (l->item == NULL) {
        json_object_set_new(json, "error", json_of_text(l->error));
    } else {
        json_object_set_new(json, "name", json_string(l->row.name.at));
        if (l->row.of.len > 0)
            json_object_set_new(json, "of", json_of_text(l->row.of.at));
        json_object_set_new(json, "was", json_of_text(l->old_value));
        json_object_set_new(json, "value", json_of_text(l->row.value.at));
    }
    ctl_print_json_new(json);
}

static void print_key(const char *name, const char *of)
{
    printf("%-20s ", name);
    for (int at = ctl_print_key(of); at < 20; at++)
        putchar(' ');
    putchar(' ');
}

static bool is_prefix(const struct msg_request *request)
{
    const struct msg_text *of = &request->of;

    return of->len > 0 && of->bytes[of->len - 1] == '*' &&
           (of->len == 1 || key_is_phone(of->bytes, of->len, request->country));
}

/* Returns true for a key such as 555-0100 in a list of phone numbers, and for an ambiguous
 * prefix such as 900-*. The key must not be one that is_prefix() accepts. */
static bool is_opaque_number(const struct import *import,
                             const struct msg_request *request)
{
    const struct msg_text *of = &request->of;
    char number[PHONE_SIZE];

    if (import->rows.format != NOTES_FILE_LIST || of->len == 0)
        return false;
    if (of->bytes[of->len - 1] == '*')
        return is_digit(of->bytes[*of->bytes == '(']);
    return import->rows.columns.phones &&
           voter_parse_number(of->bytes, of->len, request->country, number) ==
               VOTER_NUMBER_LOOSE;
}

static void print_text(const struct import *import, const struct line *l)
{
    const struct notes_file_row *row = &l->row;

    if (l->item == NULL) {
        printf("line %u is refused: ", row->line);
        ctl_print_text(l->error, strlen(l->error));
    } else {
        print_key(row->name.at, row->of.at);
        ctl_print_text(row->value.at, row->value.len);
    }
    if (l->item != NULL && row->until.len > 0)
        printf("  until %s", row->until.at);
    if (l->item != NULL && l->old_value[0] != '\0' &&
        strcmp(l->old_value, row->value.at) != 0) {
        fputs("  in place of ", stdout);
        ctl_print_text(l->old_value, strlen(l->old_value));
    }
    if (l->item != NULL && is_prefix(&l->item->request))
        printf("  (line %u is a prefix: recall needs match=prefix)", row->line);
    else if (l->item != NULL && is_opaque_number(import, &l->item->request))
        printf("  (line %u is stored as text: for a phone number, write +COUNTRYCODE)",
               row->line);
    putchar('\n');
}

static void print_batch(struct import *import)
{
    for (size_t i = 0; i < import->count; i++) {
        const struct line *l = &import->lines[i];

        if (l->row.skipped != NULL && import->ctl->json)
            ctl_complain("line %u is skipped: %s", l->row.line, l->row.skipped);
        else if (l->row.skipped != NULL)
            printf("line %u is skipped: %s\n", l->row.line, l->row.skipped);
        else if (import->ctl->json)
            print_json(l);
        else
            print_text(import, l);
        if (l->item != NULL && l->row.warning != NULL &&
            import->warnings++ < WARNINGS_MAX)
            ctl_complain(
                "warning: line %u has %s, and is stored %s%s", l->row.line,
                l->row.warning,
                l->row.warning == notes_file_no_name ? "with the value 1" : "unchanged",
                import->warnings == WARNINGS_MAX ? "; further warnings are omitted" : "");
        import->rejected += l->error[0] != '\0';
        import->expired += l->expired;
    }
    if (import->dry_run)
        import->written += import->accepted;
}

static void print_columns(const struct columns *columns)
{
    if (columns->header_line != 0)
        printf("Line %u is treated as a header.\n", columns->header_line);
    if (!columns->noteworthy)
        return;
    printf("Keys are from column %zu", columns->key + 1);
    if (columns->value != COLUMNS_NONE)
        printf(", values from column %zu", columns->value + 1);
    if (columns->until != COLUMNS_NONE)
        printf(", expiry times from column %zu", columns->until + 1);
    puts(". Any other column is ignored.");
}

static void print_summary(const struct import *import)
{
    if (import->ctl->json)
        return;
    print_columns(&import->rows.columns);
    printf("%zu %s, ", import->written, import->dry_run ? "to write" : "written");
    if (import->replacement.name != NULL)
        printf("%zu %s, ", import->deleted, import->dry_run ? "to delete" : "deleted");
    printf("%zu refused.\n", import->rejected);
    if (import->dry_run && import->written > 0)
        puts("Nothing was written yet: run the same command with --yes.");
}

/* ---- --replace ---- */

/* Reads the whole file for its keys, and rewinds it. */
static enum ctl_exit prepare_replacement(struct import *import)
{
    const struct notes_file start = import->rows;
    bool any_rejected = false;

    for (read_batch(import); import->count > 0; read_batch(import))
        for (size_t i = 0; i < import->count; i++) {
            const struct line *l = &import->lines[i];

            any_rejected = any_rejected || (l->error[0] != '\0' && !l->expired);
            if (l->item != NULL &&
                !replace_keep(&import->replacement, &l->item->request)) {
                ctl_complain("out of memory");
                return CTL_FAILED;
            }
        }
    import->rows = start;
    /* If all lines are rejected, nothing will change, and their errors explain why. */
    return any_rejected && import->replacement.count == 0
               ? CTL_OK
               : replace_check(import->ctl, &import->replacement);
}

/* Selects a stored note for deletion, and prints it, if the file does not have its key. */
static bool select_obsolete(void *arg, const json_t *note)
{
    struct import *import = arg;
    const char *of = json_get_text(note, "of", ""),
               *was = json_get_text(note, "value", "");

    if (!replace_is_obsolete(&import->replacement, note))
        return false;
    if (import->ctl->json) {
        ctl_print_json_new(json_pack("{s:s, s:s*, s:s, s:n}", "name",
                                     import->replacement.name, "of",
                                     *of != '\0' ? of : NULL, "was", was, "value"));
        return true;
    }
    print_key(import->replacement.name, of);
    fputs("(deleted)  in place of ", stdout);
    ctl_print_text(was, strlen(was));
    putchar('\n');
    return true;
}

/* Runs after all writes, so that no key of the file is ever missing. */
static enum ctl_exit delete_obsolete(struct import *import)
{
    if (import->rejected > import->expired) {
        ctl_complain("nothing is deleted, because a refused line may stand for a stored "
                     "note: correct or remove these lines");
        return CTL_FAILED;
    }
    return notes_forget_selected(import->ctl, import->replacement.name, select_obsolete,
                                 import, &import->deleted);
}

/* ---- main loop ---- */

static enum ctl_exit import_batches(struct import *import, size_t len)
{
    struct progress progress = progress_begin("import", len);
    enum ctl_exit code = CTL_OK;
    const char *at = import->rows.lines.at;

    interrupt_catch();
    for (read_batch(import); code == CTL_OK && import->count > 0; read_batch(import)) {
        code = read_old_values(import);
        if (code == CTL_OK && !import->dry_run)
            code = submit_batch(import, VERB_REMEMBER);
        if (code == CTL_OK)
            print_batch(import);
        progress_advance(&progress, (size_t)(import->rows.lines.at - at));
        at = import->rows.lines.at;
        if (code == CTL_OK && (interrupt_seen() || ctl_out_broken())) {
            ctl_complain(
                "stopped after line %u: run the same command again to write all lines",
                import->rows.lines.number);
            code = CTL_FAILED;
        }
    }
    progress_end(&progress);
    return code;
}

/* Fetches the node's country code, which is needed to normalize national phone numbers
 * such as 030 123456. */
static enum ctl_exit fetch_country(struct import *import)
{
    json_t *status;
    enum ctl_exit code = ctl_request(import->ctl, ctl_plain_request("status"), &status);

    if (code != CTL_OK)
        return code;
    import->country =
        (unsigned)json_get_number(json_object_get(status, "settings"), "country");
    json_decref(status);
    return CTL_OK;
}

static enum ctl_exit import_text(struct import *import, const char *name,
                                 const char *text, size_t len)
{
    const char *const *option = import->ctl->cmdline->option;
    const struct columns_options options = {.key = option[CTL_OPT_KEY_COLUMN],
                                            .value = option[CTL_OPT_VALUE_COLUMN],
                                            .now_ms = clock_wall_ms(),
                                            .utc = option[CTL_OPT_UTC] != NULL};
    const char *error = notes_file_init(&import->rows, name, &options, text, len);
    enum ctl_exit code;

    if (error != NULL) {
        ctl_complain("%s", error);
        return CTL_FAILED;
    }
    import->lines = calloc(BATCH_SIZE, sizeof *import->lines);
    import->items = calloc(BATCH_SIZE, sizeof *import->items);
    if (import->lines == NULL || import->items == NULL) {
        ctl_complain("out of memory");
        return CTL_FAILED;
    }
    code = fetch_country(import);
    if (code == CTL_OK && import->replacement.name != NULL)
        code = prepare_replacement(import);
    if (code != CTL_OK)
        return code;
    code = import_batches(import, len);
    /* An export of no notes is valid, and has nothing to write. */
    if (code == CTL_OK && import->written + import->rejected == 0 &&
        (import->rows.format != NOTES_FILE_EXPORT || import->rows.columns.rows > 0)) {
        ctl_complain("the file has no note%s%s", name != NULL ? " named " : "s",
                     name != NULL ? name : "");
        return CTL_FAILED;
    }
    if (code == CTL_OK && import->replacement.name != NULL)
        code = delete_obsolete(import);
    if (code != CTL_UNREACHABLE)
        print_summary(import);
    return code == CTL_OK && import->rejected > 0 ? CTL_FAILED : code;
}

enum ctl_exit notes_import(struct ctl *ctl, const char *name, const char *file)
{
    struct import import = {.ctl = ctl,
                            .dry_run = ctl->cmdline->option[CTL_OPT_YES] == NULL};
    enum ctl_exit code = CTL_FAILED;
    char *text;
    size_t len;

    if (!ctl->node.running) {
        ctl_complain("cannot import notes: the node is not running");
        return CTL_UNREACHABLE;
    }
    if (ctl->cmdline->option[CTL_OPT_REPLACE] != NULL)
        import.replacement.name = name;
    if (read_file_text(ctl, file, &text, &len))
        code = import_text(&import, name, text, len);
    free(import.lines);
    free(import.items);
    free(import.replacement.kept);
    free(text);
    return code;
}
