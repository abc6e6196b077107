/* replica/control/phones/label_correction.c: The request "correct-label" (server/api/openapi.json), which
 * edits a phone's timeline. */
#include <stdlib.h>

#include "common/base/calendar.h"
#include "common/request/msg_text.h"
#include "common/request/refusal.h"
#include "common/rules/phone_labels.h"
#include "replica/control/phones/phone_removal.h"
#include "replica/control/token_access.h"
#include "replica/output/json_text.h"
#include "replica/phones/former_labels.h"

enum { FOUND_LABEL = 1, EDITED_PAST_MONTH = 2 }; /* in control_steps.flags */

static bool has(const struct phone_request *r, const char *member)
{
    return json_object_get(r->json, member) != NULL;
}

static json_t *apply(const struct phone_request *r, bool has_edit,
                     const struct timeline_mark *edit)
{
    struct phone_write write;

    if (!has_edit)
        return phone_request_done(r, NULL, NULL);
    former_labels_write(&r->store, *edit, &write);
    return phone_request_write_edit(r, &write.request);
}

static bool had_label(const struct timeline *t, uint64_t ms, struct msg_text label)
{
    return msg_text_equals(timeline_label_at(t, ms), label);
}

/* Returns true if a handover after `ms` replaces the one of a removal, whose user has left at left_ms. A
 * later one does if `label` is the removed user's successor. */
static bool moves_removal(const struct timeline *t, uint64_t left_ms, uint64_t ms,
                          struct msg_text label)
{
    if (ms <= left_ms)
        return ms < left_ms;
    for (const struct timeline_mark *mark = t->mark; mark->ms < ms; mark++)
        if (mark->ms > left_ms && !had_label(t, mark->ms, label))
            return false;
    return had_label(t, ms, label) && !had_label(t, left_ms, label);
}

/* Returns true if the handover moves the phone's last removal. *write then stores the new time in the stay's
 * note, where a bill without labels finds it. */
static bool redates_removal(const struct phone_store *store, const struct timeline *t,
                            uint64_t ms, struct msg_text label, struct phone_write *write)
{
    const struct stay_note note =
        stay_note_parse(phone_store_note(store, PHONE_NOTE_STAY));
    const uint64_t left_ms =
        stay_note_is_removal(&note) ? note.left_ms : note.earlier_left_ms;

    return t->removed_ms != 0 && !stay_note_is_unfinished(&note) &&
           moves_removal(t, left_ms != 0 ? left_ms : t->removed_ms, ms, label) &&
           phone_removal_redate(store, ms, write);
}

/* The removal's note changes first, because the edits erase the boundary by which a retry finds it. */
static json_t *hand_over(const struct phone_request *r, const struct timeline *t,
                         uint64_t since_ms, struct msg_text label)
{
    struct timeline_mark edit;
    struct phone_write write;
    unsigned *flags = &r->view->about.ask.steps->flags;
    json_t *response;

    if (!phone_request_may_backdate(r, t, since_ms - 1, label, &response))
        return response;
    if (redates_removal(&r->store, t, since_ms - 1, label, &write))
        return phone_request_write(r, &write.request);
    if (timeline_hand_over(t, since_ms - 1, label, &edit)) {
        /* A handover that moves to a later time also changes the calls before that time. */
        if (edit.ms != 0 &&
            edit.ms + 1 < calendar_start_ms(CALENDAR_MONTH, core_wall(r->store.core)))
            *flags |= EDITED_PAST_MONTH;
        return apply(r, true, &edit);
    }
    response = phone_request_done(r, NULL, NULL);
    phone_request_warn_of_reprint(r, (*flags & EDITED_PAST_MONTH) != 0 ? 0 : since_ms - 1,
                                  response);
    return response;
}

static json_t *correct(const struct phone_request *r, const struct timeline *t,
                       struct msg_text wrong, struct msg_text label)
{
    unsigned *flags = &r->view->about.ask.steps->flags;
    struct timeline_mark edit;

    if (timeline_correct(t, wrong, phone_text(""), &edit))
        *flags |= FOUND_LABEL;
    if ((*flags & FOUND_LABEL) == 0)
        return json_pack(
            "{s:s, s:o}", "type", REFUSAL_TYPE_NOT_FOUND, "error",
            json_sprintf(
                "nothing was changed: the phone has not had that label%s",
                t->removed_ms == 0 ? ""
                : r->view->token != NULL
                    ? " since its last removal. Select an earlier user with \"at\""
                    : " since its last removal. Select an earlier user with --at"));
    return apply(
        r, timeline_correct(t, wrong, label, &edit) || timeline_join(t, label, &edit),
        &edit);
}

static json_t *take_step(const struct phone_request *r, const struct timeline *t)
{
    struct control_steps *steps = r->view->about.ask.steps;
    struct msg_text label = t->mark[t->count - 1].label, wrong = phone_text("");
    struct timeline_mark edit;
    json_t *invalid;

    if (has(r, "former_label") + has(r, "since") + has(r, "at") != 1)
        return control_invalid("expected one of \"former_label\", \"since\" and \"at\"");
    if (!has(r, "former_label") && !has(r, "label"))
        return control_invalid("\"label\" is missing");
    /* A time such as "2d" must not move from step to step. */
    if (!phone_request_label(r, "label", &label, &invalid) ||
        !phone_request_label(r, "former_label", &wrong, &invalid) ||
        (steps->runs == 0 && !phone_request_past_time(r, has(r, "at") ? "at" : "since",
                                                      &steps->number, &invalid)))
        return invalid;
    if (has(r, "former_label") && wrong.len == 0)
        return control_invalid(
            "\"former_label\": expected the label that the earlier calls have");
    if (label.len == 0 && !has(r, "label"))
        return phone_request_done(r, "ignored",
                                  "The phone has no label to give to its earlier calls.");
    if (label.len == 0 && !has(r, "since"))
        return control_invalid("nothing was changed: the right label is missing");
    if (!former_labels_fit(&r->store))
        return control_invalid(
            "the phone's name is too long for it to keep former labels");
    /* The entry before a removal that is not stored needs its end first. */
    if (former_labels_lack_removal(t, &edit) && !has(r, "former_label") &&
        (has(r, "at") || steps->number > edit.ms))
        return apply(r, true, &edit);
    if (has(r, "since"))
        return hand_over(r, t, steps->number, label);
    if (has(r, "at"))
        return apply(r, timeline_rename(t, steps->number, label, &edit), &edit);
    return correct(r, t, wrong, label);
}

static json_t *do_correct_label(const struct control_view *view, const json_t *json)
{
    struct phone_request r;
    struct timeline t;
    json_t *response;

    if (!token_may(view, CONF_RIGHT_WRITE, PHONE_LABELS_LIST, &response) ||
        !token_may(view, CONF_RIGHT_READ, PHONE_LABELS_LIST, &response) ||
        !phone_request_step(&r, view, json, &response))
        return response;
    response = former_labels_read(&r.store, &t) ? take_step(&r, &t) : NULL;
    free(t.mark);
    return response;
}

const struct control_request control_correct_label_request = {
    .name = "correct-label",
    .handler = do_correct_label,
    .for_tokens = true,
    .members = {"phone", "label", "former_label", "since", "at", "force"}};
