/* common/conf/check_addresses.c: whether this machine has the addresses at which a node with this tally.conf listens. */
#include <errno.h>
#include <unistd.h>

#include "common/conf/conf.h"

/* Returns 0, or errno if this machine cannot have a socket there, whatever its port. 0 also for an address that is not set. */
static int try_address(const struct conf_listen *at)
{
    struct sockaddr_storage any_port = at->addr;
    int fd, error = 0;

    if (at->addr.ss_family == AF_INET6)
        ((struct sockaddr_in6 *)&any_port)->sin6_port = 0;
    else if (at->addr.ss_family == AF_INET)
        ((struct sockaddr_in *)&any_port)->sin_port = 0;
    else
        return 0;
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

/* The first one of [fastagi], [metrics] or [web]; NULL: all are there. */
static const struct conf_listen *missing_address(const struct conf *conf)
{
    const struct conf_listen *left_out = NULL;
    bool any = false;

    for (size_t i = 0; conf->workers > 0 && i < conf->listen_count; i++) {
        const struct conf_listen *at = &conf->listen[i];
        int error = try_address(at);

        if (error != 0 && !conf_lacks_ipv6(at, error))
            return at;
        if (error != 0)
            left_out = at;
        any = any || error == 0;
    }
    if (left_out != NULL && !any)
        return left_out;
    if (try_address(&conf->metrics.listen) != 0)
        return &conf->metrics.listen;
    return try_address(&conf->web.listen) != 0 ? &conf->web.listen : NULL;
}

enum err conf_check_listen(const struct conf *conf, struct conf_error *error)
{
    const struct conf_listen *at = missing_address(conf);

    if (at == NULL)
        return ERR_OK;
    conf_error_set(error, conf->path, at->line,
                   "listen = %s: this machine has no such address, so tallyd can neither "
                   "start here with this file nor reload it",
                   at->text);
    return ERR_NOT_FOUND;
}
