/* tests/unit/replica/ctl/cmd/etcd/test_ctl_etcd.c: Tests the etcd settings that tallyctl
 * generates from tally.conf. tests/servers/final_numbers/test_etcd_settings.py checks that a real etcd
 * runs with them. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/ctl/cmd/etcd/etcd_server_settings.h"

static struct conf conf;
static struct conf_error error;

/* Copies a string into a char array member of struct conf. */
#define SET(field, text) snprintf(field, sizeof(field), "%s", text)

static void add_node(const char *name, const char *address)
{
    struct conf_peer *peer = &conf.peers[conf.peer_count++];

    SET(peer->name, name);
    SET(peer->address, address);
    peer->gone = strcmp(address, "none") == 0;
}

static void add_endpoint(const char *url)
{
    conf.etcd.line = 20;
    SET(conf.etcd.endpoints[conf.etcd.endpoint_count].url, url);
    conf.etcd.endpoint_count++;
}

static void set_up_three_nodes(void)
{
    memset(&conf, 0, sizeof conf);
    SET(conf.path, "/etc/tally/tally.conf");
    SET(conf.node_name, "tally-1");
    SET(conf.peer_listen, "0.0.0.0:4574");
    add_node("tally-1", "192.0.2.1:4574");
    add_node("tally-2", "192.0.2.2:4574");
    add_node("tally-3", "192.0.2.3:4574");
}

static void set_up_with_endpoints(void)
{
    set_up_three_nodes();
    add_endpoint("http://192.0.2.1:2379");
    add_endpoint("http://192.0.2.2:2379");
    add_endpoint("http://192.0.2.3:2379");
}

static void expect_line(const char *node, const char *line)
{
    char *text = etcd_settings_generate(&conf, node, &error), needle[512];

    cr_assert_not_null(text, "%s", error.text);
    snprintf(needle, sizeof needle, "\n%s\n", line);
    cr_expect_not_null(strstr(text, needle), "%s is not in\n%s", line, text);
    free(text);
}

static void expect_error(const char *node, const char *message)
{
    cr_expect_null(etcd_settings_generate(&conf, node, &error));
    cr_expect_str_eq(error.text, message);
}

Test(ctl_etcd, members_get_their_own_urls_and_the_same_initial_cluster,
     .init = set_up_with_endpoints)
{
    static const char list[] =
        "ETCD_INITIAL_CLUSTER=tally-1=http://192.0.2.1:2380,"
        "tally-2=http://192.0.2.2:2380,tally-3=http://192.0.2.3:2380";

    expect_line("tally-1", list);
    expect_line("tally-2", list);
    expect_line("tally-2", "ETCD_NAME=tally-2");
    expect_line("tally-2", "ETCD_LISTEN_CLIENT_URLS=http://192.0.2.2:2379");
    expect_line("tally-2", "ETCD_ADVERTISE_CLIENT_URLS=http://192.0.2.2:2379");
    expect_line("tally-2", "ETCD_LISTEN_PEER_URLS=http://192.0.2.2:2380");
    expect_line("tally-2", "ETCD_INITIAL_ADVERTISE_PEER_URLS=http://192.0.2.2:2380");
    expect_line("tally-2", "ETCD_AUTO_COMPACTION_RETENTION=24h");
    expect_line("tally-2", "ETCD_QUOTA_BACKEND_BYTES=8589934592");
    cr_expect_null(etcd_settings_unmatched(&conf));
}

Test(ctl_etcd, etcd_listens_on_all_addresses_if_the_endpoint_is_a_host_name,
     .init = set_up_three_nodes)
{
    SET(conf.peers[0].address, "Tally-1.example.net:4574");
    SET(conf.peers[1].address, "[2001:db8::2]:4574");
    add_endpoint("http://tally-1.example.net:2379");
    add_endpoint("http://[2001:db8::2]:2379");
    expect_line("tally-1", "ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379");
    expect_line("tally-1", "ETCD_ADVERTISE_CLIENT_URLS=http://tally-1.example.net:2379");
    expect_line("tally-2", "ETCD_LISTEN_PEER_URLS=http://[2001:db8::2]:2380");
}

Test(ctl_etcd, nodes_on_one_host_are_matched_to_its_endpoints_in_order,
     .init = set_up_three_nodes)
{
    add_node("b", "192.0.2.1:4575");
    add_endpoint("http://192.0.2.1:65535");
    add_endpoint("http://192.0.2.1:1000");
    expect_line("tally-1", "ETCD_LISTEN_PEER_URLS=http://192.0.2.1:65534");
    expect_line("b", "ETCD_LISTEN_PEER_URLS=http://192.0.2.1:1001");
}

Test(ctl_etcd, a_node_without_a_peer_section_uses_its_listen_address,
     .init = set_up_with_endpoints)
{
    SET(conf.node_name, "self");
    SET(conf.peer_listen, "192.0.2.9:4574");
    add_endpoint("http://192.0.2.9:2379");
    expect_line("self", "ETCD_ADVERTISE_CLIENT_URLS=http://192.0.2.9:2379");
    SET(conf.peer_listen, "[::]:4574");
    expect_error("self",
                 "/etc/tally/tally.conf: there is no [peer self] with an address: "
                 "expected one of: tally-1, tally-2, tally-3");
}

Test(ctl_etcd, an_https_endpoint_enables_certificate_authentication,
     .init = set_up_three_nodes)
{
    char *text;

    add_endpoint("https://192.0.2.1:2379");
    expect_line("tally-1", "ETCD_LISTEN_PEER_URLS=https://192.0.2.1:2380");
    expect_line("tally-1", "ETCD_PEER_CLIENT_CERT_AUTH=true");
    text = etcd_settings_generate(&conf, "tally-1", &error);
    cr_expect_null(strstr(text, "ETCD_CLIENT_CERT_AUTH"));
    free(text);
    SET(conf.etcd.cert, "/etc/tally/node.crt");
    expect_line("tally-1", "ETCD_CLIENT_CERT_AUTH=true");
}

Test(ctl_etcd, errors_name_what_is_missing_from_tally_conf, .init = set_up_three_nodes)
{
    expect_error(
        "tally-1",
        "/etc/tally/tally.conf: there is no [etcd] section: add one, with endpoint = http://ADDRESS:2379 for each of three nodes that will run etcd. A cluster created with tallyctl cluster does not need this");
    add_endpoint("http://192.0.2.1:2379");
    add_endpoint("http://192.0.2.7:2379");
    expect_error(
        "tally-2",
        "/etc/tally/tally.conf:20: tally-2 is at 192.0.2.2, which has no endpoint in [etcd]: to run etcd there, add endpoint = http://192.0.2.2:2379");
    add_node("witness", "192.0.2.1:4575");
    expect_error(
        "witness",
        "/etc/tally/tally.conf: witness shares its machine's etcd member with tally-1; run: tallyctl etcd tally-1");
    add_node("tally-4", "none");
    expect_error("tally-4",
                 "/etc/tally/tally.conf: there is no [peer tally-4] with an "
                 "address: expected one of: tally-1, tally-2, tally-3, witness");
    cr_expect_eq(etcd_settings_unmatched(&conf), &conf.etcd.endpoints[1]);
}
