/* replica/ctl/lib/client/unknown_name.h: a name under which nothing was ever counted, which may be a misspelt one. */
#ifndef REPLICA_CTL_LIB_CLIENT_UNKNOWN_NAME_H
#define REPLICA_CTL_LIB_CLIENT_UNKNOWN_NAME_H
#include <stdbool.h>

#include "common/text/name.h"
#include "replica/ctl/lib/ask.h"

struct unknown_name {
    bool is_new; /* false also if the node did not answer within a second */
    char meant[NAME_MAX_BYTES +
               1]; /* a counter that there is, with nearly that name; "": none */
};

/* Ask a running node. A counter that is retired is not new. */
struct unknown_name unknown_name_look(struct ctl_node *node, const char *name);

#endif
