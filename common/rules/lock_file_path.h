/* common/rules/lock_file_path.h: Where a node lists its locks (replica/phones/lock_file.h). No I/O. */
#ifndef COMMON_RULES_LOCK_FILE_PATH_H
#define COMMON_RULES_LOCK_FILE_PATH_H

#define LOCK_FILE_NAME "locks.conf"

/* Returns the file's path in a static buffer. Asterisk cannot enter the state directory, so the
 * file is in systemd's $CACHE_DIRECTORY, or else in STATE_DIR.locks. Returns NULL if the dialplan
 * could not name that path. */
const char *lock_file_path(const char *state_dir);

#endif
