#include "common/import/import_line.h"

#include <jansson.h>
#include <stdio.h>

#include "common/conf/datetime.h"
#include "common/request/key.h"
#include "common/request/note_validation.h"
#include "common/rules/phone_labels.h"

static struct voter_text text_of(const struct notes_file *source, struct slice text)
{
    return (struct voter_text){.at = text.len > 0 ? text.at : NULL,
                               .len = text.len,
                               .from = VOTER_FROM_USER,
                               .country = source->options->country};
}

static bool parse_expiry(const struct notes_file *source, struct import_line *l)
{
    const struct import_options *options = source->options;
    const uint64_t now_ms = options->now_ms;
    const char *error = datetime_parse_absolute(
        l->row.until.at, source->columns.date_order, options->utc, now_ms, &l->ends_ms);

    if (error != NULL)
        snprintf(l->error, sizeof l->error, "invalid expiry time %.64s: %s",
                 l->row.until.at, error);
    else if (l->ends_ms <= now_ms)
        snprintf(l->error, sizeof l->error,
                 "it has already expired: column %zu says %.64s",
                 source->columns.until + 1, l->row.until.at);
    else if (l->ends_ms - now_ms > NOTE_FOR_MAX_MS)
        l->ends_ms = 0; /* A date such as 9999-12-31 means "never". */
    if (l->error[0] != '\0')
        l->row.finding = error != NULL ? FINDING_BAD_EXPIRY : FINDING_EXPIRED;
    return l->error[0] == '\0';
}

bool import_line_make_request(const struct notes_file *source, struct import_line *l)
{
    if (l->row.error != NULL) {
        snprintf(l->error, sizeof l->error, "%s", l->row.error);
        return false;
    }
    l->given = (struct verb_args){.name = text_of(source, l->row.name),
                                  .value = text_of(source, l->row.value)};
    l->given.option[VERB_OPTION_OF] = text_of(source, l->row.of);
    if (source->format == NOTES_FILE_EXPORT && !source->options->over_http)
        l->given.option[VERB_OPTION_OF].from = VOTER_FROM_LISTING;
    if (verb_parse_request(&verb_specs[VERB_REMEMBER], VERB_IN_CTL, &l->given,
                           &l->request, l->error))
        return l->row.until.len == 0 || parse_expiry(source, l);
    l->row.finding =
        l->row.value.len > TEXT_MAX_BYTES ? FINDING_NO_VALUE : FINDING_MALFORMED;
    return false;
}

/* The node normalizes a new key that looks like a phone number, unless it comes from an export.
 * Unlike "Phone", a title such as "Number" may also stand over accounts or vouchers. */
static void keep_key_as_is(const struct notes_file *source, struct import_line *l)
{
    const enum key_fate fate = key_fate_of(&l->request);

    if (fate == KEY_UNCHANGED ||
        (source->columns.key_title == TITLE_PHONE &&
         !column_titles_is_one_of(
             csv_cell(&source->survey->header, source->columns.key.at[0]),
             "number numbers nummer numero numéro número")) ||
        notes_file_is_stored(source, l->row.of))
        return;
    if (fate == KEY_NORMALIZED || source->options->over_http)
        l->row.finding = FINDING_NORMALIZED;
    else if (fate == KEY_KEEPABLE || import_option_is(source->options->prepend, "none"))
        l->request.key_form = KEY_FROM_EXPORT;
    else
        l->row.finding = FINDING_PHONE_OR_CODE;
}

/* A staff list that predates a removal would bill the next user's calls to the removed one. */
static bool restores_removed_user(const struct notes_file *source,
                                  const struct import_line *l)
{
    const json_t *phones = source->options->removed_labels;
    char phone[KEY_ESCAPED_SIZE];
    struct key_spellings all;

    if (json_object_size(phones) == 0 || l->request.of.len == 0 ||
        !slice_equals(l->row.name, PHONE_LABELS_LIST))
        return false;
    key_spellings(&l->request, &all);
    for (size_t i = 0; i < all.count; i++) {
        const json_t *labels;

        if (all.released_is_lossy && i == all.released)
            continue; /* That spelling is another phone's. */
        key_escape(all.key[i].bytes, all.key[i].len, phone);
        labels = json_object_get(phones, phone);
        for (size_t j = 0; j < json_array_size(labels); j++)
            if (slice_equals(l->row.value, json_string_value(json_array_get(labels, j))))
                return true;
    }
    return false;
}

void import_line_parse(const struct notes_file *source, struct import_line *line)
{
    line->error[0] = '\0';
    line->ends_ms = 0;
    line->accepted = line->row.skipped == NULL && import_line_make_request(source, line);
    if (line->accepted && restores_removed_user(source, line)) {
        line->accepted = false;
        line->row.skipped = "its user was removed from the phone";
        line->row.finding = FINDING_REMOVED_USER;
    }
    if (line->accepted && source->format == NOTES_FILE_LIST &&
        import_confirms_keys(source->options) && !import_is_of_labels(source->options))
        keep_key_as_is(source, line);
}

bool import_line_next(struct notes_file *source, struct import_line *line)
{
    if (!notes_file_next(source, &line->row))
        return false;
    import_line_parse(source, line);
    return true;
}
