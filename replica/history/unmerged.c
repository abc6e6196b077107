#include "replica/history/unmerged.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/array.h"

static const char *const cause_names[UNMERGED_CAUSES] = {
    [UNMERGED_MERGING] = "merging", [UNMERGED_LOST] = "lost", [UNMERGED_LEFT] = "left"};

struct msg_text unmerged_format(const struct unmerged_gap *gap,
                                char text[PHONE_NOTE_SIZE])
{
    *text = '\0';
    if (gap->cause != UNMERGED_NONE)
        snprintf(text, PHONE_NOTE_SIZE,
                 "%s since=%" PRIu64 " until=%" PRIu64 " quota=%s node=%s",
                 cause_names[gap->cause], gap->since_ms, gap->until_ms, gap->quota,
                 gap->node);
    return phone_text(text);
}

static void copy_field(struct msg_text value, const char *prefix, char *to, size_t size)
{
    const struct slice field = phone_note_field(value, prefix);

    snprintf(to, size, "%.*s", (int)field.len, field.len > 0 ? field.at : "");
}

struct unmerged_gap unmerged_parse(struct msg_text value)
{
    struct unmerged_gap gap = {.since_ms = phone_note_number(value, "since="),
                               .until_ms = phone_note_number(value, "until=")};

    for (enum unmerged_cause cause = UNMERGED_MERGING; cause < UNMERGED_CAUSES; cause++)
        if (slice_equals(phone_note_field(value, ""), cause_names[cause]))
            gap.cause = cause;
    copy_field(value, "quota=", gap.quota, sizeof gap.quota);
    copy_field(value, "node=", gap.node, sizeof gap.node);
    return gap;
}

/* The key is printed as part of a command, so it must be a plain word. That also excludes the
 * locks and receipts of conditional writes. */
static bool is_note(const struct op *op)
{
    return op->component == COMPONENT_NOTES &&
           (op->kind == OP_PUT || op->kind == OP_CLAIM) &&
           op->key_len > sizeof UNMERGED_NOTE &&
           memcmp(op->key, UNMERGED_NOTE, sizeof UNMERGED_NOTE) == 0 &&
           name_valid(op->key + sizeof UNMERGED_NOTE, op->key_len - sizeof UNMERGED_NOTE);
}

bool unmerged_apply(struct unmerged_notes *notes, const struct op *op)
{
    struct unmerged_note written;
    size_t i = 0;

    if (!is_note(op))
        return true;
    written.rank = (uint64_t)op->before;
    written.gap = unmerged_parse((struct msg_text){op->text, op->text_len});
    snprintf(written.key, sizeof written.key, "%.*s",
             (int)(op->key_len - sizeof UNMERGED_NOTE), op->key + sizeof UNMERGED_NOTE);
    while (i < notes->count && strcmp(notes->note[i].key, written.key) != 0)
        i++;
    if (i == notes->count) {
        if (!ARRAY_RESERVE(notes->note, notes->count, notes->capacity))
            return false;
        notes->note[notes->count++] = written;
    } else if (written.rank > notes->note[i].rank) {
        notes->note[i] = written;
    }
    return true;
}
