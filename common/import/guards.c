#include "common/import/guards.h"

#include <string.h>

#include "common/request/key_shape.h"
#include "common/text/phone.h"

/* Fewer phone numbers than this say nothing about the kind of keys that a list should have. */
enum { PHONE_LIST_MIN = 10 };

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
static bool check_content(struct importer *im)
{
    const struct notes_file *rows = &im->source;
    const bool is_empty = im->plan.line_count == 0;
    const char *name = im->options.name;

    /* An export of other notes has rows, but none with this name. */
    if (is_empty ? im->deletes && (im->survey.rows == 0 || im->findings.refused > 0)
                 : im->options.replace && is_unrelated(&im->plan))
        return import_refuse(&im->refusal,
                             "the file has %s, so --replace would delete the whole "
                             "list. If that is intended, run tallyctl forget %s --all",
                             is_empty ? "no notes to store"
                                      : "no numbers and none of the stored keys",
                             name);
    /* An export of no notes is valid, and has nothing to write. */
    if (!is_empty || im->findings.refused > 0 ||
        im->findings.kind[FINDING_REMOVED_USER].count > 0 ||
        (rows->format == NOTES_FILE_EXPORT && im->survey.rows == 0))
        return true;
    if (rows->format == NOTES_FILE_LIST && import_is_of_labels(&im->options))
        return import_refuse(&im->refusal,
                             "no row of the file has both a phone and a label");
    return import_refuse(&im->refusal, "the file has no note%s%s",
                         name != NULL ? " named " : "s", name != NULL ? name : "");
}

/* Refuses to replace a list of phone numbers with keys of another kind. That happens when a
 * feed gains a column or loses its leading zeros, which --key-column does not confirm. */
static bool check_kind_of_keys(struct importer *im)
{
    const struct plan *plan = &im->plan;
    const enum key_kind kind = key_check_kind(&im->keys);
    const struct plan_note *other;
    size_t stored = 0, lost = 0;

    if (!im->deletes || kind == KEY_KIND_EXPECTED)
        return true;
    for (size_t i = 0; i < plan->count; i++) {
        const struct plan_note *note = &plan->notes[i];

        stored += note->value_len > 0;
        lost += plan_is_obsolete(note) && note->lossy_of == 0 &&
                key_shape_matches_callers(
                    key_shape_of(plan_key(plan, note), im->options.country));
    }
    if (lost < PHONE_LIST_MIN || 2 * lost <= stored)
        return true;
    other = &plan->notes[im->keys.first[kind]];
    if (key_shape_of(plan_key(plan, other), im->options.country) == KEY_SHAPE_NUMBER)
        return true; /* Foreign numbers without their + cause a question. */
    return import_refuse(
        &im->refusal,
        "line %u: the key %.*s, like most in the file, is not a "
        "complete phone number. The stored keys are, and --replace would delete %zu of them. "
        "Correct the file, or choose %s. If this is intended, "
        "first run tallyctl forget %s --all",
        (unsigned)other->line, (int)other->key_len, plan_key(plan, other).at, lost,
        im->options.key == NULL ? "its column with --key-column"
                                : "another column for the keys",
        im->options.name);
}

/* Returns the note that the file adds for the same number without its leading 0, or NULL. */
static const struct plan_note *find_without_zero(const struct importer *im,
                                                 const struct plan_note *note)
{
    const struct slice key = plan_key(&im->plan, note);
    char number[PHONE_SIZE] = "", national[PHONE_SPELLING_SIZE];
    const struct plan_note *found;

    if (key.len >= sizeof number || slice_span(key, SLICE_DIGITS) < key.len)
        return NULL;
    memcpy(number, key.at, key.len);
    if (!phone_national(number, im->options.country, national) || national[0] != '0')
        return NULL;
    found = plan_find(&im->plan, note->name,
                      (struct slice){national + 1, strlen(national + 1)});
    return found != NULL && found->value_len == 0 ? found : NULL;
}

/* Refuses to replace numbers with their own digits after the leading 0. The keys alone do
 * not show this: without its 0, the German 0151 2345 6700 is valid in North America. */
static bool check_leading_zeros(struct importer *im)
{
    const struct plan *plan = &im->plan;
    const struct plan_note *first = NULL;
    size_t lost = 0;

    for (size_t i = 0; i < plan->count && im->deletes; i++) {
        const struct plan_note *added = plan_is_obsolete(&plan->notes[i])
                                            ? find_without_zero(im, &plan->notes[i])
                                            : NULL;

        lost += added != NULL;
        if (added != NULL && (first == NULL || added->line < first->line))
            first = added;
    }
    if (first == NULL || lost < PHONE_LIST_MIN)
        return true;
    return import_refuse(
        &im->refusal,
        "line %u: the key %.*s is a stored number without its "
        "leading 0, and --replace would delete %zu such numbers. Restore the zeros %s, or "
        "write the numbers with + and the country code",
        (unsigned)first->line, (int)first->key_len, plan_key(plan, first).at, lost,
        im->options.prepend == NULL ? "with --prepend 0" : "in the file");
}

/* An error page has none of the stored keys, and is much shorter than the list, or is a few lines
 * of text. Only a limit of 100% confirms such a file. */
static bool may_be_error_page(const struct importer *im, size_t stored, size_t lost)
{
    enum { PAGE_LINES_MAX = 10 };
    const size_t lines = im->plan.line_count;

    return im->source.format == NOTES_FILE_LIST && lost == stored && lost > 0 &&
           (2 * lines < stored ||
            (lines <= PAGE_LINES_MAX && key_check_kind(&im->keys) == KEY_KIND_TEXT));
}

bool guards_check_deletions(struct importer *im)
{
    const char *option = im->options.max_delete;
    size_t stored = 0, lost = 0;
    uint64_t limit;

    if (!im->deletes)
        return true;
    for (size_t i = 0; i < im->plan.count; i++) {
        stored += im->plan.notes[i].value_len > 0;
        lost += plan_is_obsolete(&im->plan.notes[i]);
    }
    if (option != NULL && (!import_parse_limit(option, stored, &limit) || lost > limit))
        return import_refuse(
            &im->refusal,
            "--replace would delete %zu of %zu notes, but --max-delete is %s. "
            "Check that the file is complete, or raise the limit",
            lost, stored, option);
    if (!may_be_error_page(im, stored, lost) || import_option_is(option, "100%"))
        return true;
    import_refuse(
        &im->refusal,
        "the file has none of the %zu stored keys, and only %zu of its own, so it may "
        "be an error message. --replace would delete the whole list",
        stored, im->plan.line_count);
    return import_offer(&im->refusal, "max-delete", "100%");
}

bool guards_check_content(struct importer *im)
{
    return check_content(im) && check_kind_of_keys(im) && check_leading_zeros(im);
}
