/* replica/ctl/cmd/cluster/former_log/site_phones.h: Collects what one side of a merge knows about its phones, and decides
 * which of them get a prefix. No I/O.
 *
 * Stays are billed from the log, which outlasts the totals, while a lock or a credit can outlast the
 * log. So a side has a phone if its state or its billed events name that phone. Names that would share
 * a lock are one phone: they differ in case, or spell the same number. */
#ifndef REPLICA_CTL_CMD_CLUSTER_FORMER_LOG_SITE_PHONES_H
#define REPLICA_CTL_CMD_CLUSTER_FORMER_LOG_SITE_PHONES_H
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
    bool
        is_declared; /* The outbound rules or the front desk have treated it as a phone. */
    unsigned notes;  /* a bit for each enum phone_note that is stored */
    /* Events are numbered from 1 in the order of the log. These are 0 if there was none. */
    uint64_t first_count, last_call, last_check_out;
    char bytes[]; /* the normalized name, and then `name` */
};

/* Zero-initialize it, and set `country`. */
struct site_phones {
    unsigned country;
    struct site_phone *table; /* in the order in which they were found */
    uint64_t events;
    size_t with_terms, numbers,
        names; /* how many phones have terms, only digits, or other names */
    bool out_of_memory;
};

void site_phones_clear(struct site_phones *phones);

/* Returns true for the quotas of the outbound rules. */
bool site_phones_is_rule_quota(struct msg_text name);

/* These return false, and set out_of_memory, if an allocation fails. They ignore no-phone. */

/* Adds a key that `tallyctl phones` lists. */
bool site_phones_add(struct site_phones *phones, struct msg_text name);
/* Records a stored note, or a total of the fraud cap if `note` is PHONE_NOTES. */
bool site_phones_declare(struct site_phones *phones, struct msg_text name,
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

/* Returns false if the prefix is "". */
bool site_phones_has_prefix(const struct site_phone *phone, const char *prefix);
/* The rules' quotas can have other keys too, such as that of a shared credit, and the dialplan does
 * not prefix those. Returns true if the key is declared, has the prefix or also exists with it, or is an
 * extension number. At a site that has no terms and mostly names, all keys are phones. */
bool site_phones_is_phone(const struct site_phones *phones, const char *prefix,
                          const struct site_phone *phone);
/* Returns true if the merge has a prefix, and the key is no phone by that rule. */
bool site_phones_is_other_key(const struct site_phones *phones, const char *prefix,
                              const struct site_phone *phone);
/* Returns the name under which a merge carries this key, which may be in `buffer`. A phone that has
 * called with a prefix keeps its name. */
struct msg_text site_phones_rename(const struct site_phones *phones, const char *prefix,
                                   struct msg_text name, char buffer[OF_MAX_BYTES]);
bool site_phones_is_renamed(const struct site_phones *phones, const char *prefix,
                            struct msg_text name);
/* Like site_phones_rename(), but the result is empty for an entry that does not exist, or that is
 * united with another. So a walk through the table gets each resulting name once. */
struct msg_text site_phones_merged_name(const struct site_phones *phones,
                                        const char *prefix,
                                        const struct site_phone *phone,
                                        char buffer[OF_MAX_BYTES]);

#endif
