#include "replica/ctl/lib/history/archived_segments.h"

#include <stdio.h>
#include <string.h>

#include "replica/log/read_with_archive.h"

/* Timeout for each archive operation, long enough for a sleeping disk to spin up. */
enum { ARCHIVE_TIMEOUT_S = 10 };

/* Stores the archive path that the running node uses, or else the one in tally.conf.
 * Stores "" if there is no archive or its path is unknown. */
static void find_archive(struct ctl *ctl, char dir[PATH_MAX])
{
    json_t *status = NULL;

    snprintf(dir, PATH_MAX, "%s", ctl->archive);
    if (!ctl->node.running ||
        ctl_request(ctl, ctl_plain_request("status"), &status) != CTL_OK)
        return;
    snprintf(dir, PATH_MAX, "%s",
             json_get_text(json_object_get(status, "archive"), "folder", ""));
    json_decref(status);
}

enum history_archive_status history_archive_add(struct ctl *ctl, struct disk *disk,
                                                bool quiet)
{
    char dir[PATH_MAX];
    const char *damaged;
    int error;

    find_archive(ctl, dir);
    error = with_archive_add(disk, dir[0] != '\0' ? dir : NULL, ARCHIVE_TIMEOUT_S);
    damaged = with_archive_damaged(disk);
    if (error != 0 && !quiet)
        ctl_complain("%s%s: %s: cannot read the old log segments there",
                     dir[0] != '\0' ? "archive = " : "log", dir[0] != '\0' ? dir : "",
                     strerror(error));
    else if (damaged != NULL && !quiet)
        ctl_complain("%s is damaged: it and the log before it cannot be read", damaged);
    if (error != 0)
        return HISTORY_ARCHIVE_UNREADABLE;
    return damaged != NULL ? HISTORY_ARCHIVE_DAMAGED : HISTORY_ARCHIVE_COMPLETE;
}
