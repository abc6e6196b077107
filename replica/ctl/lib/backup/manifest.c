#include "replica/ctl/lib/backup/manifest.h"

#include "replica/ctl/lib/history/history.h"
#include "replica/output/out.h"

enum err manifest_end(const json_t *manifest, struct wal_mark *end)
{
    const char *text = json_get_text(manifest, "end", NULL);

    if (text != NULL && history_position_parse(text, end))
        return ERR_OK;
    ctl_complain("the backup's FORMAT file does not record the end of its log");
    return ERR_CORRUPT;
}
