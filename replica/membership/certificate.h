/* replica/membership/certificate.h: the certificates by which nodes and members of etcd know each other. No I/O.
 *
 * Each node is its own authority: it signs the certificate of its TLS key with its node key. Every node makes the others' root
 * certificates from the public keys in the list. Neither Go nor OpenSSL checks the signature of a root. So no file is copied, and
 * there is no common key to steal. Names have the era in them, so members of two eras refuse each other.
 * Sources: RFC 5280 for the fields, RFC 8410 for Ed25519 in them, RFC 7468 for PEM. */
#ifndef REPLICA_MEMBERSHIP_CERTIFICATE_H
#define REPLICA_MEMBERSHIP_CERTIFICATE_H
#include "replica/membership/roster.h"

enum { CERTIFICATE_MAX = 1024 }; /* bytes of one in PEM */

/* The root certificates of all live nodes. */
void certificate_write_roots(const struct roster *roster, struct writer *w);
/* This node's certificate as a server and as a client. host: an address or a name. */
void certificate_write_own(const struct key_pair *node, uint64_t era, const char *host,
                           struct writer *w);
/* Its private key. That is derived from the node's key, and tells nothing about it. */
void certificate_write_key(const struct key_pair *node, struct writer *w);

#endif
