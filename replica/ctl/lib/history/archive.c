#include "replica/ctl/lib/history/archive.h"

#include <stdio.h>
#include <string.h>

#include "replica/log/with_archive.h"

/* A disk that sleeps needs some seconds to wake up. */
enum { ANSWER_S = 10 };

/* The folder that a running node uses, or else that of tally.conf. "": there is none, or nobody knows. */
static void find_archive(struct ctl *ctl, char folder[PATH_MAX])
{
    json_t *status = NULL;

    snprintf(folder, PATH_MAX, "%s", ctl->archive);
    if (!ctl->node.running ||
        ctl_request(ctl, ctl_plain_request("status"), &status) != CTL_FINE)
        return;
    snprintf(folder, PATH_MAX, "%s",
             json_get_text(json_object_get(status, "archive"), "folder", ""));
    json_decref(status);
}

enum past past_add(struct ctl *ctl, struct disk *disk, bool quiet)
{
    char folder[PATH_MAX];
    const char *damaged;
    int error;

    find_archive(ctl, folder);
    error = disk_past_add(disk, folder[0] != '\0' ? folder : NULL, ANSWER_S);
    damaged = disk_past_damaged(disk);
    if (error != 0 && !quiet)
        ctl_complain("%s%s: %s: the old log in there cannot be read",
                     folder[0] != '\0' ? "archive = " : "log",
                     folder[0] != '\0' ? folder : "", strerror(error));
    else if (damaged != NULL && !quiet)
        ctl_complain("%s is damaged: it and the log before it cannot be read", damaged);
    if (error != 0)
        return PAST_AWAY;
    return damaged != NULL ? PAST_DAMAGED : PAST_WHOLE;
}
