/* replica/ctl/cmd/notes/list.c: The command tallyctl notes, which lists notes as text,
 * CSV or JSON, or imports them from a file. */
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/request/msg.h"
#include "common/request/note_validation.h"
#include "replica/ctl/cmd/notes/import.h"
#include "replica/ctl/cmd/notes/notes_file.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"
#include "replica/output/csv_print.h"
#include "replica/output/spreadsheet.h"

struct listing {
    const struct ctl *ctl;
    const char *format; /* value of --format; NULL for human-readable output */
    bool terminal, any;
};

static void print_line(const char *name, const char *of, const char *value,
                       uint64_t ends_ms)
{
    char ends[CTL_TIME_SIZE];

    printf("%-20s ", name);
    for (int at = ctl_print_key(of); at < 20; at++)
        putchar(' ');
    putchar(' ');
    ctl_print_text(value, strlen(value));
    if (ends_ms > 0) {
        ctl_format_clock(ends_ms, ends);
        printf("  until %s", ends);
    }
    putchar('\n');
}

static void print_csv(const struct listing *l, const char *name, const char *of,
                      const char *value, uint64_t ends_ms)
{
    char ends[CTL_TIME_SIZE] = "";

    if (ends_ms > 0)
        ctl_format_time(ends_ms, ends);
    printf("%s,", name);
    csv_print(of, strlen(of), l->terminal);
    putchar(',');
    csv_print(value, strlen(value), l->terminal);
    printf(",%s\n", ends);
}

static void print_excel(const char *name, const char *of, const char *value,
                        uint64_t ends_ms)
{
    spreadsheet_put_text(name, strlen(name));
    spreadsheet_put_text(of, strlen(of));
    spreadsheet_put_text(value, strlen(value));
    if (ends_ms > 0)
        spreadsheet_put_time(ends_ms);
    spreadsheet_end_row();
}

static bool print_note(void *arg, const json_t *note)
{
    struct listing *l = arg;
    const char *name = json_get_text(note, "name", ""),
               *of = json_get_text(note, "of", ""),
               *value = json_get_text(note, "value", "");
    const char *hex = json_get_text(note, "value_hex", NULL);
    const uint64_t ends_ms = (uint64_t)json_get_number(note, "ends_ms");
    char bytes[TEXT_MAX_BYTES + 1] = "";

    /* An export has the stored bytes, so that importing it restores them. */
    if (hex != NULL && l->format != NULL &&
        sodium_hex2bin((uint8_t *)bytes, TEXT_MAX_BYTES, hex, strlen(hex), NULL, NULL,
                       NULL) == 0)
        value = bytes;
    l->any = true;
    if (l->ctl->json)
        ctl_print_json(note);
    else if (l->format == NULL)
        print_line(name, of, value, ends_ms);
    else if (strcmp(l->format, "csv") == 0)
        print_csv(l, name, of, value, ends_ms);
    else
        print_excel(name, of, value, ends_ms);
    return !ctl_out_broken();
}

static enum ctl_exit list_notes(struct ctl *ctl, const char *name, const char *format)
{
    struct listing l = {
        .ctl = ctl, .format = format, .terminal = isatty(STDOUT_FILENO) == 1};
    enum ctl_exit code;

    if (!ctl->json && format != NULL && strcmp(format, "excel") == 0)
        spreadsheet_begin(notes_file_header);
    else if (!ctl->json && format != NULL)
        puts(notes_file_header);
    code = listing_each(ctl, "notes", name, print_note, &l);
    if (code != CTL_OK || l.any || name == NULL)
        return code;
    ctl_complain("nothing is stored as %.100s", name);
    return CTL_FAILED;
}

static enum ctl_exit notes_run(struct ctl *ctl)
{
    static const enum ctl_option import_options[] = {
        CTL_OPT_YES,          CTL_OPT_REPLACE,       CTL_OPT_KEY_COLUMN,
        CTL_OPT_VALUE_COLUMN, CTL_OPT_EXPIRY_COLUMN, CTL_OPT_PREFIXES};
    const char *name = ctl->cmdline->arg_count > 0 ? ctl->cmdline->arg[0] : NULL;
    const char *format = ctl->cmdline->option[CTL_OPT_FORMAT];
    const char *file = ctl->cmdline->option[CTL_OPT_IMPORT];

    for (size_t i = 0; i < sizeof import_options / sizeof *import_options; i++)
        if (file == NULL && ctl->cmdline->option[import_options[i]] != NULL)
            return ctl_usage_error("--%s requires --import",
                                   ctl_option_rows[import_options[i]].name);
    if (name == NULL && ctl->cmdline->option[CTL_OPT_REPLACE] != NULL)
        return ctl_usage_error("--replace requires the name of the note to replace");
    if (file != NULL && format != NULL)
        return ctl_usage_error("--format and --import cannot be used together");
    if (ctl->json && format != NULL && strcmp(format, "json") != 0)
        return ctl_usage_error("--json and --format %s contradict each other", format);
    if (name != NULL && note_check_stored_name(name, strlen(name)) != NULL)
        return ctl_usage_error("%.80s: %s. To read one key's note, use tallyctl recall",
                               name, note_check_stored_name(name, strlen(name)));
    if (file != NULL)
        return notes_import(ctl, name, file);
    ctl->json = ctl->json || (format != NULL && strcmp(format, "json") == 0);
    return list_notes(ctl, name, format);
}

const struct ctl_command ctl_notes_command = {
    .name = "notes",
    .args = "[NOTE]",
    .max_args = 1,
    .summary = "list or import notes (key-value pairs)",
    .description =
        "FILE is the output of --format csv or of Asterisk's \"database show\", or a CSV\n"
        "list of keys and values; - is standard input. Without --yes, it only shows what\n"
        "would be written. See key-value.md for the rules.\n\n"
        "Example: list call forwardings, and export them for a spreadsheet\n"
        "  tallyctl notes forward\n"
        "  tallyctl notes forward --format excel >forward.csv\n",
    .option = {{CTL_OPT_FORMAT, "csv, excel or json"},
               {CTL_OPT_IMPORT, "import notes from a file"},
               {CTL_OPT_KEY_COLUMN, "title or number of the keys' column; 1,2 joins"},
               {CTL_OPT_VALUE_COLUMN, "the same for values; none stores 1"},
               {CTL_OPT_EXPIRY_COLUMN, "the same for expiry times, or none"},
               {CTL_OPT_PREFIXES, "store each key as a prefix, such as 0900*"},
               {CTL_OPT_REPLACE, "also delete the keys that are not in the file"},
               {CTL_OPT_YES, "apply the changes instead of only showing them"}},
    .run = notes_run,
};
