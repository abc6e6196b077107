#include "replica/ctl/cmd/notes/import.h"

#include <inttypes.h>
#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/base/oom.h"
#include "replica/control/control.h"
#include "replica/ctl/cmd/notes/import_apply.h"
#include "replica/ctl/cmd/notes/stored_notes.h"
#include "replica/ctl/lib/input/read_file.h"
#include "replica/ctl/lib/interrupt.h"

/* Looking up the key of one line is taken to cost as much as listing this many notes. */
enum { LOOKUP_COST = 100 };

/* `max` is 0 if the node is stopped. */
struct key_usage {
    uint64_t keys, max;
};

struct import {
    struct ctl *ctl;
    struct importer file;
    struct key_usage notes, retained;
    enum ctl_exit lookup; /* the result of the last lookup of a single key */
    struct import_report report;
    enum import_deletion deletion;
};

/* ---- planning ---- */

static struct key_usage usage_of(const json_t *json)
{
    return (struct key_usage){(uint64_t)json_get_number(json, "keys"),
                              (uint64_t)json_get_number(json, "max")};
}

static void fetch_status(struct import *import)
{
    json_auto_t *status = ctl_must_status(import->ctl);
    json_t *capacity;
    size_t i;

    import->file.options.country = ctl_status_country(status);
    import->retained = usage_of(json_object_get(status, "retained"));
    json_array_foreach(json_object_get(status, "capacity"), i, capacity)
    {
        if (strcmp(json_get_text(capacity, "kind", ""), "notes") == 0)
            import->notes = usage_of(capacity);
    }
}

/* A node of version 0.12.0 does not know the request, and gives an empty result. */
static json_t *fetch_removed_labels(struct import *import)
{
    const char *name = import->file.options.name;
    json_t *labels = oom_checked(json_object());
    json_auto_t *page = NULL;

    while ((name == NULL || import_is_of_labels(&import->file.options)) &&
           (page == NULL || json_get_true(page, "more"))) {
        json_t *request = json_pack("{s:s, s:O*}", "do", "removed-labels", "after",
                                    json_object_get(page, "last"));
        const char *error = "the node does not respond";

        json_decrefp(&page);
        if (ctl_node_request_raw(&import->ctl->node, request, &page) == ERR_OK)
            error = json_get_text(page, "error", "");
        if (strncmp(error, CONTROL_UNKNOWN_REQUEST, strlen(CONTROL_UNKNOWN_REQUEST)) == 0)
            break;
        if (json_object_update(labels, json_object_get(page, "labels")) != 0)
            ctl_die(CTL_UNREACHABLE,
                    "nothing was changed: cannot read the phones' removals: %s", error);
    }
    return labels;
}

/* Returns true if the file is much smaller than the stored data, and fits even if all
 * notes have its name. The rest of the list then does not matter. */
static bool is_small_addition(const struct import *import)
{
    struct lines lines = lines_of(import->file.document.text, import->file.document.len);
    struct slice line;

    while (lines_next(&lines, &line))
        if (lines.number > import->notes.keys / LOOKUP_COST)
            return false;
    return !import->file.options.replace && import->file.options.extra_keys == NULL &&
           2 * (import->notes.keys + lines.number) <= import->notes.max;
}

static void fetch_key(void *arg, const char *name, const struct msg_request *request)
{
    struct import *import = arg;

    if (import->lookup == CTL_OK)
        import->lookup =
            stored_notes_load_key(import->ctl, name, request, &import->file.plan);
}

static bool advance(void *arg, size_t bytes)
{
    struct import *import = arg;

    progress_advance(&import->report.progress, bytes);
    return import->lookup == CTL_OK && !interrupt_seen();
}

static void make_plan(struct import *import)
{
    struct importer *file = &import->file;
    bool ok;

    fetch_status(import);
    randombytes_buf(file->plan.seed, sizeof file->plan.seed);
    if (is_small_addition(import)) {
        file->fetch = fetch_key;
        if (file->options.name != NULL)
            stored_notes_load_first(import->ctl, file->options.name, &file->plan);
    } else {
        ctl_must(stored_notes_load_all(import->ctl, file->options.name, &file->plan));
    }
    import->report.progress = progress_begin("check", file->document.len);
    ok = importer_plan(file);
    progress_end(&import->report.progress);
    ctl_must(import->lookup);
    if (!ok) {
        read_file_complain(import->ctl, "nothing was changed", &file->refusal);
        ctl_must(CTL_FAILED);
    }
}

/* Deletion normally comes last, so that a caller is covered while a number gives way to
 * its prefix. It comes first if the new keys need the space. */
static void check_capacity(struct import *import)
{
    const uint64_t counters = import->notes.max / 2;
    const size_t added = import->file.plan.changes[PLAN_ADDED];
    const char *cause = "";
    uint64_t needed = plan_counters_needed(&import->file.plan, import->notes.keys),
             freed = 0;

    if (added == 0 || counters == 0)
        return;
    if (needed > counters && import->deletion != IMPORT_KEEP) {
        import->deletion = IMPORT_DELETE_FIRST;
        for (size_t i = 0; i < import->file.plan.count; i++)
            freed += plan_is_obsolete(&import->file.plan.notes[i]) &&
                     import->file.plan.notes[i].lossy_of == 0 &&
                     import->file.plan.notes[i].key_len > 0;
        needed -= min_u64(freed, needed);
    }
    /* The keys of deleted notes are retained for a while, up to twice `counters`. */
    if (import->retained.max > 0 &&
        import->retained.keys + freed >= import->retained.max) {
        if (needed <= counters)
            cause =
                "the keys of deleted and expired notes would reach their limit while ";
        needed = max_u64(needed, (import->retained.keys + freed) / 2 + 1);
    }
    if (needed > counters)
        ctl_die(
            CTL_FAILED,
            "nothing was changed: %zu new notes do not fit, because %scounters is %" PRIu64
            ". Set counters = %" PRIu64
            " or more in [log] of tally.conf on every node, and reload",
            added, cause, counters, needed);
}

/* ---- the command ---- */

static enum ctl_exit import_file(struct import *import)
{
    struct import_report *report = &import->report;
    json_auto_t *removed_labels = fetch_removed_labels(import);
    enum ctl_exit code;

    import->file.options.removed_labels = removed_labels;
    import->file.options.now_ms = clock_wall_ms();
    interrupt_catch();
    make_plan(import);
    report->reading = importer_reading(&import->file);
    import->deletion = import->file.deletes ? IMPORT_DELETE_LAST : IMPORT_KEEP;
    check_capacity(import);
    code = import_apply_notes(import->ctl, report, import->deletion);
    if (code != CTL_OK && report->dry_run)
        ctl_complain("nothing was changed: the preview is incomplete");
    else if (code != CTL_OK)
        ctl_complain(
            "stopped after writing %zu of %zu notes and deleting %zu: run the same command again to complete the import",
            report->written,
            import->file.plan.changes[PLAN_ADDED] +
                import->file.plan.changes[PLAN_CHANGED],
            report->deleted);
    else if (import->file.why_kept != NULL)
        ctl_complain("nothing is deleted, because %s", import->file.why_kept);
    import_report_summary(report, code == CTL_OK);
    return code == CTL_OK &&
                   (report->findings->refused > 0 || import->file.why_kept != NULL)
               ? CTL_FAILED
               : code;
}

enum ctl_exit notes_import(struct ctl *ctl, const char *name, const char *file)
{
    struct import import = {
        .ctl = ctl,
        .file = {.options.name = name, .advance = advance, .arg = &import},
        .report = {.source = &import.file.source,
                   .plan = &import.file.plan,
                   .findings = &import.file.findings,
                   .json = ctl->json,
                   .dry_run = ctl->cmdline->option[CTL_OPT_YES] == NULL,
                   .terminal = isatty(STDOUT_FILENO) == 1}};
    enum ctl_exit code;

    ctl_require_running(ctl, "cannot import notes");
    read_file_open(ctl, file, &import.file);
    code = import_file(&import);
    importer_free(&import.file);
    return code;
}
