#include "replica/ctl/lib/history/verify_report.h"

#include <inttypes.h>
#include <stdio.h>

#include "replica/ctl/lib/history/progress.h"

enum err verify_report_run(const char *path, const struct public_key *own,
                           struct verify_report *report)
{
    char dir[PATH_MAX + 8];
    struct disk *disk;
    enum err err;

    snprintf(dir, sizeof dir, "%s/log", path);
    err = progress_open(dir, "verifying", &disk);
    if (err != ERR_OK)
        return err;
    err = verify_log(disk, &crypto_real, own, UINT64_MAX, report);
    progress_close(disk);
    return err;
}

void verify_report_format(const struct verify_report *report, const char *dir,
                          char out[VERIFY_REPORT_SIZE])
{
    if (report->file[0] != '\0')
        snprintf(out, VERIFY_REPORT_SIZE, "%s/%s, offset %" PRIu64 ": %s", dir,
                 report->file, report->offset, report->reason);
    else
        snprintf(out, VERIFY_REPORT_SIZE, "%s", report->reason);
}
