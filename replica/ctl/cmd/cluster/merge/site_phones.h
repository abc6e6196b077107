/* replica/ctl/cmd/cluster/merge/site_phones.h: Collects what one side of a merge knows about its phones, and decides
 * which of them get a prefix. No I/O.
 *
 * Stays are billed from the log, which outlasts the totals, while a lock or a credit can outlast the
 * log. So a side has a phone if its state or its billed events name that phone. Names that would share
 * a lock are one phone: they differ in case, or spell the same number. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_SITE_PHONES_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_SITE_PHONES_H
#include "common/rules/phone_notes.h"
#include "common/rules/site_prefix.h"
#include "replica/history/event.h"
#include "replica/history/table_hash.h"

struct site_phone {
    UT_hash_handle hh;
    struct msg_text name;        /* as it is stored */
    char site[SITE_PREFIX_SIZE]; /* TALLY_SITE at its latest call, or "" */
    bool exists;                 /* If not, only outdated terms name it. */
    bool has_bill, has_terms;
    /* The outbound rules or the front desk have treated it as a phone. */
    bool is_declared;
    unsigned notes; /* a bit for each enum phone_note that is stored */
    /* Events are numbered from 1 in the order of the log. These are 0 if there was none. */
    uint64_t first_count, last_call, last_check_out;
    char bytes[]; /* the normalized name, and then `name` */
};

/* Zero-initialize it, and set the first three members, which it does not own. */
struct site_phones {
    unsigned country;
    const char *keep; /* the keys of --keep, or NULL */
    /* Optional: the set of the site's own quotas in which a call has had the merge's prefix. */
    const json_t *own_quotas;
    struct site_phone *table; /* in the order in which they were found */
    json_t *sites; /* the set of all values of TALLY_SITE in the terms, or NULL */
    uint64_t events;
    size_t count;   /* of those that exist */
    bool has_terms; /* The site uses the outbound rules. */
};

void site_phones_clear(struct site_phones *phones);

/* Returns true for the quotas of the outbound rules. */
bool site_phones_is_rule_quota(struct msg_text name);

/* These ignore no-phone. */

/* Adds a key that `tallyctl phones` lists. */
void site_phones_add(struct site_phones *phones, struct msg_text name);
/* Records a stored note, or a total of the fraud cap if `note` is PHONE_NOTES. */
void site_phones_declare(struct site_phones *phones, struct msg_text name,
                         enum phone_note note, struct msg_text value);
/* An event_fn, for all events in the order of the log. */
bool site_phones_add_event(void *phones, const struct event *event);

/* Returns NULL unless the phone exists. */
const struct site_phone *site_phones_find(const struct site_phones *phones,
                                          struct msg_text name);
/* Does the same for the name with the prefix before it. It returns NULL if that changes nothing. */
const struct site_phone *site_phones_find_prefixed(const struct site_phones *phones,
                                                   const char *prefix,
                                                   struct msg_text name);

/* Returns true if the outbound rules have stored this prefix for any phone. */
bool site_phones_has_site(const struct site_phones *phones, const char *prefix);
/* Gets the prefix that a key already has, or "" and returns false. A phone's own terms say which.
 * For any other key, it is the stored prefix with which the key begins. */
bool site_phones_site_of(const struct site_phones *phones, struct msg_text name,
                         char site[SITE_PREFIX_SIZE]);
/* Returns false if the prefix is "". */
bool site_phones_has_prefix(const struct site_phone *phone, const char *prefix);
/* Quotas that count by phone can have other keys too, such as that of a shared credit, and the
 * dialplan does not prefix those. The log does not say which they are. With --keep, they are those
 * that it names. Otherwise a key is a phone if it is declared, is an extension number, or also exists
 * with the prefix. A full phone number is a caller's, unless it is declared or exists with the prefix. */
bool site_phones_is_phone(const struct site_phones *phones, const char *prefix,
                          const struct site_phone *phone);
/* Returns true if the key does not refuse a merge when both sides have it. Without a prefix, that
 * takes a call that the site's outbound rules have not seen. */
bool site_phones_is_other_key(const struct site_phones *phones, const char *prefix,
                              const struct site_phone *phone);
/* Takes the next key off a list such as `keep`, which may be NULL. Returns false at its end. */
bool site_phones_next_kept(const char **list, struct msg_text *key);
/* Returns the name under which a merge carries this key, which may be in `buffer`. A key that
 * already has a site's prefix keeps its name. */
struct msg_text site_phones_rename(const struct site_phones *phones, const char *prefix,
                                   struct msg_text name, char buffer[OF_MAX_BYTES]);
/* Like site_phones_rename(), for the key of a label, which is a phone even if it has never called. */
struct msg_text site_phones_rename_label(const struct site_phones *phones,
                                         const char *prefix, struct msg_text name,
                                         char buffer[OF_MAX_BYTES]);
bool site_phones_is_renamed(const struct site_phones *phones, const char *prefix,
                            struct msg_text name);
/* Like site_phones_rename(), but the result is empty for an entry that does not exist, or that is
 * united with another. So a walk through the table gets each resulting name once. */
struct msg_text site_phones_merged_name(const struct site_phones *phones,
                                        const char *prefix,
                                        const struct site_phone *phone,
                                        char buffer[OF_MAX_BYTES]);

#endif
