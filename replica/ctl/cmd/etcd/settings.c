#include "replica/ctl/cmd/etcd/settings.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct node {
    const char *name, *address; /* "host:port", where other nodes reach it */
};

struct nodes {
    struct node at[CONF_MEMBERS_MAX + 1];
    size_t count;
};

/* ---- which endpoint is whose ---- */

/* The host of "host:port" or "http://host:port". IPv6 keeps its brackets. */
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

/* All that have an address. This node may have no [peer NAME] in its own file; then the address that it binds is good, too. */
static void find_nodes(const struct conf *conf, struct nodes *nodes)
{
    const char *bound = conf->peer_listen;
    bool listed = bound[0] == '\0' || strncmp(bound, "0.0.0.0:", 8) == 0 ||
                  strncmp(bound, "[::]:", 5) == 0;

    nodes->count = 0;
    for (size_t i = 0; i < conf->peer_count; i++) {
        const struct conf_peer *peer = &conf->peers[i];

        listed = listed || strcmp(peer->name, conf->node_name) == 0;
        if (!peer->gone)
            nodes->at[nodes->count++] = (struct node){peer->name, peer->address};
    }
    if (!listed)
        nodes->at[nodes->count++] = (struct node){conf->node_name, bound};
}

/* NULL: the node has no etcd beside it. */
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

const struct conf_endpoint *etcd_settings_stray(const struct conf *conf)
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

/* ---- what tally.conf lacks ---- */

static void refuse_name(const struct conf *conf, const struct nodes *nodes,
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

static void refuse_node(const struct conf *conf, const struct nodes *nodes, size_t node,
                        struct conf_error *error)
{
    const struct node *asked = &nodes->at[node];
    int len;
    const char *host = host_of(asked->address, &len);

    for (size_t i = 0; i < node; i++)
        if (same_host(nodes->at[i].address, asked->address) &&
            endpoint_of(conf, nodes, i) != NULL) {
            conf_error_set(error, conf->path, 0,
                           "the etcd on the machine of %s is that of %s: run: tallyctl "
                           "etcd %s",
                           asked->name, nodes->at[i].name, nodes->at[i].name);
            return;
        }
    conf_error_set(
        error, conf->path, conf->etcd.line,
        "%s is at %.*s, and no endpoint in [etcd] is: if etcd is to run there, "
        "add endpoint = http://%.*s:2379",
        asked->name, len, host, len, host);
}

/* The endpoint beside the node of this name. NULL: `error` says why there is none. */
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
            "there is no section [etcd]: add it, with endpoint = "
            "http://ADDRESS:2379 for each of three nodes, beside which etcd "
            "is to run. A cluster that tallyctl cluster has made needs none of this");
    else if (i == nodes->count)
        refuse_name(conf, nodes, name, error);
    else if ((endpoint = endpoint_of(conf, nodes, i)) == NULL)
        refuse_node(conf, nodes, i, error);
    return endpoint;
}

/* ---- the text ---- */

/* Where a member answers its clients, or the other members. */
enum side { CLIENTS, MEMBERS };

static void print_port(FILE *to, const char *url, enum side side)
{
    long port = strtol(strrchr(url, ':') + 1, NULL, 10);

    if (side == MEMBERS)
        port += port < UINT16_MAX ? 1 : -1;
    fprintf(to, ":%ld", port);
}

static void print_url(FILE *to, const char *url, enum side side)
{
    fprintf(to, "%.*s", (int)(strrchr(url, ':') - url), url);
    print_port(to, url, side);
}

/* etcd binds no names. */
static void print_bound(FILE *to, const char *variable, const char *url, enum side side)
{
    char host[CONF_ENDPOINT_MAX + 1];
    struct in_addr addr;
    int len;
    const char *at = host_of(url, &len);

    snprintf(host, sizeof host, "%.*s", len, at);
    if (host[0] != '[' && inet_pton(AF_INET, host, &addr) != 1)
        strcpy(host, "0.0.0.0");
    fprintf(to, "%s=%.*s%s", variable, (int)(at - url), url, host);
    print_port(to, url, side);
    fputc('\n', to);
}

static void print_addresses(FILE *to, const char *url)
{
    print_bound(to, "ETCD_LISTEN_CLIENT_URLS", url, CLIENTS);
    fputs("ETCD_ADVERTISE_CLIENT_URLS=", to);
    print_url(to, url, CLIENTS);
    fputc('\n', to);
    print_bound(to, "ETCD_LISTEN_PEER_URLS", url, MEMBERS);
    fputs("ETCD_INITIAL_ADVERTISE_PEER_URLS=", to);
    print_url(to, url, MEMBERS);
    fputc('\n', to);
}

static void print_cluster(FILE *to, const struct conf *conf, const struct nodes *nodes)
{
    const char *between = "";
    size_t members = 0;

    for (size_t i = 0; i < nodes->count; i++)
        members += endpoint_of(conf, nodes, i) != NULL;
    fprintf(
        to,
        "# The members. etcd works while %zu of %zu run and reach each other. It reads "
        "this list at its first start only.\n"
        "ETCD_INITIAL_CLUSTER=",
        members / 2 + 1, members);
    for (size_t i = 0; i < nodes->count; i++) {
        const struct conf_endpoint *endpoint = endpoint_of(conf, nodes, i);

        if (endpoint == NULL)
            continue;
        fprintf(to, "%s%s=", between, nodes->at[i].name);
        print_url(to, endpoint->url, MEMBERS);
        between = ",";
    }
    fputs("\nETCD_INITIAL_CLUSTER_TOKEN=tally\n", to);
}

static void print_tls(FILE *to, const struct conf *conf, const char *url)
{
    int len;
    const char *host = host_of(url, &len);

    if (strncmp(url, "https://", 8) != 0)
        return;
    fprintf(
        to,
        "# Put these files there, and let the user etcd read them. The certificate has "
        "to name %.*s, and to be good for a\n"
        "# server and for a client.\n"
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
              to);
}

static void print_all(FILE *to, const struct conf *conf, const struct nodes *nodes,
                      const char *name, const char *url)
{
    fprintf(to,
            "# " ETCD_SETTINGS_FILE
            " of %s, as tallyctl etcd made it. Restart etcd after "
            "a change.\n"
            "ETCD_NAME=%s\n"
            "# A folder of its own: in its usual one, etcd has begun alone when it was "
            "installed.\n"
            "ETCD_DATA_DIR=/var/lib/etcd/tally\n",
            name, name);
    print_addresses(to, url);
    print_cluster(to, conf, nodes);
    print_tls(to, conf, url);
    fputs(
        "# Forget old values after a day. Otherwise etcd keeps them all, until it is full "
        "and takes no more.\n"
        "ETCD_AUTO_COMPACTION_RETENTION=24h\n"
        "# Bytes after which it is full: 8 GiB, etcd's advice for the most. A count with an id takes some 230 of them for "
        "a day.\n"
        "ETCD_QUOTA_BACKEND_BYTES=8589934592\n"
        "# Milliseconds. If a ping between two members takes more than 100 ms, write ten "
        "times as long here, on all members.\n"
        "ETCD_ELECTION_TIMEOUT=1000\n",
        to);
}

/* ---- the interface ---- */

char *etcd_settings(const struct conf *conf, const char *node, struct conf_error *error)
{
    const struct conf_endpoint *endpoint;
    struct nodes nodes;
    char *text = NULL;
    size_t len;
    FILE *to;

    find_nodes(conf, &nodes);
    endpoint = find_endpoint(conf, &nodes, node, error);
    if (endpoint == NULL)
        return NULL;
    to = open_memstream(&text, &len);
    if (to != NULL) {
        print_all(to, conf, &nodes, node, endpoint->url);
        if (fclose(to) == 0)
            return text;
        free(text);
    }
    conf_error_set(error, conf->path, 0, "out of memory");
    return NULL;
}
