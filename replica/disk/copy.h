/* replica/disk/copy.h: give one file a second place, in another folder, whole or not at all.
 * Where both folders are on one mount, that is a link. Otherwise the copy is made as NAME.DIGITS.new, synced, and then gets its name. So
 * a crash leaves such a file at most, and the next copy of NAME removes it. */
#ifndef REPLICA_DISK_COPY_H
#define REPLICA_DISK_COPY_H
#include <stdatomic.h>

/* What another thread says and sees of a copy under way. */
struct disk_copy_watch {
    atomic_bool stop;   /* the copy is to be given up */
    atomic_uint pieces; /* grows as long as the copy goes on */
};

/* Copy `name` from folder `from` to folder `to`, both given as descriptors. Nothing is replaced. The copy is durable when this returns 0;
 * the folder's entry is durable once the caller has synced the folder. Reads watch->stop between two pieces.
 * Returns 0, or -1 with errno: EEXIST     the name is taken
 *                              ECANCELED  watch->stop was true
 *                              others     as of open(), read(), write(), fsync() */
int disk_copy(int from, int to, const char *name, struct disk_copy_watch *watch);

#endif
