#include "replica/ctl/cmd/cluster/merge/inventory.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/request/join_notes.h"
#include "common/request/key.h"
#include "common/request/phone_lock.h"
#include "common/rules/phone_labels.h"
#include "common/rules/phone_terms.h"
#include "common/rules/quota_names.h"
#include "replica/ctl/cmd/cluster/merge/added_positions.h"
#include "replica/ctl/cmd/cluster/merge/join_holdings.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"
#include "replica/ctl/lib/history/bill_charges.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/engine/cluster/cluster_state_files.h"
#include "replica/engine/dir/state_dir.h"
#include "replica/history/reader/completeness.h"
#include "replica/history/reader/event_query.h"

/* Each read of the log covers so many times the segments of the last. */
enum { SPAN_GROWTH = 8 };

/* ---- phones ---- */

struct phone_listing {
    struct site_phones *phones;
    enum phone_note note;
};

static struct msg_text listed_key(const json_t *item, const char *member,
                                  char key[OF_MAX_BYTES])
{
    struct msg_request listed = {0};

    key_set_listed(&listed, json_get_text(item, member, PHONE_NONE), key);
    return listed.of;
}

/* Sites can share one list of labels, so a label does not show that a phone is at this site. */
static bool add_phone(void *phones, const json_t *item)
{
    char key[OF_MAX_BYTES];

    if (!json_get_true(item, "label_only"))
        site_phones_add(phones, listed_key(item, "phone", key));
    return true;
}

static bool declare_phone(void *arg, const json_t *item)
{
    const struct phone_listing *l = arg;
    char key[OF_MAX_BYTES];

    site_phones_declare(l->phones, listed_key(item, "of", key), l->note,
                        phone_text(json_get_text(item, "value", "")));
    return true;
}

bool inventory_read_phones(struct ctl *ctl, struct site_phones *phones)
{
    struct phone_listing l = {.phones = phones};
    enum ctl_exit code =
        listing_each_of(ctl, ctl_cluster_phones_request(), add_phone, phones);

    for (; l.note < PHONE_NOTE_USER && code == CTL_OK; l.note++)
        code = listing_each(ctl, "notes", phone_note_names[l.note], declare_phone, &l);
    if (code == CTL_OK)
        code = listing_each(ctl, "limits", PHONE_LOCK_QUOTA, declare_phone, &l);
    return code == CTL_OK;
}

bool inventory_read_former_phones(struct former_log *log, struct site_phones *phones)
{
    return inventory_read_phones(&log->ctl, phones) &&
           former_log_read(log, site_phones_add_event, phones);
}

/* ---- other names ---- */

struct scan {
    json_t *inventory;
    struct site_phones *phones;
    size_t names_max;
    uint64_t deadline_ms; /* monotonic */
    bool is_partial;
};

/* Returns false if the kind has its maximum of names. */
static bool add_name(struct scan *s, const char *kind, struct msg_text name)
{
    json_t *names = json_object_get(s->inventory, kind);
    char text[KEY_ESCAPED_SIZE];

    key_escape(name.bytes, name.len, text);
    if (json_object_get(names, text) != NULL)
        return true;
    if (json_object_size(names) < s->names_max &&
        json_object_set_new_nocheck(names, text, json_true()) == 0)
        return true;
    s->is_partial = true;
    return false;
}

/* The rules' quotas and the limit on prepaid calls are kept by phone, so phones are compared instead. */
static bool add_limit_or_quota(struct scan *s, bool is_quota, struct msg_text name,
                               bool has_key)
{
    const struct slice text = {name.bytes, name.len};

    if (join_name_is_reserved(name.bytes, name.len) ||
        (has_key &&
         (is_quota ? site_phones_is_rule_quota(name)
                   : slice_equals(text, PREPAID_QUOTA METER_LIMIT_SUFFIX) ||
                         slice_equals(text, MINUTES_QUOTA METER_LIMIT_SUFFIX))))
        return true;
    return add_name(s, is_quota ? "quota" : "limit", name);
}

static struct msg_text name_of(const json_t *item)
{
    return phone_text(json_get_text(item, "name", ""));
}

static bool add_listed_limit(void *s, const json_t *item)
{
    return add_limit_or_quota(s, json_object_get(item, "period") != NULL, name_of(item),
                              json_get_text(item, "of", NULL) != NULL);
}

/* Labels are kept by phone and prices by site, in lists that must have the same name at every site. */
static bool add_listed_note(void *s, const json_t *item)
{
    const struct msg_text name = name_of(item);

    return phone_note_named(name.bytes, name.len) != PHONE_NOTES ||
           join_note_is_internal(name.bytes, name.len) ||
           slice_equals((struct slice){name.bytes, name.len}, PHONE_LABELS_LIST) ||
           slice_equals((struct slice){name.bytes, name.len}, PRICES_LIST) ||
           add_name(s, json_object_get(item, "of") != NULL ? "list" : "switch", name);
}

static bool add_listed_counter(void *s, const json_t *item)
{
    return add_name(s, "counter", name_of(item));
}

static bool add_event(void *arg, const struct event *event)
{
    struct scan *s = arg;

    if (event->kind == EVENT_LIMIT || event->kind == EVENT_QUOTA)
        (void)add_limit_or_quota(s, event->kind == EVENT_QUOTA, event->name,
                                 event->of.len > 0);
    return site_phones_add_event(s->phones, event);
}

/* ---- the inventory ---- */

static json_t *settings_of(const json_t *status)
{
    const json_t *settings = json_object_get(status, "settings"),
                 *history = json_object_get(status, "history");
    const json_int_t country = json_get_number(settings, "country");

    return json_pack("{s:o, s:O*, s:O*, s:O*, s:O*, s:O*}", "country",
                     country != 0 ? json_integer(country) : json_null(), "utc_offsets",
                     json_object_get(settings, "utc_offsets"), "counters",
                     json_object_get(settings, "counters"), "keep_ms",
                     json_object_get(history, "keep_ms"), "keep_bytes",
                     json_object_get(history, "keep_bytes"), "erase_history",
                     json_object_get(status, "erase_history"));
}

static json_t *distinct(const char *what)
{
    return json_pack("{s:s, s:b}", "do", what, "distinct", 1);
}

static bool read_state(struct scan *s, struct ctl *ctl, const json_t *status)
{
    s->inventory = json_pack(
        "{s:s, s:s, s:I, s:o, s:o, s:{}, s:{}, s:{}, s:{}, s:{}, s:{}, s:{}}", "node",
        json_get_text(status, "node", "?"), "cluster",
        json_get_text(status, "cluster", ""), "time_ms", (json_int_t)clock_wall_ms(),
        "settings", settings_of(status), "joined", added_positions_list(ctl), "prefix",
        "phone", "limit", "quota", "counter", "list", "switch");
    return s->inventory != NULL && inventory_read_phones(ctl, s->phones) &&
           listing_each_of(ctl, distinct("limits"), add_listed_limit, s) == CTL_OK &&
           listing_each_of(ctl, distinct("notes"), add_listed_note, s) == CTL_OK &&
           listing_match_counters(ctl, NULL, false, add_listed_counter, s) == CTL_OK;
}

json_t *inventory_of_log(struct former_log *log, const json_t *status,
                         struct site_phones *phones)
{
    struct scan s = {.phones = phones, .names_max = SIZE_MAX};

    if (read_state(&s, &log->ctl, status) && former_log_read(log, add_event, &s))
        return s.inventory;
    json_decref(s.inventory);
    return NULL;
}

/* ---- at the inviting node ---- */

static bool add_event_in_time(void *arg, const struct event *event)
{
    const struct scan *s = arg;

    return add_event(arg, event) && (!event->is_last || clock_mono_ms() < s->deadline_ms);
}

/* Reads ever more of the newest segments. Returns true once it has read all. */
static bool read_recent_history(struct scan *s, struct ctl *ctl)
{
    struct event_query q = {.options = history_whole_log(ctl, HISTORY_PROBLEM_ANY),
                            .kinds =
                                1U << EVENT_QUOTA | 1U << EVENT_LIMIT | 1U << EVENT_NOTE,
                            .unfiltered = true,
                            .ignores_withdrawals = true,
                            .fn = add_event_in_time,
                            .arg = s};
    struct history_span span = {.until_ms = UINT64_MAX, .max_segments = 1};
    struct history_range range;
    bool ok, has_older = true;

    s->deadline_ms = clock_mono_ms() + INVENTORY_LOG_BUDGET_MS;
    ok = history_get_range(ctl, &range) == CTL_OK && event_query_open(&q) == ERR_OK;
    for (; ok && has_older; span.max_segments *= SPAN_GROWTH) {
        event_query_rewind(&q, span);
        ok = clock_mono_ms() < s->deadline_ms && event_query_read(&q, &range) == ERR_OK &&
             !q.stopped &&
             completeness_since_ms(history_extent(q.history), FOR_EXPORT) == 0;
        has_older = history_extent(q.history)->has_older;
    }
    event_query_close(&q);
    return ok;
}

/* The check after the join also finds a phone that has only a lifted lock, or a total of 0. */
static bool add_total_key(void *phones, const json_t *item)
{
    char key[OF_MAX_BYTES];

    site_phones_add(phones, listed_key(item, "of", key));
    return true;
}

static bool add_phones(struct scan *s, struct ctl *ctl)
{
    for (enum term term = 0; term < TERMS; term++)
        if (listing_each(ctl, "limits", term_specs[term].quota, add_total_key,
                         s->phones) != CTL_OK)
            return false;
    for (const struct site_phone *p = s->phones->table; p != NULL; p = p->hh.next)
        if (p->exists || p->notes != 0) {
            (void)add_name(s, "phone", p->name);
            if (p->has_terms)
                (void)add_name(s, "prefix", phone_text(p->site));
        }
    return true;
}

static bool add_prices(struct scan *s, struct ctl *ctl)
{
    struct prices prices;
    const bool ok =
        bill_charges_read_prices(ctl, &prices) == CTL_OK &&
        json_object_set_new(s->inventory, "prices", prices_notes_json(&prices)) == 0;

    prices_clear(&prices);
    return ok;
}

/* The node must be able to read the file, and does not run as root. */
static bool write_file(const json_t *inventory)
{
    char *text = json_dumps(inventory, JSON_COMPACT);
    struct stat dir;
    const bool ok = text != NULL && strlen(text) <= INVENTORY_MAX &&
                    stat(".", &dir) == 0 &&
                    state_dir_replace(AT_FDCWD, INVENTORY_FILE, text, strlen(text),
                                      dir.st_uid, (gid_t)-1) == ERR_OK;

    free(text);
    return ok;
}

void inventory_publish(struct ctl *ctl, const json_t *status)
{
    struct site_phones phones = {.country = ctl_status_country(status)};
    struct scan s = {.phones = &phones, .names_max = INVENTORY_NAMES_MAX};
    /* A node that is catching up cannot list its data. */
    bool ok = !json_get_true(status, "catching_up") && read_state(&s, ctl, status);

    if (ok) {
        s.is_partial |= !read_recent_history(&s, ctl);
        ok = add_phones(&s, ctl) && add_prices(&s, ctl) &&
             json_object_set_new(s.inventory, "partial", json_boolean(s.is_partial)) ==
                 0 &&
             write_file(s.inventory);
    }
    if (!ok) {
        (void)unlink(INVENTORY_FILE);
        ctl_complain(
            "warning: this node cannot list its names at present, so a machine with data "
            "cannot compare them before it joins");
    }
    site_phones_clear(&phones);
    json_decref(s.inventory);
}
