#include "common/import/key_check.h"

#include <stdio.h>
#include <string.h>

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

static void check_split(struct key_check *check, const struct notes_file *file,
                        const struct notes_file_row *row, struct findings *findings)
{
    const struct columns *columns = &file->columns;
    const unsigned country = file->options->country;

    for (size_t i = 0; i < row->cells.used && columns->key_title != TITLE_EXTENSION;
         i++) {
        bool is_head;

        if (columns_is_key(columns, i) ||
            (i == columns->value.at[0] && columns->value_title == TITLE_VALUE))
            continue;
        is_head = key_shape_is_split(row->of, row->cells.cell[i], country);
        if (!is_head && !key_shape_is_split(row->cells.cell[i], row->of, country))
            continue;
        if (findings->kind[FINDING_SPLIT].count == 0) {
            check->head = is_head ? columns->key.at[0] : i;
            check->tail = is_head ? i : columns->key.at[0];
        }
        findings_add(findings, FINDING_SPLIT, row->line, row->of);
        return;
    }
}

static enum finding_kind kind_of(const struct notes_file *file, struct slice key,
                                 enum key_shape shape)
{
    static const enum finding_kind kinds[KEY_SHAPES] = {
        [KEY_SHAPE_FRAGMENT] = FINDING_FRAGMENT,
        [KEY_SHAPE_INCOMPLETE] = FINDING_INCOMPLETE,
        [KEY_SHAPE_TRUNK_PREFIX] = FINDING_TRUNK_PREFIX,
        [KEY_SHAPE_JOINED] = FINDING_TWO_FIELDS,
        [KEY_SHAPE_TEXT] = FINDING_TEXT};

    if (file->options->prefixes && shape != KEY_SHAPE_PREFIX &&
        shape != KEY_SHAPE_TRUNK_PREFIX)
        return FINDING_NOT_A_PREFIX;
    return file->columns.prefix_title && key.at[key.len - 1] != '*' ? FINDING_FRAGMENT
                                                                    : kinds[shape];
}

void key_check_add(struct key_check *check, const struct notes_file *file,
                   const struct plan *plan, const struct notes_file_row *row,
                   struct findings *findings)
{
    const size_t note = plan->lines[plan->line_count - 1].note;
    struct slice other;
    char number[PHONE_SIZE];
    enum key_shape shape;

    /* The other formats say which field is the key. */
    if (file->format != NOTES_FILE_LIST || row->of.len == 0)
        return;
    check->lines++;
    check->stored += plan->notes[note].value_len > 0;
    shape = key_shape_of(row->of, file->options->country);
    findings_add(findings, kind_of(file, row->of, shape), row->line, row->of);
    other = csv_cell(&row->cells, file->columns.other_until);
    if (other.len > 0)
        findings_add(findings,
                     row->until.len > 0 ? FINDING_ASSUMED_EXPIRY : FINDING_UNUSED_DATE,
                     row->line, other);
    check->has_star |= shape == KEY_SHAPE_PREFIX;
    if (shape == KEY_SHAPE_PREFIX)
        check_prefix(file->options, row, findings);
    if (shape == KEY_SHAPE_NUMBER && row->of.at[0] == '+' && is_digit(row->of.at[1]))
        count_country(findings, row->of.at + 1);
    else if (shape == KEY_SHAPE_NUMBER &&
             phone_parse(row->of.at, row->of.len, file->options->country, number) ==
                 PHONE_NUMBER) {
        count_country(findings, number);
        if (file->options->country == 0 && number[0] == '0')
            findings_add(findings, FINDING_NATIONAL, row->line, row->of);
    }
    if (key_shape_matches_callers(shape))
        return;
    if (check->others++ == 0)
        check->first_other = note;
    other = csv_cell(&row->cells, file->columns.other_key);
    if (other.len > 0)
        findings_add(findings, FINDING_NUMBER_IS_VALUE, row->line, other);
    check_split(check, file, row, findings);
}

/* ---- the whole list ---- */

static bool ask(const struct key_check *check, const struct notes_file *file,
                enum finding_kind kind, const struct finding *finding,
                struct import_refusal *refusal)
{
    char key[24], joined[48] = "";

    snprintf(key, sizeof key, "%zu", file->columns.key.at[0] + 1);
    if (kind == FINDING_SPLIT)
        snprintf(joined, sizeof joined, "%zu,%zu", check->head + 1, check->tail + 1);
    import_refuse(refusal,
                  "line %u: %s is %s (%zu of %zu lines): %s%s%s. "
                  "If the keys are right as they are, confirm them with --key-column %s",
                  finding->example[0].line, finding->example[0].text, finding_text(kind),
                  finding->count, check->lines, finding_advice(kind),
                  kind == FINDING_SPLIT ? " " : "", joined, key);
    return import_ask(refusal, "key-column", key, joined);
}

static bool has_international(const struct findings *findings)
{
    for (size_t code = 0; code < FINDING_COUNTRIES; code++)
        if (findings->by_country[code] > 0)
            return true;
    return false;
}

bool key_check_finish(const struct key_check *check, const struct notes_file *file,
                      struct findings *findings, struct import_refusal *refusal)
{
    const struct columns *columns = &file->columns;
    struct finding *found = findings->kind;
    const bool has_phones = columns->phone_title || 2 * check->others <= check->lines;
    const bool has_prefixes = has_phones || columns->prefix_title ||
                              found[FINDING_FRAGMENT].example[0].text[0] == '+';
    const bool is_mixed = has_international(findings);
    const bool is_update = 2 * check->stored > check->lines;
    /* For each kind: whether it is reported if a few lines have it or if most do, and
     * whether it then suggests a misread layout. */
    const struct {
        enum finding_kind kind;
        bool few, most, asks;
    } rules[] = {
        {FINDING_SPLIT, false, true, true},
        {FINDING_OVERRIDES, true, true, true},
        {FINDING_TWO_FIELDS, true, true, true},
        {FINDING_TRUNK_PREFIX, true, true, true},
        {FINDING_NOT_A_PREFIX, true, true, true},
        {FINDING_FRAGMENT, has_prefixes, true, has_prefixes},
        {FINDING_TEXT, has_phones, has_phones, true},
        {FINDING_INCOMPLETE, true, true, columns->phone_title},
        {FINDING_NATIONAL, is_mixed, is_mixed, false},
        {FINDING_NUMBER_IS_VALUE, false, true, false},
    };

    for (size_t i = 0; i < sizeof rules / sizeof *rules && check->lines > 0; i++) {
        struct finding *finding = &found[rules[i].kind];
        /* Other keys with a star decide a tie. */
        const bool is_most =
            2 * finding->count + (rules[i].kind == FINDING_FRAGMENT && check->has_star) >
            check->lines;

        if (!(is_most ? rules[i].most : rules[i].few))
            finding->count = 0;
        else if (is_most && rules[i].asks && !is_update && file->options->key == NULL)
            return ask(check, file, rules[i].kind, finding, refusal);
    }
    if (found[FINDING_BARE_PREFIX].count == 0 || !file->options->interactive || is_update)
        return true;
    import_refuse(refusal, "line %u: %s is %s: %s",
                  found[FINDING_BARE_PREFIX].example[0].line,
                  found[FINDING_BARE_PREFIX].example[0].text,
                  finding_text(FINDING_BARE_PREFIX), finding_advice(FINDING_BARE_PREFIX));
    return import_ask(refusal, "prepend", "+",
                      phone_dials_bare_digits(file->options->country) ? "none" : "0");
}
