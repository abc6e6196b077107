#include "common/import/totals/name_and_total_cells.h"

#include <string.h>

static bool is_blank(char c)
{
    return c == ' ' || c == '\t';
}

/* Returns the offset of the first unquoted character that is in `separators`, or line.len
 * if there is none. */
static size_t find_separator(struct slice line, const char *separators)
{
    bool quoted = false;

    for (size_t i = 0; i < line.len; i++)
        if (line.at[i] == '"')
            quoted = !quoted;
        else if (!quoted && line.at[i] != '\0' && strchr(separators, line.at[i]) != NULL)
            return i;
    return line.len;
}

/* Strips the whitespace and quotes around a cell. Inner quotes are not unescaped, because
 * no valid name or total contains one. */
static struct slice unquote_cell(const char *at, size_t len)
{
    struct slice p = slice_trim((struct slice){at, len});

    if (p.len >= 2 && p.at[0] == '"' && p.at[p.len - 1] == '"')
        p = slice_trim((struct slice){p.at + 1, p.len - 2});
    return p;
}

/* Strips a trailing colon from a name, as in "tickets:". */
static struct slice strip_colon(struct slice name)
{
    if (name.len > 1 && name.at[name.len - 1] == ':')
        name.len--;
    return slice_trim(name);
}

/* Strips the trailing empty cells that spreadsheets write after the total. */
static struct slice strip_empty_cells(struct slice rest, char separator)
{
    rest = slice_trim(rest);
    while (rest.len > 0 && rest.at[rest.len - 1] == separator)
        rest = slice_trim((struct slice){rest.at, rest.len - 1});
    return rest;
}

/* Returns the offset of the colon between name and total, or line.len if there is none.
 * That colon is followed by whitespace or the end of the line; any other colon is part of
 * the name. */
static size_t find_colon(struct slice line)
{
    size_t at = find_separator(line, ":");

    while (at + 1 < line.len && !is_blank(line.at[at + 1]))
        at +=
            1 + find_separator((struct slice){line.at + at + 1, line.len - at - 1}, ":");
    return at;
}

/* Returns the offset of the last word, or line.len if the line has only one word. */
static size_t find_last_word(struct slice line)
{
    size_t at = line.len;

    while (at > 0 && !is_blank(line.at[at - 1]))
        at--;
    return at > 0 ? at : line.len;
}

/* Splits at the first comma, semicolon, tab or separating colon. If there is none, the
 * last word is the total. */
static struct cells split_delimited(struct slice line)
{
    const size_t separator = find_separator(line, ",;\t"), colon = find_colon(line);
    size_t at = colon < separator ? colon : separator;
    /* Unless the line is comma-separated, a comma belongs to the total and does not start
     * another column. */
    const char *others = at < line.len && line.at[at] == ',' ? ",;\t" : ";\t";
    struct slice rest;

    if (at < line.len) {
        rest = (struct slice){line.at + at + 1, line.len - at - 1};
        rest = strip_empty_cells(rest, (char)(line.at[at] == ':' ? ',' : line.at[at]));
    } else {
        line = slice_trim(line);
        at = find_last_word(line);
        rest = (struct slice){line.at + at, line.len - at};
    }
    return (struct cells){.name = strip_colon(unquote_cell(line.at, at)),
                          .total = unquote_cell(rest.at, rest.len),
                          .extra_columns = find_separator(rest, others) < rest.len};
}

struct cells cells_split(struct slice line)
{
    struct cells cells = {.is_astdb = true};

    return lines_split_astdb(line, &cells.name, &cells.total) ? cells
                                                              : split_delimited(line);
}
