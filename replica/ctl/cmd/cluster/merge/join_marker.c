#include "replica/ctl/cmd/cluster/merge/join_marker.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/rules/phone_notes.h"

#define KEEP_FIELD "keep="
/* This text is part of the stored format, so it cannot change. */
#define EXPLANATION \
    "This merge needs a later tallyctl than 0.8.0, because of its options:"

size_t join_marker_format(const struct join_marker *marker,
                          char text[JOIN_MARKER_TEXT_SIZE])
{
    const struct merge_options *options = &marker->options;

    if (*options->prefix == '\0' && options->archive_since_ms == 0)
        return (size_t)snprintf(text, JOIN_MARKER_TEXT_SIZE, "%s", marker->last_counter);
    return (size_t)snprintf(text, JOIN_MARKER_TEXT_SIZE,
                            "%s\n" EXPLANATION " prefix=%s archive-since=%" PRIu64 "%s%s",
                            marker->last_counter, options->prefix,
                            options->archive_since_ms,
                            options->has_keep ? "\n" KEEP_FIELD : "", options->keep);
}

static void copy_slice(char *to, size_t size, struct slice text)
{
    snprintf(to, size, "%.*s", (int)text.len, text.at);
}

static struct slice next_line(struct slice *rest)
{
    const struct slice line = {rest->at, slice_find(*rest, "\n")};

    *rest = slice_from(*rest, line.len + (line.len < rest->len));
    return line;
}

/* Only the text that join_marker_format() writes is valid. */
bool join_marker_parse(const char *text, size_t len, struct join_marker *marker)
{
    struct slice rest = {text, len};
    const struct slice counter = next_line(&rest), second = next_line(&rest);
    const struct msg_text fields = {second.at, (uint8_t)second.len};
    struct merge_options *options = &marker->options;
    char expected[JOIN_MARKER_TEXT_SIZE];

    copy_slice(marker->last_counter, sizeof marker->last_counter, counter);
    copy_slice(options->prefix, sizeof options->prefix,
               phone_note_field(fields, "prefix="));
    options->archive_since_ms = phone_note_number(fields, "archive-since=");
    options->has_keep = slice_starts_with(rest, KEEP_FIELD);
    copy_slice(options->keep, sizeof options->keep,
               slice_from(rest, options->has_keep ? strlen(KEEP_FIELD) : rest.len));
    return (*options->prefix == '\0' || site_prefix_valid(options->prefix)) &&
           join_marker_format(marker, expected) == len &&
           memcmp(expected, text, len) == 0;
}
