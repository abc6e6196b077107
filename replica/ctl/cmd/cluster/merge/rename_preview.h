/* replica/ctl/cmd/cluster/merge/rename_preview.h: Says what a merge's prefix renames, and what it does not. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_RENAME_PREVIEW_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_RENAME_PREVIEW_H
#include "replica/ctl/cmd/cluster/merge/merge_rename.h"

/* Prints the phones and quotas that are renamed, and each key of those quotas that stays without a
 * prefix. Callers' numbers are only counted once they fill a line. Returns false after an error,
 * which it prints. */
bool rename_preview_print(const struct merge_rename *r, struct former_log *log);

#endif
