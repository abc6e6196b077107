/* common/rules/timeline.h: The labels that one phone has had, and the edits that change them. No I/O.
 *
 * A timeline is a sorted array of marks, each the start or the end of a label (replica/FORMAT.md). The last
 * mark is an end at TIMELINE_NOW, which has the phone's current label. Entry i is the time between the
 * marks i - 1 and i. It has the label of its start, or else that of its end, or else none. Only the
 * phone's very first label also covers the time before its start. */
#ifndef COMMON_RULES_TIMELINE_H
#define COMMON_RULES_TIMELINE_H
#include "common/rules/phone_notes.h"

#define TIMELINE_NOW    ((uint64_t)INT64_MAX)
/* The label of a start after which the phone has none. An empty value would delete the note. */
#define TIMELINE_VACANT "(no label)"

/* A label ends with the millisecond `ms`, or starts after it. So at one time, an end precedes a start. */
struct timeline_mark {
    uint64_t ms;
    bool is_start;
    struct msg_text label; /* borrowed */
};

/* Compares the positions of two marks, as qsort() requires. */
int timeline_mark_compare(const void *a, const void *b);
/* Returns the key of a mark's note, which is in `key`. It is empty if the phone's name is too long. */
struct msg_text timeline_mark_key(struct msg_text phone, struct timeline_mark mark,
                                  char key[OF_MAX_BYTES]);
/* Splits such a key, into which *phone then points. Returns false for any other key. */
bool timeline_mark_parse(struct msg_text key, struct msg_text *phone,
                         struct timeline_mark *mark);

/* Returns the mark that names entry i, or NULL if that has no label. It reads only the marks i - 2 to i. */
const struct timeline_mark *timeline_naming_mark(const struct timeline_mark *mark,
                                                 size_t i);

struct timeline {
    struct timeline_mark *mark;
    size_t count;        /* at least 1 */
    uint64_t removed_ms; /* the phone's last removal, or 0 */
};

/* Returns the label at a time. It is empty if there is none. */
struct msg_text timeline_label_at(const struct timeline *t, uint64_t ms);
/* Returns the latest label since the last removal that differs from the current one, or an empty text. */
struct msg_text timeline_former_label(const struct timeline *t);
/* Returns a label that a handover to `label` after `ms` would erase from the timeline, or an empty text. */
struct msg_text timeline_displaced(const struct timeline *t, uint64_t ms,
                                   struct msg_text label);

/* ---- edits ----
 * Each function sets *edit to the next mark to store, or to delete if its label is empty, and returns false
 * once none remains. An edit depends only on the timeline, so a retry completes an interrupted one. */

/* Gives all time after `ms` to `label`, which may be empty. If that label's entry has begun earlier, the
 * time up to `ms` returns to its predecessor. */
bool timeline_hand_over(const struct timeline *t, uint64_t ms, struct msg_text label,
                        struct timeline_mark *edit);
/* Ends the time of the user at `ms`, who is PHONE_LABEL_FORMER if unlabelled, and gives all later time to
 * `label`. That is another user, even if the text is the same. */
bool timeline_remove(const struct timeline *t, uint64_t ms, struct msg_text label,
                     struct timeline_mark *edit);
/* Gives the entry that such a removal has begun back to the removed user. */
bool timeline_undo_removal(const struct timeline *t, uint64_t ms,
                           struct timeline_mark *edit);
/* Renames the one entry that includes `ms`. */
bool timeline_rename(const struct timeline *t, uint64_t ms, struct msg_text label,
                     struct timeline_mark *edit);
/* Renames all entries since the last removal that have the label `wrong`. */
bool timeline_correct(const struct timeline *t, struct msg_text wrong,
                      struct msg_text label, struct timeline_mark *edit);
/* Joins the adjacent entries since the last removal that have this label. */
bool timeline_join(const struct timeline *t, struct msg_text label,
                   struct timeline_mark *edit);

#endif
