/* replica/ctl/cmd/cluster/host_prerequisites.c: Finds the local machine's address and installs
 * etcd on it, for `tallyctl cluster`. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/advice.h"
#include "common/base/file_exists.h"
#include "common/base/small_file.h"
#include "replica/ctl/cmd/cluster/cluster.h"
#include "replica/ctl/lib/exec_user_command.h"
#include "replica/engine/cluster/own_address.h"
#include "replica/health/verdict_nodes.h"

/* ---- local address ---- */

void ctl_cluster_listen_host(const json_t *status, char host[ROSTER_ADDRESS_SIZE])
{
    roster_host(json_get_text(status, "peer_listen", "0.0.0.0:0"), host);
    if (strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0)
        host[0] = '\0';
}

static const char *address_in_roster(const json_t *status)
{
    const json_t *node;
    size_t i;

    json_array_foreach(ctl_status_nodes(status), i, node)
    {
        if (json_get_true(node, "self"))
            return json_get_text(node, "address", NULL);
    }
    return NULL;
}

bool ctl_cluster_own_address(const struct ctl *ctl, const json_t *status,
                             char address[ROSTER_ADDRESS_SIZE])
{
    const char *given = ctl->cmdline->option[CTL_OPT_ADDRESS],
               *listen = json_get_text(status, "peer_listen", NULL);
    const unsigned port = listen != NULL ? roster_port(listen, PORT_PEERS) : ROSTER_PORT;
    char host[ROSTER_ADDRESS_SIZE];

    if (given == NULL)
        given = address_in_roster(status);
    if (given != NULL && roster_address_valid(given)) {
        memcpy(address, given, strlen(given) + 1);
        return true;
    }
    ctl_cluster_listen_host(status, host);
    if (given == NULL && host[0] == '\0' && !own_address_choose(host)) {
        ctl_complain(
            "this machine has only loopback or temporary addresses: connect it to a "
            "network, or use --address");
        return false;
    }
    if (roster_format_address(given != NULL ? given : host, port, address))
        return true;
    ctl_complain(
        "%.128s with port %u: expected an address of this machine, such as 192.0.2.1, "
        "and a port of at most 65532",
        given != NULL ? given : host, port);
    return false;
}

bool ctl_cluster_source_host(const struct ctl *ctl, const json_t *status,
                             char host[ROSTER_ADDRESS_SIZE])
{
    const char *given = ctl->cmdline->option[CTL_OPT_ADDRESS];
    const unsigned port =
        roster_port(json_get_text(status, "peer_listen", "0.0.0.0:4574"), PORT_PEERS);
    char address[ROSTER_ADDRESS_SIZE], listen[ROSTER_ADDRESS_SIZE];

    ctl_cluster_listen_host(status, listen);
    memcpy(host, listen, sizeof listen);
    if (given != NULL) {
        if (!ctl_cluster_own_address(ctl, status, address))
            return false;
        roster_host(address, host);
        if (roster_port(address, PORT_PEERS) != port ||
            (listen[0] != '\0' && strcmp(listen, host) != 0)) {
            ctl_complain(
                "--address %s: the node does not listen there. Set peer-listen = "
                "%s in [node] of tally.conf, and reload",
                given, address);
            return false;
        }
    }
    if (own_address_is_name(host)) {
        ctl_complain("%s is a name, but the cluster records the IP address from which a "
                     "node joins: give one of this machine's addresses in %s",
                     host, given != NULL ? "--address" : "peer-listen");
        return false;
    }
    if (!own_address_is_missing(host))
        return true;
    ctl_complain(
        "this machine does not have the address %s: correct %s. Behind NAT, give "
        "the machine's own address; the cluster records the outer one",
        host, given != NULL ? "--address" : "peer-listen in tally.conf");
    return false;
}

/* ---- installing etcd ---- */

static bool is_in_path(const char *program)
{
    char path[PATH_MAX];

    return file_exists_in_path(program, path);
}

/* Runs a command and returns true if it succeeds. Its stdout is redirected to stderr, so
 * that stdout carries only tallyctl's own output. */
static bool run_command(char *const *argv)
{
    char error[EXEC_ERROR_SIZE];

    return exec_command(argv, "/", STDERR_FILENO, error);
}

/* Asks the user whether to install etcd. Without a terminal the answer is yes: there is
 * nobody to ask, and a cluster needs etcd. */
static bool confirm_install(void)
{
    char answer[16];

    if (!isatty(STDIN_FILENO)) {
        fputs("etcd is missing: installing Debian's package etcd-server.\n", stderr);
        return true;
    }
    fputs("etcd is missing. Install Debian's package etcd-server now? [Y/n] ", stderr);
    return fgets(answer, sizeof answer, stdin) != NULL &&
           strchr("\nyY", answer[strspn(answer, " \t")]) != NULL;
}

static bool install_package(void)
{
    static char *const mask[] = {"systemctl", "--quiet", "mask", "etcd.service", NULL},
                       *const get[] = {"apt-get",
                                       "install",
                                       "-y",
                                       "-qq",
                                       "--no-install-recommends",
                                       "etcd-server",
                                       NULL},
                       *const update[] = {"apt-get", "update", "-qq", NULL};

    /* Mask etcd.service so that the package does not start an etcd of its own. Without
     * systemd there is no service to mask. */
    if (is_in_path("systemctl"))
        (void)run_command(mask);
    return run_command(get) || (run_command(update) && run_command(get));
}

/* Returns true if apt offers etcd 3.4 or later, as it does from Debian 12 and Ubuntu
 * 24.04. On Ubuntu, /etc/debian_version names the Debian release that it branched from. */
static bool has_etcd_package(void)
{
    char version[32];
    long number;

    if (!small_file_read_text("/etc/debian_version", version, sizeof version))
        return false;
    version[strcspn(version, "/")] = '\0';
    number = strtol(version, NULL, 10);
    return number > 0
               ? number >= 12
               : strcmp(version, "bullseye") != 0 && strcmp(version, "bookworm") != 0;
}

/* Returns true if tally.conf names an external etcd. Returns false with -d, because the
 * location of tally.conf is then unknown. */
static bool has_external_etcd(const struct ctl *ctl)
{
    const char *option = ctl_chosen_conf(ctl);
    struct conf_error error;
    char path[PATH_MAX];
    struct conf *conf;
    bool named;

    if (ctl->cmdline->option[CTL_OPT_DIR] != NULL ||
        !ctl_resolve_path(ctl, option != NULL ? option : ctl_default_conf, path) ||
        conf_read_lenient(path, &conf, &error) != ERR_OK)
        return false;
    named = conf->etcd.named;
    conf_free(conf);
    return named;
}

static void warn_if_etcd_is_too_old(void)
{
    static char script[] = "PATH=/usr/local/bin:$PATH; etcd --version 2>&1 </dev/null | "
                           "grep -q '^etcd Version: 3\\.[0-3]\\.'";
    char *const argv[] = {"sh", "-c", script, NULL};

    if (!has_etcd_package() && run_command(argv))
        ctl_complain(
            "the installed etcd is too old, so numbers are PROVISIONAL. As root, %s",
            VERDICT_DOWNLOAD_ETCD);
}

void ctl_cluster_install_etcd(const struct ctl *ctl)
{
    if (ctl->cmdline->option[CTL_OPT_NO_INSTALL] != NULL || has_external_etcd(ctl))
        return;
    /* The service's PATH has /usr/local/bin, but that of sudo may not. */
    if (is_in_path("etcd") || access("/usr/local/bin/etcd", X_OK) == 0)
        warn_if_etcd_is_too_old();
    else if (!has_etcd_package())
        ctl_complain("numbers are PROVISIONAL until etcd is installed. As root, %s",
                     VERDICT_DOWNLOAD_ETCD);
    else if (geteuid() != 0 || !is_in_path("apt-get") || !confirm_install() ||
             !install_package())
        ctl_complain("numbers are PROVISIONAL until etcd is installed. %s",
                     advice_in_container() ? VERDICT_MOUNT_ETCD
                                           : "Run as root: " VERDICT_INSTALL_ETCD);
}
