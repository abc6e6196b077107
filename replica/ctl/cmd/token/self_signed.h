/* replica/ctl/cmd/token/self_signed.h: Creates and inspects the self-signed TLS certificate
 * of the HTTP API. The functions print their own errors. */
#ifndef REPLICA_CTL_CMD_TOKEN_SELF_SIGNED_H
#define REPLICA_CTL_CMD_TOKEN_SELF_SIGNED_H
#include <stdbool.h>
#include <sys/types.h>

enum { SELF_SIGNED_FINGERPRINT_SIZE = 3 * 32 };

/* Creates both PEM files, or neither, and replaces no file. The certificate is valid for
 * `host`, this machine's name, and loopback. `host` is an IP address or a valid DNS name.
 * Only `owner` can read the key; (uid_t)-1 means the current user. */
bool self_signed_create(const char *cert_path, const char *key_path, const char *host,
                        uid_t owner);

/* Writes the SHA-256 fingerprint of a file's first certificate, as "AB:CD:...". Warns if
 * the certificate has expired or is not valid for `host`, and exits if it cannot be read. */
void self_signed_inspect(const char *cert_path, const char *host,
                         char fingerprint[SELF_SIGNED_FINGERPRINT_SIZE]);

#endif
