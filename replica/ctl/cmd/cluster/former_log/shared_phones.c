#include "replica/ctl/cmd/cluster/former_log/shared_phones.h"

#include <string.h>

#include "common/request/key.h"
#include "common/request/phone_lock.h"
#include "common/rules/phone_notes.h"
#include "common/rules/phone_terms.h"
#include "replica/ctl/cmd/cluster/former_log/join_holdings.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/ctl/lib/history/history_wait.h"
#include "replica/history/carried_event.h"
#include "replica/history/reader/event_query.h"

/* The two sets are the keys of JSON objects. */
struct search {
    struct ctl *ctl;
    unsigned country;
    struct public_key own_key;
    json_t *former; /* the phones of the former log, as listings show them */
    json_t *billed; /* those of the cluster's log, after normalize() */
    bool out_of_memory;
};

static bool add(struct search *s, json_t *set, const char *phone)
{
    s->out_of_memory |= json_object_set_new_nocheck(set, phone, json_true()) != 0;
    return !s->out_of_memory;
}

/* Names that would share a lock are one phone: they differ in case, or spell the same number. */
static const char *normalize(const struct search *s, struct msg_text phone,
                             char text[KEY_ESCAPED_SIZE])
{
    char key[OF_MAX_BYTES];
    const struct msg_request lock =
        phone_note_recall(PHONE_NOTE_LOCK, phone, s->country, key);
    struct key_spellings all;

    key_spellings(&lock, &all);
    key_escape(all.key[all.canonical].bytes, all.key[all.canonical].len, text);
    return text;
}

static bool bills_a_phone(const struct event *event)
{
    if (!carried_event_applies(event) || event->of.len == 0 ||
        event->of.len > OF_MAX_BYTES)
        return false;
    for (enum term term = 0; term < TERMS; term++)
        if (slice_equals((struct slice){event->name.bytes, event->name.len},
                         term_specs[term].quota))
            return true;
    return event->kind == EVENT_NOTE;
}

/* ---- the former log ---- */

static bool add_former_item(void *arg, const json_t *item)
{
    struct search *s = arg;

    return add(s, s->former, json_get_text(item, "phone", PHONE_NONE));
}

static bool add_former_event(void *arg, const struct event *event)
{
    struct search *s = arg;
    char phone[KEY_ESCAPED_SIZE];

    if (!bills_a_phone(event))
        return true;
    key_escape(event->of.bytes, event->of.len, phone);
    return add(s, s->former, phone);
}

static bool read_former(struct search *s, struct former_log *log)
{
    if (listing_each_of(&log->ctl, ctl_cluster_phones_request(), add_former_item, s) !=
        CTL_OK)
        return false;
    if (!former_log_read(log, add_former_event, s)) {
        former_log_advise_on_damage(log);
        return false;
    }
    json_object_del(s->former, PHONE_NONE);
    return !s->out_of_memory;
}

/* ---- the cluster ---- */

static bool add_cluster_event(void *arg, const struct event *event)
{
    struct search *s = arg;
    char phone[KEY_ESCAPED_SIZE];
    const bool is_own = event->stream != NULL &&
                        memcmp(&event->stream->key, &s->own_key, sizeof s->own_key) == 0;

    return is_own || !bills_a_phone(event) ||
           add(s, s->billed, normalize(s, event->of, phone));
}

static bool read_cluster(struct search *s)
{
    struct event_query q = {.options = history_whole_log(s->ctl, HISTORY_PROBLEM_GAP),
                            .kinds = 1U << EVENT_QUOTA | 1U << EVENT_NOTE,
                            .unfiltered = true,
                            .fn = add_cluster_event,
                            .arg = s};
    struct history_range range;
    bool ok;

    if ((s->ctl->cmdline->option[CTL_OPT_FORCE] == NULL &&
         history_wait_for_merge(s->ctl) != CTL_OK) ||
        history_get_range(s->ctl, &range) != CTL_OK)
        return false;
    /* Without the key, all events count as the cluster's. */
    (void)q.options.host.find_key(s->ctl, &s->own_key);
    ok = event_query_open(&q) == ERR_OK && event_query_read(&q, &range) == ERR_OK &&
         !q.stopped;
    if (ok && event_query_lacks_blocks(&q))
        ctl_complain(
            "warning: this node lacks part of the cluster's history, so phones that "
            "occur only in that part were not compared");
    event_query_close(&q);
    return ok;
}

static bool check_phone(struct search *s, const char *phone, size_t *count)
{
    char key[OF_MAX_BYTES], text[KEY_ESCAPED_SIZE];
    struct msg_request listed = {0};
    json_t *response;

    if (ctl_request(s->ctl, json_pack("{s:s, s:s}", "do", "shared-phone", "phone", phone),
                    &response) != CTL_OK)
        return false;
    key_set_listed(&listed, phone, key);
    if (json_get_true(response, "shared") ||
        json_object_get(s->billed, normalize(s, listed.of, text)) != NULL) {
        ctl_complain("both sides have a phone %s", phone);
        ++*count;
    }
    json_decref(response);
    return true;
}

enum ctl_exit shared_phones_find(struct ctl *ctl, const json_t *status,
                                 struct former_log *log, size_t *count)
{
    struct search s = {.ctl = ctl,
                       .country = (unsigned)json_get_number(
                           json_object_get(status, "settings"), "country"),
                       .former = json_object(),
                       .billed = json_object()};
    bool ok =
        read_former(&s, log) && (json_object_size(s.former) == 0 || read_cluster(&s));

    *count = 0;
    for (void *at = json_object_iter(s.former); ok && at != NULL;
         at = json_object_iter_next(s.former, at))
        ok = check_phone(&s, json_object_iter_key(at), count);
    if (s.out_of_memory)
        ctl_complain("out of memory");
    json_decref(s.former);
    json_decref(s.billed);
    return ok ? CTL_OK : CTL_FAILED;
}
