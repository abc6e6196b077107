#include "replica/ctl/cmd/cluster/merge/site_phones.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/oom.h"
#include "common/request/join_notes.h"
#include "common/request/key.h"
#include "common/request/phone_lock.h"
#include "common/rules/phone_terms.h"
#include "replica/history/carried_event.h"

/* ---- the table ---- */

static bool is_valid(struct msg_text name)
{
    return name.len <= OF_MAX_BYTES && phone_lock_applies(name);
}

static bool is_number(struct msg_text name)
{
    return slice_span((struct slice){name.bytes, name.len}, SLICE_DIGITS) == name.len;
}

static struct key_spelling normalize(const struct site_phones *phones,
                                     struct msg_text name)
{
    char key[OF_MAX_BYTES];
    const struct msg_request lock =
        phone_note_recall(PHONE_NOTE_LOCK, name, phones->country, key);
    struct key_spellings all;

    key_spellings(&lock, &all);
    return all.key[all.canonical];
}

static struct site_phone *lookup(const struct site_phones *phones,
                                 const struct key_spelling *key)
{
    struct site_phone *phone;

    HASH_FIND(hh, phones->table, key->bytes, key->len, phone);
    return phone;
}

static struct site_phone *find_or_add(struct site_phones *phones, struct msg_text name)
{
    const struct key_spelling key = normalize(phones, name);
    struct site_phone *phone = lookup(phones, &key);

    if (phone != NULL)
        return phone;
    phone = oom_checked(calloc(1, sizeof *phone + key.len + name.len));
    memcpy(phone->bytes, key.bytes, key.len);
    memcpy(phone->bytes + key.len, name.bytes, name.len);
    phone->name = (struct msg_text){phone->bytes + key.len, name.len};
    HASH_ADD_KEYPTR(hh, phones->table, phone->bytes, key.len, phone);
    oom_check(phone->hh.tbl != NULL);
    return phone;
}

void site_phones_clear(struct site_phones *phones)
{
    struct site_phone *phone = phones->table, *next;

    HASH_CLEAR(hh, phones->table);
    for (; phone != NULL; phone = next) {
        next = phone->hh.next;
        free(phone);
    }
    json_decref(phones->sites);
    *phones = (struct site_phones){.country = phones->country};
}

/* ---- facts ---- */

static void mark_existing(struct site_phones *phones, struct site_phone *phone)
{
    phones->count += !phone->exists;
    phone->exists = true;
}

static void read_terms(struct site_phones *phones, struct site_phone *phone,
                       struct msg_text value)
{
    phones->has_terms = phone->has_terms = true;
    memcpy(phone->site, phone_terms_parse(value).site, sizeof phone->site);
    if (*phone->site == '\0' || site_phones_has_site(phones, phone->site))
        return;
    if (phones->sites == NULL)
        phones->sites = json_object();
    oom_check(json_object_set_new(phones->sites, phone->site, json_true()) == 0);
}

void site_phones_add(struct site_phones *phones, struct msg_text name)
{
    if (is_valid(name))
        mark_existing(phones, find_or_add(phones, name));
}

void site_phones_declare(struct site_phones *phones, struct msg_text name,
                         enum phone_note note, struct msg_text value)
{
    struct site_phone *phone = is_valid(name) ? find_or_add(phones, name) : NULL;

    if (phone == NULL)
        return;
    phone->is_declared = true;
    phone->notes |= note != PHONE_NOTES ? 1U << note : 0;
    if (note == PHONE_NOTE_TERMS)
        read_terms(phones, phone, value);
}

bool site_phones_is_rule_quota(struct msg_text name)
{
    for (enum term term = 0; term < TERMS; term++)
        if (slice_equals((struct slice){name.bytes, name.len}, term_specs[term].quota))
            return true;
    return false;
}

static bool counts_by_phone(const struct site_phones *phones, struct msg_text quota)
{
    char name[NAME_MAX_BYTES + 1];

    if (site_phones_is_rule_quota(quota))
        return true;
    snprintf(name, sizeof name, "%.*s", quota.len, quota.bytes);
    return json_object_get(phones->own_quotas, name) != NULL;
}

static bool is_fraud_cap(const struct event *event)
{
    return slice_equals((struct slice){event->name.bytes, event->name.len},
                        PHONE_LOCK_QUOTA);
}

/* A lock is a count of the fraud cap too, and an operator can set one. */
static bool is_call(const struct event *event, bool is_terms)
{
    if (is_terms)
        return !join_note_is_copy(&event->id);
    return event->change == EVENT_COUNT && !event->is_carried && !event->is_estimate &&
           !is_fraud_cap(event);
}

bool site_phones_add_event(void *arg, const struct event *event)
{
    struct site_phones *phones = arg;
    const bool is_note = event->kind == EVENT_NOTE,
               is_billed = carried_event_applies(event) &&
                           (is_note || counts_by_phone(phones, event->name)),
               is_terms = is_note && event->change == EVENT_REMEMBER &&
                          phone_note_named(event->name.bytes, event->name.len) ==
                              PHONE_NOTE_TERMS;
    struct site_phone *phone = (is_billed || is_terms) && is_valid(event->of)
                                   ? find_or_add(phones, event->of)
                                   : NULL;

    if (phone == NULL)
        return true;
    phones->events++;
    phone->is_declared |= is_note || is_fraud_cap(event);
    if (!is_terms) {
        mark_existing(phones, phone);
        phone->has_bill = true;
    }
    if (is_note && is_billed)
        phone->last_check_out = phones->events;
    if (!is_note && phone->first_count == 0)
        phone->first_count = phones->events;
    if (is_call(event, is_terms))
        phone->last_call = phones->events;
    if (is_terms)
        read_terms(phones, phone, event->text);
    return true;
}

/* ---- queries ---- */

/* A phone number is taken to be spelled as it is stored, which prefix_check.h verifies. */
static struct msg_text with_prefix(const struct site_phones *phones, const char *prefix,
                                   struct msg_text name, char buffer[OF_MAX_BYTES])
{
    char key[OF_MAX_BYTES + 1];
    const size_t len = strlen(prefix) + name.len;
    const enum site_prefix_result result = site_prefix_apply(
        prefix, (struct slice){name.bytes, name.len}, phones->country, key);

    if (result == SITE_PREFIX_AMBIGUOUS && len <= OF_MAX_BYTES)
        snprintf(key, sizeof key, "%s%.*s", prefix, name.len, name.bytes);
    else if (result != SITE_PREFIX_ADDED)
        return name;
    memcpy(buffer, key, strnlen(key, OF_MAX_BYTES));
    return (struct msg_text){buffer, (uint8_t)len};
}

const struct site_phone *site_phones_find(const struct site_phones *phones,
                                          struct msg_text name)
{
    const struct site_phone *phone;
    struct key_spelling key;

    if (!is_valid(name))
        return NULL;
    key = normalize(phones, name);
    phone = lookup(phones, &key);
    return phone != NULL && phone->exists ? phone : NULL;
}

const struct site_phone *site_phones_find_prefixed(const struct site_phones *phones,
                                                   const char *prefix,
                                                   struct msg_text name)
{
    char buffer[OF_MAX_BYTES];
    const struct msg_text prefixed = with_prefix(phones, prefix, name, buffer);

    return prefixed.len != name.len ? site_phones_find(phones, prefixed) : NULL;
}

bool site_phones_has_site(const struct site_phones *phones, const char *prefix)
{
    return json_object_get(phones->sites, prefix) != NULL;
}

bool site_phones_site_of(const struct site_phones *phones, struct msg_text name,
                         char site[SITE_PREFIX_SIZE])
{
    const struct site_phone *phone = site_phones_find(phones, name);

    if (phone != NULL && phone->has_terms)
        memcpy(site, phone->site, SITE_PREFIX_SIZE);
    else if (site_prefix_of_name((struct slice){name.bytes, name.len}, site) &&
             !site_phones_has_site(phones, site))
        *site = '\0';
    return *site != '\0';
}

bool site_phones_has_prefix(const struct site_phone *phone, const char *prefix)
{
    return *prefix != '\0' &&
           slice_starts_with((struct slice){phone->name.bytes, phone->name.len}, prefix);
}

bool site_phones_next_kept(const char **list, struct msg_text *key)
{
    struct slice item;
    size_t len;

    if (*list == NULL || **list == '\0')
        return false;
    len = strcspn(*list, ",");
    item = slice_trim((struct slice){*list, len});
    *key = (struct msg_text){item.at, (uint8_t)item.len};
    *list += len + ((*list)[len] == ',');
    return true;
}

static bool is_kept(const struct site_phones *phones, const struct site_phone *phone)
{
    const char *list = phones->keep;
    struct msg_text key;

    while (site_phones_next_kept(&list, &key))
        if (site_phones_find(phones, key) == phone)
            return true;
    return false;
}

bool site_phones_is_phone(const struct site_phones *phones, const char *prefix,
                          const struct site_phone *phone)
{
    if (is_kept(phones, phone))
        return false;
    if (phone->is_declared || site_phones_has_prefix(phone, prefix) ||
        site_phones_find_prefixed(phones, prefix, phone->name) != NULL)
        return true;
    return !key_is_phone(phone->name.bytes, phone->name.len, phones->country) &&
           (phones->keep != NULL || is_number(phone->name));
}

bool site_phones_is_other_key(const struct site_phones *phones, const char *prefix,
                              const struct site_phone *phone)
{
    return !site_phones_is_phone(phones, prefix, phone) &&
           (*prefix != '\0' || (phones->has_terms && phone->last_call != 0));
}

struct msg_text site_phones_rename(const struct site_phones *phones, const char *prefix,
                                   struct msg_text name, char buffer[OF_MAX_BYTES])
{
    const struct site_phone *phone =
        *prefix != '\0' ? site_phones_find(phones, name) : NULL;
    char site[SITE_PREFIX_SIZE];

    return phone != NULL && !site_phones_site_of(phones, name, site) &&
                   site_phones_is_phone(phones, prefix, phone)
               ? with_prefix(phones, prefix, name, buffer)
               : name;
}

struct msg_text site_phones_rename_label(const struct site_phones *phones,
                                         const char *prefix, struct msg_text name,
                                         char buffer[OF_MAX_BYTES])
{
    char site[SITE_PREFIX_SIZE];

    if (*prefix == '\0' || !is_valid(name) || site_phones_site_of(phones, name, site))
        return name;
    /* A label stays with the totals of its key, also where those keep their name. */
    return site_phones_find(phones, name) != NULL
               ? site_phones_rename(phones, prefix, name, buffer)
               : with_prefix(phones, prefix, name, buffer);
}

bool site_phones_is_renamed(const struct site_phones *phones, const char *prefix,
                            struct msg_text name)
{
    char buffer[OF_MAX_BYTES];

    return site_phones_rename(phones, prefix, name, buffer).len != name.len;
}

struct msg_text site_phones_merged_name(const struct site_phones *phones,
                                        const char *prefix,
                                        const struct site_phone *phone,
                                        char buffer[OF_MAX_BYTES])
{
    const struct msg_text name = site_phones_rename(phones, prefix, phone->name, buffer);

    return phone->exists &&
                   (name.len == phone->name.len || site_phones_find(phones, name) == NULL)
               ? name
               : phone_text("");
}
