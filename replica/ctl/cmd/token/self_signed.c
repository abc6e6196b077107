/* The certificate has what the strictest clients require. Apple's systems need a
 * subjectAltName, the purpose serverAuth and a lifetime of at most 825 days
 * (support.apple.com/103769). Browsers do not support Ed25519, so the key is P-256. The
 * certificate is not a CA, so a PC that trusts it trusts nothing else that its key signs. */
#include "replica/ctl/cmd/token/self_signed.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sodium.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/conf/value.h"
#include "replica/ctl/lib/exit.h"
#include "replica/engine/cluster/own_address.h"
#include "replica/engine/membership/tls_certificate.h"
#include "replica/output/out.h"

enum {
    BACKDATE_DAYS = 1, /* for clients whose clocks are slow */
    VALID_DAYS = 820,
};

/* ---- generating ---- */

static EVP_PKEY *new_key(void)
{
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_id(EVP_PKEY_EC, NULL);
    EVP_PKEY *key = NULL;

    if (context != NULL && EVP_PKEY_keygen_init(context) == 1 &&
        EVP_PKEY_CTX_set_ec_paramgen_curve_nid(context, NID_X9_62_prime256v1) == 1)
        (void)EVP_PKEY_keygen(context, &key);
    EVP_PKEY_CTX_free(context);
    return key;
}

/* Writes the value of subjectAltName in the syntax of x509v3_config(5). */
static void list_names(const char *host, char *names, size_t size)
{
    char own[HOST_NAME_MAX + 1] = "";
    const size_t len = (size_t)snprintf(names, size, "%s:%s,DNS:localhost,IP:127.0.0.1",
                                        own_address_is_name(host) ? "DNS" : "IP", host);

    if (len >= size || gethostname(own, sizeof own - 1) != 0 ||
        !value_host_valid(own, strlen(own)))
        return;
    /* Multicast DNS publishes the first label under .local. */
    snprintf(names + len, size - len, ",DNS:%s,DNS:%.*s.local", own,
             (int)strcspn(own, "."), own);
}

static X509 *new_certificate(EVP_PKEY *key, const char *host)
{
    X509 *cert = X509_new();
    char subject[64], names[512];
    uint64_t serial; /* Firefox rejects a second certificate with the same serial. */

    randombytes_buf(&serial, sizeof serial);
    snprintf(subject, sizeof subject, "Tally at %.54s", host);
    list_names(host, names, sizeof names);
    if (cert != NULL && X509_set_version(cert, 2 /* X.509 v3 */) == 1 &&
        ASN1_INTEGER_set_uint64(X509_get_serialNumber(cert), serial | 1) == 1 &&
        X509_NAME_add_entry_by_NID(X509_get_subject_name(cert), NID_commonName,
                                   MBSTRING_ASC, (const unsigned char *)subject, -1, -1,
                                   0) == 1 &&
        X509_set_issuer_name(cert, X509_get_subject_name(cert)) == 1 &&
        X509_time_adj_ex(X509_getm_notBefore(cert), -BACKDATE_DAYS, 0, NULL) != NULL &&
        X509_time_adj_ex(X509_getm_notAfter(cert), VALID_DAYS, 0, NULL) != NULL &&
        X509_set_pubkey(cert, key) == 1 &&
        certificate_add_extension(cert, cert, NID_subject_key_identifier, "hash") &&
        certificate_add_extension(cert, cert, NID_basic_constraints,
                                  "critical,CA:FALSE") &&
        certificate_add_extension(cert, cert, NID_ext_key_usage, "serverAuth") &&
        certificate_add_extension(cert, cert, NID_subject_alt_name, names) &&
        X509_sign(cert, key, EVP_sha256()) > 0)
        return cert;
    X509_free(cert);
    return NULL;
}

/* Creates a file with the certificate or, if that is NULL, with the key. */
static bool write_pem(const char *path, X509 *cert, EVP_PKEY *key, uid_t owner)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    BIO *file = fd >= 0 ? BIO_new_fd(fd, BIO_NOCLOSE) : NULL;
    const bool written = file != NULL && fchmod(fd, cert != NULL ? 0644 : 0600) == 0 &&
                         fchown(fd, owner, (gid_t)-1) == 0 &&
                         (cert != NULL ? PEM_write_bio_X509(file, cert)
                                       : PEM_write_bio_PrivateKey(file, key, NULL, NULL,
                                                                  0, NULL, NULL)) == 1 &&
                         fsync(fd) == 0;

    if (!written)
        ctl_complain("cannot create %s: %s%s", path, strerror(errno),
                     errno == EACCES ? ": run this command as root" : "");
    BIO_free(file);
    if (fd >= 0)
        close(fd);
    if (fd >= 0 && !written)
        unlink(path);
    return written;
}

bool self_signed_create(const char *cert_path, const char *key_path, const char *host,
                        uid_t owner)
{
    EVP_PKEY *key = new_key();
    X509 *cert = key != NULL ? new_certificate(key, host) : NULL;
    bool created = false;

    if (cert == NULL) {
        ctl_complain("cannot generate a certificate: %s",
                     ERR_error_string(ERR_peek_error(), (char[256]){0}));
    } else if (write_pem(key_path, NULL, key, owner)) {
        created = write_pem(cert_path, cert, NULL, (uid_t)-1);
        if (!created)
            unlink(key_path);
    }
    X509_free(cert);
    EVP_PKEY_free(key);
    return created;
}

/* ---- inspecting ---- */

static void warn_if_invalid(X509 *cert, const char *path, const char *host)
{
    if (X509_cmp_current_time(X509_get0_notAfter(cert)) < 0)
        ctl_complain("%s has expired: to replace it, delete it and its key, and run this "
                     "command again",
                     path);
    else if ((own_address_is_name(host) ? X509_check_host(cert, host, 0, 0, NULL)
                                        : X509_check_ip_asc(cert, host, 0)) != 1)
        ctl_complain(
            "%s is not valid for %s: use a name that it has, or delete it and its "
            "key, and run this command again",
            path, host);
}

void self_signed_inspect(const char *cert_path, const char *host,
                         char fingerprint[SELF_SIGNED_FINGERPRINT_SIZE])
{
    FILE *file = fopen(cert_path, "re");
    X509 *cert = file != NULL ? PEM_read_X509(file, NULL, NULL, NULL) : NULL;
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned len = 0;

    if (cert == NULL || X509_digest(cert, EVP_sha256(), digest, &len) != 1)
        ctl_die(CTL_FAILED, "cannot read %s: %s", cert_path,
                file == NULL ? strerror(errno) : "expected a PEM certificate");
    warn_if_invalid(cert, cert_path, host);
    for (size_t i = 0; i < len; i++)
        snprintf(fingerprint + 3 * i, SELF_SIGNED_FINGERPRINT_SIZE - 3 * i, "%02X%s",
                 digest[i], i + 1 < len ? ":" : "");
    X509_free(cert);
    fclose(file);
}
