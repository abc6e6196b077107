#include "replica/health/certificate_validity.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "common/base/minmax.h"

enum { WARNING_MS = 14 * 24 * 3600 * 1000, PEM_MAX = 64 * 1024 };

/* A malformed time, or one before 1970, counts as long past. */
static uint64_t wall_ms_of(const ASN1_TIME *time)
{
    struct tm utc;
    const time_t seconds = ASN1_TIME_to_tm(time, &utc) == 1 ? timegm(&utc) : 0;

    return seconds > 0 ? (uint64_t)seconds * 1000 : 1;
}

static struct certificate_validity first_to_expire(const char *pem, int len)
{
    struct certificate_validity first = {.ends_ms = 0};
    BIO *input = BIO_new_mem_buf(pem, len);
    char no_password[] = "";
    X509 *cert;

    while (input != NULL &&
           (cert = PEM_read_bio_X509(input, NULL, NULL, no_password)) != NULL) {
        const uint64_t ends_ms = wall_ms_of(X509_get0_notAfter(cert));

        if (first.ends_ms == 0 || ends_ms < first.ends_ms)
            first = (struct certificate_validity){wall_ms_of(X509_get0_notBefore(cert)),
                                                  ends_ms};
        X509_free(cert);
    }
    BIO_free(input);
    ERR_clear_error(); /* libcrypto reports the end of the input as an error. */
    return first;
}

struct certificate_validity certificate_validity_read(const char *path)
{
    /* O_NONBLOCK keeps open() from blocking on a FIFO that has no writer. */
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    char pem[PEM_MAX];
    const ssize_t len = fd >= 0 ? read(fd, pem, sizeof pem) : 0;

    if (fd >= 0)
        close(fd);
    return len > 0 ? first_to_expire(pem, (int)len)
                   : (struct certificate_validity){.ends_ms = 0};
}

bool certificate_validity_check(const struct certificate_validity *validity,
                                const char *section, uint64_t now_ms,
                                char text[CERTIFICATE_TEXT_SIZE])
{
    const uint64_t warning_ms =
        min_u64(WARNING_MS, (validity->ends_ms - validity->begins_ms) / 4);
    const bool is_early = now_ms < validity->begins_ms;
    const bool is_due = now_ms + warning_ms > validity->ends_ms;
    const time_t shown =
        (time_t)((is_early ? validity->begins_ms : validity->ends_ms) / 1000);
    char date[32] = "";
    struct tm utc;

    if (gmtime_r(&shown, &utc) != NULL)
        strftime(date, sizeof date, "%Y-%m-%d %H:%M UTC", &utc);
    snprintf(text, CERTIFICATE_TEXT_SIZE, "the TLS certificate of [%.16s] %s %s", section,
             is_early                     ? "is not valid before"
             : now_ms > validity->ends_ms ? "expired on"
             : is_due                     ? "expires soon, on"
                                          : "is valid until",
             date);
    return !is_early && !is_due;
}
