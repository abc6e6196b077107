/* tests/lib/no_ca_bundle.c: Linked into every unit test to halve its startup time.
 *
 * Criterion starts a process for each test, and initializes libgit2 in it to print diffs.
 * Debian's libgit2 then parses all of the system's CA certificates with Mbed TLS. This
 * definition takes the place of that parser. Tally itself does not call it. */

int mbedtls_x509_crt_parse_file(void *chain, const char *path);

int mbedtls_x509_crt_parse_file(void *chain, const char *path)
{
    (void)chain;
    (void)path;
    return 0;
}
