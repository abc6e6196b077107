#include "common/import/phone_column.h"

#include <stdio.h>
#include <string.h>

#include "common/import/embedded_number.h"
#include "common/import/key_cell.h"
#include "common/import/short_codes.h"
#include "common/request/key_shape.h"
#include "common/text/phone.h"

enum { SAMPLE_CELLS = 200 };

/* A spreadsheet drops the leading 0 of a number. Shorter digits may be any identifier. */
static bool lacks_zero(struct slice cell, unsigned country)
{
    enum { DIGITS_MIN = 9 };
    char text[KEY_CELL_DIGITS_SIZE];
    const int len = snprintf(text, sizeof text, "0%.*s", (int)cell.len, cell.at);

    return country != 0 && cell.len >= DIGITS_MIN && len < (int)sizeof text &&
           key_cell_is_whole((struct slice){text, (size_t)len}, country);
}

/* Almost any long identifier passes for a foreign number that lacks its +. Many also start
 * with 1, as few national numbers do. */
static enum phone_evidence judge_whole_number(struct slice cell, unsigned country)
{
    char buffer[KEY_CELL_DIGITS_SIZE], number[PHONE_SIZE] = "",
                                       national[PHONE_SPELLING_SIZE];
    const struct slice digits = key_cell_digits(cell, buffer);

    if (country != 0 && digits.at[0] > '0' &&
        (phone_parse(digits.at, digits.len, country, number) != PHONE_NUMBER ||
         !phone_national(number, country, national)))
        return PHONES_POSSIBLE;
    if (digits.len < cell.len)
        return key_shape_of(cell, country) == KEY_SHAPE_NUMBER ? PHONES_EVIDENT
                                                               : PHONES_LIKELY;
    if (digits.at[0] == '0' || strcmp(number, digits.at) == 0)
        return PHONES_EVIDENT;
    return digits.at[0] == '1' ? PHONES_POSSIBLE : PHONES_NATIONAL;
}

static enum phone_evidence judge_cell(struct slice cell, bool has_phone_title,
                                      unsigned country)
{
    char buffer[KEY_SHAPE_SIZE];

    cell = key_cell_without_extension(key_cell_take(&cell, true, country));
    cell = key_shape_clean(cell, buffer);
    if (key_shape_is_date(cell) || key_cell_has_other_notation(cell))
        return PHONES_UNLIKELY;
    /* The node also finds the number in a SIP address. */
    if (!key_shape_is_number(cell) || cell.at[cell.len - 1] == '*')
        return key_shape_matches_callers(key_shape_of(cell, country)) ? PHONES_EVIDENT
                                                                      : PHONES_UNLIKELY;
    if (!key_shape_is_phone(cell))
        return PHONES_UNLIKELY;
    if (has_phone_title || cell.at[0] == '+')
        return PHONES_EVIDENT;
    if (key_cell_is_whole(cell, country))
        return judge_whole_number(cell, country);
    return lacks_zero(cell, country) ? PHONES_POSSIBLE : PHONES_UNLIKELY;
}

/* Reads the next row that has a digit in the column, unless the sample is complete. */
static bool next_sample(const struct survey *s, size_t column, struct lines *lines,
                        size_t *seen, struct csv_row *row)
{
    while (*seen < SAMPLE_CELLS && *seen < s->column[column].with_digit &&
           survey_next(s, lines, row))
        if (slice_has_any(csv_cell(row, column), SLICE_DIGITS)) {
            ++*seen;
            return true;
        }
    return false;
}

enum phone_evidence phone_column_judge(const struct survey *s, size_t column,
                                       unsigned country)
{
    const bool has_title = column_titles_is_phone(csv_cell(&s->header, column));
    size_t seen = 0, count[PHONES_EVIDENT + 1] = {0};
    struct lines lines = s->data;
    struct csv_row row;

    /* A number in a few of many comments does not make a column of numbers. */
    if (10 * s->column[column].with_digit < s->rows)
        return PHONES_UNLIKELY;
    while (next_sample(s, column, &lines, &seen, &row))
        count[judge_cell(row.cell[column], has_title, country)]++;
    if (survey_is_most(count[PHONES_EVIDENT], seen))
        return PHONES_EVIDENT;
    if (survey_is_most(count[PHONES_EVIDENT] + count[PHONES_LIKELY], seen))
        return PHONES_LIKELY;
    if (10 * (count[PHONES_UNLIKELY] + count[PHONES_POSSIBLE]) < seen)
        return PHONES_NATIONAL;
    return 10 * count[PHONES_UNLIKELY] < seen ? PHONES_POSSIBLE : PHONES_UNLIKELY;
}

size_t phone_column_find(const struct survey *s, const bool eligible[COLUMNS_NONE],
                         size_t key, unsigned country)
{
    enum phone_evidence highest = phone_column_judge(s, key, country);
    size_t best = COLUMNS_NONE;

    if (highest == PHONES_EVIDENT || highest == PHONES_NATIONAL)
        return COLUMNS_NONE;
    for (size_t i = 0; i < COLUMNS_NONE; i++) {
        const enum phone_evidence evidence =
            eligible[i] ? phone_column_judge(s, i, country) : PHONES_UNLIKELY;

        if (evidence > highest ||
            (evidence == highest && best != COLUMNS_NONE &&
             s->column[i].with_digit > s->column[best].with_digit)) {
            highest = evidence;
            best = i;
        }
    }
    return best;
}

static bool may_be_local(struct slice cell)
{
    return key_shape_is_phone(cell) && cell.at[0] != '1' && !key_shape_is_date(cell) &&
           !key_cell_has_other_notation(cell);
}

size_t phone_column_find_local(const struct survey *s, const bool eligible[COLUMNS_NONE])
{
    for (size_t i = 0; i < COLUMNS_NONE; i++) {
        struct lines lines = s->data;
        struct csv_row row;
        size_t seen = 0, local = 0;

        if (!eligible[i] || s->column[i].title != TITLE_UNKNOWN ||
            !survey_is_most(s->column[i].phones, s->rows))
            continue;
        while (next_sample(s, i, &lines, &seen, &row))
            local += may_be_local(row.cell[i]);
        if (survey_is_most(local, seen))
            return i;
    }
    return COLUMNS_NONE;
}

static bool has_quoted_numbers(const struct survey *s, size_t column, unsigned country)
{
    struct lines lines = s->data;
    struct csv_row row;
    size_t seen = 0, quoted = 0;

    if (!survey_is_most(s->column[column].with_digit, s->rows))
        return false;
    while (next_sample(s, column, &lines, &seen, &row))
        quoted += embedded_number_is_quoted(row.cell[column], country);
    return survey_is_most(quoted, seen);
}

size_t phone_column_find_quoted(const struct survey *s, const bool eligible[COLUMNS_NONE],
                                size_t key, unsigned country)
{
    for (size_t i = 0; i < COLUMNS_NONE; i++)
        if (eligible[i] && has_quoted_numbers(s, i, country))
            return has_quoted_numbers(s, key, country) ? COLUMNS_NONE : i;
    return COLUMNS_NONE;
}

size_t phone_column_find_codes(const struct survey *s, const bool eligible[COLUMNS_NONE])
{
    for (size_t i = 0; i < COLUMNS_NONE; i++) {
        struct short_codes codes = {.count = 0};
        struct lines lines = s->data;
        struct csv_row row;
        size_t seen = 0;

        if (!eligible[i] || !survey_is_most(s->column[i].numbers, s->rows) ||
            survey_is_most(s->column[i].ordinals, s->rows))
            continue;
        while (next_sample(s, i, &lines, &seen, &row))
            (void)short_codes_add(
                &codes, slice_from(row.cell[i], slice_span(row.cell[i], "+")), &row);
        if (2 * codes.count > seen && short_codes_are_evident(&codes))
            return i;
    }
    return COLUMNS_NONE;
}
