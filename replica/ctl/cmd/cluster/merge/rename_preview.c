#include "replica/ctl/cmd/cluster/merge/rename_preview.h"

#include <stdio.h>

#include "common/base/oom.h"
#include "common/request/key.h"
#include "common/request/phone_lock.h"
#include "replica/ctl/cmd/cluster/merge/item_line.h"

enum { LABEL_SIZE = 64 + NAME_MAX_BYTES };

/* ---- sets of keys ---- */

/* The value says whether the key is a full phone number. */
static void add_key(const struct merge_rename *r, json_t *keys, struct msg_text key)
{
    char text[KEY_ESCAPED_SIZE];

    key_escape(key.bytes, key.len, text);
    oom_check(json_object_set_new_nocheck(
                  keys, text,
                  json_boolean(key_is_phone(key.bytes, key.len, r->phones.country))) ==
              0);
}

static void print_keys(json_t *keys, const char *label)
{
    struct item_line line = {0};
    const char *key;
    json_t *is_number;

    json_object_foreach(keys, key, is_number)
    {
        if (json_is_false(is_number))
            item_line_add_wrapped(&line, label, key);
    }
    json_object_foreach(keys, key, is_number)
    {
        if (json_is_true(is_number))
            item_line_add(&line, "%s", key);
    }
    item_line_print(&line, label);
}

/* ---- what is renamed ---- */

static void print_renamed(const struct merge_rename *r)
{
    struct item_line phones = {0}, quotas = {0};
    char text[KEY_ESCAPED_SIZE], label[LABEL_SIZE];

    for (const struct site_phone *p = r->phones.table; p != NULL; p = p->hh.next) {
        key_escape(p->name.bytes, p->name.len, text);
        if (site_phones_is_renamed(&r->phones, r->prefix, p->name))
            item_line_add(&phones, "%s", text);
    }
    for (void *at = json_object_iter(r->quotas); at != NULL;
         at = json_object_iter_next(r->quotas, at))
        item_line_add(&quotas, "%s", json_object_iter_key(at));
    snprintf(label, sizeof label, "phones that get the prefix %s:", r->prefix);
    item_line_print(&phones, label);
    item_line_print(&quotas, "quotas in which they are renamed:");
}

/* ---- what is kept ---- */

static bool is_other_key(const struct merge_rename *r, const struct site_phone *phone)
{
    return phone != NULL && phone->exists &&
           site_phones_is_other_key(&r->phones, r->prefix, phone);
}

static void print_other_keys(const struct merge_rename *r)
{
    json_auto_t *keys = json_object();

    for (const struct site_phone *p = r->phones.table; p != NULL; p = p->hh.next)
        if (is_other_key(r, p))
            add_key(r, keys, p->name);
    print_keys(keys, "keys that are not known as phones, and keep their names:");
    if (json_object_size(keys) > 0 && r->phones.keep == NULL)
        ctl_complain("if some of those are phones, name only the others with --keep");
}

struct kept {
    const struct merge_rename *rename;
    json_t *by_quota;  /* the keys that print_other_keys() does not know */
    bool has_untested; /* One of their quotas has not been searched for phones. */
};

static void add_if_kept(void *arg, const char *quota, struct msg_text of)
{
    struct kept *k = arg;
    const struct merge_rename *r = k->rename;
    const struct site_phone *phone;
    char site[SITE_PREFIX_SIZE];

    if (json_object_get(r->quotas, quota) == NULL || !phone_lock_applies(of) ||
        slice_starts_with((struct slice){of.bytes, of.len}, r->prefix) ||
        site_phones_is_renamed(&r->phones, r->prefix, of) ||
        site_phones_site_of(&r->phones, of, site))
        return;
    phone = site_phones_find(&r->phones, of);
    if (is_other_key(r, phone))
        return;
    k->has_untested |= phone == NULL && json_object_get(r->own_quotas, quota) == NULL;
    if (json_object_get(k->by_quota, quota) == NULL)
        (void)json_object_set_new_nocheck(k->by_quota, quota, json_object());
    add_key(r, json_object_get(k->by_quota, quota), of);
}

static bool print_kept_by_quota(const struct merge_rename *r, struct former_log *log)
{
    struct kept k = {.rename = r, .by_quota = json_object()};
    const bool ok = merge_rename_each_key(log, add_if_kept, &k);
    char label[LABEL_SIZE];
    const char *quota;
    json_t *keys;

    json_object_foreach(k.by_quota, quota, keys)
    {
        snprintf(label, sizeof label,
                 "in the quota %s, these keys keep their names:", quota);
        print_keys(keys, label);
    }
    if (k.has_untested)
        ctl_complain(
            "their totals are added to those of the other site's keys. If some are phones, %s",
            log->is_current
                ? "first make a test call with the prefix that counts in their quota"
                : "move their totals to the new names after the merge, with tallyctl add");
    json_decref(k.by_quota);
    return ok;
}

bool rename_preview_print(const struct merge_rename *r, struct former_log *log)
{
    if (*r->prefix == '\0')
        return true;
    print_renamed(r);
    print_other_keys(r);
    return print_kept_by_quota(r, log);
}
