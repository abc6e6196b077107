/* replica/ctl/cmd/token/lan.h: Works out what a tally.conf lacks to serve the console to
 * other machines, for tallyctl token --lan. */
#ifndef REPLICA_CTL_CMD_TOKEN_LAN_H
#define REPLICA_CTL_CMD_TOKEN_LAN_H
#include "common/conf/conf.h"
#include "replica/ctl/cmd/token/self_signed.h"

enum { LAN_HOST_MAX = 253 }; /* bytes of a DNS name */

struct lan_setup {
    char section[256]; /* the [api] section to append; "" if nothing is missing */
    char url[LAN_HOST_MAX + sizeof "https://[]:65535/"];
    char cert[sizeof(struct conf_api){0}.cert]; /* the certificate's path */
    bool created;                               /* the certificate is new */
    char fingerprint[SELF_SIGNED_FINGERPRINT_SIZE];
};

/* Fills in *setup, and creates a certificate and its key unless they exist. `address` is
 * the host that users will type, or NULL for this machine's main address. Exits after an error. */
void lan_prepare(const struct conf *conf, const char *address, struct lan_setup *setup);

#endif
