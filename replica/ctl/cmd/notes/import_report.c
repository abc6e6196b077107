#include "replica/ctl/cmd/notes/import_report.h"

#include <stdio.h>
#include <string.h>

#include "common/request/key.h"
#include "common/request/key_shape.h"
#include "replica/output/json_text.h"

enum { COUNTRIES_MAX = 10, TERMINAL_NOTES_MAX = 50 };

static const char *const change_names[PLAN_CHANGES] = {[PLAN_ADDED] = "added",
                                                       [PLAN_CHANGED] = "changed",
                                                       [PLAN_UNCHANGED] = "unchanged",
                                                       [PLAN_REPEATED] = "repeated"};

/* Returns false if a terminal has shown enough notes of the kind that *shown counts. */
static bool begin_note(struct import_report *r, size_t *shown)
{
    if (!r->terminal)
        return true;
    if (!r->json && (*shown)++ >= TERMINAL_NOTES_MAX) {
        r->omitted++;
        return false;
    }
    progress_end(&r->progress);
    return true;
}

static const char *listed_key(const struct plan *plan, const struct plan_note *note,
                              char text[KEY_ESCAPED_SIZE])
{
    key_escape(plan_key(plan, note).at, note->key_len, text);
    return text;
}

static json_t *json_of_slice(struct slice text)
{
    return json_of_bytes(text.at, text.len);
}

static void print_json(const struct plan *plan, const struct notes_file_row *row,
                       const struct plan_line *planned)
{
    const struct plan_note *note = &plan->notes[planned->note];
    const bool has_key = row->of.len > 0;
    char key[KEY_ESCAPED_SIZE];

    ctl_print_json_new(json_pack(
        "{s:I, s:s, s:o*, s:o, s:o, s:s*, s:s}", "line", (json_int_t)row->line, "name",
        row->name.at, "of", has_key ? json_of_slice(row->of) : NULL, "was",
        json_of_slice(plan_old_value(plan, note)), "value", json_of_slice(row->value),
        "key", has_key ? listed_key(plan, note, key) : NULL, "change",
        change_names[plan_change_of(plan, planned)]));
}

static void print_key(const struct plan *plan, const struct plan_note *note)
{
    char key[KEY_ESCAPED_SIZE];

    printf("%-20s ", plan->names[note->name].text);
    for (int at = ctl_print_key(listed_key(plan, note, key)); at < 20; at++)
        putchar(' ');
    putchar(' ');
}

/* Points out a key that matches more than one number, or that only looks like a number. */
static void print_remark(const struct notes_file *source,
                         const struct notes_file_row *row)
{
    const enum key_shape shape = key_shape_of(row->of, source->options->country);

    if (shape == KEY_SHAPE_PREFIX)
        printf("  (line %u is a prefix: recall needs match=prefix)", row->line);
    else if (shape == KEY_SHAPE_TEXT && source->format == NOTES_FILE_LIST &&
             key_shape_is_number(row->of) &&
             (source->survey->phones || row->of.at[row->of.len - 1] == '*'))
        printf("  (line %u is stored as text: for a phone number, write +COUNTRYCODE)",
               row->line);
}

static void print_text(const struct import_report *r, const struct notes_file_row *row,
                       const struct plan_line *planned)
{
    const struct plan_note *note = &r->plan->notes[planned->note];
    const struct slice old = plan_old_value(r->plan, note);

    print_key(r->plan, note);
    ctl_print_text(row->value.at, row->value.len);
    if (row->until.len > 0)
        printf("  until %s", row->until.at);
    if (note->line != row->line) {
        printf("  (line %u overrides this)", (unsigned)note->line);
    } else if (old.len > 0 && (old.len != row->value.len ||
                               memcmp(old.at, row->value.at, old.len) != 0)) {
        fputs("  in place of ", stdout);
        ctl_print_text(old.at, old.len);
    }
    if (strspn(row->of.at, "+" SLICE_DIGITS) < row->of.len)
        print_remark(r->source, row);
    putchar('\n');
}

static void print_unused_line(const struct import_report *r, const struct import_line *l)
{
    if (l->row.skipped != NULL && r->json) {
        ctl_complain("line %u is skipped: %s", l->row.line, l->row.skipped);
    } else if (l->row.skipped != NULL) {
        printf("line %u is skipped: %s\n", l->row.line, l->row.skipped);
    } else if (r->json) {
        ctl_print_json_new(json_pack("{s:I, s:o}", "line", (json_int_t)l->row.line,
                                     "error", json_of_bytes(l->error, strlen(l->error))));
    } else {
        printf("line %u is refused: ", l->row.line);
        ctl_print_line("", l->error);
    }
}

void import_report_line(struct import_report *report, const struct import_line *line,
                        const struct plan_line *planned)
{
    const struct notes_file_row *row = &line->row;

    if (planned == NULL) {
        /* The summary has the rows without a key. */
        if ((row->skipped != NULL && row->finding != FINDING_NONE) ||
            !begin_note(report, &report->shown_refusals))
            return;
        progress_end(&report->progress);
        print_unused_line(report, line);
        return;
    }
    if (begin_note(report, &report->shown[plan_change_of(report->plan, planned)])) {
        if (report->json)
            print_json(report->plan, row, planned);
        else
            print_text(report, row, planned);
    }
}

void import_report_deletion(struct import_report *report, const struct plan_note *note)
{
    const struct plan *plan = report->plan;
    const struct slice old = plan_old_value(plan, note);
    char key[KEY_ESCAPED_SIZE];

    if (!begin_note(report, &report->shown_deletions))
        return;
    if (report->json) {
        ctl_print_json_new(
            json_pack("{s:s, s:s*, s:o, s:n}", "name", plan->names[note->name].text, "of",
                      note->key_len > 0 ? listed_key(plan, note, key) : NULL, "was",
                      json_of_slice(old), "value"));
        return;
    }
    print_key(plan, note);
    fputs("(deleted)  in place of ", stdout);
    ctl_print_text(old.at, old.len);
    putchar('\n');
}

static void print_findings(const struct findings *findings, bool dry_run)
{
    for (enum finding_kind kind = FINDING_NONE; kind < FINDING_KINDS; kind++) {
        const struct finding *finding = &findings->kind[kind];
        const char *advice = finding->advice;
        char examples[FINDING_EXAMPLES * (sizeof finding->example->text + 32)];
        size_t len = 0;

        for (size_t i = 0; i < finding->count && i < FINDING_EXAMPLES; i++) {
            const struct finding_example *example = &finding->example[i];

            len += (size_t)snprintf(examples + len, sizeof examples - len,
                                    "%sline %u%s%s", i > 0 ? "; " : "", example->line,
                                    example->text[0] != '\0' ? ": " : "", example->text);
        }
        /* A preview has shown a single refused line, but a job may discard its output. */
        if (finding->count > 0 &&
            (!dry_run || findings->refused > 1 || !finding_is_refused(kind)))
            ctl_complain("warning: %s %zu line%s with %s (%s%s)%s%s",
                         finding_is_stored(kind) ? "accepted" : "left out",
                         finding->count, finding->count > 1 ? "s" : "",
                         finding_types[kind].text, examples,
                         finding->count > FINDING_EXAMPLES ? "; ..." : "",
                         *advice != '\0' ? ": " : "", advice);
    }
}

/* Prints the most frequent country codes, which reveal a lost 0 or +. */
static void print_countries(const struct findings *findings)
{
    size_t left[FINDING_COUNTRIES], total = 0;

    memcpy(left, findings->by_country, sizeof left);
    for (size_t code = 0; code < FINDING_COUNTRIES; code++)
        total += left[code];
    if (total == 0)
        return;
    fputs("Keys by country code:", stdout);
    for (size_t shown = 0; shown < COUNTRIES_MAX && total > 0; shown++) {
        size_t top = 0;

        for (size_t code = 0; code < FINDING_COUNTRIES; code++)
            if (left[code] > left[top])
                top = code;
        printf("%s %zu in +%zu", shown > 0 ? "," : "", left[top], top);
        total -= left[top];
        left[top] = 0;
    }
    if (total > 0)
        printf(", %zu in others", total);
    puts(".");
}

static void print_columns(const struct columns *columns, const struct csv_row *header)
{
    if (header->line != 0)
        printf("Line %u is treated as a header.\n", header->line);
    for (size_t i = 0; i < columns->used; i++) {
        const struct slice title = csv_cell(header, i);

        printf("Column %zu%s", i + 1, title.len > 0 ? " (" : "");
        ctl_print_text(title.at, title.len);
        printf("%s: %s\n", title.len > 0 ? ")" : "", columns_use(columns, i));
    }
}

static void print_reading(const struct import_choices *reading)
{
    if (reading->count == 0)
        return;
    fputs("To read later files in the same way, add:", stdout);
    for (size_t i = 0; i < reading->count; i++)
        printf(" --%s %s", reading->at[i].option, reading->at[i].value);
    putchar('\n');
}

void import_report_summary(const struct import_report *report, bool complete)
{
    const size_t *changes = report->plan->changes;

    print_findings(report->findings, report->dry_run);
    if (report->json)
        return;
    if (report->omitted > 0)
        printf("%zu more are not shown: redirect the output to see all.\n",
               report->omitted);
    print_columns(&report->source->columns, &report->source->survey->header);
    if (report->dry_run)
        print_countries(report->findings);
    print_reading(&report->reading);
    if (complete && changes[PLAN_REPEATED] > 0)
        printf("Lines whose key is repeated later: %zu.\n", changes[PLAN_REPEATED]);
    if (complete)
        printf("Notes: %zu added, %zu changed, %zu unchanged, %zu deleted.\n",
               changes[PLAN_ADDED], changes[PLAN_CHANGED], changes[PLAN_UNCHANGED],
               report->deleted);
    printf("%zu %s, ", report->written, report->dry_run ? "to write" : "written");
    if (report->source->options->replace)
        printf("%zu %s, ", report->deleted, report->dry_run ? "to delete" : "deleted");
    printf("%zu refused.\n", report->findings->refused);
    if (report->dry_run && report->written + report->deleted > 0)
        puts("Nothing was written yet: run the same command with --yes.");
    else if (changes[PLAN_CHANGED] > 0 && report->written > 0 &&
             import_is_of_labels(report->source->options))
        puts("Earlier calls keep their label. For each name that was only corrected, "
             "run: tallyctl phone PHONE --corrects 'FORMER LABEL'");
}
