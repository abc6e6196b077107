#include "replica/ctl/cmd/notes/import.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/text/phone.h"
#include "replica/ctl/cmd/notes/import_apply.h"
#include "replica/ctl/cmd/notes/list_check.h"
#include "replica/ctl/cmd/notes/stored_notes.h"
#include "replica/ctl/lib/input/read_file.h"
#include "replica/ctl/lib/interrupt.h"

/* Looking up the key of one line is taken to cost as much as listing this many notes. */
enum { LOOKUP_COST = 100 };
/* Fewer phone numbers than this say nothing about the kind of keys that a list should have. */
enum { PHONE_LIST_MIN = 10 };

/* `max` is 0 if the node does not report it. */
struct key_usage {
    uint64_t keys, max;
};

struct import {
    struct ctl *ctl;
    const char *name;
    struct import_source source; /* stays at the start of the file */
    struct key_usage notes, retained;
    struct plan plan;
    struct list_check check;
    struct import_report report;
    size_t expired; /* the refused lines whose expiry time has passed */
    enum import_deletion deletion;
};

/* ---- planning ---- */

static struct key_usage usage_of(const json_t *json)
{
    return (struct key_usage){(uint64_t)json_get_number(json, "keys"),
                              (uint64_t)json_get_number(json, "max")};
}

static enum ctl_exit fetch_status(struct import *import)
{
    json_t *status, *capacity;
    const enum ctl_exit code =
        ctl_request(import->ctl, ctl_plain_request("status"), &status);
    size_t i;

    if (code != CTL_OK)
        return code;
    import->source.rows.country =
        (unsigned)json_get_number(json_object_get(status, "settings"), "country");
    import->retained = usage_of(json_object_get(status, "retained"));
    json_array_foreach(json_object_get(status, "capacity"), i, capacity)
    {
        if (strcmp(json_get_text(capacity, "kind", ""), "notes") == 0)
            import->notes = usage_of(capacity);
    }
    json_decref(status);
    return CTL_OK;
}

/* Returns true if the file is much smaller than the stored data, and fits even if all
 * notes have its name. The rest of the list then does not matter. */
static bool is_small_addition(const struct import *import)
{
    struct lines lines = import->source.rows.lines;
    struct slice line;

    while (lines_next(&lines, &line))
        if (lines.number > import->notes.keys / LOOKUP_COST)
            return false;
    return !import->report.replaces &&
           2 * (import->notes.keys + lines.number) <= import->notes.max;
}

static enum ctl_exit plan_lines(struct import *import)
{
    struct import_source source = import->source;
    const struct lines *position = &source.rows.lines;
    struct progress progress =
        progress_begin("check", (size_t)(position->end - position->at));
    struct import_line line;
    bool ok = true;

    for (const char *at = position->at;
         ok && !interrupt_seen() && import_line_next(&source, &line); at = position->at) {
        unsigned overridden = 0;

        import->report.refused += line.error[0] != '\0';
        import->expired += line.expired;
        if (line.accepted) {
            ok = plan_add_line(&import->plan, &line, &overridden);
            list_check_add(&import->check, &source, &line, overridden);
        }
        progress_advance(&progress, (size_t)(position->at - at));
    }
    progress_end(&progress);
    if (ok && !interrupt_seen())
        return CTL_OK;
    ctl_complain("nothing was changed: %s", ok ? "interrupted" : "out of memory");
    return CTL_FAILED;
}

static enum ctl_exit make_plan(struct import *import)
{
    enum ctl_exit code = fetch_status(import);

    randombytes_buf(import->plan.seed, sizeof import->plan.seed);
    if (code == CTL_OK)
        code = is_small_addition(import)
                   ? stored_notes_load_listed(import->ctl, import->source, &import->plan)
                   : stored_notes_load_all(import->ctl, import->name, &import->plan);
    return code == CTL_OK ? plan_lines(import) : code;
}

/* ---- checks before the first write ---- */

/* Returns true if the file has only new text keys, while numbers are stored. */
static bool is_unrelated(const struct plan *plan)
{
    bool stores_number = false;

    for (size_t i = 0; i < plan->count; i++) {
        const struct plan_note *note = &plan->notes[i];
        const bool is_number = key_shape_is_number(plan_key(plan, note));

        if (note->line != 0 && (is_number || note->value_len > 0))
            return false;
        stores_number |= is_number;
    }
    return stores_number;
}

/* Refuses a file that seems to be a failed download. */
static bool check_content(const struct import *import)
{
    const struct notes_file *rows = &import->source.rows;
    const bool is_empty = import->plan.line_count == 0;
    const char *name = import->name;

    /* An export of other notes has rows, but none with this name. */
    if (is_empty ? import->deletion != IMPORT_KEEP &&
                       (rows->columns.rows == 0 || import->report.refused > 0)
                 : import->report.replaces && is_unrelated(&import->plan)) {
        ctl_complain(
            "nothing was changed: the file has %s, so --replace would delete the whole "
            "list. If that is intended, run tallyctl forget %s --all",
            is_empty ? "no notes to store" : "no numbers and none of the stored keys",
            name);
        return false;
    }
    /* An export of no notes is valid, and has nothing to write. */
    if (!is_empty || import->report.refused > 0 ||
        (rows->format == NOTES_FILE_EXPORT && rows->columns.rows == 0))
        return true;
    ctl_complain("the file has no note%s%s", name != NULL ? " named " : "s",
                 name != NULL ? name : "");
    return false;
}

static bool check_keys(const struct import *import)
{
    char message[LIST_CHECK_MESSAGE_SIZE];
    const enum list_verdict verdict =
        list_check_judge(&import->check, &import->source, message);

    if (verdict == LIST_WARNING)
        ctl_complain("warning: %s", message);
    if (verdict == LIST_REFUSED)
        ctl_complain(
            "nothing was changed: %s. If the keys are right as they are, confirm them with --key-column %zu",
            message, import->source.rows.columns.key + 1);
    return verdict != LIST_REFUSED;
}

/* Refuses to replace a list of phone numbers with keys of another kind. That happens when a
 * feed gains a column or loses its leading zeros, which --key-column does not confirm. */
static bool check_kind_of_keys(const struct import *import)
{
    const struct list_finding *others = &import->check.non_phone;
    const struct plan *plan = &import->plan;
    size_t stored = 0, lost = 0;

    if (import->deletion == IMPORT_KEEP || 2 * others->count <= import->check.lines)
        return true;
    for (size_t i = 0; i < plan->count; i++) {
        const struct plan_note *note = &plan->notes[i];

        stored += note->value_len > 0;
        lost += plan_is_obsolete(note) && note->lossy_of == 0 &&
                list_check_is_phone(
                    key_shape_of(plan_key(plan, note), import->source.rows.country));
    }
    if (lost < PHONE_LIST_MIN || 2 * lost <= stored)
        return true;
    ctl_complain(
        "nothing was changed: line %u: the key %s, like most in the file, is not a "
        "complete phone number. The stored keys are, and --replace would delete %zu of them. "
        "Correct the file, or choose its column with --key-column. If this is intended, "
        "first run tallyctl forget %s --all",
        others->line, others->key, lost, import->name);
    return false;
}

/* Returns the note that the file adds for the same number without its leading 0, or NULL. */
static const struct plan_note *find_without_zero(const struct import *import,
                                                 const struct plan_note *note)
{
    const struct slice key = plan_key(&import->plan, note);
    char number[PHONE_SIZE] = "", national[PHONE_SPELLING_SIZE];
    const struct plan_note *found;

    if (key.len >= sizeof number || slice_span(key, SLICE_DIGITS) < key.len)
        return NULL;
    memcpy(number, key.at, key.len);
    if (!phone_national(number, import->source.rows.country, national) ||
        national[0] != '0')
        return NULL;
    found = plan_find(&import->plan, note->name,
                      (struct slice){national + 1, strlen(national + 1)});
    return found != NULL && found->value_len == 0 ? found : NULL;
}

/* Refuses to replace numbers with their own digits after the leading 0. The keys alone do
 * not show this: without its 0, the German 0151 2345 6700 is valid in North America. */
static bool check_leading_zeros(const struct import *import)
{
    const struct plan *plan = &import->plan;
    const struct plan_note *first = NULL;
    size_t lost = 0;

    for (size_t i = 0; i < plan->count && import->deletion != IMPORT_KEEP; i++) {
        const struct plan_note *added = plan_is_obsolete(&plan->notes[i])
                                            ? find_without_zero(import, &plan->notes[i])
                                            : NULL;

        lost += added != NULL;
        if (added != NULL && (first == NULL || added->line < first->line))
            first = added;
    }
    if (first == NULL || lost < PHONE_LIST_MIN)
        return true;
    ctl_complain(
        "nothing was changed: line %u: the key %.*s is a stored number without its "
        "leading 0, and --replace would delete %zu such numbers. Restore the zeros, or "
        "write the numbers with + and the country code",
        (unsigned)first->line, (int)first->key_len, plan_key(plan, first).at, lost);
    return false;
}

/* Deletion normally comes last, so that a caller is covered while a number gives way to
 * its prefix. It comes first if the new keys need the space. */
static bool check_capacity(struct import *import)
{
    const uint64_t counters = import->notes.max / 2;
    const size_t added = import->plan.changes[PLAN_ADDED];
    uint64_t needed = plan_counters_needed(&import->plan, import->notes.keys), freed = 0;

    if (added == 0 || counters == 0)
        return true;
    if (needed > counters && import->deletion != IMPORT_KEEP) {
        import->deletion = IMPORT_DELETE_FIRST;
        for (size_t i = 0; i < import->plan.count; i++)
            freed += plan_is_obsolete(&import->plan.notes[i]) &&
                     import->plan.notes[i].lossy_of == 0 &&
                     import->plan.notes[i].key_len > 0;
        needed -= min_u64(freed, needed);
    }
    /* The keys of deleted notes are retained for a while, up to twice `counters`. */
    if (import->retained.max > 0 && import->retained.keys + freed >= import->retained.max)
        needed = max_u64(needed, (import->retained.keys + freed) / 2 + 1);
    if (needed > counters)
        ctl_complain(
            "nothing was changed: %zu new notes do not fit, because counters is %" PRIu64
            ". Set counters = %" PRIu64
            " or more in [log] of tally.conf on every node, and reload",
            added, counters, needed);
    return needed <= counters;
}

/* ---- the command ---- */

static enum ctl_exit import_text(struct import *import, const char *text, size_t len)
{
    struct import_report *report = &import->report;
    const char *error = notes_file_init(&import->source.rows, import->name,
                                        &import->source.options, text, len);
    enum ctl_exit code;

    if (error != NULL) {
        ctl_complain("%s", error);
        return CTL_FAILED;
    }
    interrupt_catch();
    code = make_plan(import);
    if (code != CTL_OK)
        return code;
    if (report->replaces && report->refused == import->expired)
        import->deletion = IMPORT_DELETE_LAST;
    if (!check_content(import) || !check_keys(import) || !check_kind_of_keys(import) ||
        !check_leading_zeros(import) || !check_capacity(import))
        return CTL_FAILED;
    code = import_apply_notes(import->ctl, report, import->deletion);
    if (code != CTL_OK && report->dry_run)
        ctl_complain("nothing was changed: the preview is incomplete");
    else if (code != CTL_OK)
        ctl_complain(
            "stopped after writing %zu of %zu notes and deleting %zu: run the same command again to complete the import",
            report->written,
            import->plan.changes[PLAN_ADDED] + import->plan.changes[PLAN_CHANGED],
            report->deleted);
    else if (report->replaces && import->deletion == IMPORT_KEEP)
        ctl_complain("nothing is deleted, because a refused line may stand for a stored "
                     "note: correct or remove these lines");
    import_report_summary(report, code == CTL_OK);
    return code == CTL_OK && report->refused > 0 ? CTL_FAILED : code;
}

enum ctl_exit notes_import(struct ctl *ctl, const char *name, const char *file)
{
    const char *const *option = ctl->cmdline->option;
    struct import import = {
        .ctl = ctl,
        .name = name,
        .source.options = {.key = option[CTL_OPT_KEY_COLUMN],
                           .value = option[CTL_OPT_VALUE_COLUMN],
                           .until = option[CTL_OPT_EXPIRY_COLUMN],
                           .prefixes = option[CTL_OPT_PREFIXES] != NULL,
                           .utc = option[CTL_OPT_UTC] != NULL},
        .report = {.source = &import.source,
                   .plan = &import.plan,
                   .json = ctl->json,
                   .dry_run = option[CTL_OPT_YES] == NULL,
                   .replaces = option[CTL_OPT_REPLACE] != NULL,
                   .terminal = isatty(STDOUT_FILENO) == 1}};
    enum ctl_exit code = CTL_FAILED;
    char *text;
    size_t len;

    if (!ctl->node.running) {
        ctl_complain("cannot import notes: the node is not running");
        return CTL_UNREACHABLE;
    }
    if (read_file_text(ctl, file, &text, &len)) {
        import.source.options.now_ms = clock_wall_ms();
        code = import_text(&import, text, len);
    }
    plan_free(&import.plan);
    free(text);
    return code;
}
