#include "server/api/import_json.h"

#include <string.h>

#include "common/base/minmax.h"
#include "common/request/key.h"
#include "common/text/utf8.h"
#include "replica/output/json_text.h"

enum { EXAMPLES = 5, LISTS_MAX = 1000, CELL_BYTES = 40 };

struct json_stream {
    FILE *file;
    bool is_first; /* the current array or object is still empty */
    bool failed;
};

/* ---- JSON ---- */

/* Starts a member, or an element of an array if `name` is NULL. */
static void start_item(struct json_stream *w, const char *name)
{
    if (!w->is_first)
        fputc(',', w->file);
    if (name != NULL)
        fprintf(w->file, "\"%s\":", name);
    w->is_first = false;
}

/* Takes over `value`. */
static void put(struct json_stream *w, const char *name, json_t *value)
{
    start_item(w, name);
    w->failed |= json_dumpf(value, w->file, JSON_COMPACT | JSON_ENCODE_ANY) != 0;
    json_decref(value);
}

static void begin_array(struct json_stream *w, const char *name)
{
    start_item(w, name);
    fputc('[', w->file);
    w->is_first = true;
}

static void end_array(struct json_stream *w)
{
    fputc(']', w->file);
    w->is_first = false;
}

/* Returns at most `max` bytes of a text that may not be UTF-8. */
static json_t *excerpt(const char *text, size_t max)
{
    return *text != '\0' ? json_of_bytes(text, text_cut(text, strlen(text), max))
                         : json_string("");
}

static json_t *listed_key(struct slice key)
{
    char text[KEY_ESCAPED_SIZE];

    key_escape(key.at, key.len, text);
    return json_string(text);
}

/* ---- the file ---- */

static void put_columns(struct json_stream *w, const struct importer *im, bool planned)
{
    const struct columns *columns = &im->source.columns;

    begin_array(w, "columns");
    for (size_t i = 0; i < columns->used; i++)
        put(w, NULL,
            json_pack("{s:o, s:o, s:s*}", "title",
                      excerpt(csv_cell(&im->survey.header, i).at, CELL_BYTES), "example",
                      excerpt(survey_example(&im->survey, i, !planned), CELL_BYTES),
                      "use", planned ? columns_use(columns, i) : NULL));
    end_array(w);
}

/* Writes the names of the notes in an export, or of the families in AstDB. */
static void put_lists(struct json_stream *w, const struct importer *im)
{
    struct import_options all = im->options;
    struct notes_file rows = im->source;
    struct notes_file_row row;
    json_t *seen = json_object();

    all.name = NULL;
    rows.options = &all;
    begin_array(w, "lists");
    while (rows.format != NOTES_FILE_LIST && json_object_size(seen) < LISTS_MAX &&
           notes_file_next(&rows, &row))
        if (name_valid(row.name.at, row.name.len) &&
            json_object_get(seen, row.name.at) == NULL) {
            json_object_set_new(seen, row.name.at, json_true());
            put(w, NULL, json_string(row.name.at));
        }
    end_array(w);
    json_decref(seen);
}

static void put_document(struct json_stream *w, const struct document *document)
{
    const struct xlsx_sheets *sheets = &document->sheets;

    begin_array(w, "sheets");
    for (size_t i = 0; i < sheets->count; i++)
        put(w, NULL, excerpt(sheets->at[i].name, XLSX_NAME_SIZE));
    end_array(w);
    if (sheets->count > 0)
        put(w, "sheet", json_integer((json_int_t)sheets->chosen + 1));
    put(w, "assumed_encoding", json_false()); /* Clients of 0.11.0 expect this member. */
}

static json_t *choices_json(const struct import_choices *choices)
{
    json_t *array = json_array();

    for (size_t i = 0; i < choices->count; i++)
        json_array_append_new(array,
                              json_pack("{s:s, s:s}", "option", choices->at[i].option,
                                        "value", choices->at[i].value));
    return array;
}

/* `option` and `answers` have only the choices for the first option. */
static void put_refusal(struct json_stream *w, const char *name,
                        const struct import_refusal *refusal)
{
    const struct import_choices *choices = &refusal->answers;
    json_t *answers = json_array();

    for (size_t i = 0; i < choices->count; i++)
        if (strcmp(choices->at[i].option, choices->at[0].option) == 0)
            json_array_append_new(answers, json_string(choices->at[i].value));
    put(w, name,
        json_pack("{s:o, s:s*, s:o, s:o}", "message",
                  excerpt(refusal->message, IMPORT_MESSAGE_SIZE), "option",
                  choices->at[0].option, "answers", answers, "choices",
                  choices_json(choices)));
}

static json_t *finding_json(const struct findings *findings, enum finding_kind kind)
{
    const struct finding *finding = &findings->kind[kind];
    json_t *examples = json_array();

    for (size_t i = 0; i < min_u64(finding->count, FINDING_EXAMPLES); i++)
        json_array_append_new(
            examples, json_pack("{s:i, s:o}", "line", (int)finding->example[i].line,
                                "text", excerpt(finding->example[i].text, CELL_BYTES)));
    return json_pack(
        "{s:s, s:s, s:I, s:s, s:s, s:o}", "kind", finding_types[kind].name, "outcome",
        finding_is_stored(kind)    ? "stored"
        : finding_is_refused(kind) ? "refused"
                                   : "skipped",
        "count", (json_int_t)finding->count, "text", finding_types[kind].text, "advice",
        finding->advice, "examples", examples);
}

static void put_findings(struct json_stream *w, const struct findings *findings)
{
    begin_array(w, "findings");
    for (enum finding_kind kind = FINDING_NONE; kind < FINDING_KINDS; kind++)
        if (findings->kind[kind].count > 0)
            put(w, NULL, finding_json(findings, kind));
    end_array(w);
    begin_array(w, "countries");
    for (int code = 1; code < FINDING_COUNTRIES; code++)
        if (findings->by_country[code] > 0)
            put(w, NULL,
                json_pack("{s:i, s:I}", "code", code, "keys",
                          (json_int_t)findings->by_country[code]));
    end_array(w);
}

static void put_dependency(struct json_stream *w, json_t *keys)
{
    const char *key;
    json_t *unused;

    put(w, "depends_on_stored", json_true());
    if (json_object_size(keys) > IMPORT_JSON_KEYS_MAX)
        return;
    begin_array(w, "stored_keys");
    json_object_foreach(keys, key, unused)
    {
        put(w, NULL, json_string(key));
    }
    end_array(w);
}

/* ---- the changes ---- */

static void put_note(struct json_stream *w, const struct import_line *line,
                     struct slice stored_key)
{
    const struct slice key = {line->request.of.bytes, line->request.of.len};
    json_t *note =
        json_pack("{s:i, s:s}", "line", (int)line->row.line, "value", line->row.value.at);

    if (key.len > 0)
        w->failed |= json_object_set_new(note, "of", listed_key(key)) != 0;
    if (stored_key.len > 0)
        w->failed |= json_object_set_new(note, "key", listed_key(stored_key)) != 0;
    if (line->ends_ms != 0)
        w->failed |= json_object_set_new(note, "ends_ms",
                                         json_integer((json_int_t)line->ends_ms)) != 0;
    put(w, NULL, note);
}

/* Unchanged notes are included, because the client's copy of the list may be out of date. */
static void put_notes(struct json_stream *w, const struct importer *im)
{
    const struct plan *plan = &im->plan;
    struct notes_file source = im->source;
    struct import_line line;
    json_t *errors = json_array();
    size_t accepted = 0, notes = 0, refused = 0;

    begin_array(w, "notes");
    while (!w->failed && import_line_next(&source, &line)) {
        const struct plan_line *planned = line.accepted ? &plan->lines[accepted++] : NULL;
        const char *error = line.error;

        if (planned != NULL && !utf8_valid(line.row.value.at))
            error = "the value is not UTF-8: import it with tallyctl";
        else if (planned != NULL && (plan_writes(plan, planned) ||
                                     plan_change_of(plan, planned) == PLAN_UNCHANGED))
            put_note(w, &line,
                     notes++ < EXAMPLES ? plan_key(plan, &plan->notes[planned->note])
                                        : (struct slice){"", 0});
        if (*error != '\0' && refused++ < EXAMPLES)
            json_array_append_new(errors,
                                  json_pack("{s:i, s:o}", "line", (int)line.row.line,
                                            "text", excerpt(error, VERB_ERROR_SIZE)));
    }
    end_array(w);
    put(w, "errors", errors);
    put(w, "counts",
        json_pack(
            "{s:I, s:I, s:I, s:I, s:I}", "added", (json_int_t)plan->changes[PLAN_ADDED],
            "changed", (json_int_t)plan->changes[PLAN_CHANGED], "unchanged",
            (json_int_t)plan->changes[PLAN_UNCHANGED], "repeated",
            (json_int_t)plan->changes[PLAN_REPEATED], "refused", (json_int_t)refused));
}

/* The API lists the lossy spellings (key.h) of the file's keys apart, to be deleted first. */
static void put_deletions(struct json_stream *w, const struct importer *im, bool lossy)
{
    begin_array(w, lossy ? "delete_before" : "delete_after");
    for (size_t i = 0; im->deletes && i < im->plan.count; i++) {
        const struct plan_note *note = &im->plan.notes[i];

        if (plan_is_obsolete(note) && (note->lossy_of != 0) == lossy)
            put(w, NULL, listed_key(plan_key(&im->plan, note)));
    }
    end_array(w);
}

bool import_json_write(const struct importer *im, bool planned, json_t *keys, FILE *file)
{
    struct json_stream w = {.file = file, .is_first = true};

    fputc('{', file);
    put_columns(&w, im, planned);
    put_lists(&w, im);
    put_document(&w, &im->document);
    if (im->uses_stored)
        put_dependency(&w, keys);
    if (planned) {
        const struct import_choices reading = importer_reading(im);

        put(&w, "reading", choices_json(&reading));
        put_findings(&w, &im->findings);
        put_notes(&w, im);
        put_deletions(&w, im, true);
        put_deletions(&w, im, false);
        if (im->why_kept != NULL)
            put(&w, "why_kept", json_string(im->why_kept));
    } else {
        put_refusal(&w, "refusal", &im->refusal);
        if (im->refusal.answers.count > 0) /* Clients of 0.11.0 look for this member. */
            put_refusal(&w, "question", &im->refusal);
    }
    fputc('}', file);
    return !w.failed;
}
