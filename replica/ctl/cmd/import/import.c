/* replica/ctl/cmd/import/import.c: The command tallyctl import, which raises counters to
 * the totals in a file. This file reads the input and prints the results; apply.c submits
 * the corrections. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/array.h"
#include "common/base/oom.h"
#include "common/import/totals/totals_file.h"
#include "replica/ctl/cmd/import/import.h"
#include "replica/ctl/lib/input/read_file.h"
#include "replica/output/json_text.h"

/* ---- input ---- */

static void add_entry(struct import *import, const struct totals_file_row *row)
{
    struct import_entry *e;

    oom_check(ARRAY_RESERVE(import->entry, import->count, import->capacity));
    e = &import->entry[import->count++];
    *e = (struct import_entry){.line = row->line,
                               .target = row->total,
                               .is_sum = row->is_sum,
                               .named_like_sum = row->named_like_sum};
    memcpy(e->name, row->name, sizeof e->name);
    if (row->error[0] != '\0')
        import_reject(e, row->error);
}

struct entry_ref {
    struct import_entry *entry;
};

static int by_name_and_line(const void *a, const void *b)
{
    const struct import_entry *x = ((const struct entry_ref *)a)->entry,
                              *y = ((const struct entry_ref *)b)->entry;
    int order = strcmp(x->name, y->name);

    return order != 0 ? order : x->line < y->line ? -1 : 1;
}

static void reject_duplicate(struct import_entry *e, const struct import_entry *first)
{
    char error[NAME_MAX_BYTES + 64];

    snprintf(error, sizeof error, "%s already appears on line %u", e->name, first->line);
    import_reject(e, error);
}

/* Rejects every line that repeats an earlier line's name. The first line is imported; the
 * user has to decide which one is right. */
static void reject_duplicates(struct import *import)
{
    struct entry_ref *sorted = oom_checked(calloc(import->count + 1, sizeof *sorted));
    size_t first = 0;

    for (size_t i = 0; i < import->count; i++)
        sorted[i].entry = &import->entry[i];
    qsort(sorted, import->count, sizeof *sorted, by_name_and_line);
    for (size_t i = 1; i < import->count; i++) {
        if (strcmp(sorted[i].entry->name, sorted[first].entry->name) != 0)
            first = i;
        else if (sorted[i].entry->error == NULL && !sorted[i].entry->is_sum)
            reject_duplicate(sorted[i].entry, sorted[first].entry);
    }
    free(sorted);
}

/* Exits with advice if the header is that of another tallyctl command. */
static void refuse_other_export(const struct import *import)
{
    char header[128] = "";

    for (size_t i = 0; i < import->file.document.len && i + 1 < sizeof header &&
                       import->file.document.text[i] != '\n';
         i++)
        header[i] =
            (char)(import->file.document.text[i] == '\t' ? ','
                                                         : import->file.document.text[i]);
    if (strstr(header, "note,of,value") != NULL)
        ctl_die(CTL_FAILED, "this file contains notes: use tallyctl notes --import");
    if (strstr(header, "counter,amount,number,numbers") != NULL ||
        strstr(header, "counts,amount,corrections") != NULL)
        ctl_die(
            CTL_FAILED,
            "this file contains counts from the log, which may not add up to the totals: import the output of tallyctl counters --format csv instead");
}

/* Returns true if most lines start with something like a phone number. */
static bool is_phone_list(const struct import *import)
{
    enum { PHONE_DIGITS_MIN = 6 };
    struct lines lines = lines_of(import->file.document.text, import->file.document.len);
    struct slice line;
    size_t numbers = 0;

    while (lines_next(&lines, &line)) {
        size_t digits = 0;

        for (size_t i = 0;
             i < line.len && strchr("0123456789+-/() \"", line.at[i]) != NULL; i++)
            digits += is_digit(line.at[i]);
        numbers += digits >= PHONE_DIGITS_MIN;
    }
    return 2 * numbers > import->count;
}

static void read_entries(const struct ctl *ctl, struct import *import)
{
    struct totals_file totals;
    struct totals_file_row row;

    if (!totals_file_init(&totals, import->file.document.text, import->file.document.len,
                          &import->file.options, &import->file.refusal)) {
        read_file_complain(ctl, "nothing was changed", &import->file.refusal);
        ctl_must(CTL_FAILED);
    }
    while (totals_file_next(&totals, &row))
        add_entry(import, &row);
    import->header_line = totals.header_line;
    reject_duplicates(import);
    if (import->count == 0)
        ctl_die(CTL_FAILED, "no line contains a counter and a total");
}

/* ---- output ---- */

static void print_json(const struct import_entry *e)
{
    json_t *json = json_pack("{s:I}", "line", (json_int_t)e->line);

    if (e->name[0] != '\0')
        json_object_set_new(json, "name", json_string(e->name));
    if (e->error != NULL) {
        json_object_set_new(json, "error", json_of_bytes(e->error, strlen(e->error)));
    } else {
        json_object_set_new(json, "was", json_integer(e->old_total));
        json_object_set_new(json, "total", json_integer(e->new_total));
    }
    ctl_print_json_new(json);
}

static void print_sum(const struct ctl *ctl, const struct import_entry *e)
{
    char text[NAME_MAX_BYTES + 160];

    snprintf(text, sizeof text, "line %u is skipped: it is the sum of other lines",
             e->line);
    if (e->name[0] != '\0')
        snprintf(text + strlen(text), sizeof text - strlen(text),
                 ". If %s is a counter, run tallyctl set %s %" PRId64, e->name, e->name,
                 e->target);
    if (ctl->json)
        ctl_complain("%s", text);
    else
        puts(text);
}

static void print_text(const struct import_entry *e)
{
    if (e->error != NULL) {
        printf("line %u is refused: ", e->line);
        ctl_print_line("", e->error);
        return;
    }
    printf("%-40s %18" PRId64 " %18" PRId64 "%s\n", e->name, e->old_total, e->new_total,
           e->old_total > e->target    ? "  already higher"
           : e->old_total == e->target ? "  already equal"
           : e->named_like_sum         ? "  not a sum of other lines"
                                       : "");
}

static void print_summary(const struct import *import, size_t changed, size_t unchanged,
                          size_t rejected)
{
    if (import->header_line != 0)
        printf("Line %u was treated as a header.\n", import->header_line);
    printf("%zu %s, %zu unchanged, %zu refused.\n", changed,
           import->dry_run ? "to change" : "changed", unchanged, rejected);
    if (import->dry_run && changed > 0)
        puts("Nothing has been changed: to apply, run the same command with --yes.");
}

/* Prints the result of each finished line. Returns CTL_FAILED if any line was
 * rejected. */
static enum ctl_exit print_results(const struct ctl *ctl, const struct import *import)
{
    size_t changed = 0, unchanged = 0, rejected = 0;

    if (!ctl->json)
        printf("%-40s %18s %18s\n", "counter", import->dry_run ? "current" : "previous",
               "new");
    for (size_t i = 0; i < import->count && !ctl_out_broken(); i++) {
        const struct import_entry *e = &import->entry[i];
        const bool accepted = e->error == NULL && !e->is_sum;

        if (!e->done)
            continue;
        rejected += e->error != NULL;
        changed += accepted && e->old_total < e->target;
        unchanged += accepted && e->old_total >= e->target;
        if (e->is_sum)
            print_sum(ctl, e);
        else if (ctl->json)
            print_json(e);
        else
            print_text(e);
    }
    if (!ctl->json)
        print_summary(import, changed, unchanged, rejected);
    return rejected == 0 ? CTL_OK : CTL_FAILED;
}

static enum ctl_exit import_file(struct ctl *ctl, struct import *import)
{
    enum ctl_exit code, printed;
    size_t done = 0;

    read_file_open(ctl, import->path, &import->file);
    refuse_other_export(import);
    read_entries(ctl, import);
    code = import_apply(ctl, import);
    while (done < import->count && import->entry[done].done)
        done++;
    if (code == CTL_UNREACHABLE && done == 0)
        return code;
    printed = print_results(ctl, import);
    if (printed != CTL_OK && is_phone_list(import))
        ctl_complain("import reads counters and totals. For a list of phone numbers, use "
                     "tallyctl notes NAME --import FILE");
    if (done < import->count)
        ctl_complain("stopped before line %u: run the same command again to resume",
                     import->entry[done].line);
    return code != CTL_OK ? code : printed;
}

static enum ctl_exit import_run(struct ctl *ctl)
{
    struct import import = {.path = ctl->cmdline->arg[0],
                            .dry_run = ctl->cmdline->option[CTL_OPT_YES] == NULL};
    const char *slash = strrchr(import.path, '/');
    enum ctl_exit code;

    if (!import.dry_run)
        ctl_require_running(ctl, "cannot import");
    snprintf(import.reason, sizeof import.reason, "import of %s",
             slash != NULL ? slash + 1 : import.path);
    code = import_file(ctl, &import);
    for (size_t i = 0; i < import.count; i++)
        free(import.entry[i].error);
    free(import.entry);
    importer_free(&import.file);
    return code;
}

const struct ctl_command ctl_import_command = {
    .name = "import",
    .args = "FILE",
    .min_args = 1,
    .max_args = 1,
    .summary = "raise counters to a file's totals (lists: see notes)",
    .description =
        "FILE is CSV or .xlsx with a name and a total in each row, or the output of\n"
        "Asterisk's \"database show\"; - is standard input. Without --yes this is a dry\n"
        "run. A counter that is already higher is left unchanged, so it is safe to import\n"
        "a file again. See import.md for commands that produce such a file.\n"
        "To import a list, such as a blacklist, use: tallyctl notes NAME --import FILE\n\n"
        "Example: preview, then apply\n"
        "  tallyctl import counters.csv\n"
        "  tallyctl import counters.csv --yes\n",
    .option = {{CTL_OPT_KEY_COLUMN, "title or number of the column of names"},
               {CTL_OPT_VALUE_COLUMN, "the same for totals"},
               {CTL_OPT_SHEET, "name or number of a workbook's sheet"},
               {CTL_OPT_YES, "apply the changes instead of previewing them"}},
    .run = import_run,
};
