#include "replica/ctl/cmd/import/totals_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/text/lenient.h"
#include "replica/ctl/cmd/import/column_titles.h"
#include "replica/ctl/lib/input/cells.h"

enum { SHOWN_MAX = 40 }; /* bytes of the file that a complaint repeats */

/* ---- Characters ---- */

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool is_in_names(char c)
{
    return name_valid(&c, 1);
}

/* For a complaint: a part of the file that every terminal and every JSON reader takes. */
static void show(struct piece p, char shown[SHOWN_MAX + 4])
{
    size_t len = text_cut(p.at, p.len, SHOWN_MAX);
    bool plain;

    memcpy(shown, p.at, len);
    shown[len] = '\0';
    plain = strlen(shown) == len && lenient_is_utf8(shown);
    for (size_t i = 0; i < len; i++)
        if ((unsigned char)shown[i] < ' ' || shown[i] == 0x7f ||
            (!plain && (unsigned char)shown[i] >= 0x80))
            shown[i] = '?';
    if (len < p.len)
        memcpy(shown + len, "...", 4);
}

/* ---- Names ---- */

/* Make a valid name of any text: what names cannot have becomes one '-', and is left out at both ends. */
static void write_nearest(struct piece p, char name[NAME_MAX_BYTES + 1])
{
    size_t len = 0;

    for (size_t i = 0; i < p.len && len < NAME_MAX_BYTES; i++)
        if (is_in_names(p.at[i]))
            name[len++] = p.at[i];
        else if (len > 0 && name[len - 1] != '-')
            name[len++] = '-';
    while (len > 0 && name[len - 1] == '-')
        len--;
    name[len] = '\0';
}

static bool ends_with_joint(struct piece p)
{
    return p.len > 0 && (p.at[p.len - 1] == '/' || p.at[p.len - 1] == ':');
}

static bool write_name(struct piece p, char name[NAME_MAX_BYTES + 1])
{
    if (p.len > 0 && (p.at[0] == '/' || p.at[0] == ':')) {
        p.at++;
        p.len--;
    }
    if (p.len > NAME_MAX_BYTES || ends_with_joint(p))
        return false;
    for (size_t i = 0; i < p.len; i++)
        if (p.at[i] == '/' || p.at[i] == ':')
            name[i] = '-';
        else
            name[i] = p.at[i];
    name[p.len] = '\0';
    return name_valid(name, p.len);
}

static void take_name(struct piece p, struct totals_row *row)
{
    char shown[SHOWN_MAX + 4], nearest[NAME_MAX_BYTES + 1];

    if (write_name(p, row->name))
        return;
    row->name[0] = '\0';
    show(p, shown);
    write_nearest(p, nearest);
    if (p.len == 0)
        snprintf(row->wrong, sizeof row->wrong, "the name is missing");
    else if (nearest[0] == '\0')
        snprintf(row->wrong, sizeof row->wrong,
                 "%s is no counter's name: 1 to 64 letters, digits and ._-", shown);
    else
        snprintf(row->wrong, sizeof row->wrong,
                 "%s is no counter's name: write %s, for example", shown, nearest);
}

/* ---- Totals ---- */

/* True for 1,234 and 1.234.567: some write a thousand like this, others a fraction. */
static bool is_grouped(struct piece p)
{
    size_t digits = 0, groups = 0;

    for (size_t i = 0; i < p.len; i++)
        if (is_digit(p.at[i])) {
            digits++;
        } else if (strchr(",.' ", p.at[i]) != NULL && p.at[i] != '\0' && digits > 0 &&
                   (groups == 0 ? digits <= 3 : digits == 3)) {
            groups++;
            digits = 0;
        } else {
            return false;
        }
    return groups > 0 && digits == 3;
}

/* Read the digits, and leave out what stands between them. Returns false above 2^62. */
static bool read_digits(struct piece p, int64_t *total)
{
    const int64_t most = (int64_t)1 << 62;

    *total = 0;
    for (size_t i = 0; i < p.len; i++) {
        if (!is_digit(p.at[i]))
            continue;
        if (*total > (most - (p.at[i] - '0')) / 10)
            return false;
        *total = *total * 10 + (p.at[i] - '0');
    }
    return true;
}

static bool is_plain(struct piece p)
{
    for (size_t i = 0; i < p.len; i++)
        if (!is_digit(p.at[i]))
            return false;
    return p.len > 0;
}

/* Leave out the decimals of a whole number: 1042,00 or 1042.000000, which Asterisk's MATH() writes. In 1.042,00 the other
 * character separates thousands. Returns false if there are no such decimals. */
static bool drop_decimals(struct piece *p)
{
    struct piece whole = *p;
    char mark;

    while (whole.len > 0 && whole.at[whole.len - 1] == '0')
        whole.len--;
    if (whole.len < 2 || whole.len == p->len)
        return false;
    mark = whole.at[--whole.len];
    if ((mark != ',' && mark != '.') ||
        !(is_plain(whole) ||
          (is_grouped(whole) && memchr(whole.at, mark, whole.len) == NULL)))
        return false;
    *p = whole;
    return true;
}

/* Returns false if it is no total, or not clear which one. */
static bool read_total(const struct cells *cells, int64_t *total)
{
    struct piece p = cells->total;

    if (!is_plain(p) && (cells->more || is_grouped(p) || !drop_decimals(&p)))
        return false;
    return read_digits(p, total);
}

/* "tickets:1042" may be a whole key of Redis. */
static bool may_hold_total(struct piece name)
{
    size_t at = name.len;

    while (at > 0 && is_digit(name.at[at - 1]))
        at--;
    return at < name.len && at > 0 && name.at[at - 1] == ':';
}

static void miss_total(struct piece name, struct totals_row *row)
{
    char shown[SHOWN_MAX + 4];

    show(name, shown);
    if (may_hold_total(name))
        snprintf(row->wrong, sizeof row->wrong,
                 "%s may be a name without a total: write a comma between name and total",
                 shown);
    else
        snprintf(row->wrong, sizeof row->wrong, "the total is missing");
}

static void take_total(const struct cells *cells, struct totals_row *row)
{
    const struct piece p = cells->total;
    char shown[SHOWN_MAX + 4];

    if (read_total(cells, &row->total))
        return;
    row->total = 0;
    show(p, shown);
    if (is_grouped(p))
        snprintf(row->wrong, sizeof row->wrong,
                 "%s may be a thousand or a fraction: write the total with digits only",
                 shown);
    else if (cells->more)
        snprintf(row->wrong, sizeof row->wrong,
                 "%s are several columns: write only a name and a total", shown);
    else
        snprintf(row->wrong, sizeof row->wrong,
                 "%s is no total: expected a whole number from 0 to 2^62", shown);
}

/* ---- Rows ---- */

static struct piece take_line(struct totals *t)
{
    t->line++;
    return line_take(&t->at, t->end);
}

/* "Value: 1042" and "value: 1042" are the output of Asterisk's "database get" and "database query". */
static bool is_nameless(struct piece line)
{
    line = piece_trim(line);
    return line.len > 6 && (line.at[0] == 'V' || line.at[0] == 'v') &&
           memcmp(line.at + 1, "alue: ", 6) == 0;
}

static void take_cells(const struct cells *cells, struct totals_row *row)
{
    take_name(cells->name, row);
    if (row->wrong[0] == '\0' && cells->total.len == 0)
        miss_total(cells->name, row);
    else if (row->wrong[0] == '\0')
        take_total(cells, row);
    if (row->wrong[0] != '\0')
        row->name[0] = '\0';
}

/* Find the next line that may have a counter. Returns false at the end. */
static bool next_line(struct totals *t, struct piece *line, struct cells *cells)
{
    while (t->at < t->end) {
        bool first = !t->begun;

        *line = take_line(t);
        if (line_is_empty(*line) || line_is_closing(*line))
            continue;
        t->begun = true;
        *cells = line_split(*line);
        if (!first || cells->shown || !totals_is_title(cells->total))
            return true;
        t->header_line = t->line;
    }
    return false;
}

/* ---- Sums ---- */

static bool may_be_sum(const struct cells *cells)
{
    return !cells->shown && cells->total.len > 0 && totals_is_sum_name(cells->name);
}

static void add_total(struct totals_sum *sum, const struct cells *cells)
{
    int64_t total;

    if (read_total(cells, &total))
        sum->amount += (uint64_t)total;
    else
        sum->unclear = true;
    sum->lines++;
}

static bool is_sum_of(const struct totals_sum *sum, int64_t total)
{
    return sum->lines > 0 && !sum->unclear && sum->amount == (uint64_t)total;
}

/* A line that is called like a sum is one if it has that of all other lines, or of those since the last sum. */
static void judge_sum(struct totals *t, const struct cells *cells, struct totals_row *row)
{
    bool formula = cells->total.at[0] == '=';
    int64_t total = 0;

    row->sum = formula || (read_total(cells, &total) &&
                           (is_sum_of(&t->all, total) || is_sum_of(&t->part, total)));
    if (row->sum) {
        t->part = (struct totals_sum){.lines = 0};
        row->total = total;
        row->wrong[0] = '\0';
        return;
    }
    row->like_sum = row->wrong[0] == '\0' && t->all.lines > 0 && !t->all.unclear;
    if (row->wrong[0] != '\0' || !t->all.unclear)
        return;
    snprintf(row->wrong, sizeof row->wrong,
             "it may be the sum of other lines. If it is a counter, run tallyctl set "
             "%s %" PRId64,
             row->name, total);
    row->name[0] = '\0';
}

/* ---- The file ---- */

/* Add up the totals of all lines that have a counter. */
static void add_all(struct totals *t)
{
    struct totals look = *t;
    struct cells cells;
    struct piece line;

    while (next_line(&look, &line, &cells))
        if (!may_be_sum(&cells))
            add_total(&t->all, &cells);
}

void totals_begin(struct totals *t, const char *text, size_t len)
{
    static const char mark[] = "\xef\xbb\xbf"; /* UTF-8's byte order mark */

    *t = (struct totals){.at = text, .end = text + len};
    if (len >= 3 && memcmp(text, mark, 3) == 0)
        t->at += 3;
    add_all(t);
}

bool totals_next(struct totals *t, struct totals_row *row)
{
    struct cells cells;
    struct piece line;

    if (!next_line(t, &line, &cells))
        return false;
    *row = (struct totals_row){.line = t->line};
    if (is_nameless(line))
        snprintf(row->wrong, sizeof row->wrong,
                 "Asterisk does not say here whose value it is: use \"database show\"");
    else
        take_cells(&cells, row);
    if (may_be_sum(&cells))
        judge_sum(t, &cells, row);
    else
        add_total(&t->part, &cells);
    return true;
}
