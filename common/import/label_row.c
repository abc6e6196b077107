#include "common/import/label_row.h"

#include <string.h>

#include "common/request/key_shape.h"
#include "common/text/utf8.h"

static struct slice ascii_digits(struct slice cell, char digits[KEY_CELL_DIGITS_SIZE])
{
    enum { WIDTH = 3, ZERO = 0xff10 };
    size_t count = 0;

    for (uint32_t c; count * WIDTH < cell.len; count++) {
        if (count + 1 == KEY_CELL_DIGITS_SIZE ||
            utf8_decode(cell.at + count * WIDTH, &c) == 0 || c < ZERO || c > ZERO + 9)
            return cell;
        digits[count] = (char)('0' + c - ZERO);
    }
    digits[count] = '\0';
    return (struct slice){digits, count};
}

struct slice label_row_phone(struct slice cell, char digits[KEY_CELL_DIGITS_SIZE])
{
    const struct slice word = {cell.at, slice_find(cell, SLICE_DIGITS ".:- ")};
    const bool has_dash = slice_starts_with(cell, "-");
    const size_t gap = slice_span(slice_from(cell, word.len), has_dash ? "- " : ".: ");
    const struct slice rest = slice_from(cell, word.len + gap);

    if (rest.len == 0 || slice_span(rest, SLICE_DIGITS) < rest.len)
        return ascii_digits(cell, digits);
    /* Without a gap, "ext201" is a common name for a SIP endpoint. */
    return has_dash || slice_equals(word, "x") ||
                   (gap > 0 && column_titles_classify(word) == TITLE_EXTENSION)
               ? rest
               : cell;
}

bool label_row_is_phone(struct slice key)
{
    const size_t site = slice_span(key, "abcdefghijklmnopqrstuvwxyz");

    if (site > 0 && site < key.len && key.at[site] == '-')
        key = slice_from(key, site + 1);
    return slice_has_any(key, SLICE_DIGITS) &&
           slice_span(key, SLICE_DIGITS "*#+") == key.len;
}

bool label_row_is_placeholder(struct slice cell)
{
    return slice_span(cell, "-?./ ") == cell.len ||
           column_titles_is_one_of(cell, "n/a n.a. none null tbd – —");
}

/* "Suma" and "Total Quality" are also names, so a row that has an extension is a total only if it
 * is the last one, and starts with just that word. */
bool label_row_is_total(const struct notes_file *r, const struct notes_file_row *row)
{
    enum { EXTENSION_DIGITS_MIN = 3 };
    const bool is_last = row->line == r->survey->last_line;
    struct slice text = csv_first_text(&row->cells);
    bool is_sum;

    text.len -= text.at[text.len - 1] == ':';
    is_sum = text.len > 0 && column_titles_is_sum_label(text);
    if (!slice_has_any(row->of, SLICE_DIGITS))
        return is_sum ||
               (is_last && r->columns.numbers && key_shape_is_number(row->value));
    return is_sum && (row->of.len < EXTENSION_DIGITS_MIN ||
                      (is_last &&
                       (!slice_has_any(text, " ") || slice_equals(text, "grand total"))));
}

/* In a file of one column, a space separates the phone from its label: "201 Room 201". */
static void split_at_space(struct notes_file_row *row)
{
    const size_t digits = slice_span(row->of, SLICE_DIGITS);
    const struct slice label = slice_trim(slice_from(row->of, digits));

    if (digits == 0 || slice_span(slice_from(row->of, digits), " ") == 0 ||
        label.len == 0 || key_shape_is_number(label) || key_shape_is_number(row->of))
        return;
    *(char *)mempcpy(row->joined, label.at, label.len) = '\0';
    row->value = (struct slice){row->joined, label.len};
    row->of = (struct slice){memmove(row->key, row->of.at, digits), digits};
    row->key[digits] = '\0';
}

void label_row_check(const struct notes_file *r, struct notes_file_row *row)
{
    char digits[KEY_CELL_DIGITS_SIZE];
    struct slice phone;
    bool has_none;

    if (import_confirms_keys(r->options))
        return;
    if (r->columns.used == 1 && row->value.len == 0)
        split_at_space(row);
    phone = label_row_phone(row->of, digits);
    has_none = label_row_is_placeholder(row->of) || label_row_is_total(r, row);
    if ((!has_none && phone.len == row->of.len) || notes_file_is_stored(r, row->of))
        return;
    row->of = (struct slice){memmove(row->key, phone.at, phone.len + 1), phone.len};
    if (has_none) {
        row->skipped = "it is a total, or has no phone";
        row->finding = FINDING_NO_PHONE;
    }
}
