/* replica/ctl/lib/place.h: a folder that backup or restore fills, and takes away again where it fails. */
#ifndef REPLICA_CTL_LIB_PLACE_H
#define REPLICA_CTL_LIB_PLACE_H
#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "common/base/err.h"

/* True if the file FORMAT in this folder, a descriptor or AT_FDCWD, begins like that. */
bool place_has_format(int folder, const char *format);

struct place {
    int folder,
        log; /* descriptors of the folder, which is locked, and of `log` in it; -1: not open */
    char path[PATH_MAX]; /* of the folder itself, behind all links */
    bool made;           /* the folder was made here, and goes when all is taken away */
    bool aside;          /* as place_open() has it */
    uid_t owner;         /* of all that is put into it; */
    gid_t group;         /* (uid_t)-1, (gid_t)-1: whoever does it */
};

/* Checks, without writing, whether the contents of `path` would make place_open() refuse it
 * as a state directory. Returns true, after printing the cause, if so. */
bool place_is_occupied(const char *path);
/* Make the folder, or lock one that is there, and see what is in it: nothing, or what an earlier try has left, which is
 * cleared away. Then make `log`. What is wrong is told. aside: it gets its name, in a rename, only once all is in it; it
 * has the sticky bit until place_named(), so that what is whole but was never named is known from a backup that
 * somebody gave this name.
 * Without `aside` the folder may be a link or a mount, and may hold what was set aside as move_aside_state_dir.h has it.
 * Errors: ERR_REFUSED  it holds something else, or another process works in it; told
 *         ERR_FULL, not told; ERR_IO, ERR_NOT_FOUND: logged */
enum err place_open(struct place *p, const char *path, bool aside);
/* Make a file, or put it in another's place: written aside, synced, renamed, folder synced. Errors: as place_open(). */
enum err place_put(const struct place *p, const char *name, const void *bytes,
                   size_t len);
/* Copy the node's key from the file at path. flags: further ones for open(), or 0.
 * Errors: as place_open(). */
enum err place_copy_key(const struct place *p, const char *path, int flags);
/* All files of `log` are the owner's, and durable by their names. ERR_IO, logged. */
enum err place_settle(const struct place *p);
/* It has its name. ERR_IO, logged. */
enum err place_named(const struct place *p);
/* Take away what was put there, and the folder where it was made here. */
void place_undo(struct place *p);
/* Deletes a backup. Files that no backup contains stay, and so does the directory then.
 * Errors are logged. */
enum err place_remove(const char *path);
void place_close(struct place *p);

/* fsync() of the folder that holds path. ERR_IO, logged. */
enum err place_sync_parent(const char *path);

#endif
