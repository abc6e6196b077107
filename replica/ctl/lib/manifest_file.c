#include "replica/ctl/lib/manifest_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "replica/engine/block/crypto.h"
#include "replica/engine/dir/state_dir.h"
#include "replica/output/out.h"

enum { MANIFEST_MAX = 64 * 1024 };

static const char format[] = BACKUP_FORMAT, any_format[] = "tally backup ";

void manifest_hash(const char *text, size_t len, char hex[MANIFEST_HASH_SIZE])
{
    struct hash hash;

    crypto_real.hash(&hash, text, len);
    sodium_bin2hex(hex, MANIFEST_HASH_SIZE, hash.byte, sizeof hash.byte);
}

enum err manifest_put(const struct place *place, const json_t *manifest)
{
    char *line = json_dumps(manifest, JSON_COMPACT | JSON_ENSURE_ASCII), *text = NULL;
    char hex[MANIFEST_HASH_SIZE];
    enum err err = ERR_MEMORY;
    int len = -1;

    if (line != NULL) {
        manifest_hash(line, strlen(line), hex);
        len = asprintf(&text, "%s%s\n%s\n", format, line, hex);
    }
    if (len >= 0) {
        err = place_put(place, "FORMAT", text, (size_t)len);
        free(text);
    }
    free(line);
    return err;
}

static enum err damaged(const char *path, const char *why)
{
    ctl_complain("%s/FORMAT is damaged: %s", path, why);
    return ERR_CORRUPT;
}

static enum err parse(const char *path, char *text, json_t **manifest)
{
    char hex[MANIFEST_HASH_SIZE], *line = text + sizeof format - 1, *end;

    if (strncmp(text, format, sizeof format - 1) != 0) {
        if (strncmp(text, any_format, sizeof any_format - 1) == 0) {
            ctl_complain(
                "%s was made by a newer version of Tally: restore it with that version",
                path);
            return ERR_VERSION;
        }
        ctl_complain("%s is not a backup: its FORMAT file is not recognized", path);
        return ERR_NOT_FOUND;
    }
    end = strchr(line, '\n');
    if (end == NULL)
        return damaged(path, "it is truncated");
    *end = '\0';
    manifest_hash(line, (size_t)(end - line), hex);
    if (strncmp(end + 1, hex, sizeof hex - 1) != 0 || strcmp(end + sizeof hex, "\n") != 0)
        return damaged(path, "its hash does not match");
    *manifest = json_loads(line, JSON_REJECT_DUPLICATES, NULL);
    return json_is_object(*manifest) ? ERR_OK : damaged(path, "it is not JSON");
}

enum err manifest_read(const char *path, json_t **manifest)
{
    static char text[MANIFEST_MAX + 1];
    char name[PATH_MAX + 8];
    ssize_t len;
    int fd;

    *manifest = NULL;
    snprintf(name, sizeof name, "%s/FORMAT", path);
    fd = open(name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0 && errno == EACCES)
        return err_errno("read", name);
    if (fd < 0) {
        ctl_complain("%s is not a backup: cannot open its FORMAT file: %s", path,
                     strerror(errno));
        return errno == ENOENT ? ERR_NOT_FOUND : ERR_IO;
    }
    len = read(fd, text, MANIFEST_MAX);
    close(fd);
    if (len < 0)
        return err_errno("read", name);
    text[len] = '\0';
    if (memchr(text, '\0', (size_t)len) != NULL)
        return damaged(path, "it is not text");
    return parse(path, text, manifest);
}
