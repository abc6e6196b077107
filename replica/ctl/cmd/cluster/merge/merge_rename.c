#include "replica/ctl/cmd/cluster/merge/merge_rename.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "common/base/oom.h"
#include "common/request/key.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"
#include "replica/engine/core/quota_export.h"

enum { DIGEST_HEX_SIZE = 2 * RECEIPT_DIGEST_BYTES + 1 };

/* ---- keys ---- */

struct msg_text merge_rename_key(const struct merge_rename *r, struct msg_text of,
                                 char buffer[OF_MAX_BYTES])
{
    return site_phones_rename(&r->phones, r->prefix, of, buffer);
}

bool merge_rename_is_superseded(const struct merge_rename *r, enum phone_note note,
                                struct msg_text of)
{
    const struct site_phone *newer =
        site_phones_is_renamed(&r->phones, r->prefix, of)
            ? site_phones_find_prefixed(&r->phones, r->prefix, of)
            : NULL;

    return newer != NULL && (newer->notes & 1U << note) != 0;
}

/* ---- receipts ---- */

static const char *format_digest(const struct id *receipt, char hex[DIGEST_HEX_SIZE])
{
    return sodium_bin2hex(hex, DIGEST_HEX_SIZE, receipt->byte, RECEIPT_DIGEST_BYTES);
}

static struct msg_text canonical_key(const struct merge_rename *r, struct msg_text of,
                                     struct key_spellings *all)
{
    if (of.len == 0)
        return of;
    key_spellings(&(struct msg_request){.of = of,
                                        .key_form = KEY_FROM_EXPORT,
                                        .country = (uint16_t)r->phones.country},
                  all);
    return (struct msg_text){all->key[all->canonical].bytes,
                             all->key[all->canonical].len};
}

static void add_receipts(struct merge_rename *r, const struct event *correction)
{
    struct key_spellings old_spellings, new_spellings;
    char key[OF_MAX_BYTES], old_hex[DIGEST_HEX_SIZE], new_hex[DIGEST_HEX_SIZE];
    const struct msg_text old_key = canonical_key(r, correction->of, &old_spellings),
                          new_key =
                              canonical_key(r, merge_rename_key(r, correction->of, key),
                                            &new_spellings);

    for (size_t i = 0; i < RECEIPT_CANDIDATES; i++) {
        const struct id old_id = core_receipt_digest(&correction->id, correction->period,
                                                     i, old_key),
                        new_id = core_receipt_digest(&correction->id, correction->period,
                                                     i, new_key);

        oom_check(json_object_set_new(r->receipts, format_digest(&old_id, old_hex),
                                      json_string(format_digest(&new_id, new_hex))) == 0);
    }
}

bool merge_rename_receipt(struct merge_rename *r, const char *quota, struct id *id)
{
    char old_hex[DIGEST_HEX_SIZE];
    const char *new_hex;

    if (json_object_get(r->quotas, quota) == NULL)
        return true;
    new_hex = json_get_text(r->receipts, format_digest(id, old_hex), NULL);
    r->dropped_receipts += new_hex == NULL;
    return new_hex != NULL && sodium_hex2bin(id->byte, RECEIPT_DIGEST_BYTES, new_hex,
                                             strlen(new_hex), NULL, NULL, NULL) == 0;
}

/* ---- the keys of all quotas ---- */

struct key_walk {
    merge_key_fn *fn;
    void *arg;
};

static bool visit_total(void *arg, const json_t *item)
{
    struct key_walk *walk = arg;
    char key[OF_MAX_BYTES];
    struct msg_request listed = {0};

    if (json_object_get(item, "period") == NULL ||
        json_get_text(item, "of", NULL) == NULL)
        return true;
    key_set_listed(&listed, json_get_text(item, "of", ""), key);
    walk->fn(walk->arg, json_get_text(item, "name", ""), listed.of);
    return true;
}

static bool visit_event(void *arg, const struct event *event)
{
    const struct key_walk *walk = arg;
    char name[NAME_MAX_BYTES + 1];

    if (event->kind != EVENT_QUOTA || event->of.len == 0)
        return true;
    snprintf(name, sizeof name, "%.*s", event->name.len, event->name.bytes);
    walk->fn(walk->arg, name, event->of);
    return true;
}

static bool visit_totals(struct former_log *log, struct key_walk *walk)
{
    return listing_each(&log->ctl, "limits", NULL, visit_total, walk) == CTL_OK;
}

bool merge_rename_each_key(struct former_log *log, merge_key_fn *fn, void *arg)
{
    struct key_walk walk = {.fn = fn, .arg = arg};

    return visit_totals(log, &walk) && former_log_read(log, visit_event, &walk);
}

/* ---- loading ---- */

static void add_quota(void *arg, const char *quota, struct msg_text of)
{
    struct merge_rename *r = arg;

    if (json_object_get(r->quotas, quota) == NULL &&
        site_phones_is_renamed(&r->phones, r->prefix, of))
        oom_check(json_object_set_new_nocheck(r->quotas, quota, json_true()) == 0);
}

static bool add_event(void *arg, const struct event *event)
{
    if (event->kind == EVENT_QUOTA && event->change == EVENT_CORRECT)
        add_receipts(arg, event);
    return visit_event(&(struct key_walk){.fn = add_quota, .arg = arg}, event);
}

static bool add_own_quota(void *arg, const struct event *event)
{
    struct merge_rename *r = arg;
    char name[NAME_MAX_BYTES + 1];

    if (event->kind != EVENT_QUOTA || event->change != EVENT_COUNT ||
        !slice_starts_with((struct slice){event->of.bytes, event->of.len}, r->prefix))
        return true;
    snprintf(name, sizeof name, "%.*s", event->name.len, event->name.bytes);
    oom_check(json_object_set_new_nocheck(r->own_quotas, name, json_true()) == 0);
    return true;
}

bool merge_rename_begin(struct merge_rename *r, struct former_log *log,
                        const json_t *status)
{
    const struct merge_options *options = &log->marker.options;

    r->prefix = options->prefix;
    r->phones.country = ctl_status_country(status);
    r->phones.keep = options->has_keep ? options->keep : NULL;
    r->phones.own_quotas = r->own_quotas = json_object();
    return *r->prefix == '\0' || former_log_read(log, add_own_quota, r);
}

/* A mistyped key would be renamed. */
static bool check_kept(const struct site_phones *phones)
{
    const char *list = phones->keep;
    struct msg_text key;

    while (site_phones_next_kept(&list, &key))
        if (site_phones_find(phones, key) == NULL) {
            ctl_complain("--keep: no quota that counts by phone has the key \"%.*s\"",
                         key.len, key.bytes);
            return false;
        }
    return true;
}

bool merge_rename_load(struct merge_rename *r, struct former_log *log)
{
    if (*r->prefix == '\0')
        return true;
    r->quotas = json_object();
    r->receipts = json_object();
    return check_kept(&r->phones) &&
           visit_totals(log, &(struct key_walk){.fn = add_quota, .arg = r}) &&
           former_log_read(log, add_event, r);
}

void merge_rename_clear(struct merge_rename *r)
{
    site_phones_clear(&r->phones);
    json_decrefp(&r->quotas);
    json_decrefp(&r->receipts);
    json_decrefp(&r->own_quotas);
}
