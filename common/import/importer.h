/* common/import/importer.h: Turns the bytes of a file into notes and findings, or into one
 * question. deploy/docs/import.md states the rules. No I/O, except that local expiry
 * times need the time zone: call tzset() and encoding_open_all() before entering a sandbox.
 *
 *     struct importer im = {.options = options};
 *
 *     importer_open(&im, bytes, len);
 *     plan_add_stored(&im.plan, ...);       for each stored note of the list
 *     importer_plan(&im);
 *     struct notes_file source = im.source;
 *     while (import_line_next(&source, &line))
 *         ...                               the nth accepted line is im.plan.lines[n]
 *     importer_free(&im);
 */
#ifndef COMMON_IMPORT_IMPORTER_H
#define COMMON_IMPORT_IMPORTER_H
#include "common/import/document.h"
#include "common/import/key_check.h"
#include "common/import/plan.h"

/* Zero-initialize it, set `options`, and fill plan.seed with random bytes. Do not move it. */
struct importer {
    struct import_options options;
    /* Optional, for a caller that has not added all stored notes to the plan: adds those
     * that the request's key may refer to. */
    void (*fetch)(void *arg, const char *name, const struct msg_request *request);
    /* Optional: reports that more bytes of the text are planned. False cancels the import. */
    bool (*advance)(void *arg, size_t bytes);
    void *arg;

    struct document document;
    struct survey survey;     /* valid after a question too */
    struct notes_file source; /* stays at the first line */
    struct plan plan;
    struct findings findings;
    struct key_check keys;
    bool uses_stored;     /* stored notes have had a say in how the file is read */
    bool deletes;         /* the obsolete notes are to be deleted */
    const char *why_kept; /* why they are not, although `replace` is set; or NULL */
    struct import_refusal refusal; /* why a function has returned false */
};

/* Decodes the file. Takes ownership of `bytes`, which come from malloc(). */
bool importer_open(struct importer *im, char *bytes, size_t len);
/* Chooses the columns, plans every line, and applies the guards for a whole file. Only the
 * node's capacity is left for the caller to check, with plan_counters_needed(). */
bool importer_plan(struct importer *im);
/* Lists the options, besides those that were given, with which a later import reads a file of the
 * same layout in the same way, whatever notes are stored. Call it after a successful plan. */
struct import_choices importer_reading(const struct importer *im);
void importer_free(struct importer *im);

#endif
