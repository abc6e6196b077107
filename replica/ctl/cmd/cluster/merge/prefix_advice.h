/* replica/ctl/cmd/cluster/merge/prefix_advice.h: Explains a finding of prefix_check.h. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_PREFIX_ADVICE_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_PREFIX_ADVICE_H
#include "replica/ctl/cmd/cluster/merge/prefix_check.h"

/* Prints the problem and its remedy, if there is one. For PREFIX_MISSING, `prefix` is the PBX's. */
void prefix_advice_print(struct prefix_finding finding, const char *prefix);

#endif
