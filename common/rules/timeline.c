#include "common/rules/timeline.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/request/msg_text.h"
#include "common/rules/phone_labels.h"
#include "common/text/decimal.h"

static const struct msg_text no_label = {"", 0};

static bool is_former(struct msg_text label)
{
    return msg_text_equals(label, phone_text(PHONE_LABEL_FORMER));
}

/* ---- marks ---- */

int timeline_mark_compare(const void *a, const void *b)
{
    const struct timeline_mark *x = a, *y = b;

    return x->ms != y->ms ? (x->ms < y->ms ? -1 : 1) : x->is_start - y->is_start;
}

struct msg_text timeline_mark_key(struct msg_text phone, struct timeline_mark mark,
                                  char key[OF_MAX_BYTES])
{
    const int len = snprintf(key, OF_MAX_BYTES, "%.*s@%013" PRIu64 "%s", phone.len,
                             phone.bytes, mark.ms, mark.is_start ? "+" : "");

    return (struct msg_text){key, len < OF_MAX_BYTES ? (uint8_t)len : 0};
}

bool timeline_mark_parse(struct msg_text key, struct msg_text *phone,
                         struct timeline_mark *mark)
{
    const char *at = key.len > 0 ? memrchr(key.bytes, '@', key.len) : NULL;

    if (at == NULL || at == key.bytes)
        return false;
    *phone = (struct msg_text){key.bytes, (uint8_t)(at - key.bytes)};
    mark->is_start = key.bytes[key.len - 1] == '+';
    return decimal_parse(at + 1, key.len - phone->len - 1U - mark->is_start,
                         PHONE_NOTE_NUMBER_MAX, &mark->ms);
}

/* ---- entries ---- */

static bool is_vacancy(const struct timeline_mark *mark)
{
    return mark->is_start && msg_text_equals(mark->label, phone_text(TIMELINE_VACANT));
}

/* A vacancy can have the end of a label whose start is not stored: that of a removed user, or one that
 * version 0.12.0 has set. But if the label from before the vacancy ends again, two separated nodes have
 * both deleted it. */
static bool ends_same_label(const struct timeline_mark *mark, size_t i)
{
    return i >= 2 && msg_text_equals(mark[i - 2].label, mark[i].label) &&
           !is_former(mark[i].label);
}

const struct timeline_mark *timeline_naming_mark(const struct timeline_mark *mark,
                                                 size_t i)
{
    const struct timeline_mark *end = &mark[i];

    if (i == 0 || end->ms == TIMELINE_NOW)
        return end->label.len > 0 && !is_vacancy(end) ? end : NULL;
    if (is_vacancy(&mark[i - 1]))
        return end->is_start || ends_same_label(mark, i) ? NULL : end;
    return mark[i - 1].is_start ? &mark[i - 1] : end->is_start ? NULL : end;
}

static struct msg_text label_of(const struct timeline *t, size_t i)
{
    const struct timeline_mark *naming = timeline_naming_mark(t->mark, i);

    return naming != NULL ? naming->label : no_label;
}

/* An end and a start of the same time have an entry between them, but no call does. */
static bool is_empty(const struct timeline *t, size_t i)
{
    return i > 0 && t->mark[i - 1].ms == t->mark[i].ms;
}

static size_t entry_at(const struct timeline *t, uint64_t ms)
{
    size_t i = 0;

    while (i + 1 < t->count && t->mark[i].ms < ms)
        i++;
    return i;
}

struct msg_text timeline_label_at(const struct timeline *t, uint64_t ms)
{
    return label_of(t, entry_at(t, ms));
}

/* Returns the latest label after `ms` that is neither `a` nor `b`, or an empty text. */
static struct msg_text other_label(const struct timeline *t, uint64_t ms,
                                   struct msg_text a, struct msg_text b)
{
    for (size_t i = t->count; i-- > 0 && t->mark[i].ms > ms;) {
        const struct msg_text label = label_of(t, i);

        if (label.len > 0 && !is_former(label) && !msg_text_equals(label, a) &&
            !msg_text_equals(label, b))
            return label;
    }
    return no_label;
}

struct msg_text timeline_former_label(const struct timeline *t)
{
    /* Version 0.12.0 ends a removed user's label again, a moment after the removal. */
    return other_label(t, t->removed_ms, label_of(t, t->count - 1),
                       t->removed_ms != 0 ? timeline_label_at(t, t->removed_ms)
                                          : no_label);
}

struct msg_text timeline_displaced(const struct timeline *t, uint64_t ms,
                                   struct msg_text label)
{
    return other_label(t, ms, label, timeline_label_at(t, ms));
}

/* ---- edits ---- */

static struct msg_text stored_label(const struct timeline *t, uint64_t ms, bool is_start)
{
    for (size_t i = entry_at(t, ms); i < t->count && t->mark[i].ms == ms; i++)
        if (t->mark[i].is_start == is_start)
            return t->mark[i].label;
    return no_label;
}

/* These return false if the timeline already is as they would leave it. */
static bool set_mark(const struct timeline *t, struct timeline_mark mark,
                     struct timeline_mark *edit)
{
    *edit = mark;
    return !msg_text_equals(stored_label(t, mark.ms, mark.is_start), mark.label);
}

static bool set_end(const struct timeline *t, uint64_t ms, struct msg_text label,
                    struct timeline_mark *edit)
{
    return set_mark(t, (struct timeline_mark){ms, false, label}, edit);
}

static bool set_start(const struct timeline *t, uint64_t ms, struct msg_text label,
                      struct timeline_mark *edit)
{
    return set_mark(t,
                    (struct timeline_mark){
                        ms, true, label.len > 0 ? label : phone_text(TIMELINE_VACANT)},
                    edit);
}

static bool delete_start(const struct timeline *t, uint64_t ms,
                         struct timeline_mark *edit)
{
    return set_mark(t, (struct timeline_mark){ms, true, no_label}, edit);
}

static bool rename_entry(const struct timeline *t, size_t i, struct msg_text label,
                         struct timeline_mark *edit)
{
    if (i == 0 && t->mark[0].is_start && !is_vacancy(&t->mark[0]))
        i++; /* The time before the first label's start belongs to its entry. */
    /* The end names an entry without a start, unless it is to have no label. */
    return ((label.len == 0 || (i > 0 && t->mark[i - 1].is_start)) &&
            set_start(t, i > 0 ? t->mark[i - 1].ms : 0, label, edit)) ||
           set_end(t, t->mark[i].ms, label, edit);
}

bool timeline_rename(const struct timeline *t, uint64_t ms, struct msg_text label,
                     struct timeline_mark *edit)
{
    return rename_entry(t, entry_at(t, ms), label, edit);
}

bool timeline_correct(const struct timeline *t, struct msg_text wrong,
                      struct msg_text label, struct timeline_mark *edit)
{
    for (size_t i = 0; i < t->count; i++) {
        const struct timeline_mark *mark = &t->mark[i];

        if (msg_text_equals(mark->label, wrong) && !is_vacancy(mark) &&
            mark[mark->is_start].ms > t->removed_ms) {
            *edit = (struct timeline_mark){mark->ms, mark->is_start, label};
            return !msg_text_equals(wrong, label);
        }
    }
    return false;
}

bool timeline_join(const struct timeline *t, struct msg_text label,
                   struct timeline_mark *edit)
{
    for (size_t i = 0; i + 1 < t->count; i++) {
        const uint64_t ms = t->mark[i].ms;
        const size_t next = i + 1 + is_empty(t, i + 1);

        if (!t->mark[i].is_start && ms > t->removed_ms &&
            msg_text_equals(label_of(t, i), label) &&
            msg_text_equals(label_of(t, next), label) && !t->mark[next].is_start &&
            msg_text_equals(t->mark[next].label, label))
            return delete_start(t, ms, edit) || set_end(t, ms, no_label, edit);
    }
    return false;
}

/* Ends the label `former` at `ms`, and gives all later time to `label`. The first three edits decide the
 * labels of calls. */
static bool replace_after(const struct timeline *t, uint64_t ms, struct msg_text former,
                          struct msg_text label, struct timeline_mark *edit)
{
    const struct timeline_mark *last = &t->mark[t->count > 1 ? t->count - 2 : 0];

    /* Version 0.12.0 may have set the current label without a start. */
    if (last->ms < ms && is_vacancy(last) && t->mark[t->count - 1].label.len > 0)
        return set_start(t, last->ms, t->mark[t->count - 1].label, edit) ||
               set_end(t, TIMELINE_NOW, no_label, edit);
    /* Without an earlier mark, the label would be the first, and cover the time before it. */
    if (former.len == 0 && t->mark[0].ms >= ms && set_start(t, 0, no_label, edit))
        return true;
    if (set_end(t, ms, former, edit) || set_start(t, ms, label, edit) ||
        set_end(t, TIMELINE_NOW, label, edit))
        return true;
    *edit = (struct timeline_mark){last->ms, last->is_start, no_label};
    return last->ms > ms;
}

/* Gives the first of the adjacent entries up to `ms` that have this label to the label before them. */
static bool give_back(const struct timeline *t, uint64_t ms, struct msg_text label,
                      struct timeline_mark *edit)
{
    size_t i = entry_at(t, ms);

    if (!msg_text_equals(label_of(t, i), label))
        return false;
    for (; i > 0; i--) {
        const size_t previous = i - 1 - is_empty(t, i - 1);

        if (!msg_text_equals(label_of(t, previous), label))
            return rename_entry(t, i, label_of(t, previous), edit);
        if (t->mark[previous].ms == t->removed_ms && t->removed_ms != 0)
            return false;
        i = previous + 1;
    }
    return label.len > 0 && rename_entry(t, 0, no_label, edit);
}

bool timeline_hand_over(const struct timeline *t, uint64_t ms, struct msg_text label,
                        struct timeline_mark *edit)
{
    const struct msg_text former = timeline_label_at(t, ms);

    return replace_after(t, ms, former, label, edit) || give_back(t, ms, label, edit) ||
           (former.len > 0 && !is_former(former) && !msg_text_equals(former, label) &&
            timeline_join(t, former, edit));
}

bool timeline_remove(const struct timeline *t, uint64_t ms, struct msg_text label,
                     struct timeline_mark *edit)
{
    const struct msg_text former = timeline_label_at(t, ms);

    return replace_after(t, ms, former.len > 0 ? former : phone_text(PHONE_LABEL_FORMER),
                         label, edit);
}

/* The removal's end is deleted last, because it has the label to restore. */
bool timeline_undo_removal(const struct timeline *t, uint64_t ms,
                           struct timeline_mark *edit)
{
    const struct msg_text removed = stored_label(t, ms, false);
    const size_t next = entry_at(t, ms + 1);

    if (removed.len == 0)
        return false;
    /* Version 0.12.0 stores no starts, and ends the removed label again a moment after the removal. */
    if (next + 1 < t->count && !t->mark[next].is_start && !t->mark[next + 1].is_start)
        return msg_text_equals(t->mark[next].label, removed) &&
                       t->mark[next].ms <= ms + 1000
                   ? set_end(t, t->mark[next].ms, no_label, edit)
                   : set_start(t, t->mark[next].ms, label_of(t, next + 1), edit);
    return set_end(t, t->mark[next].ms, is_former(removed) ? no_label : removed, edit) ||
           delete_start(t, ms, edit) || set_end(t, ms, no_label, edit);
}
