#include "common/import/import_line.h"

#include <stdio.h>

#include "common/import/datetime.h"
#include "common/request/note_validation.h"

static struct voter_text text_of(const struct import_source *source, struct slice text)
{
    return (struct voter_text){.at = text.len > 0 ? text.at : NULL,
                               .len = text.len,
                               .from = VOTER_FROM_USER,
                               .country = source->rows.country};
}

static bool parse_expiry(const struct import_source *source, struct import_line *l)
{
    const uint64_t now_ms = source->options.now_ms;
    const char *error = datetime_parse_absolute(l->row.until.at, source->options.utc,
                                                now_ms, &l->ends_ms);

    l->expired = error == NULL && l->ends_ms <= now_ms;
    if (error != NULL)
        snprintf(l->error, sizeof l->error, "invalid expiry time %.64s: %s",
                 l->row.until.at, error);
    else if (l->expired)
        snprintf(l->error, sizeof l->error,
                 "it has already expired: column %zu says %.64s",
                 source->rows.columns.until + 1, l->row.until.at);
    else if (l->ends_ms - now_ms > NOTE_FOR_MAX_MS)
        l->ends_ms = 0; /* A date such as 9999-12-31 means "never". */
    return l->error[0] == '\0';
}

static bool make_request(const struct import_source *source, struct import_line *l)
{
    if (l->row.error != NULL) {
        snprintf(l->error, sizeof l->error, "%s", l->row.error);
        return false;
    }
    l->given = (struct verb_args){.name = text_of(source, l->row.name),
                                  .value = text_of(source, l->row.value)};
    l->given.option[VERB_OPTION_OF] = text_of(source, l->row.of);
    if (source->rows.format == NOTES_FILE_EXPORT)
        l->given.option[VERB_OPTION_OF].from = VOTER_FROM_LISTING;
    return verb_parse_request(&verb_specs[VERB_REMEMBER], VERB_IN_CTL, &l->given,
                              &l->request, l->error) &&
           (l->row.until.len == 0 || parse_expiry(source, l));
}

void import_line_parse(const struct import_source *source, struct import_line *line)
{
    line->error[0] = '\0';
    line->expired = false;
    line->ends_ms = 0;
    line->accepted = line->row.skipped == NULL && make_request(source, line);
}

bool import_line_next(struct import_source *source, struct import_line *line)
{
    if (!notes_file_next(&source->rows, &line->row))
        return false;
    import_line_parse(source, line);
    return true;
}
