#include "replica/ctl/lib/input/read_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define BYTES_MAX ((size_t)INT32_MAX)
enum { LINES_MAX = 50 * 1000 * 1000, CHUNK_BYTES = 1024 * 1024 };

/* The file is copied and not mapped: an import parses it twice, and the next download may
 * overwrite it in between.
 * Errors: ERR_TOO_LONG with *excess set to "bytes" or "lines", or ERR_IO with errno set. */
static enum err read_stream(FILE *file, char **text, size_t *len, const char **excess)
{
    size_t size = 0, got, newlines = 0, returns = 0;
    struct stat st;

    *excess = "bytes";
    if (fstat(fileno(file), &st) == 0 && S_ISREG(st.st_mode) &&
        (uint64_t)st.st_size > BYTES_MAX)
        return ERR_TOO_LONG;
    do {
        if (size - *len < CHUNK_BYTES) {
            char *grown = realloc(*text, size += size / 4 + CHUNK_BYTES);

            if (grown == NULL)
                return ERR_IO;
            *text = grown;
        }
        got = fread(*text + *len, 1, CHUNK_BYTES, file);
        for (const char *at = *text + *len, *end = at + got; at < end; at++) {
            newlines += *at == '\n';
            returns += *at == '\r';
        }
        *len += got;
        if (*len > BYTES_MAX)
            return ERR_TOO_LONG;
        if (newlines > LINES_MAX || returns > LINES_MAX) {
            *excess = "lines";
            return ERR_TOO_LONG;
        }
    } while (got == CHUNK_BYTES);
    return ferror(file) == 0 ? ERR_OK : ERR_IO;
}

static bool read_argument(const struct ctl *ctl, const char *arg, char **text,
                          size_t *len)
{
    char path[PATH_MAX] = "standard input";
    const bool is_stdin = strcmp(arg, "-") == 0;
    const char *excess = NULL;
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

    if (im->document.assumed_encoding)
        ctl_complain("the file is not UTF-8, and is read as Windows-1252: check the "
                     "accented letters");
    if (sheets->count > 1 && im->options.sheet == NULL) {
        xlsx_list_sheets(sheets, names, sizeof names);
        ctl_complain("reading only the sheet \"%s\". --sheet chooses among %s",
                     sheets->at[sheets->chosen].name, names);
    }
}

enum ctl_exit read_file_open(const struct ctl *ctl, const char *arg, struct importer *im)
{
    char *bytes = NULL;
    size_t len = 0;

    for (size_t i = 0; i < CTL_OPTIONS; i++) {
        const char *name = ctl_option_rows[i].name, *value = ctl->cmdline->option[i];
        const char *error =
            value != NULL ? import_option_set(&im->options, name, value) : NULL;

        if (error != NULL && error != import_unknown_option)
            return ctl_usage_error("--%s %.64s: %s", name, value, error);
    }
    if (!read_argument(ctl, arg, &bytes, &len)) {
        free(bytes);
        return CTL_FAILED;
    }
    if (importer_open(im, bytes, len)) {
        report_assumptions(im);
        return CTL_OK;
    }
    ctl_complain("%s: %s", strcmp(arg, "-") == 0 ? "standard input" : arg,
                 im->refusal.message);
    return CTL_FAILED;
}

void read_file_list_columns(const struct import_refusal *refusal)
{
    struct column_samples samples;

    if (refusal->option == NULL || strstr(refusal->option, "-column") == NULL)
        return;
    column_samples_read(&refusal->table, true, &samples);
    for (size_t i = 0; i < samples.count; i++) {
        const struct column_sample *column = &samples.at[i];
        const bool has_title = column->title[0] != '\0';

        ctl_complain("column %zu%s%s%s: %s", i + 1, has_title ? " (" : "", column->title,
                     has_title ? ")" : "",
                     column->example[0] != '\0' ? column->example : "(empty)");
    }
}
