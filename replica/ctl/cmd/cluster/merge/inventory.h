/* replica/ctl/cmd/cluster/merge/inventory.h: Lists the names and settings that a node uses, so that `join` can
 * compare two sites before it changes anything. Every function prints its own errors.
 *
 * An inventory is a JSON object (replica/FORMAT.md). It has the prices, but no totals, no values of other
 * lists, and no other keys but the names of phones. The log is read too, because an idle limit leaves no state. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_INVENTORY_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_INVENTORY_H
#include "replica/ctl/cmd/cluster/merge/former_log.h"
#include "replica/ctl/cmd/cluster/merge/site_phones.h"

/* These bound the inventory of an inviting node. */
enum {
    INVENTORY_MAX = 16 << 20,     /* bytes */
    INVENTORY_NAMES_MAX = 100000, /* of one kind */
    INVENTORY_LOG_BUDGET_MS = 3000,
};

/* Adds the phones of a node's state. */
bool inventory_read_phones(struct ctl *ctl, struct site_phones *phones);
/* Adds the phones of a former log's state and events. */
bool inventory_read_former_phones(struct former_log *log, struct site_phones *phones);

/* Returns the new inventory of all that a merge of `log` would carry, or NULL. Its phones are
 * added to `phones`, and not to the inventory. */
json_t *inventory_of_log(struct former_log *log, const json_t *status,
                         struct site_phones *phones);

/* Writes the running node's inventory for the machines that it invites. That takes a few seconds
 * at most, because it then omits older history. A failure only causes a warning. */
void inventory_publish(struct ctl *ctl, const json_t *status);

#endif
