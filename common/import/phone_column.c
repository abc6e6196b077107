#include "common/import/phone_column.h"

#include <stdint.h>
#include <stdio.h>

#include "common/import/key_cell.h"
#include "common/request/key_shape.h"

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

static bool is_phone(struct slice cell, bool has_phone_title, unsigned country)
{
    char buffer[KEY_SHAPE_SIZE];

    cell = key_cell_without_extension(key_cell_take(&cell, true, country));
    cell = key_shape_clean(cell, buffer);
    if (key_shape_is_date(cell) || key_cell_has_other_notation(cell))
        return false;
    if (!key_shape_is_number(cell)) /* The node finds the number in a SIP address. */
        return key_shape_of(cell, country) == KEY_SHAPE_NUMBER;
    return key_shape_is_phone(cell) &&
           (has_phone_title || cell.at[0] == '+' || key_cell_is_whole(cell, country) ||
            lacks_zero(cell, country));
}

size_t phone_column_find(const struct survey *s, const bool eligible[COLUMNS_NONE],
                         unsigned country)
{
    uint8_t wanted[COLUMNS_NONE] = {0}, seen[COLUMNS_NONE] = {0},
            phones[COLUMNS_NONE] = {0};
    size_t missing = 0, best = COLUMNS_NONE, most = 0;
    struct lines lines = s->data;
    struct csv_row row;

    /* A number in a few of many comments does not make a column of numbers. */
    for (size_t i = 0; i < COLUMNS_NONE; i++)
        if (eligible[i] && 10 * s->column[i].with_digit >= s->rows) {
            wanted[i] =
                (uint8_t)(s->column[i].with_digit < SAMPLE_CELLS ? s->column[i].with_digit
                                                                 : SAMPLE_CELLS);
            missing += wanted[i];
        }
    while (missing > 0 && survey_next(s, &lines, &row))
        for (size_t i = 0; i < row.used; i++)
            if (seen[i] < wanted[i] && slice_has_any(row.cell[i], SLICE_DIGITS)) {
                seen[i]++;
                missing--;
                phones[i] += is_phone(row.cell[i],
                                      s->column[i].title == TITLE_NUMBER &&
                                          column_titles_is_phone(csv_cell(&s->header, i)),
                                      country);
            }
    for (size_t i = 0; i < COLUMNS_NONE; i++)
        if (survey_is_most(phones[i], seen[i]) &&
            s->column[i].with_digit * phones[i] / seen[i] > most) {
            most = s->column[i].with_digit * phones[i] / seen[i];
            best = i;
        }
    return best;
}
