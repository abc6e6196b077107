/* replica/ctl/cmd/cluster/merge/used_prefixes.h: The prefixes that the cluster uses, and that a joining site must
 * therefore not take. No I/O.
 *
 * A prefix is used if a PBX of the cluster has it, or the name of one of its phones begins with it. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_USED_PREFIXES_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_USED_PREFIXES_H
#include "replica/ctl/cmd/cluster/merge/site_phones.h"

/* Zero-initialize it. */
struct used_prefixes {
    /* Its keys are valid prefixes, or "" for a PBX without one. The value is true if a PBX is
     * known to have that prefix. */
    json_t *set;
    bool is_partial; /* The inviting node could not list all current prefixes. */
    bool has_new;    /* One of them is not in its inventory. */
};

void used_prefixes_clear(struct used_prefixes *used);

/* Adds the prefix with which a phone's name begins, if there is one. */
void used_prefixes_add_name(struct used_prefixes *used, struct slice name);
/* Adds those of the inviting node's inventory and of its current list. Either may be NULL, or hold
 * anything. */
void used_prefixes_add_lists(struct used_prefixes *used, const json_t *inventory,
                             const json_t *current);

/* Returns false for "". */
bool used_prefixes_has(const struct used_prefixes *used, const char *prefix);
/* Gets the first of b- to z-, b2- to z2- and so on that neither the cluster nor a PBX of the joining
 * side has. */
void used_prefixes_find_free(const struct used_prefixes *used,
                             const struct site_phones *joining,
                             char prefix[SITE_PREFIX_SIZE]);
/* Returns a phone of the joining side that has a used prefix other than `prefix`, or NULL. No merge
 * renames such a phone. */
const struct site_phone *used_prefixes_find_phone(const struct used_prefixes *used,
                                                  const struct site_phones *joining,
                                                  const char *prefix);

#endif
