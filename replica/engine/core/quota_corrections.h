/* replica/engine/core/quota_corrections.h: What a client needs in order to undo a correction of
 * a quota only once, and not to overwrite somebody else's. A request's key may have any spelling. */
#ifndef REPLICA_ENGINE_CORE_QUOTA_CORRECTIONS_H
#define REPLICA_ENGINE_CORE_QUOTA_CORRECTIONS_H
#include "replica/engine/core/core.h"

/* Lets an id that the user has chosen in hexadecimal stand for a correction of each amount, as any other text
 * does. The first amount keeps that id, under which version 0.12.0 stores and finds its receipt. */
void core_quota_choose_id(const struct core *core, struct msg_request *correction);

/* Returns the id that the correction has in the log, or would get if it were submitted now. */
struct id core_quota_correction_id(const struct core *core,
                                   const struct msg_request *correction);

/* Returns true if this node knows the id of a correction, whatever its amount, or of a reset. A
 * reset has no receipt, and is known for CORE_QUOTA_IDS_MS. */
bool core_quota_remembers(const struct core *core, const struct msg_request *write);
/* Returns true if this request of VERB_CHARGE (call_report.h) would change a total. */
bool core_quota_charge_is_due(const struct core *core, const struct msg_request *charge);
/* Returns how long receipts are kept: 31 days, or with erase-history at most keep-time. */
uint64_t core_quota_receipts_ms(const struct core *core);

/* Returns a value that changes when a correction or a reset of the key reaches this node, in any
 * period. Ordinary counts leave it as it is. It is not stored or replicated, so it also changes
 * when the node restarts or adopts a checkpoint. */
struct id core_quota_revision(const struct core *core, const struct msg_request *get);

#endif
