#include "common/import/key_check.h"

#include <string.h>

#include "common/import/label_row.h"
#include "common/request/key_shape.h"
#include "common/text/name.h"
#include "common/text/phone.h"

/* ---- each key ---- */

/* Counts an international number under its country code. No code starts with another. */
static void count_country(struct findings *findings, const char *number)
{
    unsigned code = 0;

    for (size_t i = 0; i < 3 && is_digit(number[i]) && number[0] != '0'; i++) {
        code = 10 * code + (unsigned)(number[i] - '0');
        if (phone_country_exists(code)) {
            findings->by_country[code]++;
            return;
        }
    }
}

static void check_prefix(const struct import_options *options,
                         const struct notes_file_row *row, struct findings *findings)
{
    char prefix[PHONE_SPELLING_SIZE], number[PHONE_SPELLING_SIZE];

    if (!phone_parse_prefix(row->of.at, row->of.len - 1, options->country, prefix) ||
        !phone_prefix_international(prefix, options->country, number))
        return;
    count_country(findings, number);
    /* In North America, 1900 means the same with and without a +. */
    if (options->prepend == NULL && options->country != 0 && prefix[0] >= '1' &&
        (!phone_dials_bare_digits(options->country) || strcmp(prefix, number) != 0))
        findings_add(findings, FINDING_BARE_PREFIX, row->line, row->of);
}

/* Returns true unless a number may be a national one that has lost its leading 0, or lacks its
 * area code. Writes the canonical form. */
static bool is_certain(struct slice key, unsigned country, char number[PHONE_SIZE])
{
    char national[PHONE_SPELLING_SIZE];

    /* The node also finds the number in a SIP address. */
    if (voter_parse_number(key.at, key.len, country, number) != VOTER_NUMBER_PLAIN)
        return false;
    if (slice_has_any(key, "+"))
        return true;
    if (country == 0)
        return key_cell_is_whole((struct slice){number, strlen(number)}, 0);
    return slice_starts_with(slice_from(key, slice_find(key, SLICE_DIGITS)), "0") ||
           phone_national(number, country, national);
}

/* `number` is set for a phone number, and is otherwise left as it is. */
static enum key_kind kind_of(const struct import_options *options, struct slice key,
                             enum key_shape shape, char number[PHONE_SIZE])
{
    if (shape == KEY_SHAPE_PREFIX ||
        (shape == KEY_SHAPE_NUMBER && is_certain(key, options->country, number)) ||
        (import_is_of_labels(options) && label_row_is_phone(key)))
        return KEY_KIND_EXPECTED;
    if (shape == KEY_SHAPE_TEXT || shape == KEY_SHAPE_JOINED || !key_shape_is_number(key))
        return KEY_KIND_TEXT;
    return key_shape_is_phone(key) ? KEY_KIND_LONG : KEY_KIND_SHORT;
}

static enum finding_kind finding_of(const struct notes_file *file,
                                    const struct notes_file_row *row,
                                    enum key_shape shape)
{
    static const enum finding_kind kinds[KEY_SHAPES] = {
        [KEY_SHAPE_FRAGMENT] = FINDING_FRAGMENT,
        [KEY_SHAPE_INCOMPLETE] = FINDING_INCOMPLETE,
        [KEY_SHAPE_TRUNK_PREFIX] = FINDING_TRUNK_PREFIX,
        [KEY_SHAPE_JOINED] = FINDING_TWO_FIELDS,
        [KEY_SHAPE_TEXT] = FINDING_TEXT};

    /* A phone may have any name, but 201.0 and 502-516 are damaged extensions. */
    if (import_is_of_labels(file->options))
        return is_digit(row->of.at[0]) && shape >= KEY_SHAPE_JOINED &&
                       slice_has_any(row->of, ".,;|=/- ")
                   ? FINDING_TEXT
                   : FINDING_NONE;
    if (file->options->prefixes && shape != KEY_SHAPE_PREFIX &&
        shape != KEY_SHAPE_TRUNK_PREFIX)
        return FINDING_NOT_A_PREFIX;
    if (row->numbers == KEY_CELL_SEVERAL)
        return FINDING_SEVERAL;
    if (row->numbers != KEY_CELL_ONE &&
        (shape == KEY_SHAPE_TEXT || kinds[shape] == FINDING_NONE))
        return FINDING_RANGE;
    return kinds[shape];
}

/* Looks for a cell that makes a whole number of the key, as an area code does. */
static struct column_list find_split(const struct notes_file *file,
                                     const struct notes_file_row *row)
{
    const size_t key = file->columns.key.at[0];

    for (size_t i = 0; i < row->cells.used && file->columns.key.count == 1; i++) {
        if (i != key &&
            key_shape_is_split(row->of, row->cells.cell[i], file->options->country))
            return (struct column_list){2, {key, i}};
        if (i != key &&
            key_shape_is_split(row->cells.cell[i], row->of, file->options->country))
            return (struct column_list){2, {i, key}};
    }
    return (struct column_list){.count = 0};
}

void key_check_add(struct key_check *check, const struct notes_file *file,
                   const struct plan *plan, const struct notes_file_row *row,
                   struct findings *findings)
{
    const size_t note = plan->lines[plan->line_count - 1].note;
    const bool is_stored = plan->notes[note].value_len > 0;
    char number[PHONE_SIZE] = "";
    enum finding_kind finding;
    enum key_shape shape;
    enum key_kind kind;

    if (file->options->country == 0 && !is_stored &&
        !import_is_of_labels(file->options) && key_cell_is_whole(row->of, 0))
        findings_add(findings, FINDING_NATIONAL, row->line, row->of);
    /* The other formats say which field is the key. */
    if (file->format != NOTES_FILE_LIST || row->of.len == 0)
        return;
    shape = key_shape_of(row->of, file->options->country);
    kind = kind_of(file->options, row->of, shape, number);
    if (kind != KEY_KIND_EXPECTED && check->count[KEY_KIND_EXPECTED] == check->lines)
        check->split = find_split(file, row);
    if (check->count[kind]++ == 0)
        check->first[kind] = note;
    check->lines++;
    check->stored += is_stored;
    finding = finding_of(file, row, shape);
    /* A stored key has been confirmed as one number. */
    if (finding != FINDING_RANGE || shape == KEY_SHAPE_TEXT || !is_stored)
        findings_add(findings, finding, row->line, row->of);
    if (shape == KEY_SHAPE_PREFIX)
        check_prefix(file->options, row, findings);
    count_country(findings, number);
}

/* ---- the whole list ---- */

enum key_kind key_check_kind(const struct key_check *check)
{
    enum key_kind most = KEY_KIND_SHORT;

    if (check->lines == 0 || 2 * check->count[KEY_KIND_EXPECTED] > check->lines)
        return KEY_KIND_EXPECTED;
    for (enum key_kind kind = most; kind < KEY_KINDS; kind++)
        if (check->count[kind] > check->count[most])
            most = kind;
    return most;
}

/* Returns true if most stored keys are of this kind, judged by a sample. */
static bool list_has_such_keys(const struct plan *plan,
                               const struct import_options *options, enum key_kind kind)
{
    enum { SAMPLE_KEYS = 1000 };
    size_t seen = 0, such = 0;

    for (size_t i = 0; i < plan->count && seen < SAMPLE_KEYS; i++) {
        const struct slice key = plan_key(plan, &plan->notes[i]);
        char number[PHONE_SIZE];

        if (plan->notes[i].value_len == 0 || key.len == 0)
            continue;
        seen++;
        such +=
            kind_of(options, key, key_shape_of(key, options->country), number) == kind;
    }
    return 2 * such > seen;
}

/* Returns true if an option or a title says that the keys are no whole phone numbers. */
static bool is_declared(const struct notes_file *file, enum key_kind kind)
{
    const struct import_options *options = file->options;

    if (import_confirms_keys(options))
        return true;
    if (options->prefixes)
        return false;
    /* A phone may have a name instead of a number. */
    if (import_is_of_labels(options) && file->columns.key_title == TITLE_EXTENSION)
        return true;
    return file->columns.key_title == TITLE_KEY ||
           (kind != KEY_KIND_TEXT && (file->columns.key_title == TITLE_EXTENSION ||
                                      import_option_is(options->prepend, "none")));
}

static bool ask_keys(const struct key_check *check, const struct notes_file *file,
                     const struct plan *plan, const struct findings *findings,
                     struct import_refusal *refusal)
{
    const struct import_options *options = file->options;
    const enum key_kind kind = key_check_kind(check);
    const struct plan_note *note = &plan->notes[check->first[kind]];
    const bool labels = import_is_of_labels(options);
    char split[COLUMN_LIST_TEXT_SIZE];

    import_refuse(refusal, "line %u: %.*s is not %s (%zu of %zu lines)",
                  (unsigned)note->line, (int)note->key_len, plan_key(plan, note).at,
                  labels              ? "the number of a phone"
                  : options->prefixes ? "the start of a phone number"
                  : kind == KEY_KIND_LONG
                      ? "a whole phone number, or it is a foreign one without its +"
                      : "a whole phone number",
                  check->lines - check->count[KEY_KIND_EXPECTED], check->lines);
    if (check->split.count > 0 && !labels)
        import_offer(refusal, "key-column", column_list_format(&check->split, split));
    if (kind != KEY_KIND_TEXT && !options->prefixes && !labels)
        import_offer(refusal, "prefixes", "true");
    if (kind == KEY_KIND_LONG && options->prepend == NULL && !labels) {
        if (!phone_dials_bare_digits(options->country))
            import_offer(refusal, "prepend", "0");
        import_offer(refusal, "prepend", "+");
    }
    if (findings->kind[FINDING_SEVERAL].count > 0 && options->keys == NULL)
        import_offer(refusal, "keys", "phone");
    import_offer(refusal, "keys", "as-is");
    return survey_offer(refusal, "key-column", &file->columns.other_numbers);
}

/* Sets the message of a question about a finding that most lines of a new list have. One line is enough
 * if its key would be rewritten. */
static bool is_usual(const struct key_check *check, const struct findings *findings,
                     enum finding_kind kind, struct import_refusal *refusal)
{
    const struct finding *finding = &findings->kind[kind];

    if (finding->count < (kind == FINDING_PHONE_OR_CODE ? 1 : check->lines / 2 + 1) ||
        2 * check->stored > check->lines)
        return false;
    import_refuse(refusal, "line %u: %s is %s (%zu of %zu lines)",
                  finding->example[0].line, finding->example[0].text,
                  finding_types[kind].text, finding->count, check->lines);
    return true;
}

static void drop_normal_findings(const struct key_check *check,
                                 const struct notes_file *file, struct findings *findings)
{
    const enum key_kind most = key_check_kind(check);

    /* Text is odd among any numbers. The other kinds are odd only among whole ones. */
    for (enum finding_kind kind = FINDING_TEXT; kind <= FINDING_NOT_A_PREFIX; kind++)
        if (import_confirms_keys(file->options) || most == KEY_KIND_TEXT ||
            (most != KEY_KIND_EXPECTED && kind != FINDING_TEXT))
            findings->kind[kind].count = 0;
}

bool key_check_finish(struct key_check *check, const struct notes_file *file,
                      const struct plan *plan, struct findings *findings,
                      struct import_refusal *refusal)
{
    const struct import_options *options = file->options;
    const enum key_kind kind = key_check_kind(check);
    char text[COLUMN_LIST_TEXT_SIZE];

    if (kind != KEY_KIND_EXPECTED && !is_declared(file, kind)) {
        if (2 * check->stored <= check->lines && !list_has_such_keys(plan, options, kind))
            return ask_keys(check, file, plan, findings, refusal);
        check->is_precedent = true;
    }
    if (is_usual(check, findings, FINDING_BARE_PREFIX, refusal)) {
        import_offer(refusal, "prepend", "+");
        if (!phone_dials_bare_digits(options->country))
            import_offer(refusal, "prepend", "0");
        return import_offer(refusal, "prepend", "none");
    }
    if (options->key == NULL && is_usual(check, findings, FINDING_OVERRIDES, refusal)) {
        (void)survey_offer(refusal, "key-column", &file->columns.other_numbers);
        return import_offer(refusal, "key-column",
                            column_list_format(&file->columns.key, text));
    }
    if (is_usual(check, findings, FINDING_PHONE_OR_CODE, refusal)) {
        import_offer(refusal, "prepend", "none");
        return import_offer(refusal, "keys", "phone");
    }
    /* The answer suits only a list that consists of whole phone numbers. */
    if (check->count[KEY_KIND_EXPECTED] == check->lines &&
        findings->kind[FINDING_NORMALIZED].count == check->lines &&
        is_usual(check, findings, FINDING_NORMALIZED, refusal))
        return import_offer(refusal, "keys", "phone");
    if (!import_confirms_keys(options) &&
        is_usual(check, findings,
                 import_is_of_labels(options) ? FINDING_TEXT : FINDING_RANGE, refusal))
        return import_offer(refusal, "keys", "as-is");
    drop_normal_findings(check, file, findings);
    return true;
}
