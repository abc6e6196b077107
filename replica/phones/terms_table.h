/* replica/phones/terms_table.h: The outbound rules of each phone's latest call at this node
 * (common/rules/phone_terms.h). They only explain totals, and decide no call.
 *
 * The table has a fixed size, and is in shared memory, so a restart loses it. Workers write
 * it and the state process reads it, without waiting for each other. A full bucket drops
 * the phone that has been idle the longest. */
#ifndef REPLICA_PHONES_TERMS_TABLE_H
#define REPLICA_PHONES_TERMS_TABLE_H
#include "common/rules/phone_terms.h"

/* Maps the table and makes it the handler of reports. The master calls this before it forks.
 * Errors: ERR_MEMORY */
enum err terms_table_map(void);

/* Returns the wall-clock time of the phone's latest call, or 0 if its terms are unknown.
 * `key` comes from refusal_table_key(). A setting that has been emptied since an earlier
 * call gives TERMS_NO_MAX. */
uint64_t terms_table_find(const char *key, struct phone_terms *terms);

#endif
