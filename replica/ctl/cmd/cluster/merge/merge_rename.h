/* replica/ctl/cmd/cluster/merge/merge_rename.h: Puts a site's prefix before the names of its phones, as a merge
 * carries their data. The former log is not changed. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_RENAME_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_RENAME_H
#include "replica/ctl/cmd/cluster/merge/former_log.h"
#include "replica/ctl/cmd/cluster/merge/site_phones.h"

/* With the prefix "", it renames nothing. */
struct merge_rename {
    const char *prefix;
    struct site_phones phones;
    json_t *own_quotas; /* as in `phones` */
    json_t *quotas;     /* the set of quotas that have a renamed key */
    json_t *receipts; /* the new id of each logged correction's receipt, by its old id */
    uint64_t dropped_receipts;
};

/* Call these in order, and add the log's phones to r->phones in between. The first takes the options
 * from the log's marker, and needs a zeroed `r`. They print their own errors. */
bool merge_rename_begin(struct merge_rename *r, struct former_log *log,
                        const json_t *status);
bool merge_rename_load(struct merge_rename *r, struct former_log *log);
void merge_rename_clear(struct merge_rename *r);

typedef void merge_key_fn(void *arg, const char *quota, struct msg_text of);
/* Passes each key of the log's totals and of its quotas' events to `fn`, most of them repeatedly.
 * Returns false after an error. */
bool merge_rename_each_key(struct former_log *log, merge_key_fn *fn, void *arg);

/* Returns the key under which a quota or a phone's note is carried, which may be in `buffer`. */
struct msg_text merge_rename_key(const struct merge_rename *r, struct msg_text of,
                                 char buffer[OF_MAX_BYTES]);
/* Returns true if the log has this note of a phone under its prefixed name too, which is newer. */
bool merge_rename_is_superseded(const struct merge_rename *r, enum phone_note note,
                                struct msg_text of);
/* A receipt has only a hash of its payment's id and key, so its new id is computed from the logged
 * correction. Returns false if the log lacks that, and the receipt has to stay behind because it
 * could suppress a payment for the other site's phone. */
bool merge_rename_receipt(struct merge_rename *r, const char *quota, struct id *id);

#endif
