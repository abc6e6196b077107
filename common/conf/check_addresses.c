/* common/conf/check_addresses.c: Checks that the listen addresses in tally.conf exist on
 * this host. */
#include <errno.h>
#include <unistd.h>

#include "common/conf/conf.h"

/* Test-binds the address to an ephemeral port. Returns EAFNOSUPPORT or EADDRNOTAVAIL if
 * this host does not have the address. Otherwise returns 0, also for an unset address or
 * a UNIX socket. */
static int try_bind(const struct conf_listen *at)
{
    struct sockaddr_storage any_port = at->addr;
    int fd, error = 0;

    if (at->addr.ss_family == AF_INET6)
        ((struct sockaddr_in6 *)&any_port)->sin6_port = 0;
    else if (at->addr.ss_family == AF_INET)
        ((struct sockaddr_in *)&any_port)->sin_port = 0;
    else
        return 0;
    /* Listeners set IPV6_V6ONLY, so they cannot bind to an IPv4-mapped address. */
    if (at->addr.ss_family == AF_INET6 &&
        IN6_IS_ADDR_V4MAPPED(&((struct sockaddr_in6 *)&any_port)->sin6_addr))
        return EADDRNOTAVAIL;
    fd = socket(at->addr.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno == EAFNOSUPPORT ? errno : 0;
    if (bind(fd, (const struct sockaddr *)&any_port, at->len) != 0 &&
        errno == EADDRNOTAVAIL)
        error = errno;
    close(fd);
    return error;
}

bool conf_lacks_ipv6(const struct conf_listen *at, int error)
{
    const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)&at->addr;

    if (at->addr.ss_family != AF_INET6)
        return false;
    return error == EAFNOSUPPORT ||
           (error == EADDRNOTAVAIL && IN6_IS_ADDR_LOOPBACK(&in6->sin6_addr));
}

/* Returns the first listen address of [fastagi] or an HTTP server that this host does
 * not have, or NULL. Missing IPv6 support is tolerated for [fastagi] if another of its
 * addresses works. */
static const struct conf_listen *find_missing_address(const struct conf *conf)
{
    const struct conf_listen *skipped = NULL;
    bool any_usable = false;

    for (size_t i = 0; conf->workers > 0 && i < conf->listen_count; i++) {
        const struct conf_listen *at = &conf->listen[i];
        int error = try_bind(at);

        if (error != 0 && !conf_lacks_ipv6(at, error))
            return at;
        if (error != 0)
            skipped = at;
        any_usable = any_usable || error == 0;
    }
    if (skipped != NULL && !any_usable)
        return skipped;
    if (try_bind(&conf->metrics.listen) != 0)
        return &conf->metrics.listen;
    if (try_bind(&conf->api.listen) != 0)
        return &conf->api.listen;
    return try_bind(&conf->web.listen) != 0 ? &conf->web.listen : NULL;
}

enum err conf_check_listen(const struct conf *conf, struct conf_error *error)
{
    const struct conf_listen *at = find_missing_address(conf);

    if (at == NULL)
        return ERR_OK;
    conf_error_set(error, conf->path, at->line,
                   "listen = %s: this machine has no such address, so tallyd cannot "
                   "listen there",
                   at->text);
    return ERR_NOT_FOUND;
}
