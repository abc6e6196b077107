#include "replica/membership/tls_certificate.h"

#include <arpa/inet.h>
#include <assert.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

enum {
    DER_MAX = 640, /* maximum size of a DER-encoded certificate, in bytes */
    /* ASN.1 DER tags. */
    INTEGER = 0x02,
    BIT_STRING = 0x03,
    OCTET_STRING = 0x04,
    OID = 0x06,
    UTF8_STRING = 0x0c,
    UTC_TIME = 0x17,
    GENERALIZED_TIME = 0x18,
    SEQUENCE = 0x30,
    SET = 0x31,
    DNS_NAME = 0x82,
    IP_ADDRESS = 0x87,
    VERSION = 0xa0,
    EXTENSIONS = 0xa3,
};

/* DER-encoded object identifiers. */
#define ED25519           "\x2b\x65\x70"
#define ORGANIZATION      "\x55\x04\x0a"
#define KEY_USAGE         "\x55\x1d\x0f"
#define SUBJECT_ALT_NAME  "\x55\x1d\x11"
#define BASIC_CONSTRAINTS "\x55\x1d\x13"
#define EXT_KEY_USAGE     "\x55\x1d\x25"
#define SERVER_AUTH       "\x2b\x06\x01\x05\x05\x07\x03\x01"
#define CLIENT_AUTH       "\x2b\x06\x01\x05\x05\x07\x03\x02"
#define PUT(w, tag, text) put(w, tag, text, sizeof(text) - 1)

/* ---- DER and PEM ---- */

/* Turns everything written since `offset` into one DER element, by inserting a tag and a
 * length before it. */
static void wrap(struct writer *w, size_t offset, uint8_t tag)
{
    const size_t len = w->len - offset;
    const uint8_t head[] = {tag, 0x82, (uint8_t)(len >> 8), (uint8_t)len};
    const size_t size = len < 0x80 ? 2 : len < 0x100 ? 3 : 4;

    write_bytes(w, head, size);
    assert(!w->full);
    memmove(w->start + offset + size, w->start + offset, len);
    memcpy(w->start + offset, head, size);
    if (size == 3)
        w->start[offset + 1] = 0x81;
    w->start[offset + size - 1] = (uint8_t)len;
}

static void put(struct writer *w, uint8_t tag, const void *bytes, size_t len)
{
    const size_t offset = w->len;

    write_bytes(w, bytes, len);
    wrap(w, offset, tag);
}

static void put_bit_string(struct writer *w, const uint8_t *bytes, size_t len)
{
    const size_t offset = w->len;

    write_u8(w, 0); /* number of unused bits in the last byte */
    write_bytes(w, bytes, len);
    wrap(w, offset, BIT_STRING);
}

static void put_algorithm(struct writer *w)
{
    const size_t offset = w->len;

    PUT(w, OID, ED25519);
    wrap(w, offset, SEQUENCE);
}

static void write_pem(const char *label, const struct writer *der, struct writer *w)
{
    enum { LINE = 64 };
    char text[sodium_base64_ENCODED_LEN(DER_MAX, sodium_base64_VARIANT_ORIGINAL)];

    sodium_bin2base64(text, sizeof text, der->start, der->len,
                      sodium_base64_VARIANT_ORIGINAL);
    line_fields_printf(w, "-----BEGIN %s-----\n", label);
    for (size_t at = 0; at < strlen(text); at += LINE)
        line_fields_printf(w, "%.*s\n", LINE, text + at);
    line_fields_printf(w, "-----END %s-----\n", label);
    sodium_memzero(text, sizeof text);
}

/* ---- certificate fields ---- */

/* Writes a distinguished name with only an Organization. A CommonName is left out because
 * etcd's JSON gateway may treat it as a user name. */
static void put_name(struct writer *w, const char *role, const struct public_key *node,
                     uint64_t era)
{
    const size_t offset = w->len;
    char hex[2 * ID_BYTES + 1], text[80];

    sodium_bin2hex(hex, sizeof hex, node->byte, ID_BYTES);
    snprintf(text, sizeof text, "%s %" PRIx64 " %s", role, era, hex);
    PUT(w, OID, ORGANIZATION);
    put(w, UTF8_STRING, text, strlen(text));
    wrap(w, offset, SEQUENCE);
    wrap(w, offset, SET);
    wrap(w, offset, SEQUENCE);
}

/* Writes a validity period from 1970 to 9999, so that a wrong clock cannot invalidate the
 * certificate. Access is revoked by removing the node from the roster. */
static void put_validity(struct writer *w)
{
    const size_t offset = w->len;

    PUT(w, UTC_TIME, "700101000000Z");
    PUT(w, GENERALIZED_TIME, "99991231235959Z");
    wrap(w, offset, SEQUENCE);
}

static void put_extension(struct writer *w, const char *oid, bool critical,
                          const void *value, size_t len)
{
    const size_t offset = w->len;

    put(w, OID, oid, strlen(oid));
    if (critical)
        write_bytes(w, "\x01\x01\xff", 3);
    put(w, OCTET_STRING, value, len);
    wrap(w, offset, SEQUENCE);
}

static void put_root_extensions(struct writer *w)
{
    /* DER values: basicConstraints (CA, path length 0) and keyUsage (keyCertSign). */
    static const char is_ca[] = "\x30\x06\x01\x01\xff\x02\x01\x00",
                      key_cert_sign[] = "\x03\x02\x02\x04";

    put_extension(w, BASIC_CONSTRAINTS, true, is_ca, sizeof is_ca - 1);
    put_extension(w, KEY_USAGE, true, key_cert_sign, sizeof key_cert_sign - 1);
}

static void put_host(struct writer *w, const char *host)
{
    uint8_t address[sizeof(struct in6_addr)];

    if (inet_pton(AF_INET, host, address) == 1)
        put(w, IP_ADDRESS, address, sizeof(struct in_addr));
    else if (inet_pton(AF_INET6, host, address) == 1)
        put(w, IP_ADDRESS, address, sizeof address);
    else
        put(w, DNS_NAME, host, strlen(host));
}

static void put_leaf_extensions(struct writer *w, const char *host)
{
    static const char digital_signature[] = "\x03\x02\x07\x80";
    uint8_t bytes[2 * ROSTER_ADDRESS_SIZE];
    struct writer value = writer_of(bytes, sizeof bytes);

    put_extension(w, KEY_USAGE, true, digital_signature, sizeof digital_signature - 1);
    PUT(&value, OID, SERVER_AUTH);
    PUT(&value, OID, CLIENT_AUTH);
    wrap(&value, 0, SEQUENCE);
    put_extension(w, EXT_KEY_USAGE, false, bytes, value.len);
    value = writer_of(bytes, sizeof bytes);
    put_host(&value, host);
    wrap(&value, 0, SEQUENCE);
    put_extension(w, SUBJECT_ALT_NAME, false, bytes, value.len);
}

/* Writes the TBSCertificate, the part that the signature covers. `host` is NULL for a
 * root certificate. */
static void put_tbs_certificate(struct writer *w, const struct public_key *node,
                                uint64_t era, const struct public_key *subject,
                                const char *host)
{
    size_t offset;

    PUT(w, VERSION, "\x02\x01\x02"); /* X.509 v3 */
    put(w, INTEGER, host == NULL ? "\x01" : "\x02", 1);
    put_algorithm(w);
    put_name(w, "tally", node, era);
    put_validity(w);
    put_name(w, host == NULL ? "tally" : "etcd", node, era);
    offset = w->len;
    put_algorithm(w);
    put_bit_string(w, subject->byte, sizeof subject->byte);
    wrap(w, offset, SEQUENCE);
    offset = w->len;
    if (host == NULL)
        put_root_extensions(w);
    else
        put_leaf_extensions(w, host);
    wrap(w, offset, SEQUENCE);
    wrap(w, offset, EXTENSIONS);
    wrap(w, 0, SEQUENCE);
}

static void write_certificate(struct writer *der,
                              const uint8_t signature[SIGNATURE_BYTES], struct writer *w)
{
    put_algorithm(der);
    put_bit_string(der, signature, SIGNATURE_BYTES);
    wrap(der, 0, SEQUENCE);
    write_pem("CERTIFICATE", der, w);
}

/* ---- public functions ---- */

static void derive_seed(const struct key_pair *node, uint8_t seed[crypto_sign_SEEDBYTES])
{
    static const uint8_t purpose[] = "tally etcd key 1";

    crypto_generichash(seed, crypto_sign_SEEDBYTES, purpose, sizeof purpose - 1,
                       node->secret, sizeof node->secret);
}

void certificate_write_roots(const struct roster *roster, struct writer *w)
{
    static const uint8_t no_signature[SIGNATURE_BYTES];
    uint8_t bytes[DER_MAX];

    for (size_t i = 0; i < roster->count; i++) {
        const struct public_key *node = &roster->node[i].key;
        struct writer der = writer_of(bytes, sizeof bytes);

        if (roster->node[i].removed)
            continue;
        put_tbs_certificate(&der, node, roster->era, node, NULL);
        write_certificate(&der, no_signature, w);
    }
}

void certificate_write_own(const struct key_pair *node, uint64_t era, const char *host,
                           struct writer *w)
{
    uint8_t bytes[DER_MAX], seed[crypto_sign_SEEDBYTES], signature[SIGNATURE_BYTES];
    struct writer der = writer_of(bytes, sizeof bytes);
    struct key_pair tls;

    derive_seed(node, seed);
    crypto_sign_seed_keypair(tls.public.byte, tls.secret, seed);
    put_tbs_certificate(&der, &node->public, era, &tls.public, host);
    crypto_sign_detached(signature, NULL, bytes, der.len, node->secret);
    write_certificate(&der, signature, w);
    sodium_memzero(seed, sizeof seed);
    sodium_memzero(&tls, sizeof tls);
}

void certificate_write_key(const struct key_pair *node, struct writer *w)
{
    uint8_t bytes[64], seed[crypto_sign_SEEDBYTES];
    struct writer der = writer_of(bytes, sizeof bytes);
    size_t offset;

    derive_seed(node, seed);
    PUT(&der, INTEGER, "\x00");
    put_algorithm(&der);
    offset = der.len;
    put(&der, OCTET_STRING, seed, sizeof seed);
    wrap(&der, offset, OCTET_STRING);
    wrap(&der, 0, SEQUENCE);
    write_pem("PRIVATE KEY", &der, w);
    sodium_memzero(seed, sizeof seed);
    sodium_memzero(bytes, sizeof bytes);
}
