/* replica/ctl/cmd/cluster/merge/merge_notes.h: Copies the notes of a former log that the cluster lacks,
 * with their expiry. A note that both have keeps the cluster's value, except that a phone's lock
 * on either side stays. Each difference is printed. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_NOTES_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_NOTES_H
#include "replica/ctl/cmd/cluster/merge/carry_totals.h"
#include "replica/ctl/cmd/cluster/merge/merge_writer.h"

/* Long lists are merged separately, so that they delay no lock and no credit. */
enum merge_notes_part { MERGE_SHORT_LISTS, MERGE_LONG_LISTS };

/* Adds to counts->notes and counts->differences. */
void merge_notes(struct merge_writer *w, enum merge_notes_part part,
                 struct merge_counts *counts);

#endif
