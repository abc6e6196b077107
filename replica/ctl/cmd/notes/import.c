#include "replica/ctl/cmd/notes/import.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "replica/ctl/cmd/notes/notes_file.h"
#include "replica/ctl/lib/client/batch.h"
#include "replica/ctl/lib/history/progress.h"
#include "replica/ctl/lib/input/datetime.h"
#include "replica/ctl/lib/input/read_file.h"
#include "replica/ctl/lib/interrupt.h"

enum { TOGETHER = MSG_ITEMS_MAX }; /* lines that are taken at once */

/* A line of the file. What is asked for it points into it. */
struct noted {
    struct note_row row;
    struct verb_given given;
    char wrong[VERB_ERROR_SIZE]; /* "": it is not refused */
    struct asked *asked;         /* NULL: it is refused */
    char was[TEXT_MAX_BYTES + 1];
};

struct import {
    struct ctl *ctl;
    bool dry;
    unsigned country; /* as phone_read() takes it */
    struct note_rows rows;
    struct noted *noted; /* TOGETHER of them, of which there are `count` */
    struct asked *asked; /* for those that are not refused */
    size_t count, good;
    size_t written, refused; /* in all */
};

/* ---- lines ---- */

static struct voter_text text_of(const struct import *import, struct piece text)
{
    return (struct voter_text){.at = text.len > 0 ? text.at : NULL,
                               .len = text.len,
                               .from = VOTER_GIVEN,
                               .country = import->country};
}

static bool read_until(const struct import *import, struct noted *n,
                       struct msg_request *request)
{
    const uint64_t now_ms = clock_wall_ms();
    const bool utc = import->ctl->words->option[CTL_OPT_UTC] != NULL;
    uint64_t ends_ms = 0;
    const char *wrong = datetime_read(n->row.until.at, utc, now_ms, &ends_ms);

    if (wrong != NULL)
        snprintf(n->wrong, sizeof n->wrong, "%.64s is not when it ends: %s",
                 n->row.until.at, wrong);
    else if (ends_ms <= now_ms)
        snprintf(n->wrong, sizeof n->wrong, "it has ended already");
    else
        request->for_ms = ends_ms - now_ms;
    return n->wrong[0] == '\0';
}

/* Make the question that writes the note. False: the line is refused. */
static bool read_noted(const struct import *import, struct noted *n,
                       struct msg_request *request)
{
    n->wrong[0] = n->was[0] = '\0';
    if (n->row.wrong != NULL) {
        snprintf(n->wrong, sizeof n->wrong, "%s", n->row.wrong);
        return false;
    }
    n->given = (struct verb_given){.name = text_of(import, n->row.name),
                                   .value = text_of(import, n->row.value)};
    n->given.option[OPTION_OF] = text_of(import, n->row.of);
    if (!verb_read(&verb_rows[VERB_REMEMBER], IN_CTL, &n->given, request, n->wrong))
        return false;
    randombytes_buf(&request->id, sizeof request->id);
    return n->row.until.len == 0 || read_until(import, n, request);
}

static void read_some(struct import *import)
{
    import->count = import->good = 0;
    while (import->count < TOGETHER &&
           note_rows_next(&import->rows, &import->noted[import->count].row)) {
        struct noted *n = &import->noted[import->count++];

        n->asked = &import->asked[import->good];
        if (read_noted(import, n, &n->asked->request))
            import->good++;
        else
            n->asked = NULL;
    }
}

/* ---- the node ---- */

static const char *trouble_of(enum status status)
{
    return status == STATUS_UNKNOWN
               ? "the node did not say whether it has written this"
               : "nothing was written: the node takes no notes now; tallyctl status "
                 "tells why";
}

/* The first trouble ends it, since the next lines would have the same. */
static enum ctl_exit ask_all(struct import *import, enum verb verb)
{
    enum ctl_exit code = CTL_FINE;

    if (import->good == 0)
        return CTL_FINE;
    for (size_t i = 0; i < import->good; i++)
        import->asked[i].request.verb = (uint8_t)verb;
    randombytes_buf(&import->asked[0].request.correlation_id,
                    sizeof import->asked[0].request.correlation_id);
    code = ctl_ask_many(import->asked, import->good);
    for (size_t i = 0; i < import->count && code == CTL_FINE; i++) {
        const struct noted *n = &import->noted[i];

        if (n->asked == NULL || status_has_number(n->asked->response.status))
            continue;
        ctl_complain("line %u: %s", n->row.line, trouble_of(n->asked->response.status));
        code = CTL_NOT_FINE;
    }
    return code;
}

/* Find out what each line would replace: the output says it. */
static enum ctl_exit look(struct import *import)
{
    enum ctl_exit code = ask_all(import, VERB_RECALL);

    for (size_t i = 0; i < import->count && code == CTL_FINE; i++) {
        struct noted *n = &import->noted[i];

        if (n->asked != NULL)
            snprintf(n->was, sizeof n->was, "%.*s", n->asked->response.text.len,
                     n->asked->response.text.len > 0 ? n->asked->response.text.bytes
                                                     : "");
    }
    return code;
}

/* ---- what came of it ---- */

static void print_json(const struct noted *n)
{
    json_t *json = json_pack("{s:I}", "line", (json_int_t)n->row.line);

    if (n->asked == NULL) {
        json_object_set_new(json, "error", json_string(n->wrong));
    } else {
        json_object_set_new(json, "name", json_string(n->row.name.at));
        if (n->row.of.len > 0)
            json_object_set_new(json, "of", json_string(n->row.of.at));
        json_object_set_new(json, "was",
                            n->was[0] != '\0' ? json_string(n->was) : json_null());
        json_object_set_new(json, "value", json_string(n->row.value.at));
    }
    ctl_print_json_new(json);
}

static void print_text(const struct noted *n)
{
    const struct note_row *row = &n->row;

    if (n->asked == NULL) {
        printf("line %u is refused: ", row->line);
        ctl_print_text(n->wrong, strlen(n->wrong));
    } else {
        printf("%-20s ", row->name.at);
        for (int at = ctl_print_text(row->of.at, row->of.len); at < 20; at++)
            putchar(' ');
        putchar(' ');
        ctl_print_text(row->value.at, row->value.len);
    }
    if (n->asked != NULL && row->until.len > 0)
        printf("  until %s", row->until.at);
    if (n->asked != NULL && n->was[0] != '\0' && strcmp(n->was, row->value.at) != 0) {
        fputs("  in place of ", stdout);
        ctl_print_text(n->was, strlen(n->was));
    }
    putchar('\n');
}

static void print_some(struct import *import)
{
    for (size_t i = 0; i < import->count; i++)
        if (import->ctl->json)
            print_json(&import->noted[i]);
        else
            print_text(&import->noted[i]);
    import->written += import->good;
    import->refused += import->count - import->good;
}

static void print_end(const struct import *import)
{
    if (import->ctl->json)
        return;
    if (import->rows.header_line != 0)
        printf("Line %u is taken for a header.\n", import->rows.header_line);
    printf("%zu %s, %zu refused.\n", import->written,
           import->dry ? "to write" : "written", import->refused);
    if (import->dry && import->written > 0)
        puts("Nothing was written yet: run the same command with --yes.");
}

/* ---- the file ---- */

static enum ctl_exit take_all(struct import *import, size_t len)
{
    struct progress progress = progress_begin("import", len);
    enum ctl_exit code = CTL_FINE;
    const char *at = import->rows.at;

    interrupt_catch();
    for (read_some(import); code == CTL_FINE && import->count > 0; read_some(import)) {
        code = look(import);
        if (code == CTL_FINE && !import->dry)
            code = ask_all(import, VERB_REMEMBER);
        if (code == CTL_FINE)
            print_some(import);
        progress_advance(&progress, (size_t)(import->rows.at - at));
        at = import->rows.at;
        if (code == CTL_FINE && (interrupt_seen() || ctl_out_broken())) {
            ctl_complain("stopped behind line %u: the same command writes all of them",
                         import->rows.line);
            code = CTL_NOT_FINE;
        }
    }
    progress_end(&progress);
    return code;
}

/* The node knows in which country it is, and so whose number 030 123456 is. */
static enum ctl_exit ask_country(struct import *import)
{
    json_t *status;
    enum ctl_exit code = ctl_request(import->ctl, ctl_plain_request("status"), &status);

    if (code != CTL_FINE)
        return code;
    import->country =
        (unsigned)json_get_number(json_object_get(status, "settings"), "country");
    json_decref(status);
    return CTL_FINE;
}

static enum ctl_exit run(struct import *import, const char *name, const char *text,
                         size_t len)
{
    const char *wrong = note_rows_begin(&import->rows, name, text, len);
    enum ctl_exit code;

    if (wrong != NULL) {
        ctl_complain("%s", wrong);
        return CTL_NOT_FINE;
    }
    import->noted = calloc(TOGETHER, sizeof *import->noted);
    import->asked = calloc(TOGETHER, sizeof *import->asked);
    if (import->noted == NULL || import->asked == NULL) {
        ctl_complain("out of memory");
        return CTL_NOT_FINE;
    }
    code = ask_country(import);
    if (code == CTL_FINE)
        code = take_all(import, len);
    if (code == CTL_FINE && import->written + import->refused == 0) {
        ctl_complain("the file has no note that is called %s", name);
        return CTL_NOT_FINE;
    }
    if (code != CTL_UNREACHABLE)
        print_end(import);
    return code == CTL_FINE && import->refused > 0 ? CTL_NOT_FINE : code;
}

enum ctl_exit notes_import(struct ctl *ctl, const char *name, const char *file)
{
    struct import import = {.ctl = ctl, .dry = ctl->words->option[CTL_OPT_YES] == NULL};
    enum ctl_exit code = CTL_NOT_FINE;
    char *text;
    size_t len;

    if (!ctl->node.running) {
        ctl_complain("the node does not run: only a running node takes notes");
        return CTL_UNREACHABLE;
    }
    if (whole_file_read(ctl, file, &text, &len))
        code = run(&import, name, text, len);
    free(import.noted);
    free(import.asked);
    free(text);
    return code;
}
