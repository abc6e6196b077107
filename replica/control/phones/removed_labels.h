/* replica/control/phones/removed_labels.h: The labels of the users whom removals have taken off a phone.
 * An import does not give the phone back to them. No I/O.
 *
 * The request "removed-labels" returns {"labels": {PHONE: [LABEL, ...]}, "more", "last"}. It takes "after",
 * which is the previous page's "last", and needs the right to import labels. */
#ifndef REPLICA_CONTROL_PHONES_REMOVED_LABELS_H
#define REPLICA_CONTROL_PHONES_REMOVED_LABELS_H
#include <jansson.h>

#include "replica/phones/phone_store.h"

/* Returns a new array of the latest labels that the phone has had until its last removal, but not since.
 * Returns NULL if out of memory. */
json_t *removed_labels_json(const struct phone_store *store);

#endif
