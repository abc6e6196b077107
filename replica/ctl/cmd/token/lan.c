#include "replica/ctl/cmd/token/lan.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/advice.h"
#include "replica/ctl/lib/exit.h"
#include "replica/engine/cluster/own_address.h"
#include "replica/output/out.h"

#define CERT_NAME "api.pem"
#define KEY_NAME  "api.key"
enum { FIRST_PORT = 8443, PORTS = 100 };

struct endpoint {
    char host[LAN_HOST_MAX + 1]; /* for the URL and the certificate */
    char port[sizeof "65535"];
    char listen[CONF_ADDRESS_MAX + 1]; /* "" if tally.conf has the setting */
};

static void join_host_port(char *text, size_t size, const char *host, const char *port)
{
    snprintf(text, size, strchr(host, ':') != NULL ? "[%s]:%s" : "%s:%s", host, port);
}

/* ---- the address ---- */

static void choose_host(const char *address, struct endpoint *at)
{
    char own[ROSTER_ADDRESS_SIZE];

    if (address == NULL && !own_address_choose(own))
        ctl_die(CTL_FAILED,
                "this machine has no network address: name one with --address");
    snprintf(at->host, sizeof at->host, "%s", address != NULL ? address : own);
}

/* Returns the error of binding to the address, or 0. */
static int try_bind(const char *ip, const char *port)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    int fd, error = 0;

    if (getaddrinfo(ip, port, &hints, &found) != 0)
        return EINVAL;
    fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) != 0 ||
        bind(fd, found->ai_addr, found->ai_addrlen) != 0)
        error = errno;
    if (fd >= 0)
        close(fd);
    freeaddrinfo(found);
    return error;
}

/* Listens on all addresses, which survives a new DHCP lease, unless the user has named one
 * of this machine's. */
static void choose_listener(const char *address, struct endpoint *at)
{
    const char *ip;
    int error = EADDRINUSE;

    choose_host(address, at);
    ip = strchr(at->host, ':') != NULL ? "::" : "0.0.0.0";
    if (address != NULL && !own_address_is_name(address) &&
        !own_address_is_missing(address))
        ip = address;
    for (int port = FIRST_PORT; port < FIRST_PORT + PORTS && error == EADDRINUSE;
         port++) {
        snprintf(at->port, sizeof at->port, "%d", port);
        error = try_bind(ip, at->port);
    }
    join_host_port(at->listen, sizeof at->listen, ip, at->port);
    if (error != 0)
        ctl_die(CTL_FAILED, "cannot listen on %s: %s", at->listen, strerror(error));
}

/* The output is appended to tally.conf, so it cannot change a setting. */
static void use_listener(const struct conf *conf, const char *address,
                         struct endpoint *at)
{
    const struct conf_listen *listen = &conf->api.listen;
    char ip[INET6_ADDRSTRLEN] = "";

    if (conf->api.cert[0] == '\0' || (address == NULL && conf_is_loopback(listen)))
        ctl_die(CTL_FAILED,
                "%s:%u: the API already listens on %s%s: delete that line and run this "
                "command again, or omit --lan to generate only a token",
                conf->path, listen->line, listen->text,
                conf->api.cert[0] == '\0' ? " without TLS" : "");
    (void)getnameinfo((const struct sockaddr *)&listen->addr, listen->len, ip, sizeof ip,
                      at->port, sizeof at->port, NI_NUMERICHOST | NI_NUMERICSERV);
    if (address == NULL && ip[0] != '\0' && strcmp(ip, "0.0.0.0") != 0 &&
        strcmp(ip, "::") != 0)
        address = ip;
    choose_host(address, at);
}

/* ---- the certificate ---- */

/* Returns the user that the node runs as, if this process can give files away. A systemd
 * unit sets the user without tally.conf, and the state directory then shows who it is. */
static uid_t key_owner(const struct conf *conf)
{
    const struct passwd *account = getpwnam(conf->user);
    struct stat state;

    if (geteuid() != 0)
        return (uid_t)-1;
    if (account != NULL)
        return account->pw_uid;
    return stat(conf->state_dir, &state) == 0 ? state.st_uid : (uid_t)-1;
}

static bool is_missing(const char *path)
{
    return access(path, F_OK) != 0 && errno == ENOENT;
}

static void provide_certificate(const struct conf *conf, const char *host,
                                struct lan_setup *setup)
{
    const int directory_len = (int)(strrchr(conf->path, '/') - conf->path);
    char key[sizeof conf->api.key];
    struct conf_error error;

    memcpy(setup->cert, conf->api.cert, sizeof setup->cert);
    memcpy(key, conf->api.key, sizeof key);
    if (key[0] == '\0') {
        snprintf(setup->cert, sizeof setup->cert, "%.*s/" CERT_NAME, directory_len,
                 conf->path);
        snprintf(key, sizeof key, "%.*s/" KEY_NAME, directory_len, conf->path);
    }
    setup->created = is_missing(setup->cert);
    if (setup->created != is_missing(key))
        ctl_die(CTL_FAILED,
                "%s exists, but %s does not: restore the missing file, or delete the "
                "other to get a new certificate",
                setup->created ? key : setup->cert, setup->created ? setup->cert : key);
    if (conf_find_user(conf, &error) != ERR_OK)
        ctl_die(CTL_FAILED, "%s", error.text);
    if (setup->created && !self_signed_create(setup->cert, key, host, key_owner(conf))) {
        if (advice_in_container())
            ctl_complain(
                "run this command in a container that may write to /etc/tally: podman run --rm --user root -v /etc/tally:/etc/tally tally tallyctl token NAME --lan --address HOST");
        ctl_must(CTL_FAILED);
    }
    if (conf_is_closed_to(conf->user, key, O_RDONLY))
        ctl_die(CTL_FAILED,
                "the user %s cannot read %s: fix the permissions of the file or its "
                "parent directories",
                conf->user, key);
    self_signed_inspect(setup->cert, host, setup->fingerprint);
}

void lan_prepare(const struct conf *conf, const char *address, struct lan_setup *setup)
{
    /* The new line `listen` replaces fallback-listen. */
    const bool listens =
        conf->api.listen.len > 0 && conf->api.listen.line != conf->api.fallback.line;
    struct endpoint at = {0};
    char authority[sizeof setup->url - sizeof "https://"];

    *setup = (struct lan_setup){0};
    if (listens)
        use_listener(conf, address, &at);
    else
        choose_listener(address, &at);
    provide_certificate(conf, at.host, setup);
    join_host_port(authority, sizeof authority, at.host, at.port);
    snprintf(setup->url, sizeof setup->url, "https://%s/", authority);
    /* Relative paths start at the directory of tally.conf, and need no quoting. */
    if (!listens)
        snprintf(setup->section, sizeof setup->section, "\n[api]\nlisten = %s\n%s",
                 at.listen,
                 conf->api.cert[0] == '\0' ? "cert = " CERT_NAME "\nkey = " KEY_NAME "\n"
                                           : "");
}
