#include "replica/ctl/cmd/notes/list_check.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/text/name.h"

/* Returns true if this is the finding's first line. */
static bool record(struct list_finding *finding, const struct notes_file_row *row)
{
    if (finding->count++ > 0)
        return false;
    finding->line = row->line;
    memcpy(finding->key, row->of.at,
           text_cut(row->of.at, row->of.len, sizeof finding->key - 1));
    return true;
}

static void find_split(struct list_check *check, const struct import_source *source,
                       const struct notes_file_row *row)
{
    const struct columns *columns = &source->rows.columns;
    const size_t key = columns->key;

    for (size_t i = 0; i < row->cells.used; i++) {
        bool key_is_head;

        if (columns_is_key(columns, i) || (i == columns->value && columns->value_title))
            continue;
        key_is_head =
            key_shape_is_split(row->of, row->cells.cell[i], source->rows.country);
        if (!key_is_head &&
            !key_shape_is_split(row->cells.cell[i], row->of, source->rows.country))
            continue;
        if (record(&check->split, row)) {
            check->head = key_is_head ? key : i;
            check->tail = key_is_head ? i : key;
        }
        return;
    }
}

bool list_check_is_phone(enum key_shape shape)
{
    return shape == KEY_SHAPE_NUMBER || shape == KEY_SHAPE_PREFIX;
}

void list_check_add(struct list_check *check, const struct import_source *source,
                    const struct import_line *line, unsigned overridden)
{
    const struct notes_file_row *row = &line->row;
    enum key_shape shape;

    check->lines++;
    if (overridden != 0 && record(&check->overriding, row))
        check->overridden = overridden;
    /* The other formats say which field is the key. */
    if (source->rows.format != NOTES_FILE_LIST || row->of.len == 0)
        return;
    shape = key_shape_of(row->of, source->rows.country);
    record(&check->shape[shape], row);
    if (!list_check_is_phone(shape))
        record(&check->non_phone, row);
    if (row->of.at[row->of.len - 1] != '*')
        record(&check->starless, row);
    find_split(check, source, row);
}

static bool is_majority(const struct list_check *check,
                        const struct list_finding *finding)
{
    return 2 * finding->count > check->lines;
}

__attribute__((format(printf, 3, 4))) static bool
explain(char *message, const struct list_finding *finding, const char *format, ...)
{
    const int len = snprintf(message, LIST_CHECK_MESSAGE_SIZE, "line %u: the key %s ",
                             finding->line, finding->key);
    va_list args;

    va_start(args, format);
    vsnprintf(message + len, LIST_CHECK_MESSAGE_SIZE - (size_t)len, format, args);
    va_end(args);
    return true;
}

static bool explain_prefix(char *message, const struct list_finding *finding)
{
    return explain(
        message, finding,
        "would not match the numbers that start with it: end each prefix with *, or use --prefixes");
}

static bool find_misreading(const struct list_check *check,
                            const struct import_source *source, char *message)
{
    const struct columns *columns = &source->rows.columns;
    const struct list_finding *shape = check->shape,
                              *fragment = &shape[KEY_SHAPE_FRAGMENT];
    const bool has_phones = columns->phone_title || 2 * (shape[KEY_SHAPE_NUMBER].count +
                                                         shape[KEY_SHAPE_PREFIX].count) >=
                                                        check->lines;

    if (is_majority(check, &check->split))
        return explain(
            message, &check->split,
            "seems to be part of a number: join the parts with --key-column %zu,%zu",
            check->head + 1, check->tail + 1);
    if (is_majority(check, &check->overriding))
        return explain(message, &check->overriding,
                       "is also on line %u, and %zu of %zu values would be lost: "
                       "choose other columns with --key-column",
                       check->overridden, check->overriding.count, check->lines);
    if (shape[KEY_SHAPE_JOINED].count > 0)
        return explain(message, &shape[KEY_SHAPE_JOINED],
                       "seems to be two fields: separate them with a comma");
    if (shape[KEY_SHAPE_TRUNK_PREFIX].count > 0)
        return explain(message, &shape[KEY_SHAPE_TRUNK_PREFIX],
                       "has a 0 after its country code, and would match no caller: "
                       "remove the 0");
    if (source->rows.prefixes && check->non_phone.count > 0)
        return explain(message, &check->non_phone,
                       "is not the start of a phone number, and would match no caller: "
                       "choose another column, or write it with + and the country code");
    if (columns->prefix_title && is_majority(check, &check->starless))
        return explain_prefix(message, &check->starless);
    if (fragment->count > 0 && (has_phones || fragment->key[0] == '+'))
        return explain_prefix(message, fragment);
    if (has_phones && shape[KEY_SHAPE_TEXT].count > 0)
        return explain(message, &shape[KEY_SHAPE_TEXT],
                       "is text in a list of phone numbers, and would match no caller: "
                       "write it with + and the country code");
    if (columns->phone_title && is_majority(check, &shape[KEY_SHAPE_INCOMPLETE]))
        return explain(message, &shape[KEY_SHAPE_INCOMPLETE],
                       "seems to lack its area code or leading 0: "
                       "write it with + and the country code");
    return false;
}

/* Finds what is usually intended, such as an updated line or a list of padded codes. */
static bool find_oddity(const struct list_check *check,
                        const struct import_source *source, char *message)
{
    const struct columns *columns = &source->rows.columns;

    if (columns->value_phone_title && !source->rows.any_key &&
        is_majority(check, &check->non_phone))
        return explain(
            message, &check->non_phone,
            "is not a phone number, and the numbers become values: to look up "
            "callers, use --key-column %zu, or else confirm with --key-column %zu",
            columns->value + 1, columns->key + 1);
    if (check->overriding.count > 0)
        return explain(message, &check->overriding,
                       "is also on line %u with another value, and the last line wins "
                       "(overridden lines: %zu)",
                       check->overridden, check->overriding.count);
    if (is_majority(check, &check->shape[KEY_SHAPE_FRAGMENT]))
        return explain_prefix(message, &check->shape[KEY_SHAPE_FRAGMENT]);
    return check->shape[KEY_SHAPE_INCOMPLETE].count > 0 &&
           explain(message, &check->shape[KEY_SHAPE_INCOMPLETE],
                   "lacks its area code or leading 0, if it is a phone number");
}

enum list_verdict list_check_judge(const struct list_check *check,
                                   const struct import_source *source,
                                   char message[LIST_CHECK_MESSAGE_SIZE])
{
    if (source->rows.format == NOTES_FILE_LIST && find_misreading(check, source, message))
        return source->rows.any_key ? LIST_WARNING : LIST_REFUSED;
    return find_oddity(check, source, message) ? LIST_WARNING : LIST_PLAUSIBLE;
}
