#include "replica/ctl/cmd/cluster/former_log/merge_rename.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "common/request/key.h"
#include "replica/core/quota_export.h"
#include "replica/ctl/cmd/cluster/former_log/item_line.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"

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

static bool add_receipts(struct merge_rename *r, const struct event *correction)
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

        if (json_object_set_new(r->receipts, format_digest(&old_id, old_hex),
                                json_string(format_digest(&new_id, new_hex))) != 0)
            return false;
    }
    return true;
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

/* ---- loading ---- */

struct load {
    struct merge_rename *rename;
    bool out_of_memory;
};

static bool add_quota(struct load *l, struct msg_text name, struct msg_text of)
{
    struct merge_rename *r = l->rename;
    char text[NAME_MAX_BYTES + 1];

    snprintf(text, sizeof text, "%.*s", name.len, name.bytes);
    if (json_object_get(r->quotas, text) == NULL &&
        site_phones_is_renamed(&r->phones, r->prefix, of))
        l->out_of_memory = json_object_set_new_nocheck(r->quotas, text, json_true()) != 0;
    return !l->out_of_memory;
}

static bool add_total(void *l, const json_t *item)
{
    char key[OF_MAX_BYTES];
    struct msg_request listed = {0};

    if (json_object_get(item, "period") == NULL ||
        json_get_text(item, "of", NULL) == NULL)
        return true;
    key_set_listed(&listed, json_get_text(item, "of", ""), key);
    return add_quota(l, phone_text(json_get_text(item, "name", "")), listed.of);
}

static bool add_event(void *arg, const struct event *event)
{
    struct load *l = arg;

    if (event->kind != EVENT_QUOTA)
        return true;
    l->out_of_memory = event->change == EVENT_CORRECT && !add_receipts(l->rename, event);
    return !l->out_of_memory && add_quota(l, event->name, event->of);
}

static bool add_own_quota(void *arg, const struct event *event)
{
    struct load *l = arg;
    char name[NAME_MAX_BYTES + 1];

    if (event->kind != EVENT_QUOTA || event->change != EVENT_COUNT ||
        !slice_starts_with((struct slice){event->of.bytes, event->of.len},
                           l->rename->prefix))
        return true;
    snprintf(name, sizeof name, "%.*s", event->name.len, event->name.bytes);
    l->out_of_memory =
        json_object_set_new_nocheck(l->rename->own_quotas, name, json_true()) != 0;
    return !l->out_of_memory;
}

static bool check_memory(const struct load *l)
{
    if (l->out_of_memory)
        ctl_complain("out of memory");
    return !l->out_of_memory;
}

bool merge_rename_begin(struct merge_rename *r, struct former_log *log,
                        const json_t *status)
{
    const struct merge_options *options = &log->marker.options;
    struct load l = {.rename = r};
    bool ok;

    r->prefix = options->prefix;
    r->phones.country =
        (unsigned)json_get_number(json_object_get(status, "settings"), "country");
    r->phones.keep = options->has_keep ? options->keep : NULL;
    r->phones.own_quotas = r->own_quotas = json_object();
    ok = *r->prefix == '\0' || former_log_read(log, add_own_quota, &l);
    return check_memory(&l) && ok;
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
    struct load l = {.rename = r};
    bool ok;

    if (*r->prefix == '\0')
        return true;
    r->quotas = json_object();
    r->receipts = json_object();
    ok = check_kept(&r->phones) &&
         listing_each(&log->ctl, "limits", NULL, add_total, &l) == CTL_OK &&
         !l.out_of_memory && former_log_read(log, add_event, &l);
    return check_memory(&l) && ok;
}

void merge_rename_clear(struct merge_rename *r)
{
    site_phones_clear(&r->phones);
    json_decref(r->quotas);
    json_decref(r->receipts);
    json_decref(r->own_quotas);
    r->own_quotas = r->quotas = r->receipts = NULL;
}

void merge_rename_print(const struct merge_rename *r)
{
    struct item_line renamed = {0}, kept = {0}, quotas = {0};
    char text[KEY_ESCAPED_SIZE], label[64];

    if (*r->prefix == '\0')
        return;
    for (const struct site_phone *p = r->phones.table; p != NULL; p = p->hh.next) {
        key_escape(p->name.bytes, p->name.len, text);
        if (site_phones_is_renamed(&r->phones, r->prefix, p->name))
            item_line_add(&renamed, "%s", text);
        else if (p->exists && site_phones_is_other_key(&r->phones, r->prefix, p))
            item_line_add(&kept, "%s", text);
    }
    for (void *at = json_object_iter(r->quotas); at != NULL;
         at = json_object_iter_next(r->quotas, at))
        item_line_add(&quotas, "%s", json_object_iter_key(at));
    snprintf(label, sizeof label, "phones that get the prefix %s:", r->prefix);
    item_line_print(&renamed, label);
    item_line_print(&quotas, "quotas in which they are renamed:");
    item_line_print(&kept, "keys that are not known as phones, and keep their names:");
    if (*kept.text != '\0' && r->phones.keep == NULL)
        ctl_complain("if some of those are phones, name only the others with --keep");
}
