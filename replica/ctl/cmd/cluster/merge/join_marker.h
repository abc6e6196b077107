/* replica/ctl/cmd/cluster/merge/join_marker.h: The text of the file CLUSTER_JOIN_MARKER (replica/FORMAT.md). No I/O. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_JOIN_MARKER_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_JOIN_MARKER_H
#include "common/rules/site_prefix.h"
#include "common/text/name.h"
#include "replica/engine/cluster/join.h"

enum { MERGE_KEEP_SIZE = 256 }; /* with the NUL */

/* What a merge carries. This cannot change once it has begun. */
struct merge_options {
    char prefix[SITE_PREFIX_SIZE]; /* for the names of phones, or "" */
    bool has_keep;                 /* --keep was given with the prefix. */
    char keep[MERGE_KEEP_SIZE];    /* its comma-separated keys */
    /* The wall-clock time back to which the archive is read, or 0 to leave it out. */
    uint64_t archive_since_ms;
};

struct join_marker {
    char last_counter[NAME_MAX_BYTES + 1]; /* the last one that has been added, or "" */
    struct merge_options options;
};

enum { JOIN_MARKER_TEXT_SIZE = CLUSTER_JOIN_MARKER_TEXT_MAX + 1 };

/* Returns the length of the text. */
size_t join_marker_format(const struct join_marker *marker,
                          char text[JOIN_MARKER_TEXT_SIZE]);
/* Returns false if the text is damaged, or has an option of a later version. */
bool join_marker_parse(const char *text, size_t len, struct join_marker *marker);

#endif
