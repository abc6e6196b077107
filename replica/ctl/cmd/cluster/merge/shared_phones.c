#include "replica/ctl/cmd/cluster/merge/shared_phones.h"

#include <string.h>

#include "common/request/key.h"
#include "replica/ctl/cmd/cluster/merge/inventory.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/ctl/lib/history/history_wait.h"
#include "replica/history/reader/event_query.h"

struct search {
    struct ctl *ctl;
    struct public_key own_key;
    struct site_phones *own,
        others; /* of the cluster's log, by the node that wrote the event */
};

static bool add_event(void *arg, const struct event *event)
{
    struct search *s = arg;
    const bool is_own = event->stream != NULL &&
                        memcmp(&event->stream->key, &s->own_key, sizeof s->own_key) == 0;

    return site_phones_add_event(is_own ? s->own : &s->others, event);
}

static bool read_cluster(struct search *s)
{
    struct event_query q = {.options = history_whole_log(s->ctl, HISTORY_PROBLEM_GAP),
                            .kinds = 1U << EVENT_QUOTA | 1U << EVENT_NOTE,
                            .unfiltered = true,
                            .fn = add_event,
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

static bool is_known_elsewhere(struct search *s, struct msg_text name, bool *is_known)
{
    char phone[KEY_ESCAPED_SIZE];
    json_auto_t *response = NULL;

    key_escape(name.bytes, name.len, phone);
    if (ctl_request(s->ctl, json_pack("{s:s, s:s}", "do", "shared-phone", "phone", phone),
                    &response) != CTL_OK)
        return false;
    *is_known = json_get_true(response, "shared");
    return true;
}

static bool check_phone(struct search *s, struct msg_text name, size_t *count)
{
    char phone[KEY_ESCAPED_SIZE];
    bool is_known;

    if (!is_known_elsewhere(s, name, &is_known))
        return false;
    if (is_known || site_phones_find(&s->others, name) != NULL) {
        key_escape(name.bytes, name.len, phone);
        ctl_complain("both sides have a phone %s", phone);
        ++*count;
    }
    return true;
}

/* The state also has the phones of a site whose calls have left the log, or have not arrived yet. */
static bool find_prefixes(struct search *s, struct used_prefixes *used)
{
    struct site_phones stored = {.country = s->others.country};
    bool ok = inventory_read_phones(s->ctl, &stored);

    for (const struct site_phone *p = s->others.table; ok && p != NULL; p = p->hh.next)
        used_prefixes_add_name(used, (struct slice){p->name.bytes, p->name.len});
    for (const struct site_phone *p = stored.table; ok && p != NULL; p = p->hh.next) {
        const struct slice name = {p->name.bytes, p->name.len};
        char prefix[SITE_PREFIX_SIZE];
        bool is_known = false;

        if (site_prefix_of_name(name, prefix) && !used_prefixes_has(used, prefix))
            ok = is_known_elsewhere(s, p->name, &is_known);
        if (ok && is_known)
            used_prefixes_add_name(used, name);
    }
    site_phones_clear(&stored);
    return ok;
}

enum ctl_exit shared_phones_find(struct ctl *ctl, const struct merge_rename *former,
                                 struct site_phones *later, struct used_prefixes *used,
                                 size_t *count)
{
    const struct site_phones *phones = &former->phones;
    struct search s = {.ctl = ctl, .own = later, .others.country = phones->country};
    bool ok = phones->count == 0 || read_cluster(&s);

    *count = 0;
    for (const struct site_phone *p = phones->table; ok && p != NULL; p = p->hh.next) {
        char key[OF_MAX_BYTES];
        const struct msg_text name =
            site_phones_merged_name(phones, former->prefix, p, key);

        if (name.len > 0 && !site_phones_is_other_key(phones, former->prefix, p))
            ok = check_phone(&s, name, count);
    }
    if (ok && (*count > 0 || *former->prefix != '\0'))
        ok = find_prefixes(&s, used);
    site_phones_clear(&s.others);
    return ok ? CTL_OK : CTL_FAILED;
}
