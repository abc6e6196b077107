/* replica/ctl/cmd/notes/list.c: The command tallyctl notes, which lists notes as text,
 * CSV or JSON, or imports them from a file. */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "common/request/join_notes.h"
#include "common/request/msg.h"
#include "common/request/note_validation.h"
#include "common/rules/phone_notes.h"
#include "common/text/time_text.h"
#include "replica/ctl/cmd/notes/import.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"
#include "replica/history/note_filter.h"

static void print_line(const json_t *note)
{
    const char *name = json_get_text(note, "name", ""),
               *of = json_get_text(note, "of", ""),
               *value = json_get_text(note, "value", "");
    const uint64_t ends_ms = json_get_unsigned(note, "ends_ms");
    char ends[TIME_TEXT_SIZE];

    printf("%-20s ", name);
    for (int at = ctl_print_key(of); at < 20; at++)
        putchar(' ');
    putchar(' ');
    ctl_print_text(value, strlen(value));
    if (ends_ms > 0) {
        time_text_plain(ends_ms, ends);
        printf("  until %s", ends);
    }
    putchar('\n');
}

/* An import recognizes an export by these titles: see survey_is_export(). */
static const struct table_layout layout = {
    .column = {{"note", "name", TABLE_WORD},
               {"of", "of", TABLE_KEY},
               {"value", "value", TABLE_TEXT},
               {"until", "ends_ms", TABLE_TIME}},
    .print_plain = print_line,
};

struct listing {
    struct table *table;
    const char *pattern; /* NULL for all notes */
};

static bool print_note(void *arg, const json_t *note)
{
    const struct listing *listing = arg;
    struct table *table = listing->table;
    const char *hex = json_get_text(note, "value_hex", NULL);
    char bytes[TEXT_MAX_BYTES + 1] = "";
    const char *name = json_get_text(note, "name", "");
    const bool is_export = table->format == TABLE_CSV || table->format == TABLE_EXCEL;

    /* An import would refuse the reserved names, so no pattern exports them. */
    if (note_filter_hides(is_export ? NULL : listing->pattern, phone_text(name)) ||
        (is_export && join_name_is_reserved(name, strlen(name))))
        return true;
    /* An export has the stored bytes, so that importing it restores them. */
    if (hex != NULL && is_export &&
        sodium_hex2bin((uint8_t *)bytes, TEXT_MAX_BYTES, hex, strlen(hex), NULL, NULL,
                       NULL) == 0)
        table_add_new(table, json_pack("{s:O, s:O*, s:o, s:O*}", "name",
                                       json_object_get(note, "name"), "of",
                                       json_object_get(note, "of"), "value",
                                       json_string_nocheck(bytes), "ends_ms",
                                       json_object_get(note, "ends_ms")));
    else
        table_add(table, note);
    return !ctl_out_broken();
}

static enum ctl_exit list_notes(struct ctl *ctl, const char *name)
{
    struct table table;
    enum ctl_exit code;

    table_begin(&table, &layout, ctl->format);
    code = listing_match(ctl, "notes", name, print_note, &(struct listing){&table, name});
    table_end(&table);
    if (code == CTL_OK && table.rows == 0 && name != NULL)
        ctl_die(CTL_FAILED, "nothing is stored as %.100s", name);
    return code;
}

static enum ctl_exit notes_run(struct ctl *ctl)
{
    static const enum ctl_option import_options[] = {
        CTL_OPT_YES,           CTL_OPT_REPLACE,  CTL_OPT_KEY_COLUMN, CTL_OPT_VALUE_COLUMN,
        CTL_OPT_EXPIRY_COLUMN, CTL_OPT_PREFIXES, CTL_OPT_EXTRA_KEYS, CTL_OPT_DATE_ORDER,
        CTL_OPT_PREPEND,       CTL_OPT_SHEET,    CTL_OPT_ENCODING,   CTL_OPT_KEYS};
    const char *name = ctl->cmdline->arg_count > 0 ? ctl->cmdline->arg[0] : NULL;
    const char *format = ctl->cmdline->option[CTL_OPT_FORMAT];
    const char *file = ctl->cmdline->option[CTL_OPT_IMPORT];

    for (size_t i = 0; i < sizeof import_options / sizeof *import_options; i++)
        if (file == NULL && ctl->cmdline->option[import_options[i]] != NULL)
            ctl_die(CTL_USAGE, "--%s requires --import",
                    ctl_option_rows[import_options[i]].name);
    if (name == NULL && ctl->cmdline->option[CTL_OPT_REPLACE] != NULL)
        ctl_die(CTL_USAGE, "--replace requires the name of the note to replace");
    if (ctl->cmdline->option[CTL_OPT_MAX_DELETE] != NULL &&
        ctl->cmdline->option[CTL_OPT_REPLACE] == NULL)
        ctl_die(CTL_USAGE, "--max-delete requires --replace");
    if (file != NULL && format != NULL)
        ctl_die(CTL_USAGE, "--format and --import cannot be used together");
    if (file == NULL && ctl_is_pattern(name))
        return list_notes(ctl, name);
    if (name != NULL && note_check_stored_name(name, strlen(name)) != NULL)
        ctl_die(CTL_USAGE, "%.80s: %s. To read one key's note, use tallyctl recall", name,
                note_check_stored_name(name, strlen(name)));
    if (file != NULL)
        return notes_import(ctl, name, file);
    if (name != NULL && format != NULL && !ctl->json &&
        phone_note_named(name, strlen(name)) != PHONE_NOTES)
        ctl_die(CTL_USAGE, "%s is reserved, so exports omit it: use tallyctl phones",
                name);
    if (name != NULL && format != NULL && !ctl->json &&
        join_name_is_reserved(name, strlen(name)))
        ctl_die(CTL_USAGE, "%s is reserved, so exports omit it", name);
    return list_notes(ctl, name);
}

const struct ctl_command ctl_notes_command = {
    .name = "notes",
    .args = "[NOTE|PATTERN]",
    .max_args = 1,
    .summary = "list or import notes (key-value pairs)",
    .description =
        "FILE is the output of --format csv or of Asterisk's \"database show\", or a CSV\n"
        "list of keys and values; - is standard input. Without --yes, it only shows what\n"
        "would be written. See import.md for the rules.\n\n"
        "Example: list call forwardings, and export them for a spreadsheet\n"
        "  tallyctl notes forward\n"
        "  tallyctl notes forward --format excel >forward.csv\n",
    .option = {{CTL_OPT_FORMAT, CTL_FORMAT_HELP},
               {CTL_OPT_IMPORT, "import notes from a file"},
               {CTL_OPT_KEY_COLUMN, "title or number of the keys' column; 1,2 joins"},
               {CTL_OPT_VALUE_COLUMN, "the same for values; none stores 1"},
               {CTL_OPT_EXPIRY_COLUMN, "the same for expiry times, or none"},
               {CTL_OPT_EXTRA_KEYS, "columns with further keys, such as Mobile,Fax"},
               {CTL_OPT_SHEET, "name or number of a workbook's sheet"},
               {CTL_OPT_ENCODING, "of a file that is not UTF-8, such as windows-1252"},
               {CTL_OPT_DATE_ORDER, "dmy or mdy, for dates such as 6/7/2027"},
               {CTL_OPT_PREPEND, "complete bare digits with +, 0 or +49; or none"},
               {CTL_OPT_KEYS, "phone ignores punctuation; as-is confirms other keys"},
               {CTL_OPT_PREFIXES, "store each key as a prefix, such as 0900*"},
               {CTL_OPT_REPLACE, "also delete the keys that are not in the file"},
               {CTL_OPT_MAX_DELETE, "change nothing if that deletes over N, or N%"},
               {CTL_OPT_YES, "apply the changes instead of only showing them"}},
    .allows_api_socket = true,
    .time_codes = CTL_TIME_CODES_ALL_ARGS,
    .run = notes_run,
};
