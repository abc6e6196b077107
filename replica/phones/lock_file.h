/* replica/phones/lock_file.h: Keeps the file in which an Asterisk on this machine looks up the
 * locks while it gets no ruling. replica/FORMAT.md describes it, and `outage` in
 * deploy/asterisk/src/rules-shared.conf reads it. */
#ifndef REPLICA_PHONES_LOCK_FILE_H
#define REPLICA_PHONES_LOCK_FILE_H
#include <jansson.h>

#include "replica/engine/core/core.h"

/* Chooses the file, and creates its directory. The master calls this while it may still be root,
 * and the directory then belongs to `user` unless that is empty. */
void lock_file_prepare(const char *state_dir, const char *user);

/* Lists the manual locks, those of former_locks.h, and the keys of `fraud_locks` that are still locked,
 * in each spelling that the node's `country` allows. It writes only if the file would change or is
 * missing. If that fails, it removes the file, which might list an unlocked phone. */
void lock_file_update(const struct core *core, unsigned country, json_t *fraud_locks);

/* Returns why the last update has failed, or NULL if it has not, or had no lock to list. */
const char *lock_file_error(void);

#endif
