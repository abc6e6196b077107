#include "replica/ctl/lib/backup/backup_member_list.h"

#include <stdio.h>

#include "replica/cluster/cluster_state_files.h"
#include "replica/output/out.h"

static void replace_node_key(struct roster *roster, const struct public_key *old,
                             const struct public_key *new)
{
    const struct roster_node *known = roster_find(roster, old);
    struct roster_node before, after;

    if (known == NULL || roster_same_key(old, new))
        return;
    before = after = *known;
    before.removed = true;
    after.key = after.inviter = *new;
    after.order = roster->node[roster->count - 1].order + 1;
    roster_put(roster, &before);
    roster_put(roster, &after);
}

enum err backup_copy_roster(const char *dir, const struct public_key *key,
                            const struct place *to)
{
    char path[PATH_MAX + sizeof ROSTER_FILE], text[ROSTER_TEXT_MAX];
    struct writer w = writer_of(text, sizeof text);
    struct public_key self;
    struct roster roster;
    enum err err;

    snprintf(path, sizeof path, "%s/" ROSTER_FILE, dir);
    err = cluster_files_read_roster(path, &roster, &self);
    if (err == ERR_NOT_FOUND)
        return ERR_OK;
    if (err != ERR_OK) {
        ctl_complain("%s cannot be read (%s): copy that file from another node", path,
                     err_name(err));
        return ERR_MALFORMED;
    }
    if (key != NULL)
        replace_node_key(&roster, &self, key);
    roster_write(&roster, key != NULL ? key : &self, &w);
    return place_put(to, ROSTER_FILE, text, w.len);
}
