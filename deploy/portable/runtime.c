/* deploy/portable/runtime.c: Linked into each program of the portable build. Keeps the
 * bundled libraries from loading the host's plugins, which were built for other versions
 * of them. It leaves no environment variable set, so child processes are unaffected. */
#include <iconv.h>
#include <nss.h>
#include <openssl/crypto.h>
#include <stdint.h>
#include <stdlib.h>

#ifndef TALLY_GCONV_DIR
#define TALLY_GCONV_DIR "" /* This program converts no text. */
#endif

/* Only some of the programs link with libcrypto. */
#pragma weak OPENSSL_init_crypto

/* glibc reads its list of gconv modules only once, and setlocale() may be the first to need it. */
static void use_bundled_converters(void)
{
    iconv_t converter;

    setenv("GCONV_PATH", TALLY_GCONV_DIR, 1);
    converter = iconv_open("UTF-8", "ASCII");
    unsetenv("GCONV_PATH");
    if ((intptr_t)converter != -1)
        iconv_close(converter);
}

__attribute__((constructor)) static void ignore_host_plugins(void)
{
    /* These calls override /etc/nsswitch.conf. "files" and "dns" are built into glibc
     * from version 2.34. */
    static const char *const from_files[] = {"passwd", "group", "initgroups", "services"};

    for (size_t i = 0; i < sizeof from_files / sizeof *from_files; i++)
        __nss_configure_lookup(from_files[i], "files");
    __nss_configure_lookup("hosts", "files dns");
    if (TALLY_GCONV_DIR[0] != '\0')
        use_bundled_converters();
    /* The host's openssl.cnf may name engines and providers. */
    if (OPENSSL_init_crypto != NULL)
        OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, NULL);
}
