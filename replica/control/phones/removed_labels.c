#include "replica/control/phones/removed_labels.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/request/key.h"
#include "common/request/msg_text.h"
#include "common/rules/phone_labels.h"
#include "replica/control/phones/phone_request.h"
#include "replica/control/token_access.h"
#include "replica/output/json_get.h"
#include "replica/output/json_text.h"
#include "replica/phones/former_labels.h"

enum { LABELS_MAX = 100 }; /* of one phone */

/* A handover can move the end of the removed user's time past the removal. */
static uint64_t last_removal_ms(const struct phone_store *store)
{
    const struct stay_note stay =
        stay_note_parse(phone_store_note(store, PHONE_NOTE_STAY));

    return max_u64(stay_note_removal_ms(&stay),
                   stay_note_is_removal(&stay) ? stay.left_ms : stay.earlier_left_ms);
}

/* Only a start, or the current label, shows that a user has returned: version 0.12.0 ends a removed user's
 * label again, a moment after the removal. */
json_t *removed_labels_json(const struct phone_store *store)
{
    const uint64_t removed_ms = last_removal_ms(store);
    json_t *labels = json_array(), *seen = json_object();
    struct timeline t = {0};
    bool ok = removed_ms == 0 || former_labels_read(store, &t);

    for (size_t i = t.count; ok && i-- > 0 && json_array_size(labels) < LABELS_MAX;) {
        const struct timeline_mark *mark = &t.mark[i];
        const bool has_ended = !mark->is_start && mark->ms <= removed_ms,
                   has_begun =
                       mark->is_start ? mark->ms >= removed_ms : mark->ms == TIMELINE_NOW;
        json_t *label;

        if (!(has_ended || has_begun) || mark->label.len == 0 ||
            msg_text_is(mark->label, PHONE_LABEL_FORMER))
            continue;
        label = json_of_bytes(mark->label.bytes, mark->label.len);
        if (has_ended && json_object_get(seen, json_string_value(label)) == NULL)
            ok = json_array_append(labels, label) == 0;
        ok &= json_object_set_new(seen, json_string_value(label), label) == 0;
    }
    free(t.mark);
    json_decref(seen);
    if (ok)
        return labels;
    json_decref(labels);
    return NULL;
}

static json_t *do_removed_labels(const struct control_view *view, const json_t *json)
{
    const char *after = json_get_text(json, "after", "");
    struct phone_store store = {view->core, .country = phone_request_scope(view).country};
    struct note_scan scan =
        note_scan_begin(phone_note_names[PHONE_NOTE_STAY], phone_text(""));
    char key[OF_MAX_BYTES + 1], last[KEY_ESCAPED_SIZE] = "";
    const size_t key_len = min_u64(key_unescape(after, strlen(after), key), OF_MAX_BYTES);
    json_t *phones, *response;
    struct msg_text value;
    size_t listed = 0;
    bool more;

    if (!token_may(view, CONF_RIGHT_WRITE, PHONE_LABELS_LIST, &response) ||
        (response = control_begin_note_read(view, NULL)) != NULL)
        return response;
    memcpy(scan.key + scan.prefix_len, key, key_len);
    scan.key_len = (uint8_t)(scan.prefix_len + key_len);
    phones = json_object();
    while ((more = note_scan_next(view->core, &scan, &store.phone, &value)) &&
           listed + LABELS_MAX <= CONTROL_LISTED_MAX) {
        json_t *labels = removed_labels_json(&store);

        key_escape(store.phone.bytes, store.phone.len, last);
        listed += max_u64(json_array_size(labels), 1);
        if (labels != NULL && json_array_size(labels) == 0) {
            json_decref(labels);
        } else if (json_object_set_new(phones, last, labels) != 0) {
            json_decref(phones);
            return NULL;
        }
    }
    return json_pack("{s:o, s:b, s:s}", "labels", phones, "more", more, "last", last);
}

const struct control_request control_removed_labels_request = {.name = "removed-labels",
                                                               .handler =
                                                                   do_removed_labels,
                                                               .for_tokens = true,
                                                               .members = {"after"}};
