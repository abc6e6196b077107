#include "replica/ctl/lib/input/read_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/minmax.h"
#include "replica/ctl/lib/shell_command.h"

#define BYTES_MAX ((size_t)INT32_MAX)
enum { LINES_MAX = 50 * 1000 * 1000, CHUNK_BYTES = 64 * 1024 };

/* Reads to the end of the file, and keeps the bytes unless `text` is NULL. If memory runs out, it
 * only counts the rest, because a limit is the more useful cause.
 * Errors: ERR_TOO_LONG with *excess set to "bytes" or "lines", or ERR_IO with errno set. */
static enum err read_chunks(FILE *file, char **text, size_t *len, const char **excess)
{
    static char chunk[CHUNK_BYTES];
    size_t size = 0, got, newlines = 0, returns = 0;
    bool has_memory = true;

    *len = 0;
    do {
        got = fread(chunk, 1, sizeof chunk, file);
        for (size_t i = 0; i < got; i++) {
            newlines += chunk[i] == '\n';
            returns += chunk[i] == '\r';
        }
        if (text != NULL && has_memory && size - *len < sizeof chunk) {
            char *grown = realloc(*text, size += size / 4 + sizeof chunk);

            has_memory = grown != NULL;
            *text = has_memory ? grown : *text;
        }
        if (text != NULL && has_memory)
            memcpy(*text + *len, chunk, got);
        *len += got;
        *excess = *len > BYTES_MAX ? "bytes" : "lines";
        if (*len > BYTES_MAX || max_u64(newlines, returns) > LINES_MAX)
            return ERR_TOO_LONG;
    } while (got == sizeof chunk);
    if (!has_memory)
        errno = ENOMEM;
    return has_memory && ferror(file) == 0 ? ERR_OK : ERR_IO;
}

/* The file is copied and not mapped: an import parses it twice, and the next download may
 * overwrite it in between. A file that may have too many lines is measured first. */
static enum err read_stream(FILE *file, char **text, size_t *len, const char **excess)
{
    const off_t start = ftello(file);
    struct stat st;

    if (fstat(fileno(file), &st) == 0 && S_ISREG(st.st_mode) && st.st_size > LINES_MAX) {
        const enum err err = (uint64_t)st.st_size > BYTES_MAX
                                 ? ERR_TOO_LONG
                                 : read_chunks(file, NULL, len, excess);

        if (err != ERR_OK || fseeko(file, start, SEEK_SET) != 0)
            return err != ERR_OK ? err : ERR_IO;
    }
    return read_chunks(file, text, len, excess);
}

static bool read_argument(const struct ctl *ctl, const char *arg, char **text,
                          size_t *len)
{
    char path[PATH_MAX] = "standard input";
    const bool is_stdin = strcmp(arg, "-") == 0;
    const char *excess = "bytes";
    FILE *file = stdin;
    enum err err;

    if (!is_stdin && !ctl_resolve_path(ctl, arg, path))
        return false;
    errno = 0;
    if (!is_stdin)
        file = fopen(path, "r");
    err = file != NULL ? read_stream(file, text, len, &excess) : ERR_IO;
    if (err == ERR_IO)
        ctl_complain("cannot read %s: %s", path, strerror(errno));
    else if (err == ERR_TOO_LONG)
        ctl_complain(
            "%s has too many %s (the limit is 2 GiB or 50 million lines): remove what is not needed",
            path, excess);
    if (file != NULL && !is_stdin)
        fclose(file);
    return err == ERR_OK;
}

static void report_assumptions(const struct importer *im)
{
    const struct xlsx_sheets *sheets = &im->document.sheets;
    char names[XLSX_LIST_SIZE];

    if (sheets->count > 1 && im->options.sheet == NULL) {
        xlsx_list_sheets(sheets, names, sizeof names);
        ctl_complain("reading only the sheet \"%s\". --sheet chooses among %s",
                     sheets->at[sheets->chosen].name, names);
    }
}

void read_file_open(const struct ctl *ctl, const char *arg, struct importer *im)
{
    char *bytes = NULL;
    size_t len = 0;

    for (size_t i = 0; i < CTL_OPTIONS; i++) {
        const char *name = ctl_option_rows[i].name, *value = ctl->cmdline->option[i];
        const char *error =
            value != NULL ? import_option_set(&im->options, name, value) : NULL;

        if (error != NULL && error != import_unknown_option)
            ctl_die(CTL_USAGE, "--%s %.64s: %s", name, value, error);
    }
    if (!read_argument(ctl, arg, &bytes, &len))
        ctl_must(CTL_FAILED);
    if (!importer_open(im, bytes, len)) {
        read_file_complain(ctl, strcmp(arg, "-") == 0 ? "standard input" : arg,
                           &im->refusal);
        ctl_must(CTL_FAILED);
    }
    report_assumptions(im);
}

/* ---- questions ---- */

static void print_first_rows(const struct survey *table)
{
    enum { ROWS = 3, ROW_BYTES = 100 };
    struct lines lines = table->data;
    struct csv_row row;

    for (size_t i = 0; i < ROWS && csv_next(&lines, table->separator, &row); i++) {
        const size_t len = text_cut(row.raw.at, slice_find(row.raw, "\r\n"), ROW_BYTES);

        ctl_complain("row at line %u: %.*s%s", row.line, (int)len, row.raw.at,
                     len < row.raw.len ? "..." : "");
    }
}

static bool is_column_option(const char *option)
{
    return strstr(option, "-column") != NULL || strcmp(option, "extra-keys") == 0;
}

/* Prints only the columns that the answers name, because others may hold secrets. Returns their number. */
static size_t print_columns(const struct survey *table,
                            const struct import_choices *answers)
{
    bool is_named[CSV_COLUMNS_MAX + 1] = {
        false}; /* by the column's number; 0 is "none" */
    size_t count = 0;

    for (const struct import_choice *a = answers->at; a < answers->at + answers->count;
         a++)
        for (const char *at = a->value; is_column_option(a->option) && at != NULL;
             at = strchr(at + 1, ','))
            is_named[strtoul(at + (*at == ','), NULL, 10)] = true;
    for (size_t i = 0; i < CSV_COLUMNS_MAX; i++) {
        const struct slice title = csv_cell(&table->header, i);

        if (!is_named[i + 1])
            continue;
        count++;
        ctl_complain("column %zu%s%.64s%s: %s", i + 1, title.len > 0 ? " (" : "",
                     title.at, title.len > 0 ? ")" : "",
                     table->column[i].filled > 0 ? survey_example(table, i, true)
                                                 : "(empty)");
    }
    return count;
}

static void append_word(char *command, size_t size, const char *before, const char *word)
{
    shell_append(command, size, before);
    shell_append_word(command, size, word);
}

/* Prints the command as it was typed, with the answer in place of any earlier value. */
static void print_command(const struct ctl_cmdline *typed,
                          const struct import_choice *answer)
{
    char command[4 * CTL_ARG_MAX] = "tallyctl";

    append_word(command, sizeof command, " ", typed->command);
    for (int i = 0; i < typed->arg_count; i++)
        append_word(command, sizeof command, " ", typed->arg[i]);
    for (size_t i = 0; i < CTL_OPTIONS; i++)
        if (typed->option[i] != NULL &&
            strcmp(ctl_option_rows[i].name, answer->option) != 0) {
            append_word(command, sizeof command, " --", ctl_option_rows[i].name);
            if (*typed->option[i] != '\0')
                append_word(command, sizeof command, " ", typed->option[i]);
        }
    append_word(command, sizeof command, " --", answer->option);
    if (strcmp(answer->value, "true") != 0)
        append_word(command, sizeof command, " ", answer->value);
    if (strcmp(answer->option, "extra-keys") == 0)
        fputs("To store the numbers of all these columns:\n", stderr);
    fprintf(stderr, "    %s\n", command);
}

void read_file_complain(const struct ctl *ctl, const char *prefix,
                        const struct import_refusal *refusal)
{
    const struct import_choices *answers = &refusal->answers;

    if (answers->count == 0) {
        ctl_complain("%s: %s", prefix, refusal->message);
        return;
    }
    if (refusal->table != NULL &&
        (print_columns(refusal->table, answers) >= refusal->table->filled ||
         refusal->table->filled <= 2))
        print_first_rows(refusal->table);
    ctl_complain("%s: %s. %s:", prefix, refusal->message,
                 answers->count > 1 ? "Choose a command" : "If this is intended, run");
    for (size_t i = 0; i < answers->count; i++)
        print_command(ctl->typed, &answers->at[i]);
}
