#include "common/import/decode/lines.h"

#include <string.h>

#include "common/text/name.h"

/* ---- lines without data ---- */

/* Spreadsheets write an empty row as bare separators. DOS ends a file with Ctrl-Z. */
static bool is_empty(struct slice line)
{
    return slice_span(line, " \t,;\x1a") == line.len;
}

/* A '#' that is followed by other text may start a key, such as the feature code #31#. */
static bool is_comment(struct slice line)
{
    const size_t hashes = slice_span(line, "#");

    return hashes == line.len || (hashes > 0 && line.at[hashes] == ' ') ||
           slice_starts_with(line, "// ") || slice_starts_with(line, "```") ||
           (line.len >= 3 && slice_span(line, "-=_ ") == line.len);
}

static bool is_footer(struct slice line)
{
    const size_t digits = slice_span(line, SLICE_DIGITS);

    return digits > 0 && slice_equals(slice_from(line, digits), " results found.");
}

static bool read_separator(struct slice line, char *separator)
{
    line = slice_from(line, slice_span(line, "\""));
    if (line.len < 5 || !slice_starts_with(line, "sep=") ||
        slice_span(slice_from(line, 4), ",;\t|:") == 0 ||
        !is_empty(slice_from(line, 5 + slice_span(slice_from(line, 5), "\""))))
        return false;
    *separator = line.at[4];
    return true;
}

/* Returns the length of the prompt of Asterisk ("pbx*CLI>"), sqlite3 or a shell
 * ("root@pbx:~#", "[root@pbx ~]#") that starts the line, or 0 if there is none. */
static size_t prompt_len(struct slice line)
{
    const struct slice head = {line.at, slice_find(line, "#$>,;\t|\"")};
    const char *mark = head.at + head.len;

    if (slice_equals(line, "$") || slice_starts_with(line, "$ "))
        return 1;
    if (head.len == line.len || head.len < 4 || line.at[0] == '/')
        return 0;
    if (*mark == '>' &&
        (memcmp(mark - 4, "*CLI", 4) == 0 || slice_equals(head, "sqlite")))
        return head.len + 1;
    if ((*mark == '#' || *mark == '$') && (head.len + 1 == line.len || mark[1] == ' ') &&
        slice_has_any(head, "@") && slice_has_any(head, "~/]"))
        return head.len + 1;
    return 0;
}

/* ---- reading ---- */

struct lines lines_of(const char *text, size_t len)
{
    return (struct lines){.at = text, .end = text + len};
}

struct slice lines_read(struct lines *lines)
{
    const char *at = lines->at;
    struct slice line = {at, 0};

    while (at < lines->end && *at != '\n' && *at != '\r')
        at++;
    line.len = (size_t)(at - line.at);
    if (lines->end - at >= 2 && at[0] == '\r' && at[1] == '\n')
        at++;
    lines->at = at + (at < lines->end);
    lines->number++;
    /* Concatenated files have a byte order mark in the middle. */
    return slice_starts_with(line, "\xef\xbb\xbf") ? slice_from(line, 3) : line;
}

/* Recognizes the usual line of a large list quickly: digits up to its end or a separator. */
static bool starts_with_number_cell(struct slice line)
{
    size_t at = line.len > 1 && line.at[0] == '+';

    while (at < line.len && is_digit(line.at[at]))
        at++;
    return at > 0 && (at == line.len || line.at[at] == ',' || line.at[at] == ';');
}

bool lines_next(struct lines *lines, struct slice *line)
{
    while (lines->at < lines->end) {
        struct slice text, path, value;
        size_t prompt;

        *line = lines_read(lines);
        if (starts_with_number_cell(*line))
            return true;
        text = slice_trim(*line);
        prompt = prompt_len(text);
        if (prompt > 0) {
            /* Asterisk may print its prompt in front of the command's output. */
            *line = slice_trim(slice_from(text, prompt));
            if (lines_split_astdb(*line, &path, &value))
                return true;
        } else if (is_footer(text)) {
            lines->footers++;
        } else if (!is_empty(text) && !is_comment(text) &&
                   !read_separator(*line, &lines->separator)) {
            return true;
        }
    }
    return false;
}

void lines_skip_to(struct lines *lines, const char *position)
{
    while (lines->at < lines->end && lines->at <= position)
        (void)lines_read(lines);
}

bool lines_split_astdb(struct slice line, struct slice *path, struct slice *value)
{
    size_t at = 0;

    line = slice_trim(line);
    if (line.len == 0 || line.at[0] != '/')
        return false;
    while (at < line.len &&
           !(line.at[at] == ':' && (at + 1 == line.len || line.at[at + 1] == ' ')))
        at++;
    if (at == line.len)
        return false;
    *path = slice_trim((struct slice){line.at, at});
    *value = slice_trim(slice_from(line, at + 1));
    return true;
}
