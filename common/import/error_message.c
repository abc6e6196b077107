#include "common/import/error_message.h"

#include <string.h>

#include "common/text/name.h"

enum { MESSAGE_ROWS_MAX = 10 }; /* a longer file is not taken for an error message */

/* Returns true for an error message or a sentence. */
static bool is_message(struct slice text)
{
    static const char error_words[] =
        "bad cannot denied error exceeded expired failed failure fehler forbidden found "
        "invalid limit maintenance moved not please refused requests required timed "
        "timeout unable unauthorized unavailable upstream";
    size_t words = 1, last = 0;

    for (size_t i = 1; i < text.len; i++)
        if (text.at[i - 1] == ' ' && text.at[i] != ' ') {
            words++;
            last = i;
        }
    if (words == 1)
        return text.len > 0 && text.at[0] >= 'A' && text.at[0] <= 'Z' &&
               !slice_has_any(text, SLICE_DIGITS "-_") &&
               column_titles_has_word(text, "error forbidden unauthorized");
    return words >= 6 || column_titles_has_word(text, error_words) ||
           (slice_span(slice_from(text, text.len - 1), ".!") > 0 && text.at[last] >= 'a');
}

bool error_message_check(const struct survey *s, struct lines lines,
                         struct import_refusal *refusal)
{
    struct csv_row row;

    if (s->rows > MESSAGE_ROWS_MAX || s->header.filled >= 3)
        return true;
    for (size_t i = 0; i < s->width; i++)
        if (s->column[i].numbers > 0)
            return true;
    while (survey_next(s, &lines, &row)) {
        /* In prose, a space follows each comma. */
        const bool prose =
            row.count == 1 || (slice_has_any(row.cell[0], " ") &&
                               memmem(row.raw.at, row.raw.len, ", ", 2) != NULL);

        if (prose && !row.quoted[0] && is_message(slice_trim(row.raw)))
            return import_refuse(
                refusal,
                "line %u looks like a message, not a key: \"%.*s\". If it is a "
                "key, put it in quotes",
                row.line, (int)text_cut(row.raw.at, row.raw.len, 100), row.raw.at);
    }
    return true;
}
