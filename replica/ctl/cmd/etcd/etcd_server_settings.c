#include "replica/ctl/cmd/etcd/etcd_server_settings.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/oom.h"

struct node {
    /* `address` is the "host:port" at which peers reach the node */
    const char *name, *address;
};

struct nodes {
    struct node at[CONF_MEMBERS_MAX + 1];
    size_t count;
};

/* ---- matching endpoints to nodes ---- */

/* Returns the host part of "host:port" or "http://host:port", and its length in *len. An
 * IPv6 address keeps its brackets. */
static const char *host_of(const char *address, int *len)
{
    const char *scheme = strstr(address, "://");
    const char *host = scheme != NULL ? scheme + 3 : address;

    *len = (int)(strrchr(host, ':') - host);
    return host;
}

static bool same_host(const char *a, const char *b)
{
    int a_len, b_len;

    a = host_of(a, &a_len);
    b = host_of(b, &b_len);
    return a_len == b_len && strncasecmp(a, b, (size_t)a_len) == 0;
}

/* Collects all nodes that have an address. If the local node has no [peer NAME] section
 * in its own file, its peer listen address is used, unless that is a wildcard. */
static void find_nodes(const struct conf *conf, struct nodes *nodes)
{
    const char *listen_address = conf->peer_listen;
    bool listed = listen_address[0] == '\0' ||
                  strncmp(listen_address, "0.0.0.0:", 8) == 0 ||
                  strncmp(listen_address, "[::]:", 5) == 0;

    nodes->count = 0;
    for (size_t i = 0; i < conf->peer_count; i++) {
        const struct conf_peer *peer = &conf->peers[i];

        listed = listed || strcmp(peer->name, conf->node_name) == 0;
        if (!peer->gone)
            nodes->at[nodes->count++] = (struct node){peer->name, peer->address};
    }
    if (!listed)
        nodes->at[nodes->count++] = (struct node){conf->node_name, listen_address};
}

/* Returns the etcd endpoint on the machine of nodes->at[node], or NULL if there is
 * none. */
static const struct conf_endpoint *endpoint_of(const struct conf *conf,
                                               const struct nodes *nodes, size_t node)
{
    const char *address = nodes->at[node].address;
    size_t before = 0;

    for (size_t i = 0; i < node; i++)
        before += same_host(nodes->at[i].address, address);
    for (size_t i = 0; i < conf->etcd.endpoint_count; i++)
        if (same_host(conf->etcd.endpoints[i].url, address) && before-- == 0)
            return &conf->etcd.endpoints[i];
    return NULL;
}

const struct conf_endpoint *etcd_settings_unmatched(const struct conf *conf)
{
    struct nodes nodes;

    find_nodes(conf, &nodes);
    for (size_t i = 0; i < conf->etcd.endpoint_count; i++) {
        size_t node = 0;

        while (node < nodes.count &&
               endpoint_of(conf, &nodes, node) != &conf->etcd.endpoints[i])
            node++;
        if (node == nodes.count)
            return &conf->etcd.endpoints[i];
    }
    return NULL;
}

/* ---- configuration errors ---- */

static void set_unknown_node_error(const struct conf *conf, const struct nodes *nodes,
                                   const char *name, struct conf_error *error)
{
    char names[400] = "";
    size_t len = 0;

    for (size_t i = 0; i < nodes->count && len < sizeof names; i++)
        len += (size_t)snprintf(names + len, sizeof names - len, "%s%s",
                                i > 0 ? ", " : "", nodes->at[i].name);
    conf_error_set(error, conf->path, 0,
                   "there is no [peer %.*s] with an address: expected one of: %s",
                   CONF_PEER_NAME_MAX, name, names[0] != '\0' ? names : "none");
}

static void set_no_endpoint_error(const struct conf *conf, const struct nodes *nodes,
                                  size_t node, struct conf_error *error)
{
    const struct node *target = &nodes->at[node];
    int len;
    const char *host = host_of(target->address, &len);

    for (size_t i = 0; i < node; i++)
        if (same_host(nodes->at[i].address, target->address) &&
            endpoint_of(conf, nodes, i) != NULL) {
            conf_error_set(error, conf->path, 0,
                           "%s shares its machine's etcd member with %s; run: "
                           "tallyctl etcd %s",
                           target->name, nodes->at[i].name, nodes->at[i].name);
            return;
        }
    conf_error_set(
        error, conf->path, conf->etcd.line,
        "%s is at %.*s, which has no endpoint in [etcd]: to run etcd there, add "
        "endpoint = http://%.*s:2379",
        target->name, len, host, len, host);
}

/* Returns the etcd endpoint on the machine of the node called `name`. If there is none,
 * returns NULL and sets *error. */
static const struct conf_endpoint *find_endpoint(const struct conf *conf,
                                                 const struct nodes *nodes,
                                                 const char *name,
                                                 struct conf_error *error)
{
    const struct conf_endpoint *endpoint = NULL;
    size_t i = 0;

    while (i < nodes->count && strcmp(nodes->at[i].name, name) != 0)
        i++;
    if (conf->etcd.endpoint_count == 0)
        conf_error_set(
            error, conf->path, 0,
            "there is no [etcd] section: add one, with endpoint = "
            "http://ADDRESS:2379 for each of three nodes that will run etcd. A "
            "cluster created with tallyctl cluster does not need this");
    else if (i == nodes->count)
        set_unknown_node_error(conf, nodes, name, error);
    else if ((endpoint = endpoint_of(conf, nodes, i)) == NULL)
        set_no_endpoint_error(conf, nodes, i, error);
    return endpoint;
}

/* ---- output ---- */

/* Selects an etcd member's client URL or its peer URL. */
enum url_kind { CLIENT_URL, PEER_URL };

static void print_port(FILE *out, const char *url, enum url_kind kind)
{
    long port = strtol(strrchr(url, ':') + 1, NULL, 10);

    if (kind == PEER_URL)
        port += port < UINT16_MAX ? 1 : -1;
    fprintf(out, ":%ld", port);
}

static void print_url(FILE *out, const char *url, enum url_kind kind)
{
    fprintf(out, "%.*s", (int)(strrchr(url, ':') - url), url);
    print_port(out, url, kind);
}

/* Prints a listen URL. etcd can only bind to IP addresses, so a host name is replaced
 * with 0.0.0.0. */
static void print_listen_url(FILE *out, const char *variable, const char *url,
                             enum url_kind kind)
{
    char host[CONF_ENDPOINT_MAX + 1];
    struct in_addr addr;
    int len;
    const char *at = host_of(url, &len);

    snprintf(host, sizeof host, "%.*s", len, at);
    if (host[0] != '[' && inet_pton(AF_INET, host, &addr) != 1)
        strcpy(host, "0.0.0.0");
    fprintf(out, "%s=%.*s%s", variable, (int)(at - url), url, host);
    print_port(out, url, kind);
    fputc('\n', out);
}

static void print_addresses(FILE *out, const char *url)
{
    print_listen_url(out, "ETCD_LISTEN_CLIENT_URLS", url, CLIENT_URL);
    fputs("ETCD_ADVERTISE_CLIENT_URLS=", out);
    print_url(out, url, CLIENT_URL);
    fputc('\n', out);
    print_listen_url(out, "ETCD_LISTEN_PEER_URLS", url, PEER_URL);
    fputs("ETCD_INITIAL_ADVERTISE_PEER_URLS=", out);
    print_url(out, url, PEER_URL);
    fputc('\n', out);
}

static void print_cluster(FILE *out, const struct conf *conf, const struct nodes *nodes)
{
    const char *separator = "";
    size_t members = 0;

    for (size_t i = 0; i < nodes->count; i++)
        members += endpoint_of(conf, nodes, i) != NULL;
    fprintf(out,
            "# Members. A quorum is %zu of %zu. etcd reads this list only at its first "
            "start.\n"
            "ETCD_INITIAL_CLUSTER=",
            members / 2 + 1, members);
    for (size_t i = 0; i < nodes->count; i++) {
        const struct conf_endpoint *endpoint = endpoint_of(conf, nodes, i);

        if (endpoint == NULL)
            continue;
        fprintf(out, "%s%s=", separator, nodes->at[i].name);
        print_url(out, endpoint->url, PEER_URL);
        separator = ",";
    }
    fputs("\nETCD_INITIAL_CLUSTER_TOKEN=tally\n", out);
}

static void print_tls(FILE *out, const struct conf *conf, const char *url)
{
    int len;
    const char *host = host_of(url, &len);

    if (strncmp(url, "https://", 8) != 0)
        return;
    fprintf(out,
            "# Install these files, readable by the user etcd. The certificate must "
            "name %.*s and be valid for both\n"
            "# server and client authentication.\n"
            "ETCD_CERT_FILE=/etc/etcd/member.crt\n"
            "ETCD_KEY_FILE=/etc/etcd/member.key\n"
            "ETCD_PEER_CERT_FILE=/etc/etcd/member.crt\n"
            "ETCD_PEER_KEY_FILE=/etc/etcd/member.key\n"
            "ETCD_PEER_TRUSTED_CA_FILE=/etc/etcd/ca.crt\n"
            "ETCD_PEER_CLIENT_CERT_AUTH=true\n",
            len, host);
    if (conf->etcd.cert[0] != '\0')
        fputs("ETCD_TRUSTED_CA_FILE=/etc/etcd/ca.crt\n"
              "ETCD_CLIENT_CERT_AUTH=true\n",
              out);
}

static void print_all(FILE *out, const struct conf *conf, const struct nodes *nodes,
                      const char *name, const char *url)
{
    fprintf(out,
            "# " ETCD_SETTINGS_FILE
            " for %s, generated by tallyctl etcd. Restart etcd after a change.\n"
            "ETCD_NAME=%s\n"
            "# A separate directory: the default one holds the single-member "
            "cluster created at installation.\n"
            "ETCD_DATA_DIR=/var/lib/etcd/tally\n",
            name, name);
    print_addresses(out, url);
    print_cluster(out, conf, nodes);
    print_tls(out, conf, url);
    fputs("# Compact revisions after a day. Otherwise etcd keeps them all until it is "
          "full and rejects writes.\n"
          "ETCD_AUTO_COMPACTION_RETENTION=24h\n"
          "# Database size limit: 8 GiB, etcd's recommended maximum. A count with an "
          "id uses about 230 bytes for a day.\n"
          "ETCD_QUOTA_BACKEND_BYTES=8589934592\n"
          "# Milliseconds. If the round-trip time between two members exceeds 100 ms, "
          "use ten times that time, on all members.\n"
          "ETCD_ELECTION_TIMEOUT=1000\n",
          out);
}

/* ---- public interface ---- */

char *etcd_settings_generate(const struct conf *conf, const char *node,
                             struct conf_error *error)
{
    const struct conf_endpoint *endpoint;
    struct nodes nodes;
    char *text = NULL;
    size_t len;
    FILE *out;

    find_nodes(conf, &nodes);
    endpoint = find_endpoint(conf, &nodes, node, error);
    if (endpoint == NULL)
        return NULL;
    out = oom_checked(open_memstream(&text, &len));
    print_all(out, conf, &nodes, node, endpoint->url);
    oom_check(fclose(out) == 0);
    return text;
}
