/* server/history/rights.h: Decides whose history a client may see. No I/O. */
#ifndef SERVER_HISTORY_RIGHTS_H
#define SERVER_HISTORY_RIGHTS_H
#include <jansson.h>

#include "common/conf/section_token.h"

/* Makes the client the only token of *rights, which must be zeroed. `node` is the state
 * process's response to "history". */
void history_rights_load(struct conf_tokens *rights, const json_t *node);
/* Returns true if the client has both history and read on the name. */
bool history_rights_allow(const struct conf_tokens *rights, const char *name, size_t len);
/* Does the same, as the function of a struct stay_viewer. */
bool history_rights_see(const void *rights, const char *name);

#endif
