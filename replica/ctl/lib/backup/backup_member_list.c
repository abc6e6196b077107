#include "replica/ctl/lib/backup/backup_member_list.h"

#include <stdio.h>

#include "common/base/small_file.h"
#include "replica/ctl/lib/backup/manifest.h"
#include "replica/engine/cluster/cluster.h"
#include "replica/engine/cluster/cluster_state_files.h"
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

enum { FILE_PATH_SIZE = PATH_MAX + sizeof PROOFS_FILE };

static const char *path_of(const char *dir, const char *name, char path[FILE_PATH_SIZE])
{
    snprintf(path, FILE_PATH_SIZE, "%s/%s", dir, name);
    return path;
}

enum err backup_read_roster(const char *dir, struct roster *roster,
                            struct public_key *self)
{
    char path[FILE_PATH_SIZE];

    return cluster_files_read_roster(path_of(dir, ROSTER_FILE, path), roster, self);
}

/* The proofs need no hash, because a node verifies each signature when it loads them. A
 * missing or unreadable file is skipped: it matters only if no peer knows the node. */
static enum err copy_proofs(const char *dir, const struct place *to)
{
    uint8_t bytes[PROOFS_BYTES_MAX];
    char path[FILE_PATH_SIZE];
    size_t len;

    if (small_file_read(path_of(dir, PROOFS_FILE, path), bytes, sizeof bytes, &len) !=
        ERR_OK)
        return ERR_OK;
    return place_put(to, PROOFS_FILE, bytes, len);
}

enum err backup_copy_roster(const char *dir, const struct public_key *key,
                            const struct place *to)
{
    char text[ROSTER_TEXT_MAX];
    struct writer w = writer_of(text, sizeof text);
    struct public_key self;
    struct roster roster;
    enum err err = backup_read_roster(dir, &roster, &self);

    if (err == ERR_NOT_FOUND)
        return ERR_OK;
    if (err != ERR_OK) {
        ctl_complain("%s/" ROSTER_FILE
                     " cannot be read (%s): copy that file from another node",
                     dir, err_name(err));
        return ERR_MALFORMED;
    }
    if (key != NULL)
        replace_node_key(&roster, &self, key);
    roster_write(&roster, key != NULL ? key : &self, &w);
    err = place_put(to, ROSTER_FILE, text, w.len);
    return err == ERR_OK ? copy_proofs(dir, to) : err;
}

json_t *backup_roster_hash(const char *dir)
{
    char path[FILE_PATH_SIZE], text[ROSTER_TEXT_MAX], hex[MANIFEST_HASH_SIZE];
    size_t len;
    const enum err err =
        small_file_read(path_of(dir, ROSTER_FILE, path), text, sizeof text, &len);

    if (err != ERR_OK)
        return err == ERR_NOT_FOUND ? json_null() : NULL;
    manifest_hash(text, len, hex);
    return json_string(hex);
}

const char *backup_check_roster(const char *dir, const json_t *manifest)
{
    /* Backups of earlier releases have no hash. */
    const json_t *expected = json_object_get(manifest, "nodes_hash");
    struct roster roster;
    const enum err err = backup_read_roster(dir, &roster, NULL);

    if (err == ERR_NOT_FOUND)
        return (manifest != NULL ? json_is_string(expected) : cluster_expects_roster())
                   ? "is missing"
                   : NULL;
    if (err == ERR_IO)
        return "cannot be read";
    if (err == ERR_VERSION)
        return "was written by a newer version";
    if (err != ERR_OK || !cluster_keys_valid(&roster))
        return "is damaged";
    if (expected == NULL)
        return NULL;
    json_auto_t *actual = backup_roster_hash(dir);

    return json_equal(actual, expected) ? NULL : "has changed since the backup was made";
}

const char *backup_check_current_dir(bool is_backup, const char **file)
{
    json_auto_t *manifest = NULL;
    const bool readable = !is_backup || manifest_read(".", &manifest) == ERR_OK;
    const char *problem = readable ? backup_check_roster(".", manifest) : "is damaged";

    *file = readable ? ROSTER_FILE : "FORMAT";
    return problem;
}
