/* replica/ctl/cmd/verify/duplicates.h: whether a log shows that a FINAL number of etcd was given twice. Reads only.
 *
 * The notes in the log (numbering.h) say which numbers each claim gave. A counter's numbers go on in a later epoch above
 * those of all earlier ones, so all epochs are looked at together. A correction downwards takes numbers back, and they are
 * given again: that is as it should be.
 *
 * The log may lack blocks where another node's checkpoint was taken over, and a correction may be among them. So numbers
 * before such a place are not compared with those behind it. */
#ifndef REPLICA_CTL_CMD_VERIFY_DUPLICATES_H
#define REPLICA_CTL_CMD_VERIFY_DUPLICATES_H
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/base/id.h"
#include "common/text/name.h"
#include "replica/disk/disk.h"

struct duplicates {
    uint64_t numbers;    /* that were checked */
    uint64_t taken_back; /* by corrections downwards */
    bool found;          /* a number was given twice, and the rest says which */
    char counter[NAME_MAX_BYTES + 1];
    int64_t number;
    struct position by[2]; /* the blocks whose notes give it */
};

/* limit: as for verify_log(), which has found the log to be good. *report is filled in on ERR_OK.
 * Errors: those of wal_scan() */
enum err duplicates_find(struct disk *disk, uint64_t limit, struct duplicates *report);

#endif
