/* replica/ctl/lib/manifest_file.h: Writes and reads a backup's file FORMAT, which holds its manifest
 * (backup/manifest.h). */
#ifndef REPLICA_CTL_LIB_MANIFEST_FILE_H
#define REPLICA_CTL_LIB_MANIFEST_FILE_H
#include <jansson.h>

#include "replica/ctl/lib/place.h"
#include "replica/engine/block/crypto.h"

enum { MANIFEST_HASH_SIZE = 2 * HASH_BYTES + 1 };

/* Formats the hash of `text` in hexadecimal. */
void manifest_hash(const char *text, size_t len, char hex[MANIFEST_HASH_SIZE]);

/* As place_put(); ERR_MEMORY. */
enum err manifest_put(const struct place *place, const json_t *manifest);
/* Reads the manifest of the backup at `path`. The caller owns *manifest. Errors are printed.
 * Errors: ERR_NOT_FOUND, ERR_CORRUPT, ERR_VERSION, ERR_IO, ERR_MEMORY */
enum err manifest_read(const char *path, json_t **manifest);

#endif
