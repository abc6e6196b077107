/* replica/ctl/lib/operation.h: What tallyctl tells the node about the changes that it makes. One
 * command is one operation (common/request/author.h). */
#ifndef REPLICA_CTL_LIB_OPERATION_H
#define REPLICA_CTL_LIB_OPERATION_H
#include "common/base/id.h"
#include "common/request/author.h"

/* Returns the claim of this process. Its texts are static and end in a NUL. */
struct author_claim ctl_operation(void);
/* Marks the command as an import. Call it before the first write. */
void ctl_operation_is_import(void);
/* Writes a new idempotency key to `text`, and returns that. */
const char *ctl_random_id(char text[ID_HEX + 1]);

#endif
