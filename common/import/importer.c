#include "common/import/importer.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/import/guards.h"
#include "common/import/list_row.h"
#include "common/text/utf8.h"

static_assert((int)TEXT_BUFFER_CELL_MAX > (int)CSV_CELL_MAX &&
                  (int)CSV_CELL_MAX - UTF8_BYTES_MAX > TEXT_MAX_BYTES &&
                  (int)TEXT_BUFFER_COLUMNS_MAX == (int)CSV_COLUMNS_MAX,
              "a cell that was shortened must not be stored");

/* ---- stored notes ---- */

static struct plan_note *find_stored(struct importer *im, struct slice key)
{
    const char *name = im->options.name;
    struct import_line line;

    if (name == NULL)
        return NULL;
    /* The row's cells are not used, and too large to clear for each key. */
    line.row.name = (struct slice){name, strlen(name)};
    line.row.of = key;
    line.row.value = (struct slice){"1", 1};
    line.row.until = (struct slice){"", 0};
    line.row.error = NULL;
    if (!import_line_make_request(&im->source, &line))
        return NULL;
    if (im->fetch != NULL)
        im->fetch(im->arg, name, &line.request);
    return plan_find_stored(&im->plan, name, &line.request);
}

static struct stored_note look_up(void *arg, struct slice cell, bool is_needed)
{
    struct importer *im = arg;
    char key[NOTES_FILE_KEY_SIZE];
    const struct plan_note *note =
        find_stored(im, list_row_key_of(&im->options, cell, key));

    im->uses_stored |= is_needed;
    if (note == NULL)
        return (struct stored_note){.value = {"", 0}};
    return (struct stored_note){plan_old_value(&im->plan, note), note->ends_ms};
}

/* ---- lines ---- */

static bool add_accepted(struct importer *im, const struct import_line *line)
{
    unsigned overridden;

    if (im->fetch != NULL)
        im->fetch(im->arg, line->row.name.at, &line->request);
    if (!plan_add_line(&im->plan, line, &overridden))
        return import_refuse(&im->refusal, "out of memory");
    if (overridden != 0)
        findings_add(&im->findings, FINDING_OVERRIDES, line->row.line, line->row.of);
    key_check_add(&im->keys, &im->source, &im->plan, &line->row, &im->findings);
    return true;
}

/* A line that is not stored must not cause the deletion of its note. If its key is not
 * readable, or the file breaks off within it, that could be any note. */
static void protect_note(struct importer *im, const struct import_line *line)
{
    const struct notes_file_row *row = &line->row;
    const bool is_cut = line->error[0] != '\0' &&
                        row->cells.raw.at + row->cells.raw.len == im->source.lines.end;
    struct plan_note *note;

    if (row->finding == FINDING_NONE || row->finding == FINDING_NO_KEY ||
        row->finding == FINDING_NO_PHONE || row->finding == FINDING_TOTAL ||
        row->finding == FINDING_EXPIRED)
        return;
    if (is_cut || row->finding == FINDING_MALFORMED || row->finding == FINDING_DAMAGED ||
        row->finding == FINDING_NOT_A_KEY) {
        im->why_kept =
            "a refused line may stand for a stored note: correct or remove these lines";
        return;
    }
    note = find_stored(im, row->of);
    if (note != NULL)
        note->kept = true;
}

static bool ask_encoding(struct importer *im, unsigned line)
{
    import_refuse(&im->refusal, "line %u is not UTF-8: name the file's encoding", line);
    import_offer(&im->refusal, "encoding", "windows-1252");
    import_offer(&im->refusal, "encoding", "windows-1250");
    return import_offer(&im->refusal, "encoding", "windows-1251");
}

static bool plan_lines(struct importer *im)
{
    struct notes_file source = im->source;
    const struct lines *position = &source.lines;
    struct import_line line;

    for (const char *at = position->at; import_line_next(&source, &line);
         at = position->at) {
        const struct notes_file_row *row = &line.row;

        if (row->is_invalid_text && !im->document.has_encoding)
            return ask_encoding(im, row->line);
        im->findings.refused += line.error[0] != '\0';
        findings_add(&im->findings, row->finding, row->line,
                     row->finding == FINDING_LOOKALIKE
                         ? (struct slice){row->detail, strlen(row->detail)}
                         : row->of);
        if (row->advice != NULL)
            im->findings.kind[row->finding].advice = row->advice;
        if (line.accepted && !add_accepted(im, &line))
            return false;
        if (!line.accepted && im->options.replace)
            protect_note(im, &line);
        if (im->advance != NULL && !im->advance(im->arg, (size_t)(position->at - at)))
            return import_refuse(&im->refusal, "interrupted");
    }
    return true;
}

/* Many unusable rows suggest a broken export, unless max-delete bounds the damage. */
static bool has_many_gaps(const struct importer *im)
{
    enum { FEW = 3 };
    const struct finding *found = im->findings.kind;
    const size_t gaps = found[FINDING_NO_KEY].count + found[FINDING_WORD].count +
                        found[FINDING_NO_VALUE].count + found[FINDING_BAD_EXPIRY].count;
    const size_t rows = gaps + im->plan.line_count;

    return im->options.max_delete == NULL && gaps > 0 &&
           (gaps > FEW ? 10 * gaps > rows : 2 * gaps >= rows);
}

/* ---- the import ---- */

bool importer_open(struct importer *im, char *bytes, size_t len)
{
    return document_open(&im->document, bytes, len, &im->options, &im->refusal);
}

bool importer_plan(struct importer *im)
{
    const struct stored_lookup stored = {look_up, im};
    const struct slice text = {im->document.text, im->document.len};
    bool ok;

    if (!notes_file_init(&im->source, &im->survey, &im->options, text, &stored,
                         &im->refusal) ||
        !plan_lines(im))
        return false;
    if (im->options.replace && im->why_kept == NULL && has_many_gaps(im))
        im->why_kept =
            "many rows lack a key or a valid value: if that is normal for this file, "
            "set a limit with --max-delete";
    im->deletes = im->options.replace && im->why_kept == NULL;
    im->fetch = NULL; /* The plan has the notes of all lines, and must no longer move. */
    if (!guards_check_content(im))
        return false;
    ok = key_check_finish(&im->keys, &im->source, &im->plan, &im->findings, &im->refusal);
    im->uses_stored |= !ok || im->keys.is_precedent;
    return ok && guards_check_deletions(im);
}

struct import_choices importer_reading(const struct importer *im)
{
    const struct import_options *given = &im->options;
    const struct columns *columns = &im->source.columns;
    struct import_choices reading = {.count = 0};
    struct column_list until;
    char text[COLUMN_LIST_TEXT_SIZE];

    snprintf(text, sizeof text, "%zu", im->document.sheets.chosen + 1);
    if (given->sheet == NULL && im->document.sheets.count > 1)
        import_choices_add(&reading, "sheet", text);
    /* The other formats have fixed columns. */
    if (im->source.format != NOTES_FILE_LIST)
        return reading;
    column_list_set(&until, columns->until);
    if (given->key == NULL)
        import_choices_add(&reading, "key-column",
                           column_list_format(&columns->key, text));
    if (given->value == NULL)
        import_choices_add(&reading, "value-column",
                           column_list_format(&columns->value, text));
    if (given->until == NULL)
        import_choices_add(&reading, "expiry-column", column_list_format(&until, text));
    if (given->date_order == NULL && columns->date_order != DATE_AMBIGUOUS)
        import_choices_add(&reading, "date-order",
                           columns->date_order == DATE_DAY_FIRST ? "dmy" : "mdy");
    /* The option would also store the rows that were left out. */
    if (given->keys == NULL && im->keys.is_precedent &&
        im->findings.kind[FINDING_WORD].count +
                im->findings.kind[FINDING_NO_PHONE].count ==
            0)
        import_choices_add(&reading, "keys", "as-is");
    return reading;
}

void importer_free(struct importer *im)
{
    plan_free(&im->plan);
    document_free(&im->document);
}
