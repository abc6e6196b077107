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

/* Returns NULL if out of memory. */
static struct unmerged_note *find_or_add(struct unmerged_notes *notes,
                                         const struct op *op)
{
    struct unmerged_note added = {.rank = 0};

    memcpy(added.key, op->key + sizeof UNMERGED_NOTE, op->key_len - sizeof UNMERGED_NOTE);
    for (size_t i = 0; i < notes->count; i++)
        if (strcmp(notes->note[i].key, added.key) == 0)
            return &notes->note[i];
    if (!ARRAY_RESERVE(notes->note, notes->count, notes->capacity))
        return NULL;
    notes->note[notes->count] = added;
    return &notes->note[notes->count++];
}

bool unmerged_apply(struct unmerged_notes *notes, const struct op *op)
{
    struct unmerged_note *note;
    struct unmerged_gap gap;

    if (!is_note(op))
        return true;
    note = find_or_add(notes, op);
    if (note == NULL)
        return false;
    gap = unmerged_parse((struct msg_text){op->text, op->text_len});
    if (gap.cause == UNMERGED_LEFT)
        note->left = gap;
    if ((uint64_t)op->before >= note->rank) {
        note->rank = (uint64_t)op->before;
        note->gap = gap;
    }
    return true;
}

bool unmerged_has_declared(const struct unmerged_notes *notes, const char *quota,
                           uint64_t since_ms, uint64_t until_ms)
{
    for (size_t i = 0; i < notes->count; i++) {
        const struct unmerged_gap *left = &notes->note[i].left;

        if (strcmp(left->quota, quota) == 0 && left->since_ms <= since_ms &&
            left->until_ms >= until_ms)
            return true;
    }
    return false;
}
